/** The waits of a test. If a wait fails or never ends, it reports the last state and the line of its call. */

import { SluiceError } from '../common/base/errors.ts';
import { type UntilOptions, until } from './until.ts';

interface Wait {
  /** For example `waitForGroup("billing")`. */
  readonly call: string;
  seen: string;
  endedBy?: 'closed' | 'reset';
}

export class Waits {
  readonly #unfinished = new Set<Wait>();
  readonly #hindrances: () => readonly string[];

  /** `hindrances` returns what the test has done to the cluster that may hold up its clients. */
  constructor(hindrances: () => readonly string[]) {
    this.#hindrances = hindrances;
  }

  /** Like `until`. Call it before the first `await`, while the test is on the stack. */
  async run(call: string, problem: Parameters<typeof until>[0], options: UntilOptions): Promise<void> {
    const origin = new Error();
    const wait: Wait = { call, seen: 'nothing yet' };
    const look = async (): Promise<string | undefined> => {
      const seen = wait.endedBy ?? (await problem());
      if (wait.endedBy !== undefined) throw unawaited(wait);
      wait.seen = seen ?? wait.seen;
      return seen;
    };
    this.#unfinished.add(wait);
    try {
      await until(look, { ...options, hindrances: this.#hindrances });
    } catch (caught) {
      const error = wait.endedBy === undefined ? caught : unawaited(wait);
      if (error instanceof SluiceError) {
        error.stack = `${error.name}: ${error.message}${origin.stack?.replace(/^.*/, '') ?? ''}`;
      }
      throw error;
    } finally {
      this.#unfinished.delete(wait);
    }
  }

  list(): string[] {
    return [...this.#unfinished].map(({ call, seen }) => `${call}: ${seen}`);
  }

  /** They reject, so that none passes on the records of the next test. */
  endAll(cause: 'closed' | 'reset'): void {
    for (const wait of this.#unfinished) wait.endedBy = cause;
    this.#unfinished.clear();
  }
}

function unawaited({ call, seen, endedBy }: Wait): SluiceError {
  const message = `the cluster is ${endedBy}, but ${call} has not ended. Is an await missing? It has seen: ${seen}`;
  return new SluiceError('CLIENT_CLOSED', message, { remedy: 'Await the call, or give the test more time.' });
}
