/** Metrics of a live broker, as Prometheus and the stock dashboards of Strimzi and kafka_exporter read them. */

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { request } from 'node:http';
import { after, before, describe, it } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import type { HttpServer } from '../../../src/server/http/listener.ts';
import { BrokerStatus } from '../../../src/server/node/http/broker-status.ts';
import { isAboutMirrors, isAboutTier, METRICS } from '../../../src/server/node/http/metrics/catalogue.ts';
import { openHttpListener } from '../../../src/server/node/http/routes.ts';
import { type RunningNode, startNode } from '../../../src/server/node/node.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { SCHEMA_REGISTRY } from '../../harness/sluice/test-broker.ts';

interface Answer {
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

const TOPIC = 'odd "name"';
/**
 * The metrics that Strimzi's dashboards and Grafana's dashboard 7589 query, with the labels that they select or group by.
 * Without the metrics of the container and the JVM, and the labels that a scrape adds.
 */
const DASHBOARD_METRICS: Readonly<Record<string, readonly string[]>> = {
  kafka_broker_info: [],
  kafka_cluster_partition_atminisr: ['topic'],
  kafka_cluster_partition_replicascount: [],
  kafka_cluster_partition_underminisr: ['topic'],
  kafka_consumergroup_current_offset: ['consumergroup', 'partition', 'topic'],
  kafka_consumergroup_lag: ['consumergroup', 'partition', 'topic'],
  kafka_controller_controllerstats_uncleanleaderelections_total: [],
  kafka_controller_kafkacontroller_activecontrollercount: [],
  kafka_controller_kafkacontroller_offlinepartitionscount: [],
  kafka_log_log_size: ['partition', 'topic'],
  kafka_network_socketserver_networkprocessoravgidle_percent: [],
  kafka_server_brokertopicmetrics_bytesin_total: ['topic'],
  kafka_server_brokertopicmetrics_bytesout_total: ['topic'],
  kafka_server_brokertopicmetrics_failedfetchrequests_total: ['topic'],
  kafka_server_brokertopicmetrics_failedproducerequests_total: ['topic'],
  kafka_server_brokertopicmetrics_messagesin_total: ['topic'],
  kafka_server_brokertopicmetrics_totalfetchrequests_total: ['topic'],
  kafka_server_brokertopicmetrics_totalproducerequests_total: ['topic'],
  kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent: [],
  kafka_server_replicamanager_leadercount: [],
  kafka_server_replicamanager_partitioncount: [],
  kafka_server_replicamanager_underreplicatedpartitions: [],
  kafka_server_socket_server_metrics_connection_count: ['listener'],
  kafka_topic_partition_current_offset: ['partition', 'topic'],
  kafka_topic_partition_in_sync_replica: ['topic'],
  kafka_topic_partition_leader_is_preferred: ['topic'],
  kafka_topic_partition_oldest_offset: ['partition', 'topic'],
  kafka_topic_partition_replicas: ['topic'],
  kafka_topic_partition_under_replicated_partition: ['topic'],
  kafka_topic_partitions: ['topic'],
  // These are read from /proc.
  ...(process.platform === 'linux' && {
    kafka_server_kafkaserver_linux_disk_read_bytes: [],
    kafka_server_kafkaserver_linux_disk_write_bytes: [],
    process_open_fds: [],
  }),
};

describe('metrics of a broker', () => {
  const status = new BrokerStatus();
  let broker: RunningNode;
  let http: HttpServer;
  let samples: Map<string, Map<string, number>>;

  const get = (path: string, headers: Readonly<Record<string, string>> = {}, method = 'GET'): Promise<Answer> =>
    new Promise((resolve, reject) => {
      const sent = request(`${http.url}${path}`, { headers, method, agent: false }, (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (part) => {
          text += part;
        });
        response.on('end', () => {
          resolve({ status: response.statusCode!, type: response.headers['content-type'] ?? '', text });
        });
      });
      sent.on('error', reject).end();
    });

  before(async () => {
    http = await openHttpListener({ host: 'localhost', port: 0 }, { clock: systemClock, logger: silentLogger, status });
    assert.equal((await get('/health/ready')).status, 503, 'the broker has not started');
    assert.equal((await get('/metrics')).status, 503);
    const overrides = {
      listeners: 'PLAINTEXT://127.0.0.1:0',
      'log.dirs': makeTemporaryDirectory('sluice-metrics'),
      'offsets.topic.num.partitions': '2',
      'group.initial.rebalance.delay.ms': '0',
      ...SCHEMA_REGISTRY,
    };
    broker = await startNode(
      { config: loadBrokerConfig({ overrides }) },
      {
        logger: silentLogger,
        onServices: (services) => {
          status.services = services;
        },
      },
    );
    status.broker = broker;
    await using client = new Client({ brokers: `127.0.0.1:${broker.advertised[0]!.port}` });
    await client.admin().createTopics([{ name: 'orders', partitions: 2 }]);
    const producer = client.producer();
    for (const value of ['a', 'b', 'c']) await producer.send({ topic: 'orders', partition: 1, value });
    await using consumer = client.consumer({ topics: ['orders'], groupId: TOPIC, offsetReset: 'earliest' });
    for await (const record of consumer) if (record.offset === 0n) break;
    await consumer.commit();
    await assert.rejects(client.admin().createTopic({ name: 'orders' }));
    await client.admin().createTopic({ name: 'small', configs: { 'max.message.bytes': '100' } });
    await assert.rejects(producer.send({ topic: 'small', value: 'x'.repeat(200) }));
    await (await fetch(`${broker.schemaRegistryUrl}/schemas/ids/1`)).text();
    samples = parse((await get('/metrics')).text);
  });

  after(async () => {
    await broker.close();
    await http.close();
  });

  const value = (name: string, labels = ''): number | undefined => samples.get(name)?.get(labels);

  it('counts records, bytes and requests', () => {
    assert.equal(value('kafka_server_brokertopicmetrics_messagesin_total', 'topic="orders"'), 3);
    assert.ok(value('kafka_server_brokertopicmetrics_bytesin_total', 'topic="orders"')! > 3 * 61);
    assert.ok(value('kafka_server_brokertopicmetrics_bytesout_total', 'topic="orders"')! > 3 * 61);
    assert.equal(value('kafka_server_brokertopicmetrics_totalproducerequests_total', 'topic="orders"'), 3);
    assert.equal(value('kafka_server_brokertopicmetrics_failedproducerequests_total', 'topic="orders"'), 0);
    assert.equal(value('kafka_network_requestmetrics_requests_total', 'request="Produce"'), 4);
    assert.equal(value('kafka_network_requestmetrics_totaltimems_count', 'request="Produce"'), 4);
    assert.ok(value('kafka_network_requestmetrics_totaltimems_sum', 'request="Produce"')! > 0);
    assert.ok(value('kafka_network_requestmetrics_totaltimems', 'request="Produce",quantile="0.99"')! > 0);
  });

  it('counts the responses of the schema registry', () => {
    assert.equal(value('sluice_schema_registry_responses_total', 'status="404"'), 1);
    assert.equal(value('sluice_schema_registry_versions'), 0);
  });

  it('counts each error of a response once', () => {
    const errors = (labels: string) => value('kafka_network_requestmetrics_errors_total', labels);
    assert.equal(errors('request="CreateTopics",error="TOPIC_ALREADY_EXISTS"'), 1);
    assert.equal(errors('request="Produce",error="MESSAGE_TOO_LARGE"'), 1);
    assert.equal(errors('request="Produce",error="NONE"'), undefined);
  });

  it('reports the free space of each log directory', () => {
    const labels = `logdirectory="${broker.dataDirectories[0]}"`;
    const free = value('sluice_log_directory_free_bytes', labels)!;
    assert.ok(free > 0 && free <= value('sluice_log_directory_capacity_bytes', labels)!);
    assert.equal(value('kafka_log_logmanager_logdirectoryoffline', labels), 0);
  });

  it('returns the last values while a disk hangs, and queries the disk only once', async (context) => {
    const { logs } = status.services!;
    const gate = new EventEmitter();
    const hang = () => once(gate, 'open').then(() => Promise.reject(new Error('the disk has failed')));
    context.after(() => gate.emit('open'));
    const volume = context.mock.method(logs, 'volume', hang);
    const warm = context.mock.method(logs.get({ topic: 'orders', partition: 1 })!.reader, 'warm', hang);
    await using client = new Client({ brokers: `127.0.0.1:${broker.advertised[0]!.port}` });
    const consumer = client.consumer({ groupId: 'late', autoCommit: false });
    await consumer.commit([{ topic: 'orders', partition: 1, offset: 2n }]);
    for (let scrape = 0; scrape < 3; scrape++) {
      const scraped = parse((await get('/metrics')).text);
      assert.equal(scraped.get('sluice_log_directory_free_bytes')!.size, 1);
      assert.equal(scraped.get('kafka_consumergroup_lag_sum')!.get('consumergroup="late",topic="orders"'), 1);
    }
    assert.deepEqual([volume.mock.callCount(), warm.mock.callCount()], [1, 1]);
  });

  it("reports a consumer's pending dead letters, and no lag for its redrive group", async () => {
    await using client = new Client({
      brokers: `127.0.0.1:${broker.advertised[0]!.port}`,
      logger: { warn: () => undefined },
    });
    await client.admin().createTopics(['usage', 'usage-failed'].map((name) => ({ name, partitions: 1 })));
    await client.producer().sendAll(['a', 'b', 'c'].map((value) => ({ topic: 'usage', value })));
    const consumer = client.consumer({ groupId: 'totals', topics: ['usage'], until: 'end' });
    await consumer.run(() => assert.fail('no meter'), { retries: 0, deadLetterTopic: 'usage-failed' });
    await client.admin().redriveDeadLetters({ group: 'totals', records: [{ partition: 0, offset: 1 }], skip: true });
    await eventually(async () => {
      const { text } = await get('/metrics');
      const pending = parse(text).get('sluice_consumergroup_pending_dead_letters');
      assert.deepEqual([...pending!], [['consumergroup="totals",topic="usage-failed",partition="0"', 2]]);
      assert.doesNotMatch(text, /consumergroup_lag.*totals\.redrive/);
    });
  });

  it('describes partitions', () => {
    assert.equal(value('kafka_topic_partitions', 'topic="orders"'), 2);
    assert.equal(value('kafka_topic_partition_current_offset', 'topic="orders",partition="1"'), 3);
    assert.equal(value('kafka_topic_partition_in_sync_replica', 'topic="orders",partition="0"'), 1);
    assert.equal(value('kafka_cluster_partition_atminisr', 'topic="orders",partition="0"'), 1);
    assert.equal(value('kafka_controller_kafkacontroller_activecontrollercount'), 1);
    assert.equal(value('kafka_server_kafkaserver_brokerstate'), 3);
  });

  it('reports the lag of groups in records and in seconds, with any group id', () => {
    const labels = 'consumergroup="odd \\"name\\"",topic="orders"';
    assert.equal(value('kafka_consumergroup_lag', `${labels},partition="1"`), 2);
    assert.equal(value('kafka_consumergroup_lag_sum', labels), 2);
    const age = value('kafka_consumergroup_lag_seconds', `${labels},partition="1"`)!;
    assert.ok(age >= 0 && age < 3600, `the oldest record is ${age} s old`);
  });

  it('exposes every metric and label that the stock dashboards query', () => {
    for (const [name, needed] of Object.entries(DASHBOARD_METRICS)) {
      const scraped = [...(samples.get(name)?.keys() ?? [])];
      assert.ok(scraped.length > 0, `the scrape has no sample of ${name}`);
      const missing = needed.filter((label) => scraped.some((labels) => !`,${labels}`.includes(`,${label}="`)));
      assert.deepEqual(missing, [], `${name} lacks the labels ${missing}`);
    }
  });

  it('exposes every metric in the catalogue, except tiered storage and mirror metrics', () => {
    const missing = Object.values(METRICS).filter(
      (metric) => !samples.has(metric.name) && !isAboutTier(metric) && !isAboutMirrors(metric),
    );
    const isLinux = process.platform === 'linux';
    assert.deepEqual(isLinux ? missing : [], []);
  });

  it('serves the OpenMetrics format when a scraper requests it', async () => {
    const { text, type } = await get('/metrics', { accept: 'application/openmetrics-text; version=1.0.0' });
    assert.match(type, /^application\/openmetrics-text/);
    assert.match(text, /^# TYPE kafka_server_brokertopicmetrics_messagesin counter$/m);
    assert.ok(text.endsWith('# EOF\n'));
  });

  it('rejects other paths and methods, and unknown host names', async () => {
    assert.equal((await get('/other')).status, 404);
    assert.equal((await get('/metrics', {}, 'POST')).status, 405);
    assert.equal((await get('/metrics', { host: 'page.example' })).status, 403);
  });
});

/** Values by metric name and labels. A metric without samples has an empty map. */
function parse(text: string): Map<string, Map<string, number>> {
  const samples = new Map<string, Map<string, number>>();
  for (const line of text.trimEnd().split('\n')) {
    const declared = /^# TYPE (\S+) /.exec(line)?.[1];
    if (declared !== undefined) samples.set(declared, new Map());
    if (line.endsWith(' summary')) for (const suffix of ['_sum', '_count']) samples.set(declared + suffix, new Map());
    if (line.startsWith('#')) continue;
    const [, name, labels = '', value] = /^([a-z_0-9]+)(?:\{(.*)\})? (\S+)$/.exec(line) ?? [];
    assert.ok(name !== undefined && samples.has(name), `cannot read the line ${line}`);
    samples.get(name)!.set(labels, Number(value));
  }
  return samples;
}
