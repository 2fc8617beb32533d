/** Passwords and keys do not appear in logs, output and errors, whatever option has them. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { brokerOptionNames, brokerOptions } from '../../../src/server/config/broker-options.ts';
import { isSensitive, type Option } from '../../../src/server/config/option.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { ended, SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { type InProcessNode, startTestBroker } from '../../harness/sluice/test-broker.ts';

const SECRET = 'Xk7-hidden-Xk7-of-16-or-more';
const home = makeTemporaryDirectory('sluice-secrets');
const sensitive = brokerOptionNames.filter((name) => isSensitive(brokerOptions[name]));
/** Some secrets are allowed only with these options. */
const COMPANIONS = {
  listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'OAUTHBEARER',
  'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config':
    'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredValidatorPrincipalClaimName="sub";',
  'sluice.http.ssl.keystore.location': 'console.p12',
  'sluice.console.oidc.issuer.url': 'https://localhost',
  'sluice.console.oidc.client.id': 'console',
  'sluice.console.oidc.ssl.truststore.location': 'provider.p12',
};

let broker: InProcessNode;
let sluice: SluiceCommand;

before(async () => {
  assert.ok(sensitive.length >= 10, String(sensitive));
  const config = Object.fromEntries(sensitive.map((name) => [name, SECRET]));
  config['sluice.initial.scram.credentials'] = `SCRAM-SHA-256=[name=first,password=${SECRET}]`;
  broker = await startTestBroker({ dataDirectory: join(home, 'data'), config: { ...COMPANIONS, ...config } });
  sluice = new SluiceCommand({ brokers: `127.0.0.1:${broker.port}`, cwd: home, configHome: join(home, 'config') });
});

after(async () => {
  await broker?.close();
  rmSync(home, { recursive: true, force: true });
});

function checkHidden(what: string, text: string): void {
  assert.ok(!text.includes(SECRET), `${what} shows the secret: ${text}`);
}

/** Runs a command with and without --json. */
async function run(...args: string[]): Promise<string> {
  const outputs = [await sluice.run(args), await sluice.run([...args, '--json'])];
  const text = outputs.map(({ stdout, stderr }) => stdout + stderr).join('\n');
  checkHidden(`sluice ${args.map((each) => each.replace(SECRET, '...')).join(' ')}`, text);
  return text;
}

test('brokers and commands show that a secret is set, and not its value', async () => {
  const values = [...Object.entries(COMPANIONS), ...sensitive.map((name) => [name, SECRET])];
  const set = values.flatMap(([name, value]) => ['--set', `${name}=${value}`]);
  const explained = await run('config', 'explain', '--changed', ...set);
  const described = await run('config', 'describe', 'broker', '1', '--all', '--synonyms');
  for (const name of sensitive) {
    assert.ok(explained.includes(name), name);
    assert.ok(described.includes(name), name);
  }
  const changeable = sensitive.filter((name) => (brokerOptions[name] as Option).mode === 'per-broker');
  const changes = changeable.flatMap((name) => ['--set', `listener.name.plaintext.${name}=${SECRET}`]);
  assert.match(await run('config', 'alter', 'broker', '1', ...changes), /\[hidden\]/);
  await run('config', 'describe', 'broker', '1', '--synonyms');
  checkHidden('the log', JSON.stringify(broker.lines));
});

test('errors about misspelt and misplaced options do not reveal the secret', async () => {
  const unknown = sensitive.flatMap((name) => [`${name}s`, name.slice(1)]);
  const misplaced = sensitive
    .filter((name) => brokerOptions[name].perListener)
    .map((name) => `listener.name.nowhere.${name}`);
  const set = (names: readonly string[]): string[] => names.flatMap((name) => ['--set', `${name}=${SECRET}`]);
  const explained = await run('config', 'explain', '--changed', ...set(unknown));
  // A plug-in for tiered storage has options that Sluice does not know, so those are listed as ignored and not refused.
  const isOfPlugIn = (name: string): boolean => name.startsWith('rsm.config.');
  const lines = unknown.filter(isOfPlugIn).map((name) => `${name}=${SECRET}`);
  const ignored = await run('doctor', '--config', secretFile('plug-in.properties', lines.join('\n')));
  for (const name of unknown) {
    assert.ok(isOfPlugIn(name) ? ignored.includes(name) : explained.includes(`${name}=[hidden]`), name);
  }
  assert.match(await run('config', 'explain', ...set(misplaced)), /NOWHERE/);
  for (const name of [unknown[0]!, misplaced[0]!]) await run('config', 'alter', 'broker', '1', ...set([name]));
});

test('checking a configuration file does not reveal its secrets', async () => {
  const names = [...sensitive, ...sensitive.map((name) => `listener.name.nowhere.${name}`), 'sasl.jaas.konfig'];
  const file = secretFile('server.properties', names.map((name) => `${name}=${SECRET}`).join('\n'));
  assert.match(await run('doctor', '--config', file), /\[hidden\]/);
  assert.match(await run('config', 'explain', '--config', file), /\[hidden\]/);
  assert.match(await run('start', '--config', file), /\[hidden\]/);
});

test('a metadata log dump hides passwords and SCRAM credentials', async () => {
  await run('users', 'create', 'alice', '--password-file', secretFile('password', SECRET));
  const folder = join(home, 'data', '__cluster_metadata-0');
  const logs = readdirSync(folder).filter((name) => name.endsWith('.log'));
  const dumped = await run('log', 'dump', ...logs.map((name) => join(folder, name)), '--records');
  assert.match(dumped, /"storedKey":"\[hidden\]"/);
  assert.match(dumped, /"name":"listener\.name\.plaintext\.\S+","value":"\[hidden\]"/);
});

function secretFile(name: string, content: string): string {
  const path = join(home, name);
  writeFileSync(path, content);
  return path;
}

test('a password is read from standard input even if that is a socket, as in a Node child process', async () => {
  const configHome = join(home, 'socket');
  const user = ['--user', 'alice', '--password-file', '-', '--plaintext'];
  const child = new SluiceCommand({ configHome }).start(['profile', 'create', 'piped', '-b', 'localhost:1', ...user]);
  child.stdin!.end(`${SECRET}\n`);
  assert.equal(await ended(child), 0);
  assert.ok(readFileSync(join(configHome, 'sluice', 'profiles.json'), 'utf8').includes(SECRET));
});

test('profiles store passwords readable only by their owner, and clients do not reveal them', async () => {
  const password = secretFile('password', SECRET);
  const user = ['--user', 'alice', '--password-file', password, '--plaintext'];
  await run('profile', 'create', 'secret', '--brokers', `127.0.0.1:${broker.port}`, ...user);
  assert.match(await run('profile', 'list'), /alice/);
  const file = join(home, 'config', 'sluice', 'profiles.json');
  if (process.platform !== 'win32') assert.equal(statSync(file).mode & 0o777, 0o600);
  // The broker has no SASL, so the login fails.
  assert.match(await run('topics', 'list', '--profile', 'secret', '--timeout', '2s'), /AUTHENTICATION_FAILED/);
  for (const line of [
    `sasl.jaas.config=${SECRET}`,
    `sasl.jaas.config=M required username="a" password="${SECRET}"`,
    `sasl.jaas.config=M required password="${SECRET}";`,
    `sasl.mechanism=X\nsasl.username=a\nsasl.password=${SECRET}`,
    `security.protocol=SSL\nssl.keystore.location=${password}\nssl.keystore.password=${SECRET}`,
  ]) {
    const config = secretFile('client.properties', `security.protocol=SASL_PLAINTEXT\n${line}\n`);
    assert.match(await run('topics', 'list', '--command-config', config), /error/);
  }
});
