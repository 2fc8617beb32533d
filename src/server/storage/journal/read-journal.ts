/** Reads the journal that a crash has left in a log directory. */
import type { FileHandle, FileSystem } from '../../../common/base/files/file-system.ts';
import { CLEAN_SHUTDOWN_FILE } from '../base/clean-shutdown.ts';
import { JOURNAL_FILES } from '../base/log-files.ts';
import {
  BLOCK_BYTES,
  commitAt,
  entriesOf,
  MAX_COMMIT_BYTES,
  roundOf,
  roundUpToBlock,
  type StoredEntry,
} from './journal-format.ts';

/** The entries of consecutive commits. Their batches are valid until the next chunk is read. */
export interface JournalChunk {
  readonly path: string;
  readonly entries: readonly StoredEntry[];
  /** Where commits are unreadable although later ones are intact. A crash damages only the last one. */
  readonly damagedAt: readonly number[];
}

const WINDOW_BYTES = 8 * MAX_COMMIT_BYTES;
/** How far the search for another commit goes. Damage to two adjacent commits of the largest size stays within that. */
const MAX_GAP_BYTES = 2 * MAX_COMMIT_BYTES;

/** Yields the entries in the order in which they were written. Throws the I/O error. */
export function* readJournal(directory: string, fileSystem: FileSystem): Generator<JournalChunk> {
  using files = new DisposableStack();
  const rounds = journalPaths(directory, fileSystem).flatMap((path) => {
    const file = files.adopt(fileSystem.openReadOnly(path), (each) => each.close());
    const round = currentRound(file);
    return round === undefined ? [] : [{ file, round }];
  });
  for (const { file, round } of rounds.sort((left, right) => left.round.compare(right.round)))
    yield* readRound(file, round);
}

export function journalPaths(directory: string, fileSystem: FileSystem): string[] {
  return JOURNAL_FILES.map((name) => `${directory}/${name}`).filter((path) => fileSystem.exists(path));
}

/** The partitions to which the next startup will write records from the journal. Throws the I/O error. */
export function partitionsToReplay(directory: string, fileSystem: FileSystem): Set<string> {
  const isOutdated = fileSystem.exists(`${directory}/${CLEAN_SHUTDOWN_FILE}`);
  return isOutdated ? new Set() : partitionsWithEntries(directory, fileSystem);
}

/** Ignores the entries that were cancelled, and those of deleted logs. Throws the I/O error. */
export function partitionsWithEntries(directory: string, fileSystem: FileSystem): Set<string> {
  const logIds = new Set<string>();
  for (const { entries } of readJournal(directory, fileSystem)) for (const { logId } of entries) logIds.add(logId);
  const applicable = logIds.values().filter((logId) => fileSystem.exists(`${directory}/${logId}`));
  return new Set(applicable.map((logId) => logId.slice(0, logId.indexOf('/'))));
}

/** If the first block is damaged or torn, the next commit tells the round. Replaying a round that was being retired is harmless. */
function currentRound(file: FileHandle): Buffer | undefined {
  const head = Buffer.allocUnsafe(Math.min(file.size(), BLOCK_BYTES + MAX_COMMIT_BYTES));
  const bytes = head.subarray(0, file.readSync(head, 0));
  const first = commitAt(bytes, undefined) ?? commitAt(bytes.subarray(BLOCK_BYTES), undefined);
  return first && Buffer.from(roundOf(first));
}

function* readRound(file: FileHandle, round: Buffer): Generator<JournalChunk> {
  const size = file.size();
  const window = Buffer.allocUnsafe(Math.min(size, WINDOW_BYTES));
  let lastCommitEnd = BLOCK_BYTES;
  let position = BLOCK_BYTES;
  const hasMore = (): boolean => position < size && position - lastCommitEnd <= MAX_GAP_BYTES;
  while (hasMore()) {
    const from = position;
    const bytes = window.subarray(0, file.readSync(window, from));
    // A commit that begins later may not be in the window in full.
    const limit = from + window.length < size ? from + window.length - MAX_COMMIT_BYTES : size;
    const chunk = { path: file.path, entries: [] as StoredEntry[], damagedAt: [] as number[] };
    while (hasMore() && position <= limit) {
      const commit = commitAt(bytes.subarray(position - from), round);
      if (commit !== undefined && position > lastCommitEnd) chunk.damagedAt.push(lastCommitEnd);
      position += roundUpToBlock(commit?.length ?? 1);
      if (commit === undefined) continue;
      lastCommitEnd = position;
      for (const entry of entriesOf(commit)) chunk.entries.push(entry);
    }
    yield chunk;
  }
}
