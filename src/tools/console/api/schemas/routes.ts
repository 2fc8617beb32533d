/** Routes for subjects and their versions. They call the registry as the user, so the registry enforces permissions. */

import { fields, flag, listOf, oneOf, text, wholeNumber } from '../../../../client/base/arguments.ts';
import type { RegistryClient } from '../../../../client/schemas/registry-client.ts';
import { unlessNotFound } from '../../../../client/schemas/registry-errors.ts';
import type { SchemaText } from '../../../../client/schemas/registry-types.ts';
import { recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import { inParallel } from '../../../../common/base/scheduling/semaphore.ts';
import { invalidRequest } from '../../../../server/http/request-error.ts';
import { checkedBody, choiceParameter, numberParameter } from '../../../../server/http/validation.ts';
import type { Plan } from '../../../inspect/plans/plan.ts';
import { validated } from '../../../inspect/plans/rejections.ts';
import {
  planRegistration,
  planSchemaDeletion,
  planSchemaSettings,
  whyNoRegistration,
} from '../../../inspect/plans/schemas.ts';
import type {
  ChangedLine,
  ChangeSubjectRequest,
  DeleteSchemaRequest,
  NewSchema,
  PartSchemas,
  RegisteredVersion,
  SchemaCheck,
  SchemaExample,
  SchemaReference,
  SchemaVersion,
  SubjectDetails,
  SubjectList,
  SubjectSetting,
  SubjectSummary,
  TopicSchemas,
} from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';
import type { SubjectOperation, UserSchemas } from './user-schemas.ts';

export const schemaRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/subjects', handle: listSubjects },
  { method: 'GET', path: '/api/subject-names', handle: suggestSubjects },
  { method: 'GET', path: '/api/subjects/:name', handle: readSubject },
  {
    method: 'PATCH',
    path: '/api/subjects/:name',
    plan: needing('alterConfigs', ofSubject(planOfSettings)),
    handle: changeSubject,
  },
  { method: 'DELETE', path: '/api/subjects/:name', plan: needing('delete', planDeletion), handle: deleteSchemas },
  { method: 'POST', path: '/api/subjects/:name/check', plan: 'changes nothing', handle: checkSchema },
  {
    method: 'POST',
    path: '/api/subjects/:name/versions',
    plan: needing('write', ofSubject(planOfRegistration)),
    handle: registerSchema,
  },
  { method: 'GET', path: '/api/subjects/:name/versions/:version', handle: readVersion },
  {
    method: 'DELETE',
    path: '/api/subjects/:name/versions/:version',
    plan: needing('delete', planDeletion),
    handle: deleteSchemas,
  },
  { method: 'GET', path: '/api/subjects/:name/differences', handle: compareVersions },
  { method: 'GET', path: '/api/topics/:name/schemas', handle: readTopicSchemas },
  { method: 'GET', path: '/api/topics/:name/example', handle: makeExample },
];

/** Each row takes a request to the registry. */
const PAGE_SIZE = 50;
const MAX_SUGGESTIONS = 20;
const MAX_SUBJECTS_OF_TOPIC = 10;
const MAX_REFERRING_SCHEMAS = 20;
const CONCURRENT_REQUESTS = 5;

async function listSubjects({ schemas, query }: ApiRequest): Promise<SubjectList> {
  const first = (numberParameter(query, 'page') ?? 0) * PAGE_SIZE;
  if (!(await schemas.hasRegistry())) return { hasRegistry: false, subjects: [], matching: 0, pageSize: PAGE_SIZE };
  const live = await schemas.subjectNames({ deleted: false });
  const names = matching(query.get('deleted') === '1' ? await schemas.subjectNames({ deleted: true }) : live, query);
  const subjects = await inParallel(
    names.slice(first, first + PAGE_SIZE),
    { limit: CONCURRENT_REQUESTS },
    async (name) => (live.includes(name) ? summaryOf(schemas, name) : { name, isDeleted: true, latest: null }),
  );
  return { hasRegistry: true, subjects, matching: names.length, pageSize: PAGE_SIZE };
}

async function suggestSubjects({ schemas, query }: ApiRequest): Promise<string[]> {
  return matching(await schemas.subjectNames({ deleted: false }), query).slice(0, MAX_SUGGESTIONS);
}

function matching(names: readonly string[], query: URLSearchParams): readonly string[] {
  const wanted = (query.get('filter') ?? '').trim().toLowerCase();
  return wanted === '' ? names : names.filter((name) => name.toLowerCase().includes(wanted));
}

async function summaryOf(schemas: UserSchemas, name: string): Promise<SubjectSummary> {
  const found = await schemas.ask((registry) => registry.version(name, 'latest')).catch(unlessHidden);
  const latest = found === undefined ? null : { version: found.version, id: found.id, type: found.schemaType };
  return { name, isDeleted: false, latest };
}

/**
 * A `catch` handler that maps not-found and access-denied errors to undefined, so the rest of the page still renders.
 */
function unlessHidden(error: unknown): undefined {
  return error instanceof SluiceError && error.code === 'REGISTRY_ACCESS_DENIED' ? undefined : unlessNotFound(error);
}

function readSubject({ schemas, params }: ApiRequest): Promise<SubjectDetails> {
  const name = params['name']!;
  return schemas.ask(async (registry) => {
    const [all, versions = [], compatibility, mode] = await Promise.all([
      registry.versions(name, { deleted: true }),
      registry.versions(name).catch(unlessNotFound),
      settingOf(async (defaultToGlobal) => (await registry.config(name, { defaultToGlobal }))?.compatibilityLevel),
      settingOf((defaultToGlobal) => registry.mode(name, { defaultToGlobal })),
    ]);
    const live = new Set(versions);
    const ascending = all.toSorted((left, right) => left - right);
    return {
      name,
      versions: ascending.filter((version) => live.has(version)),
      deletedVersions: ascending.filter((version) => !live.has(version)),
      compatibility,
      mode,
    };
  });
}

/** Some registries do not support modes and reject the request. */
async function settingOf(read: (orDefault: boolean) => Promise<string | undefined>): Promise<SubjectSetting | null> {
  const ifRejected = recoverWith(undefined, 'REGISTRY_REFUSED', 'REGISTRY_ACCESS_DENIED');
  const own = await read(false).catch(unlessNotFound).catch(ifRejected);
  const value = own ?? (await read(true).catch(unlessNotFound).catch(ifRejected));
  return value === undefined ? null : { value, isInherited: own === undefined };
}

/** Registries accept versions and settings for any name, so a change could bring back a subject that was just deleted. */
function ofSubject(makePlan: (request: ApiRequest) => Promise<Plan>): typeof makePlan {
  return async (request) => {
    const subject = request.params['name']!;
    const versions = await request.schemas.ask((registry) => registry.versions(subject)).catch(unlessHidden);
    return { ...(await makePlan(request)), identity: { [`subject ${subject}`]: versions !== undefined } };
  };
}

function needing(operation: SubjectOperation, makePlan: (request: ApiRequest) => Promise<Plan>): typeof makePlan {
  return async (request) => {
    const plan = await makePlan(request);
    return { ...plan, refusal: (await request.schemas.whyDenied(request.params['name']!, operation)) ?? plan.refusal };
  };
}

function planOfSettings({ schemas, params, body }: ApiRequest): Promise<Plan> {
  return schemas.ask((registry) => planSchemaSettings(registry, params['name'], settingsIn(body)));
}

function settingsIn(body: unknown): ChangeSubjectRequest {
  const { compatibility, mode } = checkedBody<ChangeSubjectRequest>(body, {}, { compatibility: text, mode: text });
  if (compatibility === undefined && mode === undefined) throw invalidRequest('compatibility or mode is required');
  return { compatibility, mode };
}

async function changeSubject({ schemas, params, body }: ApiRequest): Promise<void> {
  const name = params['name']!;
  const { compatibility, mode } = settingsIn(body);
  await schemas.change(async (registry) => {
    if (compatibility === 'DEFAULT') await registry.deleteConfig(name);
    else if (compatibility !== undefined) await registry.setConfig(name, { compatibilityLevel: compatibility });
    if (mode === 'DEFAULT') await registry.deleteMode(name);
    else if (mode !== undefined) await registry.setMode(name, mode);
  });
}

function planDeletion({ cluster, schemas, params, body }: ApiRequest): Promise<Plan> {
  const version = params['version'] === undefined ? undefined : versionOf(params['version']);
  const { permanent } = checkedBody<DeleteSchemaRequest>(body, {}, { permanent: flag });
  const subject = params['name']!;
  return schemas.ask(async (registry) => {
    const plan = await planSchemaDeletion(registry, cluster, { subject, version, permanent });
    // Unlike the CLI, this route does not perform the soft delete itself.
    const live = permanent ? await registry.versions(subject).catch(unlessNotFound) : undefined;
    const isLive = plan.targets?.some((each) => live?.includes(Number(each['version'])));
    return isLive
      ? { ...plan, refusal: plan.refusal ?? 'the schema must be soft-deleted before it can be permanently deleted' }
      : plan;
  });
}

async function deleteSchemas({ schemas, params, body }: ApiRequest): Promise<void> {
  const { name = '', version } = params;
  const how = checkedBody<DeleteSchemaRequest>(body, {}, { permanent: flag });
  await schemas.change<unknown>((registry) =>
    version === undefined ? registry.deleteSubject(name, how) : registry.deleteVersion(name, versionOf(version), how),
  );
}

function versionOf(written: string | null | undefined): number | 'latest' {
  if (written === 'latest') return written;
  if (!/^[1-9]\d{0,9}$/.test(written ?? '')) throw invalidRequest('version must be a positive integer or latest');
  return Number(written);
}

const REFERENCE = fields<SchemaReference>({ name: text, subject: text, version: wholeNumber(1) }, {});

function schemaIn(body: unknown): SchemaText {
  const required = { type: oneOf('AVRO', 'PROTOBUF', 'JSON'), schema: text };
  const { type, schema, references = [] } = checkedBody<NewSchema>(body, required, { references: listOf(REFERENCE) });
  return { schemaType: type, schema, references };
}

async function checkSchema({ schemas, params, body }: ApiRequest): Promise<SchemaCheck> {
  const schema = schemaIn(body);
  const verdict = await schemas.ask((registry) => registry.check(params['name']!, schema));
  return { isCompatible: verdict.isCompatible, reasons: verdict.messages, warnings: verdict.warnings };
}

function planOfRegistration({ schemas, params, body }: ApiRequest): Promise<Plan> {
  const [subject, schema] = [params['name']!, schemaIn(body)];
  return schemas.ask(async (registry) => {
    const plan = planRegistration([{ subject }]);
    if (await registry.find(subject, schema).catch(recoverWith(undefined))) return { ...plan, targets: [] };
    const warnings: string[] = [];
    return validated({ ...plan, warnings, refusal: await whyNoRegistration(registry, subject) }, async () => {
      const verdict = await registry.check(subject, schema);
      if (!verdict.isCompatible)
        throw new SluiceError('SCHEMA_INCOMPATIBLE', `the schema is not compatible with ${subject}`);
      warnings.push(...(verdict.warnings ?? []));
    });
  });
}

function registerSchema({ schemas, params, body }: ApiRequest): Promise<RegisteredVersion> {
  const [name, schema] = [params['name']!, schemaIn(body)];
  return schemas.change(async (registry) => {
    const known = await registry.find(name, schema).catch(recoverWith(undefined));
    const { id, version, warnings } = await registry.register(name, schema);
    const registered = { id, version: version ?? (await registry.find(name, schema)).version, warnings };
    return registered.version === known?.version ? { ...registered, isUnchanged: true } : registered;
  });
}

/**
 * Other registries resolve `latest` to a deleted version if deleted versions are included, so exclude them for
 * `latest`.
 */
function anyVersion(registry: RegistryClient, name: string, written: string | null | undefined) {
  const version = versionOf(written);
  return registry.version(name, version, { deleted: version !== 'latest' });
}

function readVersion({ schemas, params }: ApiRequest): Promise<SchemaVersion> {
  const name = params['name']!;
  return schemas.ask(async (registry) => {
    const { version, id, schemaType: type, schema, references } = await anyVersion(registry, name, params['version']);
    const ids = (await registry.referencedBy(name, version).catch(unlessHidden)) ?? [];
    const users = await inParallel(ids.slice(0, MAX_REFERRING_SCHEMAS), { limit: CONCURRENT_REQUESTS }, (each) =>
      registry.versionsOfId(each, { subject: name }).catch(unlessHidden),
    );
    const referencedBy = users.flatMap((each) => each ?? []).slice(0, MAX_REFERRING_SCHEMAS);
    return { subject: name, version, id, type, schema, references, referencedBy };
  });
}

async function compareVersions({ schemas, params, query }: ApiRequest): Promise<ChangedLine[]> {
  const read = (end: string) => schemas.ask((registry) => anyVersion(registry, params['name']!, query.get(end)));
  const [from, to] = await Promise.all([read('from'), read('to')]);
  return schemas.run('compare', { from, to });
}

async function readTopicSchemas({ schemas, params, admin }: ApiRequest): Promise<TopicSchemas> {
  const topic = params['name']!;
  const hasRegistry = await schemas.hasRegistry();
  const names = hasRegistry ? await schemas.subjectNames({ deleted: false }) : [];
  const [described] = await admin.describeConfigs([{ type: 'topic', name: topic }]);
  const configs = described?.ok ? described.entries : undefined;
  const configOf = (name: string) => configs?.find((each) => each.name === name)?.value;
  const describe = async (part: 'key' | 'value'): Promise<PartSchemas> => {
    // With this strategy, a subject is the topic's name and the full name of a record, which has no dash.
    const hasManyTypes = configOf(`confluent.${part}.subject.name.strategy`)?.endsWith('TopicRecordNameStrategy');
    const isOwn = (name: string): boolean =>
      hasManyTypes
        ? name.startsWith(`${topic}-`) && !name.includes('-', topic.length + 1)
        : name === `${topic}-${part}`;
    const own = names.filter(isOwn).slice(0, MAX_SUBJECTS_OF_TOPIC);
    const checksPayload = configOf(`sluice.${part}.schema.payload.validation`) === 'true';
    const checksId = configOf(`confluent.${part}.schema.validation`) === 'true';
    return {
      subjects: await inParallel(own, { limit: CONCURRENT_REQUESTS }, (name) => summaryOf(schemas, name)),
      file: schemas.fileOf(topic, part)?.name ?? null,
      validation: configs === undefined ? null : checksPayload ? 'payload' : checksId ? 'id' : 'none',
    };
  };
  return { hasRegistry, key: await describe('key'), value: await describe('value') };
}

function makeExample({ schemas, params, query }: ApiRequest): Promise<SchemaExample> {
  const choice = {
    subject: query.get('subject') || undefined,
    version: numberParameter(query, 'version'),
    message: query.get('message') || undefined,
  };
  return schemas.example(params['name']!, choiceParameter(query, 'part', ['key', 'value'], 'value'), choice);
}
