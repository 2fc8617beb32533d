/** Matches records against the text terms of a search. */
import { splitHeaderTerm } from './search-line.ts';
import { SearchedText } from './searched-text.ts';

/** A record must match every term. A null or empty term matches all records. */
export interface SearchTexts {
  /** In the key, the value or a header. */
  readonly text?: string | null;
  readonly key?: string | null;
  readonly value?: string | null;
  /** `name` or `name=value`, which must equal the header's. An empty name matches any header. */
  readonly header?: string | null;
  /** Whether the key must equal the text. Otherwise it must contain it. */
  readonly isKeyExact?: boolean;
  readonly ignoresCase?: boolean;
}

interface StoredRecord {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[];
}

/** `json` holds the decoded key and value. A term may match either those or the raw bytes. */
export type TextFilter = (record: StoredRecord, json: { readonly key?: string; readonly value?: string }) => boolean;

export function compileTextFilter({ text, key, value, header, isKeyExact, ignoresCase }: SearchTexts): TextFilter {
  const searched = (each: string): SearchedText => new SearchedText(each, ignoresCase);
  const inPart =
    (part: 'key' | 'value', wanted: SearchedText): TextFilter =>
    (record, json) =>
      wanted.isIn(json[part]) || wanted.isIn(record[part]);
  const filters: TextFilter[] = [];
  if (text) {
    const wanted = searched(text);
    const inHeaders: TextFilter = ({ headers }) =>
      headers.some((each) => wanted.isIn(Buffer.from(each.key)) || wanted.isIn(each.value));
    const places = [inPart('key', wanted), inPart('value', wanted), inHeaders];
    filters.push((record, json) => places.some((has) => has(record, json)));
  }
  if (key && isKeyExact) {
    // The JSON of a string has quotes.
    const [plain, quoted] = [searched(key), searched(JSON.stringify(key))];
    filters.push((record, json) => plain.equals(record.key) || plain.equals(json.key) || quoted.equals(json.key));
  } else if (key) filters.push(inPart('key', searched(key)));
  if (value) filters.push(inPart('value', searched(value)));
  if (header) {
    const [name, content] = splitHeaderTerm(header).map(searched);
    const isAnyName = header.startsWith('=');
    filters.push(({ headers }) =>
      headers.some((each) => (isAnyName || name!.equals(each.key)) && (content?.equals(each.value) ?? true)),
    );
  }
  return (record, json) => filters.every((filter) => filter(record, json));
}
