/** Logs the jobs that die in one of a worker's attempts. A job that dies because its worker has crashed is not seen here. */

import { describeError } from '../base/describe-error.ts';
import { isError } from '../base/sanitize-error.ts';
import { validationReasons } from '../base/validation-reasons.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { OnAcknowledged } from '../share/acknowledgements.ts';
import { HeldJob } from './job.ts';

/** Every job may die, for example after a bad deployment. */
const MAX_WARNINGS_PER_PERIOD = 10;
const PERIOD_MS = 10_000;

export class DeadJobLog {
  readonly #cluster: Cluster;
  #periodEndMs = -Infinity;
  #warnings = 0;
  #omitted = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * The callback for the acknowledgement that kills the job. Only its response shows whether the job was canceled first.
   * `cause` is a reason, whatever the handler has thrown, or undefined to log neither.
   */
  whenDead(job: HeldJob<unknown>, cause: unknown, done?: OnAcknowledged): OnAcknowledged {
    return (error) => {
      if (error === undefined && HeldJob.lockOf(job).loss?.code !== 'JOB_CANCELLED') this.#log(job, cause);
      done?.(error);
    };
  }

  #log({ id, attempt, record }: HeldJob<unknown>, cause: unknown): void {
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    if (nowMs >= this.#periodEndMs) [this.#periodEndMs, this.#warnings] = [nowMs + PERIOD_MS, 0];
    if (++this.#warnings > MAX_WARNINGS_PER_PERIOD) return void this.#omitted++;
    const more = this.#omitted > 0 ? ` (and ${this.#omitted} more since the last warning)` : '';
    this.#omitted = 0;
    // Any other object, and the reason that is stored for it, can hold the job's value.
    const why = typeof cause === 'string' || isError(cause) ? describeError(cause) : validationReasons(cause, '');
    const line = `job ${id} of queue ${record.topic} is dead after attempt ${attempt}${more}${why && `: ${why}`}`;
    this.#cluster.log.warn(line.replace(/\s*\n\s*/g, ' '), isError(cause) ? cause : undefined);
  }
}
