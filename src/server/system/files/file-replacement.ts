/** New content for an existing file, which keeps its old content until `commit`. */
import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { access, type FileHandle, open, realpath, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

const PERMISSION_BITS = 0o777;

export class FileReplacement {
  readonly handle: FileHandle;
  readonly #target: string;
  readonly #temporary: string;

  private constructor(handle: FileHandle, target: string, temporary: string) {
    this.handle = handle;
    this.#target = target;
    this.#temporary = temporary;
  }

  /** Follows symbolic links. Rejects with the system's error, like the other methods. */
  static async open(path: string): Promise<FileReplacement> {
    const target = await realpath(path);
    const directory = await access(dirname(target), constants.W_OK).then(() => dirname(target), tmpdir);
    const temporary = join(directory, `.sluice-${randomUUID()}.tmp`);
    return new FileReplacement(await open(temporary, 'wx+', 0o600), target, temporary);
  }

  async commit(): Promise<void> {
    await this.handle.sync();
    if (!(await this.#rename())) await writeFile(this.#target, this.handle.createReadStream({ start: 0 }));
    await this.close();
  }

  /**
   * Returns false if the file can only be overwritten in place, which is not atomic: it has other hard links or another owner, is
   * mounted into a container, or is in a read-only directory. An empty file is overwritten too, because it is usually a temporary
   * file or redirected output, whose creator still has it open and would not see a new one.
   */
  async #rename(): Promise<boolean> {
    try {
      const { nlink, size, uid, gid, mode } = await stat(this.#target);
      if (nlink > 1 || size === 0) return false;
      await this.handle.chown(uid, gid);
      await this.handle.chmod(mode & PERMISSION_BITS);
      await rename(this.#temporary, this.#target);
      return true;
    } catch {
      return false;
    }
  }

  /** Discards the new content, unless it was committed. */
  async close(): Promise<void> {
    await this.handle.close();
    await rm(this.#temporary, { force: true });
  }
}
