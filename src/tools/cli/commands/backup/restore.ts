/** `sluice backup restore` */

import { systemClock } from '../../../../common/base/clock.ts';
import { SCHEMAS_TOPIC } from '../../../../common/config-names/system-topics.ts';
import { type Job, matchesAny } from '../../../../server/backup/job.ts';
import { type Manifest, manifestName, readManifest, requireBackupIds } from '../../../../server/backup/manifest.ts';
import { findBackupStore } from '../../../../server/backup/open-backup-store.ts';
import { manifestAt } from '../../../../server/backup/point-in-time.ts';
import { announceRestore } from '../../../../server/backup/restore/announce.ts';
import { backupSource } from '../../../../server/backup/restore/backup-source.ts';
import { restoreFrom } from '../../../../server/backup/restore/restore.ts';
import type { RestoreOptions } from '../../../../server/backup/restore/scope.ts';
import { withNewerRecords } from '../../../../server/backup/tier/bucket-source.ts';
import { withoutExpired } from '../../../../server/backup/verify.ts';
import { openObjectStore } from '../../../../server/object-store/open-object-store.ts';
import { schemasPart } from '../../../../server/registry/restore/schemas-part.ts';
import { RESTORE_ID_CONFIG } from '../../../../server/state/config-policies.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { confirm } from '../../input/approve.ts';
import { configAssignment, invalidArgument, wholeNumber } from '../../input/arguments.ts';
import { pointInTime } from '../../input/times.ts';
import { DRY_RUN_MESSAGE, printMessage } from '../../output/output.ts';
import { transfer } from './transfer.ts';

/** Those of `addRestoreFlags`, and optionally those of `addCopyFlags`. */
export interface RestoreFlags {
  readonly topic: readonly string[];
  readonly exclude: readonly string[];
  readonly as?: string;
  readonly replicationFactor?: string;
  readonly skipExisting: boolean;
  readonly schemas: boolean;
  readonly allowIncomplete: boolean;
  readonly dryRun: boolean;
  readonly config?: readonly string[];
  readonly reset?: readonly string[];
  readonly allowExpired?: boolean;
  readonly groups?: boolean;
  readonly group?: readonly string[];
}

interface RestoreCommandOptions extends ClientOptions, RestoreFlags {
  readonly backup?: string;
  readonly until?: string;
  readonly tier?: string;
  readonly offsetsOnly?: boolean;
  readonly yes: boolean;
  readonly acls: boolean;
  readonly settings?: boolean;
}

export async function restore(directory: string, flags: RestoreCommandOptions): Promise<void> {
  const options = restoreOptionsOf(flags);
  const untilMs = flags.until === undefined ? undefined : pointInTime('--until', flags.until, systemClock.wallMs());
  const store = await findBackupStore(directory, flags.backup);
  const id = (await requireBackupIds(store, flags.backup)).at(-1)!;
  // Only these options replace something that the cluster has.
  const replaced = flags.offsetsOnly
    ? 'the offsets of groups and queues'
    : flags.settings && 'users, quotas and configs';
  if (replaced && !flags.dryRun) await confirm(flags, () => ({ action: `set ${replaced} back to backup ${id}` }));
  const tier = flags.tier === undefined ? undefined : openObjectStore(flags.tier, {});
  await transfer(store, flags, async (job) => {
    await using _note = announceRestore(job, flags.dryRun ? undefined : (store.tier ?? tier));
    const backup = await (untilMs === undefined
      ? withoutExpired(job, await readManifest(store, manifestName(id)))
      : backupAt(job, untilMs, options));
    for (const text of backup.notes) job.note(`From the backup: ${text}`);
    const saved = backupSource(job, backup);
    const source = tier === undefined ? saved : await withNewerRecords(job, saved, tier, options);
    const { topics, settings, parts, copiedBytes } = await restoreFrom(job, source, options);
    const groups = parts.flatMap((part) => part.groups ?? []).map((group) => ({ id: group, offsets: [] }));
    return { manifest: { ...backup, ...settings, topics, groups, parts: {} }, copiedBytes };
  }).finally(() => tier?.close());
  if (flags.dryRun && !flags.json) printMessage(DRY_RUN_MESSAGE);
}

function backupAt(job: Job, timeMs: number, options: RestoreOptions & { backup?: string }): Promise<Manifest> {
  const { topics, exclude = [], backup, groups } = options;
  const isWanted = (name: string, id: string) =>
    (topics.length === 0 || topics.includes(name) || topics.includes(id)) && !matchesAny(exclude, name);
  return manifestAt(job, timeMs, { backup, groups, topics: isWanted });
}

export function restoreOptionsOf<Flags extends RestoreFlags>(
  flags: Flags,
): Omit<Flags, 'replicationFactor'> & RestoreOptions {
  const { config = [], reset = [], group = [], allowExpired = false, replicationFactor: count } = flags;
  const configs = Object.fromEntries(config.map((text) => configAssignment('--config', text)));
  if (RESTORE_ID_CONFIG in configs)
    throw invalidArgument('--config', RESTORE_ID_CONFIG, 'Leave it out: the restore sets it.');
  const hasSchemas = flags.schemas && !flags.exclude.includes(SCHEMAS_TOPIC);
  return {
    ...flags,
    topics: flags.topic,
    exclude: hasSchemas ? flags.exclude : [...flags.exclude, SCHEMAS_TOPIC],
    name: flags.as,
    onlyGroups: group,
    configs,
    resetConfigs: reset,
    allowExpired,
    replicationFactor: count === undefined ? undefined : wholeNumber('--replication-factor', count, 1),
    parts: hasSchemas ? [schemasPart] : [],
  };
}
