/** Small objects with which commands and other clusters tell the owner of a store what to keep and what to remove. */

import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { SOLE_CLUSTER_MARKER } from '../../config/remote-log-topic.ts';
import { listObjects, type ObjectStore } from '../../object-store/object-store.ts';

/** The manifests of automatic backups name the segments that they need. */
export const SERIES_FOLDER = 'sluice-backups/';
export const ATTACHMENTS_FOLDER = 'sluice-attachments/';
export const PURGES_FOLDER = 'sluice-purges/';
/** A running restore writes a note there again and again. */
export const RESTORES_FOLDER = 'sluice-restores/';
/** It also covers the difference between the clocks of store and broker. */
const RESTORE_EXPIRY_MS = 20 * 60_000;

/** What one automatic backup needs of one tiered topic. */
export interface BackupNeed {
  readonly topicId: Uuid;
  readonly cutAt: Timestamp;
  readonly hasSegments: boolean;
  /** By partition. */
  readonly startOffsets: readonly Offset[];
}

export async function hasRunningRestore(store: ObjectStore, nowMs: Timestamp, signal: AbortSignal): Promise<boolean> {
  for await (const { modifiedMs } of listObjects(store, RESTORES_FOLDER, signal))
    if (nowMs - modifiedMs < RESTORE_EXPIRY_MS) return true;
  return false;
}

/** When a person has declared that only one cluster uses the store, by the store's clock. Older objects prove nothing. */
export async function soleSinceMs(store: ObjectStore, signal?: AbortSignal): Promise<number> {
  // A list has the time as exactly as that of the other objects.
  const { objects } = await store.list(SOLE_CLUSTER_MARKER, { signal });
  return objects.find(({ key }) => key === SOLE_CLUSTER_MARKER)?.modifiedMs ?? Number.NEGATIVE_INFINITY;
}

/** Says that another cluster has attached the topic. */
export function attachmentKey(topicId: Uuid, clusterId: string): string {
  return `${ATTACHMENTS_FOLDER}${topicId}.${clusterId.replace(/[^\w-]/g, '_')}`;
}

/** Ends the grace period of a deleted topic. If it is forced, backups and attached topics do not keep the objects either. */
export function purgeKey(topicId: Uuid, { isForced }: { readonly isForced: boolean }): string {
  return `${PURGES_FOLDER}${topicId}${isForced ? '.forced' : ''}`;
}

export function topicIdOfNote(key: string): Uuid {
  return key.split(/[/.]/)[1]!;
}
