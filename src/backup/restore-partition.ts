/** Sends the saved batches of one partition to its leader, from where an earlier attempt has stopped. */
import { SluiceError } from '../base/errors.ts';
import { type Offset, partitionName, type TopicPartition } from '../base/units.ts';
import type { Uuid } from '../base/uuid.ts';
import { brokerError } from '../client/errors.ts';
import { sluiceRestoreRecords } from '../protocol/apis/sluice-restore-records.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import * as batch from '../records/batch.ts';
import { wholeBatchBytes } from '../records/bounds.ts';
import { buildBatch } from '../records/builder.ts';
import type { ClusterJob } from './job.ts';
import type { RecordFile, SavedPartition } from './manifest.ts';
import { releaseRecordBuffer } from './record-buffers.ts';

/** The smallest `segment.bytes`. A larger batch has a request of its own. */
const REQUEST_BYTES = 2 ** 20;
/** The offsets of a request must fit into one segment. */
const MAX_OFFSETS = 2 ** 31 - 1;

export interface RestorePlan extends TopicPartition {
  readonly topicId: Uuid;
  readonly restoreId: string;
  readonly isCompacted: boolean;
  readonly saved: SavedPartition;
}

/** The batches of a file, in buffers that end with a whole batch and share no memory. Throws if they are damaged. */
export type ReadFile = (plan: RestorePlan, file: RecordFile, signal: AbortSignal) => AsyncIterable<Buffer>;

/** `onFile` gets the size of each file that is done, and how much of it was sent. Resolves with whether transactions were aborted. */
export async function restorePartition(
  job: ClusterJob,
  plan: RestorePlan,
  read: ReadFile,
  onFile: (bytes: number, sentBytes: number) => void,
): Promise<boolean> {
  const { startOffset, endOffset, files } = plan.saved;
  let restoredTo = await send(job, plan, { previousEndOffset: 0 });
  const sendAll = async (batches: Iterable<Buffer>): Promise<void> => {
    for (const records of joinBatches(batches))
      restoredTo = await send(job, plan, { previousEndOffset: restoredTo, records });
  };
  for (const file of files) {
    const isMissing = file.endOffset > restoredTo;
    if (isMissing) {
      // The markers of open transactions may be lost. A later commit of the same producer must not stand in for them.
      if (file.followsLoss && restoredTo < file.baseOffset)
        restoredTo = await send(job, plan, { previousEndOffset: restoredTo, isLast: true, startOffset: 0 });
      for await (const content of read(plan, file, job.signal)) {
        await sendAll(batchesFrom(content, restoredTo, plan));
        releaseRecordBuffer(content);
      }
    }
    onFile(file.bytes, isMissing ? file.bytes : 0);
  }
  await sendAll(emptyBatches(restoredTo, endOffset));
  return (await send(job, plan, { previousEndOffset: restoredTo, isLast: true, startOffset })) > endOffset;
}

function* batchesFrom(content: Buffer, from: Offset, plan: RestorePlan): Generator<Buffer> {
  let next = from;
  for (let at = 0, size = 0; at < content.length; at += size) {
    size = wholeBatchBytes(content, at);
    if (size <= 0)
      throw new SluiceError(
        'BACKUP_DAMAGED',
        `a file of ${partitionName(plan.topic, plan.partition)} has no batch at byte ${at}`,
      );
    if (batch.lastOffset(content, at) < from) continue;
    if (!plan.isCompacted) yield* emptyBatches(next, batch.baseOffset(content, at));
    yield content.subarray(at, at + size);
    next = batch.lastOffset(content, at) + 1;
  }
}

/** Batches without records, as compaction leaves them. Only a compacted log may have gaps, and no log can end with one. */
function* emptyBatches(from: Offset, to: Offset): Generator<Buffer> {
  for (let baseOffset = from; baseOffset < to; baseOffset += MAX_OFFSETS) {
    yield buildBatch({ baseOffset, lastOffsetDelta: Math.min(to - baseOffset, MAX_OFFSETS) - 1, records: [] });
  }
}

function* joinBatches(batches: Iterable<Buffer>): Generator<Buffer> {
  const joined: Buffer[] = [];
  let bytes = 0;
  for (const each of batches) {
    const [first] = joined;
    if (
      first &&
      (bytes + each.length > REQUEST_BYTES || batch.lastOffset(each, 0) - batch.baseOffset(first, 0) >= MAX_OFFSETS)
    ) {
      yield concat(joined.splice(0), bytes);
      bytes = 0;
    }
    joined.push(each);
    bytes += each.length;
  }
  if (joined.length > 0) yield concat(joined, bytes);
}

/** Copies only if the batches do not follow each other in memory. */
function concat(batches: readonly Buffer[], bytes: number): Buffer {
  const { buffer, byteOffset } = batches[0]!;
  let end = byteOffset;
  for (const each of batches) {
    if (each.buffer !== buffer || each.byteOffset !== end) return Buffer.concat(batches, bytes);
    end += each.length;
  }
  return Buffer.from(buffer, byteOffset, bytes);
}

/** Resolves with the end of the log. */
function send(
  { cluster, signal }: ClusterJob,
  { topic, topicId, partition, restoreId }: RestorePlan,
  part: { previousEndOffset: Offset; records?: Buffer; isLast?: boolean; startOffset?: Offset },
): Promise<Offset> {
  // The broker must respond before the client gives up the connection.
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
