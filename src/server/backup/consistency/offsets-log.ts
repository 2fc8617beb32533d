/**
 * Reads `__consumer_offsets` to find the offsets that transactions commit during a consistency point. No API exposes
 * this.
 */

import { listTopics } from '../../../client/admin/topics.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { offsetFields } from '../../../common/base/exact-values.ts';
import type { Offset, ProducerId } from '../../../common/base/units.ts';
import { OFFSETS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { decodeWhole } from '../../../common/protocol/codec.ts';
import { offsetCommitKey, offsetCommitValue } from '../../../common/protocol/state/group-records.ts';
import * as batch from '../../../common/records/batch.ts';
import { wholeBatchBytes } from '../../../common/records/bounds.ts';
import { readRecords } from '../../../common/records/reader.ts';
import type { TopicIdPartition } from '../../storage/remote-objects.ts';
import { type ClusterJob, nameOf } from '../job.ts';
import { FETCH_BYTES, fetchBatches } from '../leader-log.ts';
import type { SavedGroup, SavedOffset } from '../manifest.ts';
import type { Ends } from './commit-sorter.ts';
import { type Commit, CommitFinder } from './commits.ts';
import { offsetsAt } from './marker-wait.ts';

/** `offset` is the last stable offset, and `end` the high watermark. */
export type OffsetsPartition = TopicIdPartition & { readonly offset: Offset; readonly end: Offset };
type GroupOffset = SavedOffset & { readonly group: string };
export type OffsetsCommit = Commit & { readonly name: string; readonly offsets: readonly GroupOffset[] };

/** Limits the scan, because a hanging transaction keeps the last stable offset far behind. */
const MAX_BYTES = 256 * 2 ** 20;
const OFFSET_COMMIT_TYPE = 1;

/** Must be called before the groups are read. Empty if the user is not authorized to describe the topic. */
export async function findOffsetsPartitions(job: ClusterJob): Promise<OffsetsPartition[]> {
  const found = (await listTopics(job.cluster, { signal: job.signal })).find(({ name }) => name === OFFSETS_TOPIC);
  const led = (found?.partitions ?? [])
    .filter(({ leader }) => leader >= 0)
    .map(({ partition }) => ({ topic: OFFSETS_TOPIC, topicId: found!.id, partition }));
  const [stable, ends] = [await offsetsAt(job, led, 'latest', 'read_committed'), await offsetsAt(job, led, 'latest')];
  return led.map((each, at) => ({ ...each, offset: stable[at]!.offset, end: ends[at]!.offset }));
}

/** Resolves to undefined if the commits cannot be read, or if some have been compacted. */
export async function readOffsetsCommits(
  job: ClusterJob,
  partitions: readonly OffsetsPartition[],
  ends: Ends,
): Promise<OffsetsCommit[] | undefined> {
  const commits: OffsetsCommit[] = [];
  let bytes = 0;
  for (const partition of partitions) {
    const name = nameOf(partition);
    const log = { ...partition, endOffset: ends.get(name)!.offset };
    const [finder, open] = [new CommitFinder(), new Map<ProducerId, GroupOffset[]>()];
    for (let fetchOffset = log.offset; fetchOffset < log.endOffset;) {
      const response = await fetchBatches(job, log, { fetchOffset, maxBytes: FETCH_BYTES }).catch(
        recoverWith(undefined, 'TOPIC_AUTHORIZATION_FAILED'),
      );
      const records = response?.records;
      if (!records || wholeBatchBytes(records, 0) <= 0 || bytes > MAX_BYTES) return undefined;
      bytes += records.length;
      for (
        let at = 0;
        fetchOffset < log.endOffset && wholeBatchBytes(records, at) > 0;
        at += wholeBatchBytes(records, at)
      ) {
        // A commit from after the consistency point may have replaced one from before it.
        if (batch.showsCompaction(records, at, fetchOffset)) return undefined;
        fetchOffset = batch.lastOffset(records, at) + 1;
        const [bits, producerId] = [batch.attributes(records, at), batch.producerId(records, at)];
        if (!batch.isTransactional(bits)) continue;
        const [commit, offsets] = [finder.next(records, at), open.getOrInsert(producerId, [])];
        if (commit !== undefined && commit.offset >= log.end) commits.push({ ...commit, name, offsets });
        if (batch.isControl(bits)) open.delete(producerId);
        else for (const offset of offsetsIn(records, at)) offsets.push(offset);
      }
    }
  }
  return partitions.length === 0 ? undefined : commits;
}

export function withCommittedOffsets(groups: readonly SavedGroup[], commits: readonly OffsetsCommit[]): SavedGroup[] {
  const byId = new Map(groups.map(({ id, offsets }) => [id, new Map(offsets.map((each) => [nameOf(each), each]))]));
  for (const { group, ...offset } of commits.flatMap(({ offsets }) => offsets))
    byId.getOrInsertComputed(group, () => new Map()).set(nameOf(offset), offset);
  return Array.from(byId, ([id, offsets]) => ({
    id,
    offsets: [...offsets.values()].filter(({ offset }) => offset >= 0),
  }));
}

function* offsetsIn(records: Buffer, at: number): Generator<GroupOffset> {
  for (const { key, value } of readRecords(records, at, { maxUncompressedBytes: MAX_BYTES })) {
    if (key?.readInt16BE(0) !== OFFSET_COMMIT_TYPE || value === null) continue;
    const { group, topic, partition } = decodeWhole(offsetCommitKey, 0, key.subarray(2));
    const { offset, metadata } = decodeWhole(offsetCommitValue, value.readInt16BE(0), value.subarray(2));
    yield { group, topic, partition, ...offsetFields(offset), metadata };
  }
}
