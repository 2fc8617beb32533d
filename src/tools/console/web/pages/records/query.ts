import type { RecordsQuery } from '../../../api/api-types.ts';
import type { Query } from '../../model/url.ts';

/** The parameters of the URL that determine which records the page shows. */
const PARAMETERS = [
  'partition',
  'from',
  'text',
  'key',
  'value',
  'header',
  'filter',
  'keyMatch',
  'case',
  'aborted',
  'live',
  'keyDecoder',
  'valueDecoder',
] as const satisfies readonly (keyof RecordsQuery)[];

export function recordsQuery(query: Query): Query {
  // A live view always begins at the end.
  const names = PARAMETERS.filter((name) => name !== 'from' || query['live'] !== '1');
  return Object.fromEntries(names.filter((name) => query[name]).map((name) => [name, query[name]!]));
}

/** The parameters that determine how any one record is shown. */
export function decodersOf({ keyDecoder = '', valueDecoder = '' }: Query): Query {
  return { keyDecoder, valueDecoder };
}

/** `cursor` has an offset for each partition, as in the link below a live view. Its position is the whole parameter. */
export type Start = 'newest' | 'oldest' | 'time' | 'offset' | 'cursor';

export function startOf(from = ''): { start: Start; position: string } {
  if (from.includes('~')) return { start: 'cursor', position: from };
  const [, start, position = ''] = /^(newest|oldest|time|offset)(?::(\d+))?$/.exec(from) ?? [];
  return { start: (start as Start | undefined) ?? 'newest', position };
}

/** Returns undefined if the position is missing. */
export function formatStart(start: Start, position: string): string | undefined {
  if (start === 'newest' || start === 'oldest') return start;
  if (position === '') return undefined;
  return start === 'cursor' ? position : `${start}:${position}`;
}

/** Formats a timestamp as local time for a datetime-local input. */
export function toInputTime(time: string): string {
  if (time === '') return '';
  const date = new Date(Number(time));
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

export function fromInputTime(text: string): string {
  const time = new Date(text).getTime();
  return Number.isNaN(time) ? '' : String(time);
}
