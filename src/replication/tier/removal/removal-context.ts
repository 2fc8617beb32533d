/** What the tasks that remove objects share. */
import type { Clock } from '../../../base/clock.ts';
import type { Logger } from '../../../base/logger.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { BrokerConfig } from '../../../config/broker-config.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { ObjectStore } from '../../../object-store/object-store.ts';
import { type RemoteSegment, RemoteSegmentState } from '../../../storage/remote/remote-segment.ts';
import type { Catalog, PartitionCatalog } from '../metadata/catalog.ts';
import type { TierCounters } from '../tier-figures.ts';
import type { ControllerChecks } from './controller-checks.ts';

export interface RemovalContext {
  readonly store: ObjectStore;
  readonly catalog: Catalog;
  readonly controller: ControllerChecks;
  readonly counters: TierCounters;
  readonly runningCopies: ReadonlySet<Uuid>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: () => BrokerConfig;
  readonly image: () => MetadataImage;
  /** Fires when the broker stops. */
  readonly signal: AbortSignal;
}

/** The most segments that a partition removes in one round, so that the others get their turn. */
export const MAX_SEGMENTS_PER_ROUND = 1000;

export function firstOf<T>(items: Iterable<T>, count: number): T[] {
  const first: T[] = [];
  for (const item of items) if (first.push(item) === count) break;
  return first;
}

/** Readers stop using the segment before `deleteObjects` runs. After a failure, the catalog still names it for the next try. */
export async function removeSegment(
  { counters }: RemovalContext,
  catalog: PartitionCatalog,
  segment: RemoteSegment,
  { deleteObjects, signal }: { deleteObjects?: () => Promise<void>; readonly signal: AbortSignal },
): Promise<void> {
  const { COPY_SEGMENT_STARTED, DELETE_SEGMENT_STARTED, DELETE_SEGMENT_FINISHED } = RemoteSegmentState;
  signal.throwIfAborted();
  if (segment.state !== COPY_SEGMENT_STARTED) await catalog.update(segment, DELETE_SEGMENT_STARTED, signal);
  else if (!(await catalog.abandon(segment, signal))) return;
  await deleteObjects?.();
  await catalog.update(segment, DELETE_SEGMENT_FINISHED, signal);
  counters.succeeded('delete', segment.sizeBytes);
}
