/**
 * Converts between search parameters and the query syntax of the console and `consume --search`. A query starts with
 * optional terms such as `key:42`. The remainder is either a field condition or plain text. This file also runs in
 * browsers.
 */
import { NAME, stepTo, VARIABLES, withFullFields } from './full-fields.ts';

/** Contains every search parameter, so that it fully replaces the previous search. Unset parameters are empty. */
export type SearchParameters = Record<'text' | 'key' | 'keyMatch' | 'value' | 'header' | 'filter', string>;

const TERM = /^(key=(?!=)|(?:text|key|value|header|filter):)("(?:[^"\\]|\\.)*"|\S+)(?:\s+|$)/;
const VARIABLE = `(?:${VARIABLES.join('|')})`;
const OPERATOR = String.raw`(?:\s*[=!<>]=|\s*[<>]|\s+=\s|\s+in\s)`;
const CONDITION = new RegExp(String.raw`^(?:[!(\s]|\w+\()*${VARIABLE}(?:\.[\p{L}_]|\[|\)|${OPERATOR})`, 'u');
const FIELD = String.raw`${NAME}(?:\.(?:${NAME}|\d\w*)|\[(?:\d+|"[^"]*"|'[^']*')\])*`;
/** Without spaces, `a=b` and `a>b` are more likely text. */
const COMPARISON = String.raw`\)*(?:\s*[=!]=\s*[^\s=]|\s+(?:[<>]=?|=)\s|\s+in\s+\[)`;
const TEST = String.raw`\.(?:contains|startsWith|endsWith|matches|exists|exists_one|all)\(`;
/** Such as `order == 7`, `paid && size(items) > 1` or `!has(note)`. */
const CONDITION_ON_VALUE = new RegExp(
  String.raw`^(?:[!(\s]|size\(|${FIELD}\s*(?:&&|\|\|))*(?:${FIELD}(?:${COMPARISON}|${TEST})|has\(${FIELD}\))`,
  'u',
);

export function parseSearchLine(line: string): SearchParameters {
  const search: SearchParameters = { text: '', key: '', keyMatch: '', value: '', header: '', filter: '' };
  let rest = line.trim();
  for (let term = TERM.exec(rest); term !== null; term = TERM.exec(rest)) {
    const name = term[1]!.slice(0, -1) as keyof SearchParameters;
    if (search[name] !== '') break;
    search[name] = unquoted(term[2]!);
    if (term[1] === 'key=') search.keyMatch = 'exact';
    rest = rest.slice(term[0].length);
  }
  if (rest === '') return search;
  const condition = CONDITION.test(rest) || CONDITION_ON_VALUE.test(rest) ? withFullFields(rest) : undefined;
  if (condition === undefined) search.text = search.text === '' ? rest : `${search.text} ${rest}`;
  else search.filter = search.filter === '' ? condition : `(${search.filter}) && (${condition})`;
  return search;
}

function unquoted(text: string): string {
  try {
    return text.startsWith('"') ? JSON.parse(text) : text;
  } catch {
    return text;
  }
}

/** The inverse of `parseSearchLine`. */
export function formatSearchLine(query: Partial<SearchParameters>): string {
  const term = (name: keyof SearchParameters): string[] => {
    const text = query[name];
    if (!text) return [];
    const sign = name === 'key' && query.keyMatch === 'exact' ? '=' : ':';
    const isPlain = !/^=|\s/.test(text) && unquoted(text) === text && !/^"(?:[^"\\]|\\.)*\\?$/.test(text);
    return [`${name}${sign}${isPlain ? text : JSON.stringify(text)}`];
  };
  const last = query.filter ? 'filter' : 'text';
  const rest = query[last] ?? '';
  // HTML input fields strip line breaks, so such text must be quoted.
  const needsName = parseSearchLine(rest)[last] !== rest || TERM.test(rest) || /[\r\n]/.test(rest);
  const terms = (['key', 'value', 'header', 'text'] as const).filter((name) => name !== last).flatMap(term);
  return [...terms, ...(needsName ? term(last) : [rest])].join(' ').trim();
}

/** Unlike `FIELD`, this allows hyphens, which a condition would parse as subtraction. */
const LOOSE_FIELD = String.raw`${NAME}(?:[.-][\p{L}\p{M}\p{N}_]+|\[\d+\])*`;
const FIELD_AND_VALUE = new RegExp(String.raw`^(${LOOSE_FIELD})\s*([=!<>]=|[=:<>])\s*(?![=\s]|//)(.+)$`, 'u');
/** A spreadsheet's column can have any name, such as `Kunden-Nr.` or `Price (net)`. */
const COLUMN_AND_VALUE = /^(?:value\.)?([\p{L}\p{N}_#%][^=!<>:"'[\]]*)([=!<>]=|[=<>])\s*(?![=\s])(.+)$/u;
const LITERAL = /^(?:-?(?:0|[1-9]\d*)(?:\.\d+)?|true|false|null|"(?:[^"\\]|\\.)*"|'[^'\\]*')$/;
/** A quoted text is matched as a whole, so that an operator inside it is not. */
const QUOTED_OR_CONNECTIVE = /"(?:[^"\\]|\\.)*"?| (&&|\|\|) /g;

/** The condition that a text such as `order=7`, `total>97` or `Order ID == 5` probably means. */
export function intendedCondition(text: string): string | undefined {
  const connectives = [...text.matchAll(QUOTED_OR_CONNECTIVE)].filter((match) => match[1] !== undefined);
  let condition = '';
  let start = 0;
  for (const { 0: connective, index } of [...connectives, { 0: '', index: text.length }]) {
    const comparison = intendedComparison(text.slice(start, index).trim());
    if (comparison === undefined) return undefined;
    condition += comparison + connective;
    start = index + connective.length;
  }
  return condition;
}

function intendedComparison(text: string): string | undefined {
  const asPath = FIELD_AND_VALUE.exec(text);
  const [, field = '', operator = '', value] = asPath ?? COLUMN_AND_VALUE.exec(text) ?? [];
  if (value === undefined) return undefined;
  const path = asPath === null ? `value${stepTo(field.trim())}` : pathOf(field);
  return `${path} ${'=:'.includes(operator) ? '==' : operator} ${LITERAL.test(value) ? value : JSON.stringify(value)}`;
}

function pathOf(field: string): string {
  if (!field.includes('-')) return field;
  const isRooted = VARIABLES.some((name) => field.startsWith(`${name}.`));
  return `${isRooted ? '' : 'value.'}${field}`.replace(/\.([^.[]+)/g, (_, name) => stepTo(name));
}

/**
 * Describes what a record must satisfy, with one phrase per search term. The CLI and the console show this when nothing
 * matches.
 */
export function describeSearch(search: Partial<SearchParameters>, ignoresCase = false): string[] {
  const { text, key, keyMatch, value, header, filter } = search;
  const quoted = (each: string): string => `the text "${each}"${ignoresCase ? '' : ' (case-sensitive)'}`;
  const [name, content] = splitHeaderTerm(header ?? '');
  return [
    key && `the key ${keyMatch === 'exact' ? 'is exactly' : 'contains'} ${quoted(key)}`,
    value && `the value contains ${quoted(value)}`,
    header &&
      `a header has ${name ? `${quoted(name)} as its whole name` : 'any name'}${content === undefined ? '' : ` and only "${content}" in its value`}`,
    text && `the key, the value or a header contains ${quoted(text)}`,
    filter && `the condition ${filter} is true`,
  ].filter((phrase): phrase is string => Boolean(phrase));
}

export function splitHeaderTerm(header: string): [name: string] | [name: string, value: string] {
  const equals = header.indexOf('=');
  return equals < 0 ? [header] : [header.slice(0, equals), header.slice(equals + 1)];
}
