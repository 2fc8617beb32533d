/**
 * The share coordinator's decision logic: what a call returns, and which record it writes. Nothing here modifies state.
 */
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { CoordinatorRecord } from '../runtime/record-kind.ts';
import { failure, laterProgress, MAX_BATCHES_PER_RECORD, type ShareCall, type ShareCallResult } from './share-calls.ts';
import { type ShareState, SNAPSHOT, UPDATE } from './share-shard.ts';
import {
  type InitialShareState,
  NO_DELIVERY_COMPLETE_COUNT,
  NO_START_OFFSET,
  type SharePartitionKey,
  type ShareStateChange,
  type ShareStateFailure,
} from './share-state-store.ts';
import { combineInto } from './state-batches.ts';

export interface CallContext {
  readonly image: MetadataImage;
  readonly nowMs: number;
  readonly updatesPerSnapshot: number;
}

export interface Decision {
  readonly result: ShareCallResult;
  readonly record?: CoordinatorRecord | undefined;
}

const DONE = { ok: true } as const;
const IMPORTED = { ok: true, isImported: true } as const;
const NO_STATE = {
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: NO_START_OFFSET,
  deliveryCompleteCount: NO_DELIVERY_COMPLETE_COUNT,
};

export function decideCall(call: ShareCall, state: ShareState | undefined, context: CallContext): Decision {
  const rejection = rejectionOf(call, state, context.image);
  if (rejection !== undefined) return { result: rejection };
  switch (call.kind) {
    case 'initialize':
      return {
        result: call.fields.imported ? IMPORTED : DONE,
        record: initialSnapshot(call.key, call.fields, state, context.nowMs),
      };
    case 'read':
      return read(state!, call.fields.leaderEpoch, context);
    case 'write':
      return { result: DONE, record: recordOf(state!, call.fields, state!.leaderEpoch, context) };
    case 'delete':
      return { result: DONE, record: state && SNAPSHOT.tombstone(state.key) };
    case 'readSummary': {
      const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } = state ?? NO_STATE;
      return { result: { ok: true, stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } };
    }
  }
}

/** The checks run in Kafka's order, which determines the error of a call that fails several of them. */
function rejectionOf(
  call: ShareCall,
  state: ShareState | undefined,
  image: MetadataImage,
): ShareStateFailure | undefined {
  const { key } = call;
  const leaderEpoch = call.kind === 'read' || call.kind === 'write' ? call.fields.leaderEpoch : undefined;
  const stateEpoch = call.kind === 'initialize' || call.kind === 'write' ? call.fields.stateEpoch : undefined;
  if (key.partition < 0) return invalid('The partition is negative.');
  if (leaderEpoch !== undefined && leaderEpoch < 0) return invalid('The leader epoch is negative.');
  if (stateEpoch !== undefined && stateEpoch < 0) return invalid('The state epoch is negative.');
  if (leaderEpoch !== undefined) {
    if (state === undefined) return invalid('The share partition is not initialized.');
    if (leaderEpoch < state.highestLeaderEpoch) return failure(ErrorCode.FENCED_LEADER_EPOCH);
  }
  if (stateEpoch !== undefined && stateEpoch < (state?.stateEpoch ?? 0)) return failure(ErrorCode.FENCED_STATE_EPOCH);
  if (!hasPartition(image, key)) return failure(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  const written = call.kind === 'write' ? call.fields : call.kind === 'initialize' && call.fields.imported;
  if (written && written.stateBatches.length > MAX_BATCHES_PER_RECORD) {
    return invalid(`A write can have at most ${MAX_BATCHES_PER_RECORD} state batches.`);
  }
  return undefined;
}

function invalid(message: string): ShareStateFailure {
  return failure(ErrorCode.INVALID_REQUEST, message);
}

export function hasPartition(image: MetadataImage, { topicId, partition }: SharePartitionKey): boolean {
  return image.topics.byId.get(topicId)?.partitions[partition] !== undefined;
}

function initialSnapshot(
  key: SharePartitionKey,
  { stateEpoch, startOffset, imported }: InitialShareState,
  previous: ShareState | undefined,
  nowMs: number,
): CoordinatorRecord {
  return SNAPSHOT.record(
    { groupId: key.groupId, topicId: key.topicId, partition: key.partition },
    {
      snapshotEpoch: previous === undefined ? 0 : previous.snapshotEpoch + 1,
      stateEpoch,
      leaderEpoch: 0,
      startOffset,
      deliveryCompleteCount: startOffset === NO_START_OFFSET ? NO_DELIVERY_COMPLETE_COUNT : 0,
      createTimestamp: nowMs,
      writeTimestamp: nowMs,
      stateBatches: [],
      ...imported,
    },
  );
}

/** The first read of a new leader stores its epoch. */
function read(state: ShareState, leaderEpoch: number, context: CallContext): Decision {
  const { stateEpoch, startOffset, deliveryCompleteCount } = state;
  const result = { ok: true, stateEpoch, startOffset, stateBatches: state.stateBatches.slice() } as const;
  if (leaderEpoch === state.highestLeaderEpoch) return { result };
  const change = { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches: [] };
  return { result, record: recordOf(state, change, leaderEpoch, context) };
}

/** An update, or a snapshot if one is due. A state that is too large for one record continues with updates. */
function recordOf(
  state: ShareState,
  change: ShareStateChange,
  leaderEpoch: number,
  { nowMs, updatesPerSnapshot }: CallContext,
): CoordinatorRecord {
  const { key, snapshotEpoch } = state;
  const { startOffset, deliveryCompleteCount } = laterProgress(state, change);
  if (state.updatesSinceSnapshot >= updatesPerSnapshot) {
    const stateBatches = combineInto(state.stateBatches.slice(), change.stateBatches, startOffset);
    const next = { ...state, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches, createTimestamp: nowMs };
    const snapshot = snapshotOf(next, nowMs);
    if (snapshot !== undefined) return snapshot;
  }
  const stateBatches = combineInto([], change.stateBatches, startOffset);
  return UPDATE.record(key, { snapshotEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches });
}

/** Undefined if the state does not fit into a record. */
export function snapshotOf(state: ShareState, writeTimestamp: number): CoordinatorRecord | undefined {
  const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, createTimestamp, stateBatches } = state;
  if (stateBatches.length > MAX_BATCHES_PER_RECORD) return undefined;
  return SNAPSHOT.record(state.key, {
    snapshotEpoch: state.snapshotEpoch + 1,
    stateEpoch,
    leaderEpoch,
    startOffset,
    deliveryCompleteCount,
    createTimestamp,
    writeTimestamp,
    stateBatches,
  });
}
