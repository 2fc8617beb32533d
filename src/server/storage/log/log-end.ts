import type { Offset } from '../../../common/base/units.ts';
import type { Segment } from '../segment/segment.ts';
import type { Uses } from './log-context.ts';
import type { LogSegments } from './log-segments.ts';

/** Where a log ended when an fsync or a commit began. */
export interface LogEnd {
  readonly offset: Offset;
  readonly segment: Segment;
  readonly position: number;
  /** The log's count of truncations. After another one, the offset and the position may belong to other batches. */
  readonly truncations: number;
}

export function currentEnd({ offsets, segments }: Uses<'offsets'> & { readonly segments: LogSegments }): LogEnd {
  const segment = segments.active;
  return { offset: offsets.end, segment, position: segment.size, truncations: offsets.truncations };
}
