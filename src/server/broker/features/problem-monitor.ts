/** Collects the problems of all features. Logs each kind once when it appears and once when it is resolved. */

import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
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

  /** The problems of topics for which `mayDescribe` returns false are only counted. */
  current(mayDescribe: (topic: string) => boolean = () => true): ReportedProblem[] {
    const problems = this.#features.flatMap((feature) => [...(feature.problems?.() ?? [])]);
    this.#logChanges(groupAlike(problems));
    const isHidden = ({ topic }: Problem): boolean => topic !== undefined && !mayDescribe(topic);
    return [
      ...groupAlike(problems.filter((problem) => !isHidden(problem)))
        .values()
        .map(reportOf),
      ...Map.groupBy(problems.filter(isHidden), ({ kind }) => kind)
        .values()
        .map(hiddenReportOf),
    ];
  }

  /** Like `current`, but runs the features' inspections first. */
  async inspect(mayDescribe?: (topic: string) => boolean): Promise<ReportedProblem[]> {
    await withTimeout(this.#clock, MAX_INSPECTION_WAIT_MS, this.#inspectAll());
    return this.current(mayDescribe);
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

/** Groups problems with the same kind and remedy, because an object store outage affects thousands of partitions. */
function groupAlike(problems: readonly Problem[]): Map<string, Problem[]> {
  return Map.groupBy(
    problems,
    ({ kind, failure }) => kind.summary + (kind.hasRemedyInMessage ? failure.message : (failure.remedy ?? '')),
  );
}

function hiddenReportOf(hidden: readonly Problem[]): ReportedProblem {
  const subject = formatCounted(new Set(hidden.map(({ topic }) => topic)).size, 'topic');
  const failure = { message: "the details are in the broker's log, and need Describe permission on each topic" };
  return { ...reportOf([{ kind: hidden[0]!.kind, subject, failure }]), count: hidden.length };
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
