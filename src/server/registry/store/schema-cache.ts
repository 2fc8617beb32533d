/**
 * This broker's cache of the committed records in `_schemas`. It is filled from the leader, so it needs no local
 * replica. The leader makes its decisions from the same kind of cache, so a new leader has nothing to load.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import { limitLines } from '../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import type {
  SluiceReadSchemasRequest,
  SluiceReadSchemasResponse,
} from '../../../common/protocol/apis/sluice-read-schemas.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { wholeBatchBytes } from '../../../common/records/bounds.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { readRecords } from '../../../common/records/reader.ts';
import type { ReadablePartition } from '../../replication/partition-roles.ts';
import { TopicFollower } from '../../replication/routing/topic-follower.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { StateLimit } from '../../system/state-limits.ts';
import { MAX_READ_WAIT_MS, readCommitted } from './read-committed.ts';
import type { LeaderContext, SchemasLeader, Term } from './schemas-leader.ts';
import { checkSchemasTopic, leaderError, schemasTopicConfig, unavailable } from './schemas-topic.ts';
import { StoredSchemas } from './stored-schemas.ts';

interface Position {
  readonly topicId: Uuid;
  offset: Offset;
  lastBatchEpoch: LeaderEpoch;
  lastBatchEndOffset: Offset;
  /** When the cache was last fully caught up. Undefined until the first time. */
  completeAtMs: number | undefined;
}

/** Longer than any gap between reads while the cache is following the leader. */
const MIN_ABSENCE_MS = 2 * MAX_READ_WAIT_MS;

export class SchemaCache {
  /** Receives non-retriable errors from background reads. */
  onFailure: ((error: unknown) => void) | undefined;
  onCaughtUp: (() => void) | undefined;
  readonly #state: StoredSchemas;
  readonly #context: LeaderContext;
  readonly #leader: SchemasLeader;
  readonly #logger: Logger;
  /** Replaced on every reset, which lets an in-flight read detect that its response is stale. */
  #position = startOf(ZERO_UUID);
  readonly #follower: TopicFollower;
  #isFollowing = false;
  #isLoading = false;

  constructor(context: LeaderContext, leader: SchemasLeader, memory: StateLimit) {
    this.#context = context;
    this.#leader = leader;
    this.#logger = limitLines(context.logger.with({ topic: context.topic }), context.clock);
    this.#state = new StoredSchemas(this.#logger, memory);
    this.#follower = new TopicFollower(context.clock, {
      readToEnd: () => this.#readToEnd(),
      untilNews: () => this.#untilNews(leader.term()),
      termEnded: () => leader.term().ended,
      onFailure: (error) => {
        if (!(error instanceof SluiceError && error.retriable)) this.onFailure?.(error);
      },
    });
  }

  /** The first access starts following the topic. */
  get state(): StoredSchemas {
    this.#startFollowing();
    return this.#state;
  }

  /** See `SchemaStore.loading`. */
  get loading(): Promise<void> | undefined {
    return this.#isLoading ? this.#follower.round?.catch(() => undefined) : undefined;
  }

  /** Like `catchUp`, but never rejects, and does nothing unless this broker is already following the topic. */
  async refresh(): Promise<void> {
    if (this.#isFollowing) await this.catchUp().catch(() => undefined);
  }

  /** Whether the state reflects every record appended to this log. Call this after `catchUp`. */
  isAtEndOf(partition: ReadablePartition): boolean {
    return this.#position.topicId === partition.topicId && this.#position.offset === partition.log.nextOffset;
  }

  /** Makes one attempt to read everything that is currently committed. Rejects with a SluiceError. */
  catchUp(): Promise<void> {
    this.#startFollowing();
    return this.#follower.catchUp();
  }

  /** Clears the cache if the topic has been deleted or recreated. */
  onTopicChange(): void {
    const { topicId } = this.#leader.term();
    if (topicId === this.#position.topicId) return;
    if (this.#state.versionCount > 0) {
      this.#logger.warn('The schema registry topic was deleted, along with all of its schemas', {
        versions: this.#state.versionCount,
        remedy: 'If this was a mistake, restore the topic from a backup. Until then, old records cannot be decoded.',
      });
    }
    this.#state.clear();
    this.#position = startOf(topicId);
  }

  #startFollowing(): void {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    void this.#follower.follow(this.#leader.closed);
  }

  async #untilNews(term: Term): Promise<void> {
    checkSchemasTopic(this.#context.image(), this.#context.config());
    if (term.topicId === ZERO_UUID) {
      return sleep(this.#context.clock, MAX_READ_WAIT_MS, { signals: [term.ended], keepsProcessAlive: false });
    }
    const { errorCode } = await this.#leader.read(term, this.#request(term, MAX_READ_WAIT_MS));
    if (errorCode !== ErrorCode.NONE) throw leaderError(term.leader, errorCode);
  }

  async #readToEnd(): Promise<void> {
    const { servingGate } = this.#context;
    if (!(await servingGate.pass())) {
      throw unavailable(`this broker is not serving clients (${servingGate.reason ?? 'it is starting or stopping'})`);
    }
    this.onTopicChange();
    const term = this.#leader.term();
    if (term.topicId === ZERO_UUID) return;
    try {
      await this.#readFromLeader(term);
    } catch (error) {
      await this.#readFromReplica(term);
      throw error;
    } finally {
      this.#isLoading = false;
    }
  }

  async #readFromLeader(term: Term): Promise<void> {
    let end: Offset | undefined;
    while (end === undefined || this.#position.offset < end) {
      const position = this.#position;
      const response = await this.#leader.read(term, this.#request(term, 0));
      if (position !== this.#position) throw unavailable('the topic _schemas was deleted');
      if (response.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) this.#restart('the leader has lost committed records');
      if (response.errorCode !== ErrorCode.NONE) throw leaderError(term.leader, response.errorCode);
      if (response.highWatermark > position.offset && this.#mayHaveMissedTombstones()) {
        this.#restart('tombstones may have expired while this broker could not reach the leader');
      }
      end ??= response.highWatermark;
      await this.#apply(response);
    }
    this.#position.completeAtMs = this.#context.clock.monotonicMs();
    this.onCaughtUp?.();
  }

  /** Lets a broker that starts while the leader is unavailable serve the IDs in its own replica. */
  async #readFromReplica(term: Term): Promise<void> {
    const position = this.#position;
    while (position === this.#position && position.completeAtMs === undefined && !this.#leader.isClosed) {
      const replica = this.#context.findPartition(0);
      if (typeof replica === 'number' || replica.topicId !== position.topicId) return;
      const response = await readCommitted(replica, this.#request(term, 0));
      if (response.batches.length === 0 || position !== this.#position) return;
      await this.#apply(response);
    }
  }

  #request({ topicId, leaderEpoch }: Term, maxWaitMs: number): SluiceReadSchemasRequest {
    const { offset, lastBatchEpoch, lastBatchEndOffset } = this.#position;
    return { topicId, leaderEpoch, offset, lastBatchEpoch, lastBatchEndOffset, maxWaitMs, refreshesCopy: false };
  }

  #mayHaveMissedTombstones(): boolean {
    const { clock, image, config } = this.#context;
    const { completeAtMs = Number.POSITIVE_INFINITY } = this.#position;
    const absentMs = clock.monotonicMs() - completeAtMs;
    return absentMs > MIN_ABSENCE_MS && absentMs > schemasTopicConfig(image(), config()).get('delete.retention.ms');
  }

  #restart(reason: string): never {
    this.#logger.warn('Reloading the schema registry cache from the beginning', { reason });
    this.#state.clear();
    this.#position = startOf(this.#position.topicId);
    throw unavailable(reason);
  }

  async #apply({ batches, highWatermark }: SluiceReadSchemasResponse): Promise<void> {
    const budget = TurnBudget.of(this.#context.clock);
    const position = this.#position;
    this.#isLoading = position.completeAtMs === undefined;
    // Compaction may have removed the last records.
    if (batches.length === 0) position.offset = Math.max(position.offset, highWatermark);
    for (let at = 0; at < batches.length;) {
      const size = wholeBatchBytes(batches, at);
      if (size <= 0) throw unavailable('the leader sent an incomplete batch');
      if (!batch.isControl(batch.attributes(batches, at))) this.#replayBatch(batches, at);
      position.lastBatchEpoch = batch.leaderEpoch(batches, at);
      position.lastBatchEndOffset = batch.lastOffset(batches, at) + 1;
      position.offset = Math.max(position.offset, position.lastBatchEndOffset);
      at += size;
      if (at === batches.length || !budget.isSpent()) continue;
      await budget.next('loading schemas');
      if (position !== this.#position) throw unavailable('the topic _schemas was deleted');
    }
  }

  #replayBatch(batches: Buffer, at: number): void {
    const from = this.#position.offset;
    try {
      for (const { key, value, offset } of readRecords(batches, at)) {
        if (offset >= from) this.#state.replay(key, value, offset);
      }
    } catch (error) {
      if (!(error instanceof CorruptRecords)) throw error;
      this.#logger.warn('Skipped a corrupt batch in the schema registry topic', {
        offset: from,
        reason: error.message,
      });
    }
  }
}

function startOf(topicId: Uuid): Position {
  return { topicId, offset: 0, lastBatchEpoch: -1, lastBatchEndOffset: 0, completeAtMs: undefined };
}
