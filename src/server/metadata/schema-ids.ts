/**
 * The highest ID that each schema registry context has assigned. Records keep their schema IDs even if `_schemas` is
 * lost, so the metadata stores these too. They are kept in a cluster-wide broker config, because every quorum
 * implementation can store those.
 */
import { percentDecoded } from '../../common/base/text/percent-decoded.ts';
import { SCHEMA_IDS_OPTION } from '../config/system-topics.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE } from './image.ts';
import { type MetadataRecord, newRecord } from './records.ts';

export interface HighestId {
  readonly context: string;
  readonly highestId: number;
}

/** Clients can create any number of contexts, and the value of an option has at most 32,767 bytes. */
const MAX_CONTEXTS = 200;
const MAX_NAME_BYTES = 128;
const DEFAULT_CONTEXT = '.';
const MAX_ID = 2 ** 31 - 1;

/** Skips malformed entries, because an operator can write the option, too. */
export function recordedSchemaIds(image: MetadataImage): Map<string, number> {
  const ids = new Map<string, number>();
  for (const entry of configsOf(image, RESOURCE_TYPE.BROKER, '').get(SCHEMA_IDS_OPTION)?.split(',') ?? []) {
    const [, name, id] = /^(.+):(\d{1,10})$/.exec(entry.trim()) ?? [];
    if (name !== undefined && Number(id) <= MAX_ID) ids.set(percentDecoded(name), Number(id));
  }
  return ids;
}

/** The `ids` that exceed the recorded ones and still fit in the config. */
export function unrecordedSchemaIds(image: MetadataImage, ids: readonly HighestId[]): HighestId[] {
  const recorded = recordedSchemaIds(image);
  return ids.filter(({ context, highestId }) => {
    if (highestId <= (recorded.get(context) ?? 0) || highestId > MAX_ID) return false;
    const hasCapacity = recorded.size < MAX_CONTEXTS && Buffer.byteLength(escaped(context)) <= MAX_NAME_BYTES;
    if (!hasCapacity && !recorded.has(context) && context !== DEFAULT_CONTEXT) return false;
    recorded.set(context, highestId);
    return true;
  });
}

/** Never lowers an ID, so a request from a former leader is harmless. */
export function schemaIdRecords(image: MetadataImage, ids: readonly HighestId[]): MetadataRecord[] {
  const raised = unrecordedSchemaIds(image, ids);
  if (raised.length === 0) return [];
  const all = recordedSchemaIds(image);
  for (const { context, highestId } of raised) all.set(context, highestId);
  const value = Array.from(all, ([context, id]) => `${escaped(context)}:${id}`).join(',');
  return [
    newRecord('config', { resourceType: RESOURCE_TYPE.BROKER, resourceName: '', name: SCHEMA_IDS_OPTION, value }),
  ];
}

function escaped(context: string): string {
  return context.replace(/[%,\s]/g, (character) => encodeURIComponent(character));
}
