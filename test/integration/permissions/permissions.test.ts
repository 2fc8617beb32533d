/**
 * Every permission check that is not declared with its handler, and every route of the console and the schema registry.
 * A new check or route fails here until it has a row in permissions/.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it, mock } from 'node:test';
import { AclAccess } from '../../../src/common/security/access.ts';
import { createHandlers } from '../../../src/server/broker/requests/handlers.ts';
import { ROUTES as REGISTRY_ROUTES } from '../../../src/server/registry/registry.ts';
import { planRoutesOf } from '../../../src/tools/console/api/plan-routes.ts';
import { ROUTES as CONSOLE_ROUTES } from '../../../src/tools/console/web-console.ts';
import { projectRoot } from '../../harness/system/paths.ts';
import { API_ROWS, FORBIDDEN_ROWS } from './api-rows.ts';
import { CONSOLE_ROWS, inSession, sendAsPage } from './console-rows.ts';
import { REGISTRY_ROWS } from './registry-rows.ts';
import { createResources } from './resources.ts';
import type { Row } from './row.ts';
import type { Permission } from './secured-broker.ts';
import { PASSWORD, SecuredBroker } from './secured-broker.ts';

const ROWS = [...API_ROWS, ...REGISTRY_ROWS, ...CONSOLE_ROWS];

/** Checks that no row can reach, and the tests that cover them. */
const TESTED_ELSEWHERE = [
  // replication-streams.test.ts revokes the permission while a stream is open.
  'src/server/broker/requests/handlers/sluice-replicate.ts',
];

let broker: SecuredBroker;
/** The stack traces of all checks that have denied a permission. */
const denials = new Set<string>();

before(async () => {
  broker = await SecuredBroker.start();
  await createResources(broker);
});

after(() => broker?.[Symbol.asyncDispose]());

// Denials come first, because the delayed effects of a permitted request would look like those of a denied one.
describe('a user with every other permission is denied', () => {
  itDenies(ROWS.filter(({ hasEffect }) => !hasEffect));
  for (const row of FORBIDDEN_ROWS) it(nameOf(row), () => assertDenied(row, undefined));
});

describe('the console', () => {
  const planned = new Set(planRoutesOf(CONSOLE_ROUTES).map(endpointOf));
  const toPlan = (path: string) => path.replace('/api/', '/api/plans/');
  const plans = CONSOLE_ROWS.filter(({ endpoint }) => planned.has(toPlan(endpoint)));
  const requests = [...CONSOLE_ROWS, ...plans.map((row) => ({ ...row, url: toPlan(row.url) }))];

  it('serves no route or plan without a session', async () => {
    for (const request of requests)
      assert.deepEqual((await sendAsPage(broker.brokerConsole, request)).errors, ['401'], request.url);
  });

  // Brokers report no permissions for a transactional ID, or for a subject whose topic does not exist.
  const UNFORESEEN = /transactions\/\w+\/abort|subjects\/(memos|stale)/;
  for (const row of plans.filter(({ url }) => !UNFORESEEN.test(url))) {
    for (const permission of row.needs ?? []) {
      it(`does not preview ${nameOf(row)} as possible without ${permission}`, async () => {
        await row.prepare?.(broker);
        await broker.allowAllExcept(permission.split(' | '));
        const request = { ...row, url: toPlan(row.url) };
        const { errors, text } = await inSession(broker.console, (page) => sendAsPage(page, request));
        assert.ok(errors.length > 0 || JSON.parse(text).refusal !== undefined, text);
      });
    }
  }

  it('reveals and changes nothing in any route or plan for a user without permissions', async () => {
    // The super user's session has cached what the user may not see.
    await broker.brokerConsole.call('POST', '/api/session', { user: 'admin', password: PASSWORD });
    for (const request of requests) if (request.method === 'GET') await sendAsPage(broker.brokerConsole, request);
    broker.brokerConsole.cookie = '';
    await broker.allowOnly([]);
    await inSession(broker.brokerConsole, async (page) => {
      for (const request of requests) {
        await broker.assertNoEffect(async () => {
          const { text } = await sendAsPage(page, request);
          const revealed = text.match(/secret-\w+/g)?.filter((secret) => !request.url.includes(secret));
          assert.deepEqual(revealed ?? [], [], `${request.method} ${request.url}`);
        });
      }
    });
  });
});

describe('a user with every other permission is denied part of a request', () => {
  itDenies(ROWS.filter(({ hasEffect }) => hasEffect));
});

describe('the listed permissions are enough', () => {
  for (const row of ROWS) {
    for (const permissions of combinations([...(row.needs ?? []), ...(row.filters ?? []), ...(row.given ?? [])])) {
      it(`${nameOf(row)} with ${permissions.join(', ')}`, async () => {
        await row.prepare?.(broker);
        await broker.allowOnly(permissions);
        const { errors, text } = await row.send(broker);
        assert.deepEqual(errors, row.allowedWith === undefined ? [] : [row.allowedWith], text);
        if (row.reveals !== undefined) assert.match(text, row.reveals);
      });
    }
  }
});

describe('the permission test tables cover', () => {
  const missingFrom = (rows: readonly Row[], endpoints: readonly string[]) =>
    endpoints.filter((endpoint) => !rows.some((row) => row.endpoint === endpoint));

  it('every API that declares no permissions of its own', () => {
    const handlers = createHandlers(broker.services).filter(
      ({ permissions }) => permissions === 'checked by the handler',
    );
    assert.deepEqual(
      missingFrom(
        [...API_ROWS, ...FORBIDDEN_ROWS],
        handlers.map(({ api }) => api.name),
      ),
      [],
    );
  });

  it('every route of the console', () => {
    assert.deepEqual(missingFrom(CONSOLE_ROWS, CONSOLE_ROUTES.map(endpointOf)), []);
  });

  it('every route of the schema registry, except those that clients use to recognize it', () => {
    const open = ['GET /schemas/types', 'GET /', 'POST /', 'GET /v1/metadata/id'];
    assert.deepEqual(missingFrom(REGISTRY_ROWS, REGISTRY_ROUTES.map(endpointOf)), open);
  });

  // Mutation testing rewrites the sources, so their line numbers do not match those in stack traces.
  if ('__stryker__' in globalThis) return;

  it('every line of the server that checks a permission', () => {
    const traces = [...denials].join('\n').replaceAll('\\', '/');
    const lines = linesWithChecks();
    assert.ok(lines.length > 50, 'the search no longer recognizes the checks');
    assert.deepEqual(
      lines.filter((line) => !traces.includes(`${line}:`)),
      [],
    );
  });
});

function itDenies(rows: readonly Row[]): void {
  for (const row of rows) {
    for (const permission of [...(row.needs ?? []), ...(row.filters ?? [])])
      it(`${nameOf(row)} without ${permission}`, () => assertDenied(row, permission));
  }
}

/** `permission` is undefined if the request must fail even with all permissions. */
async function assertDenied(row: Row, permission: Permission | undefined): Promise<void> {
  await broker.allowAllExcept(permission?.split(' | ') ?? []);
  const isFilter = permission !== undefined && row.filters?.includes(permission);
  const prepare = async () => row.prepare?.(broker);
  const attempt = async () => {
    // A console session sends many requests whose responses the row does not examine.
    const { errors, text } = await ('url' in row ? row.send(broker) : recordingDenials(() => row.send(broker)));
    assert.deepEqual(errors, isFilter ? [] : [row.deniedWith ?? authorizationError(permission!)], text);
    if (isFilter || row.reveals !== undefined) assert.doesNotMatch(text, row.reveals!);
  };
  await (row.hasEffect ? prepare().then(attempt) : broker.assertNoEffect(attempt, prepare));
}

async function recordingDenials<T>(send: () => Promise<T>): Promise<T> {
  const spies = [mock.method(AclAccess.prototype, 'has'), mock.method(AclAccess.prototype, 'allowsSome')];
  try {
    return await send();
  } finally {
    for (const spy of spies) for (const { result, stack } of spy.mock.calls) if (!result) denials.add(stack.stack!);
    mock.reset();
  }
}

function authorizationError(permission: Permission): string {
  const resourceType = permission.split(' ')[1]!;
  return `${resourceType.replace(/[A-Z]/, '_$&').toUpperCase()}_AUTHORIZATION_FAILED`;
}

/** Every way to choose one alternative of each permission. */
function combinations([first, ...rest]: readonly Permission[]): Permission[][] {
  if (first === undefined) return [[]];
  return first.split(' | ').flatMap((choice) => combinations(rest).map((others) => [choice, ...others]));
}

function nameOf({ endpoint, title }: Row): string {
  return title ? `${endpoint} ${title}` : endpoint;
}

function endpointOf({ method, path }: { readonly method: string; readonly path: string }): string {
  return `${method} ${path}`;
}

/** As `path:line`. */
function linesWithChecks(): string[] {
  const check = /(\baccess|accessOf\(\w+\))\.(allows|allowsSome|has)\(|(?<!function )\bcheckPermission\(/;
  return readdirSync(join(projectRoot, 'src/server'), { recursive: true, encoding: 'utf8' })
    .map((file) => `src/server/${file.replaceAll('\\', '/')}`)
    .filter((path) => /(?<!\.test|\.test-support)\.ts$/.test(path) && !TESTED_ELSEWHERE.includes(path))
    .flatMap((path) =>
      readFileSync(join(projectRoot, path), 'utf8')
        .split('\n')
        .flatMap((line, index) => (check.test(line) ? `${path}:${index + 1}` : [])),
    );
}
