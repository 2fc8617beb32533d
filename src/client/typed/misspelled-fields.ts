/** Finds record fields that would be dropped by mistake. Other extra fields are allowed, so that a consumed record can be forwarded. */
import { BoundedMap } from '../../common/base/collections/bounded-map.ts';
import { SluiceError } from '../../common/base/errors.ts';

/** The record field that each name stands for. Names are in lower case, without separators. */
const MEANT_FIELDS: ReadonlyMap<string, string> = new Map([
  ['topic', 'topic'],
  ['partition', 'partition'],
  ['partitions', 'partition'],
  ['partitionid', 'partition'],
  ['key', 'key'],
  ['keys', 'key'],
  ['partitionkey', 'key'],
  ['value', 'value'],
  ['header', 'headers'],
  ['headers', 'headers'],
  ['timestamp', 'timestamp'],
  ['timestampms', 'timestamp'],
]);
const MAX_CACHED_NAMES = 1000;
/** Longer names resemble no field, and are not cached. */
const MAX_NAME_LENGTH = 16;

/** For each extra field, the record field that it resembles, or an empty string. */
const lookalikes = new BoundedMap<string, string>(MAX_CACHED_NAMES);

/** Throws UNSENDABLE_RECORD. Runs for every record, so it allocates nothing, and compares the usual names inline. */
export function rejectMisspelledFields(record: object): void {
  for (const name in record) {
    if (name === 'topic' || name === 'value' || name === 'key' || name === 'headers') continue;
    if (name === 'partition' || name === 'timestamp' || name === 'offset' || name === 'leaderEpoch') continue;
    checkExtraField(record as Readonly<Record<string, unknown>>, name);
  }
}

function checkExtraField(record: Readonly<Record<string, unknown>>, name: string): void {
  const field = lookalikeOf(name);
  if (field === '' || !Object.hasOwn(record, name) || record[name] === undefined) return;
  if (record[field] !== undefined) return;
  const message = `a record cannot be sent: it has the unknown field ${name}; did you mean ${field}?`;
  throw new SluiceError('UNSENDABLE_RECORD', message, { remedy: `Use ${field}, or remove ${name}.` });
}

function lookalikeOf(name: string): string {
  if (name.length > MAX_NAME_LENGTH) return '';
  let field = lookalikes.get(name);
  if (field === undefined) {
    // Snake case and kebab case count as the same name in camel case.
    const joined = name.replaceAll(/(?<=[a-z])[-_](?=[a-z])/gi, '');
    field = MEANT_FIELDS.get(joined.toLowerCase()) ?? '';
    lookalikes.set(name, field);
  }
  return field;
}
