/**
 * Runs the steps of the release workflow that need neither GitHub nor a container engine, against registries on loopback.
 * The wheel needs nodejs.org if this Node has no license file.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, type TestContext, test } from 'node:test';
import { npm } from '../../scripts/release/run-npm.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { builtPath } from '../harness/system/paths.ts';
import { runProgram } from '../harness/system/program.ts';
import { timeout } from './fresh-clone.ts';

const output = makeTemporaryDirectory('sluice-release-steps');
after(() => rmSync(output, { recursive: true, force: true }));

async function step(parameters: readonly string[], variables = {}): Promise<void> {
  const environment = { SLUICE_RELEASE_DIRECTORY: output, NPM_TOKEN: '', PYPI_TOKEN: '', ...variables };
  const command = ['scripts/release/release-step.ts', ...parameters];
  const { exitCode, stdout, stderr } = await runProgram(process.execPath, command, {
    workingDirectory: builtPath('..'),
    environment,
    timeoutMs: timeout,
  });
  if (exitCode !== 0) throw new Error(`${stdout}${stderr}`);
}

/** Has no packages, and records each upload. */
async function startRegistry(context: TestContext) {
  const uploads: { path: string; authorization: string | undefined; body: string }[] = [];
  const server = createServer(async (request, response) => {
    const upload = { path: request.url!, authorization: request.headers.authorization, body: await text(request) };
    if (request.method !== 'GET') uploads.push(upload);
    response.writeHead(request.method === 'GET' ? 404 : 200).end('{}');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server[Symbol.asyncDispose]());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, uploads };
}

test('a release step fails on a wrong tag, or a missing destination, scope or build output', async (context) => {
  const { url, uploads } = await startRegistry(context);
  await assert.rejects(step(['packages', 'v0.0.1', 'acme']), /the tag is v0\.0\.1, but package\.json has/);
  await assert.rejects(step(['publish-packages', '']), /the registry URL is missing/);
  await assert.rejects(step(['publish-wheels', '']), /the upload URL is missing/);
  await assert.rejects(step(['publish-image', 'acme/sluice']), /name the image with its registry/);
  await assert.rejects(step(['site'], { NPM_SCOPE: '' }), /NPM_SCOPE is missing/);
  await assert.rejects(step(['publish-packages', url], { NPM_TOKEN: 'secret' }), /run the build step first/);
  assert.deepEqual(uploads, []);
});

test('npm packages are published to the given registry, regardless of the npm configuration', {
  timeout,
}, async (context) => {
  const [named, configured] = [await startRegistry(context), await startRegistry(context)];
  writeFileSync(join(output, 'package.json'), JSON.stringify({ name: '@acme/sample', version: '1.2.3', files: [] }));
  mkdirSync(join(output, 'packages'));
  await npm(output, 'pack', '--pack-destination', 'packages');
  const userConfig = join(output, 'npmrc');
  writeFileSync(userConfig, `@acme:registry=${configured.url}\n`);
  const variables = { NPM_TOKEN: 'secret', npm_config_userconfig: userConfig, npm_config_registry: configured.url };
  await assert.rejects(step(['publish-packages', named.url]), /NPM_TOKEN is missing/);
  await step(['publish-packages', named.url], variables);
  const uploads = named.uploads.map(({ path, authorization }) => [decodeURIComponent(path), authorization]);
  assert.deepEqual([uploads, configured.uploads], [[['/@acme/sample', 'Bearer secret']], []]);
});

/** Issues OIDC identities as GitHub does, and exchanges them as npm and PyPI do. Requests that match `rejected` fail. */
async function startTrustingRegistry(context: TestContext) {
  const state = { rejected: /^$/, uploads: new Map<string, string>() };
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(decodeURIComponent(request.url!), url);
    const [body, { authorization }] = [await text(request), request.headers];
    const replyIf = (isAllowed: boolean, result = {}) =>
      response.writeHead(isAllowed ? 200 : 403).end(JSON.stringify(isAllowed ? result : { message: 'denied' }));
    if (state.rejected.test(`${request.method} ${pathname}`)) return replyIf(false);
    if (pathname === '/identity')
      return replyIf(authorization === 'Bearer job', { value: searchParams.get('audience') });
    if (pathname === '/_/oidc/audience') return replyIf(true, { audience: 'index' });
    if (pathname === '/_/oidc/mint-token') return replyIf(JSON.parse(body).token === 'index', { token: 'minted' });
    if (pathname.includes('/oidc/')) return replyIf(authorization === 'Bearer npm:127.0.0.1', { token: 'minted' });
    const stored = state.uploads.get(pathname);
    if (request.method === 'GET') return response.writeHead(stored ? 200 : 404).end(stored ?? '{}');
    const isAllowed = !stored && ['Bearer minted', `Basic ${btoa('__token__:minted')}`].includes(authorization!);
    if (isAllowed) state.uploads.set(pathname, body);
    return replyIf(isAllowed);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server[Symbol.asyncDispose]());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const job = {
    GITHUB_ACTIONS: 'true',
    ACTIONS_ID_TOKEN_REQUEST_URL: `${url}/identity`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'job',
    // Signing would contact Sigstore.
    npm_config_provenance: 'false',
  };
  return { url, state, job };
}

test('trusted publishing checks every package first, reports a partial release, and resumes it', {
  timeout,
}, async (context) => {
  const { url, state, job } = await startTrustingRegistry(context);
  const directory = join(output, 'trusted');
  mkdirSync(join(directory, 'packages'), { recursive: true });
  for (const name of ['@acme/a', '@acme/b']) {
    writeFileSync(join(directory, 'package.json'), JSON.stringify({ name, version: '1.2.3', files: [] }));
    await npm(directory, 'pack', '--pack-destination', 'packages');
  }
  const publish = () => step(['publish-packages', url], { ...job, SLUICE_RELEASE_DIRECTORY: directory });
  state.rejected = /POST .*@acme\/b/;
  await assert.rejects(publish(), /trusted publishing failed for @acme\/b: .*403.*denied/);
  assert.equal(state.uploads.size, 0);
  state.rejected = /PUT .*@acme\/b/;
  await assert.rejects(publish(), /incomplete\. Published: acme-a-1\.2\.3\.tgz\. Remaining: acme-b-/);
  // As after a manual first release, a published package needs no trusted publisher.
  state.rejected = /POST .*@acme\/a/;
  await publish();
  assert.deepEqual([...state.uploads.keys()], ['/@acme/a', '/@acme/b']);
});

test('the access check fails if PyPI does not trust the workflow', async (context) => {
  const { url, state, job } = await startTrustingRegistry(context);
  state.rejected = /mint-token/;
  const parameters = ['check-access', url, `${url}/legacy/`, `${new URL(url).host}/sluice`];
  const variables = { ...job, IMAGE_USER: 'acme', IMAGE_TOKEN: 'secret' };
  await assert.rejects(step(parameters, variables), /trusted publishing failed for the wheels: .*403/);
});

test('the wheel is built, smoke-tested and uploaded', { timeout }, async (context) => {
  const { url, uploads } = await startRegistry(context);
  await step(['wheel']);
  assert.ok(readFileSync(join(output, 'node-versions.txt'), 'utf8').includes(`.whl: contains Node ${process.version}`));
  await step(['publish-wheels', `${url}/legacy/`], { PYPI_TOKEN: 'secret' });
  assert.deepEqual(
    uploads.map(({ path, authorization, body }) => [path, authorization, /filename="(.*?)"/.exec(body)?.[1]]),
    [['/legacy/', `Basic ${btoa('__token__:secret')}`, readdirSync(join(output, 'wheels'))[0]]],
  );
  const trusting = await startTrustingRegistry(context);
  await step(['publish-wheels', `${trusting.url}/legacy/`], trusting.job);
  assert.deepEqual([...trusting.state.uploads.keys()], ['/legacy/']);
});
