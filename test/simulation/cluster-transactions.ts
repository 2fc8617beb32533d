/**
 * The transactional clients of a simulated cluster: producers that write to several partitions in each transaction, and a
 * group that writes an output for each of their records.
 */
import type { HistoryLine } from '../cluster/checker/history.ts';
import { TransactionProgress } from '../cluster/workload/transaction-progress.ts';
import {
  committedOffsets,
  Processor,
  type TransactionalClientOptions,
  TransactionalWriter,
} from '../cluster/workload/transactional-clients.ts';
import type { ClusterWorld } from './cluster-world.ts';

const WRITERS = ['t1', 't2'] as const;
const PROCESSORS = ['x1', 'x2'] as const;
const GROUP = 'x';
const MAX_VALUES = 5;
/** Short enough that transactions of lost producers end within a simulation. */
const TRANSACTION_TIMEOUT_MS = 8000;

interface Writer {
  readonly process: string;
  readonly writer: TransactionalWriter;
  isBusy: boolean;
}

export interface TransactionsOptions {
  readonly topics: readonly { readonly name: string; readonly partitions: number }[];
  readonly record: (line: HistoryLine) => void;
  readonly now: () => number;
  readonly nextValue: () => number;
}

export class ClusterTransactions {
  readonly #world: ClusterWorld;
  readonly #options: TransactionsOptions;
  readonly #random;
  readonly #writers: Writer[];
  readonly #progress = new TransactionProgress();
  #processors: Processor[] = [];
  #running: Promise<unknown> = Promise.resolve();

  constructor(world: ClusterWorld, options: TransactionsOptions) {
    this.#world = world;
    this.#options = options;
    this.#random = world.randomFor('transactions');
    this.#writers = WRITERS.map((process) => ({
      process,
      writer: new TransactionalWriter(this.#clientOptions(process)),
      isBusy: false,
    }));
  }

  #clientOptions(process: string): TransactionalClientOptions {
    const { record, now, nextValue } = this.#options;
    return {
      process,
      cluster: this.#world.client(process),
      random: this.#world.randomFor(process),
      producer: {
        deliveryTimeoutMs: 15_000,
        ackTimeoutMs: 2000,
        createTopics: false,
        transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      },
      record: (line) => {
        if (line.type === 'note') this.#world.trace.note(process, `${line.note}: ${line['detail']}`);
        this.#progress.add(line);
        record(line);
      },
      now,
      nextValue,
      nameOf: ({ topic, partition }) => `${topic}/${partition}`,
    };
  }

  /** Whether a producer has an open transaction. */
  get isBusy(): boolean {
    return this.#writers.some(({ isBusy }) => isBusy);
  }

  /** Begins a transaction, unless the chosen producer has one already. */
  write(): void {
    const writer = this.#writers[this.#random.below(this.#writers.length)]!;
    if (writer.isBusy) return;
    writer.isBusy = true;
    const partitions = Array.from({ length: 1 + this.#random.below(MAX_VALUES) }, () =>
      this.#choosePartition(this.#random),
    );
    writer.writer
      .write(partitions)
      .catch((error: unknown) => void this.#world.unhandled.push(error))
      .finally(() => {
        writer.isBusy = false;
      });
  }

  #choosePartition(random: { below(limit: number): number }): { readonly topic: string; readonly partition: number } {
    const { name: topic, partitions } = this.#options.topics[random.below(this.#options.topics.length)]!;
    return { topic, partition: random.below(partitions) };
  }

  /** Lets the group read all topics until `finish`. */
  startProcessing(): void {
    this.#processors = PROCESSORS.map((process) => {
      const options = this.#clientOptions(process);
      return new Processor({
        ...options,
        group: GROUP,
        topics: this.#options.topics.map(({ name }) => name),
        // A JoinGroup request waits for longer than maxPollIntervalMs, even if the coordinator has lost power.
        consumer: { sessionTimeoutMs: 6000, heartbeatIntervalMs: 1000, maxPollIntervalMs: 10_000, maxWaitMs: 200 },
        chooseOutput: () => this.#choosePartition(options.random),
      });
    });
    this.#running = Promise.all(this.#processors.map((each) => each.run()));
    this.#running.catch((error: unknown) => void this.#world.unhandled.push(error));
  }

  /** Lets a member leave the group while its transaction is open. Another member takes over its partitions. */
  leaveGroup(): void {
    this.#processors[this.#random.below(this.#processors.length)]?.leaveDuringNextTransaction();
  }

  /** The number of committed records that the group has not processed yet. */
  get unprocessedInputs(): number {
    return this.#processors.length === 0 ? 0 : this.#progress.unprocessedInputs(GROUP);
  }

  /** Stops the group and records the offsets that it committed. */
  async finish(): Promise<void> {
    if (this.#processors.length === 0) return;
    await Promise.all(this.#processors.map((each) => each.close()));
    await this.#running;
    const topicPartitions = this.#options.topics.flatMap(({ name: topic, partitions }) =>
      Array.from({ length: partitions }, (_, partition) => ({ topic, partition })),
    );
    const offsets = await committedOffsets(this.#world.client('xa'), GROUP, topicPartitions);
    this.#options.record({
      type: 'offsets',
      at: this.#options.now(),
      group: GROUP,
      sources: WRITERS,
      offsets: topicPartitions.map(({ topic, partition }, index) => [`${topic}/${partition}`, offsets[index]!]),
    });
  }
}
