/** DescribeConfigs, AlterConfigs, IncrementalAlterConfigs and ListConfigResources. */
import { alterConfigs } from '../../../src/common/protocol/apis/alter-configs.ts';
import { describeConfigs } from '../../../src/common/protocol/apis/describe-configs.ts';
import { incrementalAlterConfigs } from '../../../src/common/protocol/apis/incremental-alter-configs.ts';
import { listConfigResources } from '../../../src/common/protocol/apis/list-config-resources.ts';
import type { BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

const TOPIC = 2;
const BROKER = 4;
const BROKER_LOGGER = 8;
const CLIENT_METRICS = 16;
const GROUP = 32;
const SET = 0;
const DELETE = 1;
const APPEND = 2;
const SUBTRACT = 3;
/** The timeout for requests that Kafka does not respond to. */
const NO_RESPONSE_TIMEOUT_MS = 2000;

const resource = (
  resourceType: number,
  resourceName: string,
  configurationKeys: readonly string[] | null = null,
): Body => ({
  resourceType,
  resourceName,
  configurationKeys,
});

async function describeTopics(pair: BrokerPair): Promise<void> {
  await pair.createTopics(
    { name: 'described' },
    {
      name: 'described-with',
      configs: {
        'retention.ms': ' 5 ',
        preallocate: 'TRUE',
        'cleanup.policy': 'compact, delete',
        'min.cleanable.dirty.ratio': '1',
      },
    },
  );
  for (const [includeSynonyms, includeDocumentation] of [
    [false, false],
    [true, false],
    [false, true],
  ]) {
    await pair.compareAllVersions('two topics', describeConfigs, {
      resources: [resource(TOPIC, 'described'), resource(TOPIC, 'described-with')],
      includeSynonyms,
      includeDocumentation,
    });
  }
  const keys = ['retention.ms', 'no.such', 'log.retention.ms', 'segment.bytes', 'segment.bytes'];
  await pair.compareAllVersions('some keys', describeConfigs, {
    resources: [resource(TOPIC, 'described', keys)],
    includeSynonyms: true,
  });
  await pair.compare('no keys', describeConfigs, 4, { resources: [resource(TOPIC, 'described', [])] });
  const compare = (description: string, ...resources: readonly Body[]) =>
    pair.compare(description, describeConfigs, 4, { resources });
  await compare('unknown topic', resource(TOPIC, 'described-none'));
  await compare('invalid topic', resource(TOPIC, 'a b'));
  await compare('empty topic', resource(TOPIC, ''));
  await compare(
    'the same topic twice',
    resource(TOPIC, 'described', ['retention.ms']),
    resource(TOPIC, 'described', ['segment.ms']),
  );
  await compare('unknown type', resource(99, 'x'));
  await compare('type 0', resource(0, 'x'));
  await compare('no resources');
}

/** Compares which configs a broker has and their types. The values differ between the brokers. */
async function describeBrokers(pair: BrokerPair): Promise<void> {
  const typesOnly = ({ results }: Body): unknown =>
    (results as Body[]).map((result) => ({
      ...result,
      configs: (result['configs'] as Body[]).map(({ name, readOnly, isSensitive, configType }) => ({
        name,
        readOnly,
        isSensitive,
        configType,
      })),
    }));
  await pair.compare('this broker', describeConfigs, 4, { resources: [resource(BROKER, '1')] }, { select: typesOnly });
  await pair.compare('all brokers', describeConfigs, 4, { resources: [resource(BROKER, '')], includeSynonyms: true });
  const keys = [
    'log.retention.ms',
    'log.retention.hours',
    'num.partitions',
    'message.max.bytes',
    'log.cleanup.policy',
    'no.such',
    'node.id',
    'background.threads',
  ];
  await pair.compareAllVersions('some keys', describeConfigs, {
    resources: [resource(BROKER, '1', keys)],
    includeSynonyms: true,
  });
  const compare = (description: string, name: string, type = BROKER) =>
    pair.compare(description, describeConfigs, 4, { resources: [resource(type, name, ['num.partitions'])] });
  await compare('another broker', '7');
  await compare('a name that is not a number', 'one');
  await compare('a negative number', '-1');
  await compare('loggers of another broker', '7', BROKER_LOGGER);
  await compare('client metrics', 'some', CLIENT_METRICS);
  await compare('a group', 'some', GROUP);
}

const alteration = (
  resourceType: number,
  resourceName: string,
  configs: readonly (readonly [string, string | null])[],
): Body => ({
  resourceType,
  resourceName,
  configs: configs.map(([name, value]) => ({ name, value })),
});

/** Compares the configs that are not defaults after a change. */
async function compareDynamicConfigs(pair: BrokerPair, description: string, resources: readonly Body[]): Promise<void> {
  const dynamic = ({ results }: Body): unknown =>
    (results as Body[]).map(({ configs, ...rest }) => ({
      ...rest,
      configs: (configs as Body[]).filter(
        ({ configSource, name }) => Number(configSource) < 4 && name !== 'min.insync.replicas',
      ),
    }));
  const body = { resources, includeSynonyms: true };
  await pair.compare(`${description}, afterwards`, describeConfigs, 4, body, { select: dynamic, retry: true });
}

async function replaceConfigs(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'altered', configs: { 'retention.ms': '1000', 'segment.ms': '2000' } });
  const topic = [resource(TOPIC, 'altered')];
  for (const version of [0, 1, 2]) {
    const compare = (description: string, resources: readonly Body[], validateOnly = false) =>
      pair.compare(description, alterConfigs, version, { resources, validateOnly });
    await compare('validateOnly', [alteration(TOPIC, 'altered', [['retention.ms', '7']])], true);
    await compareDynamicConfigs(pair, 'validateOnly', topic);
    await compare('set', [alteration(TOPIC, 'altered', [['max.message.bytes', `100${version}`]])]);
    await compareDynamicConfigs(pair, 'set', topic);
    await compare('a null value', [alteration(TOPIC, 'altered', [['max.message.bytes', null]])]);
    await compare('invalid', [alteration(TOPIC, 'altered', [['max.message.bytes', 'x']])]);
    await compare('unknown key', [alteration(TOPIC, 'altered', [['no.such', 'x']])]);
    await compare('unknown topic', [alteration(TOPIC, 'altered-none', [['retention.ms', '7']])]);
    await compare('invalid topic', [alteration(TOPIC, 'a b', [['retention.ms', '7']])]);
    await compare('the same config twice', [
      alteration(TOPIC, 'altered', [
        ['retention.ms', '7'],
        ['retention.ms', '8'],
      ]),
    ]);
    await compare('unknown type', [alteration(99, 'x', [['a', 'b']])]);
    await compare('no resources', []);
    await compareDynamicConfigs(pair, 'errors', topic);
    await compare('no configs', [alteration(TOPIC, 'altered', [])]);
    await compareDynamicConfigs(pair, 'no configs', topic);
  }
}

const change = (name: string, configOperation: number, value: string | null = null) => ({
  name,
  configOperation,
  value,
});

async function alterTopics(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'changed' }, { name: 'changed-too' });
  const topic = [resource(TOPIC, 'changed')];
  const compare = async (description: string, configs: readonly Body[], validateOnly = false): Promise<void> => {
    const resources = [{ resourceType: TOPIC, resourceName: 'changed', configs }];
    for (const version of [0, 1]) {
      await pair.compare(description, incrementalAlterConfigs, version, { resources, validateOnly });
    }
    await compareDynamicConfigs(pair, description, topic);
  };
  await compare('set', [change('retention.ms', SET, '5000'), change('segment.ms', SET, '7')]);
  await compare('set the same value', [change('retention.ms', SET, '5000')]);
  await compare('validateOnly', [change('retention.ms', SET, '6000')], true);
  await compare('validateOnly with an invalid value', [change('retention.ms', SET, 'x')], true);
  await compare('delete', [change('segment.ms', DELETE)]);
  await compare('delete with a value', [change('segment.ms', DELETE, '3')]);
  await compare('delete a default', [change('flush.ms', DELETE)]);
  await compare('delete an unknown config', [change('no.such', DELETE)]);
  await compare('append', [change('cleanup.policy', APPEND, 'compact')]);
  await compare('append the same element again', [change('cleanup.policy', APPEND, 'compact')]);
  await compare('subtract', [change('cleanup.policy', SUBTRACT, 'delete')]);
  await compare('subtract a missing element', [change('cleanup.policy', SUBTRACT, 'delete')]);
  await compare('subtract the last element', [change('cleanup.policy', SUBTRACT, 'compact')]);
  await compare('append to an empty list', [change('cleanup.policy', APPEND, 'delete,compact')]);
  await compare('append an invalid element', [change('cleanup.policy', APPEND, 'keep')]);
  await compare('append to a number', [change('retention.ms', APPEND, '1')]);
  await compare('subtract from a number', [change('retention.ms', SUBTRACT, '1')]);
  await compare('append to an unknown config', [change('no.such', APPEND, '1')]);
  await compare('set null', [change('retention.ms', SET, null)]);
  await compare('append null', [change('cleanup.policy', APPEND, null)]);
  await compare('an invalid value', [change('retention.ms', SET, 'x')]);
  await compare('an unknown config', [change('no.such', SET, 'x')]);
  await compare('one valid, one invalid', [change('flush.ms', SET, '9'), change('retention.ms', SET, 'x')]);
  await compare('the same config twice', [change('flush.ms', SET, '9'), change('flush.ms', SET, '8')]);
  await compare('no configs', []);
  await compare('an empty value', [change('cleanup.policy', SET, '')]);
  await compare('append throttled replicas', [change('leader.replication.throttled.replicas', APPEND, '0:1,1:1')]);
  await compare('subtract throttled replicas', [change('leader.replication.throttled.replicas', SUBTRACT, '0:1')]);
  const compareResources = (description: string, ...resources: readonly Body[]) =>
    pair.compare(description, incrementalAlterConfigs, 1, { resources, validateOnly: false });
  const changeOf = (resourceType: number, resourceName: string): Body => ({
    resourceType,
    resourceName,
    configs: [change('retention.ms', SET, '77')],
  });
  await compareResources('unknown topic', changeOf(TOPIC, 'changed-none'));
  await compareResources('invalid topic', changeOf(TOPIC, 'a b'));
  await compareResources('empty topic', changeOf(TOPIC, ''));
  await compareResources('unknown type', changeOf(99, 'x'));
  await compareResources('type 0', changeOf(0, 'x'));
  await compareResources('the same topic twice', changeOf(TOPIC, 'changed'), changeOf(TOPIC, 'changed'));
  await compareResources(
    'one known, one unknown topic',
    changeOf(TOPIC, 'changed-too'),
    changeOf(TOPIC, 'changed-none'),
  );
  await compareDynamicConfigs(pair, 'one known, one unknown topic', [resource(TOPIC, 'changed-too')]);
}

async function alterBrokers(pair: BrokerPair): Promise<void> {
  const both = [resource(BROKER, '1'), resource(BROKER, '')];
  const compare = async (
    description: string,
    resourceName: string,
    configs: readonly Body[],
    validateOnly = false,
  ): Promise<void> => {
    const resources = [{ resourceType: BROKER, resourceName, configs }];
    await pair.compare(`${description} for '${resourceName}'`, incrementalAlterConfigs, 1, { resources, validateOnly });
    await compareDynamicConfigs(pair, `${description} for '${resourceName}'`, both);
  };
  for (const name of ['', '1']) {
    await compare('validateOnly', name, [change('log.retention.ms', SET, '123456')], true);
    await compare('set', name, [change('log.retention.ms', SET, name === '' ? '1000000' : '2000000')]);
    await compare('a read-only config', name, [change('num.partitions', SET, '3')]);
    await compare('the broker id', name, [change('broker.id', SET, '3')]);
    await compare('listeners', name, [change('listeners', SET, 'PLAINTEXT://:1')]);
    await compare('unknown config', name, [change('no.such', SET, '3')], true);
    await compare('topic config', name, [change('retention.ms', SET, '3')], true);
    await compare('an invalid value', name, [change('log.retention.ms', SET, 'x')]);
    await compare('a value out of range', name, [change('log.cleaner.threads', SET, '-1')]);
    await compare('a list', name, [change('log.cleanup.policy', SET, 'compact')]);
    await compare('append', name, [change('log.cleanup.policy', APPEND, 'delete')]);
    await compare('subtract', name, [change('log.cleanup.policy', SUBTRACT, 'compact')]);
    await compare('max connections', name, [
      change('max.connections', SET, '500'),
      change('message.max.bytes', SET, '2000000'),
    ]);
  }
  await pair.compare('a topic with both defaults', describeConfigs, 4, {
    resources: [resource(TOPIC, 'changed-too', ['retention.ms', 'cleanup.policy', 'max.message.bytes'])],
    includeSynonyms: true,
  });
  for (const name of ['1', '']) {
    const names = ['log.retention.ms', 'log.cleanup.policy', 'max.connections', 'message.max.bytes'];
    await compare(
      'delete all',
      name,
      names.map((each) => change(each, DELETE)),
    );
  }
  const ofLaterListener = Object.entries({
    'listener.name.later.max.connections': '5',
    'listener.name.later.ssl.client.auth': 'required',
    'listener.name.later.ssl.keystore.password': 'secret',
    'listener.name.later.plain.sasl.jaas.config': 'a.b.PlainLoginModule required user_ann="secret";',
  });
  for (const name of ['', '1']) {
    for (const [key, value] of ofLaterListener) {
      await compare(`${key} without its listener`, name, [change(key, SET, value)]);
      await compare(`delete ${key}`, name, [change(key, DELETE)]);
    }
  }
  await compare('another broker', '7', [change('log.retention.ms', SET, '5')]);
  await compare('a name that is not a number', 'one', [change('log.retention.ms', SET, '5')]);
}

async function alterClientMetrics(pair: BrokerPair): Promise<void> {
  const compare = (name: string, value: string | null, operation = SET) => {
    const resources = [
      { resourceType: CLIENT_METRICS, resourceName: 'altered', configs: [change(name, operation, value)] },
    ];
    return pair.compareAllVersions(`${name}=${value}`, incrementalAlterConfigs, { resources, validateOnly: false });
  };
  for (const [name, values] of [
    ['interval.ms', ['100', '99', '3600000', '3600001', 'x', '2000']],
    ['metrics', ['*', 'a.,b.', 'a,a', '']],
    [
      'match',
      ['client_id=a.*', 'client_id', 'client=a', 'client_id=a=b', 'client_id=(', 'client_source_port=1,client_id=b'],
    ],
    ['no.such', ['1']],
  ] as const) {
    for (const value of values) await compare(name, value);
  }
  await compare('metrics', 'c.,d.', APPEND);
  const allConfigs = { resources: [resource(CLIENT_METRICS, 'altered', null)], includeSynonyms: true };
  const isApplied = (body: Body): boolean => JSON.stringify(body).includes('client_source_port');
  await pair.waitUntil(describeConfigs, 4, allConfigs, isApplied);
  await pair.compareAllVersions('an altered subscription', describeConfigs, allConfigs, { from: 1 });
  await pair.compare('the subscriptions', listConfigResources, 0, {});
  for (const name of ['interval.ms', 'metrics', 'match']) await compare(name, null, DELETE);
}

async function alterGroups(pair: BrokerPair): Promise<void> {
  const compare = (name: string, value: string | null, operation = 0) => {
    const resources = [{ resourceType: GROUP, resourceName: 'altered', configs: [change(name, operation, value)] }];
    const body = { resources, validateOnly: false };
    return pair.compareAllVersions(`group ${name}=${value}`, incrementalAlterConfigs, body);
  };
  for (const [name, values] of [
    ['consumer.session.timeout.ms', ['45000', '44999', '60001', 'x', '5000']],
    ['consumer.heartbeat.interval.ms', ['5000', '4999', '15001']],
    ['consumer.assignment.interval.ms', ['0', '-1', '15000', '15001']],
    ['share.session.timeout.ms', ['45000', '44999', '60001', 'x']],
    ['share.heartbeat.interval.ms', ['15000', '4999', '15001']],
    ['share.record.lock.duration.ms', ['15000', '14999', '60001']],
    ['share.delivery.count.limit', ['2', '1', '11']],
    ['share.partition.max.record.locks', ['100', '99', '4001']],
    [
      'share.auto.offset.reset',
      ['earliest', 'LATEST', 'by_duration:PT5S', 'by_duration:', 'by_duration:-PT5S', 'none'],
    ],
    ['share.isolation.level', ['read_committed', 'READ_COMMITTED', 'none']],
    ['share.renew.acknowledge.enable', ['false', 'TRUE', 'perhaps']],
    ['share.assignment.interval.ms', ['0', '-1', '15001']],
    ['streams.session.timeout.ms', ['60000', '44999', '60001']],
    ['streams.heartbeat.interval.ms', ['5000', '4999', '15001']],
    ['streams.num.standby.replicas', ['2', '-1', '3']],
    ['streams.initial.rebalance.delay.ms', ['0', '-1', '2147483647', '2147483648']],
    ['streams.assignment.interval.ms', ['15000', '-1', '15001']],
    ['streams.assignor.name', ['sticky', 'range', '']],
    ['streams.rack.aware.assignment.tags', ['zone,cluster', '', 'zone,zone']],
    ['errors.deadletterqueue.topic.name', ['dlq.orders', '__dlq', '']],
    ['errors.deadletterqueue.copy.record.enable', ['true', 'perhaps']],
    ['share.no.such', ['1']],
    ['no.such', ['1']],
    ['group.share.session.timeout.ms', ['45000']],
  ] as const) {
    for (const value of values) await compare(name, value);
  }
  await compare('share.delivery.count.limit', null, 1);
  const names = ['consumer.session.timeout.ms', 'share.session.timeout.ms', 'streams.num.standby.replicas'];
  const isApplied = (body: Body): boolean => JSON.stringify(body).includes('read_committed');
  const allConfigs = { resources: [resource(GROUP, 'altered', null)], includeSynonyms: true };
  await pair.waitUntil(describeConfigs, 4, allConfigs, isApplied);
  await pair.compareAllVersions('an altered group', describeConfigs, allConfigs, { from: 1 });
  await pair.compare('a group without configs', describeConfigs, 4, {
    ...allConfigs,
    resources: [resource(GROUP, 'none', null)],
  });
  await pair.compare('some configs of a group', describeConfigs, 4, {
    ...allConfigs,
    resources: [resource(GROUP, 'altered', names)],
  });
  const noConfigs = { resources: [alteration(GROUP, 'altered', [])], validateOnly: false };
  await pair.compareAllVersions('AlterConfigs of a group', alterConfigs, noConfigs);
}

async function list(pair: BrokerPair): Promise<void> {
  await pair.compare('client metrics', listConfigResources, 0, {});
  const select = ({ configResources, ...rest }: Body): unknown => ({
    ...rest,
    configResources: (configResources as Body[]).filter(
      ({ resourceType, resourceName }) => resourceType !== TOPIC || String(resourceName).startsWith('changed'),
    ),
  });
  for (const resourceTypes of [
    [],
    [TOPIC],
    [BROKER],
    [BROKER_LOGGER],
    [CLIENT_METRICS],
    [GROUP],
    [TOPIC, BROKER],
    [0],
    [99],
    [TOPIC, 99],
    [-1],
    [TOPIC, TOPIC],
  ]) {
    await pair.compare(`types ${resourceTypes.join()}`, listConfigResources, 1, { resourceTypes }, { select });
  }
}

/** After these requests, Kafka's broker cannot reach its controller for a while. So this scenario runs last. */
async function requestsWithoutResponse(pair: BrokerPair): Promise<void> {
  const resourcesTwice = [alteration(TOPIC, 'altered', [['retention.ms', '7']]), alteration(TOPIC, 'altered', [])];
  const body = { resources: resourcesTwice, validateOnly: false };
  await pair.compare('same resource twice', alterConfigs, 2, body, { timeoutMs: NO_RESPONSE_TIMEOUT_MS });
  const resources = [{ resourceType: TOPIC, resourceName: 'changed', configs: [change('flush.ms', 9, '9')] }];
  await pair.compare(
    'unknown operation',
    incrementalAlterConfigs,
    1,
    { resources, validateOnly: false },
    { timeoutMs: NO_RESPONSE_TIMEOUT_MS },
  );
}

export const lastScenarios: Scenarios = {
  'config requests that Kafka does not respond to': requestsWithoutResponse,
};

export const configScenarios: Scenarios = {
  'DescribeConfigs of topics': describeTopics,
  'DescribeConfigs of brokers': describeBrokers,
  'AlterConfigs replaces all values': replaceConfigs,
  'IncrementalAlterConfigs of topics': alterTopics,
  'IncrementalAlterConfigs of brokers': alterBrokers,
  'IncrementalAlterConfigs and DescribeConfigs of groups': alterGroups,
  'IncrementalAlterConfigs and DescribeConfigs of client metrics': alterClientMetrics,
  ListConfigResources: list,
};
