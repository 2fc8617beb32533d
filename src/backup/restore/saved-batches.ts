/** Reads the batches of a topic from its source, for the checks before a restore. */
import { SluiceError } from '../../base/errors.ts';
import { partitionName } from '../../base/units.ts';
import * as batch from '../../records/batch.ts';
import { wholeBatchBytes } from '../../records/bounds.ts';
import type { ClusterJob } from '../job.ts';
import type { RestoredTopic, Source } from './scope.ts';

/** `later`: those from after the backup. `sample`: the first ones of the oldest and the newest file of the largest partition. */
export type Extent = 'all' | 'later' | 'sample';

const SAMPLE_BATCHES = 20;

export async function* savedBatches(
  { signal }: ClusterJob,
  source: Source,
  topic: RestoredTopic,
  extent: Extent,
): AsyncGenerator<Buffer> {
  for (const { partition, file, from } of filesOf(topic, extent)) {
    let left = extent === 'sample' ? SAMPLE_BATCHES : Infinity;
    const pieces = source.read(topic, partition, file, signal);
    for await (const content of extent === 'sample' ? untilDamage(pieces) : pieces) {
      signal.throwIfAborted();
      for (let at = 0, size = 0; at < content.length && left > 0; at += size) {
        size = wholeBatchBytes(content, at);
        if (size <= 0) {
          const name = partitionName(topic.savedName, partition);
          throw new SluiceError('BACKUP_DAMAGED', `a file of ${name} has no batch at byte ${at}`);
        }
        if (batch.lastOffset(content, at) < from) continue;
        left--;
        yield content.subarray(at, at + size);
      }
      if (left < SAMPLE_BATCHES) break;
    }
  }
}

/** One bad segment must not hold back the other records. The copy reports it, or the readers of an attached topic do. */
async function* untilDamage(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  try {
    yield* pieces;
  } catch (error) {
    if (!(error instanceof SluiceError) || error.code !== 'OBJECT_DAMAGED') throw error;
  }
}

function filesOf({ partitions, backupEnds }: RestoredTopic, extent: Extent) {
  if (extent === 'later' && backupEnds === undefined) return [];
  const all = partitions.map(({ files, startOffset }, partition) => {
    const from = Math.max(startOffset, extent === 'later' ? (backupEnds![partition] ?? 0) : 0);
    return files.filter(({ endOffset }) => endOffset > from).map((file) => ({ partition, file, from }));
  });
  if (extent !== 'sample') return all.flat();
  const largest = all.reduce((most, each) => (each.length > most.length ? each : most), []);
  return largest.filter((_, at) => at === 0 || at === largest.length - 1);
}
