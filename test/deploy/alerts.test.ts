/**
 * Causes the outage of each alert on three secured brokers while a client writes, and watches a real Prometheus. Only the
 * durations of the rules are shortened.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { BATCH_HEADER_BYTES } from '../../src/common/records/batch.ts';
import { Client, type QueueDescription, startBroker } from '../../src/index.ts';
import { METRICS } from '../../src/server/node/http/metrics/catalogue.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import type { Cluster } from '../harness/cluster/cluster.ts';
import { PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { startProcessCluster } from '../harness/cluster/start-cluster.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { insideSandbox } from '../harness/system/sandbox.ts';
import { absent, requireToolchain } from '../harness/system/toolchain.ts';
import { dashboardQueries, query, readMonitoring, rules, startPrometheus, untilPasses } from './prometheus.ts';
import { findTool } from './tools.ts';

const OF_TIER = /sluice_tier_|_remote/;
const OF_MIRRORS = /sluice_mirror_/;
const HTTP_PORT = 8092;
const MEBIBYTE = 2 ** 20;
const SMALL_SEGMENTS = { 'segment.bytes': String(MEBIBYTE) };
const HOUR_MS = 3_600_000;
const STORE = makeTemporaryDirectory('sluice-alerts');
const BUCKET = join(STORE, 'bucket');
mkdirSync(BUCKET);
after(() => rmSync(STORE, { recursive: true, force: true }));
const CONFIG = `
global: { scrape_interval: 1s, evaluation_interval: 500ms }
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: sluice
    file_sd_configs: [{ files: [targets.json], refresh_interval: 1s }]
`;

interface Scene {
  readonly cluster: Cluster;
  readonly admin: ReturnType<Client['admin']>;
  /** Connects to the secured listeners. */
  connect(password?: string): Client;
  /** Resolves when each of these alerts has fired, with these labels if there are any. */
  fire(alerts: Readonly<Record<string, Readonly<Record<string, string>>>>): Promise<void>;
}

const OUTAGES: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  'no targets, and then a certificate for two days': async ({ cluster, admin, fire }) => {
    await fire({ NotScraped: {} });
    const targets = cluster.nodes.map(({ id }) => instanceOf(cluster, id));
    writeFileSync(join(cluster.home, 'targets.json'), JSON.stringify([{ targets }]));
    await fire({ CertificateExpires: { listener: 'CONTROLLER' } });
    cluster.security!.renewCertificate(90);
    // Any change makes the nodes read their key stores at once.
    await admin.alterConfigs([{ type: 'broker', name: '', set: { 'max.connections': '10000' } }]);
  },

  'the source of a mirror is away': async ({ cluster, admin, fire }) => {
    await using source = await startBroker({ host: cluster.network.hub.address, topics: { parcels: 1 } });
    await admin.createMirror({ name: 'north', from: source.bootstrapServers, schemas: false });
    await untilPasses(async () => assert.equal((await query('sluice_mirror_lag_records == 0')).length, 1));
    await untilPasses(() => expectDashboardData(OF_MIRRORS));
    await source.stop();
    await fire({ MirrorBehind: { mirror: 'north' } });
    await admin.failOverMirror('north');
    await admin.deleteMirror('north');
    await admin.deleteTopic('parcels');
  },

  'a wrong password, a group that stands still, and a corrupt log': async ({ cluster, admin, connect, fire }) => {
    await using client = connect();
    await using stranger = connect('wrong');
    await using _logins = repeat(() => stranger.admin().listTopics());
    await admin.createTopics([{ name: 'invoices' }, { name: 'prices', assignments: [[1]], configs: SMALL_SEGMENTS }]);
    const producer = client.producer();
    await producer.send({ topic: 'invoices', value: 'old', timestamp: Date.now() - HOUR_MS });
    const consumer = client.consumer({ groupId: 'billing', autoCommit: false });
    await consumer.commit([{ topic: 'invoices', partition: 0, offset: 0n }]);
    for (const key of ['a', 'b', 'c']) await producer.send({ topic: 'prices', key, value: randomBytes(600_000) });
    corrupt(cluster, 1, 'prices-0');
    await admin.alterConfigs([{ type: 'topic', name: 'prices', set: { 'cleanup.policy': 'compact' } }]);
    await fire({
      LoginsFail: { listener: 'SASL_SSL' },
      ConsumerGroupFallsBehind: { consumergroup: 'billing', topic: 'invoices' },
      CompactionFailed: { instance: instanceOf(cluster, 1) },
    });
    await assert.rejects(admin.createTopic({ name: 'invoices' }));
    await consumer.commit([{ topic: 'invoices', partition: 0, offset: 1n }]);
    await admin.deleteTopic('prices');
  },

  'a consumer has a dead letter': async ({ admin, connect, fire }) => {
    await using client = connect();
    await admin.createTopics([{ name: 'usage' }, { name: 'usage-failed' }]);
    await client.producer().send({ topic: 'usage', value: 'poison' });
    const consumer = client.consumer({ groupId: 'totals', topics: ['usage'], until: 'end' });
    await consumer.run(() => assert.fail('no meter'), { retries: 0, deadLetterTopic: 'usage-failed' });
    await fire({ DeadLettersPending: { consumergroup: 'totals', topic: 'usage-failed' } });
    const { letters } = await admin.listDeadLetters('totals');
    const records = letters.map(({ partition, offset }) => ({ partition, offset }));
    await admin.redriveDeadLetters({ group: 'totals', records, skip: true });
  },

  'a queue without workers, whose dead letters are refused': async ({ cluster, admin, fire }) => {
    await using client = new Client({ brokers: cluster.bootstrap });
    const queue = client.queue<string>('emails', { partitions: 3 });
    const labels = { sharegroup: 'emails' };
    const accept = (value: string) =>
      admin.alterConfigs([
        { type: 'topic', name: 'dlq.emails', set: { 'errors.deadletterqueue.group.enable': value } },
      ]);
    const workUntil = async (isDone: (described: QueueDescription) => boolean): Promise<void> => {
      const stop = new AbortController();
      const working = queue.process((job) => job.value === 'bad' && job.reject('no address'), { signal: stop.signal });
      await untilPasses(async () => assert.ok(isDone(await admin.describeQueue('emails'))));
      stop.abort();
      await working;
    };
    await workUntil(
      ({ partitions }) => partitions.length === 3 && partitions.every((each) => each.startOffset !== null),
    );
    await accept('false');
    await client.producer().send({ topic: 'emails', value: '"bad"', timestamp: Date.now() - HOUR_MS });
    await fire({ QueueJobsWait: { ...labels, topic: 'emails' } });
    await Promise.all([
      workUntil(({ unwritten }) => unwritten === 1),
      fire({ QueueJobsDied: labels, DeadLettersNotWritten: labels, FeatureFails: {} }),
    ]);
    await accept('true');
    await untilPasses(() => expectDashboardData());
  },

  'an object store that is away, has a corrupt object, and loses objects': async ({
    cluster,
    admin,
    connect,
    fire,
  }) => {
    await using client = connect();
    const producer = client.producer();
    const configs = { ...SMALL_SEGMENTS, 'remote.storage.enable': 'true', 'local.retention.bytes': '1' };
    renameSync(BUCKET, `${BUCKET}-away`);
    writeFileSync(BUCKET, '');
    await admin.createTopics([{ name: 'archive', partitions: 1, replicationFactor: 3, configs }]);
    for (let count = 0; count < 3; count++) await producer.send({ topic: 'archive', value: randomBytes(600_000) });
    {
      await using _writes = repeat(() => producer.send({ topic: 'orders', value: randomBytes(30_000) }));
      await fire({ UploadsBehind: { topic: 'archive' }, UploadsFillDisk: {} });
    }
    const backUpEvery = (ms: string) =>
      admin.alterConfigs([{ type: 'broker', name: '', set: { 'sluice.backup.interval.ms': ms } }]);
    await backUpEvery('1000');
    await fire({ BackupOld: { instance: instanceOf(cluster, 1) } });
    await backUpEvery('0');
    rmSync(BUCKET);
    renameSync(`${BUCKET}-away`, BUCKET);
    await untilPasses(async () => assert.ok((await admin.describeTieredStorage()).partitions[0]!.localStartOffset > 1));
    for (const name of readdirSync(BUCKET, { recursive: true, encoding: 'utf8' })) {
      if (name.endsWith('.log')) corruptFirstRecord(join(BUCKET, name));
    }
    {
      await using consumer = client.consumer({ until: 'end' });
      consumer.assign([{ topic: 'archive', partition: 0 }]);
      void consumer[Symbol.asyncIterator]()
        .next()
        .catch(() => undefined);
      await fire({ RemoteObjectCorrupt: {} });
    }
    await admin.alterConfigs([
      { type: 'topic', name: 'archive', set: { 'local.retention.bytes': String(8 * MEBIBYTE) } },
    ]);
    await producer.send({ topic: 'archive', value: randomBytes(600_000) });
    await untilPasses(async () => assert.equal((await admin.describeTieredStorage()).partitions[0]!.remoteSegments, 3));
    for (const name of readdirSync(BUCKET))
      if (name.startsWith('archive-')) rmSync(join(BUCKET, name), { recursive: true });
    renameSync(BUCKET, `${BUCKET}-away`);
    await admin.alterConfigs([{ type: 'topic', name: 'archive', set: { 'local.retention.bytes': '1' } }]);
    await fire({ FollowersKeepSegments: {} });
    renameSync(`${BUCKET}-away`, BUCKET);
    // The leader replaces the lost copy of its local segment.
    await untilPasses(async () => assert.ok((await admin.describeTieredStorage()).partitions[0]!.localStartOffset > 2));
    const cache = join(STORE, 'cache', 'broker-2');
    mkdirSync(cache, { recursive: true });
    rmSync(cache, { recursive: true });
    symlinkSync(cluster.broker(2).environment.dataDirectory, cache);
    await fire({ TierCacheDiskFull: { instance: instanceOf(cluster, 2) } });
    rmSync(cache);
    await untilPasses(() => expectDashboardData(OF_TIER));
    await admin.deleteTopic('archive');
  },

  'a tiered partition that loses its only replica, and a segment of a clone': async ({
    cluster,
    admin,
    connect,
    fire,
  }) => {
    const configs = { ...SMALL_SEGMENTS, 'remote.storage.enable': 'true' };
    await admin.createTopics([{ name: 'ledger', assignments: [[1]], configs }]);
    {
      await using client = connect();
      const producer = client.producer();
      for (let count = 0; count < 2; count++) await producer.send({ topic: 'ledger', value: randomBytes(600_000) });
    }
    await untilPasses(async () => assert.equal((await admin.describeTieredStorage()).partitions[0]!.remoteSegments, 1));
    const broker = cluster.broker(1);
    await broker.stop();
    for (const name of ['first', 'second'])
      rmSync(join(broker.environment.dataDirectory, name, 'ledger-0'), { recursive: true, force: true });
    const folder = join(BUCKET, readdirSync(BUCKET).find((name) => name.startsWith('ledger-'))!, '0');
    for (const kind of ['log', 'rsm-manifest'])
      writeFileSync(join(folder, `${'0'.repeat(20)}-b3RoZXItdG9waWMtaWQtMQ.${kind}`), 'of a clone');
    broker.start();
    const instance = instanceOf(cluster, 1);
    await fire({ TieredLogLost: { instance }, TierShared: { instance } });
    writeFileSync(join(BUCKET, 'sluice-sole-cluster'), '');
    await admin.deleteTopic('ledger');
  },

  'a full disk': async ({ cluster, admin, connect, fire }) => {
    const disk = cluster.broker(2).environment.disk!;
    const instance = instanceOf(cluster, 2);
    await admin.createTopics([{ name: 'scans', assignments: [[2]] }]);
    disk.fill();
    {
      // The broker deletes its journal to make room, so records have to use up that space too.
      await using client = connect();
      const producer = client.producer({ deliveryTimeoutMs: 3000 });
      await using _writes = repeat(() => producer.send({ topic: 'scans', value: randomBytes(200_000) }));
      await fire({ DiskSpaceLow: { instance }, DiskFull: { instance } });
    }
    disk.free();
    await admin.deleteTopic('scans');
  },

  'a log directory that fails': async ({ cluster, fire }) => {
    const broker = cluster.broker(3);
    const logdirectory = join(broker.environment.dataDirectory, 'second');
    renameSync(logdirectory, `${logdirectory}-away`);
    writeFileSync(logdirectory, '');
    await fire({ LogDirectoryOffline: { logdirectory }, PartitionsUnderReplicated: {} });
    await broker.stop();
    rmSync(logdirectory);
    renameSync(`${logdirectory}-away`, logdirectory);
    broker.start();
  },

  'one broker after the other dies': async ({ cluster, admin, connect, fire }) => {
    await admin.createTopics([
      { name: 'strict', assignments: [[1, 2, 3]], configs: { 'min.insync.replicas': '3' } },
      { name: 'fragile', assignments: [[2, 3]], configs: { 'min.insync.replicas': '1' } },
    ]);
    await cluster.waitUntilInSync('fragile', 60_000);
    await cluster.broker(3).kill();
    {
      await using client = connect();
      const producer = client.producer({ deliveryTimeoutMs: 3000 });
      await using _writes = repeat(() => producer.send({ topic: 'strict', value: 'refused' }));
      await fire({
        NodeDown: { instance: instanceOf(cluster, 3) },
        BrokerDown: { broker: '3' },
        ControllerDown: { voter: '3' },
        PartitionsUnderMinIsr: {},
        RequestsFail: { request: 'Produce', error: 'NOT_ENOUGH_REPLICAS' },
      });
    }
    await untilPasses(async () => assert.equal((await query('kafka_brokers'))[0]?.value[1], '2'));
    await cluster.broker(2).kill();
    await fire({ NoActiveController: {} });
    await cluster.broker(1).kill();
    await fire({ ClusterDown: {} });
    cluster.broker(1).start();
    await fire({ NodeNotReady: { instance: instanceOf(cluster, 1) } });
    cluster.broker(3).start();
    await fire({ PartitionsOffline: {} });
    await untilPasses(async () => {
      await admin.electLeaders('unclean', [{ topic: 'fragile', partition: 0 }]);
      assert.equal((await cluster.view('fragile'))?.partitions[0]?.leader, 3);
    });
    await fire({ UncleanElection: {} });
    cluster.broker(2).start();
  },
};

test('each outage fires its alerts, which resolve when the outage ends', async (context) => {
  const program = requireToolchain(context, insideSandbox() ? await findTool('prometheus') : absent('no namespaces'));
  if (program === undefined) return;
  const cluster = await startProcessCluster({
    layout: { ...PLAIN_LAYOUT, directories: 'several', security: 'secured' },
    diskBytes: 64 * MEBIBYTE,
    settings: {
      'sluice.http.listener': `0.0.0.0:${HTTP_PORT}`,
      'sluice.remote.storage.url': `file://${BUCKET}`,
      // The cache leaves more space free than these disks have.
      'sluice.remote.storage.cache.dir': join(STORE, 'cache'),
      'remote.log.manager.task.interval.ms': '500',
      'log.retention.check.interval.ms': '500',
      'log.cleaner.backoff.ms': '500',
      'replica.high.watermark.checkpoint.interval.ms': '500',
    },
  });
  try {
    const shortened = readMonitoring('alerts.yaml')
      .replace(/\bfor: \w+/g, 'for: 1s')
      .replace(/\[\d+m\]/g, '[6s]')
      .replace(/offset \d+m/g, 'offset 6s');
    writeFileSync(join(cluster.home, 'alerts.yaml'), shortened);
    writeFileSync(join(cluster.home, 'prometheus.yaml'), CONFIG);
    await startPrometheus(context, program, join(cluster.home, 'prometheus.yaml'));
    await context.test('rules and dashboard use only metrics and labels that exist', expectKnownNames);
    await context.test('the manual has a remedy for each alert', expectRemedies);
    await causeOutages(context, cluster);
  } finally {
    await cluster.close();
  }
});

async function causeOutages(context: TestContext, cluster: Cluster): Promise<void> {
  const { ca, username, password } = cluster.security!.clientSecurity('sluice');
  const connect = (given = password): Client =>
    new Client({
      brokers: cluster.security!.bootstrap,
      tls: { ca: readFileSync(ca, 'utf8') },
      sasl: { mechanism: 'SCRAM-SHA-256', username, password: given },
    });
  await cluster.createTopic({ name: 'orders', partitions: 6, replicationFactor: 3 });
  await using operator = new Client({ brokers: cluster.bootstrap });
  await using writer = connect();
  const producer = writer.producer({ deliveryTimeoutMs: 3000 });
  const write = (partition: number) => producer.send({ topic: 'orders', partition, value: 'lamp' });
  await using _writes = repeat(() => Promise.all([0, 1, 2, 3, 4, 5].map(write)));
  const fired = new Set<string>();
  const fire: Scene['fire'] = async (alerts) => {
    await Promise.all(Object.entries(alerts).map(([name, labels]) => expectFiring(`Sluice${name}`, labels)));
    for (const name of Object.keys(alerts)) fired.add(`Sluice${name}`);
  };
  for (const [title, cause] of Object.entries(OUTAGES)) {
    let hasEnded = false;
    await context.test(title, async () => {
      await cause({ cluster, admin: operator.admin(), connect, fire });
      await untilPasses(expectNoAlerts);
      hasEnded = true;
    });
    assert.ok(hasEnded, 'the next outage needs a healthy cluster');
  }
  assert.deepEqual([...fired].sort(), (await rules()).map(({ name }) => name).sort());
}

function expectFiring(name: string, labels: Readonly<Record<string, string>>): Promise<void> {
  return untilPasses(async () => {
    const rule = (await rules()).find((each) => each.name === name)!;
    const alert = rule.alerts.find(
      (each) => each.state === 'firing' && Object.entries(labels).every(([key, value]) => each.labels[key] === value),
    );
    assert.ok(alert !== undefined, `${name} does not fire: ${JSON.stringify(rule.alerts)}`);
    for (const label of JSON.stringify(rule.annotations).match(/(?<=\$labels\.)\w+/g) ?? [])
      assert.ok(alert.annotations['summary']!.includes(alert.labels[label]!), `the summary of ${name} lacks ${label}`);
  });
}

async function expectNoAlerts(): Promise<void> {
  const active = (await rules()).filter(({ alerts, health }) => alerts.length > 0 || health !== 'ok');
  assert.deepEqual(
    active.map(({ name }) => name),
    [],
  );
  assert.equal((await query('sluice_node_ready == 1')).length, 3);
}

/** Some metrics of tiered storage exist only while there is a tiered topic. */
/** Of the panels of one feature, or of those that every cluster fills. */
async function expectDashboardData(feature?: RegExp): Promise<void> {
  for (const { expression, labels } of dashboardQueries()) {
    if ([OF_TIER, OF_MIRRORS].find((each) => each.test(expression)) !== feature) continue;
    const series = (await query(expression)).filter(({ value }) => Number.isFinite(Number(value[1])));
    assert.ok(series.length > 0, `no data: ${expression}`);
    for (const label of labels)
      assert.ok(
        series.every(({ metric }) => label in metric),
        `no ${label}: ${expression}`,
      );
  }
}

async function expectKnownNames(): Promise<void> {
  const ofPrometheus = ['job', 'instance', 'alertname', 'alertstate'];
  const expressions = [
    ...(await rules()).map((rule) => rule.query),
    ...dashboardQueries().map((each) => each.expression),
  ];
  let checked = 0;
  for (const expression of expressions) {
    const grouped = expression.match(/(?<=\bby ?\()[^)]*/g)?.flatMap((list) => list.split(/, */)) ?? [];
    for (const [, name, selector = ''] of expression.matchAll(/\b((?:kafka|sluice|process)_\w+)(\{[^}]*\})?/g)) {
      const metric = Object.values(METRICS).find(
        (each) => each.name === (each.type === 'summary' ? name!.replace(/_(sum|count)$/, '') : name),
      );
      assert.ok(metric !== undefined, `there is no ${name}`);
      checked++;
      for (const label of [...grouped, ...(selector.match(/\w+(?==|!=|!~)/g) ?? [])])
        assert.ok([...metric.labels, ...ofPrometheus].includes(label), `${name} has no label ${label}`);
    }
  }
  assert.ok(checked > 0, 'no expression names a metric');
}

async function expectRemedies(): Promise<void> {
  const page = readFileSync(join(projectRoot, 'docs', 'reference', 'metrics.md'), 'utf8');
  const all = await rules();
  assert.deepEqual(page.match(/(?<=^\| `)Sluice\w+/gm)?.sort(), all.map(({ name }) => name).sort());
  for (const { name, annotations } of all) assert.ok(annotations['description'], `${name} does not say what to do`);
}

function instanceOf(cluster: Cluster, id: number): string {
  return `${cluster.broker(id).environment.host.address}:${HTTP_PORT}`;
}

/** Makes the first record of a log unreadable. */
function corrupt(cluster: Cluster, id: number, log: string): void {
  const { dataDirectory } = cluster.broker(id).environment;
  const paths = ['first', 'second'].map((name) => join(dataDirectory, name, log, `${'0'.repeat(20)}.log`));
  corruptFirstRecord(paths.find((each) => existsSync(each))!);
}

function corruptFirstRecord(path: string): void {
  const bytes = readFileSync(path);
  bytes.fill(0xff, BATCH_HEADER_BYTES, BATCH_HEADER_BYTES + 16);
  writeFileSync(path, bytes, { flag: 'r+' });
}

/** Repeats `work` until it is disposed, whether it fails or not. */
function repeat(work: () => Promise<unknown>): AsyncDisposable {
  let isStopped = false;
  const run = async (): Promise<void> => {
    while (!isStopped) await Promise.all([work().catch(() => undefined), setTimeout(200)]);
  };
  const running = run();
  return {
    [Symbol.asyncDispose]: () => {
      isStopped = true;
      return running;
    },
  };
}
