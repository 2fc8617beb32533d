/** Record batches of the metadata log, with any quorum changes they contain. */

import type { LeaderEpoch, Offset } from '../../../../common/base/units.ts';
import * as batch from '../../../../common/records/batch.ts';
import { matchesChecksum, wholeBatchBytes } from '../../../../common/records/bounds.ts';
import {
  ControlType,
  controlTypeOf,
  quorumControlValue,
  readQuorumControl,
} from '../../../../common/records/control.ts';
import { CorruptRecords } from '../../../../common/records/corrupt-records.ts';
import { readRecords } from '../../../../common/records/reader.ts';
import type { MetadataRecord } from '../../records.ts';
import { type BatchPosition, controlRecords } from '../metadata-batches.ts';
import type { QuorumChange } from './quorum-history.ts';
import { decodeVoters, encodeVoters } from './voters.ts';

export interface LogBatch {
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
  readonly epoch: LeaderEpoch;
  readonly bytes: Buffer;
  readonly changes: readonly QuorumChange[];
  /** The records, if this node wrote the batch itself. This avoids decoding them. */
  readonly records?: readonly MetadataRecord[];
}

/** Splits the bytes of a fetch. Ignores an incomplete batch at the end. Throws CorruptRecords. */
export function splitBatches(bytes: Buffer): LogBatch[] {
  const batches: LogBatch[] = [];
  for (let at = 0; at < bytes.length;) {
    const size = wholeBatchBytes(bytes, at);
    if (size <= 0) break;
    if (!matchesChecksum(bytes, at)) throw new CorruptRecords(`the checksum of the batch at byte ${at} is wrong`);
    batches.push(batchAt(bytes, at, size));
    at += size;
  }
  return batches;
}

function batchAt(bytes: Buffer, at: number, size: number): LogBatch {
  return {
    baseOffset: batch.baseOffset(bytes, at),
    lastOffset: batch.lastOffset(bytes, at),
    epoch: batch.leaderEpoch(bytes, at),
    bytes: bytes.subarray(at, at + size),
    changes: quorumChanges(bytes, at),
  };
}

/** The quorum changes in the batch at `at`. Throws CorruptRecords. */
export function quorumChanges(bytes: Buffer, at: number): QuorumChange[] {
  if (!batch.isControl(batch.attributes(bytes, at))) return [];
  const changes: QuorumChange[] = [];
  for (const { key, value, offset } of readRecords(bytes, at)) {
    const type = controlTypeOf(key);
    if (type === ControlType.KRAFT_VOTERS) {
      changes.push({ offset, voters: decodeVoters(readQuorumControl(type, value)) });
    } else if (type === ControlType.KRAFT_VERSION) {
      changes.push({ offset, kraftVersion: readQuorumControl(type, value).kRaftVersion });
    }
  }
  return changes;
}

export interface ControlRecord {
  readonly type: ControlType;
  readonly value: Buffer;
}

/** Encodes a quorum change as a control record. */
export function changeRecord(change: { voters: QuorumVoters } | { kraftVersion: number }): ControlRecord {
  if ('voters' in change) {
    const type = ControlType.KRAFT_VOTERS;
    return { type, value: quorumControlValue(type, encodeVoters(change.voters)) };
  }
  const type = ControlType.KRAFT_VERSION;
  return { type, value: quorumControlValue(type, { version: 0, kRaftVersion: change.kraftVersion }) };
}

type QuorumVoters = Parameters<typeof encodeVoters>[0];

/** A batch that the leader writes for the quorum itself. */
export function controlBatchOf(records: readonly ControlRecord[], position: BatchPosition): LogBatch {
  const bytes = controlRecords(records, position);
  return batchAt(bytes, 0, bytes.length);
}
