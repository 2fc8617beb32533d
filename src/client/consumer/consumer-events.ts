/** Events of consumers, published through `node:diagnostics_channel`. They cost nothing without subscribers. */

import { channel } from 'node:diagnostics_channel';
import type { SluiceError } from '../../common/base/errors.ts';
import type { Offset, TopicPartition } from '../../common/base/units.ts';
import { withJsonInParts } from '../base/with-json.ts';
import type { CommitPoint, OffsetToCommit } from '../cluster/committed-offsets.ts';

interface GroupEvent {
  readonly groupId: string | undefined;
}

export interface ConsumerEvents {
  assigned: GroupEvent & { readonly partitions: readonly TopicPartition[] };
  revoked: GroupEvent & { readonly partitions: readonly TopicPartition[] };
  lost: GroupEvent & { readonly partitions: readonly TopicPartition[] };
  committed: GroupEvent & {
    readonly points: readonly CommitPoint[];
    /** `points` with offsets as numbers. */
    readonly offsets: readonly OffsetToCommit[];
  };
  'commit-failed': GroupEvent & { readonly error: SluiceError };
  /** Log truncation removed records that the consumer had already read. */
  truncated: TopicPartition & {
    /** The next record that the consumer would have read. */
    readonly position: bigint;
    /** The offset at which the log diverges from what was consumed, or undefined if they have nothing in common. */
    readonly divergentOffset: bigint | undefined;
    /** `position` as a number. */
    readonly offset: Offset;
    /** `divergentOffset` as a number, or -1. */
    readonly endOffset: Offset;
  };
  /** The consumer's position is out of range. It moves to the start of the log if it was below it, and otherwise follows `offsetReset`. */
  'out-of-range': TopicPartition & { readonly position: bigint; readonly newPosition: bigint };
  /**
   * The consumer is waiting for a record in tiered storage because the broker's object store is slow or unavailable.
   */
  'waiting-for-tier': TopicPartition & { readonly position: bigint };
  failed: GroupEvent & { readonly error: SluiceError };
  /** Subscribed topics that did not exist when the consumer first looked them up, or a pattern that matches only parts of names. */
  missing: GroupEvent & { readonly topics: readonly string[]; readonly isCreated: boolean };
}

const CHANNELS = {
  assigned: channel('sluice:consumer:assigned'),
  revoked: channel('sluice:consumer:revoked'),
  lost: channel('sluice:consumer:lost'),
  committed: channel('sluice:consumer:committed'),
  'commit-failed': channel('sluice:consumer:commit-failed'),
  truncated: channel('sluice:consumer:truncated'),
  'out-of-range': channel('sluice:consumer:out-of-range'),
  'waiting-for-tier': channel('sluice:consumer:waiting-for-tier'),
  failed: channel('sluice:consumer:failed'),
  missing: channel('sluice:consumer:missing'),
} as const;

export function publish<Name extends keyof ConsumerEvents>(name: Name, event: ConsumerEvents[Name]): void {
  if (CHANNELS[name].hasSubscribers) CHANNELS[name].publish(withJsonInParts(event));
}

export function publishCommitted(groupId: string, committed: readonly OffsetToCommit[]): void {
  if (!CHANNELS.committed.hasSubscribers) return;
  const offsets = committed.map(({ topicId: _, ...each }) => each);
  publish('committed', {
    groupId,
    offsets,
    points: offsets.map(({ exactOffset, ...each }) => ({ ...each, offset: BigInt(exactOffset ?? each.offset) })),
  });
}

/** `endOffset` is -1 if the log has nothing in common with what was read. */
export function publishTruncated({ topic, partition }: TopicPartition, offset: Offset, endOffset: Offset): void {
  const divergentOffset = endOffset < 0 ? undefined : BigInt(endOffset);
  publish('truncated', { topic, partition, position: BigInt(offset), divergentOffset, offset, endOffset });
}
