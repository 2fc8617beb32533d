import type { StatsFs } from 'node:fs';

/**
 * Converts the block counts of `statfs` to bytes. They are in units of `frsize`, whereas `bsize` is the preferred transfer
 * size. The two differ on Docker Desktop's bind mounts: 4 KiB and 1 MiB (nodejs/node#62277).
 */
export function volumeSize({ blocks, bavail, frsize, bsize }: StatsFs): { totalBytes: number; usableBytes: number } {
  const blockBytes = frsize || bsize;
  return { totalBytes: blocks * blockBytes, usableBytes: bavail * blockBytes };
}
