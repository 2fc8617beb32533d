/** A real file system in an image file, whose power a test can cut. Needs root, and xfsprogs for both file systems. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import { isRealRoot } from '../system/sandbox.ts';
import { type SmallDisk, smallDiskAt } from './small-disk.ts';

export const FILE_SYSTEMS = ['ext4', 'xfs'] as const;
export const SKIP_LOOP_DISKS: string | false = !isRealRoot() && 'a loop file system needs Linux and root';

export interface LoopDisk extends SmallDisk {
  /** Stops all I/O without flushing the journal or the page cache. */
  cutPower(): void;
  /** Mounts the image again, which replays the journal. No process may use the disk. */
  restorePower(): void;
}

export interface LoopDiskOptions {
  readonly fileSystem: (typeof FILE_SYSTEMS)[number];
  readonly image: string;
  /** The image is sparse. XFS needs at least 300 MiB. */
  readonly bytes: number;
}

export function mountLoopDisk(directory: string, { fileSystem, image, bytes }: LoopDiskOptions): LoopDisk {
  const mount = () => execFileSync('mount', ['-o', 'loop', image, directory]);
  writeFileSync(image, '');
  truncateSync(image, bytes);
  // Small ext4 images would get 1 KiB blocks, unlike real disks.
  execFileSync(`mkfs.${fileSystem}`, [
    '-q',
    ...(fileSystem === 'ext4' ? ['-b', '4096', '-E', 'lazy_journal_init=0,lazy_itable_init=0,nodiscard'] : []),
    image,
  ]);
  mkdirSync(directory, { recursive: true });
  mount();
  return Object.assign(smallDiskAt(directory), {
    cutPower: () => void execFileSync('xfs_io', ['-x', '-c', 'shutdown', directory]),
    restorePower: () => {
      execFileSync('umount', [directory]);
      mount();
    },
  });
}
