/** The images of a node, which pulls none. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import type { Available } from '../harness/system/toolchain.ts';
import { configurePodman, copyStorage, findImageStore, IMAGE } from './image.ts';

/** Holds the namespaces of a pod. */
export const PAUSE_IMAGE = 'localhost/pause:1';

/** Writes an archive with the pause image, and the image of deploy/Dockerfile under each name. */
export async function exportImages(archive: string, names: readonly string[]): Promise<Available<string>> {
  const store = await findImageStore();
  if (store.value === undefined) return store;
  // Hard links need the file system of the cache.
  const directory = mkdtempSync(join(cacheDirectory(), 'podman-running.'));
  const script = `podman tag ${IMAGE} ${names.join(' ')}
    mkdir empty
    printf 'FROM ${IMAGE}\\nENTRYPOINT ["sleep", "infinity"]\\nCMD []\\n' | podman build --format docker -t ${PAUSE_IMAGE} -f - empty
    podman save --multi-image-archive --output '${archive}' ${PAUSE_IMAGE} ${names.join(' ')}`;
  try {
    copyStorage(store.value, directory);
    const options = { workingDirectory: directory, environment: configurePodman(directory) };
    await runSuccessfully('unshare', ['--mount', 'bash', '-ec', script], options);
  } finally {
    rmSync(directory, { recursive: true });
  }
  return { value: archive };
}
