/**
 * What the clients of one queue did and saw. All times are milliseconds of a monotonic clock that they share. A broker acts at
 * some moment between a request and its response, so most lines have both times.
 */

export interface QueueRules {
  readonly lockMs: number;
  readonly deliveryLimit: number;
  /** The pause after the first failed delivery. It doubles with each further one. */
  readonly backoffMs: number;
  readonly hasKeyOrder: boolean;
  /** The brokers know the topic as a queue. Otherwise it has a plain share group. */
  readonly hasTables?: boolean;
}

/** A queue with tables has one schedule with this interval. */
export const SCHEDULE_MS = 3000;

export interface Place {
  readonly partition: number;
  readonly offset: number;
}

/** A worker and the broker that it talks to. */
export interface Link {
  readonly worker: string;
  readonly broker: number;
}

/** A producer sends a job, or asks to commit its transaction. A job that is aborted has no such line. */
export interface AddLine {
  readonly type: 'add';
  readonly atMs: number;
  readonly job: number;
  readonly dueMs?: number | undefined;
}

export interface DeliveryLine extends Place, Link {
  readonly type: 'delivery';
  readonly sentMs: number;
  readonly atMs: number;
  readonly count: number;
}

/** `return` gives back a record that the worker has not begun, and `gap` says that an offset has no record. */
export type Verdict = 'accept' | 'release' | 'reject' | 'renew' | 'return' | 'gap';

/** A worker sends an acknowledgement. Without a response it may take effect at any later time. */
export interface AcknowledgeLine extends Place, Link {
  readonly type: 'acknowledge';
  readonly atMs: number;
  readonly id: number;
  readonly verdict: Verdict;
  /** Default: the backoff of the group. */
  readonly pauseMs?: number | undefined;
}

/** An acknowledgement that is not confirmed here has had no effect. */
export interface ResponseLine {
  readonly type: 'response';
  readonly atMs: number;
  readonly id: number;
  readonly isConfirmed: boolean;
}

/** A share session may have ended, and its locks with it. The broker still had it at `aliveMs`. */
export interface SessionEndLine extends Link {
  readonly type: 'session end';
  readonly aliveMs: number;
  readonly atMs: number;
}

/** A broker has learned of a leader epoch between these two times. */
export interface EpochLine {
  readonly type: 'epoch';
  readonly sinceMs: number;
  readonly atMs: number;
  readonly broker: number;
  readonly partition: number;
  readonly epoch: number;
}

/** From now on the wall clock of some broker is wrong, or all are right again. */
export interface ClocksLine {
  readonly type: 'clocks';
  readonly atMs: number;
  readonly areWrong: boolean;
}

/** What a reader with read_committed finds at the end, in the order of each partition. */
export interface RecordLine extends Place {
  readonly type: 'record';
  readonly job: number;
  readonly key: string | null;
  /** It has a delivery time and the queue has no tables, so workers get a copy instead. */
  readonly isDelayed: boolean;
  /** A wall time, if the schedule has added the job. */
  readonly scheduledMs?: number | undefined;
}

/** What the queue says about a job at the end. */
export interface EndLine extends Place {
  readonly type: 'end';
  readonly state: 'done' | 'dead' | 'cancelled';
}

/** What that reader finds in the topic for dead letters. The place is that of the record that failed. */
export interface DeadLetterLine extends Place {
  readonly type: 'dead letter';
  readonly job: number;
  readonly count: number;
}

export type QueueLine =
  | AddLine
  | { readonly type: 'added'; readonly job: number }
  | { readonly type: 'cancel'; readonly job: number }
  | { readonly type: 'cancelled'; readonly job: number; readonly atMs: number }
  | EndLine
  | DeliveryLine
  | AcknowledgeLine
  | ResponseLine
  | SessionEndLine
  | EpochLine
  | ClocksLine
  | RecordLine
  | DeadLetterLine;
