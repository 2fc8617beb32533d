/**
 * Reads everything in a backup other than records. Anything that the cluster does not support is reported in a note.
 */

import { describeAcls } from '../../client/admin/acls.ts';
import { fromBrokers } from '../../client/admin/availability.ts';
import {
  type ConfigDescription,
  type ConfigResource,
  type ConfigSource,
  describeConfigs,
  listConfigResources,
} from '../../client/admin/configs.ts';
import { groupOffsets, type ListedGroup, listAvailableGroups } from '../../client/admin/groups.ts';
import { allOrThrow } from '../../client/admin/outcome.ts';
import { describeQuotas } from '../../client/admin/quotas.ts';
import { listUsers } from '../../client/admin/scram-users.ts';
import { brokerError } from '../../client/base/errors.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { offsetFields } from '../../common/base/exact-values.ts';
import { inParallel } from '../../common/base/scheduling/semaphore.ts';
import { sluiceExportUsers } from '../../common/protocol/apis/sluice-export-users.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { configRules } from '../state/sluice-state.ts';
import { type ClusterAccess, type ClusterJob, inChunks, someOf } from './job.ts';
import type { Configs, Manifest, SavedConfigs, SavedCredential, SavedGroup } from './manifest.ts';
import type { SavingJob } from './parts.ts';

export type Settings = Pick<Manifest, 'configs' | 'quotas' | 'credentials' | 'acls'>;

export const NO_SETTINGS: Settings = { configs: [], quotas: [], credentials: [], acls: [] };
const NO_COORDINATOR = 'Some groups have no coordinator, so their data from the previous backup is reused.';
const MAX_RESOURCES_PER_REQUEST = 200;
/** High, because transaction commits are delayed while the offsets are read. */
const MAX_PARALLEL_GROUPS = 64;
const SOURCES = { broker: 'all brokers', group: 'group', 'client-metrics': 'client metrics' } as const;

export async function saveSettings(
  job: SavingJob,
  last: Manifest | undefined,
  credentials?: readonly SavedCredential[],
): Promise<Settings> {
  const { cluster, signal } = job;
  return {
    configs: [
      ...(await unlessRejected(job, 'Broker configs', () => saveBrokerConfigs(job))),
      ...(await unlessRejected(job, 'Group configs', () => saveListedConfigs(job, 'group'))),
      ...(await unlessRejected(job, 'Client metrics configs', () => saveListedConfigs(job, 'client-metrics'))),
    ],
    quotas: await unlessRejected(job, 'Quotas', () => describeQuotas(cluster, undefined, { signal })),
    credentials: credentials ?? (await unlessRejected(job, 'Users', () => saveCredentials(job, last))),
    acls: await unlessRejected(job, 'ACLs', () => describeAcls(cluster, {}, { signal })),
  };
}

async function unlessRejected<T>(job: SavingJob, what: string, read: () => Promise<T[]>): Promise<T[]> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    if (error.code === 'SECURITY_DISABLED') return [];
    if (error.code !== 'UNSUPPORTED_VERSION' && !error.code.endsWith('_AUTHORIZATION_FAILED')) throw error;
    const text = `${what} were not backed up: ${error.message}`;
    if (error.code === 'UNSUPPORTED_VERSION') job.note(text);
    else job.missing('hidden-settings', text);
    return [];
  }
}

export async function describeAll(
  { cluster, signal }: ClusterAccess,
  type: ConfigResource['type'],
  named: readonly { name: string }[],
) {
  const resources = named.map(({ name }) => ({ type, name }));
  const described: ConfigDescription[] = [];
  for (const chunk of inChunks(resources, MAX_RESOURCES_PER_REQUEST)) {
    described.push(...allOrThrow(await describeConfigs(cluster, chunk, { signal })));
  }
  return described;
}

/** The configs that are set at the `source` level and are portable to another cluster. */
export function explicitConfigs(
  job: ClusterJob,
  { type, name, entries }: ConfigDescription,
  source: ConfigSource,
): Configs {
  const own = entries.filter((entry) => entry.source === source && !configRules(entry.name).isKeptByBrokers);
  const saved = own.filter((entry) => entry.value !== null && configRules(entry.name).isInBackups);
  const left = own.filter((entry) => !saved.includes(entry)).map((entry) => entry.name);
  if (left.length > 0) {
    const owner = name === '' ? 'all brokers' : `${type} ${name}`;
    job.note(
      `These configs of ${owner} are sensitive or specific to this cluster, and were not backed up: ${someOf(left)}`,
    );
  }
  return Object.fromEntries(saved.map((entry) => [entry.name, entry.value!]));
}

async function saveBrokerConfigs(job: SavingJob): Promise<SavedConfigs[]> {
  const ids = job.cluster.brokers.map(({ id }) => id);
  // These configs are needed only for a note, so an unresponsive broker does not fail the backup.
  const { results } = await fromBrokers(job.cluster, ids, (id, signal) =>
    describeAll({ ...job, signal: AbortSignal.any([signal, job.signal]) }, 'broker', [{ name: String(id) }]),
  );
  for (const { name, entries } of results) {
    const own = entries.filter(({ source }) => source === 'broker').map((entry) => entry.name);
    if (own.length > 0) job.note(`The per-broker configs of broker ${name} were not backed up: ${someOf(own)}`);
  }
  return saveConfigs(job, 'broker', ['']);
}

async function saveListedConfigs(job: SavingJob, type: 'group' | 'client-metrics'): Promise<SavedConfigs[]> {
  const listed = await listConfigResources(job.cluster, [type], { signal: job.signal });
  return saveConfigs(
    job,
    type,
    listed.map(({ name }) => name),
  );
}

async function saveConfigs(
  job: SavingJob,
  type: keyof typeof SOURCES,
  names: readonly string[],
): Promise<SavedConfigs[]> {
  const described = await describeAll(
    job,
    type,
    names.map((name) => ({ name })),
  );
  return described
    .map((each) => ({ type, name: each.name, set: explicitConfigs(job, each, SOURCES[type]) }))
    .filter(({ set }) => Object.keys(set).length > 0);
}

async function saveCredentials(
  { cluster, signal, note, missing }: SavingJob,
  last: Manifest | undefined,
): Promise<SavedCredential[]> {
  const users = [...new Set((await listUsers(cluster, { signal })).map(({ name }) => name))];
  if (users.length === 0) return [];
  const response = await cluster.retrying(signal, async () => {
    const connection = await cluster.connection('any');
    return connection.versions.serves(sluiceExportUsers) ? connection.request(sluiceExportUsers, {}) : undefined;
  });
  if (response === undefined || response.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) {
    const reason =
      response === undefined
        ? 'the brokers do not support exporting credentials'
        : 'only principals in super.users can export credentials';
    const text = `Users were not backed up, because ${reason}: ${someOf(users)}`;
    // Backing up credentials is opt-in, by running as a super user, so this is a loss only if the last backup had them.
    if (last?.credentials.length) missing('hidden-users', text);
    else note(text);
    return [];
  }
  if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, 'the users');
  return savedCredentials(response.credentials);
}

type Keys = 'salt' | 'storedKey' | 'serverKey';

export function savedCredentials(
  credentials: readonly (Omit<SavedCredential, Keys> & Record<Keys, Buffer>)[],
): SavedCredential[] {
  return credentials.map(({ salt, storedKey, serverKey, ...credential }) => ({
    ...credential,
    salt: salt.toString('base64'),
    storedKey: storedKey.toString('base64'),
    serverKey: serverKey.toString('base64'),
  }));
}

/** Waits for all coordinators, because no broker lists the groups of a coordinator that is down. */
export function listAllGroups({
  cluster,
  signal,
  outages,
}: ClusterAccess & Partial<SavingJob>): Promise<ListedGroup[]> {
  return cluster.retrying(signal, async () => {
    const { results, errors, uncoordinated } = await listAvailableGroups(cluster);
    if (uncoordinated !== undefined && outages !== undefined) outages.add(NO_COORDINATOR);
    else if (uncoordinated !== undefined)
      throw new SluiceError('COORDINATOR_NOT_AVAILABLE', uncoordinated, { retriable: true });
    if (errors.length > 0) throw errors[0];
    return results;
  });
}

/** The groups in the last backup that cannot currently be queried. */
export function uncoordinatedAmong<Group extends { readonly id: string }>(
  job: SavingJob,
  earlier: readonly Group[],
  listed: readonly ListedGroup[],
): Group[] {
  const ids = new Set(listed.map(({ id }) => id));
  return job.outages?.has(NO_COORDINATOR) ? earlier.filter(({ id }) => !ids.has(id)) : [];
}

/**
 * Also queries the groups in the last backup. ListGroups silently omits a group if its coordinator is changing, or if
 * the user is no longer authorized to describe it.
 */
export async function saveGroups(job: SavingJob, earlier: readonly SavedGroup[]): Promise<SavedGroup[]> {
  const listed = await listAllGroups(job);
  const groups = uncoordinatedAmong(job, earlier, listed);
  const shareGroups = listed.filter(({ type }) => type.toLowerCase() === 'share');
  const ids = new Set([...listed, ...earlier].map(({ id }) => id));
  for (const { id } of [...shareGroups, ...groups]) ids.delete(id);
  await inParallel([...ids], { limit: MAX_PARALLEL_GROUPS, signal: job.signal }, async (id, signal) => {
    const found = await unlessRejected(job, `The offsets of group ${id}`, () =>
      groupOffsets(job.cluster, id, { signal }),
    );
    const offsets = found.map(({ topic, partition, offset, metadata }) => ({
      topic,
      partition,
      ...offsetFields(offset),
      metadata,
    }));
    groups.push({ id, offsets });
  });
  return groups.sort((left, right) => (left.id < right.id ? -1 : 1));
}
