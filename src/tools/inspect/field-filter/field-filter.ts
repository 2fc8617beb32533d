/** Filters on the fields of records in the Common Expression Language (CEL), such as `value.orderId == 4711`. */
import { decodeUtf8 } from '../../../client/base/decode-utf8.ts';
import { Condition, withMaps } from '../../../common/schemas/cel/condition.ts';
import { Time } from '../../../common/schemas/cel/times.ts';
import { Decimal } from '../../../common/schemas/decimal.ts';
import { parseExactJson, type Selection } from '../../../common/schemas/exact-json.ts';
import { VARIABLES, withFullFields } from '../search/full-fields.ts';

type Variable = (typeof VARIABLES)[number];

/** The JSON text of a decoded key or value, or its bytes. */
export type FilteredField = { readonly json: string } | Buffer | null;

export interface FilteredRecord {
  readonly key: FilteredField;
  readonly value: FilteredField;
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[];
  readonly partition: number;
  readonly offset: number | bigint;
  readonly timestamp: number | bigint;
}

export interface FieldFilter {
  /** Whether the expression reads this part of a record. Unused parts need not be decoded. */
  uses(variable: Variable): boolean;
  /**
   * Returns false if the expression cannot be evaluated, and then calls `onFailure`, unless a field is merely missing or null.
   * Throws INVALID_ARGUMENT if evaluation exceeds its cost limit.
   */
  matches(record: FilteredRecord, onFailure?: (reason: string) => void): boolean;
}

/** Throws INVALID_ARGUMENT with the position of the error. */
export function compileFieldFilter(expression: string): FieldFilter {
  const condition = conditionOf(expression);
  const used = VARIABLES.filter((name) => condition.variables.has(name));
  const evaluate = (record: FilteredRecord): unknown => {
    // The library throws for each missing field, and capturing its stack would cost more than all the rest.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    try {
      const variables: Record<string, unknown> = {};
      for (const name of used) variables[name] = READERS[name](record, condition.variables.get(name)!);
      return condition.evaluate(variables);
    } finally {
      Error.stackTraceLimit = stackTraceLimit;
    }
  };
  return {
    uses: (variable) => used.includes(variable),
    matches(record, onFailure) {
      const result = evaluate(record);
      if (typeof result === 'boolean') return result;
      // The search goes on, because a topic can hold records of many shapes.
      const reason = onFailure && condition.reasonFor(result);
      if (reason !== undefined) onFailure?.(reason);
      return false;
    },
  };
}

/**
 * Expands shorthand field names only if the expression does not compile as written, so a valid expression keeps its
 * meaning.
 */
function conditionOf(expression: string): Condition {
  const compile = (text: string) => new Condition({ kind: 'filter', text, variables: VARIABLES });
  try {
    return compile(expression);
  } catch {
    return compile(withFullFields(expression));
  }
}

const READERS: Record<Variable, (record: FilteredRecord, select: Selection) => unknown> = {
  key: ({ key }, select) => fieldValue(key, select),
  value: ({ value }, select) => fieldValue(value, select),
  headers: ({ headers }) => new Map(headers.map(({ key, value }) => [key, value && textOrBytes(value)])),
  partition: ({ partition }) => BigInt(partition),
  offset: ({ offset }) => BigInt(offset),
  timestamp: ({ timestamp }) => Time.ofEpochMs(timestamp),
};

function fieldValue(field: FilteredField, select: Selection): unknown {
  if (field === null) return null;
  const text = 'json' in field ? field.json : textOrBytes(field);
  // A key such as 4711 stays a string so that prefix and length tests work. It can still be compared with a number.
  if (typeof text !== 'string' || !('json' in field || /^\s*[{["]/.test(text))) return text;
  try {
    return withMaps(parseExactJson(text, { number: Decimal.fromJson, select }));
  } catch {
    return text;
  }
}

function textOrBytes(bytes: Buffer): string | Uint8Array {
  return decodeUtf8(bytes, 0, bytes.length) ?? new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}
