/** Accounts for every record and job. The service only reports events, so that its heap does not grow with them. */

/** A failure explains a repeat if it is reported at most this long before or after it. */
const CAUSE_MS = 60_000;

export type Outcome = 'unknown' | 'acknowledged' | 'aborted';

export type SoakEvent =
  /** Comes before a write as `unknown`, and again when its outcome is known. Each of `readers` must get it. */
  | { readonly type: 'write'; readonly id: number; readonly readers: readonly string[]; readonly outcome: Outcome }
  | { readonly type: 'read'; readonly id: number; readonly reader: string; readonly position: string }
  /** A call has failed, or the client has warned. */
  | { readonly type: 'failure'; readonly text: string };

export type TimedEvent = SoakEvent & { readonly timeMs: number };
type EventOf<Type> = Extract<TimedEvent, { type: Type }>;

export interface Account {
  readonly counts: Readonly<Record<Outcome | 'read' | 'repeated' | 'failures', number>>;
  /** Acknowledged, and not read so far. */
  readonly missing: readonly string[];
  readonly anomalies: readonly string[];
}

export function account(events: readonly TimedEvent[]): Account {
  const writes = new Map<number, EventOf<'write'>>();
  const reads = new Map<string, EventOf<'read'>[]>();
  const failuresMs: number[] = [];
  for (const event of events) {
    if (event.type === 'write') writes.set(event.id, event);
    else if (event.type === 'read') reads.getOrInsert(`${event.id} for ${event.reader}`, []).push(event);
    else failuresMs.push(event.timeMs);
  }
  const counts = {
    acknowledged: 0,
    aborted: 0,
    unknown: 0,
    read: reads.size,
    repeated: 0,
    failures: failuresMs.length,
  };
  const missing: string[] = [];
  for (const { id, readers, outcome } of writes.values()) {
    counts[outcome]++;
    const unread = readers.map((reader) => `${id} for ${reader}`).filter((name) => !reads.has(name));
    // What one reader has got is stored, even if the producer never learned that.
    if (outcome === 'acknowledged' || (outcome === 'unknown' && unread.length < readers.length))
      missing.push(...unread);
  }
  const anomalies: string[] = [];
  for (const [name, [first, ...repeats]] of reads) {
    const write = writes.get(first!.id);
    if (!write?.readers.includes(first!.reader)) anomalies.push(`never written: ${name}`);
    else if (write.outcome === 'aborted') anomalies.push(`aborted but read: ${name}`);
    counts.repeated += repeats.length;
    for (const { position, timeMs } of repeats) {
      if (position !== first!.position) anomalies.push(`stored twice: ${name}`);
      else if (!failuresMs.some((failureMs) => Math.abs(failureMs - timeMs) <= CAUSE_MS))
        anomalies.push(`repeated without a cause: ${name}`);
    }
  }
  return { counts, missing, anomalies };
}
