/** Derives the health of a running consumer. The most serious finding takes precedence. */

import { partitionName } from '../../common/base/units.ts';
import type { Stall } from '../base/contact.ts';
import { type Finding, inSeconds, OUTAGE_GRACE_MS } from '../base/health.ts';
import type { AssignedPartition } from './assignment/assigned-partition.ts';
import type { MemberState } from './group/membership.ts';

export const DEFAULT_STUCK_AFTER_MS = 60_000;

/** Something that is delaying records. */
export interface Delay {
  readonly what: string;
  readonly durationMs: number;
}

export interface ConsumerView {
  readonly nowMs: number;
  readonly stuckAfterMs: number;
  /** How long a broker may hold a fetch. */
  readonly maxWaitMs: number;
  readonly partitions: readonly AssignedPartition[];
  /** Undefined without a subscription. */
  readonly member: MemberState | undefined;
  readonly coordinatorOutage: Finding | undefined;
  /** Why the consumer has not yet joined its group or found its start offsets. Undefined once it has. */
  readonly starting: string | undefined;
  /** Names the subscribed topics that do not exist. */
  readonly missing: string | undefined;
  /** The record that has been in progress the longest. */
  readonly processing: Delay | undefined;
  /** The record that has been failing with transient errors the longest. */
  readonly retrying: Delay | undefined;
  readonly schemaWait: Delay | undefined;
}

export function judgeConsumer(view: ConsumerView): Finding {
  const { nowMs, partitions, member, processing, retrying, starting } = view;
  const active = partitions.filter(isActive);
  const outage = view.coordinatorOutage ?? active.map((each) => outageOf(each, view)).find(Boolean);
  if (outage !== undefined) return outage;
  if (starting !== undefined) return ['starting', starting];
  const delays = [processing, view.schemaWait, ...active.map((each) => tierWaitOf(each, nowMs))];
  const long = delays.find((each) => each !== undefined && each.durationMs > view.stuckAfterMs);
  if (long !== undefined) return ['stuck', `${long.what} for ${inSeconds(long.durationMs)}`];
  if (retrying !== undefined) {
    // A single deadlock or timeout must not fail a readiness probe.
    const isOutage = retrying.durationMs > Math.min(OUTAGE_GRACE_MS, view.stuckAfterMs);
    return [isOutage ? 'retrying' : 'working', `${retrying.what} for ${inSeconds(retrying.durationMs)}`];
  }
  if (member !== undefined && member !== 'stable') return ['rebalancing', 'the group is rebalancing'];
  if (processing !== undefined) return ['working', 'processing records'];
  if (view.missing !== undefined) return ['idle', view.missing];
  if (partitions.length === 0) return ['idle', 'no partitions are assigned'];
  if (active.length === 0) return ['idle', 'all assigned partitions are paused'];
  return ['idle', active.map(openTransactionOf).find(Boolean) ?? 'waiting for records'];
}

/** Records behind an open transaction do not count as lag, so nothing else shows them. */
function openTransactionOf({ topic, partition, position }: AssignedPartition): string | undefined {
  if (position === undefined) return undefined;
  const { next, endOffset, highWatermark } = position;
  if (next < endOffset || next >= highWatermark) return undefined;
  return `an open transaction hides the records of ${partitionName(topic, partition)} from offset ${next}`;
}

function outageOf(assigned: AssignedPartition, { nowMs, maxWaitMs }: ConsumerView): Finding | undefined {
  const name = partitionName(assigned.topic, assigned.partition);
  // A partition may have to wait for another partition's fetch before its own is sent.
  const fetching = assigned.position?.contact.outage(nowMs, `partition ${name}`, 2 * maxWaitMs);
  return fetching ?? assigned.lookup.outage(nowMs, `the start offset of ${name}`);
}

export function partitionStalls(
  partitions: readonly AssignedPartition[],
  nowMs: number,
  maxWaitMs: number,
): (Stall | undefined)[] {
  return partitions
    .filter(isActive)
    .map(
      ({ topic, position, lookup }) =>
        position?.contact.stall(nowMs, `fetch from topic ${topic}`, 2 * maxWaitMs) ??
        lookup.stall(nowMs, `find the start offsets of topic ${topic}`),
    );
}

function isActive({ paused, isRevoked }: AssignedPartition): boolean {
  return !paused && !isRevoked;
}

function tierWaitOf({ topic, partition, position }: AssignedPartition, nowMs: number): Delay | undefined {
  if (position?.tierWaitSinceMs === undefined) return undefined;
  const what = `${partitionName(topic, partition)} has been waiting for the broker's object store`;
  return { what, durationMs: nowMs - position.tierWaitSinceMs };
}
