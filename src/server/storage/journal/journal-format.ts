/**
 * The bytes of a journal file: a sequence of commits, each of which begins at a new block, so that a torn write cannot damage an earlier
 * one. A file is written many times over, and each round begins with a commit without entries, which retires those of earlier rounds.
 *
 *     commit: CRC-32C of the rest (4) | length (4) | version (4) | round: sequence (4), salt (8) | entries | zeros up to the next block
 *     entry:  length of the log's ID (2) | log's ID | segment's base offset (8) | position (4) | length (4) | batches
 */
import { SluiceError } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import type { Offset } from '../../../common/base/units.ts';
import { crc32c } from '../../../common/records/crc32c.ts';

export const BLOCK_BYTES = 4096;
export const COMMIT_HEADER_BYTES = 24;
export const MAX_COMMIT_BYTES = 2 ** 20;

const VERSION = 1;
const [LENGTH_AT, VERSION_AT, ROUND_AT] = [4, 8, 12];
const SALT_BYTES = 8;
const ENTRY_FIELD_BYTES = 18;

/** Where an entry's batches belong. */
export interface EntryPlace {
  /** `topic-partition/TOKEN`, the path of the log's token in its log directory. */
  readonly logId: string;
  readonly baseOffset: Offset;
  readonly position: number;
}

export interface StoredEntry extends EntryPlace {
  readonly batches: Buffer;
}

/** Rounds compare in the order of their sequences. The salt keeps a record from passing for a commit of a later round. */
export function newRound(sequence: number, random: Random): Buffer {
  const round = Buffer.concat([Buffer.alloc(4), random.bytes(SALT_BYTES)]);
  round.writeUInt32BE(sequence);
  return round;
}

export function entryBytes({ logId }: EntryPlace, batchBytes: number): number {
  return ENTRY_FIELD_BYTES + Buffer.byteLength(logId) + batchBytes;
}

/** Returns the position in `commit` at which the entry's batches go. */
export function writeEntryHeader(commit: Buffer, at: number, place: EntryPlace, batchBytes: number): number {
  const idBytes = commit.write(place.logId, at + 2);
  commit.writeUInt16BE(idBytes, at);
  const fields = at + 2 + idBytes;
  commit.writeDoubleBE(place.baseOffset, fields);
  commit.writeUInt32BE(place.position, fields + 8);
  return commit.writeUInt32BE(batchBytes, fields + 12);
}

/** Adds the header and the padding to the entries that end at `length`, and returns the blocks to write. */
export function finishCommit(commit: Buffer, length: number, round: Buffer): Buffer {
  commit.writeUInt32BE(length, LENGTH_AT);
  commit.writeUInt32BE(VERSION, VERSION_AT);
  round.copy(commit, ROUND_AT);
  commit.writeUInt32BE(crc32c(commit, LENGTH_AT, length));
  return commit.fill(0, length, roundUpToBlock(length)).subarray(0, roundUpToBlock(length));
}

export function roundUpToBlock(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
}

/** The commit at the start of `bytes`, without its padding. Undefined if there is none, or only one of another round. */
export function commitAt(bytes: Buffer, round: Buffer | undefined): Buffer | undefined {
  if (bytes.length < COMMIT_HEADER_BYTES || round?.equals(roundOf(bytes)) === false) return undefined;
  const length = bytes.readUInt32BE(LENGTH_AT);
  if (length < COMMIT_HEADER_BYTES || length > Math.min(bytes.length, MAX_COMMIT_BYTES)) return undefined;
  if (crc32c(bytes, LENGTH_AT, length) !== bytes.readUInt32BE(0)) return undefined;
  if (bytes.readUInt32BE(VERSION_AT) === VERSION) return bytes.subarray(0, length);
  throw new SluiceError('STORAGE_FAILED', 'the journal was written by a newer version of Sluice', {
    remedy: 'Start that version on this directory, and stop it cleanly.',
  });
}

export function roundOf(commit: Buffer): Buffer {
  return commit.subarray(ROUND_AT, COMMIT_HEADER_BYTES);
}

/** The batches are views of `commit`. */
export function* entriesOf(commit: Buffer): Generator<StoredEntry> {
  for (let at = COMMIT_HEADER_BYTES; at + ENTRY_FIELD_BYTES <= commit.length;) {
    const fields = at + 2 + commit.readUInt16BE(at);
    const from = fields + ENTRY_FIELD_BYTES - 2;
    const to = from > commit.length ? from : from + commit.readUInt32BE(fields + 12);
    if (to > commit.length) return;
    yield {
      logId: commit.toString('utf8', at + 2, fields),
      baseOffset: commit.readDoubleBE(fields),
      position: commit.readUInt32BE(fields + 8),
      batches: commit.subarray(from, to),
    };
    at = to;
  }
}
