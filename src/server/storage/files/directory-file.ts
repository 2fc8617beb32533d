/** An open file of `DirectoryFiles`. */

import type { FileHandle } from '../../../common/base/files/file-system.ts';
import type { Edit, HandleCall } from '../../system/file-threads/file-call.ts';
import { readAhead } from '../../system/files/read-ahead.ts';
import type { BackgroundCalls } from './background-calls.ts';
import type { Change } from './change-queue.ts';
import type { KnownFile, KnownFiles } from './known-files.ts';

export interface FileOwner {
  readonly usesThreads: boolean;
  readonly known: KnownFiles;
  readonly background: BackgroundCalls;
  change(change: Change): void;
}

export class DirectoryFile implements FileHandle {
  readonly path: string;
  readonly known: KnownFile;
  /** Undefined while the creation of the file is pending. */
  direct: FileHandle | undefined;
  readonly #owner: FileOwner;
  readonly #isReadOnly: boolean;
  #pendingCalls = 0;

  constructor(path: string, direct: FileHandle | undefined, owner: FileOwner, { isReadOnly = false } = {}) {
    this.#isReadOnly = isReadOnly;
    this.path = path;
    this.direct = direct;
    this.#owner = owner;
    this.known = owner.known.use(path);
    if (direct === undefined) this.known.unopened.add(this);
  }

  /** The underlying handle, or undefined while writes to the file are pending. */
  #current(): FileHandle | undefined {
    return this.known.edits.length === 0 ? this.direct : undefined;
  }

  get fd(): number {
    return this.#current()?.fd ?? -1;
  }

  size(): number {
    return this.known.sizeAfterEdits(this.direct?.size() ?? 0);
  }

  readSync(target: Uint8Array, position: number): number {
    return this.#current()?.readSync(target, position) ?? this.known.readAfterEdits(this.direct, target, position);
  }

  read(target: Uint8Array, position: number): Promise<number> {
    return this.#owner.usesThreads ? this.#readInThread(target, position) : this.direct!.read(target, position);
  }

  async #readInThread(target: Uint8Array, position: number): Promise<number> {
    const file = this.#current();
    if (file === undefined) return this.readSync(target, position);
    const call = { kind: 'read', file, position, length: target.length } as const;
    const bytes = (await this.#owner.background.run('read', undefined, () => call)) as Uint8Array;
    target.set(bytes);
    return bytes.length;
  }

  async readAhead(position: number, length: number): Promise<void> {
    const file = this.#current();
    if (file === undefined) return;
    if (!this.#owner.usesThreads) await readAhead(file, position, length);
    else await this.#owner.background.run('read', undefined, () => ({ kind: 'readAhead', file, position, length }));
  }

  writeSync(buffers: readonly Uint8Array[], position: number): void {
    if (this.#owner.usesThreads) this.#edit({ kind: 'write', bytes: Buffer.concat(buffers), position });
    else this.direct!.writeSync(buffers, position);
  }

  truncateSync(length: number): void {
    if (this.#owner.usesThreads) this.#edit({ kind: 'truncate', length });
    else this.direct!.truncateSync(length);
  }

  #edit(edit: Edit): void {
    this.known.edits.push(edit);
    this.#change(edit, () => this.known.edits.shift());
  }

  #change(call: HandleCall, onEnd?: () => void): void {
    this.#pendingCalls++;
    this.#owner.change({
      call,
      file: () => this.direct,
      paths: call.kind === 'close' ? [] : [this.known.path],
      closeEarly: call.kind === 'close' ? () => this.#closeEarly() : undefined,
      onEnd: () => {
        this.#pendingCalls--;
        onEnd?.();
      },
    });
  }

  #closeEarly(): void {
    if (this.#pendingCalls > 1) return;
    const { direct } = this;
    this.direct = undefined;
    direct?.close();
  }

  sync(): Promise<void> {
    if (!this.#owner.usesThreads) return this.direct!.sync();
    return this.#owner.background.run('sync', this.known.path, () => {
      if (this.direct !== undefined) return { kind: 'sync', file: this.direct };
      throw Object.assign(new Error(`ENOENT: removed before it was created, '${this.path}'`), { code: 'ENOENT' });
    }) as Promise<void>;
  }

  syncNow(): void {
    if (this.#owner.usesThreads) this.#change({ kind: 'sync' });
    else this.direct!.syncNow();
  }

  /** A close can also write to disk: it frees preallocated blocks, or all blocks of an unlinked file. */
  close(): void {
    const { direct, known } = this;
    const { usesThreads, background } = this.#owner;
    const release = (): void => this.#owner.known.release(known);
    // Only the last close of a file does I/O, and `requireDescriptors` must release its descriptors immediately.
    const isDeferred = usesThreads && !(this.#isReadOnly && known.users > 1 && known.edits.length === 0);
    if (this.#pendingCalls > 0 || (isDeferred && direct !== undefined && !known.isRemoved)) {
      this.#change({ kind: 'close' }, release);
      return;
    }
    release();
    if (direct === undefined) known.unopened.delete(this);
    else if (isDeferred) background.closeRemoved({ kind: 'close', file: direct });
    else direct.close();
  }
}
