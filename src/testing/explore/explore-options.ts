/** The options of `explore`. */

import {
  abortSignal,
  anObject,
  checked,
  checkOptions,
  listOf,
  must,
  oneOf,
  text,
  wholeNumber,
} from '../../client/base/arguments.ts';
import { checkClusterOptions, type TestClusterOptions } from '../cluster-options.ts';
import { POINT_TYPES, type PointType, parsePoint } from '../faults/point.ts';

export interface SearchOptions {
  /**
   * The maximum number of fault points to try. Remaining fault points are reported as unreached. Default: 500.
   */
  readonly maxRuns?: number;
  /** Runs a single fault point. Take the value from a failed run's error message or from `error.replay`. */
  readonly replay?: string;
  /** Continues an interrupted search at this fault point. Take the value from the output of that search. */
  readonly startAt?: string;
  /** Fault points to leave out. They are reported as skipped. */
  readonly skip?: SkippedPoints;
  /**
   * Pass `['http-error']` to make proxied HTTP requests fail with status 503 too. For a listed type of failed call, a test
   * that fails after the service has written a dead letter counts as a failure instead of a warning.
   */
  readonly include?: readonly PointType[];
  /**
   * Aborts the search: the service and cluster of the current run are stopped, and `explore` rejects with the signal's
   * reason. Pass your test runner's signal, so that `explore` does not outlive a test that has timed out.
   */
  readonly signal?: AbortSignal;
  /** The timeout for each run, in real time even with fake timers. Default: 60000. */
  readonly timeoutMs?: number;
}

export interface ExploreOptions extends TestClusterOptions, SearchOptions {}

export interface SkippedPoints {
  /** Consumer groups and queues whose records get no fault points, such as a consumer that only observes the test. */
  readonly groups?: readonly string[];
  /** Types of fault points. */
  readonly types?: readonly PointType[];
}

const aPoint = must(
  'a point such as "lose-commit orders-0@1 billing"',
  (value) => typeof value === 'string' && parsePoint(value) !== undefined,
);
const types = listOf(oneOf(...POINT_TYPES));
const CHECKS = {
  maxRuns: wholeNumber(1),
  timeoutMs: wholeNumber(1),
  replay: aPoint,
  startAt: aPoint,
  skip: anObject,
  include: types,
  signal: abortSignal,
};

/** @internal Throws INVALID_OPTION. */
export function checkSearchOptions(options: SearchOptions): void {
  checkOptions(options, CHECKS);
  checkOptions(options.skip ?? {}, { groups: listOf(text), types });
}

/** @internal Throws INVALID_OPTION. */
export function splitOptions(options: ExploreOptions): [TestClusterOptions, SearchOptions] {
  const { maxRuns, timeoutMs, replay, startAt, skip, include, signal, ...ofCluster } = checked(
    'options',
    options,
    anObject,
  );
  const ofSearch = { maxRuns, timeoutMs, replay, startAt, skip, include, signal };
  checkSearchOptions(ofSearch);
  checkClusterOptions(ofCluster, Object.keys(CHECKS));
  return [ofCluster, ofSearch];
}
