/** ShareFetch and ShareAcknowledge: sessions, acquisition in both modes, and acknowledgements, also invalid ones. */
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { initializeShareGroupState } from '../../../src/common/protocol/apis/initialize-share-group-state.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { shareAcknowledge } from '../../../src/common/protocol/apis/share-acknowledge.ts';
import { shareFetch } from '../../../src/common/protocol/apis/share-fetch.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import type { BrokerClient, BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import { produceBody } from '../../harness/protocol/partition-io.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

const UNKNOWN_ID = 'q1Sh-9_ISia_zwGINzRvyQ';
const [GAP, ACCEPT, RELEASE, REJECT, RENEW] = [0, 1, 2, 3, 4];
const LIMITS = { maxWaitMs: 5000, minBytes: 1, maxBytes: 1_000_000, maxRecords: 10, batchSize: 10 };
const NO_FETCH = { maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 };

const range = (firstOffset: number, lastOffset: number, ...acknowledgeTypes: number[]): Body => ({
  firstOffset,
  lastOffset,
  acknowledgeTypes,
});

/** A topic with five batches of ten records, and a group of the same name that starts at the first. */
async function createQueue(pair: BrokerPair, name: string): Promise<void> {
  await pair.createTopics({ name });
  const records = Array.from({ length: 10 }, () => ({ key: null, value: Buffer.from('job'), timestamp: Date.now() }));
  for (let batch = 0; batch < 5; batch++)
    await pair.sendToBoth(produce, 9, produceBody({ topic: name }, buildBatch({ records })));
  await pair.sendToBoth(findCoordinator, 6, { keyType: 2, coordinatorKeys: [`${name}:${UNKNOWN_ID}:0`] });
  const partitions = [{ partition: 0, stateEpoch: 1, startOffset: 0 }];
  await pair.waitUntil(
    initializeShareGroupState,
    0,
    ({ topicIds }) => ({ groupId: name, topics: [{ topicId: topicIds.get(name), partitions }] }),
    (body) => (body['results'] as { partitions: Body[] }[])[0]?.partitions[0]?.['errorCode'] === 0,
  );
}

function memberOf(pair: BrokerPair, name: string, memberId: string, version: number) {
  let epoch = 0;
  const bodyOf = (acknowledgementBatches: readonly Body[], { topicId, partitionIndex = 0, ...more }: Body) => {
    const shareSessionEpoch = more['shareSessionEpoch'] ?? epoch++;
    return ({ topicIds }: BrokerClient): Body => {
      const topics = [
        { topicId: topicId ?? topicIds.get(name), partitions: [{ partitionIndex, acknowledgementBatches }] },
      ];
      return { groupId: name, memberId, shareSessionEpoch, topics, ...more };
    };
  };
  return {
    fetch: (about: string, batches: readonly Body[] = [], more: Body = {}) =>
      pair.compare(about, shareFetch, version, bodyOf(batches, { ...LIMITS, ...more })),
    acknowledge: (about: string, batches: readonly Body[] = [], more: Body = {}) =>
      pair.compare(about, shareAcknowledge, version, bodyOf(batches, more)),
  };
}

async function sessions(pair: BrokerPair): Promise<void> {
  for (const version of [1, 2]) {
    const name = `share-sessions-${version}`;
    await createQueue(pair, name);
    const member = memberOf(pair, name, 'member', version);
    for (const shareSessionEpoch of [1, -1, -2]) await member.fetch('no session', [], { shareSessionEpoch });
    for (const shareSessionEpoch of [0, 1, -1]) await member.acknowledge('no session', [], { shareSessionEpoch });
    for (const ids of [{ groupId: null }, { memberId: null }, { memberId: '' }, { memberId: 'm'.repeat(37) }]) {
      await member.fetch('invalid id', [], { ...ids, shareSessionEpoch: 0 });
      await member.acknowledge('invalid id', [], { ...ids, shareSessionEpoch: 1 });
    }
    await member.fetch('opens with acknowledgements', [range(0, 0, ACCEPT)], { shareSessionEpoch: 0 });
    await member.fetch('opens');
    await member.fetch('wrong epoch', [], { shareSessionEpoch: 7 });
    await member.acknowledge('wrong epoch', [], { shareSessionEpoch: 7 });
    await member.fetch('acknowledges and fetches', [range(0, 9, ACCEPT)]);
    await member.acknowledge('unknown topic', [range(0, 0, ACCEPT)], { topicId: UNKNOWN_ID });
    await member.acknowledge('unknown partition', [range(0, 0, ACCEPT)], { partitionIndex: 5 });
    await member.fetch('unknown topic', [], { topicId: UNKNOWN_ID });
    await member.fetch('unknown partition', [], { partitionIndex: 5 });
    await member.fetch('opens again', [], { shareSessionEpoch: 0 });
    await member.fetch('closes', [range(10, 19, ACCEPT)], { shareSessionEpoch: -1 });
    await member.acknowledge('after the close', [], { shareSessionEpoch: 1 });
  }
}

async function acknowledgements(pair: BrokerPair): Promise<void> {
  const name = 'share-acknowledgements';
  await createQueue(pair, name);
  const [member, other] = [memberOf(pair, name, 'member', 2), memberOf(pair, name, 'other', 2)];
  await member.fetch('rounds up to batches', [], { maxRecords: 15 });
  await other.fetch('exact limit', [], { maxRecords: 4, shareAcquireMode: 1 });
  const invalid = {
    descending: [range(5, 5, ACCEPT), range(1, 1, ACCEPT)],
    reversed: [range(5, 1, ACCEPT)],
    'no type': [range(0, 1)],
    'too few types': [range(0, 2, ACCEPT, ACCEPT)],
    'unknown type': [range(0, 0, 5)],
    'renewal without its flag': [range(0, 0, RENEW)],
    'beyond the acquired': [range(45, 46, ACCEPT)],
    'of another member': [range(0, 0, ACCEPT), range(20, 20, ACCEPT)],
    'not acquired': [range(26, 26, ACCEPT)],
  };
  for (const [about, batches] of Object.entries(invalid)) await member.acknowledge(about, batches);
  await member.acknowledge('each type', [range(0, 4, ACCEPT, REJECT, GAP, RELEASE, ACCEPT)]);
  await member.acknowledge('below the start', [range(0, 1, ACCEPT)]);
  await member.acknowledge('twice', [range(4, 4, ACCEPT)]);
  await member.acknowledge('renews', [range(5, 9, RENEW)], { isRenewAck: true });
  await member.fetch('renews with limits', [range(5, 9, RENEW)], { isRenewAck: true, shareSessionEpoch: 1 });
  await member.fetch('renews', [range(5, 9, RENEW)], { isRenewAck: true, ...NO_FETCH });
  for (let delivery = 2; delivery <= 5; delivery++) {
    await member.fetch(`delivery ${delivery}`, [], { maxRecords: 1, shareAcquireMode: 1 });
    await member.acknowledge(`release ${delivery}`, [range(3, 3, RELEASE)]);
  }
  await member.fetch('after the last delivery', [], { maxRecords: 1, shareAcquireMode: 1 });
  for (const each of [member, other]) await each.acknowledge('closes', [], { shareSessionEpoch: -1 });
}

export const shareFetchScenarios: Scenarios = {
  'share sessions': sessions,
  'acquisition and acknowledgement of records in share groups': acknowledgements,
};
