/** Sends one partition's backed-up batches to its leader, resuming where an earlier attempt stopped. */
import { brokerError } from '../../client/base/errors.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { type Offset, partitionName, type TopicPartition } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { sluiceRestoreRecords } from '../../common/protocol/apis/sluice-restore-records.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { batchesFrom, emptyBatches, joinBatches } from '../../common/records/batch-runs.ts';
import { wholeBatches } from '../../common/records/bounds.ts';
import type { ClusterAccess } from './job.ts';
import { withoutLaterProgress } from './later-progress.ts';
import type { RecordFile } from './manifest.ts';
import { releaseRecordBuffer } from './record-buffers.ts';
import type { SourcePartition } from './restore/scope.ts';

export interface RestorePlan extends TopicPartition {
  readonly topicId: Uuid;
  readonly restoreId: string;
  readonly isCompacted: boolean;
  readonly saved: SourcePartition;
}

/**
 * Yields a file's batches in buffers that end on a batch boundary and share no memory. Throws if the batches are
 * corrupt.
 */
export type ReadFile = (plan: RestorePlan, file: RecordFile, signal: AbortSignal) => AsyncIterable<Buffer>;

/**
 * `onFile` receives the size of each finished file and the number of bytes sent. Resolves to true if any transactions
 * were aborted.
 */
export async function restorePartition(
  job: ClusterAccess,
  plan: RestorePlan,
  read: ReadFile,
  onFile: (bytes: number, sentBytes: number) => void,
): Promise<boolean> {
  const { startOffset, endOffset, factsEndOffset = Infinity, files } = plan.saved;
  let restoredTo = await send(job, plan, { previousEndOffset: 0 });
  const sendAll = async (batches: Iterable<Buffer>): Promise<void> => {
    for (const records of joinBatches(batches))
      restoredTo = await send(job, plan, { previousEndOffset: restoredTo, records });
  };
  for (const file of files) {
    const isMissing = file.endOffset > restoredTo;
    if (isMissing) {
      // Abort open transactions, whose markers may be lost. A later commit by the same producer must not take their
      // place.
      if (file.followsLoss && restoredTo < file.baseOffset)
        restoredTo = await send(job, plan, { previousEndOffset: restoredTo, isLast: true, startOffset: 0 });
      for await (const content of read(plan, file, job.signal)) {
        requireWhole(content, plan);
        const batches = batchesFrom(content, restoredTo, plan.isCompacted);
        await sendAll(file.endOffset > factsEndOffset ? withoutLaterProgress(plan.saved, batches) : batches);
        releaseRecordBuffer(content);
      }
    }
    onFile(file.bytes, isMissing ? file.bytes : 0);
  }
  await sendAll(emptyBatches(restoredTo, endOffset));
  return (await send(job, plan, { previousEndOffset: restoredTo, isLast: true, startOffset })) > endOffset;
}

function requireWhole(content: Buffer, { topic, partition }: RestorePlan): void {
  const at = wholeBatches(content).length;
  if (at < content.length)
    throw new SluiceError(
      'BACKUP_DAMAGED',
      `a backup file for ${partitionName(topic, partition)} has no valid batch at byte ${at}`,
    );
}

/** Resolves to the log end offset. */
function send(
  { cluster, signal }: ClusterAccess,
  { topic, topicId, partition, restoreId }: RestorePlan,
  part: { previousEndOffset: Offset; records?: Buffer; isLast?: boolean; startOffset?: Offset },
): Promise<Offset> {
  // The broker must respond before the client times out and closes the connection.
  const timeoutMs = Math.ceil(cluster.options.connection.requestTimeoutMs / 2);
  return cluster.retrying({ signal, onFailure: () => cluster.forgetTopic(topic) }, async () => {
    // A broker may not know the new topic yet.
    const known = cluster.knownTopic(topic) ?? (await cluster.topicWithId(topicId));
    const leader = known?.partitions[partition]?.leader ?? -1;
    if (leader < 0) throw brokerError(ErrorCode.LEADER_NOT_AVAILABLE, partitionName(topic, partition));
    const connection = await cluster.connection(leader);
    const response = await connection.request(sluiceRestoreRecords, {
      topicId,
      partition,
      restoreId,
      timeoutMs,
      ...part,
    });
    if (response.errorCode === ErrorCode.NONE) return response.endOffset;
    throw brokerError(response.errorCode, partitionName(topic, partition), response.errorMessage);
  });
}
