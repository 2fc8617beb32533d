/** Keeps backups in a bucket, under the same names as in a directory. */
import type { Clock } from '../base/clock.ts';
import type { Random } from '../base/random.ts';
import { isObjectNotFound, listObjects, type ObjectStore } from '../object-store/object-store.ts';
import { BucketLock } from './bucket-lock.ts';
import type { BackupStore } from './store.ts';

/** No manifest is larger, because it is parsed from one string. */
const MAX_FILE_BYTES = 512 * 1024 * 1024;

export class BucketStore implements BackupStore {
  readonly location: string;
  readonly #objects: ObjectStore;
  readonly #dependencies: { readonly clock: Clock; readonly random: Random };
  #lock: BucketLock | undefined;

  constructor(objects: ObjectStore, dependencies: { readonly clock: Clock; readonly random: Random }) {
    this.location = objects.location;
    this.#objects = objects;
    this.#dependencies = dependencies;
  }

  put(name: string, content: Uint8Array): Promise<void> {
    return this.#change((signal) => this.#objects.put(name, content, { signal }));
  }

  get(name: string): Promise<Buffer | undefined> {
    return this.#objects.get(name, MAX_FILE_BYTES).catch((error: unknown) => {
      if (!isObjectNotFound(error)) throw error;
      return undefined;
    });
  }

  async list(folder: string): Promise<Map<string, number>> {
    const sizes = new Map<string, number>();
    for await (const { key, size } of listObjects(this.#objects, `${folder}/`)) sizes.set(key, size);
    return sizes;
  }

  remove(name: string): Promise<void> {
    return this.#change((signal) => this.#objects.delete(name, signal));
  }

  async lock(): Promise<AsyncDisposable> {
    this.#lock = await BucketLock.acquire(this.#objects, this.#dependencies);
    return this.#lock;
  }

  #change(action: (signal?: AbortSignal) => Promise<void>): Promise<void> {
    return this.#lock?.whileHeld(action) ?? action();
  }
}
