/** Finds anomalies in the history of a queue. It reports only what the times of the history prove. */
import {
  type DeliveryLine,
  type Link,
  type QueueLine,
  type QueueRules,
  SCHEDULE_MS,
  type Verdict,
} from './queue-history.ts';
import { type Acknowledgement, type Fate, QueueTimeline } from './queue-timeline.ts';

export const QUEUE_ANOMALIES = {
  'lost job': 'a job was neither accepted nor cancelled, and did not become a dead letter',
  'job twice': 'a job or an id is in the log twice, or a delayed job was released twice',
  'aborted job': 'a job was delivered although its transaction was aborted, or before it was committed',
  'finished job': 'a job was delivered after the broker had confirmed that it is accepted or rejected',
  'double lock': 'a leader delivered a job while a worker had its lock',
  'early job': 'a job was delivered before its time',
  'early retry': 'a job was delivered before the end of its pause',
  'key order': 'a job was delivered while an earlier one with its key was unfinished',
  'wrong count': 'a delivery count is beyond the limit, or did not rise after a confirmed release',
  'wrong dead letter': 'a dead letter has another job than its record, or its job has not failed for good',
  'cancelled job': 'a job was delivered after the broker had confirmed that it is cancelled',
  'wrong end': 'the queue does not show a job as done, dead or cancelled, or nobody has caused that state',
  'wrong schedule': 'a time of the schedule has no job, or two',
} as const;

export type QueueAnomalyKind = keyof typeof QUEUE_ANOMALIES;

export interface QueueReport {
  readonly anomalies: readonly { readonly kind: QueueAnomalyKind; readonly detail: string }[];
  readonly jobs: number;
  readonly deliveries: number;
  readonly deadJobs: readonly number[];
  /** Of finished or paused jobs, by a broker that did not know yet that another one leads. Kafka makes them, too. */
  readonly staleDeliveries: number;
}

/** Wall clocks count whole milliseconds, and differ a little from the monotonic one. */
const CLOCK_ERROR_MS = 3;
const MAX_DESCRIBED = 20;
const FINAL: readonly Verdict[] = ['accept', 'reject'];

export function checkQueueHistory(lines: Iterable<QueueLine>, rules: QueueRules): QueueReport {
  return new QueueChecker(new QueueTimeline(lines), rules).check();
}

export function describeQueueAnomalies({ anomalies }: QueueReport): string {
  const kinds = [...new Set(anomalies.map(({ kind }) => kind))];
  return kinds
    .flatMap((kind) => {
      const details = anomalies.filter((each) => each.kind === kind).map(({ detail }) => `  ${detail}`);
      return [`${details.length} × ${kind}: ${QUEUE_ANOMALIES[kind]}`, ...details.slice(0, MAX_DESCRIBED)];
    })
    .join('\n');
}

class QueueChecker {
  readonly #timeline: QueueTimeline;
  readonly #rules: QueueRules;
  readonly #anomalies: { kind: QueueAnomalyKind; detail: string }[] = [];
  readonly #stale = new Set<DeliveryLine>();

  constructor(timeline: QueueTimeline, rules: QueueRules) {
    this.#timeline = timeline;
    this.#rules = rules;
  }

  check(): QueueReport {
    const { fates } = this.#timeline;
    const jobs = this.#checkLog();
    for (const fate of fates) {
      this.#checkEnd(fate);
      if (this.#rules.hasTables) this.#checkState(fate);
      for (const delivery of fate.deliveries) {
        this.#checkDelivery(fate, delivery);
        this.#checkLock(fate, delivery);
      }
      for (const each of fate.acknowledgements) if (each.confirmedMs < Infinity) this.#checkAfter(fate, each);
    }
    this.#checkSchedule();
    if (this.#rules.hasKeyOrder) this.#checkKeyOrder();
    return {
      anomalies: this.#anomalies,
      jobs,
      deliveries: fates.reduce((sum, { deliveries }) => sum + deliveries.length, 0),
      deadJobs: fates.flatMap(({ deadLetters }) => deadLetters[0]?.job ?? []),
      staleDeliveries: this.#stale.size,
    };
  }

  #report(kind: QueueAnomalyKind, { partition, offset, record }: Fate, what: string): void {
    this.#anomalies.push({ kind, detail: `partition ${partition}, offset ${offset}, job ${record?.job}: ${what}` });
  }

  /** Each job has exactly one record for workers. Returns the number of jobs. */
  #checkLog(): number {
    const { fates, adds, confirmedJobs } = this.#timeline;
    const expected = new Set(confirmedJobs);
    const offsets = new Map<number, number>();
    for (const fate of fates) {
      if (fate.record === undefined) continue;
      const { job, isDelayed } = fate.record;
      if (!adds.has(job)) this.#report('aborted job', fate, 'nobody has committed it');
      if (isDelayed) expected.add(job);
      else if (offsets.has(job)) this.#report('job twice', fate, `it is also at offset ${offsets.get(job)}`);
      else offsets.set(job, fate.offset);
    }
    for (const job of expected) {
      if (!offsets.has(job)) this.#anomalies.push({ kind: 'lost job', detail: `job ${job} has no record for workers` });
    }
    return offsets.size;
  }

  #checkEnd(fate: Fate): void {
    const { record, deadLetters, deliveries } = fate;
    const has = (verdict: Verdict): boolean => fate.acknowledgements.some((each) => each.verdict === verdict);
    if (record?.isDelayed === false && deadLetters.length === 0 && !has('accept') && fate.end !== 'cancelled') {
      this.#report('lost job', fate, `it had ${deliveries.length} deliveries`);
    }
    for (const { job, count } of deadLetters) {
      if (job !== record?.job) this.#report('wrong dead letter', fate, `the dead letter has job ${job}`);
      if (count > this.#rules.deliveryLimit) this.#report('wrong count', fate, `its dead letter has count ${count}`);
      if (count < this.#rules.deliveryLimit && !has('reject')) {
        this.#report('wrong dead letter', fate, `nobody rejected it, and it had ${count} deliveries`);
      }
    }
  }

  #checkState(fate: Fate): void {
    const { record, end, deadLetters, acknowledgements, deliveries } = fate;
    if (record === undefined) return;
    const { cancels } = this.#timeline;
    const cancelledMs = cancels.get(record.job) ?? Infinity;
    const isPossible = {
      done:
        cancelledMs === Infinity &&
        deadLetters.length === 0 &&
        acknowledgements.some(({ verdict }) => verdict === 'accept'),
      dead: cancelledMs === Infinity && deadLetters.length > 0,
      cancelled: cancels.has(record.job) && deadLetters.length === 0,
    };
    if (end === undefined || !isPossible[end]) this.#report('wrong end', fate, `it is ${end ?? 'unfinished'}`);
    for (const later of deliveries.filter(({ sentMs }) => sentMs > cancelledMs)) {
      if (this.#timeline.isFromLatestLeader(later)) this.#report('cancelled job', fate, describe(later));
      else this.#stale.add(later);
    }
  }

  /** A leader whose clock jumps ahead skips times. */
  #checkSchedule(): void {
    const maySkip = !this.#timeline.wereClocksRight(-Infinity, Infinity);
    let lastMs: number | undefined;
    for (const fate of this.#timeline.fates) {
      const atMs = fate.record?.scheduledMs;
      if (atMs === undefined) continue;
      const gapMs = lastMs === undefined ? SCHEDULE_MS : atMs - lastMs;
      if (maySkip ? gapMs < SCHEDULE_MS : gapMs !== SCHEDULE_MS)
        this.#report('wrong schedule', fate, `${atMs} follows ${lastMs}`);
      lastMs = atMs;
    }
  }

  #checkDelivery(fate: Fate, delivery: DeliveryLine): void {
    const { record } = fate;
    const { atMs, count } = delivery;
    if (count < 1 || count > this.#rules.deliveryLimit) this.#report('wrong count', fate, describe(delivery));
    const add = record && this.#timeline.adds.get(record.job);
    if (add === undefined || atMs < add.atMs) {
      this.#report('aborted job', fate, describe(delivery));
      return;
    }
    const { dueMs = -Infinity } = add;
    const isEarly = atMs < dueMs - CLOCK_ERROR_MS && this.#timeline.wereClocksRight(add.atMs, atMs);
    if (isEarly) this.#report('early job', fate, `it is due at ${dueMs.toFixed(1)}, but ${describe(delivery)}`);
    else if (record?.isDelayed === true) this.#report('job twice', fate, `the original had ${describe(delivery)}`);
  }

  /** Until when the worker surely had the lock of a delivery, if the leader stayed, and apart from one acknowledgement. */
  #lockEndMs(fate: Fate, delivery: DeliveryLine, ignored?: Acknowledgement): number {
    const { lockMs } = this.#rules;
    let expiryMs = delivery.sentMs + lockMs;
    let endMs = this.#timeline.sessionLastsUntilMs(delivery);
    for (const each of fate.acknowledgements) {
      // One that was meant for an earlier delivery can arrive late, and then applies to this one.
      if (each === ignored || !isSameLink(each, delivery) || each.confirmedMs < delivery.sentMs) continue;
      if (each.verdict !== 'renew') endMs = Math.min(endMs, each.atMs);
      else if (each.confirmedMs < expiryMs) expiryMs = Math.max(expiryMs, each.atMs + lockMs);
    }
    return Math.min(expiryMs, endMs);
  }

  #checkLock(fate: Fate, held: DeliveryLine): void {
    const endMs = this.#lockEndMs(fate, held);
    for (const other of fate.deliveries) {
      if (other === held || other.broker !== held.broker || other.atMs >= endMs) continue;
      // If the requests overlap, the other delivery may have been the first. Then its own lock must have lasted, too.
      const isLater = other.sentMs > held.atMs || (other.atMs >= held.atMs && held.atMs < this.#lockEndMs(fate, other));
      const first = other.sentMs < held.sentMs ? other : held;
      if (!isLater || !this.#timeline.leadsUntil(first, other.atMs)) continue;
      this.#report('double lock', fate, `${describe(held)}, and ${describe(other)}`);
    }
  }

  /** The delivery that a confirmed acknowledgement has ended, if that is certain. */
  #endedBy(fate: Fate, acknowledgement: Acknowledgement): DeliveryLine | undefined {
    const { atMs, confirmedMs } = acknowledgement;
    const delivery = fate.deliveries.findLast((each) => isSameLink(each, acknowledgement) && each.atMs <= atMs);
    if (delivery === undefined || !this.#timeline.leadsUntil(delivery, confirmedMs)) return undefined;
    return confirmedMs < this.#lockEndMs(fate, delivery, acknowledgement) ? delivery : undefined;
  }

  /** Checks what followed a confirmed acknowledgement. */
  #checkAfter(fate: Fate, acknowledgement: Acknowledgement): void {
    const { verdict, atMs, confirmedMs, worker } = acknowledgement;
    if (verdict !== 'release' && !FINAL.includes(verdict)) return;
    const ended = this.#endedBy(fate, acknowledgement);
    const what = `${worker} sent ${verdict} at ${atMs.toFixed(1)}`;
    if (verdict === 'accept' && ended !== undefined && fate.deadLetters.length > 0) {
      this.#report('wrong dead letter', fate, what);
    }
    for (const later of fate.deliveries) {
      // A fetch that already waited shows by its count that it came later.
      const hasWaited = ended !== undefined && later.count > ended.count && later.atMs > atMs;
      if (later.sentMs <= confirmedMs && !hasWaited) continue;
      const kind = verdict === 'release' ? this.#faultOfRetry(fate, acknowledgement, ended, later) : 'finished job';
      if (kind === undefined) continue;
      if (this.#timeline.isFromFormerLeader(later, acknowledgement, atMs, confirmedMs)) this.#stale.add(later);
      else this.#report(kind, fate, `${what}, and then came ${describe(later)}`);
    }
  }

  #faultOfRetry(
    fate: Fate,
    release: Acknowledgement,
    ended: DeliveryLine | undefined,
    retry: DeliveryLine,
  ): QueueAnomalyKind | undefined {
    if (ended !== undefined && retry.count <= ended.count) return 'wrong count';
    // A queue confirms the release of a job that waits, because it may be a repetition. That begins no new pause.
    const last = fate.deliveries.findLast(({ atMs }) => atMs <= release.atMs);
    if (this.#rules.hasTables && ended === undefined && last?.worker !== release.worker) return undefined;
    const pauseMs = release.pauseMs ?? this.#rules.backoffMs * 2 ** ((ended?.count ?? 1) - 1);
    const isEarly = retry.atMs < release.atMs + pauseMs - CLOCK_ERROR_MS;
    return isEarly && this.#timeline.wereClocksRight(release.atMs, retry.atMs) ? 'early retry' : undefined;
  }

  #checkKeyOrder(): void {
    const latest = new Map<string, Fate>();
    for (const fate of this.#timeline.fates) {
      if (fate.record?.isDelayed !== false || fate.record.key === null) continue;
      // With tables, a delayed job joins its key when it is due.
      if (this.#rules.hasTables && this.#timeline.adds.get(fate.record.job)?.dueMs !== undefined) continue;
      const name = `${fate.partition} ${fate.record.key}`;
      const earlier = latest.get(name);
      latest.set(name, fate);
      const [first] = fate.deliveries;
      if (earlier !== undefined && first !== undefined && this.#isUnfinished(earlier, first)) {
        this.#report('key order', fate, `${describe(first)}, before the end of offset ${earlier.offset}`);
      }
    }
  }

  /** Whether a record was surely unfinished at a delivery of another. The history does not say when a last attempt ended. */
  #isUnfinished({ deliveries, acknowledgements, deadLetters }: Fate, next: DeliveryLine): boolean {
    const comesAgain = deliveries.some(
      (each) => each.sentMs > next.atMs && !this.#timeline.isFromFormerLeader(each, next, next.sentMs, next.atMs),
    );
    const mayBeFinished =
      deadLetters.some(({ count }) => count >= this.#rules.deliveryLimit) ||
      acknowledgements.some(({ verdict, atMs }) => FINAL.includes(verdict) && atMs <= next.atMs);
    return comesAgain || !mayBeFinished;
  }
}

function isSameLink(one: Link, other: Link): boolean {
  return one.worker === other.worker && one.broker === other.broker;
}

function describe({ count, worker, broker, sentMs, atMs }: DeliveryLine): string {
  return `delivery ${count} from broker ${broker} to ${worker} between ${sentMs.toFixed(1)} and ${atMs.toFixed(1)}`;
}
