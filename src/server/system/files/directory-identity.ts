/** Tells a directory from a copy of its files, and from a snapshot of its volume. */
import { readFileSync, statSync } from 'node:fs';

/** Where Linux has the name of a block device that a snapshot does not share: LVM, NVMe, SCSI, virtio, RAID and loop devices. */
const VOLUME_NAMES = ['dm/uuid', 'wwid', 'device/wwid', 'serial', 'md/uuid', 'loop/backing_file'];

/** It leaves out the device's number, which can change with each mount. */
export function directoryIdentity(path: string): string {
  const { dev, ino, birthtimeNs } = statSync(path, { bigint: true });
  return `${ino}:${hasCreationTimes() ? birthtimeNs : 0}:${volumeName(dev)}`;
}

/** 0 if the file is missing, or if its file system does not know. */
export function createdAtMs(path: string): number {
  return hasCreationTimes() ? Math.floor(statSync(path, { throwIfNoEntry: false })?.birthtimeMs ?? 0) : 0;
}

/** If Linux refuses statx, Node reports the last change instead. That shows in /proc, which has no time of creation. */
function hasCreationTimes(): boolean {
  return process.platform !== 'linux' || statSync('/proc', { throwIfNoEntry: false })?.birthtimeMs === 0;
}

/** Empty on other systems, and if Linux has no name for the volume. */
function volumeName(device: bigint): string {
  if (process.platform !== 'linux') return '';
  // Linux splits the minor number around the 12 bits of the major one.
  const number = `${(device >> 8n) & 0xfffn}:${(device & 0xffn) | ((device >> 12n) & 0xfff00n)}`;
  if (number.startsWith('0:')) return mountSource(readAttribute('/proc/self/mountinfo'), number);
  const folder = `/sys/dev/block/${number}`;
  // A partition has the name of its disk.
  const disk = readAttribute(`${folder}/partition`) === '' ? folder : `${folder}/..`;
  return VOLUME_NAMES.map((name) => readAttribute(`${disk}/${name}`)).find((name) => name !== '') ?? '';
}

/** NFS and ZFS have no block device. Their source is the export or the dataset, which a clone does not share. */
export function mountSource(mountInfo: string, deviceNumber: string): string {
  const mount = mountInfo.split('\n').find((line) => line.split(' ')[2] === deviceNumber);
  return / - (?:nfs4?|zfs) (\S+)/.exec(mount ?? '')?.[1] ?? '';
}

function readAttribute(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    // Each driver has only some of them, and a container may hide all.
    return '';
  }
}
