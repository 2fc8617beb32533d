/**
 * Consumers with isolation.level=read_committed read a partition that Apache Kafka wrote, with committed, aborted and open
 * transactions. They must get the same records as from Kafka.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { type Client, runOne } from '../harness/clients/client.ts';
import { type ClientName, findClient, findFirst } from '../harness/clients/clients.ts';
import { startSluice } from '../harness/sluice/sluice-process.ts';
import { projectRoot } from '../harness/system/paths.ts';
import type { RunningBroker } from '../harness/system/running-broker.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const TOPIC = 'ledger';
const READERS: readonly ClientName[] = ['kcat', 'confluent-kafka', 'franz-go', 'java'];
const goldenFile = join(projectRoot, 'test/golden/log-directory/kafka-4.3-transactions.json');
const golden = JSON.parse(readFileSync(goldenFile, 'utf8')) as {
  readonly committed: readonly (readonly [number, string])[];
  readonly files: Readonly<Record<string, string>>;
};

/** Creates the topic, replaces its files with those of Kafka, and restarts the broker. The topic keeps its id. */
async function startWithTransactions(dataDirectory: string, createTopic: (broker: RunningBroker) => Promise<unknown>) {
  const first = await startSluice({ dataDirectory });
  try {
    await createTopic(first);
  } finally {
    await first.remove();
  }
  for (const [name, hex] of Object.entries(golden.files)) {
    if (name !== 'partition.metadata') writeFileSync(join(dataDirectory, `${TOPIC}-0`, name), Buffer.from(hex, 'hex'));
  }
  return startSluice({ dataDirectory });
}

async function readCommitted(client: Client, fetchBytes: number | undefined): Promise<(readonly [number, string])[]> {
  const count = golden.committed.length;
  const partitions = [{ partition: 0, offset: 'beginning', count }] as const;
  const isolation = 'read_committed';
  const read = await runOne(client, {
    op: 'consume',
    topic: TOPIC,
    partitions,
    isolation,
    ...(fetchBytes === undefined ? {} : { fetchBytes }),
  });
  return read.map(({ offset, value }) => [offset, String(value)]);
}

describe('consumers with read_committed', () => {
  for (const name of READERS) {
    test(`${name} gets the same records from Sluice as from Apache Kafka, with large and small fetches`, async (context) => {
      const reader = requireToolchain(context, await findClient(name));
      const admin = requireToolchain(context, await findFirst(['confluent-kafka', 'franz-go', 'java']));
      if (reader === undefined || admin === undefined) return;
      const home = mkdtempSync(join(tmpdir(), 'read-committed-'));
      const createTopic = (broker: RunningBroker) =>
        runOne(admin(broker.bootstrap), { op: 'createTopics', topics: [{ name: TOPIC, partitions: 1 }] });
      try {
        const broker = await startWithTransactions(home, createTopic);
        try {
          const client = reader(broker.bootstrap);
          for (const fetchBytes of [undefined, 300]) {
            assert.deepEqual(await readCommitted(client, fetchBytes), golden.committed);
          }
        } finally {
          await broker.remove();
        }
      } finally {
        rmSync(home, { recursive: true, force: true });
      }
    });
  }
});
