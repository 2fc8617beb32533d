import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AlterResult, alterIncrementally, alterWholly, checkNewTopicConfigs } from './alter.ts';
import { loadBrokerConfig } from './load-broker-config.ts';

const broker = loadBrokerConfig({ overrides: { 'node.id': '1' } });
const topic = { kind: 'topic', broker, policyProblem: () => undefined } as const;
const SET = 0;
const DELETE = 1;
const APPEND = 2;
const SUBTRACT = 3;

function changes(result: AlterResult): Record<string, string | null> {
  assert.ok(result.ok, result.ok ? '' : result.message);
  return Object.fromEntries(result.changes.map(({ name, value }) => [name, value]));
}

function rejection(result: AlterResult): string {
  assert.ok(!result.ok);
  return `${result.error}: ${result.message}`;
}

test('single values are set and removed, and list elements are added and removed', () => {
  const current = new Map([
    ['retention.ms', '1'],
    ['cleanup.policy', 'delete'],
  ]);
  const one = (name: string, operation: number, value: string | null) =>
    changes(alterIncrementally(topic, current, [{ name, operation, value }]));
  assert.deepEqual(one('segment.ms', SET, '5'), { 'segment.ms': '5' });
  assert.deepEqual(one('retention.ms', DELETE, null), { 'retention.ms': null });
  assert.deepEqual(one('cleanup.policy', APPEND, 'compact'), { 'cleanup.policy': 'delete,compact' });
  assert.deepEqual(one('cleanup.policy', SUBTRACT, 'delete'), { 'cleanup.policy': '' });
});

test('appending to an unset list starts from its default', () => {
  const operations = [{ name: 'cleanup.policy', operation: APPEND, value: 'compact' }];
  assert.deepEqual(changes(alterIncrementally(topic, new Map(), operations)), { 'cleanup.policy': 'delete,compact' });
});

test('no-op changes are dropped for topics and kept for brokers', () => {
  const set = [{ name: 'retention.ms', operation: SET, value: '1' }];
  assert.deepEqual(changes(alterIncrementally(topic, new Map([['retention.ms', '1']]), set)), {});
  assert.deepEqual(
    changes(alterIncrementally(topic, new Map(), [{ name: 'retention.ms', operation: DELETE, value: null }])),
    {},
  );
  const target = { kind: 'broker', id: 1, broker } as const;
  const same = [{ name: 'log.cleaner.threads', operation: SET, value: '2' }];
  assert.deepEqual(changes(alterIncrementally(target, new Map([['log.cleaner.threads', '2']]), same)), {
    'log.cleaner.threads': '2',
  });
});

test("the balancer's options cannot be newly set for one broker, but a stored value can be kept or removed", () => {
  const name = 'sluice.balancer.enable';
  const [one, all] = [1, undefined].map((id) => ({ kind: 'broker', id, broker }) as const);
  const set = [{ name, operation: SET, value: 'true' }];
  const append = [{ name: 'sluice.balancer.excluded.topics', operation: APPEND, value: 'orders' }];
  for (const result of [
    alterIncrementally(one!, new Map(), set),
    alterIncrementally(one!, new Map([[name, 'false']]), set),
    alterIncrementally(one!, new Map(), append),
    alterWholly(one!, new Map(), set),
  ])
    assert.match(rejection(result), /^INVALID_REQUEST: sluice.balancer.\S+: can only be set for all brokers/);
  const stored = new Map([[name, 'true']]);
  assert.deepEqual(changes(alterWholly(one!, stored, set)), { [name]: 'true' });
  assert.deepEqual(changes(alterIncrementally(one!, stored, [{ name, operation: DELETE, value: null }])), {
    [name]: null,
  });
  assert.deepEqual(changes(alterIncrementally(all!, new Map(), set)), { [name]: 'true' });
});

test('one invalid value rejects all changes of a resource', () => {
  const operations = [
    { name: 'segment.ms', operation: SET, value: '5' },
    { name: 'retention.ms', operation: SET, value: 'x' },
  ];
  assert.match(rejection(alterIncrementally(topic, new Map(), operations)), /^INVALID_CONFIG: retention.ms=x/);
});

test('malformed requests and invalid values have different error codes', () => {
  const twice = [
    { name: 'segment.ms', operation: SET, value: '5' },
    { name: 'segment.ms', operation: SET, value: '6' },
  ];
  assert.match(rejection(alterIncrementally(topic, new Map(), twice)), /^INVALID_REQUEST: segment.ms appears twice/);
  const absent = [{ name: 'segment.ms', operation: SET, value: null }];
  assert.match(rejection(alterIncrementally(topic, new Map(), absent)), /^INVALID_REQUEST: no value for: segment.ms/);
  const unknown = [{ name: 'segment.ms', operation: 9, value: '1' }];
  assert.match(rejection(alterIncrementally(topic, new Map(), unknown)), /^INVALID_REQUEST/);
  const noList = [{ name: 'segment.ms', operation: APPEND, value: '1' }];
  assert.match(rejection(alterIncrementally(topic, new Map(), noList)), /^INVALID_CONFIG: segment.ms: is not a list/);
  const long = [{ name: 'leader.replication.throttled.replicas', operation: SET, value: '1:1,'.repeat(9000) }];
  assert.match(rejection(alterIncrementally(topic, new Map(), long)), /longer than 32767/);
});

test('AlterConfigs removes the values that it does not contain', () => {
  const current = new Map([
    ['retention.ms', '1'],
    ['segment.ms', '2'],
  ]);
  assert.deepEqual(changes(alterWholly(topic, current, [{ name: 'retention.ms', value: '3' }])), {
    'retention.ms': '3',
    'segment.ms': null,
  });
});

test('a broker config is rejected if it requires a restart, or is per-broker but set cluster-wide', () => {
  const one = (id: number | undefined, name: string, value: string) =>
    alterIncrementally({ kind: 'broker', id, broker }, new Map(), [{ name, operation: SET, value }]);
  assert.match(
    rejection(one(1, 'num.partitions', '2')),
    /^INVALID_REQUEST: num.partitions: cannot be updated dynamically and requires a broker restart/,
  );
  assert.match(rejection(one(undefined, 'cordoned.log.dirs', '/a')), /per broker, not cluster-wide/);
  assert.match(rejection(one(1, 'ssl.client.auth', 'none')), /for one listener/);
  assert.match(rejection(one(1, 'message.max.bytes', '-1')), /at least 0/);
  assert.match(rejection(one(1, 'log.retention.ms', '0')), /-1 or at least 1/);
  assert.match(rejection(one(1, 'mesage.max.bytes', '1')), /^INVALID_CONFIG: .*did you mean message.max.bytes/);
  assert.deepEqual(changes(one(undefined, 'message.max.bytes', '5')), { 'message.max.bytes': '5' });
  assert.deepEqual(changes(one(1, 'listener.name.plaintext.ssl.client.auth', 'required')), {
    'listener.name.plaintext.ssl.client.auth': 'required',
  });
});

test('the configs of a new topic must be known, valid and unique', () => {
  assert.deepEqual(changes(checkNewTopicConfigs(broker, [{ name: 'retention.ms', value: '1' }], topic.policyProblem)), {
    'retention.ms': '1',
  });
  assert.match(
    rejection(checkNewTopicConfigs(broker, [{ name: 'retention.ms', value: null }], topic.policyProblem)),
    /^INVALID_CONFIG/,
  );
});
