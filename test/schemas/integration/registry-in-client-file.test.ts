/** `schema.registry.url` and its credentials in a client properties file. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { RegistryClient } from '../../../src/client/schemas/registry-client.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { readSchemaSources } from '../../../src/tools/cli/commands/console/schema-sources.ts';
import { startRegistryProxy } from '../../harness/protocol/registry-proxy.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const cwd = makeTemporaryDirectory('sluice-client-file');
const broker = await startTestBroker({ schemaRegistry: true });
const other = await startTestBroker({ schemaRegistry: true });
const external = await startRegistryProxy(other.schemaRegistryUrl!);
after(async () => {
  await Promise.all([external[Symbol.asyncDispose](), broker.close(), other.close()]);
  rmSync(cwd, { recursive: true });
});
const brokers = `127.0.0.1:${broker.port}`;
const sluice = new SluiceCommand({ brokers, cwd, configHome: cwd });

// Both schemas have the ID 1.
for (const [url, subject, name] of [
  [broker.schemaRegistryUrl!, 'visits-value', 'views'],
  [external.url, 'refunds-value', 'cents'],
] as const) {
  const schema = JSON.stringify({ type: 'record', name: 'R', fields: [{ name, type: 'long' }] });
  await new RegistryClient({ url }).register(subject, { schemaType: 'AVRO', schema, references: [] });
}

const USER = 'basic.auth.user.info=key:a:b';
const BASIC = `Basic ${btoa('key:a:b')}`;

function file(...lines: string[]): string {
  const path = join(cwd, 'client.properties');
  writeFileSync(path, [`bootstrap.servers=${brokers}`, `schema.registry.url=${external.url}`, ...lines].join('\r\n'));
  return path;
}

/** Returns the output, followed by the credentials that the external registry received. */
async function run(line: string, environment = {}, input?: string): Promise<unknown[]> {
  external.authorizations.length = 0;
  const output = await sluice.output(line.split(' '), { environment, input });
  return [/refunds-value|visits-value|cents|views/.exec(output)?.[0], ...new Set(external.authorizations)];
}

test("commands use the file's registry, with its credentials", async () => {
  const path = file(USER);
  const config = `--command-config ${path}`;
  assert.deepEqual(await run(`produce refunds --schema latest ${config}`, {}, '{"cents":42}\n'), [undefined, BASIC]);
  assert.deepEqual(await run(`consume refunds --from-beginning --exit --decode ${config}`), ['cents', BASIC]);
  assert.deepEqual(await run(`schemas list ${config}`), ['refunds-value', BASIC]);
  assert.deepEqual(await run('schemas list', { SLUICE_COMMAND_CONFIG: path }), ['refunds-value', BASIC]);
  await run(`profile create team ${config}`);
  assert.deepEqual(await run('schemas list --profile team'), ['refunds-value', BASIC]);
  const options = { commandConfig: path, json: false, registryLogin: false, schemaFile: [], keySchemaFile: [] };
  const { registry } = await readSchemaSources(options);
  assert.deepEqual([registry?.url, registry?.auth], [external.url, { username: 'key', password: 'a:b' }]);
  assert.equal((await readSchemaSources({ ...options, registryLogin: true })).registry?.auth, undefined);
});

test('--registry and SLUICE_REGISTRY win, and credentials go only to the registry of their source', async () => {
  const list = `schemas list --command-config ${file(USER)}`;
  assert.deepEqual(await run(`${list} --registry ${external.url}/`), ['refunds-value', BASIC]);
  assert.deepEqual(await run(list, { SLUICE_REGISTRY: broker.schemaRegistryUrl }), ['visits-value']);
  file(USER, `schema.registry.url=${broker.schemaRegistryUrl}`);
  assert.deepEqual(await run(`${list} --registry ${external.url}`), ['refunds-value', undefined]);
  await run(`profile create open --command-config ${file()}`);
  const ofOther = { SLUICE_REGISTRY: broker.schemaRegistryUrl, SLUICE_REGISTRY_TOKEN: 'secret' };
  assert.deepEqual(await run('schemas list --profile open', ofOther), ['refunds-value', undefined]);
});

test('tokens and config providers work, and other authentication is rejected by name', async () => {
  const providers = [
    'config.providers=env',
    'config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider',
  ];
  const list = `schemas list --command-config ${file(...providers, `bearer.auth.token=$\{env:TOKEN}`)}`;
  assert.deepEqual(await run(list, { TOKEN: 't' }), ['refunds-value', 'Bearer t']);
  file('bearer.auth.credentials.source=OAUTHBEARER');
  assert.match((await sluice.run(list.split(' '))).stderr, /bearer.auth.credentials.source: is not supported/);
});

test('the console starts with a placeholder URL, and keeps a registry whose authentication is unsupported', async () => {
  const registryOf = async (line: string) => {
    const options = { commandConfig: file(line), json: false, registryLogin: false, schemaFile: [], keySchemaFile: [] };
    return (await readSchemaSources(options)).registry;
  };
  assert.equal(await registryOf('schema.registry.url=https://{{ SR_ENDPOINT }}'), undefined);
  const registry = await registryOf('bearer.auth.credentials.source=OAUTHBEARER');
  assert.deepEqual([registry?.url, registry?.auth], [external.url, undefined]);
});

test('the file can be a pipe', async (context) => {
  const pipe = join(cwd, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const writer = execFile('cp', [file(USER), pipe]);
  const command = sluice.start(['schemas', 'list', '--command-config', pipe]);
  context.after(() => void [writer, command].map((each) => each.kill('SIGKILL')));
  assert.match((await command.stdout!.toArray()).join(''), /refunds-value/);
});
