/** Where offsets lie on the bar of a partition. */
import type { LogPicture } from '../../api/picture/picture-types.ts';

type Bounds = Pick<LogPicture, 'start' | 'end' | 'highWatermark'>;

/** In percent. A shorter bar could not be read or clicked. */
const MIN_WIDTH = 4;

/** The percentage of the space that a bar takes. All bars have one scale, so a partition with more records is longer. */
export function barWidth({ start, end }: Bounds, longest: number): number {
  return end <= start ? 0 : Math.max(MIN_WIDTH, (100 * (end - start)) / longest);
}

/** From 0 to 100 along the bar. Offsets outside the log lie at its ends. */
export function percentAt({ start, end }: Bounds, offset: number): number {
  return end <= start ? 0 : Math.min(100, Math.max(0, (100 * (offset - start)) / (end - start)));
}

/** The nearest offset that a consumer can read. */
export function readableOffset({ start, highWatermark }: Bounds, offset: number): number {
  return Math.max(start, Math.min(highWatermark - 1, Math.floor(offset)));
}

/** `share` is from 0 to 1 along the bar. */
export function offsetAt(log: Bounds, share: number): number {
  return readableOffset(log, log.start + share * (log.end - log.start));
}
