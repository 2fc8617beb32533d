/**
 * Tells the page what a response cost and how old its data is, in the `Server-Timing` header. The page cannot measure
 * either, because a request's duration includes network latency, and cached data arrives at once.
 */
import type { Clock } from '../../../common/base/clock.ts';
import type { ApiRequest } from './route.ts';
import type { ClusterSnapshot } from './snapshot/cluster-snapshot.ts';
import type { Snapshots } from './snapshot/snapshots.ts';
import { measureWork } from './work-time.ts';

export class ResponseTiming {
  readonly #clock: Clock;
  readonly #workMs: () => number;
  #readAtMs = Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#workMs = measureWork(clock);
  }

  get header(): string {
    const ageMs = Math.max(0, this.#clock.monotonicMs() - this.#readAtMs);
    return `work;dur=${Math.round(this.#workMs())}, age;dur=${Math.round(ageMs)}`;
  }

  readonly noteReadAt = (monotonicMs: number): void => {
    this.#readAtMs = Math.min(this.#readAtMs, monotonicMs);
  };

  /** Notes the age of every snapshot that the handler reads. */
  watch(snapshots: Snapshots): ApiRequest['snapshots'] {
    const note = (snapshot: ClusterSnapshot): ClusterSnapshot => {
      this.noteReadAt(snapshot.readAtMs);
      return snapshot;
    };
    return {
      read: () => snapshots.read().then(note),
      readComplete: () => snapshots.readComplete().then(note),
      prepare: () => snapshots.prepare(),
      get isCurrent() {
        return snapshots.isCurrent;
      },
    };
  }
}
