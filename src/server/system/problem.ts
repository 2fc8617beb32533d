/**
 * How a feature reports that it cannot do its work. The log, `sluice doctor`, the console and a metric all show the
 * same problems.
 */

import { messageOf, SluiceError } from '../../common/base/errors.ts';
import type { LogFields } from '../../common/base/logging/logger.ts';
import { ownerRemedy } from './files/foreign-owner.ts';

/** A constant that each feature defines. */
export interface ProblemKind {
  /** The name in the findings of `sluice doctor`, and in the metric. Names are stable. */
  readonly check: string;
  /** Use `error` if clients are not being served. */
  readonly severity: 'warning' | 'error';
  /** The message in the log. */
  readonly summary: string;
  /** The default remedy, for failures that have none. */
  readonly remedy: string;
  /** Each failure's message includes its remedy, so failures are reported individually. */
  readonly hasRemedyInMessage?: boolean;
  /** Raises the number of subjects that a report names, if an operator must act on each. */
  readonly maxNamedSubjects?: number;
}

export interface Failure {
  readonly message: string;
  readonly remedy?: string | undefined;
}

export interface Problem {
  readonly kind: ProblemKind;
  /** What it affects, such as a partition. */
  readonly subject: string;
  /** If set, users who may not describe this topic learn only how many such topics have the problem. */
  readonly topic?: string;
  readonly failure: Failure;
  /** The subject as structured log fields. A log line carries the fields of its first subject. */
  readonly fields?: LogFields;
  /** The commands that the remedy suggests, with the harmless one first. */
  readonly commands?: readonly Command[];
}

/** The arguments after `sluice`, and the name of the group or other resource. */
export interface Command {
  readonly words: readonly string[];
  readonly name: string;
}

export function failureOf(error: unknown): Failure {
  return {
    message: messageOf(error),
    remedy: ownerRemedy(error) ?? (error instanceof SluiceError ? error.remedy : undefined),
  };
}
