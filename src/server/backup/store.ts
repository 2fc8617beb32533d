/** Where backups are kept. Names are paths with `/`, and a file is written and read as a whole, as in a bucket. */
import type { ObjectStore } from '../object-store/object-store.ts';

export interface BackupStore {
  /** For messages. */
  readonly location: string;
  /** Only for automatic backups: the store with the segments that they refer to. */
  readonly tier?: ObjectStore | undefined;
  /** Creates or replaces a file, atomically and durably. */
  put(name: string, content: Uint8Array): Promise<void>;
  /** Undefined if there is no such file. With `memory`, it reads into that, and no more than fits. */
  get(name: string, memory?: Buffer): Promise<Buffer | undefined>;
  /** The sizes of all files in a folder and below it, by name. */
  list(folder: string): Promise<Map<string, number>>;
  /** Does nothing if the file is absent. */
  remove(name: string): Promise<void>;
  /** Excludes other writers until the result is disposed of. Readers need no lock. */
  lock(): Promise<Disposable | AsyncDisposable>;
}
