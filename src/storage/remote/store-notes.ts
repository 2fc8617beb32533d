/** Small objects with which commands and other clusters tell the owner of a store what to keep and what to remove. */
import type { Uuid } from '../../base/uuid.ts';

/** The manifests of automatic backups name the segments that they need. */
export const SERIES_FOLDER = 'sluice-backups/';
export const ATTACHMENTS_FOLDER = 'sluice-attachments/';
export const PURGES_FOLDER = 'sluice-purges/';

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
