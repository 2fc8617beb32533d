/** Checks the files of backups against their manifests. It needs no cluster. */
import { messageOf } from '../base/errors.ts';
import { inParallel } from '../base/scheduling/semaphore.ts';
import { type Job, MAX_PARALLEL } from './job.ts';
import { isDamage, manifestName, type RecordFile, readManifest, recordFilesOf, sha256Of } from './manifest.ts';
import type { BackupStore } from './store.ts';

export interface Verification {
  readonly files: number;
  readonly bytes: number;
  readonly problems: readonly { readonly file: string; readonly problem: string }[];
}

type Reading = Pick<Job, 'store' | 'signal' | 'onProgress'>;

/** Reads a file only once, also if several backups share it. */
export async function verifyBackups(job: Reading, ids: readonly string[]): Promise<Verification> {
  const files = new Map<string, RecordFile>();
  const problems: Verification['problems'][number][] = [];
  for (const id of ids) {
    try {
      const { topics } = await readManifest(job.store, manifestName(id));
      for (const [name, file] of recordFilesOf(topics)) files.set(name, file);
    } catch (error) {
      if (!isDamage(error)) throw error;
      problems.push({ file: manifestName(id), problem: messageOf(error.cause) });
    }
  }
  const verified = await verifyFiles(job, [...files]);
  return { ...verified, problems: [...problems, ...verified.problems] };
}

export async function verifyFiles(
  { store, signal, onProgress }: Reading,
  files: readonly (readonly [string, RecordFile])[],
): Promise<Verification> {
  const total = files.reduce((sum, [, { bytes }]) => sum + bytes, 0);
  const problems: Verification['problems'][number][] = [];
  let done = 0;
  await inParallel(files, { limit: MAX_PARALLEL, signal }, async ([name, file]) => {
    const content = await readRecordFile(store, name, file).catch(messageOf);
    if (typeof content === 'string') problems.push({ file: name, problem: content });
    done += file.bytes;
    onProgress({ step: 'verifying', done, total, bytes: done });
  });
  problems.sort((left, right) => (left.file < right.file ? -1 : 1));
  return { files: files.length, bytes: total, problems };
}

/** Returns the content, or what is wrong with it. */
export async function readRecordFile(store: BackupStore, name: string, file: RecordFile): Promise<Buffer | string> {
  const content = await store.get(name);
  if (content === undefined) return 'the file is missing';
  if (content.length !== file.bytes) return `it has ${content.length} bytes instead of ${file.bytes}`;
  return sha256Of(content) === file.sha256 ? content : 'the checksum is wrong';
}
