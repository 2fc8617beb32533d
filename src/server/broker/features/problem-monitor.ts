/** Collects the problems of all features. Logs each kind once when it appears and once when it is resolved. */

import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { userTopicsFirst } from '../../../common/config-names/system-topics.ts';
import type { ReportedProblem } from '../../../common/protocol/apis/sluice-query.ts';
import type { Problem } from '../../system/problem.ts';
import type { Feature } from './feature.ts';

const CHECK_INTERVAL_MS = 1000;
/** A problem that recurs within this time is not logged again. */
export const RECOVERY_MS = 10_000;
const INSPECTION_INTERVAL_MS = 60_000;
const MAX_INSPECTION_WAIT_MS = 1000;
const MAX_NAMED_SUBJECTS = 5;
const MAX_REASON_LENGTH = 1000;

export class ProblemMonitor {
  readonly #features: readonly Feature[];
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #logged = new Map<string, { readonly summary: string; readonly seenMs: number }>();
  readonly #inspections = new Map<Feature, Promise<void>>();
  #timers: Timer[] = [];

  constructor(features: readonly Feature[], { clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#features = features;
    this.#clock = clock;
    this.#logger = logger;
  }

  start(): void {
    const inBackground = { keepsProcessAlive: false };
    this.#timers = [
      this.#clock.every(CHECK_INTERVAL_MS, () => this.current(), inBackground),
      this.#clock.every(INSPECTION_INTERVAL_MS, () => void this.#inspectAll(), inBackground),
    ];
  }

  close(): void {
    for (const timer of this.#timers) timer.cancel();
  }

  /** Groups problems with the same kind and remedy, because an object store outage affects thousands of partitions. */
  current(): ReportedProblem[] {
    const groups = new Map<string, Problem[]>();
    for (const feature of this.#features) {
      for (const problem of feature.problems?.() ?? []) {
        const { kind, failure } = problem;
        const key = kind.summary + (kind.hasRemedyInMessage ? failure.message : (failure.remedy ?? ''));
        if (groups.has(key)) groups.get(key)!.push(problem);
        else groups.set(key, [problem]);
      }
    }
    this.#logChanges(groups);
    return Array.from(groups.values(), reportOf);
  }

  /** Like `current`, but runs the features' inspections first. */
  async inspect(): Promise<ReportedProblem[]> {
    await withTimeout(this.#clock, MAX_INSPECTION_WAIT_MS, this.#inspectAll());
    return this.current();
  }

  #inspectAll(): Promise<unknown> {
    for (const feature of this.#features) {
      if (feature.inspect === undefined || this.#inspections.has(feature)) continue;
      const inspection = feature
        .inspect()
        .catch((error: unknown) => this.#logger.error('A background health check failed', { reason: messageOf(error) }))
        .finally(() => this.#inspections.delete(feature));
      this.#inspections.set(feature, inspection);
    }
    return Promise.all(this.#inspections.values());
  }

  #logChanges(groups: ReadonlyMap<string, readonly Problem[]>): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [key, alike] of groups) {
      const { summary, affects, reason, remedy } = reportOf(alike);
      if (!this.#logged.has(key)) this.#logger.warn(summary, { ...alike[0]!.fields, affects, reason, remedy });
      this.#logged.set(key, { summary, seenMs: nowMs });
    }
    for (const [key, { summary, seenMs }] of this.#logged) {
      if (nowMs - seenMs < RECOVERY_MS) continue;
      this.#logged.delete(key);
      const hasOtherCause = this.#logged.values().some((other) => other.summary === summary);
      if (!hasOtherCause) this.#logger.info('Problem resolved', { problem: summary });
    }
  }
}

function reportOf(alike: readonly Problem[]): ReportedProblem {
  const { kind, failure } = alike[0]!;
  const named = userTopicsFirst(alike, ({ subject }) => subject).slice(0, kind.maxNamedSubjects ?? MAX_NAMED_SUBJECTS);
  const more = alike.length > named.length ? ` and ${alike.length - named.length} more` : '';
  return {
    check: kind.check,
    isError: kind.severity === 'error',
    summary: kind.summary,
    count: alike.length,
    affects: named.map(({ subject }) => subject).join(', ') + more,
    reason: failure.message.slice(0, MAX_REASON_LENGTH),
    remedy: failure.remedy ?? kind.remedy,
    commands: commandsOf(named),
  };
}

/** The distinct commands, ordered so that every problem's first command precedes any second one. */
function commandsOf(problems: readonly Problem[]): ReportedProblem['commands'] {
  const ranked = problems.flatMap(({ commands = [] }) => commands.map((command, rank) => ({ command, rank })));
  const sorted = ranked.sort((left, right) => left.rank - right.rank).map(({ command }) => command);
  return [...new Map(sorted.map(({ words, name }) => [`${words} ${name}`, { words: [...words], name }])).values()];
}
