/** Formats whatever an application has thrown, for logs, health checks and dead letters. */
import { systemErrorCode } from '../../common/base/errors.ts';
import { hideSecrets } from '../../common/base/text/hide-secrets.ts';
import { inspectThrown, isError, isRequestData } from './sanitize-error.ts';
import { isValidationIssue, validationReasons } from './validation-reasons.ts';

const MAX_LENGTH = 1000;
/** Causes can form a cycle, and an AggregateError can have an error for every record. */
const MAX_ERRORS = 24;
const MAX_AGGREGATED = 3;
const ERRNO = /^E[A-Z]+$/;
const ELLIPSIS = '...';

interface Limits {
  readonly maxLength?: number;
  /** How many levels of objects inside a thrown object are shown. They often hold request headers with credentials. */
  readonly depth?: number;
}

interface Part {
  readonly separator: ': ' | '; ';
  readonly text: string;
}

/**
 * The messages of an error and its causes, and the fields that failed validation, in at most `maxLength` characters. The reason
 * is often last, as with `fetch failed` or an ORM that quotes the whole query, so the longest messages are truncated rather than
 * the end. Never throws.
 */
export function describeError(error: unknown, { maxLength = MAX_LENGTH, depth = 0 }: Limits = {}): string {
  try {
    const parts = partsOf(error, depth);
    const complete = join(parts, Infinity);
    return complete.length <= maxLength ? complete : join(parts, maxPartLength(parts, maxLength));
  } catch {
    return 'an error that cannot be printed';
  }
}

/** The error, followed by its causes and aggregated errors, depth first. */
export function errorChain(error: unknown): unknown[] {
  const chain = new Set<unknown>();
  const visit = (each: unknown): void => {
    if (chain.has(each) || chain.size === MAX_ERRORS) return;
    chain.add(each);
    for (const inner of innerErrors(each)) visit(inner);
  };
  visit(error);
  return [...chain];
}

function innerErrors(error: unknown): unknown[] {
  try {
    const { cause, errors } = error as Partial<AggregateError>;
    const aggregated = isError(error) && Array.isArray(errors) ? errors.slice(0, MAX_AGGREGATED) : [];
    const others = aggregated.filter((each) => isError(each) || !isValidationIssue(each));
    return cause === undefined || cause === null ? others : [cause, ...others];
  } catch {
    return [];
  }
}

function partsOf(error: unknown, depth: number): Part[] {
  const chain = errorChain(error);
  const texts = chain.map((each) => hideSecrets(textOf(each, depth)));
  const messages = texts.join('\n');
  return chain.flatMap((each, index): Part[] => {
    const separator = innerErrors(chain[index - 1]).includes(each) ? ': ' : '; ';
    const text = texts[index]!;
    const reasons = validationReasons(each, messages);
    if (reasons === '') return [{ separator, text }];
    if (text === '') return [{ separator, text: reasons }];
    return [
      { separator, text },
      { separator: ': ', text: reasons },
    ];
  });
}

function textOf(error: unknown, depth: number): string {
  if (isError(error)) {
    const message = String(error.message);
    const code = systemErrorCode(error);
    if (message === '') return innerErrors(error).length > 0 ? '' : (code ?? error.name);
    return code !== undefined && ERRNO.test(code) && !message.includes(code) ? `${message} (${code})` : message;
  }
  // Inspecting these would show the validated values instead of the reasons.
  if (isValidationIssue(Array.isArray(error) ? error[0] : error)) return '';
  const hasText = !Array.isArray(error) && !isRequestData(error) && typeof Object(error).toString === 'function';
  const text = hasText ? String(error) : undefined;
  if (text !== undefined && !text.startsWith('[object ')) return text;
  return inspectThrown(error, { depth, compact: true, maxStringLength: MAX_LENGTH / 2 });
}

/** Omits a cause that its wrapper has already quoted. */
function join(parts: readonly Part[], maxPartLength: number): string {
  let joined = '';
  for (const { separator, text } of parts) {
    const shown = truncate(text, maxPartLength);
    if (!joined.includes(shown)) joined += joined === '' ? shown : separator + shown;
  }
  return joined;
}

/** Short messages stay whole, and long ones share the remaining space equally. */
function maxPartLength(parts: readonly Part[], maxLength: number): number {
  const lengths = parts.map(({ text }) => text.length).sort((left, right) => left - right);
  let space = maxLength - ': '.length * (parts.length - 1);
  while (lengths.length > 1 && lengths[0]! <= space / lengths.length) space -= lengths.shift()!;
  return Math.floor(space / lengths.length);
}

function truncate(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  // Half of a surrogate pair is not valid UTF-8.
  return text.slice(0, maxLength - ELLIPSIS.length).replace(/[\ud800-\udbff]$/, '') + ELLIPSIS;
}
