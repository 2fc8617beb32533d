/** `ssl.principal.mapping.rules`: maps the distinguished name of a client certificate to a user name. */
import { compileJavaPattern, type JavaPattern } from '../../base/text/java-pattern.ts';

/** Literal text and capture group numbers. */
type Replacement = readonly (string | number)[];

type Rule =
  | { readonly kind: 'default' }
  | {
      readonly kind: 'replace';
      readonly text: string;
      readonly pattern: JavaPattern;
      readonly replacement: Replacement;
      readonly case: string;
    };

const RULE = /\s*(?:(DEFAULT)|(RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))|)\s*(?:,|$)/y;

/** Returns the rules, or a message that names the invalid one. */
export function parseMappingRules(text: string): readonly Rule[] | string {
  const rules: Rule[] = [];
  for (let at = 0; at < text.length;) {
    RULE.lastIndex = at;
    const match = RULE.exec(text);
    if (match === null) return `${text.slice(at).trim()} is not a rule`;
    at = RULE.lastIndex;
    const [, isDefault, rule, patternText = '', replacementText = '', letters = ''] = match;
    if (isDefault !== undefined) rules.push({ kind: 'default' });
    if (rule === undefined) continue;
    const pattern = compileJavaPattern(patternText);
    if (typeof pattern === 'string') return `the pattern of ${rule} cannot be used: ${pattern}`;
    const replacement = parseReplacement(replacementText, pattern);
    if (typeof replacement === 'string') return `the replacement of ${rule} cannot be used: ${replacement}`;
    rules.push({ kind: 'replace', text: rule, pattern, replacement, case: letters });
  }
  return rules;
}

/** Follows Java's Matcher.appendReplacement. Returns the reason if Kafka would fail with this replacement. */
function parseReplacement(text: string, { groupCount, groupNames }: JavaPattern): Replacement | string {
  // Kafka treats a reference to a missing group as literal text, but only a single one, and only if the pattern has
  // groups.
  const missing = [...text.matchAll(/(\\?)\$([1-9])/g)].filter(([, , digit]) => Number(digit) > groupCount);
  if (groupCount > 0 && (missing.length > 1 || missing[0]?.[1])) return `there is no group ${missing[0]![2]}`;
  const parts: (string | number)[] = [];
  for (const [all, escaped, digits, name] of text.matchAll(/\\(.)|\$(?:(\d+)|\{(\w+)\})?|[^\\$]+/gs)) {
    if (name !== undefined) {
      if (!groupNames.has(name)) return `there is no group ${name}`;
      parts.push(groupNames.get(name)!);
    } else if (digits !== undefined && Number(digits[0]) <= groupCount) {
      let length = 1;
      while (length < digits.length && Number(digits.slice(0, length + 1)) <= groupCount) length++;
      parts.push(Number(digits.slice(0, length)), digits.slice(length));
    } else if (digits !== undefined && groupCount === 0) return `there is no group ${digits}`;
    else if (all === '$')
      return 'a dollar sign must be followed by a group number or {name}, or be escaped with a backslash';
    else parts.push(escaped ?? all);
  }
  return parts;
}

/** Applies the first rule that matches the whole name. Returns undefined if none does. */
export function mapPrincipal(rules: readonly Rule[], distinguishedName: string): string | undefined {
  for (const rule of rules) {
    if (rule.kind === 'default') return distinguishedName;
    if (!rule.pattern.whole.test(distinguishedName)) continue;
    const name = replaceAll(distinguishedName, rule.pattern, rule.replacement);
    if (rule.case === 'L') return name.toLowerCase();
    return rule.case === 'U' ? name.toUpperCase() : name;
  }
  return undefined;
}

/**
 * Like Kafka, searches again and replaces every match. `.*` is therefore replaced twice, because it also matches the
 * empty string at the end.
 */
function replaceAll(text: string, { search }: JavaPattern, replacement: Replacement): string {
  let [result, at] = ['', 0];
  for (const match of text.matchAll(search)) {
    const group = (number: number): string => (number === 0 ? match[0] : (match.groups![`g${number}`] ?? ''));
    result += text.slice(at, match.index);
    result += replacement.map((part) => (typeof part === 'number' ? group(part) : part)).join('');
    at = match.index + match[0].length;
  }
  return result + text.slice(at);
}
