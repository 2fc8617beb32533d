/**
 * Follows the trial of docs/runbooks/migration.md and the cut-over of docs/guides/mirroring.md word for word, from
 * Apache Kafka to three secured brokers; only the address of the source differs.
 * Connect copies a file to a topic, Streams counts its words, and Connect writes the counts to a file.
 * The file grows all the time. In the end, each line and each count must exist exactly once.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { Client } from '../../src/index.ts';
import { targetClassPath } from '../harness/clients/target.ts';
import { startProcessCluster } from '../harness/cluster/start-cluster.ts';
import { propertiesFile } from '../harness/cluster/system.ts';
import { KAFKA_VERSION } from '../harness/kafka/kafka-jars.ts';
import { findBlocks } from '../harness/manual/blocks.ts';
import { FEW_PARTITIONS, startSecured } from '../harness/mirror/sources.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { builtPath } from '../harness/system/paths.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';
import { BROKER_SETTINGS, ConnectWorker, findConnect } from './connect/connect-worker.ts';
import { readRecords } from './read-records.ts';
import { findWordCount, WordCountInstance } from './streams/word-count.ts';
import { expectExactCounts, GROUP, INPUT, OUTPUT, WORDS } from './streams/words.ts';

const PATIENCE = { timeoutMs: 120_000, pauseMs: 500 };
const LINE_INTERVAL_MS = 250;
const PASSWORD = 'secret';
const POSITIONS = '__amazon_msk_connect_offsets_shop';
const SETTINGS = { ...FEW_PARTITIONS, ...BROKER_SETTINGS, 'group.initial.rebalance.delay.ms': '0' };
const ONE_BROKER = {
  'default.replication.factor': '1',
  'min.insync.replicas': '1',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
};

/** Of the section whose heading begins like this. */
function blockOfStep(step: string, mark: 'sh' | 'text', at = 0): string {
  const blocks = findBlocks(['guides/mirroring.md', 'runbooks/migration.md'], mark);
  return blocks.filter(({ headings }) => headings.at(-1)!.startsWith(step))[at]!.code;
}

function assertPrinted(output: string, step: string): void {
  const withoutFigures = (text: string) => text.replace(/\d+/g, '0').replace(/ +/g, ' ');
  for (const line of blockOfStep(step, 'text').split('\n'))
    assert.ok(withoutFigures(output).includes(withoutFigures(line)), `${line}\nis not in\n${output}`);
}

async function startSites(context: TestContext) {
  const ends: (() => unknown)[] = [];
  context.after(async () => {
    for (const end of ends.toReversed()) await end();
  });
  const kafka = { release: KAFKA_VERSION, voters: 'static', controllers: 1 } as const;
  const source = await startSecured({
    system: 'kafka',
    secured: true,
    onLoopback: true,
    brokers: 1,
    kafka,
    settings: { ...SETTINGS, ...ONE_BROKER },
  });
  ends.push(() => source[Symbol.asyncDispose]());
  const target = await startProcessCluster({
    system: 'sluice',
    secured: true,
    onLoopback: true,
    settings: { ...SETTINGS, 'default.replication.factor': '3' },
  });
  ends.push(() => target.close());
  const { home, security } = target;
  const loginOf = (user: string, mechanism: string, module: string) => ({
    'bootstrap.servers': security!.bootstrap,
    'security.protocol': 'SASL_SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': security!.clientSecurity('java').ca,
    'sasl.mechanism': mechanism,
    'sasl.jaas.config': `org.apache.kafka.common.security.${module} required username="${user}" password="${PASSWORD}";`,
  });
  writeFileSync(join(home, 'source.properties'), source.login);
  writeFileSync(join(home, 'apps.password'), PASSWORD);
  writeFileSync(join(home, 'admin.properties'), propertiesFile(loginOf('broker', 'PLAIN', 'plain.PlainLoginModule')));
  const env = {
    PATH: process.env['PATH'],
    HOME: home,
    NODE: process.execPath,
    MAIN: builtPath('bundle/cli/main.js'),
    SLUICE_COMMAND_CONFIG: 'admin.properties',
  };
  const run = async (block: string): Promise<string> => {
    const script = `sluice() { "$NODE" "$MAIN" "$@" 2>&1; }\n${block.replaceAll('kafka-1:9093', source.from)}`;
    const { stdout } = await promisify(execFile)('sh', ['-ec', script], { cwd: home, env }).catch((error) =>
      assert.fail(`${block}\n${error.stdout}`),
    );
    return stdout.replaceAll(source.from, 'kafka-1:9093');
  };
  return { source, target, home, run, ends, login: loginOf('apps', 'SCRAM-SHA-256', 'scram.ScramLoginModule') };
}

test('Streams and Connect migrate from Apache Kafka as documented, after a trial run', {
  timeout: 900_000,
}, async (context) => {
  const streamsPath = requireToolchain(context, await findWordCount());
  const connectPath = streamsPath && requireToolchain(context, await findConnect());
  if (!streamsPath || !connectPath || !requireToolchain(context, await targetClassPath('kafka'))) return;
  const { source, target, home, run, ends, login } = await startSites(context);
  const connectTo = (brokers: string) => {
    const client = new Client({ brokers });
    ends.push(() => client.close());
    return { admin: client.admin(), command: new SluiceCommand({ brokers, cwd: home }) };
  };
  const [atSource, here] = [connectTo(source.bootstrap), connectTo(target.bootstrap)];
  const step = (heading: string, at = 0) => run(blockOfStep(heading, 'sh', at));
  const until = <T>(attempt: () => Promise<T>) => eventually(attempt, PATIENCE);
  const untilUpToDate = (mirror: string, partitions: number) =>
    until(async () =>
      assert.match(await run(`sluice mirrors describe ${mirror}`), new RegExp(`: ${partitions} up to date\\.`)),
    );
  const startStreams = (name: string, bootstrap: string, configs = {}) => {
    const options = { classPath: streamsPath, bootstrap, input: INPUT, output: OUTPUT, directory: join(home, name) };
    const instance = new WordCountInstance({
      ...options,
      configs: { 'replication.factor': '-1', 'commit.interval.ms': '500', ...configs },
    });
    ends.push(() => instance.kill());
    instance.start();
    return instance;
  };
  const startConnect = async (bootstrap: string, settings = {}) => {
    const worker = await ConnectWorker.create({
      classPath: connectPath,
      bootstrap,
      directory: join(home, 'connect'),
      settings,
    });
    ends.push(() => worker.kill());
    worker.start();
    return worker;
  };

  const [input, output] = [join(home, 'input.txt'), join(home, 'output.txt')];
  const linesOf = (file: string) => (existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []);
  let written = 0;
  const writer = setInterval(
    () => appendFileSync(input, `${WORDS[written++ % WORDS.length]} ${WORDS[written % 4]}\n`),
    LINE_INTERVAL_MS,
  );
  ends.push(() => clearInterval(writer));
  for (const name of [INPUT, OUTPUT, POSITIONS]) await atSource.admin.createTopic({ name, partitions: 1 });
  await atSource.command.output(['produce', POSITIONS], { input: 'position\n' });
  const streams = startStreams('streams', source.bootstrap);
  const connect = await startConnect(source.bootstrap);
  await connect.putConnector('source', {
    'connector.class': 'org.apache.kafka.connect.file.FileStreamSourceConnector',
    topic: INPUT,
    file: input,
    'exactly.once.support': 'required',
    'transaction.boundary': 'interval',
    'transaction.boundary.interval.ms': '500',
  });
  await connect.putConnector('sink', {
    'connector.class': 'org.apache.kafka.connect.file.FileStreamSinkConnector',
    topics: OUTPUT,
    file: output,
    'consumer.override.isolation.level': 'read_committed',
  });
  await step('1.');
  await until(async () => assert.notEqual(linesOf(output).length, 0));

  await step('Run a trial');
  await untilUpToDate('trial', 4);
  await step('Run a trial', 1);
  const trial = startStreams('trial', target.bootstrap, login);
  await here.command.output(['produce', INPUT], { input: 'trial\n' });
  await until(async () =>
    assert.ok(
      (await readRecords(here.command, OUTPUT)).some(({ key }) => key === 'trial'),
      trial.output,
    ),
  );
  await trial.stop();
  await until(() => step('Run a trial', 2));
  assert.doesNotMatch(await run('sluice topics list; sluice mirrors list'), /lines|count|trial/);

  await step('2.');
  await untilUpToDate('old', 7);
  assertPrinted(await step('3.'), '3.');
  await atSource.admin.commitGroupOffsets('nightly', [{ topic: OUTPUT, partition: 0, offset: 1n }]);
  await step('3.', 1);
  await untilUpToDate('old', 8);
  assertPrinted(await until(() => step('4.')), '4.');
  await assert.rejects(step('6.'), /refused: .*(word-count|connect-sink)/);

  await Promise.all([connect.stop(), streams.stop()]);
  await until(() => step('6.'));
  assertPrinted(await step('6.', 1), '6.');
  const countsAtSource = linesOf(output).length;
  assert.deepEqual(
    await here.admin.groupOffsets(GROUP).then(offsetsOf),
    await atSource.admin.groupOffsets(GROUP).then(offsetsOf),
  );

  const ofClients = ['', 'producer.', 'consumer.', 'admin.'].flatMap((prefix) =>
    Object.entries(login).map(([name, value]) => [prefix + name, value]),
  );
  startStreams('streams', target.bootstrap, login);
  await startConnect(target.bootstrap, Object.fromEntries(ofClients));
  clearInterval(writer);
  const valuesOf = async (topic: string) => (await readRecords(here.command, topic)).map(({ value }) => value);
  await until(async () => assert.deepEqual(await valuesOf(INPUT), linesOf(input)));
  await expectExactCounts(context, here.command);
  await until(async () => assert.deepEqual(linesOf(output), await valuesOf(OUTPUT)));
  assert.ok(linesOf(output).length > countsAtSource, 'the applications have continued here');
  assert.deepEqual(await valuesOf(POSITIONS), ['position']);
  assert.deepEqual(offsetsOf(await here.admin.groupOffsets('nightly')), [`${OUTPUT}:1`]);
  assert.doesNotMatch(await step('8.'), /^problem/m);
});

function offsetsOf(commits: readonly { readonly topic: string; readonly offset: bigint }[]): string[] {
  return commits.map(({ topic, offset }) => `${topic}:${offset}`).sort();
}
