/** `sluice backup create` and `sluice backup restore` */
import { createBackup } from '../../../backup/create.ts';
import type { ClusterJob, Job } from '../../../backup/job.ts';
import { type Manifest, manifestName, readManifest, requireBackupIds } from '../../../backup/manifest.ts';
import { openBackupStore } from '../../../backup/open-backup-store.ts';
import { restoreBackup } from '../../../backup/restore.ts';
import type { BackupStore } from '../../../backup/store.ts';
import { SluiceError } from '../../../base/errors.ts';
import { RESTORE_ID_CONFIG } from '../../../config/topic-policy.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { invalidArgument, keyAndValue, wholeNumber } from '../../input/arguments.ts';
import { DRY_RUN_MESSAGE, printJson, printMessage, printRows } from '../../output/output.ts';
import { formatBytes } from '../../output/progress.ts';
import { onStopSignal } from '../../stop-signals.ts';
import { BackupDisplay, SUMMARY_COLUMNS, summaryOf } from './display.ts';

interface CreateCommandOptions extends ClientOptions {
  readonly topic: readonly string[];
  readonly exclude: readonly string[];
  readonly allowIncomplete: boolean;
  readonly full: boolean;
  readonly verify: boolean;
}

export interface RestoreFlags {
  readonly topic: readonly string[];
  readonly replicationFactor?: string;
  readonly config: readonly string[];
  readonly reset: readonly string[];
  readonly skipExisting: boolean;
  readonly allowExpired: boolean;
  readonly dryRun: boolean;
}

interface RestoreCommandOptions extends ClientOptions, RestoreFlags {
  readonly backup?: string;
  readonly groups: boolean;
  readonly acls: boolean;
  readonly settings?: boolean;
}

export function create(directory: string, options: CreateCommandOptions): Promise<void> {
  return transfer(openBackupStore(directory), options, (job) =>
    createBackup(job, { ...options, topics: options.topic }),
  );
}

export async function restore(directory: string, options: RestoreCommandOptions): Promise<void> {
  const parsed = restoreOptionsOf(options);
  const store = openBackupStore(directory);
  const backup = await readManifest(store, manifestName((await requireBackupIds(store, options.backup)).at(-1)!));
  await transfer(store, options, (job) => {
    for (const text of backup.notes) job.note(`From the backup: ${text}`);
    return restoreBackup(job, backup, parsed);
  });
  if (options.dryRun && !options.json) printMessage(DRY_RUN_MESSAGE);
}

export function restoreOptionsOf<Flags extends RestoreFlags>(options: Flags) {
  const configs = Object.fromEntries(options.config.map((text) => keyAndValue('--config', text)));
  if (RESTORE_ID_CONFIG in configs)
    throw invalidArgument('--config', RESTORE_ID_CONFIG, 'Leave it out: the restore sets it.');
  const replicationFactor =
    options.replicationFactor === undefined
      ? undefined
      : wholeNumber('--replication-factor', options.replicationFactor, 1);
  return { ...options, topics: options.topic, configs, resetConfigs: options.reset, replicationFactor };
}

async function transfer(
  store: BackupStore,
  options: ClientOptions,
  run: (job: Job) => Promise<{ readonly manifest: Manifest; readonly copiedBytes: number }>,
): Promise<void> {
  const { result, notes } = await runJob(options, (job) => run({ ...job, store }));
  const { manifest, copiedBytes } = result;
  const summary = summaryOf(manifest);
  if (options.json) printJson({ ...summary, copiedBytes, notes });
  else {
    const row = { ...summary, size: formatBytes(summary.bytes), copied: formatBytes(copiedBytes) };
    printRows([row], { json: false, columns: [...SUMMARY_COLUMNS, 'copied'] });
  }
}

/** Connects, shows progress and notes, and stops at a signal. */
export async function runJob<Result>(
  options: ClientOptions,
  run: (job: ClusterJob) => Promise<Result>,
): Promise<{ result: Result; notes: readonly string[] }> {
  await using cluster = await openCluster(options, 'sluice-backup');
  const display = new BackupDisplay(options);
  const stop = new AbortController();
  const removeHandlers = onStopSignal(() => stop.abort());
  const { note, notes, onProgress } = display;
  const result = await run({ cluster, signal: stop.signal, note, onProgress })
    .catch((error: unknown) => {
      if (!stop.signal.aborted) throw error;
      throw new SluiceError('INTERRUPTED', 'interrupted before the end', {
        remedy: 'Run the command again to continue.',
      });
    })
    .finally(() => {
      removeHandlers();
      display.end();
    });
  return { result, notes };
}
