/**
 * Records each cutover in the log directories. Without this record, restoring metadata from a backup would make a
 * promoted mirror follow its source again.
 */
import { messageOf } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { isIrrevocable, type MirrorDefinition } from '../../config/mirrors.ts';

interface Dependencies {
  readonly directories: () => readonly string[];
  readonly fileSystem: FileSystem;
  readonly logger: Logger;
}

const FILE = 'sluice-mirror-switches';
/** Each line holds a mirror ID, the ID of its last cutover, and a revision that includes that cutover. */
const LINE = /^([\w-]{1,64}) ([\w-]{1,64}) (\d{1,9})$/gm;
/** Includes deleted mirrors. */
const MAX_NOTES = 256;

export class CutoverNotes {
  /** The revisions recorded before startup, keyed by mirror ID. */
  readonly atStart: ReadonlyMap<string, number>;
  readonly #dependencies: Dependencies;
  readonly #notes = new Map<string, { readonly switchId: string; readonly revision: number }>();

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
    const { fileSystem } = dependencies;
    this.#forEachFile((path) => {
      if (!fileSystem.exists(path)) return;
      for (const [, id, switchId, revision] of fileSystem.readFile(path).toString().matchAll(LINE))
        this.#add(id!, switchId!, Number(revision));
    });
    this.atStart = new Map([...this.#notes].map(([id, { revision }]) => [id, revision]));
  }

  note({ id, revision, switch: change }: MirrorDefinition): void {
    if (!isIrrevocable(change) || !this.#add(id, change!.id, revision)) return;
    const lines = [...this.#notes].map(([mirrorId, note]) => `${mirrorId} ${note.switchId} ${note.revision}\n`);
    this.#forEachFile((path) => this.#dependencies.fileSystem.replaceFile(path, Buffer.from(lines.join(''))));
  }

  #add(id: string, switchId: string, revision: number): boolean {
    const known = this.#notes.get(id);
    if (known !== undefined && (known.switchId === switchId || known.revision >= revision)) return false;
    this.#notes.set(id, { switchId, revision });
    if (this.#notes.size > MAX_NOTES) this.#notes.delete(this.#notes.keys().next().value!);
    return true;
  }

  /** Errors are only logged, because a full disk must not prevent a failover. */
  #forEachFile(work: (path: string) => void): void {
    const { directories, logger } = this.#dependencies;
    for (const path of directories().map((directory) => `${directory}/${FILE}`)) {
      try {
        work(path);
      } catch (error) {
        logger.warn('Cannot access the file that records mirror promotions and failovers', {
          path,
          reason: messageOf(error),
        });
      }
    }
  }
}
