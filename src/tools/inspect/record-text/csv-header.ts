/** The header of a CSV file decides what its rows become: the records that `csvLine` exported, or JSON objects. */
import { type Int64, parseInt64 } from '../../../common/base/bytes/int64.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import { wholeNumberFromJson } from '../../../common/base/text/json-number.ts';
import { parseDate } from '../../../common/base/text/parse-date.ts';
import { isNumberedHeader, signOfData } from './csv-evidence.ts';
import { badInput, checkMilliseconds, type InputRecord, type InputTerms } from './input-record.ts';
import { bytesFromBase64, headersFromJson } from './json-record.ts';

export const ROW_KINDS = ['records', 'objects'] as const;
export type RowKind = (typeof ROW_KINDS)[number];
/** As `columns`, confirms that the first row is the header. */
const FIRST_ROW = 'first-row';
/** The name for an unnamed first column, in which pandas and R number the rows. */
export const INDEX = 'index';

/** Returns JSON, or undefined to omit the field. Throws BAD_INPUT. */
export type CellConverter = (cell: string) => string | undefined;

/** The conversions that a schema requires. Without them, cells stay strings. */
export interface CellTypes {
  readonly field?: ((column: string) => CellConverter) | undefined;
  readonly key?: ((column: string) => CellConverter) | undefined;
}

export interface CsvOptions {
  /** Default: the header decides. */
  readonly rows?: RowKind | undefined;
  /** The names for a file without a header, separated by commas, or `first-row`. */
  readonly columns?: string | undefined;
  readonly keyColumn?: string | undefined;
  readonly types?: CellTypes | undefined;
  readonly terms: InputTerms;
}

export interface CsvHeader {
  readonly kind: RowKind;
  readonly names: readonly string[];
  /** By position, with an empty string for a column without a name. */
  readonly columns: readonly string[];
  /** Whether the first column has no name, and its values become the field `index`. */
  readonly allowsIndex: boolean;
  /** A shorter row is probably a fragment of a broken row. */
  readonly minCells: number;
  /** Throws BAD_INPUT. */
  readonly toRecord: (cells: readonly string[]) => InputRecord;
}

type RecordColumn = 'partition' | 'offset' | 'timestamp' | 'key' | 'value' | 'headers';
const RECORD_COLUMNS = ['partition', 'offset', 'timestamp', 'key', 'value', 'headers'];
/** As in Excel and LibreOffice. */
const MAX_COLUMNS = 16_384;
/** What an export writes. */
const ISO_TIME = /^2\d{3}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;
const BASE64 = 'base64:';

/** The names that replace a missing header, if the options give any. */
export function givenColumns({ columns }: Pick<CsvOptions, 'columns'>): string[] | undefined {
  return columns === undefined || columns === FIRST_ROW ? undefined : columns.split(',');
}

/** Throws BAD_INPUT. */
export function readHeader(cells: readonly string[], options: CsvOptions): CsvHeader {
  if (cells.length > MAX_COLUMNS)
    throw badInput(`the first row has more than ${MAX_COLUMNS} columns`, 'Check that the file is CSV.');
  const columns = cells.map((name) => name.trim());
  const names = columns.filter((name) => name !== '');
  if (options.columns === undefined && !isNumberedHeader(columns)) checkIsHeader(columns, options.terms);
  const kind = options.rows ?? kindOf(names, options.terms);
  const compared = kind === 'records' ? columns.map((name) => name.toLowerCase()) : columns;
  const seen = new Set<string>();
  const repeated = compared.find((name) => name !== '' && seen.size === seen.add(name).size);
  if (repeated !== undefined)
    throw badInput(`the column "${clipText(repeated)}" occurs twice`, 'Rename or remove one of the two.');
  // Some applications omit the empty cells at the end of an export's row.
  const last = kind === 'records' ? compared.indexOf('value') : columns.findLastIndex((name) => name !== '');
  const allowsIndex = kind === 'objects' && columns[0] === '' && names.length > 0 && !names.includes(INDEX);
  const toRecord = kind === 'records' ? recordReader(compared, options) : objectReader(columns, allowsIndex, options);
  return { kind, names, columns, allowsIndex, minCells: last + 1, toRecord };
}

/** Throws BAD_INPUT. */
export function checkIsHeader(columns: readonly string[], terms: InputTerms): void {
  const sign = signOfData(columns);
  if (sign !== undefined) throw badInput(`the first row must be a header, but it ${sign}`, headerRemedy(terms));
}

export function headerRemedy({ columns }: InputTerms): string {
  return `Delete any title above the header. If the file has no header, set ${columns} to the names, as in id,name,price. If the first row is the header, set it to ${FIRST_ROW}.`;
}

function kindOf(names: readonly string[], terms: InputTerms): RowKind {
  const lowercase = names.map((name) => name.toLowerCase());
  if (!lowercase.includes('value') || lowercase.some((name) => !RECORD_COLUMNS.includes(name))) return 'objects';
  if (names.length >= RECORD_COLUMNS.length) return 'records';
  throw badInput(
    `with the columns ${names.join(', ')}, a row could be either an exported record or an object`,
    `To send the column "value" as the value, ${terms.records}. To send each row as a JSON object, ${terms.objects}.`,
  );
}

function objectReader(
  named: readonly string[],
  allowsIndex: boolean,
  { keyColumn, types, terms }: CsvOptions,
): CsvHeader['toRecord'] {
  const columns = allowsIndex ? named.with(0, INDEX) : named;
  const keyAt = keyColumn === undefined ? -1 : columns.indexOf(keyColumn);
  if (keyColumn !== undefined && (keyAt === -1 || keyColumn === '')) {
    const remedy = `Set ${terms.keyColumn} to one of ${clipText(columns.filter(Boolean).join(', '))}.`;
    throw badInput(`the first row has no column "${clipText(keyColumn)}"`, remedy);
  }
  const toKey = keyColumn === undefined ? undefined : types?.key?.(keyColumn);
  const fields = columns.flatMap((name, at) =>
    name === '' ? [] : [{ at, label: `${JSON.stringify(name)}:`, toJson: types?.field?.(name) ?? JSON.stringify }],
  );
  return (cells) => {
    // An object would reorder the names that are numbers.
    let members = '';
    for (const { at, label, toJson } of fields) {
      // A table that begins in a spreadsheet's second column has no index.
      if (at === 0 && allowsIndex && cells[0]!.trim() === '') continue;
      const json = toJson(cells[at]!);
      if (json !== undefined) members += members === '' ? label + json : `,${label}${json}`;
    }
    const key = keyAt === -1 ? '' : cells[keyAt]!;
    return { key: key === '' ? null : (toKey?.(key) ?? key), value: `{${members}}` };
  };
}

function recordReader(columns: readonly string[], { keyColumn, terms }: CsvOptions): CsvHeader['toRecord'] {
  const asObjects = `To send each row as a JSON object, ${terms.objects}.`;
  const unknown = columns.find((name) => name !== '' && !RECORD_COLUMNS.includes(name));
  if (unknown !== undefined || !columns.includes('value')) {
    const what = unknown ? `the column "${clipText(unknown)}" is unknown` : 'the first row has no column "value"';
    throw badInput(what, `Records have the columns ${RECORD_COLUMNS.join(', ')}. ${asObjects}`);
  }
  if (keyColumn !== undefined && (keyColumn.toLowerCase() !== 'key' || !columns.includes('key')))
    throw badInput(`${terms.keyColumn} does not apply to exported records`, asObjects);
  const at = Object.fromEntries(RECORD_COLUMNS.map((name) => [name, columns.indexOf(name)])) as Record<
    RecordColumn,
    number
  >;
  return (cells) => {
    const [key, value, headers] = [cellAt(cells, at.key), cells[at.value]!, cellAt(cells, at.headers)];
    return {
      key: key === '' ? null : contentOf(key),
      value: value === 'null' ? null : contentOf(value),
      partition: partitionOf(cellAt(cells, at.partition).trim()),
      timestamp: timestampOf(cellAt(cells, at.timestamp).trim(), cellAt(cells, at.offset) !== '', terms),
      headers: headers.trim() === '' ? undefined : headersFromJson(headers),
    };
  };
}

function cellAt(cells: readonly string[], at: number): string {
  return at === -1 ? '' : (cells[at] ?? '');
}

function contentOf(cell: string): Buffer | string {
  if (cell.startsWith("'")) return cell.slice(1);
  return cell.startsWith(BASE64) ? bytesFromBase64(cell.slice(BASE64.length)) : cell;
}

function partitionOf(cell: string): number | undefined {
  const partition = wholeNumberFromJson(cell);
  if (partition !== undefined || cell === '') return partition;
  throw badInput(`"${clipText(cell)}" is not a partition number`);
}

function timestampOf(cell: string, hasOffset: boolean, terms: InputTerms): Int64 | undefined {
  // The native parser is several times faster, but turns 30 February into a day in March.
  const native = ISO_TIME.test(cell) ? new Date(cell) : undefined;
  if (native?.getUTCDate() === Number(cell.slice(8, 10))) return native.getTime();
  const isNumber = /^\d+$/.test(cell);
  const time = isNumber ? parseInt64(cell) : parseDate(cell);
  if (isNumber && !hasOffset) checkMilliseconds(Number(cell), terms);
  if (cell === '' || (time !== undefined && time >= 0)) return time;
  throw badInput(
    `"${clipText(cell)}" is not a time`,
    'Use milliseconds since the epoch, or a timestamp such as 2026-05-01T12:00:00Z.',
  );
}
