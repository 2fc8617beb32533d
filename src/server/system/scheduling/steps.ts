/** Work that may be long. It yields if other work may run, and returns its result. `TurnBudget.run` spreads it over turns. */
export type Steps<Result> = Generator<void, Result, void>;

/** Runs all steps in this turn. */
export function runAtOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
