// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Kafka and Java have this syntax too.
/** Where passwords come from, and who can see them: config providers, JAAS files, and the modes of files. */

import assert from 'node:assert/strict';
import { chmodSync, cpSync, mkdirSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { jaasEntry } from '../../../src/server/broker/authentication/sasl-settings.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { loadConsoleConfig } from '../../../src/tools/cli/commands/console/console-config.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const home = makeTemporaryDirectory('sluice-secret-sources');
after(() => rmSync(home, { recursive: true, force: true }));
const allowed = join(home, 'allowed');
mkdirSync(allowed);

function write(name: string, content: string | Buffer): string {
  writeFileSync(join(home, name), content);
  return join(home, name);
}

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const PROVIDERS = {
  'config.providers': 'env,file,dir,vault',
  'config.providers.env.class': 'org.apache.kafka.common.config.provider.EnvVarConfigProvider',
  'config.providers.env.param.allowlist.pattern': 'APP_.*',
  'config.providers.file.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
  'config.providers.file.param.allowed.paths': allowed,
  'config.providers.dir.class': 'org.apache.kafka.common.config.provider.DirectoryConfigProvider',
  'config.providers.dir.param.allowed.paths': allowed,
  'config.providers.vault.class': 'com.example.VaultProvider',
};
const PROVIDER_LINES = Object.entries(PROVIDERS)
  .map((entry) => `${entry.join('=')}\n`)
  .join('');
const environment = { APP_SECRET: 'Kx81', APP_COUNT: '7', OTHER: 'Kx81' };
const load = (text: string) => loadBrokerConfig({ file: { path: 'f', text: PROVIDER_LINES + text }, environment });
const users = write('allowed/users', 'ann=Kx81\n');
const outside = write('allowed-not', 'ann=Kx81\n');
symlinkSync(outside, join(allowed, 'link'));
write('allowed/one', 'Kx81');

test('config providers resolve references in values', () => {
  const config = load(
    `ssl.key.password=\${env:APP_SECRET}-\${file:${users}:ann}-\${dir:${allowed}:one}\nnode.id=\${env:APP_COUNT}`,
  );
  assert.deepEqual([config.get('ssl.key.password'), config.get('node.id')], ['Kx81-Kx81-Kx81', 7]);
  assert.doesNotMatch(JSON.stringify(config.explain()), /Kx81/);
  const variables = {
    KAFKA_CONFIG_PROVIDERS: 'env',
    KAFKA_CONFIG_PROVIDERS_ENV_CLASS: PROVIDERS['config.providers.env.class'],
    KAFKA_NUM_PARTITIONS: '${env:APP_COUNT}',
  };
  assert.equal(loadBrokerConfig({ environment: { ...environment, ...variables } }).get('num.partitions'), 7);
});

test('an unresolvable reference fails startup, and no message reveals a value', () => {
  const rejections = {
    '${env:APP_MISSING}': /not set/,
    '${env:OTHER}': /allowlist.pattern does not allow/,
    '${evn:APP_SECRET}': /not listed in config.providers/,
    '${vault:a:b}': /Sluice has no others/,
    [`\${file:${users}:ben}`]: /no such property/,
    [`\${file:${outside}:ann}`]: /allowed.paths does not allow/,
    [`\${file:${allowed}/link:ann}`]: /allowed.paths does not allow/,
    [`\${file:${allowed}:ann}`]: /is not a regular file/,
    [`\${dir:${allowed}:../allowed-not}`]: /must not contain a directory/,
    [`\${dir:${allowed}:two}`]: /does not exist/,
  };
  for (const [reference, reason] of Object.entries(rejections))
    assert.throws(() => load(`ssl.key.password=${reference}`), reason);
  assert.throws(() => load('num.partitions=${env:APP_SECRET}'), /num.partitions=\$\{env:APP_SECRET\}: invalid value/);
});

test('a config provider reference in a dynamic config is neither resolved nor used as a literal password', () => {
  const name = 'listener.name.plaintext.ssl.key.password';
  const dynamic = { perBroker: new Map([[name, '${env:APP_SECRET}']]), clusterDefault: new Map() };
  assert.equal(load('').withDynamic(dynamic).text(name), null);
});

const withJaas = (content: string | Buffer) => ({
  KAFKA_OPTS: `-Xmx1G -Djava.security.auth.login.config=${write('jaas', content)}`,
});

test('a JAAS file is read in all encodings, and its errors show no password', () => {
  const entryOf = (content: string | Buffer) =>
    jaasEntry(loadBrokerConfig({ environment: withJaas(content) }), 'A', 'PLAIN');
  const text = `// für alle\r\nKafkaServer {\r\n${PLAIN} user_ann="Kä";\r\n};`;
  for (const content of [text, `\ufeff${text}`, Buffer.from(text, 'latin1'), Buffer.from(`\ufeff${text}`, 'utf16le')]) {
    assert.equal(entryOf(content).options.get('user_ann'), 'Kä');
  }
  for (const [content, reason] of [
    [`KafkaServer {\n${PLAIN} password="Kx81"\n};`, /line 3/],
    [`KafkaServer { ${PLAIN} password="a"; Kx81 b; };`, /line 1/],
    [`KafkaServer { ${PLAIN} user_a="\${Kx81}"; };`, /user_a: has a \$\{...\} that KAFKA_OPTS does not define/],
    [`Other { ${PLAIN} user_a="Kx81"; };`, /has no section KafkaServer/],
  ] as const) {
    assert.throws(
      () => entryOf(content),
      ({ message }: Error) => reason.test(message) && !message.includes('Kx81'),
    );
  }
});

test('a dynamic config overrides the JAAS file, even under the names without a mechanism prefix', () => {
  const config = loadBrokerConfig({ environment: withJaas(`KafkaServer { ${PLAIN} user_ann="a" user_ben="b"; };`) });
  for (const name of [
    'sasl.jaas.config',
    'listener.name.a.sasl.jaas.config',
    'listener.name.a.plain.sasl.jaas.config',
  ]) {
    const changed = config.withDynamic({
      perBroker: new Map([[name, `${PLAIN} user_ann="a";`]]),
      clusterDefault: new Map(),
    });
    assert.deepEqual([...jaasEntry(changed, 'A', 'PLAIN').options.keys()], ['user_ann'], name);
  }
});

test('the console reads its secrets through config providers', () => {
  const path = write(
    'console',
    `${PROVIDER_LINES}sluice.http.ssl.keystore.location=a.p12\nsluice.http.ssl.keystore.password=\${file:${write('allowed/console', 'store=Kx81')}:store}`,
  );
  assert.equal(loadConsoleConfig({ config: path }).text('sluice.http.ssl.keystore.password'), 'Kx81');
});

test('commands authenticate with a JAAS file or a provider, and dynamic configs cannot use providers', async () => {
  const jaas = withJaas(`KafkaServer { ${PLAIN} username="ann" password="Kx81" user_ann="Kx81"; };
    KafkaClient { ${PLAIN} username="ann" password="Kx81"; };`);
  const sasl = { 'sasl.enabled.mechanisms': 'PLAIN', 'sasl.mechanism.inter.broker.protocol': 'PLAIN' };
  const config = { ...PROVIDERS, ...sasl, listeners: 'SASL_PLAINTEXT://127.0.0.1:0' };
  await using broker = await startTestBroker({ config, environment: { ...jaas, ...environment } });
  const brokers = `127.0.0.1:${broker.port}`;
  const list = (lines: string) => {
    const file = write('client', `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n${PROVIDER_LINES}${lines}`);
    return new SluiceCommand({ brokers }).run(['topics', 'list', '--command-config', file], {
      environment: { ...jaas, ...environment },
    });
  };
  const withPassword = (password: string) => list(`sasl.jaas.config=${PLAIN} username="ann" password="${password}";`);
  for (const { code, stderr } of [await list(''), await withPassword('${env:APP_SECRET}')])
    assert.equal(code, 0, stderr);
  assert.notEqual((await withPassword('wrong')).code, 0);
  assert.match((await withPassword('${env:APP_MISSING}')).stderr, /cannot be resolved: the variable is not set/);

  await using client = new Client({ brokers, sasl: { mechanism: 'PLAIN', username: 'ann', password: 'Kx81' } });
  const entry = `${PLAIN} username="ann" password="Kx81" user_ann="\${env:APP_SECRET}";`;
  for (const set of [
    { 'config.providers': 'env' },
    { 'listener.name.sasl_plaintext.plain.sasl.jaas.config': entry },
  ] as Record<string, string>[]) {
    const [outcome] = await client.admin().alterConfigs([{ type: 'broker', name: '1', set }]);
    assert.match(outcome?.ok === false ? outcome.error.message : '', /config providers apply only at startup/);
  }
});

test('only the owner can read the metadata files, including those written by an earlier release', async () => {
  const dataDirectory = join(home, 'data');
  const log = join(dataDirectory, '__cluster_metadata-0');
  const copy = `${log}.${'0'.repeat(32)}-stray`;
  const withFiles = (directory: string): string[] => [
    directory,
    ...readdirSync(directory).map((name) => join(directory, name)),
  ];
  const openToOthers = (directory: string): string[] =>
    withFiles(directory).filter((path) => (statSync(path).mode & 0o077) !== 0);
  await (await startTestBroker({ dataDirectory })).close();
  assert.deepEqual(openToOthers(log), []);
  cpSync(log, copy, { recursive: true });
  for (const path of [log, copy].flatMap(withFiles)) chmodSync(path, statSync(path).isFile() ? 0o644 : 0o755);
  await (await startTestBroker({ dataDirectory })).close();
  assert.deepEqual([log, copy].flatMap(openToOthers), []);
});
