/**
 * Chooses the type of large integers for a validation library, where `z.number()` rejects a bigint. A number beyond 2^53 has two sets
 * of digits: those that it prints, and its binary value. If the stored integer is only one of them, the number would change in a later
 * conversion, so the application gets it only in a field whose schema does not take the bigint.
 */
import { isJsonObject, type JsonValue } from '../exact-json.ts';
import { forProgram, type LongNumbers, mapParts } from './program-values.ts';

type Path = readonly string[];

/** Runs the application's schema, without changing the value. The empty path stands for the whole value. */
export type TrySchema = (value: unknown) => { readonly output?: unknown; readonly rejected?: readonly Path[] };

export function forLibrary(value: JsonValue, longNumbers: LongNumbers, trySchema: TrySchema): JsonValue {
  let isAmbiguous = false;
  let chosen = forProgram(value, longNumbers, (integer) => {
    isAmbiguous ||= isDouble(integer) !== isPrinted(integer);
    return isDouble(integer) && isPrinted(integer);
  });
  if (!isAmbiguous) return chosen;
  const numbers = withNumbersAt(chosen, [[]]);
  let result = trySchema(chosen);
  if (result.rejected !== undefined) {
    chosen = withNumbersAt(chosen, result.rejected);
    result = trySchema(chosen);
  }
  // A schema that renames fields, or checks them in stages, does not report every path.
  if (result.rejected !== undefined) return numbers;
  return withNumbersIfReplaced(chosen, result.output, numbers, trySchema(numbers).output);
}

function withNumbersAt(value: JsonValue, paths: readonly Path[], depth = 0): JsonValue {
  if (paths.some(({ length }) => length === depth))
    return forProgram(value, 'fail', (integer) => isDouble(integer) || isPrinted(integer));
  if (!Array.isArray(value) && !isJsonObject(value)) return value;
  const byStep = Map.groupBy(paths, (path) => path[depth]);
  return mapParts(value, (part, step) => withNumbersAt(part as JsonValue, byStep.get(String(step)) ?? [], depth + 1));
}

/** `z.number().catch(0)` does not reject a bigint, but replaces it. */
function withNumbersIfReplaced(value: JsonValue, output: unknown, numbers: unknown, numbersOutput: unknown): JsonValue {
  if (typeof value === 'bigint') {
    const isKept = output === value || output === String(value);
    return !isKept && numbersOutput === numbers ? (numbers as JsonValue) : value;
  }
  if (!Array.isArray(value) && !isJsonObject(value)) return value;
  return mapParts(value, (part, step) =>
    withNumbersIfReplaced(part as JsonValue, Object(output)[step], Object(numbers)[step], Object(numbersOutput)[step]),
  );
}

function isPrinted(integer: bigint): boolean {
  return String(Number(integer)) === String(integer);
}

function isDouble(integer: bigint): boolean {
  return Number.isFinite(Number(integer)) && BigInt(Number(integer)) === integer;
}
