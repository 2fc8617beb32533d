/**
 * Converts the block counts of `statfs` to bytes. They are in units of `frsize`, whereas `bsize` is the preferred transfer
 * size. The two differ on Docker Desktop's bind mounts: 4 KiB and 1 MiB (nodejs/node#62277).
 */
import type { StatsFs } from 'node:fs';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';

type Statistics = Pick<StatsFs, 'type' | 'bsize' | 'blocks' | 'bavail'> & { readonly frsize?: number };

/** Local file systems have blocks of at most this size, and report it in both fields. */
const USUAL_BLOCK_BYTES = 4096;
const STAT_TIMEOUT_MS = 2000;
const MAX_KNOWN_FILE_SYSTEMS = 64;
/** By file system type and `bsize`, because callers pass the directories of many partitions. */
const knownBlockBytes = new BoundedMap<string, number>(MAX_KNOWN_FILE_SYSTEMS);

/** `statistics` is the result of `statfs` for `path`. */
export function volumeSize(path: string, statistics: Statistics): { totalBytes: number; usableBytes: number } {
  const blockBytes = blockBytesOf(path, statistics);
  return { totalBytes: statistics.blocks * blockBytes, usableBytes: statistics.bavail * blockBytes };
}

function blockBytesOf(path: string, { type, bsize, frsize }: Statistics): number {
  if (frsize) return frsize;
  if (process.platform !== 'linux' || bsize <= USUAL_BLOCK_BYTES) return bsize;
  return knownBlockBytes.getOrInsertComputed(`${type} ${bsize}`, () => askStat(path) || bsize);
}

/** Older Node releases do not expose `frsize`. Returns 0 or NaN if the `stat` of coreutils or BusyBox is missing. */
function askStat(path: string): number {
  const { spawnSync } = process.getBuiltinModule('node:child_process');
  return Number(
    spawnSync('stat', ['-f', '-c', '%S', '--', path], { encoding: 'utf8', timeout: STAT_TIMEOUT_MS }).stdout,
  );
}
