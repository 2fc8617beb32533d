/**
 * One user's view of the schemas. Registry requests are made as that user, and responses are never shared between
 * users.
 */

import { tlsOf } from '../../../../client/base/options.ts';
import { withClusterCredentials } from '../../../../client/schemas/cluster-credentials.ts';
import { findSchemaRegistry } from '../../../../client/schemas/find-registry.ts';
import type { FileSchema } from '../../../../client/schemas/record-decoder.ts';
import { RegistryClient } from '../../../../client/schemas/registry-client.ts';
import { unlessNotFound } from '../../../../client/schemas/registry-errors.ts';
import type { RegistryOptions } from '../../../../client/schemas/registry-options.ts';
import type { SchemaVersion, SubjectVersion } from '../../../../client/schemas/registry-types.ts';
import { BoundedMap } from '../../../../common/base/collections/bounded-map.ts';
import { messageOf, recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { UserConnection } from '../../../../server/http/login/user-connection.ts';
import { RequestError } from '../../../../server/http/request-error.ts';
import { titleOf, topicOfSubject } from '../../../../server/registry/permissions.ts';
import { deniedTopics } from '../../../inspect/cluster/allowed-operations.ts';
import type { DecodedData, SchemaChoice, SchemaExample } from '../api-types.ts';
import type { SchemaProcesses } from './schema-processes.ts';
import type { DecodedParts, Job, Jobs, Lookup, Part, TopicFiles } from './worker-messages.ts';

/** Where schemas come from. Only the operator who starts the console can configure this. */
export interface SchemaSources {
  /** Default: the registry of the cluster. */
  readonly registry?: RegistryOptions | undefined;
  /** Whether to send the user's cluster credentials to `registry`. The built-in registry always receives them. */
  readonly sharesLogin?: boolean;
  /** By topic. */
  readonly files?: ReadonlyMap<string, TopicFiles>;
}

export interface UserSchemasOptions {
  readonly sources: SchemaSources;
  readonly processes: SchemaProcesses;
  readonly hasLoggedIn: boolean;
}

export type SubjectOperation = 'write' | 'delete' | 'alterConfigs';

type Connection = Pick<UserConnection, 'cluster' | 'target' | 'guard'>;

/** A user is waiting for the page. */
const TIMEOUTS = { requestTimeoutMs: 8000, operationTimeoutMs: 8000 };
/** The maximum time before a permission or schema change takes effect. */
const CACHE_MS = 10_000;
const MAX_CACHED = 1000;
/** The maximum number of schemas that a worker parses to find one message type. */
const MAX_CANDIDATES = 10;
const NOT_FORWARDED = 'your credentials are not forwarded to the registry';

let scopes = 0;

export class UserSchemas {
  readonly #connection: Connection;
  readonly #options: UserSchemasOptions;
  #cache = this.#emptyCache(Number.NEGATIVE_INFINITY);

  constructor(connection: Connection, options: UserSchemasOptions) {
    this.#connection = connection;
    this.#options = options;
  }

  /** The key under which workers cache data for this user. It changes when the cache expires. */
  get scope(): string {
    return this.#currentCache().scope;
  }

  async hasRegistry(): Promise<boolean> {
    return this.#options.sources.registry !== undefined || (await this.#clusterRegistry()) !== undefined;
  }

  filesOf(topic: string): TopicFiles {
    return this.#options.sources.files?.get(topic) ?? {};
  }

  fileOf(topic: string, part: Part): FileSchema['files'][number] | undefined {
    return this.filesOf(topic)[part]?.files[0];
  }

  /** Rejects with NO_REGISTRY if there is none. */
  async ask<T>(operation: (registry: RegistryClient) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    try {
      const options = { ...TIMEOUTS, ...(await this.#registryOptions(ended)) };
      // If a broker goes down, another one can serve the built-in registry.
      const findAgain = (): Promise<RegistryOptions> => {
        this.#cache.answers.delete('url');
        return this.#registryOptions(ended);
      };
      const settings = this.#options.sources.registry === undefined ? { findAgain } : { failsFast: true };
      return await operation(new RegistryClient(options, { ...settings, signal }));
    } finally {
      end();
    }
  }

  /** Like `ask`, for an operation that changes the registry. */
  async change<T>(operation: (registry: RegistryClient) => Promise<T>): Promise<T> {
    if (this.#isReadOnly()) {
      const remedy = 'Use sluice schemas, or a console with --registry-login.';
      throw new RequestError(403, 'READ_ONLY', `Schemas are read-only, because ${NOT_FORWARDED}.`, remedy);
    }
    try {
      return await this.ask(operation);
    } finally {
      this.#cache = this.#emptyCache(Number.NEGATIVE_INFINITY);
    }
  }

  /** Why the user is known not to be allowed a change of the subject. Only the built-in registry follows topic ACLs. */
  async whyDenied(subject: string, operation: SubjectOperation): Promise<string | undefined> {
    if (this.#isReadOnly()) return NOT_FORWARDED;
    if (this.#options.sources.registry !== undefined) return undefined;
    const topics = [topicOfSubject(subject)];
    const [denied] = await deniedTopics(this.#connection.cluster, topics, operation).catch(recoverWith([]));
    return denied && `you lack the ${titleOf(Operation[operation])} permission on topic ${denied}`;
  }

  #isReadOnly(): boolean {
    const { sources, hasLoggedIn } = this.#options;
    return hasLoggedIn && sources.registry !== undefined && !sources.sharesLogin;
  }

  /** Returns the subjects of all contexts, sorted. */
  subjectNames({ deleted }: { readonly deleted: boolean }): Promise<readonly string[]> {
    return this.#cached(`subjects ${deleted}`, () =>
      this.ask(async (registry) => {
        const prefix = (await registry.contexts()).some((name) => name !== '.') ? ':*:' : undefined;
        return (await registry.subjects({ prefix, deleted })).sort();
      }),
    );
  }

  /** Adds the subject and version to a decoded key or value, if the registry can provide them. */
  async withSubject(topic: string, part: Part, decoded: DecodedParts[Part]): Promise<DecodedData | undefined> {
    if (decoded === undefined) return undefined;
    const { guid, isRegistryAway, ...data } = decoded;
    if ((data.id === null && guid === undefined) || this.filesOf(topic)[part] !== undefined) return data;
    if (isRegistryAway) return data;
    const subject = `${topic}-${part}`;
    const find = async (registry: RegistryClient): Promise<(SubjectVersion & { id?: number }) | undefined> => {
      if (guid !== undefined) {
        const { version, id } = await registry.find(subject, await registry.schemaByGuid(guid), { deleted: true });
        return { subject, version, id };
      }
      const versions =
        (await registry.versionsOfId(data.id!, { subject, deleted: true }).catch(unlessNotFound)) ??
        (await registry.versionsOfId(data.id!, { deleted: true }));
      const found = versions.findLast((each) => each.subject === subject) ?? versions[0];
      return found && { subject: found.subject, version: found.version };
    };
    const found = await this.#cached(`${data.id ?? guid} ${subject}`, () =>
      this.ask(find).catch(recoverWith(undefined)),
    );
    return { ...data, ...found };
  }

  /** Rejects with SERIALIZATION_FAILED, which names the field. */
  async encode(topic: string, part: Part, choice: SchemaChoice, json: string): Promise<Uint8Array> {
    try {
      return await this.run('encode', { part, choice, json, file: this.filesOf(topic)[part] });
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      throw new SluiceError(error.code, `The ${part} cannot be encoded: ${messageOf(error)}`, error);
    }
  }

  example(topic: string, part: Part, choice: SchemaChoice): Promise<SchemaExample> {
    return this.run('example', { part, choice, file: this.filesOf(topic)[part] });
  }

  /** Runs a job in a worker. */
  run<Name extends keyof Jobs>(name: Name, input: Jobs[Name]['input'], signal?: AbortSignal) {
    // The full list of schemas can be large, so it is only cached for the duration of one job.
    let latest: Promise<SchemaVersion[]> | undefined;
    const lookUp = async (lookup: Lookup): Promise<unknown> => {
      if (lookup.method !== 'schemasWithMessage') return this.ask((registry) => answer(registry, lookup), signal);
      latest ??= this.ask((registry) => registry.latestVersions(), signal).catch(noneUnlessAway);
      return candidatesFor(...lookup.parameters, await latest);
    };
    return this.#options.processes.run({ name, input } as Job, lookUp, signal) as Promise<Jobs[Name]['output']>;
  }

  async #registryOptions(ended: Promise<void>): Promise<RegistryOptions> {
    const { registry, sharesLogin } = this.#options.sources;
    const { target, guard } = this.#connection;
    const login = { sasl: target.options.sasl, tls: target.currentTls?.() ?? tlsOf(target.options) };
    if (registry !== undefined) {
      return sharesLogin ? { ...registry, auth: withClusterCredentials(String(registry.url), login).auth } : registry;
    }
    const url = await this.#clusterRegistry();
    if (url !== undefined)
      return { ...withClusterCredentials(url, login), headers: () => guard?.proofHeaders(ended) ?? {} };
    throw new SluiceError('NO_REGISTRY', 'No schema registry is configured for this console.', {
      remedy: 'Set sluice.schema.registry.enable=true on the brokers, or start sluice console with --registry.',
    });
  }

  #clusterRegistry(): Promise<string | undefined> {
    const { cluster } = this.#connection;
    return this.#cached('url', () => cluster.retrying(undefined, () => findSchemaRegistry(cluster)));
  }

  #cached<T>(key: string, read: () => Promise<T>): Promise<T> {
    const { answers } = this.#currentCache();
    const known = answers.get(key) as Promise<T> | undefined;
    if (known !== undefined) return known;
    const answer = read();
    answers.set(key, answer);
    answer.catch(() => answers.delete(key));
    return answer;
  }

  #currentCache() {
    const nowMs = this.#connection.cluster.dependencies.clock.monotonicMs();
    if (nowMs >= this.#cache.expiresMs) this.#cache = this.#emptyCache(nowMs + CACHE_MS);
    return this.#cache;
  }

  #emptyCache(expiresMs: number) {
    return { expiresMs, scope: String(++scopes), answers: new BoundedMap<string, Promise<unknown>>(MAX_CACHED) };
  }
}

function answer(
  registry: RegistryClient,
  { method, parameters }: Exclude<Lookup, { method: 'schemasWithMessage' }>,
): Promise<unknown> {
  if (method === 'version') return registry.version(...parameters);
  return method === 'schemaById' ? registry.schemaById(...parameters) : registry.schemaByGuid(...parameters);
}

/** Treats a missing registry, or one that will not list schemas for this user, as empty. */
function noneUnlessAway(error: unknown): [] {
  if (!(error instanceof SluiceError) || error.code === 'REGISTRY_UNREACHABLE' || error.code === 'ABORTED') throw error;
  return [];
}

/**
 * Matches on the schema text, because only workers may parse schemas. The subject named after the message comes first,
 * then the newest schemas.
 */
function candidatesFor(fullName: string, versions: readonly SchemaVersion[]): SchemaVersion[] {
  const words = fullName.split('.');
  const declares = (text: string) => text.matchAll(/\bmessage\s+(\w+)/g).some(([, name]) => name === words.at(-1));
  return versions
    .filter(
      ({ schemaType, schema }) =>
        schemaType === 'PROTOBUF' && words.every((word) => schema.includes(word)) && declares(schema),
    )
    .sort((a, b) => Number(b.subject === fullName) - Number(a.subject === fullName) || b.id - a.id)
    .slice(0, MAX_CANDIDATES);
}
