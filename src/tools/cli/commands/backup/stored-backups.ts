/** `sluice backup list`, `verify` and `prune`, which need no cluster. */

import { isDamage, manifestName, readManifest, requireBackupIds } from '../../../../server/backup/manifest.ts';
import { findBackupStore, openBackupStore } from '../../../../server/backup/open-backup-store.ts';
import { pruneBackups } from '../../../../server/backup/prune.ts';
import { verifyBackups } from '../../../../server/backup/verify.ts';
import type { JsonOptions } from '../../connection/connection-options.ts';
import { ExitCode } from '../../exit-codes.ts';
import { confirm, type SafetyOptions } from '../../input/approve.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { dryRunMessage, printJson, printLine, printMessage, printRows, reportError } from '../../output/output.ts';
import { formatBytes, formatCounted } from '../../output/progress.ts';
import { BackupDisplay, SUMMARY_COLUMNS, summaryOf } from './display.ts';

export interface VerifyOptions extends JsonOptions {
  readonly backup?: string;
}

interface PruneOptions extends SafetyOptions {
  readonly keep: string;
}

export async function list(directory: string, { json }: JsonOptions): Promise<void> {
  const store = await findBackupStore(directory, {}, new BackupDisplay({ json }).note);
  const summaries = [];
  for (const id of await requireBackupIds(store)) {
    try {
      summaries.push(summaryOf(await readManifest(store, manifestName(id))));
    } catch (error) {
      if (!isDamage(error)) throw error;
      reportError(error);
    }
  }
  const rows = json ? summaries : summaries.map((each) => ({ ...each, size: formatBytes(each.bytes) }));
  printRows(rows, { json, columns: SUMMARY_COLUMNS });
}

export async function verify(directory: string, options: VerifyOptions): Promise<void> {
  const store = await findBackupStore(directory, { id: options.backup });
  const backups = await requireBackupIds(store, options.backup);
  const display = new BackupDisplay(options);
  const job = { store, signal: new AbortController().signal, onProgress: display.onProgress };
  const result = await verifyBackups(job, backups).finally(() => display.end());
  const { problems } = result;
  if (problems.length > 0) process.exitCode = ExitCode.FAILED;
  if (options.json) printJson({ backups, ...result });
  else {
    for (const { file, problem } of problems) printLine(`${file}: ${problem}`);
    printLine(`Checked ${describe({ backups, ...result })}: ${formatCounted(problems.length, 'problem')}.`);
  }
}

export async function prune(directory: string, options: PruneOptions): Promise<void> {
  const { dryRun, json } = options;
  const [store, keep] = [openBackupStore(directory), wholeNumber('--keep', options.keep, 1)];
  const makePlan = async () => {
    const plan = await pruneBackups(store, { keep, dryRun: true });
    return {
      action: `remove ${describe(plan)}`,
      targets: plan.backups.map((backup) => ({ backup })),
      identity: Object.fromEntries(plan.backups.map((backup) => [`backup ${backup}`, true])),
    };
  };
  if (!dryRun) await confirm(options, makePlan);
  const pruned = await pruneBackups(store, { keep, dryRun });
  if (json) printJson(pruned);
  else {
    printLine(`${dryRun ? 'Would remove' : 'Removed'} ${describe(pruned)}.`);
    if (dryRun) printMessage(dryRunMessage());
  }
}

function describe({ backups, files, bytes }: { backups: readonly string[]; files: number; bytes: number }): string {
  return `${formatCounted(backups.length, 'backup')} and ${formatCounted(files, 'file')} totaling ${formatBytes(bytes)}`;
}
