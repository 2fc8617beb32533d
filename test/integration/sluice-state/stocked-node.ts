/** A node in this process that has every kind of Sluice's own state, and can be set back to it. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { systemDependencies } from '../../../src/client/cluster/dependencies.ts';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { backUpAutomatically } from '../../../src/server/backup/automatic.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { openObjectStore } from '../../../src/server/object-store/open-object-store.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';
import { TIERED } from '../../harness/object-store/tiered-node.ts';
import { SCHEMA_REGISTRY, startTestBroker } from '../../harness/sluice/test-broker.ts';
import { changePieces, FOLDERS, type Piece, readPieces } from './stored-pieces.ts';

type Config = Readonly<Record<string, string>>;
export type RunningNode = Awaited<ReturnType<StockedNode['start']>>;

/** The first stays mirrored, and the others fail over, one in each life. */
export const MIRRORED = ['following', 'promoted1', 'promoted2'];
const CONFIG = {
  ...QUEUE_BROKER_SETTINGS,
  ...SCHEMA_REGISTRY,
  'transaction.state.log.num.partitions': '1',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  'remote.log.manager.task.interval.ms': '10',
  'log.retention.check.interval.ms': '20',
  'log.cleaner.backoff.ms': '20',
  'group.initial.rebalance.delay.ms': '0',
  'sluice.one.replica.per.host.enable': 'true',
};

export class StockedNode {
  readonly #root = realpathSync(makeTemporaryDirectory('sluice-state'));
  readonly home = join(this.#root, 'home');
  /** After its first life, and after its second. */
  older: Piece[] = [];
  present: Piece[] = [];

  /** `source` is the address of a cluster with the topics `MIRRORED`. */
  async stock(source: string): Promise<void> {
    for (const folder of Object.values(FOLDERS)) mkdirSync(join(this.home, folder), { recursive: true });
    await this.#becomeOlderCopy();
    writeFileSync(join(this.home, 'bucket/sluice-sole-cluster'), '');
    for (const life of [1, 2]) {
      await using node = await this.start();
      if (life === 1) await createTopics(node, source);
      await live(node, life);
      await backUp(node);
      await node.stop();
      this.older = this.present;
      this.present = readPieces(this.home);
    }
    cpSync(this.home, join(this.#root, 'saved'), { recursive: true, preserveTimestamps: true });
  }

  /** Only such a directory has all keys in `meta.properties`. */
  async #becomeOlderCopy(): Promise<void> {
    const dataDirectory = join(this.home, 'data');
    const run = async () => (await startTestBroker({ dataDirectory })).close();
    await run();
    const first = readFileSync(join(dataDirectory, 'sluice-incarnations'));
    await run();
    writeFileSync(join(dataDirectory, 'sluice-incarnations'), first);
    await run();
  }

  /** Goes back to the end of the second life, and then has an accident. */
  async reset(removed: readonly Piece[] = [], added: readonly Piece[] = []): Promise<void> {
    restore(join(this.#root, 'saved'), this.home);
    await changePieces(this.home, removed, added);
  }

  async start() {
    const { home } = this;
    const dataDirectory = join(home, 'data');
    const url = `file://${join(home, 'bucket')}`;
    // The data is on a volume of its own, whatever this machine has mounted.
    const mounts = Buffer.from(`1 0 8:1 / / rw\n2 1 8:2 / ${dataDirectory} rw\n`);
    const readFile = (path: string) => (path === '/proc/self/mountinfo' ? mounts : disk.readFile(path));
    let services!: BrokerServices;
    const broker = await startTestBroker({
      dataDirectory,
      stateDirectory: join(home, 'machine'),
      fileSystem: { ...disk, readFile },
      config: { ...CONFIG, 'sluice.remote.storage.url': url },
      onServices: (each) => {
        services = each;
      },
    });
    const client = new Client({ brokers: `127.0.0.1:${broker.port}` });
    let stopped: Promise<void> | undefined;
    const stop = (): Promise<void> => (stopped ??= client.close().then(() => broker.close()));
    const pieces = () => readPieces(home, services.quorum.image());
    await services.replicas.untilOpen(Array.from(services.replicas.unopened(), ({ log }) => log));
    const logOf = (topic: string) => services.logs.get({ topic, partition: 0 })!;
    return { broker, services, client, admin: client.admin(), url, logOf, pieces, stop, [Symbol.asyncDispose]: stop };
  }

  remove(): void {
    rmSync(this.#root, { recursive: true, force: true });
  }
}

/** Touches only what has changed, because most of the time would go into removing and copying files. */
function restore(from: string, to: string): void {
  const names = readdirSync(from);
  for (const name of readdirSync(to)) if (!names.includes(name)) rmSync(join(to, name), { recursive: true });
  for (const name of names) {
    const [saved, path] = [join(from, name), join(to, name)];
    const [wanted, found] = [statSync(saved), statSync(path, { throwIfNoEntry: false })];
    if (found?.isDirectory()) restore(saved, path);
    else if (found?.size !== wanted.size || Math.abs(found.mtimeMs - wanted.mtimeMs) > 1)
      cpSync(saved, path, { recursive: true, preserveTimestamps: true });
  }
}

async function createTopics({ admin }: RunningNode, from: string): Promise<void> {
  const topics: Record<string, Config> = {
    plain: {},
    orders: { 'segment.ms': '1' },
    compacted: { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' },
    events: TIERED,
    later: { 'sluice.delayed.delivery.enable': 'true' },
    restoring: { 'sluice.restore.id': 'first' },
  };
  for (const [name, configs] of Object.entries(topics)) await admin.createTopic({ name, partitions: 1, configs });
  await admin.createQueue('mails', { partitions: 1 });
  for (const name of MIRRORED) await admin.createMirror({ name, from, topics: [name], schemas: false });
}

/** Each life leaves other values. */
async function live(node: RunningNode, life: number): Promise<void> {
  const { client, admin, broker, services, logOf } = node;
  const flag = String(life === 2);
  await using producer = client.producer({ transactionalId: 'orders' });
  const aborted = producer.transaction(async ({ send }) => {
    await send({ topic: 'orders', value: 'aborted' });
    throw new Error('planned');
  });
  await assert.rejects(aborted, /planned/);
  await producer.transaction(({ send }) => send({ topic: 'orders', value: `order ${life}` }));
  await using plain = client.producer();
  for (const value of ['a', 'b', 'c']) await plain.send({ topic: 'compacted', key: 'key', value });
  const gapsBelow = ({ name }: Piece) => Number(/^compacted-0\/sluice-gaps-below-(\d+)$/.exec(name)?.[1] ?? 0);
  const { endOffset } = logOf('compacted');
  await eventually(async () => {
    await plain.send({ topic: 'compacted', key: 'key', value: 'more' });
    assert.ok(
      node.pieces().some((each) => gapsBelow(each) >= endOffset),
      'compaction has left gaps',
    );
  });
  await upload(node, `event ${life}`);
  const queue = client.queue('mails');
  await queue.add('now', { id: `finished${life}` });
  await queue.add('later', { id: `waiting${life}`, delayMs: 3_600_000 });
  void queue.process(() => undefined);
  await queue.result(`finished${life}`);
  await queue.schedule('yearly', { cron: '30 2 1 1 *' }, 'report');
  const body = JSON.stringify({ schema: '"string"' });
  const headers = { 'content-type': 'application/json' };
  const subject = `${broker.schemaRegistryUrl}/subjects/subject${life}/versions`;
  const schema = life === 1 ? body : body.replace('string', 'long');
  await eventually(async () => assert.ok((await fetch(subject, { method: 'POST', headers, body: schema })).ok));
  await until(() => node.pieces().some(({ name, value }) => name.endsWith('highest.ids') && value === `.:${life}`));
  await admin.failOverMirror(MIRRORED[life]!);
  const { id: topicId } = services.quorum.image().topics.byName.get('events')!;
  const partitions = [[0, 1, services.quorum.image().topics.byName.get('events')!.partitions[0]!.leaderEpoch]];
  const attachment = JSON.stringify({ url: node.url, topic: 'events', topicId, partitions });
  if (life === 1)
    await admin.createTopic({ name: 'attached', partitions: 1, configs: { 'sluice.attachment': attachment } });
  else await admin.createTopic({ name: 'checked', partitions: 1 });
  const checks = { 'sluice.record.validation.enable': flag, 'sluice.value.schema.payload.validation': flag };
  const system = { 'sluice.system.topic.protection.enable': flag, 'sluice.system.topic.replica.growth.enable': flag };
  const ofGroup = { 'sluice.share.retry.backoff.ms': `${life}000`, 'sluice.queue.attempts': `${life}` };
  // After the second life, compaction must not write its mark again.
  const outcomes = await admin.alterConfigs([
    { type: 'topic', name: 'mails', set: { 'sluice.queue.keep.ids.ms': `${life}` } },
    { type: 'topic', name: 'compacted', set: { ...checks, 'min.cleanable.dirty.ratio': `${life - 1}` } },
    { type: 'topic', name: 'restoring', set: { 'sluice.restore.id': `backup${life}` } },
    { type: 'topic', name: '__consumer_offsets', set: system },
    { type: 'group', name: 'mails', set: ofGroup },
  ]);
  assert.deepEqual(
    outcomes.filter(({ ok }) => !ok),
    [],
  );
}

/** Resolves when the record is only in the bucket, and the description there has it. */
export async function upload({ client, logOf, pieces }: RunningNode, value: string): Promise<void> {
  await using producer = client.producer();
  await producer.send({ topic: 'events', value });
  const log = logOf('events');
  const isDescribed = ({ name, value: text }: Piece) =>
    name.endsWith('sluice-partition.json') && text.includes(`"endOffset":${log.endOffset}`);
  await until(() => log.localStartOffset === log.endOffset && pieces().some(isDescribed), `${value} is tiered`);
}

/** What a broker with a real disk does every few minutes, in a thread. */
export async function backUp({ broker, url }: RunningNode): Promise<void> {
  await using cluster = new Cluster({ bootstrapServers: `127.0.0.1:${broker.port}` }, systemDependencies);
  const job = { cluster, signal: new AbortController().signal, note: () => undefined, onProgress: () => undefined };
  const options = { exclude: [], retentionMs: 86_400_000, credentials: [], notes: [], series: undefined };
  const store = openObjectStore(url);
  await backUpAutomatically(job, store, options, () => Promise.resolve()).finally(() => store.close());
}

/** What users get from the node. */
export async function served({ client, broker, logOf }: RunningNode) {
  const read = async (topic: string): Promise<string> => {
    await using consumer = client.consumer({ until: 'end', isolation: 'read_committed', offsetReset: 'earliest' });
    consumer.assign([{ topic, partition: 0 }]);
    const values: string[] = [];
    for await (const { value } of consumer) values.push(String(value));
    return values.join();
  };
  const queue = client.queue('mails', { setup: false });
  const stateOf = async (id: string) => (await queue.get(id))?.state;
  const subjects = async () => (await fetch(`${broker.schemaRegistryUrl}/subjects`)).text();
  const [orders, events, finished, waiting, schemas] = await Promise.all([
    read('orders'),
    read('events'),
    stateOf('finished2'),
    stateOf('waiting2'),
    subjects(),
  ]);
  const topics = ['plain', 'restoring', 'attached', ...MIRRORED];
  const readOnly = topics.filter((topic) => logOf(topic).config.policy.writeRejection !== undefined).join();
  return { orders, events, finished, waiting, schemas, readOnly };
}
