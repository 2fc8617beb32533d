/**
 * Makes many logs durable with one sync of their volume. Syncing ten thousand logs file by file takes many seconds.
 * There must be no appends meanwhile, so this is only for broker startup and shutdown. Each log is still flushed
 * afterwards, which does the whole work if the volume cannot be synced, the log is on another volume, or the disk is
 * full.
 *
 * This needs Linux 5.8 and koffi. The volume is held open from the start, so that `syncfs` reports every failed write,
 * even one that another process has already been told of.
 */
import type { Volume } from '../../../common/base/files/file-system.ts';
import type { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { Log } from '../log/log.ts';

/** For fewer logs, individual flushes are just as fast, and do not wait for other processes' writes to the volume. */
export const MIN_LOGS_IN_BULK = 64;

/** Makes the logs durable, except for what only their own flush can do. Rejects with the I/O error of a sync. */
export async function syncInBulk(
  all: readonly Log[],
  options: { readonly closing: boolean; readonly minLogs: number },
  { volume, budget }: { readonly volume: Volume; readonly budget: TurnBudget },
): Promise<void> {
  const { closing, minLogs } = options;
  if (all.length < minLogs) return;
  const logs: Log[] = [];
  let unsynced = 0;
  await budget.map('syncing logs', all, (log) => {
    if (!volume.contains(log.directory)) return;
    logs.push(log);
    log.flushes.writeFiles(closing);
    if (log.flushes.isUnsynced) unsynced++;
  });
  if (unsynced < minLogs || !(await volume.sync())) return;
  let isRenamed = false;
  await budget.map('syncing logs', logs, (log) => {
    if (log.flushes.renameEpochs()) isRenamed = true;
  });
  if (isRenamed && !(await volume.sync())) return;
  for (const log of logs) log.flushes.noteSynced();
}
