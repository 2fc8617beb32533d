/** What an operator does to the directories of a simulated disk: unmounts, mounts and copies them. All are in its root. */
import {
  SimulatedDirectory,
  type SimulatedNode,
} from '../../src/server/system/files/simulated-directory.test-support.ts';
import type { SimulatedDisk } from '../../src/server/system/files/simulated-disk.test-support.ts';
import { SimulatedFile } from '../../src/server/system/files/simulated-file.test-support.ts';

/** Puts `content` at the path, or nothing if it is undefined. Returns what was there. No process may use the disk. */
export function replaceDirectory(
  disk: SimulatedDisk,
  path: string,
  content: SimulatedNode | undefined,
): SimulatedNode | undefined {
  disk.settleAll();
  const root = disk.find('/') as SimulatedDirectory;
  const former = disk.find(path);
  for (const names of [root.entries, root.durable]) {
    if (content === undefined) names.delete(path.slice(1));
    else names.set(path.slice(1), content);
  }
  return former;
}

/** Returns a function that exchanges what is at the path and `content`. Each further call exchanges them again. */
export function directorySwap(disk: SimulatedDisk, path: string, content: SimulatedNode | undefined): () => void {
  let other = content;
  return () => {
    other = replaceDirectory(disk, path, other);
  };
}

/** Copies a directory at one instant, like a snapshot of its volume. */
export function copyDirectory(disk: SimulatedDisk, path: string): SimulatedNode | undefined {
  const node = disk.find(path);
  return node === undefined ? undefined : copyOf(node);
}

function copyOf(node: SimulatedNode): SimulatedNode {
  if (node instanceof SimulatedFile) return new SimulatedFile(node.modifiedMs, Buffer.from(node.content()));
  const copy = new SimulatedDirectory();
  for (const [name, entry] of node.entries) copy.entries.set(name, copyOf(entry));
  for (const [name, entry] of copy.entries) copy.durable.set(name, entry);
  return copy;
}

/** The paths of all directories that these properties name. The first one has the metadata log. */
export function directoriesIn(properties: Readonly<Record<string, string>>): string[] {
  const { 'metadata.log.dir': metadata, 'log.dirs': logs = '' } = properties;
  return [...(metadata === undefined ? [] : [metadata]), ...logs.split(',')];
}
