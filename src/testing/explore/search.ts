/** Tries a test's fault points, and blames a point only if replaying it reproduces the failure. */

import { systemClock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import { FAILED_CALL_TYPES, type Point, type PointType, pointName, REQUEST_POINT_TYPES } from '../faults/point.ts';
import { blame, explainUndisturbed, explainUnrelated, variesInNumber, whyUnreached } from './report/explain.ts';
import type { SetupGaps } from './report/setup-gaps.ts';
import type { Syntax } from './report/syntax.ts';
import type { RunResult } from './run.ts';
import type { PlanOptions } from './run-plan.ts';

export type Perform = (run: Pick<PlanOptions, 'target' | 'commitDelayMs' | 'isProbe'>) => Promise<RunResult>;

/** The strings are reasons. */
export type Outcome = 'passed' | { readonly skipped: string } | { readonly unreached: string };

const MAX_CONFIRMATIONS = 4;
/** A test that fails by timing out is slow, so it may get only one replay. */
const CONFIRMATION_BUDGET_MS = 5000;
const MAX_REPLAY_ATTEMPTS = 3;

export class Search {
  /** The first failure that only some replays reproduced. Another point may reproduce the same bug reliably. */
  intermittent: Error | undefined;
  runs = 0;
  /** The points at which the test passed only after the restart of a service that had not exited. */
  readonly stuckAt: Point[] = [];
  setup: SetupGaps = { warnings: [], notes: [] };
  readonly syntax: Syntax;
  readonly #perform: Perform;
  readonly #included: readonly PointType[];
  #baseline: RunResult | undefined;
  /** The names of the points at which the test has passed. */
  readonly #passed = new Set<string>();
  readonly #probedKinds = new Set<string>();
  /** Set once the service has shown that it cannot run twice. */
  #ofZombies: Outcome | undefined;

  constructor(perform: Perform, syntax: Syntax, included: readonly PointType[]) {
    this.#included = included;
    this.#perform = perform;
    this.syntax = syntax;
  }

  /** Runs the test undisturbed. */
  async baseline(): Promise<RunResult> {
    const result = await this.#run(undefined);
    if (result.failure !== undefined) throw explainUndisturbed(result.failure);
    this.#baseline = result;
    this.setup = result.setup;
    return result;
  }

  /** Undefined if the point needs a run. It does if the point that it is equivalent to was not reached. */
  knownOutcome(point: Point): Outcome | undefined {
    const { coveredBy } = this.#baseline!.redundancies;
    const name = pointName(point);
    if (this.#passed.has(name)) return 'passed';
    const equivalents = new Set([name]);
    for (const each of equivalents) {
      if (this.#passed.has(each)) return { skipped: 'the test passed at an equivalent point' };
      equivalents.add(coveredBy.get(each) ?? each);
    }
    return point.type === 'zombie' ? this.#ofZombies : undefined;
  }

  /** Rejects if the test fails at the point, and does so again in each replay. */
  async try(point: Point): Promise<Outcome> {
    const result = await this.#run(point);
    if (!hasFailed(result)) {
      await this.#probe(point, result);
      return this.#recordOutcome(point, result);
    }
    if (result.hit === undefined) throw blame(point, result, this.syntax);
    const diversion = this.#diversion(point, result);
    if (diversion !== undefined) return { unreached: diversion };
    const { runs, failures } = await this.#confirm(point);
    if (failures === 1) {
      const [line] = messageOf(result.failure!.error).split('\n');
      return { unreached: `the test failed once (${line}), but not in ${runs - 1} replays, so it may be flaky` };
    }
    if ((await this.#run(undefined)).failure !== undefined) throw explainUnrelated(result);
    if (failures === runs) throw blame(point, result, this.syntax);
    this.intermittent ??= blame(
      point,
      result,
      this.syntax,
      `It failed in ${failures} of ${runs} runs, so timing matters too.`,
    );
    return { unreached: 'the test fails at this point only in some runs' };
  }

  /** Rejects if the test fails. Proxied requests race with Kafka's, so a test that has any gets several attempts. */
  async replay(point: Point): Promise<Outcome> {
    if (needsCommitDelay(point)) await this.baseline();
    for (let attempt = 1; ; attempt++) {
      const result = await this.#run(point);
      if (hasFailed(result)) throw blame(point, result, this.syntax);
      await this.#probe(point, result);
      const usesProxy = result.points.some(({ request }) => request !== undefined);
      if (usesProxy && attempt < MAX_REPLAY_ATTEMPTS && !result.wasStuck) continue;
      if (result.wasStuck && point.type !== 'fail-send') this.stuckAt.push(point);
      const reason = whyUnreached(point, result, this.syntax);
      return reason === undefined ? 'passed' : { unreached: reason };
    }
  }

  /**
   * Rejects if the service lives on without its consumer. A probe takes as long as the service's backoff, so points
   * that differ only in their record or occurrence share one.
   */
  async #probe(point: Point, { mayHaveLostConsumer }: RunResult): Promise<void> {
    const kind = JSON.stringify([point.type, point.group, point.topic, point.request]);
    if (!mayHaveLostConsumer || this.#probedKinds.has(kind)) return;
    this.#probedKinds.add(kind);
    const result = await this.#run(point, { isProbe: true });
    if (result.failure !== undefined) throw blame(point, result, this.syntax);
  }

  /** A dead-letter topic is a correct response to a failed call, even if the test expects the normal result. */
  #diversion({ type }: Point, { points }: RunResult): string | undefined {
    if (!FAILED_CALL_TYPES.includes(type) || this.#included.includes(type)) return undefined;
    const usual = new Set(this.#baseline!.points.map(({ topic }) => topic));
    const write = points.find((each) => each.type === 'crash-before-write' && !usual.has(each.topic));
    if (write === undefined) return undefined;
    return `the test failed, but the service wrote to ${write.topic}, which may be a dead-letter topic; accept that in the assertions, or pass ${this.syntax.option('include', [type])} to count it as a failure`;
  }

  #recordOutcome(point: Point, result: RunResult): Outcome {
    const reason = whyUnreached(point, result, this.syntax);
    if (reason === undefined) {
      if (result.wasStuck && point.type !== 'fail-send') this.stuckAt.push(point);
      for (const each of [point, ...result.sharedPoints]) this.#passed.add(pointName(each));
      return 'passed';
    }
    if (result.hasNoSuccessor && result.earlyEnd === undefined) this.#ofZombies = { unreached: reason };
    const isLatePoll = result.earlyEnd === 'background' && result.failure === undefined;
    return isLatePoll || variesInNumber(point, result) ? { skipped: reason } : { unreached: reason };
  }

  /** The counts include the failure that is to be confirmed. */
  async #confirm(point: Point): Promise<{ runs: number; failures: number }> {
    const deadlineMs = systemClock.monotonicMs() + CONFIRMATION_BUDGET_MS;
    let [runs, failures] = [1, 1];
    while (runs <= MAX_CONFIRMATIONS && (failures === 1 || systemClock.monotonicMs() < deadlineMs)) {
      runs++;
      if (hasFailed(await this.#run(point))) failures++;
    }
    return { runs, failures };
  }

  #run(target: Point | undefined, { isProbe = false } = {}): Promise<RunResult> {
    this.runs++;
    const commitDelayMs = target !== undefined && needsCommitDelay(target) ? this.#baseline!.commitDelayMs : 0;
    return this.#perform({ target, commitDelayMs, isProbe });
  }
}

/** These faults first wait for a commit that may or may not come. */
function needsCommitDelay({ type }: Point): boolean {
  return type === 'fail-send' || type === 'crash-before-delivery' || REQUEST_POINT_TYPES.includes(type);
}

/** A test that ended early proves nothing, and a second instance that failed to start can leave any state behind. */
function hasFailed({ failure, earlyEnd, hasNoSuccessor }: RunResult): boolean {
  return failure !== undefined && earlyEnd === undefined && !hasNoSuccessor;
}
