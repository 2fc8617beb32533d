/**
 * Executes registry commands on the broker that leads `_schemas`, whether or not that broker serves the registry.
 *
 * Unlike in other coordinators, the state reflects only committed records (`schema-cache.ts`), so an ID that a client
 * has seen is never rolled back. A command therefore appends only once the cache has reached the end of the log. This
 * also covers records written by a former leader or by another registry.
 */
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { suppressRepeats } from '../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { sleep, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId, Offset } from '../../../common/base/units.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import {
  type SluiceReadSchemasRequest,
  type SluiceReadSchemasResponse,
  sluiceReadSchemas,
} from '../../../common/protocol/apis/sluice-read-schemas.ts';
import type {
  SluiceWriteSchemasRequest,
  SluiceWriteSchemasResponse,
} from '../../../common/protocol/apis/sluice-write-schemas.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { Coordinator } from '../../coordinator/runtime/coordinator.ts';
import type { Shard, ShardOptions } from '../../coordinator/runtime/shard.ts';
import type { ShardState } from '../../coordinator/runtime/shard-state.ts';
import { isActiveBroker, type MetadataImage, topicConfigsOf } from '../../metadata/image.ts';
import { type HighestId, recordedSchemaIds, unrecordedSchemaIds } from '../../metadata/schema-ids.ts';
import type { Cancellation } from '../../replication/reads/fetch-partitions.ts';
import { topicPolicy } from '../../state/topic-policy.ts';
import type { StateLimit } from '../../system/state-limits.ts';
import { recordsOf } from './change-records.ts';
import { type IdRecorder, type IdRecorderContext, idRecorder } from './id-recorder.ts';
import { failedRead, readAsLeader, untilReadable } from './read-committed.ts';
import type { EncodedRecord } from './records.ts';
import { SchemaCache } from './schema-cache.ts';
import type { Change, DecideCommand, PrepareCommand } from './schema-store.ts';
import { cancellationOf, type LeaderContext, SchemasLeader, type Term } from './schemas-leader.ts';
import { contextOf } from './subjects.ts';

export interface SchemaCoordinatorContext extends LeaderContext, IdRecorderContext {
  readonly prepare: PrepareCommand;
  readonly memory: StateLimit;
}

type SchemasShard = Shard<ShardState<EncodedRecord>, EncodedRecord>;
type Response = SluiceWriteSchemasResponse;

/** A command in progress. */
interface Run {
  readonly shard: SchemasShard;
  readonly term: Term;
  readonly deadlineMs: number;
}

interface Appended {
  readonly response: Response;
  /** Whether a version was permanently deleted. */
  readonly hasRemoved?: boolean;
}

const MAX_COMMANDS = 1000;
const MAX_PREPARATIONS = 100;
const MAX_COMMAND_MS = 60_000;
const COMMIT_TIMEOUT_MS = 5000;
/** A broker that takes longer to learn of a new topic or a deletion is probably down. */
const MAX_ANNOUNCE_MS = 2000;
const ANNOUNCE_PAUSE_MS = 10;
const NO_RESULT = Buffer.alloc(0);
const NOT_LEADER = rejection(ErrorCode.NOT_COORDINATOR, 'the leader of _schemas is changing');
const REPLICAS_LAG = rejection(ErrorCode.NOT_ENOUGH_REPLICAS, 'the replicas of _schemas are lagging');
const TOO_LATE = rejection(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'the leader of _schemas has too many pending changes');

export class SchemaCoordinator extends Coordinator<ShardState<EncodedRecord>, EncodedRecord> {
  readonly leader: SchemasLeader;
  readonly cache: SchemaCache;
  /** Simulations replace this, because they cannot wait for another process. */
  prepare: PrepareCommand;
  protected readonly shardOptions: ShardOptions<ShardState<EncodedRecord>, EncodedRecord> = {
    format: { encode: (record) => record, decode: () => undefined },
    createState: () => ({ replay: () => undefined }),
    skipsReplay: true,
    codec: () => 0,
    loadChunkBytes: () => 0,
    commitTimeoutMs: () => COMMIT_TIMEOUT_MS,
  };
  readonly #context: SchemaCoordinatorContext;
  readonly #logger: Logger;
  /** The last task for each queue key. Appends use the key null. */
  readonly #queues = new Map<string | null, Promise<unknown>>();
  readonly #idRecorder: IdRecorder;
  /**
   * For each context, the ID that this leader has recorded in the metadata but not yet appended. It may still assign
   * that ID.
   */
  #reserved: { readonly term: Term; readonly ids: Map<string, number> } | undefined;
  #commands = 0;
  #lastAppend: { readonly term: Term; readonly endOffset: Offset } | undefined;

  constructor(context: SchemaCoordinatorContext) {
    super(context);
    this.#context = context;
    this.prepare = context.prepare;
    this.#logger = suppressRepeats(context.logger, context.clock);
    this.leader = new SchemasLeader(context, this);
    this.cache = new SchemaCache(context, this.leader, context.memory);
    this.#idRecorder = idRecorder(context, () => this.cache.state.highestIds(), this.leader.closed);
    let revision = -1;
    let checked: MetadataImage | undefined;
    this.cache.onCaughtUp = () => {
      if (this.shard(0) === undefined || (revision === this.cache.state.revision && checked === context.image()))
        return;
      [revision, checked] = [this.cache.state.revision, context.image()];
      this.#idRecorder.onChange();
    };
  }

  override loadPartitions(image?: MetadataImage): void {
    super.loadPartitions(image);
    this.cache.onTopicChange();
  }

  override partitionFor(): number {
    return 0;
  }

  override close(): void {
    this.leader.close();
    super.close();
  }

  async readLog(request: SluiceReadSchemasRequest, cancellation: Cancellation): Promise<SluiceReadSchemasResponse> {
    if (this.leader.term().topicId !== request.topicId) return failedRead(ErrorCode.UNKNOWN_TOPIC_ID);
    if (request.refreshesCopy) {
      await withTimeout(this.context.clock, MAX_ANNOUNCE_MS, this.cache.refresh());
      return { errorCode: ErrorCode.NONE, highWatermark: -1, batches: NO_RESULT };
    }
    const partition = this.shard(0)?.partition;
    if (partition?.topicId !== request.topicId) return failedRead(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    return readAsLeader(partition, request, { clock: this.context.clock, cancellation });
  }

  /** Never rejects. A failed command may have taken effect only if the error is REQUEST_TIMED_OUT. */
  async run({ command, queueKey, timeoutMs }: SluiceWriteSchemasRequest): Promise<Response> {
    const shard = this.shard(0);
    if (shard === undefined) return NOT_LEADER;
    if (this.#commands >= MAX_COMMANDS) return TOO_LATE;
    const deadlineMs = this.context.clock.monotonicMs() + Math.min(timeoutMs, MAX_COMMAND_MS);
    const task = () => this.#execute(command.toString(), { shard, term: this.leader.term(), deadlineMs });
    this.#commands++;
    try {
      return await (queueKey === null ? task() : this.#inTurn(queueKey, task));
    } catch (error) {
      if (error instanceof SluiceError && error.retriable) return rejection(ErrorCode.COORDINATOR_NOT_AVAILABLE, null);
      const stack = error instanceof Error ? error.stack : undefined;
      this.#logger.error('Unexpected error while executing a schema registry command', {
        reason: messageOf(error),
        stack,
      });
      return rejection(ErrorCode.UNKNOWN_SERVER_ERROR, null);
    } finally {
      this.#commands--;
    }
  }

  async #execute(command: string, run: Run): Promise<Response> {
    for (let preparations = 0; preparations < MAX_PREPARATIONS; preparations++) {
      const obstacle = this.#obstacle(run);
      if (obstacle !== undefined) return obstacle;
      await this.cache.catchUp();
      const prepared = this.prepare(command, this.cache.state);
      const decide = await withTimeout(this.context.clock, this.#remainingMs(run), prepared);
      if (decide === undefined) return TOO_LATE;
      const decision = decide(this.cache.state);
      if (decision === 'stale') continue;
      // No commit is needed, so a client can get a known schema's ID even while too few replicas are in sync.
      if (decision.changes.length === 0) return this.#obstacle(run) ?? success(decision.result);
      const { writeRejection } = topicPolicy(SCHEMAS_TOPIC, topicConfigsOf(this.context.image(), SCHEMAS_TOPIC));
      if (writeRejection !== undefined) return rejection(writeRejection.errorCode, writeRejection.message);
      const appended = await this.#inTurn(null, () => this.#decideAtEnd(decide, run));
      if (appended === 'stale') continue;
      if (appended.hasRemoved) await this.#announceRemoval(run.term);
      return appended.response;
    }
    return TOO_LATE;
  }

  async #decideAtEnd(decide: DecideCommand, run: Run): Promise<Appended | 'stale'> {
    const { partition } = run.shard;
    if (partition.log.nextOffset === 0 && this.#obstacle(run) === undefined) await this.#announceTopic(run.term);
    for (;;) {
      await this.cache.catchUp();
      const obstacle = this.#obstacle(run);
      if (obstacle !== undefined) return { response: obstacle };
      if (this.cache.isAtEndOf(partition)) break;
      if (partition.highWatermark === partition.log.nextOffset) continue;
      const waiting = { clock: this.context.clock, cancellation: cancellationOf(run.term) };
      await untilReadable(partition, this.#remainingMs(run), waiting);
      if (this.#remainingMs(run) <= 0) return { response: REPLICAS_LAG };
    }
    if (this.#reserved?.term !== run.term) this.#reserved = { term: run.term, ids: new Map() };
    const reserved = this.#reserved.ids;
    for (const [context, id] of recordedSchemaIds(this.context.image())) {
      if (id > (reserved.get(context) ?? 0)) this.cache.state.markUsed(context, id);
    }
    // Nothing may be awaited between the last end-of-log check and the append.
    const decision = decide(this.cache.state);
    if (decision === 'stale') return decision;
    const records = recordsOf(decision.changes, this.cache.state);
    const ids = idsOf(decision.changes);
    const newIds = unrecordedSchemaIds(this.context.image(), ids).filter(
      ({ context, highestId }) => highestId > (reserved.get(context) ?? 0),
    );
    const startOffset = partition.log.nextOffset;
    if (newIds.length > 0) {
      for (const { context, highestId } of newIds) reserved.set(context, highestId);
      await this.#idRecorder.reserve(newIds);
      const isCurrent = partition.log.nextOffset === startOffset && this.cache.isAtEndOf(partition);
      if (!isCurrent || this.#obstacle(run) !== undefined) return this.#decideAtEnd(decide, run);
    }
    const response = await this.#append(records, success(decision.result), run);
    if (partition.log.nextOffset > startOffset) for (const { context } of ids) reserved.delete(context);
    const hasRemoved =
      response.errorCode === ErrorCode.NONE && decision.changes.some(({ type }) => type === 'removeVersion');
    return { response, hasRemoved };
  }

  async #append(records: readonly EncodedRecord[], reply: Response, { shard, term }: Run): Promise<Response> {
    const startOffset = shard.partition.log.nextOffset;
    if (this.#lastAppend?.term === term && this.#lastAppend.endOffset < startOffset) {
      this.#logger.warn('Another process is writing to _schemas and may assign the same schema IDs as this registry', {
        remedy: 'Stop the other registry, or put it in READONLY mode.',
      });
    }
    const committed = shard.write<ErrorCode>(
      () => ({ records, reply: ErrorCode.NONE }),
      (errorCode) => errorCode,
    );
    const endOffset = shard.partition.log.nextOffset;
    this.#lastAppend = { term, endOffset };
    const errorCode = await committed;
    if (errorCode === ErrorCode.NONE) return reply;
    if (endOffset > startOffset)
      return rejection(ErrorCode.REQUEST_TIMED_OUT, 'the replicas of _schemas did not acknowledge the write');
    if (errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) {
      return rejection(ErrorCode.NOT_ENOUGH_REPLICAS, '_schemas has fewer in-sync replicas than min.insync.replicas');
    }
    // The coordinator runtime returns this code when the log rejects a batch as too large.
    return errorCode === ErrorCode.UNKNOWN_SERVER_ERROR ? rejection(ErrorCode.MESSAGE_TOO_LARGE, null) : NOT_LEADER;
  }

  /**
   * A broker that does not know about the topic yet treats the registry as empty. The first write therefore waits until
   * the other brokers know about it, so that a client can read the write through any of them.
   */
  async #announceTopic(term: Term): Promise<void> {
    const { clock, brokers } = this.#context;
    const deadlineMs = clock.monotonicMs() + MAX_ANNOUNCE_MS;
    const untilKnown = async (id: BrokerId): Promise<void> => {
      while (clock.monotonicMs() < deadlineMs && !term.ended.aborted) {
        const options = { connectionClass: 'schemaReads', timeoutMs: MAX_ANNOUNCE_MS } as const;
        const response = await brokers.request(id, sluiceReadSchemas, probeOf(term), options).catch(() => undefined);
        if (response?.errorCode !== ErrorCode.UNKNOWN_TOPIC_ID) return;
        await sleep(clock, ANNOUNCE_PAUSE_MS);
      }
    };
    await Promise.all(this.#otherBrokers().map(untilKnown));
  }

  /**
   * A lookup by ID that hits the cache does not ask the leader, so a permanent deletion waits until every cache has
   * applied it.
   */
  async #announceRemoval(term: Term): Promise<void> {
    const { clock, brokers } = this.#context;
    const request = { ...probeOf(term), refreshesCopy: true };
    const options = { connectionClass: 'schemaWrites', timeoutMs: MAX_ANNOUNCE_MS } as const;
    const others = this.#otherBrokers().map((id) => brokers.request(id, sluiceReadSchemas, request, options));
    await withTimeout(clock, MAX_ANNOUNCE_MS, Promise.allSettled([this.cache.refresh(), ...others]));
  }

  #otherBrokers(): BrokerId[] {
    const { image, brokerId } = this.#context;
    return [...image().brokers.keys()].filter((id) => id !== brokerId && isActiveBroker(image(), id));
  }

  #obstacle(run: Run): Response | undefined {
    if (run.shard.phase !== 'active' || run.term.ended.aborted) return NOT_LEADER;
    return this.#remainingMs(run) <= 0 ? TOO_LATE : undefined;
  }

  #remainingMs({ deadlineMs }: Run): number {
    return Math.ceil(deadlineMs - this.context.clock.monotonicMs());
  }

  #inTurn<T>(key: string | null, task: () => Promise<T>): Promise<T> {
    const result = (this.#queues.get(key) ?? Promise.resolve()).then(task);
    const leave = (): void => {
      if (this.#queues.get(key) === last) this.#queues.delete(key);
    };
    const last = result.then(leave, leave);
    this.#queues.set(key, last);
    return result;
  }
}

function idsOf(changes: readonly Change[]): HighestId[] {
  return changes.flatMap((change) =>
    change.type === 'putVersion' ? [{ context: contextOf(change.version.subject), highestId: change.version.id }] : [],
  );
}

function probeOf({ topicId, leaderEpoch }: Term): SluiceReadSchemasRequest {
  return {
    topicId,
    leaderEpoch,
    offset: 0,
    lastBatchEpoch: -1,
    lastBatchEndOffset: 0,
    maxWaitMs: 0,
    refreshesCopy: false,
  };
}

function success(result: string): Response {
  return { errorCode: ErrorCode.NONE, errorMessage: null, result: Buffer.from(result) };
}

function rejection(errorCode: ErrorCode, errorMessage: string | null): Response {
  return { errorCode, errorMessage, result: NO_RESULT };
}
