/**
 * The data loss codes of backups and restores. Scripts pass these to `--accept`, so they must never change.
 * docs/guides/backup.md explains them.
 */

export const BACKUP_LOSSES = [
  'hidden-topics',
  'hidden-settings',
  'hidden-users',
  'hidden-queue-progress',
  'inconsistent-cut',
] as const;

export const RESTORE_LOSSES = [
  'incomplete-backup',
  'unknown-part',
  'expired-records',
  'missing-segments',
  'diverged-tier',
  'later-transactions',
  'torn-transactions',
  'unsaved-records',
  'unordered-timestamps',
  'compacted-keys',
  'offsets-beyond-end',
  'offsets-of-other-records',
  'skipped-offsets',
  'unsaved-queue-progress',
  'refused-queue-progress',
  'newer-job-progress',
  'unsaved-schemas',
  'no-registry',
  'unknown-topic-configs',
  'refused-configs',
] as const;

export type BackupLoss = (typeof BACKUP_LOSSES)[number];
export type RestoreLoss = (typeof RESTORE_LOSSES)[number];
