/** The starting position of a search: the `from` parameter of a query, or the `next` cursor of the previous page. */
import { SluiceError } from '../../../../common/base/errors.ts';
import type { Offset, Timestamp } from '../../../../common/base/units.ts';

export type SearchBase =
  | { readonly at: 'oldest' | 'newest' }
  | { readonly at: 'offset'; readonly offset: Offset }
  | { readonly at: 'time'; readonly time: Timestamp };

export interface SearchStart {
  readonly base: SearchBase;
  /** Partitions that an earlier page has read, with the offset where this page continues. */
  readonly continued: ReadonlyMap<number, Offset>;
  /** Where these partitions ended when the first page was read. A forward search does not go beyond that. */
  readonly ends?: ReadonlyMap<number, Offset> | undefined;
}

/**
 * The position of each partition is part of the next request's URL. Above this many partitions, the URL omits those that
 * have not advanced.
 */
export const MAX_PINNED_PARTITIONS = 500;

const FORMAT = /^(?:(oldest|newest)|(offset|time):(\d{1,15}))((?:~\d{1,9}(?:\.\d{1,16}){1,2})*)$/;

/** Parses `oldest`, `newest`, `offset:N`, `time:MS`, and the result of `formatStart`. Throws INVALID_ARGUMENT. */
export function parseStart(text: string): SearchStart {
  const match = FORMAT.exec(text);
  if (match === null) {
    throw new SluiceError('INVALID_ARGUMENT', `from=${text.slice(0, 100)} is not a valid start position`, {
      remedy: 'Use oldest, newest, offset:N or time:MS.',
    });
  }
  const [, end, kind, number, pages = ''] = match;
  const continued = pages
    .split('~')
    .slice(1)
    .map((each) => each.split('.').map(Number) as [partition: number, offset: Offset, end?: Offset]);
  return {
    base: baseOf(end, kind, Number(number)),
    continued: new Map(continued.map(([partition, offset]) => [partition, offset])),
    ends: new Map(continued.flatMap(([partition, , before]) => (before === undefined ? [] : [[partition, before]]))),
  };
}

function baseOf(end: string | undefined, kind: string | undefined, number: number): SearchBase {
  if (end !== undefined) return { at: end === 'oldest' ? 'oldest' : 'newest' };
  return kind === 'time' ? { at: 'time', time: number } : { at: 'offset', offset: number };
}

/** The text needs no encoding in a URL, except for its colon. */
export function formatStart({ base, continued, ends }: SearchStart): string {
  const pages = [...continued]
    .map(([partition, offset]) => `~${partition}.${offset}${ends?.has(partition) ? `.${ends.get(partition)}` : ''}`)
    .join('');
  if (base.at === 'offset') return `offset:${base.offset}${pages}`;
  return base.at === 'time' ? `time:${base.time}${pages}` : `${base.at}${pages}`;
}
