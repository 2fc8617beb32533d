/** Selects and orders the fault points of the undisturbed run that `explore` will try. */

import { SluiceError } from '../../common/base/errors.ts';
import { POINT_TYPES, type Point, parsePoint, pointName } from '../faults/point.ts';
import type { SearchOptions } from './explore-options.ts';
import { isBoilerplate } from './proxy/statement-kinds.ts';
import type { Syntax } from './report/syntax.ts';
import type { RunResult } from './run.ts';

export interface Selection {
  /** The points to try, in order. Redundant points follow those that they are equivalent to. */
  readonly points: readonly Point[];
  /** With their reasons. */
  readonly excluded: ReadonlyMap<Point, string>;
}

export function selectPoints(
  { points: passed, redundancies }: RunResult,
  options: SearchOptions,
  syntax: Syntax,
): Selection {
  const { skip: { groups = [], types = [] } = {}, include = [], startAt } = options;
  const isOfSkippedGroup = ({ group }: Point) => group !== undefined && groups.includes(group);
  const lags = lagsOf(passed.filter((point) => !isOfSkippedGroup(point)));
  const all = inSearchOrder([...passed.filter(({ type }) => !type.startsWith('lag-')), ...lags]);
  // The first failure is the one reported, and the application's own statements say more than a BEGIN.
  const rank = (point: Point) => {
    if (point.request !== undefined && isBoilerplate(point.request.summary)) return 2;
    return Number(redundancies.coveredBy.has(pointName(point)));
  };
  all.sort((left, right) => compareTypes(left, right) || rank(left) - rank(right));
  const start = startAt === undefined ? 0 : startIndex(all, parsePoint(startAt)!);
  const whyExcluded = (point: Point, index: number): string | undefined => {
    const { type } = point;
    if (isOfSkippedGroup(point) || types.includes(type)) return 'excluded by the skip option';
    // Only the test's author knows whether the real server can respond with status 503.
    if (type === 'http-error' && !include.includes(type)) return `opt-in; pass ${syntax.option('include', [type])}`;
    if (index < start) return `before ${syntax.name('startAt')}`;
    return redundancies.sessionPoints.has(pointName(point))
      ? 'the statement only sets up or checks a connection'
      : undefined;
  };
  const excluded = new Map<Point, string>();
  for (const [index, point] of all.entries()) {
    const reason = whyExcluded(point, index);
    if (reason !== undefined) excluded.set(point, reason);
  }
  return { points: all.filter((point) => !excluded.has(point)), excluded };
}

/** If this search does not have the request, as can happen with a poll, its type starts over. */
function startIndex(points: readonly Point[], start: Point): number {
  const index = points.findIndex((each) => pointName(each) === pointName(start));
  if (index < 0 && start.request === undefined) {
    throw new SluiceError('INVALID_OPTION', `the test has no fault point "${pointName(start)}" to start at`);
  }
  return index >= 0 ? index : points.filter((point) => compareTypes(point, start) < 0).length;
}

/** A lag reorders records only if something else can overtake them. */
function lagsOf(points: readonly Point[]): Point[] {
  const ofPartitions = points.filter(({ type }) => type === 'lag-partition');
  const [first] = ofPartitions;
  if (ofPartitions.every((each) => each.topic === first!.topic && each.partition === first!.partition)) return [];
  if (ofPartitions.every(({ topic }) => topic === first!.topic)) return ofPartitions;
  // A topic lags from its start. With records in only one partition, that is the lag of this partition.
  const firstOfTopic = new Map<string, Point>();
  const ofTopics = new Map<string, Point>();
  for (const point of [...ofPartitions].sort((a, b) => a.partition - b.partition || a.offset - b.offset)) {
    const key = `${point.topic} ${point.group}`;
    const lowest = firstOfTopic.get(key) ?? point;
    firstOfTopic.set(key, lowest);
    if (point.partition !== lowest.partition) ofTopics.set(key, { ...lowest, type: 'lag-topic' });
  }
  return [...ofPartitions, ...ofTopics.values()];
}

/**
 * Rewinding a group to a record also redelivers later records, so searching from the end makes the first failing run
 * identify the culprit. Frequent requests come last, because they often come from a poller and their numbering depends
 * on timing.
 */
function inSearchOrder(points: Point[]): Point[] {
  const counts = new Map<string, number>();
  const seriesOf = ({ type, request }: Point) => `${type} ${request?.proxy} ${request?.summary}`;
  for (const series of points.map(seriesOf)) counts.set(series, (counts.get(series) ?? 0) + 1);
  return points.sort(
    (left, right) =>
      compareTypes(left, right) ||
      right.offset - left.offset ||
      counts.get(seriesOf(left))! - counts.get(seriesOf(right))! ||
      (left.request?.occurrence ?? 0) - (right.request?.occurrence ?? 0) ||
      (pointName(left) < pointName(right) ? -1 : 1),
  );
}

function compareTypes(left: Point, right: Point): number {
  return POINT_TYPES.indexOf(left.type) - POINT_TYPES.indexOf(right.type);
}
