/** Explains why `consume` prints nothing, because "0 records" suggests that the record was never produced. */

import { groupOffsets } from '../../../../client/admin/groups.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { includesTopic } from '../../../../client/consumer/group/subscribed-topics.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { recoverWith } from '../../../../common/base/errors.ts';
import { shellCommand } from '../../../../common/base/text/shell-command.ts';
import type { JsonValue } from '../../../../common/schemas/exact-json.ts';
import type { FilteredField, FilteredRecord } from '../../../inspect/field-filter/field-filter.ts';
import { fieldsByPath, listFields, MAX_FIELDS, unknownField } from '../../../inspect/search/field-names.ts';
import { withFullFields } from '../../../inspect/search/full-fields.ts';
import { describeSearch, intendedCondition, parseSearchLine } from '../../../inspect/search/search-line.ts';
import { type OffsetRange, whyEmptyRange } from '../../input/offset-range.ts';
import type { FilterOptions } from '../../input/record-filter.ts';
import { formatCounted } from '../../output/progress.ts';

const MAX_SAMPLED_RECORDS = 100;
const AT_END = 'reading starts at the end of the log, where --exit stops';

/** Names the option to change if the options select no records, whatever the topics contain. */
export function whyEmptySelection(range: OffsetRange | undefined, exit: boolean): string | undefined {
  if (range === undefined)
    return exit ? `${AT_END}; add --from-beginning, or --offset -10 for the latest records` : undefined;
  const atEnd = `${AT_END}; use --from-beginning instead, or an earlier --offset such as -10`;
  return whyEmptyRange(range, systemClock.wallMs(), exit ? atEnd : undefined);
}

/** For a member that stops at the log end. Call it before the member can commit. */
export async function whyEmptyForGroup(
  cluster: Cluster,
  group: string,
  topics: RegExp | readonly string[],
  range: OffsetRange | undefined,
): Promise<string | undefined> {
  if (range === undefined) return undefined;
  const startsAtEnd = range.from.at === 'end';
  const offsets = await groupOffsets(cluster, group).catch(recoverWith(undefined));
  const isSubscribed = (topic: string) =>
    topics instanceof RegExp ? includesTopic({ kind: 'pattern', pattern: topics }, topic) : topics.includes(topic);
  if (offsets?.some(({ topic }) => isSubscribed(topic))) {
    return startsAtEnd
      ? undefined
      : 'committed offsets override --from-beginning and --offset; omit --group, or rewind the group with sluice groups reset-offsets';
  }
  if (offsets === undefined || !startsAtEnd) return undefined;
  return `the group had no committed offsets, so ${AT_END}; start a new group without --offset, or rewind this one with sluice groups reset-offsets`;
}

/** For a user who is waiting at the end of the log and has seen no record. */
export function howToReadEarlier(options: {
  group?: string;
  offset?: string;
  fromBeginning: boolean;
}): string | undefined {
  if (options.group !== undefined) return 'To rewind the group, run sluice groups reset-offsets.';
  return options.offset === undefined && !options.fromBeginning
    ? '--from-beginning prints earlier records too.'
    : undefined;
}

/** The field names of the first records that a filter sees. */
export class FieldSample {
  readonly names: Set<string> = new Set();
  records = 0;

  add({ key, value, headers }: FilteredRecord): void {
    if (this.records === MAX_SAMPLED_RECORDS) return;
    this.records++;
    try {
      const parsed = {
        key: jsonOf(key),
        value: jsonOf(value),
        headers: headers.map((each) => [each.key, null] as const),
      };
      for (const name of fieldsByPath(parsed).keys()) if (this.names.size < MAX_FIELDS) this.names.add(name);
    } catch (error) {
      // Skip a record that is nested deeply enough to overflow the stack. The sample is only used for hints.
      if (!(error instanceof RangeError)) throw error;
    }
  }
}

function jsonOf(field: FilteredField): JsonValue {
  try {
    return field === null ? null : JSON.parse('json' in field ? field.json : field.toString());
  } catch {
    return null;
  }
}

interface SearchOptions extends FilterOptions {
  readonly search?: string;
  readonly filter?: string;
}

/** Returns notes for the user, or none if there was no search. `searched` is the number of records read. */
export function explainEmptyResult(options: SearchOptions, searched: number, sample?: FieldSample): string[] {
  const search = parseSearchLine(options.search ?? '');
  const filter = options.filter && withFullFields(options.filter);
  const phrases = [...describeSearch(search), ...describeSearch({ filter }), ...describePatterns(options)];
  if (phrases.length === 0) return [];
  const notes = [`searched ${formatCounted(searched, 'record')} for one where ${phrases.join(', and ')}`];
  const condition = intendedCondition(search.text);
  if (condition !== undefined) notes.push(`to compare a field, use ${searchOption(condition)}`);
  for (const each of [search.filter, filter]) if (each && sample?.records) notes.push(...fieldNotes(each, sample));
  if (search.filter !== '' && searched > 0)
    notes.push(`to search for the line as text, use ${searchOption(`text:${JSON.stringify(options.search)}`)}`);
  return notes;
}

function describePatterns({ grep, grepKey, grepValue, invertMatch }: FilterOptions): string[] {
  const phrases = Object.entries({ 'the key or the value': grep, 'the key': grepKey, 'the value': grepValue })
    .filter(([, pattern]) => pattern !== undefined)
    .map(([place, pattern]) => `${place} matches the regular expression /${pattern}/ (case-sensitive)`);
  return invertMatch && phrases.length > 0 ? [`it is not true that ${phrases.join(' and ')}`] : phrases;
}

function fieldNotes(filter: string, { names, records }: FieldSample): string[] {
  const unknown = unknownField(filter, [...names]);
  if (unknown === undefined) return [];
  const missing = `there is no field ${unknown.field} in the first ${formatCounted(records, 'record')}`;
  if (unknown.correction !== undefined) return [`${missing}; did you mean ${unknown.correction.filter}`];
  return [names.size === 0 ? missing : `${missing}; the fields are ${listFields([...names])}`];
}

function searchOption(line: string): string {
  return shellCommand(['--search', line]);
}
