/**
 * Collects the data that a backup or restore would lose, and builds the error message if the user has not accepted the
 * loss.
 */
import { type ClusterJob, commandWith, someOf } from './job.ts';

export interface Loss<Name extends string> {
  readonly name: Name;
  readonly reason: string;
  /** How to avoid the loss. */
  readonly remedy: string;
}

export class LossReport<Name extends string> {
  readonly #losses = new Map<string, Loss<Name>>();

  readonly add = (name: Name, reason: string, remedy: string): void => {
    this.#losses.set(reason, { name, reason, remedy });
  };

  get all(): Loss<Name>[] {
    return [...this.#losses.values()];
  }

  /** `lines` has one line per kind of loss, and `remedy` ends with the command that accepts exactly those losses. */
  rejection(job: ClusterJob, isAccepted: (name: Name) => boolean): { lines: string; remedy: string } | undefined {
    const rejected = this.all.filter(({ name }) => !isAccepted(name));
    if (rejected.length === 0) return undefined;
    const names = [...new Set(rejected.map(({ name }) => name))];
    const reasonsOf = (name: Name) => rejected.filter((loss) => loss.name === name).map(({ reason }) => reason);
    const accept = `To accept ${names.length === 1 ? 'this loss' : 'these losses'}, ${commandWith(job, '--accept', names.join())}`;
    return {
      lines: names.map((name) => `\n  ${name}: ${someOf(reasonsOf(name))}`).join(''),
      remedy: [...new Set(rejected.map(({ remedy }) => remedy)), accept].join('\n'),
    };
  }
}
