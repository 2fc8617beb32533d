/** Applications on a secured cluster, and the harm that they observe after a change. Nothing here reads a plan. */

import assert from 'node:assert/strict';
import type { Acl } from '../../../../src/client/admin/acls.ts';
import { allOrThrow } from '../../../../src/client/admin/outcome.ts';
import type { Client } from '../../../../src/client/public/client.ts';
import { RegistryClient } from '../../../../src/client/schemas/registry-client.ts';
import { systemClock } from '../../../../src/common/base/clock.ts';
import type { Random } from '../../../../src/common/base/random.ts';
import { withTimeout } from '../../../../src/common/base/scheduling/waiting.ts';
import { until } from '../../../../src/common/base/until.test-support.ts';
import { writeSchemaId } from '../../../../src/common/schemas/framing.ts';
import { LOOPBACK } from '../../../../src/testing/node-config.ts';
import { RunningCluster } from '../../../../src/testing/running-cluster.ts';
import { type TestCluster, testCluster } from '../../../../src/testing/test-cluster.ts';

export interface Harm {
  readonly kind: 'loses data' | 'cannot read' | 'cannot write';
  /** A plan may use any of these names: a producer is known by its topic or by its user. */
  readonly victim: readonly string[];
}

export interface Situation {
  /** `degraded`: a follower is down. `offline`: the only in-sync replica is down, and a stale replica is up. */
  readonly health: 'healthy' | 'degraded' | 'offline';
  readonly hasKeys: boolean;
  /** `required`: the topic validates the schema ID of each value. */
  readonly schema: 'none' | 'used' | 'required';
  readonly partitions: number;
  /** How the ACLs of the applications name their resources and users. */
  readonly aclStyle: 'literal' | 'prefixed' | 'any user';
}

export const PASSWORD = 'secret';
const DAY_MS = 86_400_000;
const VALUE_BYTES = 2000;
const OLD_RECORDS = 6;
/** The applications that work respond within milliseconds. Only a test that is about to fail waits this long. */
const PATIENCE_MS = 30_000;
/** For a harm that the caller expects anyway, so that a slow response cannot fail the test. */
const SHORT_PATIENCE_MS = 300;

export function drawSituation(random: Random): Situation {
  return {
    health: 'healthy',
    hasKeys: pick(random, [true, false]),
    schema: pick(random, ['none', 'used', 'required'] as const),
    partitions: pick(random, [1, 2]),
    aclStyle: pick(random, ['literal', 'prefixed', 'any user'] as const),
  };
}

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)]!;
}

export function startSecuredCluster(): Promise<RunningCluster> {
  return RunningCluster.start({
    host: LOOPBACK,
    brokers: 3,
    users: { admin: PASSWORD },
    schemaRegistry: true,
    config: {
      'unclean.leader.election.interval.ms': 50,
      // The internal topics must outlive two stopped brokers.
      'min.insync.replicas': 1,
      'transaction.state.log.min.isr': 1,
      'share.coordinator.state.topic.min.isr': 1,
    },
  });
}

/** Each workload has names of its own, which begin with `prefix`. */
export function namesOf(prefix: string) {
  return {
    prefix,
    topic: `${prefix}orders`,
    queue: `${prefix}mails`,
    subject: `${prefix}orders-value`,
    /** A stopped group with unread records. */
    behind: `${prefix}billing`,
    /** A running group that has read everything. */
    current: `${prefix}shipping`,
    /** A stopped group with unread records of another topic. */
    bystander: `${prefix}audit`,
    writer: `${prefix}writer`,
    reader: `${prefix}reader`,
  };
}

export type Names = ReturnType<typeof namesOf>;

export class Workload implements AsyncDisposable {
  readonly names: Names;
  readonly #situation: Situation;
  readonly #running: RunningCluster;
  readonly #cluster: TestCluster;
  readonly #root: Client;
  readonly #registry: RegistryClient;
  readonly #clients: Client[] = [];
  #send!: (record: ReturnType<Workload['nextRecord']>) => Promise<unknown>;
  #schemaId: number | undefined;
  #sequence = 0;
  /** The values that the stopped group has yet to read. */
  readonly #unread: string[] = [];
  readonly #received = new Set<string>();
  #onRecord = (): void => undefined;
  #consuming!: Promise<unknown>;

  constructor(running: RunningCluster, prefix: string, situation: Situation) {
    this.names = namesOf(prefix);
    this.#situation = situation;
    this.#running = running;
    this.#cluster = testCluster(running);
    this.#root = this.#cluster.client();
    const auth = { username: 'admin', password: PASSWORD };
    this.#registry = new RegistryClient({ url: running.schemaRegistryUrl!, auth });
  }

  async start(): Promise<void> {
    const { topic, queue, behind, current, writer, reader } = this.names;
    const { partitions, health } = this.#situation;
    await this.#createResources();
    const producer = this.#clientOf(writer).producer();
    this.#send = (record) => producer.send({ topic, ...record });
    const consumer = this.#clientOf(reader).consumer({ groupId: current, topics: [topic] });
    this.#consuming = (async () => {
      for await (const { value } of consumer) {
        this.#received.add(idOf(value));
        this.#onRecord();
      }
    })().catch(() => undefined);
    await this.#root.queue(queue).add({ to: 'ada' });
    // Retention deletes whole segments, so the old records get their own.
    for (let count = 0; count < OLD_RECORDS; count++) await this.#write(3 * DAY_MS);
    await this.#cluster.advanceTime(2);
    if (health !== 'healthy') await this.#cluster.broker(3).stop();
    for (let count = 0; count < 2 * partitions; count++) await this.#write(0);
    const starts = Array.from({ length: partitions }, (_, partition) => ({ topic, partition, offset: 0n }));
    allOrThrow(await this.#root.admin().commitGroupOffsets(behind, starts));
    await this.#cluster.waitForGroup(current);
    if (health !== 'offline') return;
    await this.#cluster.broker(2).stop();
    await this.#cluster.broker(3).start();
  }

  async #createResources(): Promise<void> {
    const { prefix, topic, queue, subject, bystander, writer, reader } = this.names;
    const { partitions, schema } = this.#situation;
    const admin = this.#root.admin();
    const configs = { 'segment.ms': '1', 'confluent.value.schema.validation': String(schema === 'required') };
    await admin.createTopic({ name: topic, assignments: Array.from({ length: partitions }, () => [2, 3]), configs });
    await admin.createTopic({ name: `other.${prefix}`, assignments: [[1]], configs: { 'retention.ms': '-1' } });
    await admin.createQueue(queue, { partitions: 1, replicationFactor: 3 });
    allOrThrow(await admin.createUsers([writer, reader].map((name) => ({ name, password: PASSWORD }))));
    allOrThrow(await admin.createAcls(this.acls()));
    if (schema !== 'none') {
      const text = JSON.stringify({ type: 'record', name: prefix.replace('-', ''), fields: [] });
      this.#schemaId = (
        await this.#registry.register(subject, { schemaType: 'AVRO', schema: text, references: [] })
      ).id;
    }
    await this.#running.settle();
    await this.#cluster.produce(`other.${prefix}`, [{ key: 'key', value: 'unread' }]);
    allOrThrow(await admin.commitGroupOffsets(bystander, [{ topic: `other.${prefix}`, partition: 0, offset: 0n }]));
  }

  /** The ACLs of the applications. */
  acls(): Acl[] {
    const { prefix, topic, current, writer, reader } = this.names;
    const { aclStyle } = this.#situation;
    const allow = (user: string, operation: 'read' | 'write', resourceType: 'topic' | 'group', name: string): Acl => ({
      principal: `User:${aclStyle === 'any user' ? '*' : user}`,
      permission: 'allow',
      host: '*',
      operation,
      resourceType,
      patternType: aclStyle === 'prefixed' ? 'prefixed' : 'literal',
      resourceName: aclStyle === 'prefixed' ? prefix : name,
    });
    return [
      allow(writer, 'write', 'topic', topic),
      allow(reader, 'read', 'topic', topic),
      allow(reader, 'read', 'group', current),
    ];
  }

  #clientOf(username: string): Client {
    const client = this.#cluster.client({ sasl: { mechanism: 'SCRAM-SHA-256', username, password: PASSWORD } });
    this.#clients.push(client);
    return client;
  }

  nextRecord(ageMs: number) {
    const sequence = this.#sequence++;
    const prefix = this.#schemaId === undefined ? Buffer.alloc(0) : writeSchemaId({ id: this.#schemaId });
    return {
      key: this.#situation.hasKeys ? 'same' : null,
      value: Buffer.concat([prefix, Buffer.from(`<${sequence}>`.padEnd(VALUE_BYTES))]),
      partition: sequence % this.#situation.partitions,
      timestamp: Date.now() - ageMs,
    };
  }

  async #write(ageMs: number): Promise<void> {
    const record = this.nextRecord(ageMs);
    await this.#send(record);
    this.#unread.push(idOf(record.value));
  }

  /** Lets the brokers act on a change, and then tries everything that worked before it. */
  async observe(isExpected: (harm: Harm) => boolean): Promise<Harm[]> {
    const { topic, queue, behind, current, writer, reader } = this.names;
    const { health } = this.#situation;
    const harms: Harm[] = [];
    const check = async (harm: Harm, works: () => Promise<boolean>): Promise<void> => {
      const patienceMs = isExpected(harm) && harm.kind !== 'loses data' ? SHORT_PATIENCE_MS : PATIENCE_MS;
      const outcome = works().catch(() => false);
      if ((await withTimeout(systemClock, patienceMs, outcome)) !== true) harms.push(harm);
    };
    await this.#running.settle();
    if (health === 'offline') {
      // The changes for this situation elect a leader, some of them only at the controller's next check.
      await until(async () =>
        (await this.#root.admin().listTopics()).every(({ partitions }) =>
          partitions.every(({ leader }) => leader >= 0),
        ),
      );
      // Until the new leader accepts a write, it would hand the partition back to a replica with a longer log.
      for (let count = 0; count < this.#situation.partitions; count++) await this.#send(this.nextRecord(0));
    } else {
      await check({ kind: 'cannot write', victim: [topic, writer] }, async () => {
        for (const ageMs of [0, 3 * DAY_MS, -600_000]) await this.#send(this.nextRecord(ageMs));
        return true;
      });
      await check({ kind: 'cannot read', victim: [topic, current, reader] }, () => this.#receivesNewRecord());
    }
    await this.#restartBrokers();
    await this.#cluster.advanceTime(2);
    await check({ kind: 'loses data', victim: [behind] }, () => this.#hasUnreadRecords());
    await check({ kind: 'loses data', victim: [queue] }, () => this.#runsWaitingJob());
    return harms;
  }

  async #exists(topic: string): Promise<boolean> {
    return (await this.#root.admin().listTopics()).some(({ name }) => name === topic);
  }

  /** An administrator writes the smallest record. If even that is rejected, only producers are harmed. */
  async #receivesNewRecord(): Promise<boolean> {
    const { topic } = this.names;
    if (!(await this.#exists(topic))) return false;
    const { value } = this.nextRecord(0);
    const record = { topic, key: 'probe', value: value.subarray(0, 16) };
    if (
      !(await this.#root
        .producer()
        .send(record)
        .then(Boolean, () => false))
    )
      return true;
    const received = new Promise<boolean>((resolve) => {
      this.#onRecord = () => this.#received.has(idOf(value)) && resolve(true);
      this.#onRecord();
    });
    return Promise.race([received, this.#consuming.then(() => false)]);
  }

  /** A consumer without a committed offset starts at the end by default. */
  async #hasUnreadRecords(): Promise<boolean> {
    const { topic, behind } = this.names;
    if (!(await this.#exists(topic))) return false;
    if (this.#schemaId !== undefined) await this.#registry.schemaById(this.#schemaId);
    const offsets = await this.#root.admin().groupOffsets(behind);
    const readable = (await this.#cluster.records(topic))
      .filter((record) =>
        offsets.some(({ partition, offset }) => partition === record.partition && offset <= record.offset),
      )
      .map(({ value }) => idOf(value));
    return this.#unread.every((id) => readable.includes(id));
  }

  async #runsWaitingJob(): Promise<boolean> {
    const { queue } = this.names;
    if (!(await this.#exists(queue))) return false;
    const { waiting } = await this.#root.admin().describeQueue(queue);
    if (waiting === 0) return false;
    return new Promise((resolve, reject) => {
      this.#root
        .queue(queue)
        .process(() => resolve(true))
        .catch(reject);
    });
  }

  async #restartBrokers(): Promise<void> {
    for (const broker of this.#cluster.brokers) if (!broker.isRunning) await broker.start();
  }

  /** Removes everything that could affect the next workload. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(
      [...this.#clients, this.#root].map((client) => client.close({ timeoutMs: 200 }).catch(() => undefined)),
    );
    await this.#restartBrokers();
    await using client = this.#cluster.client();
    const admin = client.admin();
    const [defaults] = await admin.describeConfigs([{ type: 'broker', name: '' }]);
    assert.ok(defaults?.ok);
    // With eligible leader replicas, the cluster always has a default for min.insync.replicas.
    const remove = defaults.entries.map(({ name }) => name).filter((name) => name !== 'min.insync.replicas');
    allOrThrow(await admin.alterConfigs([{ type: 'broker', name: '', set: { 'min.insync.replicas': '1' }, remove }]));
    allOrThrow(await admin.deleteAcls([{}]));
    await admin.deleteUsers([this.names.writer, this.names.reader].map((name) => ({ name })));
    const topics = (await admin.listTopics()).map(({ name }) => name);
    allOrThrow(await admin.deleteTopics(topics.filter((name) => name.includes(this.names.prefix))));
    await this.#running.settle();
  }
}

function idOf(value: unknown): string {
  return /<\d+>/.exec(String(value))?.[0] ?? '';
}
