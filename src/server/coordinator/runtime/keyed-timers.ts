import type { Clock, Timer } from '../../../common/base/clock.ts';
import { backoffMs } from '../../../common/base/scheduling/waiting.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { ShardTask, ShardTimers } from './shard-state.ts';

/** `refused`: the log rejected the records. `postponed`: the task did not run, because the log would reject them. */
export type TaskOutcome = 'refused' | 'postponed' | undefined;

type RunTask<Rec> = (task: ShardTask<Rec>, isRetry: boolean) => TaskOutcome;

interface Scheduled<Rec> {
  readonly key: string;
  readonly task: ShardTask<Rec>;
  readonly rejections: number;
  readonly dueMs: number;
  readonly timer: Timer;
}

const MIN_RETRY_MS = 100;
const MAX_RETRY_MS = 3000;
const POSTPONE_MS = 250;
/** Tasks with a delay this long are not urgent. Some visit the entire state, in all shards at the same time. */
const MIN_BACKGROUND_DELAY_MS = 60_000;

/** The timers of one shard by key. `run` executes the task of an expired timer as a request of the shard. */
export class KeyedTimers<Rec> implements ShardTimers<Rec> {
  readonly #clock: Clock;
  readonly #run: RunTask<Rec>;
  readonly #timers = new Map<string, Scheduled<Rec>>();
  /** The timers that the current request has cancelled. */
  #cancelled: Scheduled<Rec>[] | undefined;

  constructor(clock: Clock, run: RunTask<Rec>) {
    this.#clock = clock;
    this.#run = run;
  }

  get size(): number {
    return this.#timers.size;
  }

  schedule(key: string, delayMs: number, task: ShardTask<Rec>, rejections = 0): void {
    this.#schedule(key, delayMs, task, { rejections, isBackground: delayMs >= MIN_BACKGROUND_DELAY_MS });
  }

  continueLater(key: string, task: ShardTask<Rec>): void {
    this.#schedule(key, 0, task, { rejections: 0, isBackground: true });
  }

  #schedule(
    key: string,
    delayMs: number,
    task: ShardTask<Rec>,
    { rejections, isBackground }: { readonly rejections: number; readonly isBackground: boolean },
  ): void {
    this.#timers.get(key)?.timer.cancel();
    const timer = this.#clock.after(delayMs, async () => {
      const budget = TurnBudget.of(this.#clock);
      if (isBackground && budget.isSpent()) await budget.next('maintaining a coordinator');
      // The timer may have been replaced since it expired.
      if (this.#timers.get(key)?.timer === timer) this.runNow(key, task, rejections);
    });
    this.#timers.set(key, { key, task, rejections, timer, dueMs: this.#clock.monotonicMs() + delayMs });
  }

  runNow(key: string, task: ShardTask<Rec>, rejections = 0): void {
    this.#timers.get(key)?.timer.cancel();
    this.#timers.delete(key);
    const outcome = this.#run(task, rejections > 0);
    if (outcome === 'postponed') this.schedule(key, POSTPONE_MS, task, rejections);
    if (outcome === 'refused')
      this.schedule(
        key,
        backoffMs({ firstMs: MIN_RETRY_MS, maxMs: MAX_RETRY_MS }, rejections + 1),
        task,
        rejections + 1,
      );
  }

  cancel(key: string): void {
    const scheduled = this.#timers.get(key);
    if (scheduled === undefined) return;
    scheduled.timer.cancel();
    this.#timers.delete(key);
    this.#cancelled ??= [];
    this.#cancelled.push(scheduled);
  }

  has(key: string): boolean {
    return this.#timers.has(key);
  }

  beginRequest(): void {
    this.#cancelled = undefined;
  }

  /**
   * For a request whose records were rejected: a member that could not leave, for example, still needs its session
   * timeout.
   */
  restoreCancelled(): void {
    for (const { key, dueMs, task, rejections } of this.#cancelled ?? []) {
      if (!this.has(key))
        this.schedule(key, Math.max(Math.ceil(dueMs - this.#clock.monotonicMs()), MIN_RETRY_MS), task, rejections);
    }
    this.#cancelled = undefined;
  }

  cancelAll(): void {
    for (const { timer } of this.#timers.values()) timer.cancel();
    this.#timers.clear();
    this.#cancelled = undefined;
  }
}
