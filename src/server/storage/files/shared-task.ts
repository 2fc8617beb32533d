/**
 * The rule behind group commit: a task runs once at a time, and all callers that arrive before a run has begun its work share that run.
 * The task decides when that is, so callers still join while it waits for the end of the turn or for a slot.
 */
export class SharedTask {
  readonly #task: (begin: () => void) => Promise<void>;
  /** The run that has not called `begin` yet. */
  #next: { readonly done: Promise<void>; readonly onBegin: (() => void)[] } | undefined;
  /** The latest run, until it ends. */
  #last: Promise<void> | undefined;

  /** `task` calls `begin` when it reads the state that it works on. Further calls do nothing. */
  constructor(task: (begin: () => void) => Promise<void>) {
    this.#task = task;
  }

  /** Settles like a run that begins after this call. That run's `begin` calls `onBegin` synchronously. */
  run(onBegin?: () => void): Promise<void> {
    const next = this.#next ?? this.#schedule();
    if (onBegin !== undefined) next.onBegin.push(onBegin);
    return next.done;
  }

  /** Resolves when all runs requested so far have succeeded or failed. Undefined if none is pending. */
  get pending(): Promise<void> | undefined {
    return this.#last?.catch(() => undefined);
  }

  #schedule(): { readonly done: Promise<void>; readonly onBegin: (() => void)[] } {
    const begin = (): void => {
      if (this.#next !== next) return;
      this.#next = undefined;
      for (const call of next.onBegin) call();
    };
    const start = async (): Promise<void> => {
      try {
        await this.#task(begin);
      } finally {
        begin();
        if (this.#last === next.done) this.#last = undefined;
      }
    };
    const next = { done: (this.#last ?? Promise.resolve()).then(start, start), onBegin: [] as (() => void)[] };
    // Nothing awaits a background run, and the task reports its own failures.
    next.done.catch(() => undefined);
    this.#next = next;
    this.#last = next.done;
    return next;
  }
}
