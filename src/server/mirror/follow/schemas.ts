/**
 * Imports schemas from the registry of a source that does not expose `_schemas`. Between imports the local registry is
 * read-only, so that it assigns no IDs of its own.
 */

import { RegistryClient } from '../../../client/schemas/registry-client.ts';
import { readContents } from '../../../client/schemas/registry-contents.ts';
import {
  applyImport,
  type ImportPlan,
  type LocalRegistry,
  planImport,
} from '../../../client/schemas/registry-import.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { publicAuthorities } from '../../../common/security/tls/public-authorities.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { MirrorJob } from '../parts.ts';
import { type Deletions, planDeletions, subjectsOfSource } from './deleted-schemas.ts';
import { hashOf, type Problems } from './problems.ts';

/** `beforeWrite` can throw to veto a change. */
export type OpenRegistry = (beforeWrite: () => void) => Promise<LocalRegistry>;

interface SchemaPlan extends ImportPlan {
  /** Deletions to apply before the import. */
  readonly outdated: Deletions;
  /** Subjects whose config was wholly or partly deleted on the source. */
  readonly outdatedConfigs: readonly string[];
  /** Hashes of the subjects whose permanent deletions are mirrored. */
  readonly subjects: ReadonlySet<string>;
}

/** The most that fit in one of a mirror's stored lists. */
const MAX_MIRRORED_SUBJECTS = 1900;
/** Kept short, because an unreachable registry delays the round, and with it the next sync of group offsets. */
const REQUEST_TIMEOUT_MS = 10_000;

export async function followSchemas(job: MirrorJob, open: OpenRegistry, isLast: boolean): Promise<Problems> {
  if (job.mirror.schemas !== 'registry' || isReleased(job)) return [];
  const plan = await planSchemas(job, open);
  if (plan.conflicts.length > 0) return schemaConflicts(plan);
  const registry = await open(() => checkRevision(job));
  if (plan.subjects.size > job.store.list(job.mirror, 'copied-subjects').size)
    await job.store.setList(job.mirror, 'copied-subjects', plan.subjects);
  await deleteOutdated(registry, plan).finally(() => registry.setMode(undefined, 'READONLY'));
  const restoredModes = new Map(plan.restoredModes);
  if (restoredModes.has(undefined)) restoredModes.set(undefined, 'READONLY');
  // A subject in READWRITE mode would accept new schemas.
  const modes = new Map([...plan.modes].filter(([, mode]) => isLast && mode !== 'READWRITE'));
  await applyImport(registry, { ...plan, restoredModes, modes }, { signal: job.signal });
  return [];
}

async function deleteOutdated(registry: LocalRegistry, { outdated, outdatedConfigs }: SchemaPlan): Promise<void> {
  const { soft, permanent } = outdated;
  if (soft.length + permanent.length + outdatedConfigs.length > 0)
    await registry.setMode(undefined, 'IMPORT', { force: true });
  for (const subject of outdatedConfigs) await registry.deleteConfig(subject);
  for (const { subject, version } of soft) await registry.deleteVersion(subject, version);
  for (const { subject, version } of permanent) await registry.deleteVersion(subject, version, { permanent: true });
}

export async function planSchemas(job: MirrorJob, open: OpenRegistry): Promise<SchemaPlan> {
  const { login, signal, clock, mirror } = job;
  if (login.registry === undefined) {
    throw new SluiceError('NO_REGISTRY', "the mirror's connection settings do not specify a schema registry", {
      remedy: `Run sluice mirrors alter ${mirror.name} with --from-registry.`,
    });
  }
  const { url, username, password = '' } = login.registry;
  const auth = username === undefined ? undefined : { username, password };
  const options = { url, auth, tls: registryTls(job), operationTimeoutMs: REQUEST_TIMEOUT_MS };
  const source = await readContents(new RegistryClient(options, { signal, clock, failsFast: true }));
  const registry = await open(() => checkRevision(job));
  const configs = new Map([...source.configs].map(([scope, config]) => [scope, registry.knownFields(config)]));
  const local = await registry.contents([...configs.keys(), ...source.modes.keys()]);
  const subjects = new Set(job.store.list(mirror, 'copied-subjects'));
  const copied = await TurnBudget.of(clock).map('comparing the schemas of a mirror', local.versions, (each) =>
    subjects.has(hashOf(each.subject)) ? [each] : [],
  );
  // If the source has lost or hides its schemas, keep the local ones.
  const outdated = planDeletions(source.versions, source.versions.length === 0 ? [] : copied.flat());
  for (const subject of subjectsOfSource(source.versions, local.versions))
    if (subjects.size < MAX_MIRRORED_SUBJECTS) subjects.add(hashOf(subject));
  // A removed version frees its version number but not its ID, because mirrored records must never resolve to a
  // different schema.
  const removed = new Set(outdated.permanent);
  const versions = local.versions.map((each) => (removed.has(each) ? { ...each, version: 0 } : each));
  const outdatedConfigs = [...new Set(source.versions.map(({ subject }) => subject))].filter((subject) => {
    const [own, wanted] = [local.configs.get(subject), configs.get(subject)];
    if (own === undefined || !subjects.has(hashOf(subject))) return false;
    // The local config always reports a compatibility level, even if none is set.
    return wanted === undefined || Object.keys(own).some((name) => name !== 'compatibilityLevel' && !(name in wanted));
  });
  // A registry deletes a subject's config along with its last version.
  const changed = new Set<string | undefined>([...outdated.soft.map(({ subject }) => subject), ...outdatedConfigs]);
  const kept = new Map([...local.configs].filter(([scope]) => !changed.has(scope)));
  return {
    ...planImport({ ...source, configs }, { ...local, versions, configs: kept }),
    outdated,
    outdatedConfigs,
    subjects,
  };
}

export function schemaConflicts({ conflicts }: ImportPlan): Problems {
  const remedy =
    'Set the local subject to READWRITE mode and permanently delete the version, or mirror with --no-schemas.';
  return conflicts.map((message) => ({ subject: 'schemas', message, remedy }));
}

export async function releaseSchemas(job: MirrorJob, open: OpenRegistry): Promise<void> {
  if (job.mirror.schemas !== 'registry') return;
  const registry = await open(() => checkRevision(job));
  for (const [scope, mode] of (await registry.contents([])).modes) {
    if (scope === undefined && mode !== 'READWRITE') await registry.setMode(undefined, 'READWRITE');
    // IMPORT mode is left over from an interrupted import.
    if (scope !== undefined && mode === 'IMPORT') await registry.deleteMode(scope);
  }
}

/** The registry's certificate may be signed by the brokers' CA or by a public CA. */
function registryTls({ login: { tls } }: MirrorJob) {
  if (tls === undefined) return undefined;
  const { ca, cert, key, passphrase } = tls;
  return { ca: ca === undefined ? undefined : [ca, ...publicAuthorities()], cert, key, passphrase };
}

function isReleased({ mirror, store }: MirrorJob): boolean {
  const step = mirror.switch?.step;
  return step === 'opening' || (step === 'done' && store.topicsOf(mirror).length === 0);
}

/**
 * Fences registry writes, which bypass `job.local`. A former coordinator must not make the registry read-only again.
 */
function checkRevision({ mirror, store, signal }: MirrorJob): void {
  signal.throwIfAborted();
  const now = store.definition(mirror.name);
  if (now?.id !== mirror.id || now.revision !== mirror.revision)
    throw new SluiceError('INVALID_UPDATE_VERSION', `mirror ${mirror.name} was modified concurrently`);
}
