/** Bounds the memory for one line or row of an imported file. docs/reference/limits.md has the same limits. */
import type { RowLimits } from '../../../common/base/text/csv-rows.ts';
import { formatCount } from '../../../common/base/text/quantities.ts';
import { MAX_LINE_BYTES } from '../../../server/system/files/byte-source.ts';
import { memoryLimits } from '../../../server/system/process/memory-limits.ts';
import { heapBudgetBytes } from '../../../server/system/process/process-memory.ts';
import { badInput } from './input-record.ts';
import { measureJson } from './json-source.ts';

/** A row exists as chunks, a line, text, parsed values, a record, a batch and a request. */
const COPIES_OF_ROW = 8;
/** What a parser allocates for an object or a cell, which can be two characters of input. */
const BYTES_PER_ITEM = 72;
const MAX_JSON_DEPTH = 1000;
/** Shorter JSON costs little memory, whatever it contains. Skipping it keeps the throughput. */
const LONG_JSON_CHARACTERS = 16 * 1024;

let limits: RowLimits | undefined;

export function inputLimits(): RowLimits {
  limits ??= {
    maxRowBytes: Math.min(MAX_LINE_BYTES, Math.floor(memoryLimits().largestRequestBytes / COPIES_OF_ROW)),
    maxItems: Math.floor(heapBudgetBytes() / BYTES_PER_ITEM),
  };
  return limits;
}

/** Throws BAD_INPUT if parsing the text could exhaust the heap, which would abort the process. */
export function checkJsonSize(text: string): void {
  if (text.length < LONG_JSON_CHARACTERS) return;
  const { depth, items } = measureJson(text);
  const remedy = 'Put each record on its own line, and write a large value as a JSON string.';
  if (depth > MAX_JSON_DEPTH)
    throw badInput(`the JSON is nested more than ${formatCount(MAX_JSON_DEPTH)} levels deep`, remedy);
  const { maxItems } = inputLimits();
  if (items > maxItems) throw badInput(`the JSON has more than ${formatCount(maxItems)} elements`, remedy);
}
