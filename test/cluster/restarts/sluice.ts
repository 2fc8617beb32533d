/** The application of application.ts with the client of this package. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { allOrThrow } from '../../../src/client/admin/outcome.ts';
import { Client } from '../../../src/index.ts';
import type { ClientSecurity } from '../../harness/cluster/cluster-security.ts';

const SEND_PAUSE_MS = 100;
const TOPIC_PAUSE_MS = 1000;
const KEPT_TOPICS = 2;

const { bootstrap, security, name } = JSON.parse(process.argv[2]!) as {
  bootstrap: string;
  security: ClientSecurity;
  name: string;
};
const { ca, ...sasl } = security;
const client = new Client({ brokers: bootstrap, sasl, tls: { ca: readFileSync(ca) } });

async function attempt(call: string, action: () => Promise<unknown>, value = ''): Promise<boolean> {
  try {
    await action();
  } catch (error) {
    console.log(`failed ${call} ${(error as { code?: string }).code}: ${(error as Error).message}`);
    return false;
  }
  console.log(`ok ${call} ${value}`);
  return true;
}

function subscribe(groupId: string) {
  return client.consumer({ groupId, topics: [name], offsetReset: 'earliest', autoCommit: false });
}

async function produce(): Promise<void> {
  const producer = client.producer();
  for (let number = 0; ; number++) {
    const value = String(number);
    await attempt('send', () => producer.send({ topic: name, key: value, value }), value);
    await sleep(SEND_PAUSE_MS);
  }
}

async function consume(): Promise<void> {
  const consumer = subscribe(`${name}-reader`);
  for await (const batch of consumer.batches()) {
    for (const { value } of batch) console.log(`ok consume ${value}`);
    await attempt('commit', () => consumer.commit());
  }
}

async function transact(): Promise<void> {
  const consumer = subscribe(`${name}-copier`);
  const producer = client.producer({ transactionalId: name });
  for await (const batch of consumer.batches()) {
    await attempt('transaction', () =>
      producer.transaction(async (transaction) => {
        await transaction.sendAll([...batch].map(({ key, value }) => ({ topic: `${name}-copies`, key, value })));
        await transaction.commitOffsets(consumer);
      }),
    );
  }
}

async function administer(): Promise<void> {
  const [admin, producer] = [client.admin(), client.producer()];
  const created: string[] = [];
  for (let number = 0; ; number++) {
    const topic = `${name}-${number}`;
    const create = () => admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 3 }]);
    if (await attempt('create', () => create().then(allOrThrow))) {
      created.push(topic);
      await attempt('first-send', () => producer.send({ topic, value: 'first' }));
    }
    if (created.length > KEPT_TOPICS)
      await attempt('delete', () => admin.deleteTopics([created.shift()!]).then(allOrThrow));
    await sleep(TOPIC_PAUSE_MS);
  }
}

await Promise.all([produce(), consume(), transact(), administer()]);
