/**
 * Logs the failures that last, and their end. It polls the client's components for stalls, so the record path does nothing
 * for it. Stalls with the same cause form one outage and share its lines.
 */
import type { Clock, Timer } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import type { ClientLog } from './client-log.ts';
import type { Contact, Stall } from './contact.ts';
import { describeFailure } from './describe-failure.ts';
import { type Finding, inSeconds } from './health.ts';

export type StallSource = (nowMs: number) => readonly (Stall | undefined)[];

const CHECK_MS = 1000;
/** After an election, the client needs up to a backoff to notice that it is over. */
const RETRY_MS = 1000;
const MAX_CHECKS = 60;
const FIRST_REPEAT_MS = 20_000;
const MAX_REPEAT_MS = 600_000;
/** A stall within this time of a recovery continues the outage, and waits at most this long for its warning. */
const RELAPSE_MS = 60_000;
const MAX_NAMED_ACTIONS = 4;
const MAX_NAMED_CAUSES = 2;
const NO_RESPONSE_HINT = 'The broker may be hung, overloaded, waiting for in-sync replicas or enforcing a quota.';

/** A broker that is down causes all of these, depending on the request and the moment. */
const BROKER_DOWN: ReadonlySet<string> = new Set([
  'BROKER_DISCONNECTED',
  'BROKER_NOT_AVAILABLE',
  'BROKER_UNREACHABLE',
  'CHANNEL_CLOSED',
  'CLUSTER_UNREACHABLE',
  'COORDINATOR_NOT_AVAILABLE',
  'LEADER_NOT_AVAILABLE',
  'NOT_COORDINATOR',
  'NOT_LEADER_OR_FOLLOWER',
  'REQUEST_TIMED_OUT',
]);

export class OutageLog {
  readonly #clock: Clock;
  readonly #log: ClientLog;
  readonly #hasConnected: () => boolean;
  readonly #sources = new Set<StallSource>();
  readonly #outages = new Map<string, Outage>();
  /** The times of the latest checks. A stall must outlast checks, not only time, because the process may have been frozen. */
  #checksMs: number[] = [];
  #timer: Timer | undefined;
  #isClosed = false;

  /** Until `hasConnected` returns true, `connectionWarning` reports the failures. */
  constructor(clock: Clock, log: ClientLog, hasConnected: () => boolean) {
    this.#clock = clock;
    this.#log = log;
    this.#hasConnected = hasConnected;
  }

  watch(source: StallSource): void {
    if (this.#isClosed) return;
    this.#sources.add(source);
    this.#timer ??= this.#clock.every(CHECK_MS, () => this.#check(), { keepsProcessAlive: false });
  }

  unwatch(source: StallSource): void {
    this.#sources.delete(source);
  }

  /** Watches a call until it settles. */
  watchCall(action: string, contact: Contact, call: Promise<unknown>): void {
    const source: StallSource = (nowMs) => [contact.stall(nowMs, action)];
    contact.onAttempt(this.#clock.monotonicMs());
    this.watch(source);
    void call
      .then(
        () => contact.onSuccess(),
        () => contact.reset(),
      )
      .then(() => this.unwatch(source));
  }

  /** Reports the recoveries since the last check, and then nothing more. */
  close(): void {
    this.#isClosed = true;
    this.#sources.clear();
    this.#check();
    this.#outages.clear();
  }

  #check(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#checksMs = this.#hasConnected() ? [...this.#checksMs.slice(1 - MAX_CHECKS), nowMs] : [];
    const stalls = new Map<Outage, Stall[]>([...this.#outages.values()].map((outage) => [outage, []]));
    for (const stall of [...this.#sources].flatMap((source) => source(nowMs))) {
      if (stall === undefined || !this.#hasLasted(stall, nowMs)) continue;
      const outage = this.#outageOf(stall);
      if (stalls.has(outage)) stalls.get(outage)!.push(stall);
      else stalls.set(outage, [stall]);
    }
    for (const [kind, outage] of this.#outages)
      if (!outage.update(stalls.get(outage)!, nowMs)) this.#outages.delete(kind);
    if (this.#sources.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #hasLasted({ sinceMs, limitMs }: Stall, nowMs: number): boolean {
    const checks = Math.min(MAX_CHECKS, Math.ceil((limitMs + RETRY_MS) / CHECK_MS));
    return nowMs - sinceMs > limitMs + RETRY_MS && sinceMs <= (this.#checksMs.at(-checks) ?? -Infinity);
  }

  /** A stall stays in its outage when its error changes. */
  #outageOf({ contact }: Stall): Outage {
    for (const outage of this.#outages.values()) if (outage.includes(contact)) return outage;
    const kind = kindOf(contact.cause);
    if (!this.#outages.has(kind)) this.#outages.set(kind, new Outage(this.#log));
    return this.#outages.get(kind)!;
  }
}

class Outage {
  readonly #log: ClientLog;
  /** When the stalls that the next recovery ends began; Infinity until a warning has reported them. */
  #sinceMs = Infinity;
  /** The work that has stalled and not succeeded since. */
  readonly #stalled = new Map<Contact, { action: string; recoveries: number; seenMs: number }>();
  readonly #recovered = new Set<string>();
  /** The actions and kinds of errors that its warnings have covered. */
  readonly #covered = new Set<string>();
  #seenMs = -Infinity;
  #warnedMs = -Infinity;
  #repeatMs = 0;

  constructor(log: ClientLog) {
    this.#log = log;
  }

  includes(contact: Contact): boolean {
    return this.#stalled.get(contact)?.recoveries === contact.recoveries;
  }

  /**
   * Returns false when the outage can be forgotten. Work that was given up has not recovered, so the outage then waits in
   * silence. It also outlives its recovery, or a broker that is only slow would cause two lines for each request.
   */
  update(stalls: readonly Stall[], nowMs: number): boolean {
    for (const [contact, { action, recoveries, seenMs }] of this.#stalled) {
      if (contact.recoveries > recoveries) this.#recovered.add(action);
      if (contact.recoveries > recoveries || nowMs - seenMs > MAX_REPEAT_MS) this.#stalled.delete(contact);
    }
    for (const { action, contact } of stalls) {
      this.#stalled.set(contact, { action, recoveries: contact.recoveries, seenMs: nowMs });
      this.#recovered.delete(action);
    }
    if (stalls.length > 0) {
      // News must not wait for a repeat that is minutes away.
      const isNews =
        nowMs - this.#seenMs > FIRST_REPEAT_MS || subjectsOf(stalls).some((each) => !this.#covered.has(each));
      if (nowMs - this.#warnedMs >= (isNews ? FIRST_REPEAT_MS : this.#repeatMs)) this.#warn(stalls, nowMs);
      this.#seenMs = nowMs;
      return true;
    }
    if (this.#recovered.size > 0) this.#recover(nowMs);
    return this.#stalled.size > 0 || nowMs - this.#seenMs < RELAPSE_MS;
  }

  #recover(nowMs: number): void {
    if (this.#sinceMs < Infinity)
      this.#log.info(`the client can ${list(this.#recovered, 'and')} again after ${inSeconds(nowMs - this.#sinceMs)}`);
    this.#sinceMs = Infinity;
    this.#repeatMs = Math.min(this.#repeatMs, RELAPSE_MS);
    this.#recovered.clear();
    this.#stalled.clear();
  }

  #warn(stalls: readonly Stall[], nowMs: number): void {
    this.#warnedMs = nowMs;
    this.#repeatMs = Math.min(MAX_REPEAT_MS, 2 * this.#repeatMs || FIRST_REPEAT_MS);
    for (const each of subjectsOf(stalls)) this.#covered.add(each);
    const actions = new Set(stalls.map(({ action }) => action));
    const sinceMs = stalls.reduce((first, stall) => Math.min(first, stall.sinceMs), nowMs);
    this.#sinceMs = Math.min(this.#sinceMs, sinceMs);
    const errors = stalls.map(({ contact }) => contact.cause).filter((each) => each instanceof SluiceError);
    const causes = [...Map.groupBy(errors, kindOf).values()].slice(0, MAX_NAMED_CAUSES).map(([first]) => first!);
    const why = causes.map(describeFailure).join('; ') || describeFailure(stalls[0]!.contact.cause);
    const remedy = causes.length > 0 ? causes[0]!.remedy : NO_RESPONSE_HINT;
    this.#log.warn(
      `the client has been unable to ${list(actions, 'or')} for ${inSeconds(nowMs - sinceMs)}: ${why}. ${remedy ?? ''}`.trimEnd(),
    );
  }
}

/** Adds a stall to the reason and keeps the state, because a probe that restarted the service would only repeat records. */
export function withStall(finding: Finding, stall: Stall | undefined, nowMs: number): Finding {
  const [state, reason] = finding;
  if (stall === undefined) return finding;
  const { action, sinceMs, contact } = stall;
  return [state, `${reason}; unable to ${action} for ${inSeconds(nowMs - sinceMs)}: ${describeFailure(contact.cause)}`];
}

function kindOf(cause: unknown): string {
  return cause instanceof SluiceError && !BROKER_DOWN.has(cause.code) ? cause.code : 'broker down';
}

function subjectsOf(stalls: readonly Stall[]): string[] {
  return stalls.flatMap(({ action, contact }) => [action, kindOf(contact.cause)]);
}

function list(actions: ReadonlySet<string>, conjunction: 'and' | 'or'): string {
  const named = [...actions].slice(0, MAX_NAMED_ACTIONS);
  const last = named.pop()!;
  const more = actions.size > MAX_NAMED_ACTIONS ? ` (and ${actions.size - MAX_NAMED_ACTIONS} more)` : '';
  return (named.length === 0 ? last : `${named.join(', ')} ${conjunction} ${last}`) + more;
}
