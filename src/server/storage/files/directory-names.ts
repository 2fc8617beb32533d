import type { FileSystem } from '../../../common/base/files/file-system.ts';

/** Makes the names in a log directory durable. Logs that were created together share one fsync of it. */
export class DirectoryNames {
  readonly #path: string;
  readonly #fileSystem: FileSystem;
  #changes = 0;
  #syncedChanges = 0;
  #running: Promise<void> | undefined;

  constructor(path: string, fileSystem: FileSystem) {
    this.#path = path;
    this.#fileSystem = fileSystem;
  }

  /** Call after a file or directory was created, renamed or removed. Returns the argument for `sync`. */
  noteChange(): number {
    return ++this.#changes;
  }

  /** Resolves when that change is durable, or by default all changes until now. Rejects with the I/O error. */
  async sync(change = this.noteChange()): Promise<void> {
    while (this.#syncedChanges < change) {
      this.#running ??= this.#syncAll().finally(() => {
        this.#running = undefined;
      });
      await this.#running;
    }
  }

  async #syncAll(): Promise<void> {
    const changes = this.#changes;
    await this.#fileSystem.syncDirectoryAsync(this.#path);
    this.#syncedChanges = changes;
  }
}
