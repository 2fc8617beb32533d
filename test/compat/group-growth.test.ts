/**
 * Groups of every client, in both protocols, grow from one member to four and shrink again while records are written.
 * Meanwhile their broker is killed and restarted, one member is killed, and another is paused until it is fenced and then
 * continues. Every record must be read, and no partition may have two owners at a time or in one generation. No commit may be
 * lost, and no fenced member may commit. The test reports how long rebalances took.
 *
 * SLUICE_GROUPS_FULL=1 writes a million records for each group, grows to eight members one by one, and runs one group after
 * another. SLUICE_GROUPS selects groups, for example 'java consumer,kafkajs classic'.
 */
import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { BackgroundProducer } from '../harness/clients/background-producer.ts';
import { runOne } from '../harness/clients/client.ts';
import { findFirst } from '../harness/clients/clients.ts';
import { GroupBroker } from '../harness/clients/group-broker.ts';
import { findMember, GroupMembers, type GroupProtocol, type MemberClient } from '../harness/clients/group-members.ts';
import { GroupMonitor } from '../harness/clients/group-monitor.ts';
import { TestConnection } from '../harness/protocol/test-connection.ts';
import { findPythonClient, type Invocation, requireToolchain } from '../harness/system/toolchain.ts';

const CLIENTS: Readonly<Record<GroupProtocol, readonly MemberClient[]>> = {
  classic: ['sluice', 'kafkajs', 'platformatic', 'confluent-kafka', 'franz-go', 'java'],
  consumer: ['sluice', 'platformatic', 'confluent-kafka', 'franz-go', 'java'],
};
const IS_FULL = process.env['SLUICE_GROUPS_FULL'] === '1';
const SELECTED_GROUPS = process.env['SLUICE_GROUPS']?.split(',');
const MIN_RECORDS = IS_FULL ? 1_000_000 : 100_000;
const RECORDS_PER_SECOND = IS_FULL ? 20_000 : 6000;
/** Groups whose fenced members cannot rejoin, because the client repeats heartbeats that fail with UNKNOWN_MEMBER_ID. */
const CANNOT_REJOIN: ReadonlySet<string> = new Set(['platformatic consumer']);
/** Clients that commit offsets from before a rebalance after it, so that committed offsets may decrease. */
const COMMITS_OLD_OFFSETS: ReadonlySet<MemberClient> = new Set(['platformatic']);
/** The numbers of members that a group grows through, and shrinks through in reverse. */
const GROUP_SIZES = IS_FULL ? [1, 2, 3, 4, 5, 6, 7, 8] : [1, 2, 4];
const PARTITIONS = 16;
const TIMEOUT_MS = 60_000;

let broker: GroupBroker;
before(async () => {
  broker = await GroupBroker.start();
});
after(() => broker?.remove());

/** The reason for a rebalance. */
type Change = 'join' | 'crash' | 'return' | 'leave';

/** The group of one client, with the producer for its topic. */
class GrowingGroup {
  readonly name: string;
  readonly members = new GroupMembers();
  readonly rebalanceTimesMs: Record<Change, number[]> = { join: [], crash: [], return: [], leave: [] };
  readonly #client: MemberClient;
  readonly #protocol: GroupProtocol;
  readonly #member: Invocation;
  readonly #producer: BackgroundProducer;
  readonly #monitor: GroupMonitor;
  /** The names of the members, oldest first. */
  readonly #names: string[] = [];

  constructor(client: MemberClient, protocol: GroupProtocol, member: Invocation, python: Invocation) {
    this.#client = client;
    this.#protocol = protocol;
    this.#member = member;
    this.name = `${client} ${protocol}`;
    const { bootstrap, port } = broker;
    const { topic } = this;
    this.#producer = new BackgroundProducer(python, [bootstrap, topic, String(PARTITIONS), String(RECORDS_PER_SECOND)]);
    this.#monitor = new GroupMonitor({ port, group: this.#group, topic, protocol, partitions: PARTITIONS });
  }

  get topic(): string {
    return topicOf(this.#client, this.#protocol);
  }

  get #group(): string {
    return `group-${this.topic}`;
  }

  async grow(size: number): Promise<void> {
    while (this.#names.length < size) {
      const { bootstrap } = broker;
      const options = { bootstrap, group: this.#group, topic: this.topic, protocol: this.#protocol };
      this.#names.push(this.members.start(this.#member, options));
    }
    await this.#waitForRebalance('join');
  }

  async shrink(size: number): Promise<void> {
    const oldest = this.#names.splice(0, this.#names.length - size);
    await Promise.all(oldest.map((name) => this.members.stop(name)));
    await this.#waitForRebalance('leave');
  }

  /** Fails if the broker has a lower committed offset than the one that it acknowledged to a member. */
  async assertCommitsKept(acknowledged: ReadonlyMap<number, number>): Promise<void> {
    const connection = new TestConnection(broker.port);
    // After a restart, requests fail until the broker has loaded its groups.
    const committed = await eventually(() => this.#monitor.committedOffsets(connection)).finally(() =>
      connection.close(),
    );
    if (COMMITS_OLD_OFFSETS.has(this.#client) && this.#monitor.offsetRegressions.length > 0) return;
    for (const [partition, offset] of acknowledged) {
      const kept = committed.get(partition) ?? 0;
      assert.ok(
        kept >= offset,
        `${this.name}, partition ${partition}: committed ${offset}, but the broker has ${kept}`,
      );
    }
  }

  /** Kills one member and pauses another. The paused one continues when the others have taken over its partitions. */
  async crash(): Promise<void> {
    const killed = this.#names.splice(1, 1)[0]!;
    const paused = this.#names[1]!;
    this.members.pause(paused);
    await this.members.kill(killed);
    await this.#waitForRebalance('crash');
    this.members.resume(paused, await this.#monitor.committedOffsets());
    if (CANNOT_REJOIN.has(this.name)) await this.members.stop(this.#names.splice(1, 1)[0]!);
    await this.#waitForRebalance('return');
  }

  async #waitForRebalance(change: Change): Promise<void> {
    const timeMs = await this.members.waitUntilBalanced(PARTITIONS, TIMEOUT_MS).catch((error: unknown) => {
      throw new Error(`${this.name}, ${change}: ${(error as Error).message}`);
    });
    this.rebalanceTimesMs[change].push(timeMs);
  }

  /** Waits until all records are read and committed, and checks the results. Returns the number of records. */
  async finish(): Promise<number> {
    const { members } = this;
    await members.waitFor(
      `${MIN_RECORDS} records are written`,
      TIMEOUT_MS + 100_000,
      () => this.#producer.acknowledged.size >= MIN_RECORDS,
    );
    const written = await this.#producer.stop();
    const isRead = (): boolean =>
      members.readOffsets.size >= written.size && written.missingIn(members.readOffsets) === 0;
    await members.waitFor(`${this.name} reads every record`, TIMEOUT_MS, isRead);
    const ends = written.ends();
    await members.waitFor(`${this.name} commits all offsets`, TIMEOUT_MS, () =>
      [...ends].every(([partition, end]) => members.committedOffsets.get(partition) === end),
    );
    await this.assertCommitsKept(members.committedOffsets);
    await this.#monitor.stop();
    assert.deepEqual(this.#monitor.duplicateAssignments, [], this.name);
    if (!COMMITS_OLD_OFFSETS.has(this.#client)) assert.deepEqual(this.#monitor.offsetRegressions, [], this.name);
    assert.ok(this.#monitor.sampleCount > 20, `only ${this.#monitor.sampleCount} samples of ${this.name}`);
    assert.doesNotThrow(() => members.assertExclusiveOwnership(), this.name);
    return written.size;
  }

  async stop(): Promise<void> {
    await this.#monitor.stop();
    await this.#producer.stop();
    await this.members.stopAll();
  }
}

function topicOf(client: MemberClient, protocol: GroupProtocol): string {
  return `growth-${client}-${protocol}`;
}

/** Kills the broker with SIGKILL, restarts it, and checks that no committed offset is lost. */
async function killAndRestartBroker(groups: readonly GrowingGroup[]): Promise<void> {
  await broker.kill();
  // Gives the members time to report the last commits. Later reports are ignored.
  await new Promise((resolve) => setTimeout(resolve, 300));
  const committed = groups.map(({ members }) => new Map(members.committedOffsets));
  for (const offsets of committed) assert.ok(offsets.size > 0, 'no offsets were committed before the restart');
  await broker.restart();
  await Promise.all(groups.map((group, index) => group.assertCommitsKept(committed[index]!)));
}

const median = (values: readonly number[]): number => [...values].sort((a, b) => a - b)[values.length >> 1]!;

async function runGroups(context: TestContext, groups: readonly GrowingGroup[]): Promise<void> {
  const forAll = (action: (group: GrowingGroup) => Promise<void>): Promise<unknown> => Promise.all(groups.map(action));
  const startedMs = performance.now();
  for (const size of GROUP_SIZES) await forAll((group) => group.grow(size));
  await killAndRestartBroker(groups);
  await forAll((group) => group.crash());
  for (const size of GROUP_SIZES.slice(0, -1).toReversed()) await forAll((group) => group.shrink(size));
  await forAll(async (group) => {
    const records = await group.finish();
    const times = Object.entries(group.rebalanceTimesMs).map(
      ([change, timesMs]) =>
        `${change} ${median(timesMs)}${timesMs.length > 1 ? ` (max ${Math.max(...timesMs)})` : ''}`,
    );
    context.diagnostic(
      `${group.name}: ${records} records; median ms until partitions were balanced: ${times.join(', ')}`,
    );
  });
  context.diagnostic(`${Math.round(performance.now() - startedMs)} ms in total`);
}

for (const protocol of ['classic', 'consumer'] as const) {
  test(`${protocol} groups read every record while they grow and shrink and their broker and members fail`, async (context) => {
    const python = requireToolchain(context, await findPythonClient());
    const admin = requireToolchain(context, await findFirst(['confluent-kafka', 'java', 'franz-go']));
    if (python === undefined || admin === undefined) return;
    const groups: GrowingGroup[] = [];
    context.after(() => Promise.all(groups.map((group) => group.stop())));
    const factories: (() => GrowingGroup)[] = [];
    for (const client of CLIENTS[protocol]) {
      if (SELECTED_GROUPS !== undefined && !SELECTED_GROUPS.includes(`${client} ${protocol}`)) continue;
      const { value, reason } = await findMember(client);
      if (value === undefined) context.diagnostic(`${client} is left out: ${reason}`);
      else {
        const topics = [{ name: topicOf(client, protocol), partitions: PARTITIONS }];
        await runOne(admin(broker.bootstrap), { op: 'createTopics', topics });
        factories.push(() => new GrowingGroup(client, protocol, value, python));
      }
    }
    const concurrency = IS_FULL ? 1 : factories.length;
    while (factories.length > 0) {
      const batch = factories.splice(0, concurrency).map((create) => create());
      groups.push(...batch);
      await runGroups(context, batch);
      await Promise.all(batch.map((group) => group.stop()));
    }
  });
}
