/**
 * Serves the Confluent Schema Registry REST API: routes each request, authorizes it, and maps failures to error codes.
 */
import type { Clock } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import type { Exchange } from '../http/listener.ts';
import { RequestError } from '../http/request-error.ts';
import { Download, sendDownload } from '../http/responses.ts';
import { findRoute, type Params } from '../http/router.ts';
import { readBody } from '../http/validation.ts';
import { type CheckerOptions, SchemaChecker } from './checker/schema-checker.ts';
import { badRequest, RegistryCode, RegistryError } from './errors.ts';
import type { RegistryAccess } from './permissions.ts';
import { sendError, sendResult } from './responses.ts';
import { checkContentType, parseBody } from './routes/bodies.ts';
import { contextNamed, scopeOf } from './routes/parameters.ts';
import { type Call, checkPermission, type Route } from './routes/route.ts';
import { SCHEMA_ROUTES } from './routes/schema-routes.ts';
import { SETTING_ROUTES } from './routes/setting-routes.ts';
import { SUBJECT_ROUTES } from './routes/subject-routes.ts';
import type { OtherFields } from './store/registry-state.ts';
import type { SchemaStore } from './store/schema-store.ts';
import { contextOf, qualify } from './store/subjects.ts';

/** Lookup by ID comes first, because the router tries routes in order. */
export const ROUTES: readonly Route[] = [...SCHEMA_ROUTES, ...SUBJECT_ROUTES, ...SETTING_ROUTES];

/** Large enough for the largest schema, even with its quotes escaped. */
const MAX_BODY_BYTES = 4 * 2 ** 20;
/** The total body size of all requests that are waiting for the leader or the checker. */
const MAX_PENDING_BYTES = 64 * 2 ** 20;
const NO_BODY: OtherFields = {};

const STORE_ERRORS: Readonly<Record<string, number>> = {
  REQUEST_TIMED_OUT: RegistryCode.timedOut,
  COORDINATOR_NOT_AVAILABLE: RegistryCode.forwardingFailed,
  POLICY_VIOLATION: RegistryCode.notPermitted,
  MESSAGE_TOO_LARGE: RegistryCode.schemaTooLarge,
};

export interface RegistryOptions extends CheckerOptions {
  readonly store: SchemaStore;
  readonly clusterId: () => string;
}

export class Registry {
  readonly #store: SchemaStore;
  readonly #clock: Clock;
  readonly #clusterId: () => string;
  readonly #checker: SchemaChecker;
  #pendingBytes = 0;

  constructor(options: RegistryOptions) {
    this.#store = options.store;
    this.#clock = options.clock;
    this.#clusterId = options.clusterId;
    this.#checker = new SchemaChecker(options);
  }

  /** Responds to any path. Rejects only on a bug or a broken connection. */
  async serve(exchange: Exchange, access: RegistryAccess): Promise<void> {
    const { response } = exchange;
    try {
      const result = await this.#respond(exchange, access);
      if (result instanceof Download) await sendDownload(response, result);
      else sendResult(response, result);
    } catch (error) {
      const known = registryErrorOf(error);
      if (known === undefined || response.headersSent) throw error;
      sendError(response, known);
    }
  }

  close(): Promise<void> {
    return this.#checker.close();
  }

  async #respond(exchange: Exchange, access: RegistryAccess): Promise<unknown> {
    const { route, params, context } = routeOf(exchange);
    const { permission, lesserPermission } = route;
    const scope = scopeOf(context, params.subject);
    const isConditional =
      scope !== null &&
      lesserPermission &&
      !access.has(permission!.operation, scope) &&
      access.has(lesserPermission.operation, scope);
    if (permission?.on === 'target' && !isConditional) checkPermission(access, permission.operation, scope);
    const bytes = route.method === 'POST' || route.method === 'PUT' ? await this.#read(exchange) : undefined;
    this.#pendingBytes += bytes?.length ?? 0;
    try {
      const body = bytes === undefined ? NO_BODY : parseBody(bytes);
      if (!route.skipsCatchUp) await this.#store.catchUp();
      else if (this.#store.loading !== undefined) await this.#store.loading;
      const call: Call = {
        store: this.#store,
        state: this.#store.state,
        checker: this.#checker,
        clock: this.#clock,
        clusterId: this.#clusterId,
        access,
        allowed: (subject) => permission === null || access.has(permission.operation, subject),
        context,
        scope,
        subject: scope ?? '',
        params,
        query: exchange.query,
        body,
      };
      if (isConditional && !lesserPermission.isEnoughFor(call)) checkPermission(access, permission!.operation, scope);
      return await route.handle(route.isOfSubject ? withAliasResolved(call, route) : call);
    } finally {
      this.#pendingBytes -= bytes?.length ?? 0;
    }
  }

  async #read({ request }: Exchange): Promise<Buffer> {
    checkContentType(request);
    const bytes = await readBody(request, this.#clock, MAX_BODY_BYTES);
    if (this.#pendingBytes + bytes.length <= MAX_PENDING_BYTES) return bytes;
    throw new RegistryError(RegistryCode.busy, 'Too many requests are in progress. Try again.');
  }
}

/** A base URL may end with a slash, and with `/contexts/NAME`. */
function routeOf({ request, response, path }: Exchange): { route: Route; params: Params; context?: string } {
  const plain = path.replace(/\/+/g, '/').replace(/(.)\/$/, '$1');
  const [, name, rest = plain] = /^\/contexts\/([^/]+)(\/.+)$/.exec(plain) ?? [];
  const { ofPath, route, params } = findRoute(ROUTES, request.method, rest);
  if (ofPath.length === 0) throw new RegistryError(RegistryCode.unknownPath, 'HTTP 404 Not Found');
  if (route === undefined) {
    response.setHeader('allow', ofPath.map(({ method }) => method).join(', '));
    throw new RegistryError(RegistryCode.wrongMethod, 'HTTP 405 Method Not Allowed');
  }
  if (name === undefined) return { route, params };
  try {
    return { route, params, context: contextNamed(decodeURIComponent(name)) };
  } catch {
    throw badRequest('the path is not encoded correctly');
  }
}

/** The client needs permission on both the alias and its target. Aliases are not resolved recursively. */
function withAliasResolved(call: Call, { permission }: Route): Call {
  const alias = call.scope === null ? undefined : call.state.config(call.scope)?.alias;
  if (typeof alias !== 'string' || alias === '') return call;
  const subject = qualify(contextOf(call.subject), alias);
  checkPermission(call.access, permission!.operation, subject);
  return { ...call, scope: subject, subject };
}

function registryErrorOf(error: unknown): RegistryError | undefined {
  if (error instanceof RegistryError) return error;
  if (error instanceof RequestError) return new RegistryError(error.status, error.message);
  if (!(error instanceof SluiceError)) return undefined;
  const message = error.remedy === undefined ? error.message : `${error.message.replace(/\.$/, '')}. ${error.remedy}`;
  return new RegistryError(STORE_ERRORS[error.code] ?? RegistryCode.storeFailed, message);
}
