/** Writes chosen fields of records as CSV, one column per field. Unlike `csvLine`, a report cannot restore the records. */
import { isUtf8 } from 'node:buffer';
import type { ConsumedRecord } from '../../../client/consumer/fetching/fetched-batch.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import {
  ExactNumber,
  isJsonObject,
  type JsonValue,
  mergeSelections,
  parseExactJson,
  type Selection,
  stringifyExactJson,
} from '../../../common/schemas/exact-json.ts';
import { plainName } from '../search/field-names.ts';
import { VARIABLES } from '../search/full-fields.ts';
import { csvRow, isChangedBySpreadsheets, timeCell } from './csv-line.ts';

type Root = (typeof VARIABLES)[number];

interface Column {
  /** As the user wrote it. */
  readonly title: string;
  readonly root: Root;
  readonly steps: readonly string[];
}

/** Each column repeats up to a whole record. */
const MAX_COLUMNS = 500;
const NAME = String.raw`[^.,[\]"']+`;
const QUOTED = String.raw`"(?:[^"\\\0-\x1f]|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*"|'[^'\\]*'`;
const STEP = new RegExp(String.raw`\.?(${NAME})|\[(${QUOTED})\]`, 'g');
const COLUMN = new RegExp(String.raw`(${NAME}(?:\.${NAME}|\[(?:${QUOTED})\])*) *(?:,|$)`, 'gy');
/** Begins like a formula, but has to stay a number so that a column of amounts can be summed. */
const NEGATIVE_NUMBER = /^-(?:0|[1-9]\d{0,10})(?:\.\d+)?(?:e[+-]?\d+)?$/i;

export class CsvReport {
  readonly header: string;
  readonly #columns: readonly Column[];
  readonly #unseen: Set<Column>;
  readonly #selections: Partial<Record<Root, Selection>> = {};

  /** Takes comma-separated field paths. As in filters, `total` is short for `value.total`. Throws INVALID_ARGUMENT. */
  constructor(list: string) {
    this.#columns = parseColumns(list);
    this.#unseen = new Set(this.#columns);
    for (const { root, steps } of this.#columns.filter((column) => column.steps.length > 0)) {
      const selection = steps.reduceRight<Selection>((inner, name) => [{ name, selection: inner }], 'all');
      this.#selections[root] = mergeSelections(this.#selections[root], selection);
    }
    const names = this.#columns.map(({ title }) => plainName(title));
    // `value["key"]` next to `key` keeps its brackets.
    const isUnique = (name: string): boolean => names.indexOf(name) === names.lastIndexOf(name);
    const titles = names.map((name, at) => (isUnique(name) ? name : this.#columns[at]!.title));
    this.header = `\ufeff${csvRow(titles.map(cellOf))}`;
  }

  /** The columns that no record so far has had. */
  get unseenColumns(): string[] {
    return Array.from(this.#unseen, ({ title }) => title);
  }

  /** Expects a schema-encoded key or value to be replaced by its JSON. */
  line(record: ConsumedRecord): string {
    const parsed: Partial<Record<Root, JsonValue>> = {};
    const cells = this.#columns.map((column) => {
      const { root, steps } = column;
      if (parsed[root] === undefined && steps.length > 0) parsed[root] = fieldsOf(record, root, this.#selections[root]);
      let value: JsonValue | undefined = steps.length === 0 ? wholeOf(record, root) : parsed[root];
      for (const step of steps) value = isJsonObject(value) && Object.hasOwn(value, step) ? value[step] : undefined;
      if (value !== undefined) this.#unseen.delete(column);
      return cellOf(value ?? '');
    });
    // Readers skip an empty line.
    return cells.length === 1 && cells[0] === '' ? '""\r\n' : csvRow(cells);
  }
}

function parseColumns(list: string): Column[] {
  const matches = [...list.matchAll(COLUMN)];
  const titles = matches.map((match) => match[1]!.trim());
  const rest = list.slice(matches.reduce((length, [text]) => length + text.length, 0));
  if (rest !== '' || titles.length === 0 || titles.includes('') || titles.length > MAX_COLUMNS) {
    throw new SluiceError('INVALID_ARGUMENT', `invalid list of columns: ${(rest || list).slice(0, 100)}`, {
      remedy: `List up to ${MAX_COLUMNS} fields, such as key,timestamp,value.customer.name,value["a.b"],headers.trace. A path cannot lead into an array.`,
    });
  }
  return titles.map((title) => {
    const names = Array.from(title.matchAll(STEP), ([, name, quoted = '']): string => {
      return name ?? (quoted.startsWith('"') ? JSON.parse(quoted) : quoted.slice(1, -1));
    });
    const root = VARIABLES.find((each) => each === names[0]);
    return { title, root: root ?? 'value', steps: root === undefined ? names : names.slice(1) };
  });
}

function wholeOf(record: ConsumedRecord, root: Root): JsonValue {
  if (root === 'key' || root === 'value') return textOf(record[root]);
  if (root === 'headers') return fieldsOf(record, root);
  return root === 'timestamp' ? timeCell(record) : record[root];
}

function fieldsOf(record: ConsumedRecord, root: Root, select?: Selection): JsonValue {
  if (root === 'headers') return Object.fromEntries(record.headers.map(({ key, value }) => [key, textOf(value)]));
  if (root !== 'key' && root !== 'value') return null;
  try {
    return parseExactJson(record[root]?.toString() ?? 'null', { number: (text) => new ExactNumber(text), select });
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

function textOf(bytes: Buffer | null): string | null {
  return bytes && (isUtf8(bytes) ? bytes.toString() : `base64:${bytes.toString('base64')}`);
}

function cellOf(value: JsonValue): string {
  const text = typeof value === 'string' ? value : stringifyExactJson(value);
  return isChangedBySpreadsheets(text) && !NEGATIVE_NUMBER.test(text) ? `'${text}` : text;
}
