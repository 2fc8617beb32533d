/** Remembers which limits have rejected clients recently, and whose records were rejected. */
import type { Clock } from '../../common/base/clock.ts';
import { BoundedMap } from '../../common/base/collections/bounded-map.ts';
import type { ProblemKind } from './problem.ts';

export interface Rejection {
  /** What is rejected, such as "new groups". */
  readonly subject: string;
  readonly reason: string;
  readonly remedy: string;
}

export interface RecordRejection {
  readonly topic: string;
  readonly clientId: string;
  /** Contains nothing from the records' keys, values or headers. */
  readonly reason: string;
  readonly remedy: string;
}

export const REJECTED_RECORDS: ProblemKind = {
  check: 'rejected-records',
  severity: 'warning',
  summary: 'Records are being rejected',
  remedy: 'Fix the producer, which may have dropped the whole batch.',
};

/** Longer than the retry backoff of clients, so a limit that keeps rejecting one is reported without gaps. */
export const RECENT_REJECTION_MS = 30_000;
/** Producers do not retry these. One that sends every minute is reported without gaps, and a single rejection fires no alert. */
const RECENT_INVALID_MS = 180_000;
const MAX_SUBJECTS = 100;

type Latest<Each> = BoundedMap<string, { readonly rejection: Each; readonly atMs: number }>;

export class Rejections {
  readonly #clock: Clock;
  readonly #ofLimits: Latest<Rejection> = new BoundedMap(MAX_SUBJECTS);
  /** Clients choose how many of these there are, so they must not evict the rejections of limits. */
  readonly #ofRecords: Latest<RecordRejection> = new BoundedMap(MAX_SUBJECTS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(rejection: Rejection): void {
    this.#ofLimits.set(rejection.subject + rejection.remedy, { rejection, atMs: this.#clock.monotonicMs() });
  }

  recordInvalid(rejection: RecordRejection): void {
    const key = `${rejection.topic} ${rejection.remedy} ${rejection.clientId}`;
    this.#ofRecords.set(key, { rejection, atMs: this.#clock.monotonicMs() });
  }

  recent(): Rejection[] {
    return this.#recentIn(this.#ofLimits, RECENT_REJECTION_MS);
  }

  recentInvalid(): RecordRejection[] {
    return this.#recentIn(this.#ofRecords, RECENT_INVALID_MS);
  }

  #recentIn<Each>(latest: Latest<Each>, maxAgeMs: number): Each[] {
    const sinceMs = this.#clock.monotonicMs() - maxAgeMs;
    return [...latest.values()].filter(({ atMs }) => atMs > sinceMs).map(({ rejection }) => rejection);
  }
}
