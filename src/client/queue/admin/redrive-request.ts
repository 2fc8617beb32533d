/** The request and result of `redriveDeadLetters`, whether it sends dead letters or skips them. */
import type { Offset, TopicPartition } from '../../../common/base/units.ts';

/** A position in the dead-letter topic. */
export interface DeadLetterPosition {
  readonly partition: number;
  readonly offset: Offset | bigint;
}

export interface RedriveRequest {
  /** The queue's group, share group or consumer group. Dead letters of other groups in the same topic are ignored. */
  readonly group: string;
  /** The dead-letter topic. Default: the topic of the share group, or the one that the consumer group has registered. */
  readonly topic?: string;
  /**
   * Allows records to return to these topics, although the group has no offsets there. It never changes where a record is
   * sent.
   */
  readonly to?: string | readonly string[];
  /**
   * Redrives another queue's dead letters instead, for example when `group` was restored from that queue under a new
   * name. Progress is tracked on the source queue, so no dead letter is sent to both.
   */
  readonly from?: string;
  /**
   * Redrives only these records, even if they were redriven before. Default: all existing dead letters not yet
   * redriven.
   */
  readonly records?: readonly DeadLetterPosition[];
  /**
   * Sends nothing, and marks dead letters as handled instead: those in `records`, or else all whose destination is refused.
   * Default false.
   */
  readonly skip?: boolean;
  readonly signal?: AbortSignal;
  /** Called each time progress is saved. */
  readonly onProgress?: (result: RedriveResult) => void;
}

export interface RedriveResult {
  readonly sent: number;
  readonly skippedCount: number;
  /**
   * The first 1000 dead letters that could not be sent or, with `skip`, that were marked as handled. They remain in the topic
   * and can be selected later. Without `skip`, those whose destination is refused stay pending.
   */
  readonly skipped: readonly { readonly partition: number; readonly offset: Offset; readonly reason: string }[];
  /** The names of up to 10 other queues whose dead letters were encountered, if any. Use `from` to redrive them. */
  readonly otherQueues?: readonly string[];
}

export const MAX_SKIPPED_DETAILS = 1000;

export function offsetsIn(records: readonly DeadLetterPosition[], { partition }: TopicPartition): Offset[] {
  return records.filter((each) => each.partition === partition).map(({ offset }) => Number(offset));
}
