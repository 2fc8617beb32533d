/** Client quotas: what both brokers accept and return, and how long they let clients above a quota pause. */
import { alterClientQuotas } from '../../../src/common/protocol/apis/alter-client-quotas.ts';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { describeClientQuotas } from '../../../src/common/protocol/apis/describe-client-quotas.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import type { Api } from '../../../src/common/protocol/schema.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import type { BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

type Names = Readonly<Record<string, string | null>>;

const entityOf = (names: Names) =>
  Object.entries(names).map(([entityType, entityName]) => ({ entityType, entityName }));
const op = (key: string, value: number, remove = false) => ({ key, value, remove });
const RATE = op('producer_byte_rate', 1000);

const VALID = [
  { entity: entityOf({ user: 'alice' }), ops: [RATE, op('request_percentage', 12.5)] },
  { entity: entityOf({ user: 'alice', 'client-id': null }), ops: [op('consumer_byte_rate', 5)] },
  { entity: entityOf({ user: null }), ops: [op('controller_mutation_rate', 1e6)] },
  { entity: entityOf({ ip: '10.0.0.1' }), ops: [op('connection_creation_rate', 7)] },
];

const INVALID: readonly (readonly [Names, readonly object[]])[] = [
  [{}, [RATE]],
  [{ user: '' }, [RATE]],
  [{ group: 'g' }, [RATE]],
  [{ user: 'a', ip: '10.0.0.1' }, [op('connection_creation_rate', 1)]],
  [{ ip: '10.0.0.1' }, [RATE]],
  [{ ip: '10.0.0.1' }, [op('connection_creation_rate', 3e9)]],
  [{ user: 'a' }, [op('connection_creation_rate', 1)]],
  [{ user: 'a' }, [RATE, RATE]],
  [{ user: 'a' }, [op('unknown', 1)]],
  [{ user: 'a' }, [op('unknown', 1, true)]],
  ...[0, -1, 1.5, 1e30].map((value) => [{ user: 'a' }, [op('producer_byte_rate', value)]] as const),
];

const [EXACT, DEFAULT, ANY] = [0, 1, 2];
const FILTERS: readonly (readonly (readonly [string, number, string | null])[])[] = [
  [],
  [['user', EXACT, 'alice']],
  [['user', DEFAULT, null]],
  [['user', ANY, null]],
  [
    ['user', EXACT, 'alice'],
    ['client-id', ANY, null],
  ],
  [['ip', ANY, null]],
  [['user', EXACT, null]],
  [['user', ANY, 'x']],
  [['user', 7, null]],
  [['', EXACT, 'x']],
  [['group', EXACT, 'x']],
  [
    ['user', ANY, null],
    ['user', ANY, null],
  ],
  [
    ['user', ANY, null],
    ['ip', ANY, null],
  ],
];

/** Kafka returns entities, their parts and their quotas in any order. */
function sorted(body: Body): Body {
  type Entry = { readonly entity: readonly object[]; readonly values?: readonly object[] };
  const inOrder = (list: readonly object[]): string[] => list.map((each) => JSON.stringify(each)).sort();
  const entries = body['entries'] as Entry[] | null;
  if (entries === null) return body;
  const rows = entries.map(({ entity, values = [], ...rest }) => {
    return { name: inOrder(entity).join(), values: inOrder(values), ...rest };
  });
  return { ...body, entries: rows };
}

const alter = (pair: BrokerPair, description: string, entries: readonly Body[], validateOnly = false) =>
  pair.compareAllVersions(description, alterClientQuotas, { entries, validateOnly }, { select: sorted });

async function changes(pair: BrokerPair): Promise<void> {
  await alter(pair, 'only validated', VALID, true);
  await alter(pair, 'quotas', VALID);
  await alter(pair, 'no quotas', []);
  for (const [names, ops] of INVALID) {
    await alter(pair, `invalid ${JSON.stringify([names, ops])}`, [{ entity: entityOf(names), ops }]);
  }
  const twice = [1, 2].map((value) => ({ entity: entityOf({ user: 'b' }), ops: [op('producer_byte_rate', value)] }));
  await alter(pair, 'an entity twice', twice);
  for (const filter of FILTERS) {
    const components = filter.map(([entityType, matchType, match]) => ({ entityType, matchType, match }));
    for (const strict of [false, true]) {
      const description = `filter ${JSON.stringify([filter, strict])}`;
      const options = { select: sorted, retry: true };
      await pair.compareAllVersions(description, describeClientQuotas, { components, strict }, options);
    }
  }
  const removals = [...VALID, twice[0]!].map(({ entity, ops }) => {
    return { entity, ops: ops.map(({ key }) => op(key, 0, true)) };
  });
  await alter(pair, 'removals', removals);
}

/** Kafka's broker applies a changed quota with a delay. */
const QUOTA_DELAY_MS = 300;
/** The throttle time depends on the time between two requests. */
const TOLERANCE_MS = 500;

const LIMITED = entityOf({ 'client-id': 'test' });

async function setQuotas(pair: BrokerPair, quotas: Readonly<Record<string, number>>): Promise<void> {
  const ops = Object.entries(quotas).map(([key, value]) => op(key, value, value === 0));
  await pair.sendToBoth(alterClientQuotas, 1, { entries: [{ entity: LIMITED, ops }], validateOnly: false });
  await new Promise((resolve) => setTimeout(resolve, QUOTA_DELAY_MS));
}

/** Sends the request on new connections, because a broker reads nothing from the last ones until the throttle time is over. */
async function compareThrottled(
  pair: BrokerPair,
  description: string,
  request: { readonly api: Api; readonly version: number; readonly body: Body },
  summarise: (response: Body) => string = () => '',
): Promise<void> {
  const [kafka, sluice] = await Promise.all(
    pair.brokers.map(async ({ connection }) => {
      const sender = connection.clone();
      const response = await sender.request(request.api, request.version, request.body);
      sender.close();
      return { ms: Number(response['throttleTimeMs']), summary: summarise(response) };
    }),
  );
  const isClose = Math.abs(kafka!.ms - sluice!.ms) <= TOLERANCE_MS && (kafka!.ms === 0) === (sluice!.ms === 0);
  pair.compareValues(`${description}: throttle time`, kafka!.ms, isClose ? kafka!.ms : sluice!.ms);
  pair.compareValues(description, kafka!.summary, sluice!.summary);
}

async function throttledClient(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'throttled' });
  const records = buildBatch({ records: [{ key: null, value: Buffer.alloc(10_900), timestamp: 1 }] });
  const topicData = [{ name: 'throttled', partitionData: [{ index: 0, records }] }];
  const sent = { api: produce, version: 9, body: { transactionalId: null, acks: 1, timeoutMs: 1000, topicData } };
  await compareThrottled(pair, 'a producer without a quota', sent);
  await setQuotas(pair, { producer_byte_rate: 1000, consumer_byte_rate: 600, controller_mutation_rate: 1 });
  for (const which of ['first', 'second']) await compareThrottled(pair, `${which} produce`, sent);
  // The response has 11 KB, which is always too much. With the next quota, only the second one is.
  await compareFetches(pair, 'a response above the quota of ten seconds');
  await compareNewTopics(pair);
  await setQuotas(pair, { producer_byte_rate: 0, consumer_byte_rate: 1500, controller_mutation_rate: 0 });
  await compareFetches(pair, 'a response below the quota of ten seconds');
  await setQuotas(pair, { consumer_byte_rate: 0, request_percentage: 1e-6 });
  const body = { topics: [], allowAutoTopicCreation: false };
  await pair.waitUntil(metadata, 9, body, ({ throttleTimeMs }) => Number(throttleTimeMs) > 0);
  await compareThrottled(pair, 'request time', { api: metadata, version: 9, body });
  await setQuotas(pair, { request_percentage: 0 });
}

async function compareFetches(pair: BrokerPair, description: string): Promise<void> {
  const topics = [{ topic: 'throttled', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }];
  const body = { maxWaitMs: 0, minBytes: 1, maxBytes: 1e6, sessionEpoch: -1, topics };
  const countTopics = ({ responses }: Body): string => `${(responses as unknown[]).length} topics`;
  for (const which of ['first', 'second']) {
    await compareThrottled(pair, `${description}, ${which} time`, { api: fetch, version: 12, body }, countTopics);
  }
}

async function compareNewTopics(pair: BrokerPair): Promise<void> {
  const errorOf = ({ topics }: Body): string => `error ${(topics as { errorCode: number }[])[0]!.errorCode}`;
  for (const [version, count] of [
    [7, 14],
    [7, 1],
    [5, 1],
  ] as const) {
    const name = `mutations-${version}-${count}`;
    const newTopic = { name, numPartitions: count, replicationFactor: 1, assignments: [], configs: [] };
    const body = { topics: [newTopic], timeoutMs: 5000, validateOnly: false };
    await compareThrottled(pair, `create ${name}`, { api: createTopics, version, body }, errorOf);
  }
}

export const quotaScenarios: Scenarios = {
  'client quotas': changes,
  'a client above its quotas': throttledClient,
};
