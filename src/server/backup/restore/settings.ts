/** Restores cluster-wide settings: configs, users, quotas and ACLs. */

import { createAcls, describeAcls } from '../../../client/admin/acls.ts';
import { alterConfigs, type ConfigChange } from '../../../client/admin/configs.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import { alterQuotas } from '../../../client/admin/quotas.ts';
import { brokerError } from '../../../client/base/errors.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { sluiceImportUsers } from '../../../common/protocol/apis/sluice-import-users.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { type ClusterAccess, type ClusterJob, inChunks, someOf } from '../job.ts';
import type { Configs, SavedConfigs } from '../manifest.ts';
import { describeAll, NO_SETTINGS, type Settings } from '../save-settings.ts';
import { cannotRestore, type PlanningJob, type RestoreScope } from './scope.ts';

const MAX_CHANGES_PER_REQUEST = 1000;

export async function planSettings(job: PlanningJob, { source, options, existing }: RestoreScope): Promise<Settings> {
  if (options.offsetsOnly) return NO_SETTINGS;
  const isWanted = options.topics.length === 0 && options.settings !== false;
  const { configs, quotas, credentials, acls } = isWanted ? source.manifest : NO_SETTINGS;
  const settings = { configs, quotas, credentials, acls: options.acls ? acls : [] };
  if (options.settings === undefined) checkUnused(settings, [...existing]);
  if (options.acls && source.manifest.acls.length > 0) {
    await checkAccessControl(job);
    if (!isWanted) job.note('The ACLs in the backup are not restored. The existing ACLs apply.');
  }
  const safe = await Promise.all(configs.map((each) => (each.type === 'broker' ? withoutWeaker(job, each) : each)));
  return { ...settings, configs: await acceptedConfigs(job, safe) };
}

/** Whether the backed-up value puts acknowledged records at greater risk than the current value does. */
export function isWeaker(name: string, saved: string, present: string | null): boolean {
  if (name === 'min.insync.replicas') return Number(saved) < Number(present);
  return name === 'unclean.leader.election.enable' && saved.trim().toLowerCase() === 'true' && present === 'false';
}

/**
 * A single-broker cluster has min.insync.replicas=1 as a cluster-wide config, which would then apply to every topic in
 * the target.
 */
async function withoutWeaker(job: ClusterJob, saved: SavedConfigs): Promise<SavedConfigs> {
  const [broker] = await describeAll(job, 'broker', [{ name: String(job.cluster.brokers[0]!.id) }]);
  const set = { ...saved.set };
  for (const { name, value } of broker!.entries) {
    if (set[name] === undefined || !isWeaker(name, set[name], value)) continue;
    job.note(`The cluster keeps ${name}=${value}, because the backed-up value ${set[name]} is less safe.`);
    delete set[name];
  }
  return { ...saved, set };
}

/** A backup of an Apache Kafka cluster may contain configs that Sluice rejects. */
export async function acceptedConfigs(job: PlanningJob, saved: readonly SavedConfigs[]): Promise<SavedConfigs[]> {
  const accepted: SavedConfigs[] = [];
  for (const { type, name, set: all } of saved.filter(({ set }) => Object.keys(set).length > 0)) {
    const rejectionOf = async (set: Configs): Promise<string | undefined> => {
      const settings = { signal: job.signal, validateOnly: true };
      const outcome = (await alterConfigs(job.cluster, [{ type, name, set }], settings))[0]!;
      if (outcome.ok) return undefined;
      if (outcome.error.code !== 'INVALID_CONFIG' && outcome.error.code !== 'INVALID_REQUEST') throw outcome.error;
      return outcome.error.message;
    };
    let set = (await rejectionOf(all)) === undefined ? all : {};
    for (const [key, value] of set === all ? [] : Object.entries(all)) {
      const rejection = await rejectionOf({ ...set, [key]: value });
      if (rejection === undefined) set = { ...set, [key]: value };
      else
        job.missing(
          'refused-configs',
          `config ${key} cannot be restored (${rejection})`,
          'Configure the brokers with the same options as the original brokers.',
        );
    }
    if (Object.keys(set).length > 0) accepted.push({ type, name, set });
  }
  return accepted;
}

/**
 * In a cluster that is in use, old settings could shorten other topics' retention and reinstate revoked permissions.
 */
function checkUnused({ configs, credentials, acls, quotas }: Settings, otherTopics: readonly string[]): void {
  const kinds = Object.entries({ configs, users: credentials, ACLs: acls, quotas })
    .filter(([, saved]) => saved.length > 0)
    .map(([kind]) => kind);
  if (kinds.length === 0 || otherTopics.length === 0) return;
  throw cannotRestore(
    `the backup contains cluster-wide settings (${kinds.join(', ')}), but the cluster is already in use by these topics: ${someOf(otherTopics)}`,
    'Pass --no-settings to restore only topics and group offsets, or --settings to restore the settings too.',
  );
}

async function checkAccessControl({ cluster, signal }: ClusterJob): Promise<void> {
  await describeAcls(cluster, { resourceType: 'cluster' }, { signal }).catch((error: unknown) => {
    if (!(error instanceof SluiceError) || error.code !== 'SECURITY_DISABLED') throw error;
    throw cannotRestore(
      'the backup contains ACLs, but the cluster has no authorizer',
      'Set authorizer.class.name on the brokers, or pass --no-acls to make the topics accessible to everyone.',
    );
  });
}

export async function alterAll({ cluster, signal }: ClusterAccess, changes: readonly ConfigChange[]): Promise<void> {
  for (const chunk of inChunks(changes, MAX_CHANGES_PER_REQUEST)) {
    await cluster.retrying(signal, async () => allOrThrow(await alterConfigs(cluster, chunk, { signal })));
  }
}

export async function restoreUsers({ cluster, signal, note }: ClusterJob, settings: Settings): Promise<void> {
  for (const chunk of inChunks(settings.credentials, MAX_CHANGES_PER_REQUEST)) {
    const credentials = chunk.map(({ salt, storedKey, serverKey, ...credential }) => ({
      ...credential,
      salt: Buffer.from(salt, 'base64'),
      storedKey: Buffer.from(storedKey, 'base64'),
      serverKey: Buffer.from(serverKey, 'base64'),
    }));
    const kept = await cluster.retrying(signal, async () => {
      const connection = await cluster.connection('any');
      const { errorCode, errorMessage, keptUsers } = await connection.request(sluiceImportUsers, { credentials });
      if (errorCode !== ErrorCode.NONE) throw brokerError(errorCode, 'the users', errorMessage);
      return keptUsers;
    });
    if (kept.length > 0) note(`These users already exist and keep their passwords: ${someOf(kept)}`);
  }
}

export async function restoreQuotas({ cluster, signal }: ClusterJob, { quotas }: Settings): Promise<void> {
  const changes = quotas.map(({ entity, quotas: set }) => ({ entity, set }));
  for (const chunk of inChunks(changes, MAX_CHANGES_PER_REQUEST))
    allOrThrow(await alterQuotas(cluster, chunk, { signal }));
}

/** Only cluster ACLs can revoke the permission to create ACLs, so they are all sent in the last request. */
export async function restoreAcls({ cluster, signal }: ClusterJob, { acls }: Settings): Promise<void> {
  const others = inChunks(
    acls.filter(({ resourceType }) => resourceType !== 'cluster'),
    MAX_CHANGES_PER_REQUEST,
  );
  for (const chunk of [...others, acls.filter(({ resourceType }) => resourceType === 'cluster')]) {
    if (chunk.length > 0) allOrThrow(await createAcls(cluster, chunk, { signal }));
  }
}
