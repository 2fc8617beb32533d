/** What a search has covered, and what it has not. */

import { SluiceError } from '../../../common/base/errors.ts';
import { POINT_TYPES, type Point, pointName } from '../../faults/point.ts';
import type { Syntax } from './syntax.ts';

export interface Coverage {
  /** The fault points at which the test passed. */
  readonly tried: readonly ExploredPoint[];
  /** The fault points that should have been tested, but were not. */
  readonly unreached: readonly UnreachedPoint[];
  /** The fault points that the options exclude, or that add nothing to the tried ones. */
  readonly skipped: readonly UnreachedPoint[];
}

export interface ExploredPoint extends Point {
  /** The value to pass as the `replay` option. */
  readonly replay: string;
}

export interface UnreachedPoint extends ExploredPoint {
  readonly reason: string;
}

const MAX_REASONS = 10;
const COLUMNS = ['tried', 'skipped', 'unreached'] as const;

export function coverageReport(coverage: Coverage, effort: string, notes: readonly string[]): string {
  const all = COLUMNS.flatMap((column): readonly Point[] => coverage[column]);
  const types = POINT_TYPES.filter((type) => all.some((point) => point.type === type));
  const width = Math.max(...types.map(({ length }) => length));
  const row = (name: string, cells: readonly unknown[]) =>
    name.padEnd(width) + cells.map((cell) => String(cell).padStart(11)).join('');
  const counts = (type: string) =>
    COLUMNS.map((column) => coverage[column].filter((each) => each.type === type).length);
  return [
    `explore tried ${coverage.tried.length} of ${all.length} fault points (${effort})`,
    row('type', COLUMNS),
    ...types.map((type) => row(type, counts(type))),
    ...reasonLines('skipped', coverage.skipped),
    ...reasonLines('unreached', coverage.unreached),
    ...notes,
  ].join('\n  ');
}

/** Most tests ignore the result, so unreached fault points get a warning. Throws if the search has tried nothing. */
export function gapWarnings({ tried, unreached, skipped }: Coverage, syntax: Syntax): string[] {
  const total = tried.length + unreached.length;
  if (total === 0 && skipped.length > 0) {
    throw new SluiceError('INVALID_OPTION', `every fault point is skipped: ${skipped[0]!.reason}`);
  }
  if (total === 0) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      'the test has no fault points: no client wrote a record, and no group received one',
      { remedy: 'Connect the service to the cluster that is passed to the test, and wait for it to finish its work.' },
    );
  }
  const [first] = unreached;
  if (first === undefined) return [];
  const message = `explore did not reach ${unreached.length} of ${total} points, such as "${first.replay}": ${first.reason}`;
  const remedy = `Use the same topics, groups and keys in each run, and call ${syntax.name('waitForGroup')} before the assertions.`;
  if (tried.length === 0) throw new SluiceError('INVALID_ARGUMENT', message, { remedy });
  const repeatsRecord = ({ type }: Point) => type === 'lose-commit';
  const isBlind = unreached.some(repeatsRecord) && !tried.some(repeatsRecord);
  return [isBlind ? `Duplicate delivery was not tested, because ${message}\n${remedy}` : message];
}

export function stuckWarnings(points: readonly Point[]): string[] {
  if (points.length === 0) return [];
  return [
    `after ${points.length} of the faults, such as "${pointName(points[0]!)}", the service reported no error, but made no progress until explore restarted it. That is fine if it had exited, or was cleaning up or backing off. Otherwise, make sure that it exits when it stops working.`,
  ];
}

function reasonLines(status: string, points: readonly UnreachedPoint[]): string[] {
  const reasons = [...new Set(points.map(({ reason }) => reason))];
  const lines = reasons.slice(0, MAX_REASONS).map((reason) => {
    const matching = points.filter((point) => point.reason === reason);
    const example = status === 'unreached' ? `, such as "${matching[0]!.replay}"` : '';
    return `${matching.length} ${status}${example}: ${reason}`;
  });
  return reasons.length > MAX_REASONS ? [...lines, `and ${reasons.length - MAX_REASONS} more reasons`] : lines;
}
