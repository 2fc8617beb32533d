/**
 * Lets features add their own data to a backup. A part uses only protocol requests, so it works from both the CLI and a
 * broker.
 */
import type { Check } from '../../client/base/arguments.ts';
import type { ClusterJob } from './job.ts';
import type { BackupLoss } from './loss-names.ts';
import type { Manifest, SavedTopic } from './manifest.ts';
import type { RestorePart } from './restore/scope.ts';

export interface SavingJob extends ClusterJob {
  /** Reports requested data that cannot be backed up. The backup then fails unless the user accepts the loss. */
  missing(name: BackupLoss, text: string): void;
  /**
   * If present, anything without a leader reuses the last backup's data and is reported here. Otherwise, the backup
   * waits for a leader.
   */
  readonly outages?: Set<string> | undefined;
}

export interface SavedScope {
  readonly topics: readonly Omit<SavedTopic, 'partitions'>[];
  /** The previous backup. */
  readonly last: Manifest | undefined;
}

/** `Saved` must be JSON-serializable. */
export interface BackupPart<Saved = unknown> extends RestorePart {
  /** The part's key in `Manifest.parts`. */
  readonly name: string;
  readonly format: Check;
  /** Progress is saved before the log end offsets are read, and anything that records refer to is saved afterward. */
  readonly savedAt: 'before the consistency point' | 'after the consistency point';
  /** Undefined if there is nothing to save. */
  save(job: SavingJob, scope: SavedScope): Promise<Saved | undefined>;
}
