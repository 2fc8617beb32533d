/**
 * The directory that holds a partition's files: its path, the topic id in `partition.metadata`, and whether created,
 * renamed and removed files are durable. A file name is durable only after a sync of the directory.
 */
import { dirname } from 'node:path';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { syncPartitionMetadata, writePartitionMetadata } from '../base/partition-metadata.ts';
import { DirectoryNames } from '../files/directory-names.ts';
import type { DirectoryPath } from '../segment/open-files.ts';

export class PartitionDirectory implements DirectoryPath {
  /** Changes if the directory is renamed; open files stay open. */
  path: string;
  readonly #fileSystem: FileSystem;
  #topicId: Uuid | undefined;
  #isMetadataDirty = false;
  readonly #parent: DirectoryNames;
  /** The change of the parent that created this directory, until it is durable. */
  #creation: number | undefined;
  /** Counters, because files can change while a sync runs. */
  #changes = 0;
  #syncedChanges = 0;

  constructor(
    options: {
      readonly path: string;
      readonly topicId: Uuid | undefined;
      readonly parent?: DirectoryNames | undefined;
    },
    fileSystem: FileSystem,
  ) {
    this.#parent = options.parent ?? new DirectoryNames(dirname(options.path), fileSystem);
    this.path = options.path;
    this.#topicId = options.topicId;
    this.#fileSystem = fileSystem;
  }

  /** Undefined if the directory has no `partition.metadata`. */
  get topicId(): Uuid | undefined {
    return this.#topicId;
  }

  setTopicId(topicId: Uuid): void {
    this.#topicId = topicId;
    writePartitionMetadata(this.path, topicId, this.#fileSystem);
    this.#isMetadataDirty = true;
    this.noteChange();
  }

  /** Call after files were created, renamed or removed. */
  noteChange(): void {
    this.#changes++;
  }

  /** Whether file names are not durable yet. */
  get hasUnsyncedNames(): boolean {
    return this.#syncedChanges < this.#changes;
  }

  get isUnsynced(): boolean {
    return this.#isMetadataDirty || this.hasUnsyncedNames;
  }

  /** After the directory was created, or an unclean shutdown: its files may be in the page cache only. */
  markUnsynced(): void {
    this.#creation = this.#parent.noteChange();
    this.#isMetadataDirty = this.#topicId !== undefined;
    this.noteChange();
  }

  async syncMetadata(): Promise<void> {
    if (!this.#isMetadataDirty) return;
    this.#isMetadataDirty = false;
    try {
      await syncPartitionMetadata(this.path, this.#fileSystem);
    } catch (error) {
      this.#isMetadataDirty = true;
      throw error;
    }
  }

  /** Makes file names durable. */
  async syncNames(): Promise<void> {
    if (!this.hasUnsyncedNames) return;
    const changes = this.#changes;
    await this.#fileSystem.syncDirectoryAsync(this.path);
    if (this.#creation !== undefined) await this.#parent.sync(this.#creation);
    this.#creation = undefined;
    this.#syncedChanges = Math.max(this.#syncedChanges, changes);
  }

  /** The whole volume was synced. */
  noteSynced(): void {
    this.#isMetadataDirty = false;
    this.#creation = undefined;
    this.#syncedChanges = this.#changes;
  }
}
