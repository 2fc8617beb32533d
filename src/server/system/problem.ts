/** How a feature says that it cannot do its work. The log, `sluice doctor`, the console and a metric all show the same problems. */
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import type { LogFields } from '../../common/base/logging/logger.ts';

/** A constant of the feature. */
export interface ProblemKind {
  /** The name in the findings of `sluice doctor`, and in the metric. Names are stable. */
  readonly check: string;
  /** It is an error if clients are not served. */
  readonly severity: 'warning' | 'error';
  /** The message in the log. */
  readonly summary: string;
  /** For failures that bring none of their own. */
  readonly remedy: string;
  /** The messages of its failures say what to do, so each is reported by itself. */
  readonly hasRemedyInMessage?: boolean;
}

export interface Failure {
  readonly message: string;
  readonly remedy?: string | undefined;
}

export interface Problem {
  readonly kind: ProblemKind;
  /** What it affects, such as a partition. */
  readonly subject: string;
  readonly failure: Failure;
  /** The subject for programs that read the log. A line has those of its first subject. */
  readonly fields?: LogFields;
  /** What the remedy asks to run, the harmless one first. */
  readonly commands?: readonly Command[];
}

/** The words after `sluice`, and the name of a group or the like. */
export interface Command {
  readonly words: readonly string[];
  readonly name: string;
}

export function failureOf(error: unknown): Failure {
  return { message: messageOf(error), remedy: error instanceof SluiceError ? error.remedy : undefined };
}
