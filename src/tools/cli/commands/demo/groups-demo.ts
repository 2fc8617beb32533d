/**
 * The second part of the demo. A producer sends lines, the group `workers` shares them, and two other groups each get all of
 * them. Workers are added and killed, and the offsets of a group are reset.
 */

import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { sleep } from '../../../../common/base/scheduling/waiting.ts';
import { colours } from '../../output/colours.ts';
import { formatCount } from '../../output/progress.ts';
import { GroupConsumer, LineProducer, ReceivedLines, readSampleLines } from './clients.ts';
import type { DemoNames } from './demo-names.ts';
import { DemoDisplay } from './display.ts';
import { PARTITIONS } from './file-round-trip.ts';
import { GroupMonitor, type GroupStatus } from './group-monitor.ts';

const LINES_PER_SECOND = 1000;
/** Two workers are too slow for the producer, three are not. */
const LINES_PER_SECOND_AND_WORKER = 450;
/** A step that reads lines may run longer, provided it keeps making progress. */
const STEP_TIMEOUT_MS = 30_000;

export interface GroupsDemoOptions {
  readonly addresses: string;
  readonly names: DemoNames;
  readonly file: string;
  /** The pauses between steps are divided by this factor. */
  readonly speed: number;
  readonly signal: AbortSignal;
}

export async function runGroupsDemo(options: GroupsDemoOptions): Promise<void> {
  const demo = new GroupsDemo(options, await readSampleLines(options.file));
  try {
    await demo.run();
  } finally {
    await demo.end();
  }
}

class GroupsDemo {
  readonly #options: GroupsDemoOptions;
  readonly #display = new DemoDisplay(process.stdout, systemClock);
  readonly #monitor: GroupMonitor;
  readonly #producer: LineProducer;
  readonly #workers: string;
  readonly #subscribers: readonly [string, string];
  readonly #received: Map<string, ReceivedLines>;
  readonly #consumers = new Set<GroupConsumer>();
  #failure: unknown;
  #groups: readonly GroupStatus[] = [];

  constructor(options: GroupsDemoOptions, lines: readonly Buffer[]) {
    this.#options = options;
    const { topic, workers, audit, search } = options.names;
    this.#workers = workers;
    this.#subscribers = [audit, search];
    this.#received = new Map([workers, audit, search].map((group) => [group, new ReceivedLines()]));
    this.#producer = new LineProducer(options.addresses, topic, lines);
    this.#monitor = new GroupMonitor(options.addresses, topic, [workers, audit, search], (groups) => {
      this.#groups = groups;
      const { sent, isRunning } = this.#producer;
      this.#display.update({ sent, perSecond: isRunning ? LINES_PER_SECOND : 0, groups });
    });
  }

  async run(): Promise<void> {
    await this.#commitStartOffsets();
    this.#monitor.start();
    const worker = this.#join(this.#workers, 'worker-1');
    this.#join(this.#workers, 'worker-2');
    for (const group of this.#subscribers) this.#join(group, `${group}-1`);
    this.#log(
      `group ${colours.bold(this.#workers)}: two workers share the partitions, so each line goes to one of them`,
    );
    this.#log(`groups ${colours.bold(this.#subscribers.join(' and '))}: each group gets every line`);
    await this.#until('all partitions are assigned', () => this.#isBalanced());
    this.#producer.start(LINES_PER_SECOND);
    this.#log(`producing ${formatCount(LINES_PER_SECOND)} lines per second from ${this.#options.file}`);
    await this.#pause(4);

    this.#log(`the lag of ${this.#workers} grows: adding worker-3`);
    this.#join(this.#workers, 'worker-3');
    await this.#until('worker-3 has partitions', () => this.#isBalanced());
    this.#log('the group has rebalanced, and its lag shrinks');
    await this.#pause(5);

    this.#log(`${colours.red('worker-1 is killed')}: its partitions have no owner until its session times out`);
    await this.#kill(worker);
    await this.#until('the partitions of worker-1 are reassigned', () => this.#isBalanced());
    this.#log('the other workers continue at the committed offsets of worker-1');
    await this.#pause(3);
    await this.#drain();
    await this.#resetOffsets();
  }

  /**
   * Commits offsets so that the groups skip the lines from the demo's first part. `offsetReset: 'latest'` would also
   * skip new lines that arrive before a consumer has a position, or if it is killed before its first commit.
   */
  async #commitStartOffsets(): Promise<void> {
    const ends = await this.#listOffsets('latest');
    for (const group of this.#received.keys()) allOrThrow(await this.#monitor.admin.commitGroupOffsets(group, ends));
  }

  /** Stops the producer, waits until all groups have read everything, and checks that no line is missing. */
  async #drain(): Promise<void> {
    await this.#producer.stop();
    const { sent } = this.#producer;
    this.#log(`the producer stops after ${formatCount(sent)} lines, and the workers catch up`);
    const groups = [...this.#received.values()];
    await this.#until(
      'all groups have read all lines',
      () => groups.every(({ distinct }) => distinct >= sent),
      () => groups.reduce((sum, { distinct }) => sum + distinct, 0),
    );
    for (const [group, received] of this.#received) received.assertCount(sent, group);
    const { total, distinct } = this.#received.get(this.#workers)!;
    const again = total - distinct;
    const repeated = again === 0 ? '' : `, ${formatCount(again)} of them twice because worker-1 had not committed them`;
    this.#log(`${colours.green('✓')} the workers received every line${repeated}`);
    this.#log(`${colours.green('✓')} ${this.#subscribers.join(' and ')} each received every line`);
  }

  /** Makes a group reread the topic as an operator would: stop its consumers, reset the offsets and restart them. */
  async #resetOffsets(): Promise<void> {
    const [group] = this.#subscribers;
    for (const consumer of [...this.#consumers].filter((each) => each.group === group)) await this.#leave(consumer);
    const starts = await this.#listOffsets('earliest');
    allOrThrow(await this.#monitor.admin.commitGroupOffsets(group, starts));
    this.#log(`the offsets of ${colours.bold(group)} are reset to the start of the topic`);
    await this.#pause(2);
    const ends = await this.#listOffsets('latest');
    const total = ends.reduce((sum, { offset }, index) => sum + Number(offset - starts[index]!.offset), 0);
    const received = new ReceivedLines();
    this.#received.set(group, received);
    const startedMs = systemClock.monotonicMs();
    this.#join(group, `${group}-1`);
    await this.#until(
      `${group} has read the whole topic`,
      () => received.distinct >= total,
      () => received.distinct,
    );
    received.assertCount(total, group);
    const seconds = ((systemClock.monotonicMs() - startedMs) / 1000).toFixed(1);
    this.#log(`${colours.green('✓')} ${group} read the whole topic again: ${formatCount(total)} lines in ${seconds} s`);
    await this.#pause(1);
  }

  #listOffsets(at: 'earliest' | 'latest') {
    const partitions = Array.from({ length: PARTITIONS }, (_, partition) => ({
      topic: this.#options.names.topic,
      partition,
      at,
    }));
    return this.#monitor.admin.listOffsets(partitions);
  }

  #join(group: string, name: string): GroupConsumer {
    const consumer = new GroupConsumer({
      addresses: this.#options.addresses,
      topic: this.#options.names.topic,
      group,
      name,
      recordsPerSecond: group === this.#workers ? LINES_PER_SECOND_AND_WORKER : Number.POSITIVE_INFINITY,
      onRecord: (record) => this.#received.get(group)!.add(record),
      onFailure: (error) => {
        this.#failure ??= error;
      },
    });
    this.#consumers.add(consumer);
    return consumer;
  }

  async #leave(consumer: GroupConsumer): Promise<void> {
    this.#consumers.delete(consumer);
    await consumer.leave();
  }

  async #kill(consumer: GroupConsumer): Promise<void> {
    this.#consumers.delete(consumer);
    await consumer.kill();
  }

  /** Whether the consumers of each group have equal shares, and the broker reports them as owners. */
  #isBalanced(): boolean {
    const countsByGroup = new Map<string, number[]>();
    for (const { group, partitions } of this.#consumers) {
      countsByGroup.set(group, [...(countsByGroup.get(group) ?? []), partitions]);
    }
    const isEven = countsByGroup
      .values()
      .every((counts) => counts.every((count) => count === PARTITIONS / counts.length));
    const names = new Set([...this.#consumers].map(({ name }) => name));
    const isReported = this.#groups.every(({ partitions }) =>
      partitions.every(({ owner }) => owner !== undefined && names.has(owner)),
    );
    return isEven && isReported && this.#groups.length > 0;
  }

  #log(event: string): void {
    this.#display.log(event);
  }

  async #pause(seconds: number): Promise<void> {
    const endMs = systemClock.monotonicMs() + (seconds * 1000) / this.#options.speed;
    await this.#until('the pause is over', () => systemClock.monotonicMs() >= endMs);
  }

  /** Rejects if a consumer fails, on Ctrl-C, and on a timeout. The timeout restarts whenever `progress` increases. */
  async #until(condition: string, isMet: () => boolean, progress: () => number = () => 0): Promise<void> {
    let deadlineMs = systemClock.monotonicMs() + STEP_TIMEOUT_MS;
    let reached = progress();
    for (;;) {
      this.#options.signal.throwIfAborted();
      if (this.#failure !== undefined) throw this.#failure;
      if (isMet()) return;
      if (progress() > reached) {
        reached = progress();
        deadlineMs = systemClock.monotonicMs() + STEP_TIMEOUT_MS;
      }
      if (systemClock.monotonicMs() > deadlineMs) {
        throw new SluiceError(
          'DEMO_FAILED',
          `timed out after ${STEP_TIMEOUT_MS / 1000} s while waiting until ${condition}`,
        );
      }
      await sleep(systemClock, 50);
    }
  }

  async end(): Promise<void> {
    // Stop the display before the consumers leave, so that its final frame shows active groups.
    await this.#monitor.stop();
    this.#display.end();
    await this.#producer.stop().catch(() => undefined);
    await Promise.all([...this.#consumers].map((consumer) => consumer.leave().catch(() => undefined)));
  }
}
