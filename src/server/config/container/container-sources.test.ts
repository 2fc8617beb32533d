import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { disk } from '../../system/files/disk.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import type { BrokerConfig } from '../broker-config.ts';
import { IMAGE_DEFAULT } from '../broker-config.ts';
import { loadBrokerConfig } from '../load-broker-config.ts';
import { containerSources } from './container-sources.ts';
import { parseInitialTopics } from './initial-topics.ts';

type Variables = Readonly<Record<string, string>>;

let root = '';

beforeEach(() => {
  root = makeTemporaryDirectory('sluice-container');
});

afterEach(() => rmSync(root, { recursive: true }));

function mount(path: string, text = ''): string {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
  return join(root, path);
}

function load(environment: Variables, { text = '', volume = '' } = {}): BrokerConfig {
  const files = { root, fileSystem: disk, isVolumeRoot: (path: string) => path === join(root, volume) };
  return loadBrokerConfig(containerSources({ environment, file: { path: 'file', text } }, files));
}

/** The default data directory, as a path inside the container. */
function directory(volume = ''): string {
  return load({}, { volume }).text('log.dirs')!.slice(root.length).replaceAll(sep, '/');
}

function addresses(environment: Variables, text = ''): (string | null)[] {
  const config = load(environment, { text });
  return [config.text('listeners'), config.text('advertised.listeners')];
}

const TLS = { KAFKA_ADVERTISED_LISTENERS: 'SSL://a:1' };
const BITNAMI_SASL = { KAFKA_CFG_LISTENERS: 'SASL_PLAINTEXT://:1' };

test('listeners are derived from advertised.listeners unless they are set', () => {
  assert.deepEqual(addresses({}), ['PLAINTEXT://0.0.0.0:9092', 'PLAINTEXT://localhost:9092']);
  const advertised = 'PLAINTEXT://kafka:1,SSL://[::1]:2';
  const variables = { KAFKA_ADVERTISED_LISTENERS: advertised, KAFKA_LISTENERS: '' };
  assert.deepEqual(addresses(variables), ['PLAINTEXT://0.0.0.0:1,SSL://0.0.0.0:2', advertised]);
  assert.equal(addresses(variables, 'listeners=PLAINTEXT://:3,SSL://:4')[0], 'PLAINTEXT://:3,SSL://:4');
  const old = { KAFKA_ADVERTISED_HOST_NAME: 'a', KAFKA_ADVERTISED_PORT: '5', KAFKA_PORT: 'tcp://10.0.0.1:9092' };
  assert.deepEqual(addresses(old), ['PLAINTEXT://0.0.0.0:9092', 'PLAINTEXT://a:5']);
  assert.equal(addresses({ KAFKA_ZOOKEEPER_CONNECT: 'z:2181' })[1], 'PLAINTEXT://:9092');
});

test("the image's empty directories under /tmp are used only if they are mounted", () => {
  const paths = ['/tmp/kraft-combined-logs', '/tmp/kafka-logs'];
  for (const path of paths) mkdirSync(join(root, path), { recursive: true });
  for (const volume of ['', 'tmp']) assert.equal(directory(volume), '/var/lib/kafka/data');
  for (const path of paths) assert.equal(directory(path), path);
  mount('tmp/kafka-logs/meta.properties');
  assert.equal(directory('tmp'), '/tmp/kafka-logs');
});

test('a link to a volume inside a data directory under /tmp fails startup, instead of leaving the volume unused', () => {
  mount('tmp/kafka-logs/data/meta.properties');
  const volume = 'tmp/kafka-logs/data';
  for (const variables of [
    {},
    ...['tmp/kafka-logs/', 'tmp/kafka-logs/1'].map((path) => ({ KAFKA_LOG_DIRS: join(root, path) })),
  ])
    assert.throws(() => load(variables, { volume }), /kafka-logs is not on a volume/);
  for (const path of [join(root, volume), join(root, volume, '1')])
    assert.equal(load({ KAFKA_LOG_DIRS: path }, { volume }).text('log.dirs'), path);
});

test('data is stored in whichever volume is mounted', () => {
  mount('bitnami/kafka/data/other');
  assert.equal(directory(), '/var/lib/kafka/data');
  for (const volume of ['bitnami', 'bitnami/kafka/data']) assert.equal(directory(volume), '/bitnami/kafka/data');
  mount('tmp/kraft-combined-logs/other');
  assert.equal(directory(), '/tmp/kraft-combined-logs');
  mount('var/lib/kafka/data/meta.properties');
  assert.equal(directory('bitnami'), '/var/lib/kafka/data');
  assert.deepEqual(load({ KAFKA_LOG_DIR: '/own' }).get('log.dirs'), [resolve('/own')]);
});

test('KAFKA_CFG_ overrides KAFKA_, which overrides the file, and backslashes work as in a file', () => {
  const config = load(
    {
      KAFKA_CFG_LOG_RETENTION_HOURS: '3',
      KAFKA_LOG_RETENTION_HOURS: '2',
      KAFKA_NUM_PARTITIONS: '2',
      KAFKA_SUPER_USERS: 'User:a;\\\n  User:b\n',
      KAFKA_SASL_JAAS_CONFIG: 'one\ntwo',
    },
    { text: 'num.partitions=1' },
  );
  const names = ['log.retention.hours', 'num.partitions', 'super.users', 'sasl.jaas.config'];
  assert.deepEqual(
    names.map((name) => config.text(name)),
    ['3', '2', 'User:a;User:b', 'one\ntwo'],
  );
});

test('options that Kafka ignores are reported as having no effect', () => {
  const variables = {
    KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR: '1',
    KAFKA_CONFLUENT_SECURITY_EVENT_LOGGER_EXPORTER_KAFKA_TOPIC_REPLICAS: '1',
    CONFLUENT_METRICS_REPORTER_SASL_MECHANISM: 'PLAIN',
    KAFKA_INTER_BROKER_PROTOCOL_VERSION: '2.8',
    KAFKA_ZOOKEEPER_SASL_ENABLED: 'false',
    KAFKA_SECURITY_PROTOCOL: 'PLAINTEXT',
    KAFKA_HEAP_OPTS: '-Xmx1g',
    KAFKA_CFG_LOG_RETENTION_HOUR: '1',
    KAFKA_SSL_KEY_CREDENTIALS: 'missing',
  };
  const rows = load({ ...variables, KAFKA_SERVICE_HOST: 'a', PATH: '/' }, { text: 'confluent.x=1' }).withoutEffect();
  assert.equal(rows.length, Object.keys(variables).length + 1);
  assert.match(rows.find(({ name }) => name === 'log.retention.hour')!.why, /did you mean log.retention.hours/);
});

test('an unsupported security variable fails startup without revealing passwords', () => {
  const refused: readonly (readonly [Variables, RegExp])[] = [
    [{ KAFKA_AUTHORISER_CLASS_NAME: 'a' }, /KAFKA_AUTHORISER_CLASS_NAME/],
    [{ KAFKA_CFG_SSL_CLIENT_AUTHENTICATION: 'required' }, /KAFKA_CFG_SSL_CLIENT_AUTHENTICATION/],
    [{ KAFKA_CONFLUENT_AUTHORIZER_ACCESS_RULE_PROVIDERS: 'CONFLUENT' }, /confluent.authorizer/],
    [{ KAFKA_CONFLUENT_TIER_ENABLE: 'true' }, /confluent.tier.enable/],
    [{ KAFKA_SECURITY_PROTOCOL: 'SSL' }, /KAFKA_SECURITY_PROTOCOL/],
    [{ KAFKA_SASL_MECHANISM: 'PLAIN', KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN' }, /KAFKA_SASL_MECHANISM/],
    [{ KAFKA_CFG_SASL_ENABLED: 'true' }, /KAFKA_CFG_SASL_ENABLED/],
    [{ KAFKA_BROKER_PASSWORD: 'hush' }, /KAFKA_BROKER_PASSWORD/],
    [{ KAFKA_CFG_PRINCIPAL_BUILDER_CLASS: 'a.B' }, /refused because/],
    [{ KAFKA_ZOOKEEPER_PROTOCOL: 'SASL' }, /only PLAINTEXT/],
    [{ ALLOW_PLAINTEXT_LISTENER: 'no' }, /forbids plaintext-only brokers/],
    [{ KAFKA_NODE_ID_COMMAND: 'echo 2' }, /does not run commands/],
    [{ KAFKA_CREATE_TOPICS: 'a:0:1' }, /a:0:1 is invalid/],
    [{ ...TLS, KAFKA_SSL_KEY_CREDENTIALS: 'none' }, /KAFKA_SSL_KEY_CREDENTIALS: .* does not exist/],
    [
      { ...TLS, KAFKA_SSL_KEYSTORE_FILENAME: 'a', KAFKA_SSL_CLIENT_AUTH: 'required' },
      /TRUSTSTORE_FILENAME: is missing/,
    ],
    [{ KAFKA_CFG_LISTENERS: 'SSL://:1' }, /kafka.keystore.jks: is missing/],
    [BITNAMI_SASL, /KAFKA_CLIENT_PASSWORDS: is missing/],
    [{ ...BITNAMI_SASL, KAFKA_CLIENT_USERS: 'a,b', KAFKA_CLIENT_PASSWORDS: 'hush' }, /one password for each/],
    [{ ...BITNAMI_SASL, KAFKA_CLIENT_PASSWORDS: 'hush"' }, /double quote/],
    [{ ...BITNAMI_SASL, KAFKA_CLIENT_PASSWORDS_FILE: join(root, 'none') }, /does not exist/],
    [
      { ...BITNAMI_SASL, KAFKA_CLIENT_PASSWORDS: 'hush', KAFKA_CFG_INTER_BROKER_LISTENER_NAME: 'SASL_PLAINTEXT' },
      /KAFKA_INTER_BROKER_PASSWORD: is missing/,
    ],
  ];
  for (const [variables, message] of refused) {
    assert.throws(() => load(variables), message);
    assert.throws(
      () => load(variables),
      (error: Error) => !error.message.includes('hush'),
    );
  }
  assert.throws(() => load({}, { text: 'ssl.client.auht=required' }), /file:1/);
  mount('docker-entrypoint-initdb.d/acls.sh');
  assert.throws(() => load({ KAFKA_CFG_NODE_ID: '1' }), /does not run init scripts/);
});

test("Bitnami's keystores require client certificates by default, which a listener can override", () => {
  const store = mount('opt/bitnami/kafka/config/certs/kafka.keystore.jks');
  mount('bitnami/kafka/config/certs/kafka.truststore.jks');
  const jaas = mount('bitnami/kafka/config/kafka_jaas.conf');
  const config = load({
    KAFKA_CFG_LISTENERS: 'SSL://:1,SASL_SSL://:2',
    KAFKA_CFG_LISTENER_NAME_SASL_SSL_SASL_ENABLED_MECHANISMS: 'PLAIN',
    KAFKA_TLS_SASL_SSL_CLIENT_AUTH: 'requested',
    KAFKA_CERTIFICATE_PASSWORD_FILE: mount('password', '\ufeffhush\r\n'),
  });
  assert.deepEqual(
    ['SSL', 'SASL_SSL'].map((listener) => config.getForListener(listener, 'ssl.client.auth')),
    ['required', 'requested'],
  );
  assert.deepEqual(config.getForListener('SASL_SSL', 'sasl.enabled.mechanisms'), ['PLAIN']);
  assert.deepEqual([config.get('ssl.keystore.location'), config.get('ssl.keystore.password')], [store, 'hush']);
  assert.equal(config.jaasFile?.path, jaas);
});

test("Bitnami's demand for client certificates differs from an operator's, which startup checks", () => {
  mount('bitnami/kafka/config/certs/kafka.keystore.jks');
  mount('bitnami/kafka/config/certs/kafka.truststore.jks');
  const origin = (more: Variables) =>
    load({ KAFKA_CFG_LISTENERS: 'SASL_SSL://:1', KAFKA_CLIENT_PASSWORDS: 'one', ...more }).given.get('ssl.client.auth')
      ?.origin;
  assert.equal(origin({}), IMAGE_DEFAULT);
  assert.equal(origin({ KAFKA_TLS_CLIENT_AUTH: 'required' }), 'KAFKA_TLS_CLIENT_AUTH');
});

test("a stray Bitnami variable does not enable Bitnami's mTLS default in a non-Bitnami configuration", () => {
  const config = load({ ...TLS, KAFKA_SSL_KEYSTORE_FILENAME: 'a', ALLOW_PLAINTEXT_LISTENER: 'yes' });
  assert.equal(config.get('ssl.client.auth'), 'none');
});

test("Bitnami's TLS variables cause a warning if they have no effect", () => {
  const files = { root, fileSystem: disk, isVolumeRoot: () => false };
  const reason = (environment: Variables) =>
    containerSources(
      { environment: { ...environment, KAFKA_TLS_CLIENT_AUTH: 'required' } },
      files,
    ).container!.ignored.get('KAFKA_TLS_CLIENT_AUTH');
  assert.equal(reason({}), 'no listener has TLS');
  assert.match(reason({ ...TLS, KAFKA_SSL_KEYSTORE_FILENAME: 'a' })!, /only the options ssl/);
});

test('the initial controllers become the voters', () => {
  const config = load({
    KAFKA_CFG_LISTENERS: 'PLAINTEXT://:1,C://:2',
    KAFKA_CFG_CONTROLLER_LISTENER_NAMES: 'C',
    KAFKA_INITIAL_CONTROLLERS: '1@a:2:MkU3OEVBNTcwNTJENDM2Qk,2@b:2:4L6g3nShT-eMCtK--X86sw',
  });
  assert.equal(config.text('controller.quorum.voters'), '1@a:2,2@b:2');
});

test('initial topics can be separated by newlines, which allows both cleanup policies', () => {
  const variables = { KAFKA_CREATE_TOPICS: 'a:2:3:compact,delete\nb\n', KAFKA_CREATE_TOPICS_SEPARATOR: "$'\\n'" };
  assert.deepEqual(parseInitialTopics(variables), [
    {
      name: 'a',
      numPartitions: 2,
      replicationFactor: 3,
      configs: [{ name: 'cleanup.policy', value: 'compact,delete' }],
    },
    { name: 'b', numPartitions: -1, replicationFactor: -1, configs: [] },
  ]);
});

test('SLUICE_IGNORE_VARIABLES suppresses the error for an unsupported variable, unless ignoring it would be unsafe', () => {
  for (const name of [
    'SECURITY_PROTOCOL',
    'SASL_MECHANISM',
    'SASL_PASSWORD',
    'CFG_ZOOKEEPER_SASL_ENABLED',
    'SSL_ENABLED',
  ]) {
    const variable = `KAFKA_${name}`;
    assert.throws(
      () => load({ [variable]: 'x' }),
      new RegExp(`add ${variable} to the variable SLUICE_IGNORE_VARIABLES`),
    );
    load({ [variable]: 'x', SLUICE_IGNORE_VARIABLES: `KAFKA_OTHER, ${variable}` });
  }
  const protections = [
    'AUTHORISER_CLASS_NAME',
    'SSL_CLIENT_AUTHENTICATION',
    'SSL_TRUSTSTORE_LOCATON',
    'CONFLUENT_TIER_ENABLE',
    'PRINCIPAL_BUILDER_CLASS',
  ];
  for (const variable of protections.map((name) => `KAFKA_${name}`)) {
    assert.throws(
      () => load({ [variable]: 'x' }),
      (error: Error) => !error.message.includes('SLUICE_IGNORE'),
    );
    assert.throws(() => load({ [variable]: 'x', SLUICE_IGNORE_VARIABLES: variable }), /cannot be ignored/);
  }
});
