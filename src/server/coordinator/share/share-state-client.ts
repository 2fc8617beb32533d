/**
 * Routes this broker's calls to their share coordinators. Each share partition has a queue with only its first call in
 * flight, so retries preserve the order. Writes that queue up behind it are coalesced into one: the busier a share
 * partition is, the more acknowledgements share a record.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { pushAll } from '../../../common/base/collections/push-all.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { coordinatorPartitionOf, SHARE_GROUP_STATE_TOPIC } from '../../../common/config-names/system-topics.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Nodes } from '../../connections/nodes/node-client.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { hasPartition } from './decide-call.ts';
import { sendCalls } from './remote-calls.ts';
import { coordinatorKey, failure, laterProgress, type ShareCall, type ShareCallResult } from './share-calls.ts';
import type { ShareCoordinator } from './share-coordinator.ts';
import type {
  InitialShareState,
  SharePartitionKey,
  ShareStateChange,
  ShareStateFailure,
  ShareStateResult,
  ShareStateStore,
  ShareStateSummary,
  StateBatch,
  StoredShareState,
} from './share-state-store.ts';

export interface ShareStateClientOptions {
  readonly brokerId: BrokerId;
  /** Timeout of one request to another broker. */
  readonly requestTimeoutMs: number;
  /** No attempt starts later than this after the call. */
  readonly retryForMs: number;
}

export interface ShareStateClientDependencies {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly coordinator: () => Pick<ShareCoordinator, 'runIn'>;
  readonly brokers: Pick<Nodes<BrokerId>, 'request'>;
  /** Asks the controller for `__share_group_state`. Calls `onCreated` if the topic then exists. */
  readonly createTopic: (onCreated: () => void) => void;
}

interface PendingCall {
  readonly id: string;
  readonly deadlineMs: number;
  readonly result: Promise<ShareCallResult>;
  readonly resolve: (result: ShareCallResult) => void;
  call: ShareCall;
  /** The batches of all coalesced writes, once there are several. */
  joinedBatches: StateBatch[] | undefined;
  /** How much the call counts towards MAX_WAITING. */
  weight: number;
  isSent: boolean;
  next: PendingCall | undefined;
}

/** Limit on calls plus their batches, across all queues. */
export const MAX_WAITING = 200_000;
const MAX_JOINED_BATCHES = 2000;
const RETRY_BACKOFF_MS = 50;
const NO_COORDINATOR = failure(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'The share coordinator has no leader.');
const TOO_MANY = failure(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'Too many requests are waiting for share coordinators.');
const RETRIED: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
]);

export class ShareStateClient implements ShareStateStore {
  readonly #options: ShareStateClientOptions;
  readonly #dependencies: ShareStateClientDependencies;
  /** The end of each queue, by coordinator key. */
  readonly #lastCalls = new Map<string, PendingCall>();
  /** First calls of their queues, to be sent at the end of this turn or after the backoff. */
  #ready: PendingCall[] = [];
  #failed: PendingCall[] = [];
  #retryTimer: Timer | undefined;
  #waiting = 0;
  #mayRetry = true;

  constructor(options: ShareStateClientOptions, dependencies: ShareStateClientDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  initialize(key: SharePartitionKey, fields: InitialShareState): Promise<ShareStateResult> {
    return this.#enqueue({ kind: 'initialize', key, fields });
  }

  read(key: SharePartitionKey, leaderEpoch: number): Promise<ShareStateResult<StoredShareState>> {
    return this.#enqueue<StoredShareState>({ kind: 'read', key, fields: { leaderEpoch } });
  }

  write(key: SharePartitionKey, fields: ShareStateChange): Promise<ShareStateResult> {
    return this.#enqueue({ kind: 'write', key, fields });
  }

  delete(key: SharePartitionKey): Promise<ShareStateResult> {
    return this.#enqueue({ kind: 'delete', key, fields: {} });
  }

  readSummary(key: SharePartitionKey): Promise<ShareStateResult<ShareStateSummary>> {
    // The request has a leader epoch, which coordinators ignore.
    return this.#enqueue<ShareStateSummary>({ kind: 'readSummary', key, fields: { leaderEpoch: -1 } });
  }

  /** Call at shutdown. From now on, each call completes with its next attempt. */
  stopRetries(): void {
    this.#mayRetry = false;
    this.#retry();
  }

  #enqueue<Value>(call: ShareCall): Promise<ShareStateResult<Value>> {
    const written = call.kind === 'write' ? call.fields : call.kind === 'initialize' && call.fields.imported;
    const weight = written ? 1 + written.stateBatches.length : 1;
    if (this.#waiting + weight > MAX_WAITING) return Promise.resolve(TOO_MANY);
    this.#waiting += weight;
    const id = coordinatorKey(call.key);
    const last = this.#lastCalls.get(id);
    const pending = last !== undefined && join(last, call) ? last : this.#append(id, call, last);
    pending.weight += weight;
    return pending.result as Promise<ShareStateResult<Value>>;
  }

  #append(id: string, call: ShareCall, last: PendingCall | undefined): PendingCall {
    const { promise: result, resolve } = Promise.withResolvers<ShareCallResult>();
    const pending: PendingCall = {
      id,
      deadlineMs: this.#dependencies.clock.monotonicMs() + this.#options.retryForMs,
      result,
      resolve,
      call,
      joinedBatches: undefined,
      weight: 0,
      isSent: false,
      next: undefined,
    };
    this.#lastCalls.set(id, pending);
    if (last === undefined) this.#schedule(pending);
    else last.next = pending;
    return pending;
  }

  #schedule(pending: PendingCall): void {
    if (this.#ready.push(pending) === 1) this.#dependencies.clock.afterTurn(() => this.#sendReady());
  }

  /** One append for each local shard, and one request for each other broker, API and group. */
  #sendReady(): void {
    const { image, coordinator, brokers, createTopic } = this.#dependencies;
    const { brokerId, requestTimeoutMs: timeoutMs } = this.#options;
    const ready = this.#ready;
    this.#ready = [];
    const partitions = image().topics.byName.get(SHARE_GROUP_STATE_TOPIC)?.partitions ?? [];
    if (partitions.length === 0 && this.#mayRetry) createTopic(() => this.#retry());
    const batches = new Map<number | string, { partition: number; to: BrokerId; calls: PendingCall[] }>();
    for (const pending of ready) {
      pending.isSent = true;
      const partition = coordinatorPartitionOf(pending.id, partitions.length || 1);
      const to = partitions[partition]?.leader ?? -1;
      const batchKey = to === brokerId ? partition : `${to} ${pending.call.kind} ${pending.call.key.groupId}`;
      const batch = batches.get(batchKey);
      if (to < 0) this.#onResult(pending, NO_COORDINATOR);
      else if (batch === undefined) batches.set(batchKey, { partition, to, calls: [pending] });
      else batch.calls.push(pending);
    }
    for (const { partition, to, calls } of batches.values()) {
      const sent =
        to === brokerId
          ? coordinator().runIn(partition, calls)
          : sendCalls(brokers, { to, timeoutMs }, calls.map(callOf));
      void sent.then((results) => {
        for (let index = 0; index < calls.length; index++) this.#onResult(calls[index]!, results[index]!);
      });
    }
  }

  #onResult(pending: PendingCall, result: ShareCallResult): void {
    const { clock } = this.#dependencies;
    if (result.ok || !this.#isTemporary(pending.call, result)) {
      this.#complete(pending, result);
      if (pending.next !== undefined) this.#schedule(pending.next);
      return;
    }
    const unavailable = { ...result, errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE };
    const retryMs = this.#mayRetry ? clock.monotonicMs() + RETRY_BACKOFF_MS : Number.POSITIVE_INFINITY;
    let first: PendingCall | undefined = pending;
    for (; first !== undefined && first.deadlineMs < retryMs; first = first.next) this.#complete(first, unavailable);
    if (first === undefined) return;
    this.#failed.push(first);
    this.#retryTimer ??= clock.after(RETRY_BACKOFF_MS, () => this.#retry());
  }

  /** The coordinator may learn of a new partition later than this broker. */
  #isTemporary({ key }: ShareCall, { errorCode }: ShareStateFailure): boolean {
    if (errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return RETRIED.has(errorCode);
    return hasPartition(this.#dependencies.image(), key);
  }

  #complete(pending: PendingCall, result: ShareCallResult): void {
    this.#waiting -= pending.weight;
    if (pending.next === undefined) this.#lastCalls.delete(pending.id);
    pending.resolve(result);
  }

  #retry(): void {
    this.#retryTimer?.cancel();
    this.#retryTimer = undefined;
    const failed = this.#failed;
    this.#failed = [];
    for (const pending of failed) this.#schedule(pending);
  }
}

function callOf({ call }: PendingCall): ShareCall {
  return call;
}

/** Coalesces a write with the queued write before it, if the coordinator would treat both the same. */
function join(last: PendingCall, call: ShareCall): boolean {
  if (last.isSent || last.call.kind !== 'write' || call.kind !== 'write') return false;
  const earlier = last.call.fields;
  const { stateEpoch, leaderEpoch, stateBatches: added } = call.fields;
  if (stateEpoch !== earlier.stateEpoch || leaderEpoch !== earlier.leaderEpoch) return false;
  if (earlier.stateBatches.length + added.length > MAX_JOINED_BATCHES) return false;
  last.joinedBatches ??= earlier.stateBatches.slice();
  pushAll(last.joinedBatches, added);
  const { startOffset, deliveryCompleteCount } = laterProgress(earlier, call.fields);
  const fields = { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches: last.joinedBatches };
  last.call = { kind: 'write', key: call.key, fields };
  return true;
}
