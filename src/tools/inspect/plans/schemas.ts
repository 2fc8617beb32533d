/** Plans for schema registry changes. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import type { RegistryClient } from '../../../client/schemas/registry-client.ts';
import { unlessNotFound } from '../../../client/schemas/registry-errors.ts';
import type { ImportPlan } from '../../../client/schemas/registry-import.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { requiresSchema, strategyOf, TOPIC_CONFIGS } from './config-effects.ts';
import { readOverrides, type Values } from './config-transitions.ts';
import { whoLosesData } from './data-loss.ts';
import { countedNames } from './name-list.ts';
import type { Plan } from './plan.ts';

const MAX_CHECKED_VERSIONS = 100;
const MAX_CHECKED_REFERENCES = 5;

export function planRegistration(targets: readonly { readonly file?: string; readonly subject: string }[]): Plan {
  return {
    action: `register ${formatCounted(targets.length, 'schema')}, except those that are already registered`,
    targets,
  };
}

export function planSchemaImport({ versions }: ImportPlan): Plan {
  return {
    action: `import ${formatCounted(versions.length, 'version')}, keeping the source's IDs, configs and modes`,
  };
}

interface SchemaDeletion {
  readonly subject: string;
  /** Undefined selects all versions. */
  readonly version: number | 'latest' | undefined;
  readonly permanent?: boolean;
}

/** `cluster` is undefined for a registry that is not known to belong to a cluster. */
export async function planSchemaDeletion(
  registry: RegistryClient,
  cluster: Cluster | undefined,
  deletion: SchemaDeletion,
): Promise<Plan> {
  const { subject, version, permanent = false } = deletion;
  const found =
    version === undefined
      ? await registry.versions(subject, { deleted: permanent })
      : [(await registry.version(subject, version, { deleted: permanent })).version];
  const what = `${version === undefined ? 'all versions' : `version ${found[0]}`} of ${subject}`;
  const [live, readOnly, referenced] = await Promise.all([
    registry.versions(subject).catch(unlessNotFound),
    whyReadOnly(registry, subject),
    whyReferenced(registry, deletion, found),
  ]);
  // Version numbers start over after a permanent deletion, so the newest version's schema ID identifies the subject.
  const newest = await registry.version(subject, found.at(-1)!, { deleted: permanent }).catch(recoverWith(undefined));
  const removed = { subject, what, permanent, isLive: found.some((each) => live?.includes(each)) };
  const harms = cluster && (await schemaHarms(cluster, removed).catch(recoverWith(undefined)));
  return {
    action: `delete ${what}${permanent ? ' permanently, so that its records can no longer be decoded' : ''}`,
    targets: found.map((each) => ({ subject, version: each })),
    consequences: [
      permanent
        ? 'A schema is kept only if another subject also uses it.'
        : 'Existing records can still be decoded, until the schema is deleted permanently.',
      ...(removed.isLive
        ? ['Serializers that look up their schema instead of registering it can no longer find it.']
        : []),
    ],
    warnings:
      harms ??
      (removed.isLive
        ? [`If a topic requires ${subject}, its producers can no longer write with the deleted schemas.`]
        : []),
    refusal: readOnly ?? referenced,
    identity: { [`subject ${subject}`]: [found, newest?.id, removed.isLive] },
  };
}

async function schemaHarms(
  cluster: Cluster,
  { subject, what, permanent, isLive }: { subject: string; what: string; permanent: boolean; isLive: boolean },
): Promise<string[]> {
  const admin = new Admin(cluster);
  const topics = (await admin.listTopics()).filter(({ internal }) => !internal);
  const overrides = await readOverrides(
    admin,
    topics.map(({ name }) => name),
    TOPIC_CONFIGS,
  );
  const fieldsOf = (topic: string) =>
    (['key', 'value'] as const).filter((field) => maySelect(subject, topic, field, overrides.get(topic) ?? {}));
  const users = topics.filter(({ name }) => fieldsOf(name).length > 0);
  const blocked = users
    .map(({ name }) => name)
    .filter((name) => {
      const own = overrides.get(name);
      // A topic whose configs cannot be read may require the schema.
      return isLive && (own === undefined || fieldsOf(name).some((field) => requiresSchema(own, field)));
    });
  const losses = users.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partition }) => ({ topic, partition, cause: 'schemaDeletion' as const })),
  );
  return [
    ...(blocked.length === 0
      ? []
      : [
          `Schema validation in ${countedNames(blocked, 'topic')} accepts only registered schemas, so producers can no longer write with ${what}.`,
        ]),
    ...(permanent ? await whoLosesData(cluster, losses) : []),
  ];
}

/** Whether the topic's subject name strategy can select the subject. */
function maySelect(subject: string, topic: string, field: 'key' | 'value', configs: Values): boolean {
  const strategy = strategyOf(configs, field);
  // Record names cannot contain a dash.
  if (strategy === 'RecordNameStrategy') return !subject.includes('-');
  if (strategy === 'TopicNameStrategy') return subject === `${topic}-${field}`;
  return subject.startsWith(`${topic}-`) && !subject.includes('-', topic.length + 1);
}

/** Whether the subject's mode rules out a new schema without an explicit ID. */
export async function whyNoRegistration(registry: RegistryClient, subject: string): Promise<string | undefined> {
  if ((await modeOf(registry, subject)) !== 'IMPORT') return whyReadOnly(registry, subject);
  return `${subject} is in IMPORT mode, which accepts only schemas with an ID`;
}

async function whyReadOnly(registry: RegistryClient, subject: string | undefined): Promise<string | undefined> {
  const mode = await modeOf(registry, subject);
  return mode?.startsWith('READONLY') ? `${subject ?? 'the registry'} is in read-only mode` : undefined;
}

/** Some registries do not support modes. */
function modeOf(registry: RegistryClient, subject: string | undefined): Promise<string | undefined> {
  return registry.mode(subject, { defaultToGlobal: true }).catch(recoverWith(undefined));
}

async function whyReferenced(
  registry: RegistryClient,
  { subject, version }: SchemaDeletion,
  versions: readonly number[],
): Promise<string | undefined> {
  for (const each of versions.slice(-MAX_CHECKED_VERSIONS)) {
    const ids = await registry.referencedBy(subject, each).catch(recoverWith([]));
    for (const id of ids.slice(0, MAX_CHECKED_REFERENCES)) {
      const users = await registry.versionsOfId(id, { subject }).catch(recoverWith([]));
      // References within a subject are deleted with it.
      const user = users.find((other) => version !== undefined || other.subject !== subject);
      if (user !== undefined) return `version ${user.version} of ${user.subject} references version ${each}`;
    }
  }
  return undefined;
}

/** The value `DEFAULT` removes the entire config or the mode. */
export interface SchemaSettings {
  readonly compatibility?: string | undefined;
  readonly normalize?: string | undefined;
  readonly mode?: string | undefined;
  /** Allows switching to IMPORT mode even though schemas exist. */
  readonly force?: boolean;
}

const MEANINGS: ReadonlyMap<string | undefined, string> = new Map([
  ['BACKWARD', 'A new version must be able to read records written with the latest version. Upgrade consumers first.'],
  ['BACKWARD_TRANSITIVE', 'A new version must be able to read records written with any earlier version.'],
  ['FORWARD', 'The latest version must be able to read records written with a new version. Upgrade producers first.'],
  ['FORWARD_TRANSITIVE', 'All earlier versions must be able to read records written with a new version.'],
  ['FULL', "A new version and the latest one must be able to read each other's records."],
  ['FULL_TRANSITIVE', "A new version and all earlier ones must be able to read each other's records."],
  ['NONE', 'Every valid schema is accepted.'],
  ['READWRITE', 'Versions can be registered and deleted.'],
  ['READONLY', 'No version can be registered or deleted.'],
  ['IMPORT', 'Versions are registered with explicit IDs and without compatibility checks.'],
]);

/** Changes the registry's global settings if `subject` is undefined. */
export async function planSchemaSettings(
  registry: RegistryClient,
  subject: string | undefined,
  settings: SchemaSettings,
): Promise<Plan> {
  const { compatibility, normalize, mode } = settings;
  const changes = [
    compatibility && (compatibility === 'DEFAULT' ? 'the default config' : `compatibility ${compatibility}`),
    normalize && `normalize ${normalize}`,
    mode && (mode === 'DEFAULT' ? 'the default mode' : `the mode ${mode}`),
  ];
  return {
    action: `give ${subject ?? 'the registry'} ${changes.filter(Boolean).join(' and ')}`,
    consequences: [compatibility, mode].flatMap((value) => MEANINGS.get(value?.toUpperCase()) ?? []),
    refusal: await whyNoSettings(registry, subject, settings),
  };
}

async function whyNoSettings(
  registry: RegistryClient,
  subject: string | undefined,
  { compatibility, normalize, mode, force }: SchemaSettings,
): Promise<string | undefined> {
  const isUnknown = (value: string | undefined, pattern: RegExp) =>
    value && value !== 'DEFAULT' && !pattern.test(value);
  if (isUnknown(compatibility, /^(NONE|(BACKWARD|FORWARD|FULL)(_TRANSITIVE)?)$/i))
    return `${compatibility} is not a compatibility level`;
  if (isUnknown(mode, /^(READWRITE|READONLY(_OVERRIDE)?|IMPORT|FORWARD)$/i)) return `${mode} is not a mode`;
  if (compatibility || normalize) return whyReadOnly(registry, subject);
  if (mode?.toUpperCase() !== 'IMPORT' || force) return undefined;
  if ((await registry.mode(subject, { defaultToGlobal: true })) === 'IMPORT') return undefined;
  const schemas = await (subject === undefined
    ? registry.subjects()
    : registry.versions(subject).catch(recoverWith([])));
  return schemas.length === 0 ? undefined : `${subject ?? 'the registry'} already has schemas`;
}
