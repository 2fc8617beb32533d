/**
 * A real ext4 file system on a block device with the limits of a default cloud volume (AWS gp3). Unlike a delayed fsync call, it charges
 * for what the file system really writes. Needs root, /dev/fuse, a loop device and libfuse3-dev. The data is kept in memory.
 */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { until } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { endChild } from '../../test/harness/system/program.ts';
import { compileProgram } from './native-program.ts';

export const VOLUME = { latencyUs: 1000, iops: 3000, megabytesPerSecond: 125 } as const;
const GIBIBYTES = 12;
const STOP_TIMEOUT_MS = 5000;

export interface CloudVolume extends AsyncDisposable {
  readonly path: string;
}

const run = (command: string, ...parameters: string[]): string => execFileSync(command, parameters).toString().trim();

/** Nodes that share the volume get the IOPS and the bandwidth of one volume each. */
export async function mountCloudVolume(nodes: number): Promise<CloudVolume> {
  await using steps = new AsyncDisposableStack();
  const home = steps.adopt(makeTemporaryDirectory('sluice-volume'), (path) => rmSync(path, { recursive: true }));
  const [memory, fuse, path] = ['memory', 'fuse', 'volume'].map((name) => join(home, name)) as [string, string, string];
  for (const directory of [memory, fuse, path]) mkdirSync(directory);
  run('mount', '-t', 'tmpfs', '-o', `size=${GIBIBYTES}g`, 'tmpfs', memory);
  steps.defer(() => void run('umount', '-l', memory));
  const image = join(memory, 'image');
  writeFileSync(image, '');
  truncateSync(image, GIBIBYTES * 2 ** 30);
  run('mkfs.ext4', '-q', '-E', 'lazy_itable_init=0,lazy_journal_init=0', image);
  const limits = [VOLUME.latencyUs, nodes * VOLUME.iops, nodes * VOLUME.megabytesPerSecond].map(String);
  const program = await compileProgram('cloud-volume', ['-std=gnu23', '-lfuse3', '-lm']);
  steps.adopt(spawn(program, [image, ...limits, fuse], { stdio: 'inherit' }), (child) =>
    endChild(child, STOP_TIMEOUT_MS),
  );
  await until(() => existsSync(join(fuse, 'disk')), 'the volume is mounted');
  const device = run('losetup', '--find', '--show', '--direct-io=on', join(fuse, 'disk'));
  steps.defer(() => void run('losetup', '--detach', device));
  // A cloud volume has no volatile cache. The setting outlives the device.
  const cache = `/sys/block/${basename(device)}/queue/write_cache`;
  writeFileSync(cache, 'write through');
  steps.defer(() => writeFileSync(cache, 'write back'));
  run('mount', device, path);
  steps.defer(() => void run('umount', path));
  const mounted = steps.move();
  return { path, [Symbol.asyncDispose]: () => mounted.disposeAsync() };
}
