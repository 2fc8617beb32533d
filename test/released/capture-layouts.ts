/**
 * Writes the data directories of this version in each layout of `layouts.ts`, so that tests can open them with later
 * versions. Beside what `capture-data.ts` stores, they have transactions, a user, an ACL, a quota, and batches without a
 * maximum timestamp.
 *
 * usage: node test/released/capture-layouts.ts FOLDER      at the released commit
 *
 * `NAME.json.gz` has the directories of one entry of `CAPTURES`, and `layouts.json` describes their contents.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Client } from 'sluice';
import { until } from '../../src/common/base/until.test-support.ts';
import { describeQuorum } from '../../src/common/protocol/apis/describe-quorum.ts';
import { CRC_START } from '../../src/common/records/batch.ts';
import { buildBatch } from '../../src/common/records/builder.ts';
import { crc32c } from '../../src/common/records/crc32c.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { produceTo } from '../harness/protocol/partition-io.ts';
import { TestConnection } from '../harness/protocol/test-connection.ts';
import { MAIN } from '../harness/sluice/sluice-process.ts';
import { describe, fill } from './capture-data.ts';
import { saveTree } from './file-tree.ts';
import { type Layout, NODE_IDS, type Nodes, startLayout, waitUntilHealthy } from './layouts.ts';

export interface Capture {
  readonly layout: Layout;
  readonly signal: 'SIGTERM' | 'SIGKILL';
  /** The cluster began as a single node. */
  readonly isGrown?: boolean;
}

export const CAPTURES: Readonly<Record<string, Capture>> = {
  'single-node': { layout: 'single', signal: 'SIGTERM' },
  'killed-node': { layout: 'single', signal: 'SIGKILL' },
  'three-brokers': { layout: 'local', signal: 'SIGTERM' },
  'raft-nodes': { layout: 'raft', signal: 'SIGKILL' },
  'grown-cluster': { layout: 'raft', signal: 'SIGTERM', isGrown: true },
};

/** Other tests do not choose these ports. A cluster that has grown stores the addresses of its voters. */
export const CAPTURE_PORT = 18_640;
/** Of the records in the topic `sarama`, whose batches have no maximum timestamp. */
export const TIMESTAMPS = [10, 20, 50, 30].map((ms) => 1_790_000_000_000 + ms);
const CHECKPOINT_WAIT_MS = 1000;

/** Like `describe`, with users, ACLs and quotas. */
export async function describeAll(brokers: string): Promise<unknown> {
  await using client = new Client({ brokers });
  const admin = client.admin();
  const [users, acls, quotas] = await Promise.all([admin.listUsers(), admin.describeAcls(), admin.describeQuotas()]);
  return JSON.parse(JSON.stringify({ ...(await describe(brokers)), users, acls, quotas }));
}

/** The ids of the voters, once a node at `port` knows them. */
export async function votersAt(port: number): Promise<number[]> {
  const connection = new TestConnection(port);
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
  const response = await connection.request(describeQuorum, 2, { topics });
  connection.close();
  const [topic] = response['topics'] as { partitions: { currentVoters: { replicaId: number }[] }[] }[];
  return (topic?.partitions[0]?.currentVoters ?? []).map(({ replicaId }) => replicaId).sort();
}

async function addSecurity(client: Client): Promise<void> {
  const admin = client.admin();
  const resource = { resourceType: 'topic', resourceName: 'orders', patternType: 'literal' } as const;
  const outcomes = [
    ...(await admin.createUsers([{ name: 'ann', password: 'secret' }])),
    ...(await admin.createAcls([
      { ...resource, principal: 'User:ann', host: '*', operation: 'read', permission: 'allow' },
    ])),
    ...(await admin.alterQuotas([{ entity: { user: 'ann' }, set: { producer_byte_rate: 1_000_000 } }])),
  ];
  assert.ok(outcomes.every(({ ok }) => ok));
}

/** One transaction is committed, one aborted, and one stays open. */
async function addTransactions(client: Client, replicationFactor: number): Promise<void> {
  const topic = 'payments';
  await client.admin().createTopic({ name: topic, replicationFactor, configs: { 'retention.ms': '-1' } });
  const producer = client.producer({ transactionalId: 'payer', transactionTimeoutMs: 900_000 });
  await producer.transaction(({ send }) => send({ topic, value: 'committed' }));
  const aborted = producer.transaction(async ({ send }) => {
    await send({ topic, value: 'aborted' });
    throw new Error('planned');
  });
  await assert.rejects(aborted, /planned/);
  await new Promise((resolve, reject) => {
    const stayOpen = new Promise(() => undefined);
    producer
      .transaction(({ send }) =>
        send({ topic, value: 'open' })
          .then(resolve)
          .then(() => stayOpen),
      )
      .catch(reject);
  });
}

async function addBatchesWithoutMax(client: Client, count: number): Promise<void> {
  const assignments = [NODE_IDS.slice(0, count)];
  await client.admin().createTopic({ name: 'sarama', assignments, configs: { 'retention.ms': '-1' } });
  await client.admin().listOffsets([{ topic: 'sarama', partition: 0, at: 'latest' }]);
  const connection = new TestConnection(CAPTURE_PORT);
  for (const timestamp of TIMESTAMPS) {
    const bytes = buildBatch({ records: [{ key: null, value: Buffer.from('value'), timestamp }] });
    bytes.writeBigInt64BE(-1n, 35);
    bytes.writeUInt32BE(crc32c(bytes, CRC_START, bytes.length), 17);
    assert.equal((await produceTo(connection, { topic: 'sarama' }, bytes)).errorCode, 0);
  }
  connection.close();
}

async function grow(single: Nodes, root: string): Promise<Nodes> {
  await single.stop('SIGTERM');
  const nodes = await startLayout('raft', { main: MAIN, root, port: CAPTURE_PORT });
  await until(async () => (await votersAt(CAPTURE_PORT)).length >= NODE_IDS.length);
  await using client = new Client({ brokers: nodes.brokers });
  await waitUntilHealthy(client, nodes.count);
  const rebalance = ['cluster', 'rebalance', '--replication-factor', '3', '--execute', '--watch', '-b', nodes.brokers];
  execFileSync(process.execPath, [MAIN, ...rebalance]);
  return nodes;
}

async function capture(file: string, { layout, signal, isGrown }: Capture): Promise<unknown> {
  const root = makeTemporaryDirectory('sluice-capture');
  let nodes = await startLayout(isGrown ? 'single' : layout, { main: MAIN, root, port: CAPTURE_PORT });
  try {
    await fill(nodes.brokers, nodes.count);
    if (isGrown) nodes = await grow(nodes, root);
    const client = new Client({ brokers: nodes.brokers });
    await addSecurity(client);
    await addBatchesWithoutMax(client, nodes.count);
    await addTransactions(client, nodes.count);
    await waitUntilHealthy(client, nodes.count);
    const contents = await describeAll(nodes.brokers);
    await setTimeout(CHECKPOINT_WAIT_MS);
    await nodes.stop(signal);
    saveTree(file, root);
    await client.close({ timeoutMs: 0 }).catch(() => undefined);
    return contents;
  } finally {
    await nodes.stop('SIGTERM');
    rmSync(root, { recursive: true, force: true });
  }
}

if (process.argv[1] === import.meta.filename) {
  const folder = process.argv[2]!;
  mkdirSync(folder, { recursive: true });
  const contents: Record<string, unknown> = {};
  for (const [name, each] of Object.entries(CAPTURES))
    contents[name] = await capture(join(folder, `${name}.json.gz`), each);
  writeFileSync(join(folder, 'layouts.json'), `${JSON.stringify(contents, null, 2)}\n`);
}
