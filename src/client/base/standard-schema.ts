/**
 * Runs the schemas of zod, Valibot and other libraries that implement Standard Schema (https://standardschema.dev).
 * Records hold the input of a schema, so that its transformations take effect once, in the consumer.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SchemaIssue } from '../../common/base/errors.ts';

export interface StandardSchema {
  readonly '~standard': {
    readonly vendor: string;
    readonly validate: (value: unknown) => Result | Promise<Result>;
    readonly types?: { readonly input: unknown; readonly output: unknown } | undefined;
  };
}

interface Result {
  readonly value?: unknown;
  readonly issues?: readonly SchemaIssue[] | undefined;
}

export function isStandardSchema(schema: unknown): schema is StandardSchema {
  return typeof Object(schema)['~standard']?.validate === 'function';
}

/** Returns the output of the schema, or throws an error that names the first field and has all `issues`. */
export function parseWith(schema: StandardSchema, value: unknown, note = ''): unknown {
  const result = schema['~standard'].validate(value);
  if ('then' in result) {
    // Zod also returns a promise if a check throws. Avoid an unhandled rejection.
    result.then(undefined, () => undefined);
    throw new Error('a schema check is asynchronous or threw an error');
  }
  const { issues } = result;
  if (issues === undefined) return result.value;
  const { message = 'is not valid' } = issues[0] ?? {};
  const others = issues.length > 1 ? ` (and ${issues.length - 1} more)` : '';
  throw Object.assign(new Error(`${['$', ...stepsOf(issues[0])].join('.')}: ${message}${others}${note}`), { issues });
}

/** Returns a function that gives the schema's output for a value, or the paths of the parts that it rejects. */
export function trying(schema: StandardSchema): (value: unknown) => { output?: unknown; rejected?: string[][] } {
  return (value) => {
    try {
      // A transformation may change the value in place.
      return { output: parseWith(schema, structuredClone(value)) };
    } catch (error) {
      return { rejected: (error as Result | undefined)?.issues?.map(stepsOf) ?? [[]] };
    }
  };
}

function stepsOf(issue: SchemaIssue | undefined): string[] {
  return Array.from(issue?.path ?? [], (step) => String(typeof step === 'object' ? step.key : step));
}

/** Returns the result of `write` if the schema accepts both the value and what a consumer will `read` back. */
export function writeChecked<Written>(
  schema: StandardSchema,
  value: unknown,
  codec: { write(value: unknown): Written; read(written: Written): unknown },
): Written {
  let written: Written;
  // Writing comes first, because a transformation may change the value in place.
  try {
    written = codec.write(value);
  } catch (error) {
    parseWith(schema, value);
    throw error;
  }
  const isUnchanged = survivesJson(value);
  const output = parseWith(schema, value);
  if (isUnchanged) return written;
  const read = codec.read(written);
  const path = findReplaced(value, output, read, parseWith(schema, read, AFTER_JSON));
  if (path === undefined) return written;
  const message = 'the schema replaces this value';
  throw Object.assign(new Error(`${['$', ...path].join('.')}: ${message}${AFTER_JSON}`), {
    issues: [{ message, path }],
  });
}

const AFTER_JSON =
  ', after the conversion to JSON. For a Date, use z.coerce.date() or an equivalent. The field of a bigint must also accept a number';

/**
 * The path of a part that the schema keeps as given, but replaces once it is JSON, as `z.date().catch()` does. The outputs cannot
 * be compared as a whole, because a default may differ each time.
 */
function findReplaced(given: unknown, output: unknown, read: unknown, received: unknown): string[] | undefined {
  if (survivesJson(given)) return undefined;
  if (typeof given !== 'object' || 'toJSON' in given! || given instanceof Map || given instanceof Set) {
    const isKept = isDeepStrictEqual(received, given) || isDeepStrictEqual(received, read);
    return given !== undefined && !isKept && isDeepStrictEqual(output, given) ? [] : undefined;
  }
  for (const [name, part] of Object.entries(given!)) {
    const path = findReplaced(part, Object(output)[name], Object(read)[name], Object(received)[name]);
    if (path !== undefined) return [name, ...path];
  }
  return undefined;
}

/** The value has been written as JSON, so it has no cycles. */
function survivesJson(value: unknown): boolean {
  if (typeof value !== 'object')
    return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
  if (value === null) return true;
  if ('toJSON' in value) return false;
  if (Array.isArray(value)) {
    for (const item of value) if (!survivesJson(item)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const name in value) if (!survivesJson((value as Record<string, unknown>)[name])) return false;
  return true;
}
