/**
 * The audit log: one line for each change that a client requests and for each failed authentication. Each combination
 * of action and outcome has its own rate limit, so that a flood of one kind cannot hide another. Dropped lines are
 * counted per user.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import type { LogFields } from '../../../common/base/logging/logger.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';

/** `unknown`: the broker cannot tell whether the change was made, for example after a timeout. */
export type AuditOutcome = 'done' | 'denied' | 'failed' | 'unknown';

export interface Actor {
  /** The principal, or the name claimed in a failed authentication. Null if there is none. */
  readonly user: string | null;
  readonly host: string;
  readonly listener: string;
  readonly clientId?: string | null;
}

export interface AuditEvent {
  /** The name of an API, `AutoCreateTopics` or `Login`. */
  readonly action: string;
  readonly outcome: AuditOutcome;
  readonly resourceType?: string;
  readonly resourceName?: string | null;
  /** Called only if the line is written. Must not contain secrets. */
  readonly details?: (() => LogFields) | undefined;
  /** The name of the Kafka error code, or the reason why authentication failed. */
  readonly error?: string | undefined;
}

/** Must not throw. */
export type AuditOutput = (fields: LogFields) => void;

interface Allowance {
  lines: number;
  updatedMs: number;
  readonly leftOutByUser: Map<string, number>;
}

/** Anyone can cause rejections, so they have a lower rate limit than changes. */
const CHANGE_LIMIT = { burst: 10_000, perSecond: 100 };
const REJECTION_LIMIT = { burst: 1000, perSecond: 10 };
const SUMMARY_DELAY_MS = 10_000;
const MAX_SUMMARY_USERS = 20;
const OTHER_USERS = '(others)';
const MAX_ITEMS = 100;

export class AuditLog {
  readonly #clock: Clock;
  readonly #output: AuditOutput | undefined;
  /** By action and outcome. */
  readonly #allowances = new Map<string, Allowance>();
  readonly #authenticationFailures = new Map<string, number>();
  #summaryTimer: Timer | undefined;

  /** Without an output, nothing is recorded. */
  constructor(output: AuditOutput | undefined, { clock }: { readonly clock: Clock }) {
    this.#clock = clock;
    this.#output = output;
  }

  get isEnabled(): boolean {
    return this.#output !== undefined;
  }

  record(actor: Actor, { details, ...event }: AuditEvent): void {
    if (this.#output === undefined) return;
    const allowance = this.#allowanceOf(event);
    if (allowance.lines < 1) {
      this.#leaveOut(allowance, clipText(actor.user ?? OTHER_USERS));
      return;
    }
    allowance.lines--;
    this.#output(clip({ ...event, ...actor, details: details?.() }) as LogFields);
  }

  /** `actor.user` is the name that the client claimed. */
  recordAuthenticationFailure(
    actor: Actor,
    { method, reason }: { readonly method: string; readonly reason: string },
  ): void {
    this.countAuthenticationFailure(actor.listener);
    this.record(actor, { action: 'Login', outcome: 'denied', error: reason, details: () => ({ method }) });
  }

  countAuthenticationFailure(listener: string): void {
    this.#authenticationFailures.set(listener, (this.#authenticationFailures.get(listener) ?? 0) + 1);
  }

  /** By listener name. They are counted even without an output. */
  get authenticationFailures(): ReadonlyMap<string, number> {
    return this.#authenticationFailures;
  }

  close(): void {
    this.#writeSummaries();
  }

  #allowanceOf({ action, outcome }: AuditEvent): Allowance {
    const { burst, perSecond } = outcome === 'done' ? CHANGE_LIMIT : REJECTION_LIMIT;
    const nowMs = this.#clock.monotonicMs();
    const key = `${action} ${outcome}`;
    const allowance = this.#allowances.get(key) ?? { lines: burst, updatedMs: nowMs, leftOutByUser: new Map() };
    allowance.lines = Math.min(burst, allowance.lines + ((nowMs - allowance.updatedMs) / 1000) * perSecond);
    allowance.updatedMs = nowMs;
    this.#allowances.set(key, allowance);
    return allowance;
  }

  #leaveOut({ leftOutByUser }: Allowance, user: string): void {
    const name = leftOutByUser.has(user) || leftOutByUser.size < MAX_SUMMARY_USERS ? user : OTHER_USERS;
    leftOutByUser.set(name, (leftOutByUser.get(name) ?? 0) + 1);
    const write = (): void => this.#writeSummaries();
    this.#summaryTimer ??= this.#clock.after(SUMMARY_DELAY_MS, write, { keepsProcessAlive: false });
  }

  #writeSummaries(): void {
    this.#summaryTimer?.cancel();
    this.#summaryTimer = undefined;
    for (const [key, { leftOutByUser }] of this.#allowances) {
      if (leftOutByUser.size === 0) continue;
      const [action, outcome] = key.split(' ');
      this.#output?.({ action, outcome, linesLeftOut: Object.fromEntries(leftOutByUser) });
      leftOutByUser.clear();
    }
  }
}

/** Truncates strings and lists, because clients control their length. */
function clip(value: unknown): unknown {
  if (typeof value === 'string') return clipText(value);
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    const rest = value.length > MAX_ITEMS ? [`… ${value.length - MAX_ITEMS} more`] : [];
    return [...value.slice(0, MAX_ITEMS).map(clip), ...rest];
  }
  const entries = Object.entries(value).filter(([, each]) => each !== undefined);
  const rest = entries.length > MAX_ITEMS ? [['…', `${entries.length - MAX_ITEMS} more`]] : [];
  const kept = entries.slice(0, MAX_ITEMS).map(([name, each]) => [clipText(name), clip(each)]);
  return Object.fromEntries([...kept, ...rest]);
}
