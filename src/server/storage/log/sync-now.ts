import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import type { Segment } from '../segment/segment.ts';
import type { Uses } from './log-context.ts';
import type { LogHealth } from './log-health.ts';
import type { LogJournal } from './log-journal.ts';
import type { LogSegments } from './log-segments.ts';

export interface SyncParts extends Uses<'fileSystem' | 'partitionDirectory' | 'offsets'> {
  readonly segments: LogSegments;
  readonly health: LogHealth;
  readonly journal: LogJournal;
}

/**
 * Fsyncs on the event loop, for the rare step that cannot wait for a flush. It ignores `dirty`, which a running flush has already
 * cleared, and does not advance the recovery point. With `withNames`, it also syncs the directory and completes a cancellation of the
 * log's journal entries, unless that must wait for the flush. Throws the I/O error.
 */
export function syncNow(
  log: SyncParts,
  segments: readonly Segment[],
  { doing, withNames }: { readonly doing: string; readonly withNames: boolean },
): void {
  const { fileSystem, partitionDirectory, offsets, journal, health } = log;
  const token = withNames && !journal.cancellationMustWait ? journal.cancelledToken : undefined;
  try {
    for (const segment of token === undefined ? segments : log.segments.from(offsets.recoveryPoint))
      segment.file.use().syncNow();
    if (token !== undefined) journal.removeToken(token);
    if (withNames) fileSystem.syncDirectory(partitionDirectory.path);
    if (token !== undefined) journal.noteRemoved(token);
  } catch (error) {
    if (!isOutOfDescriptors(error)) health.fail(error, doing);
    throw error;
  }
}
