/**
 * Writes the dead letters of one share partition, one batch at a time, retrying until they are stored. (Kafka gives up
 * after five attempts.) Only offsets are retained between attempts, and each attempt rereads the configs so that a fix
 * takes effect. Records are discarded only where `findTarget` says so.
 */
import { assert } from '../../../common/base/assert.ts';
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Random } from '../../../common/base/random.ts';
import { backoffMs, sleep } from '../../../common/base/scheduling/waiting.ts';
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { ServedPartition } from '../../replication/served-partition.ts';
import { sizeOf } from '../group-partition/record-ranges.ts';
import { buildDeadLetters } from './dead-letter-batch.ts';
import type { DeadLetterTarget, DeadLetterTopic, TargetDecision, WriteFailure } from './dead-letter-target.ts';
import type { DeadLetterProblem, DeadLetterWriter, DeadRange } from './dead-letters.ts';
import type { DiscardedRecords } from './discarded-records.ts';

export interface DeadLetterSettings extends DeadLetterTopic {
  readonly copiesRecords: boolean;
  readonly includesReasons: boolean;
}

export interface WriterDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly discarded: DiscardedRecords;
  /** Fires when the broker stops. */
  readonly signal: AbortSignal;
  /** Returns undefined if dead letters are disabled for the group. */
  settingsOf(groupId: string, sourceTopic: string): DeadLetterSettings | undefined;
  findTarget(topic: DeadLetterTopic, source: TopicPartition): TargetDecision;
  /** Resolves to undefined if the topic exists afterwards. Rejects if no controller responds. */
  createTopic(topic: DeadLetterTopic, groupId: string): Promise<WriteFailure | undefined>;
  /** Runs `work` subject to the broker-wide limit on batches in memory. */
  inTurn<Result>(work: () => Promise<Result>): Promise<Result>;
  produce(target: DeadLetterTarget, batch: Buffer): Promise<ErrorCode>;
}

interface WaitingRange extends DeadRange {
  firstOffset: Offset;
  readonly resolve: (isWritten: boolean) => void;
}

/** `again` means that something has changed, and that the next attempt may succeed. */
type Attempt = 'written' | 'again' | WriteFailure;

const BACKOFF = { firstMs: 100, maxMs: 5000 };
/** A smaller batch would barely fit the headers. */
const MIN_BATCH_BYTES = 1024;

const REMEDIES: Partial<Record<ErrorCode, string>> = {
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED]: 'Grant the broker principal Write permission on the topic.',
  [ErrorCode.MESSAGE_TOO_LARGE]: "Increase the topic's max.message.bytes.",
};

export class RetryingWriter implements DeadLetterWriter {
  problem: DeadLetterProblem | undefined;
  writtenCount = 0;
  readonly #groupId: string;
  readonly #source: ServedPartition;
  readonly #dependencies: WriterDependencies;
  readonly #closed = new AbortController();
  /** Bounded by the share partition, which counts these records as unfinished. */
  readonly #waiting: WaitingRange[] = [];
  #isRunning = false;
  /** Reduced on MESSAGE_TOO_LARGE, because the target's leader may have a lower message.max.bytes than this broker. */
  #acceptedBytes = Infinity;

  constructor(groupId: string, source: ServedPartition, dependencies: WriterDependencies) {
    this.#groupId = groupId;
    this.#source = source;
    this.#dependencies = dependencies;
  }

  write({ firstOffset, lastOffset, deliveryCount, cause, reason, stack, quota }: DeadRange): Promise<boolean> {
    if (this.#isClosed) return Promise.resolve(false);
    return new Promise((resolve) => {
      this.#waiting.push({ firstOffset, lastOffset, deliveryCount, cause, reason, stack, quota, resolve });
      if (!this.#isRunning) void this.#run();
    });
  }

  close(): void {
    this.#closed.abort();
    this.#settleAll(false);
  }

  get #isClosed(): boolean {
    return this.#closed.signal.aborted || this.#dependencies.signal.aborted;
  }

  async #run(): Promise<void> {
    const { clock, random, signal } = this.#dependencies;
    this.#isRunning = true;
    for (let failures = 0; this.#waiting.length > 0 && !this.#isClosed;) {
      const attempt = await this.#attempt();
      if (attempt === 'written') {
        failures = 0;
        this.problem = undefined;
        continue;
      }
      if (attempt !== 'again' && !this.#isClosed) this.#report(attempt.problem);
      await sleep(clock, backoffMs(BACKOFF, ++failures, random), { signals: [signal, this.#closed.signal] });
    }
    this.#settleAll(false);
    this.#acceptedBytes = Infinity;
    this.#isRunning = false;
  }

  async #attempt(): Promise<Attempt> {
    const { settingsOf, inTurn } = this.#dependencies;
    const settings = settingsOf(this.#groupId, this.#source.topic);
    if (settings === undefined) {
      this.#settleAll(true);
      return 'written';
    }
    const attempt = await inTurn(() => this.#writeBatch(settings)).catch(
      (error: unknown): WriteFailure => ({ kind: 'retry', problem: messageOf(error) }),
    );
    if (typeof attempt === 'string') return attempt;
    const problem = `Dead letters cannot be written to ${settings.topic}: ${attempt.problem}`;
    if (attempt.kind === 'retry' || this.#isClosed) return { ...attempt, problem };
    this.#discard(problem);
    return 'written';
  }

  #discard(message: string): void {
    const { logger, discarded, settingsOf, findTarget } = this.#dependencies;
    const groupId = this.#groupId;
    const source = { topic: this.#source.topic, partition: this.#source.partition };
    const isFixed = () => {
      const current = settingsOf(groupId, source.topic);
      return current === undefined || findTarget(current, source).kind !== 'discard';
    };
    discarded.add(groupId, { message, isFixed });
    logger.warn('Discarded records that reached the delivery limit', {
      ...this.#logFields(),
      firstOffset: this.#waiting[0]!.firstOffset,
      count: this.#waiting.reduce((sum, range) => sum + sizeOf(range), 0),
      reason: message,
    });
    this.#settleAll(true);
  }

  async #writeBatch(settings: DeadLetterSettings): Promise<Attempt> {
    const { clock, logger, findTarget, createTopic, produce } = this.#dependencies;
    const source = this.#source;
    if (!this.#isClosed) await source.reader.load(this.#waiting[0]!.firstOffset);
    if (this.#isClosed) return 'again';
    const target = findTarget(settings, source);
    if (target.kind === 'create') return (await createTopic(settings, this.#groupId)) ?? 'again';
    if (target.kind !== 'partition') return target;
    const maxBatchBytes = Math.min(target.maxBatchBytes, this.#acceptedBytes);
    const { bytes, count, incomplete } = buildDeadLetters(this.#waiting, {
      groupId: this.#groupId,
      source,
      copiesRecords: settings.copiesRecords,
      includesReasons: settings.includesReasons,
      maxBatchBytes,
      maxRecordBytes: target.maxRecordBytes,
      nowMs: clock.wallMs(),
    });
    const errorCode = await produce(target, bytes);
    if (errorCode === ErrorCode.MESSAGE_TOO_LARGE) {
      this.#acceptedBytes = Math.max(MIN_BATCH_BYTES, count > 1 ? bytes.length >>> 1 : bytes.length - 1);
    }
    if (errorCode !== ErrorCode.NONE) {
      const remedy = REMEDIES[errorCode] ?? 'Run "sluice doctor" to check the topic.';
      return { kind: 'retry', problem: `broker ${target.leader} returned ${errorName(errorCode)}. ${remedy}` };
    }
    for (const deadLetter of incomplete)
      logger.warn('Wrote a dead letter without a copy of the original record', { ...this.#logFields(), ...deadLetter });
    this.#advance(count, bytes.length);
    return 'written';
  }

  /** Marks `count` dead letters as written. Each is charged an equal share of the batch size. */
  #advance(count: number, batchBytes: number): void {
    this.writtenCount += count;
    let [left, finished] = [count, 0];
    for (const range of this.#waiting) {
      const taken = Math.min(left, range.lastOffset - range.firstOffset + 1);
      range.firstOffset += taken;
      left -= taken;
      if (taken > 0) range.quota?.charge((batchBytes * taken) / count);
      if (range.firstOffset <= range.lastOffset) break;
      finished++;
    }
    assert(left === 0 || this.#isClosed, 'each dead letter belongs to a waiting record');
    for (const { resolve } of this.#waiting.splice(0, finished)) resolve(true);
  }

  #report(message: string): void {
    const { clock } = this.#dependencies;
    this.problem = { message, sinceMs: this.problem?.sinceMs ?? clock.wallMs() };
  }

  #logFields() {
    return { group: this.#groupId, topic: this.#source.topic, partition: this.#source.partition };
  }

  #settleAll(isWritten: boolean): void {
    for (const { resolve } of this.#waiting.splice(0)) resolve(isWritten);
  }
}
