/** The three packages, installed outside the repository, on Node, Bun and Deno, with TLS and SCRAM to Sluice and Apache Kafka. */
import assert from 'node:assert/strict';
import { copyFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import { Client } from '../../src/index.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { startApacheKafka } from '../harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { TestAuthority } from '../harness/security/certificates.ts';
import { type InProcessNode, startTestBroker } from '../harness/sluice/test-broker.ts';
import { writeTarballs } from '../harness/system/packages.ts';
import { clientsDirectory } from '../harness/system/paths.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import { runProgram, runSuccessfully } from '../harness/system/program.ts';
import { findRuntime, type Runtime } from '../harness/system/runtimes.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const STEPS = ['codecs', 'refusals', 'group', 'transaction', 'queue', 'schemas', 'require', 'kafkajs'];
const INSTALLATIONS = {
  native: { library: 'sluice-client', flags: [], steps: STEPS },
  plain: { library: 'sluice-client', flags: ['--omit=optional'], steps: STEPS },
  full: { library: 'sluice', flags: [], steps: [...STEPS, 'startBroker', 'command'] },
};
/** The permissions that docs/guides/clients.md names. */
const FLAGS: Readonly<Record<Runtime, readonly string[]>> = {
  node: [],
  bun: ['--no-install'],
  deno: ['run', '--allow-net', '--allow-read', '--allow-env', '--allow-sys', '--allow-ffi'],
};
const ENVIRONMENT = { DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1', NO_COLOR: '1' };

const home = makeTemporaryDirectory('sluice-runtimes');
const authority = new TestAuthority(home);
authority.certify('broker');
const SETTINGS = {
  'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
  'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config':
    'org.apache.kafka.common.security.scram.ScramLoginModule required;',
  'ssl.keystore.type': 'PKCS12',
  'ssl.keystore.location': authority.path('broker.p12'),
  'ssl.keystore.password': 'secret',
  'group.initial.rebalance.delay.ms': '0',
  'group.consumer.min.heartbeat.interval.ms': '200',
  'group.consumer.heartbeat.interval.ms': '200',
  'group.share.min.heartbeat.interval.ms': '200',
  'group.share.heartbeat.interval.ms': '200',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
};
let sluice: InProcessNode;

before(async () => {
  await install();
  const listeners = 'PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0';
  sluice = await startTestBroker({ schemaRegistry: true, config: { ...SETTINGS, listeners } });
  await createUser(sluice.port);
});
after(async () => {
  await sluice?.close();
  rmSync(home, { recursive: true, force: true });
});

test('the packages work with Sluice', (context) => runAll(context, 'sluice', sluice.ports.get('SASL_SSL')!));

test('the packages work with Apache Kafka', async (context) => {
  const classPath = requireToolchain(context, await kafkaClassPath());
  if (classPath === undefined) return;
  const [port, controllerPort, securedPort] = (await unusedPorts(3)) as [number, number, number];
  const listeners = `PLAINTEXT://127.0.0.1:${port},SASL_SSL://127.0.0.1:${securedPort},CONTROLLER://127.0.0.1:${controllerPort}`;
  const protocols = 'PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT';
  const settings = {
    ...SETTINGS,
    listeners,
    'advertised.listeners': listeners,
    'listener.security.protocol.map': protocols,
  };
  const kafka = await startApacheKafka({ classPath, port, controllerPort, settings });
  context.after(() => kafka.remove());
  await createUser(port);
  await runAll(context, 'kafka', securedPort);
});

async function install(): Promise<void> {
  const { full, client, kafkajs } = await writeTarballs(home);
  for (const [name, { library, flags }] of Object.entries(INSTALLATIONS)) {
    const workingDirectory = join(home, name);
    mkdirSync(workingDirectory);
    const dependencies = { [library]: library === 'sluice' ? full : client, kafkajs };
    writeFileSync(join(workingDirectory, 'package.json'), JSON.stringify({ private: true, dependencies }));
    copyFileSync(join(clientsDirectory, 'runtimes', 'service.mjs'), join(workingDirectory, 'service.mjs'));
    const quiet = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
    await runSuccessfully('npm', ['install', ...quiet, ...flags], { workingDirectory });
    assert.equal(existsSync(join(workingDirectory, 'node_modules', 'snappy')), name !== 'plain');
  }
}

async function createUser(port: number): Promise<void> {
  await using client = new Client({ brokers: `127.0.0.1:${port}` });
  await client.admin().createUsers([{ name: 'shop', mechanism: 'SCRAM-SHA-512', password: 'secret' }]);
}

async function runAll(context: TestContext, broker: string, securedPort: number): Promise<void> {
  const cluster = {
    brokers: `127.0.0.1:${securedPort}`,
    caFile: authority.path('ca.crt'),
    registryUrl: sluice.schemaRegistryUrl,
  };
  for (const runtime of ['node', 'bun', 'deno'] as const) {
    const found = runtime === 'node' ? { value: process.execPath } : await findRuntime(runtime);
    for (const [name, { library, steps }] of Object.entries(INSTALLATIONS)) {
      await context.test(
        `${library} on ${runtime}${name === 'plain' ? ', without native packages' : ''}`,
        async (inner) => {
          const command = requireToolchain(inner, found);
          if (command === undefined) return;
          const settings = { ...cluster, library, steps, prefix: `${broker}-${runtime}-${name}` };
          // Deno lets a broker read /proc only with all permissions.
          const flags = runtime === 'deno' && name === 'full' ? ['run', '--allow-all'] : FLAGS[runtime];
          const { exitCode, stdout, stderr } = await runProgram(
            command,
            [...flags, 'service.mjs', JSON.stringify(settings)],
            {
              workingDirectory: join(home, name),
              environment: { ...ENVIRONMENT, DENO_DIR: join(home, 'deno'), XDG_CONFIG_HOME: home },
            },
          );
          assert.equal(exitCode, 0, `${stdout}\n${stderr}`);
          assert.deepEqual(JSON.parse(stdout.toString()), Object.fromEntries(steps.map((step) => [step, 'ok'])));
        },
      );
    }
  }
}
