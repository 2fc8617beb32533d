import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../common/base/random-tests.test-support.ts';
import { ErrorCode, errorName } from '../../common/protocol/error-codes.ts';
import { loadBrokerConfig } from '../config/load-broker-config.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { balanceLeaders, electLeaders } from './elect-leaders.ts';
import { after, config, imageOf, partitionOf, TOPIC } from './image.test-support.ts';

const PREFERRED = 0;
const UNCLEAN = 1;

function elect(image: MetadataImage, electionType: number, partitions: number[] | null, topic = TOPIC) {
  const topicPartitions = partitions === null ? null : [{ topic, partitions }];
  const { records, result } = electLeaders(image, { electionType, topicPartitions, timeoutMs: 1 }, config);
  const codes = result.replicaElectionResults.flatMap(({ partitionResult }) =>
    partitionResult.map(({ partitionId, errorCode }) => [partitionId, errorName(errorCode ?? 0)]),
  );
  return { image: after(image, records), codes, errorCode: result.errorCode };
}

test('the preferred replica is elected if it is in sync', () => {
  const partitions = [
    { replicas: [1, 2], isr: [2, 1], leader: 2 },
    { replicas: [1, 2] },
    { replicas: [3, 2], isr: [2], leader: 2 },
  ];
  const image = imageOf({ brokers: [1, 2, 3], partitions });
  const elected = elect(image, PREFERRED, [0, 1, 2, 7]);
  assert.deepEqual(elected.codes, [
    [0, 'NONE'],
    [1, 'ELECTION_NOT_NEEDED'],
    [2, 'PREFERRED_LEADER_NOT_AVAILABLE'],
    [7, 'UNKNOWN_TOPIC_OR_PARTITION'],
  ]);
  assert.deepEqual([partitionOf(elected.image).leader, partitionOf(elected.image).leaderEpoch], [1, 6]);
  assert.equal(partitionOf(elected.image, 2).leader, 2, 'a replica that is not in sync is not elected');
  assert.deepEqual(elect(image, PREFERRED, [0], 'none').codes, [[0, 'UNKNOWN_TOPIC_OR_PARTITION']]);
});

test('an election for all partitions omits those that need none', () => {
  const partitions = [{ replicas: [1, 2], isr: [2, 1], leader: 2 }, { replicas: [1, 2] }];
  const elected = elect(imageOf({ brokers: [1, 2], partitions }), PREFERRED, null);
  assert.deepEqual(elected.codes, [[0, 'NONE']]);
});

test('a partition that is listed twice gets only one election', () => {
  const partitions = [{ replicas: [1, 2], isr: [2, 1], leader: 2 }];
  const elected = elect(imageOf({ brokers: [1, 2], partitions }), PREFERRED, [0, 0]);
  assert.deepEqual(elected.codes, [
    [0, 'NONE'],
    [0, 'ELECTION_NOT_NEEDED'],
  ]);
  assert.equal(partitionOf(elected.image).leaderEpoch, 6);
});

test('an unclean election elects an active replica, only if there is no leader', () => {
  const spec = { brokers: [1, 2], fenced: [1], partitions: [{ replicas: [1, 2], isr: [1], leader: -1 }] };
  const elected = elect(imageOf(spec), UNCLEAN, [0]);
  assert.deepEqual(elected.codes, [[0, 'NONE']]);
  const { leader, isr, leaderRecoveryState } = partitionOf(elected.image);
  assert.deepEqual({ leader, isr, leaderRecoveryState }, { leader: 2, isr: [2], leaderRecoveryState: 1 });
  assert.deepEqual(elect(elected.image, UNCLEAN, [0]).codes, [[0, 'ELECTION_NOT_NEEDED']]);
  const allFenced = imageOf({ ...spec, fenced: [1, 2] });
  assert.deepEqual(elect(allFenced, UNCLEAN, [0]).codes, [[0, 'ELIGIBLE_LEADERS_NOT_AVAILABLE']]);
});

test('preferred elections and rebalancing never elect a replica that may be missing records', () => {
  const partitions = [{ replicas: [1, 2], isr: [], leader: -1, lastKnownElr: [1] }];
  const image = imageOf({ brokers: [1, 2], eligibleLeaders: true, partitions });
  assert.deepEqual(elect(image, PREFERRED, [0]).codes, [[0, 'PREFERRED_LEADER_NOT_AVAILABLE']]);
  assert.deepEqual(balanceLeaders(image, config).records, []);
  assert.equal(partitionOf(elect(image, UNCLEAN, [0]).image).leader, 1);
});

test('an unclean election prefers an eligible replica, which is a clean leader', () => {
  const spec = {
    brokers: [1, 2, 3],
    fenced: [1],
    eligibleLeaders: true,
    minInSync: 2,
    partitions: [{ replicas: [1, 2, 3], isr: [], leader: -1, eligibleLeaderReplicas: [1, 3], lastKnownElr: [1] }],
  };
  const { leader, isr, leaderRecoveryState, lastKnownElr } = partitionOf(elect(imageOf(spec), UNCLEAN, [0]).image);
  assert.deepEqual(
    { leader, isr, leaderRecoveryState, lastKnownElr },
    { leader: 3, isr: [3], leaderRecoveryState: 0, lastKnownElr: [] },
  );
});

test('an unknown election type is rejected', () => {
  const elected = elect(imageOf({ brokers: [1], partitions: [{ replicas: [1] }] }), 2, [0]);
  assert.equal(elected.errorCode, ErrorCode.INVALID_REQUEST);
  assert.deepEqual(elected.codes, [[0, 'INVALID_REQUEST']]);
});

test('rebalancing restores preferred leaders if the imbalance of a broker exceeds the allowed percentage', () => {
  const partition = { replicas: [1, 2], isr: [2, 1] };
  const partitions = [
    ...Array.from({ length: 9 }, () => ({ ...partition, leader: 1 })),
    { ...partition, leader: 2 },
    { replicas: [2, 1] },
  ];
  const image = imageOf({ brokers: [1, 2], partitions });
  assert.deepEqual(balanceLeaders(image, config).records, [], 'the default allows 10 %');
  const strict = loadBrokerConfig({ overrides: { 'leader.imbalance.per.broker.percentage': '5' } });
  const balanced = after(image, balanceLeaders(image, strict).records);
  assert.equal(partitionOf(balanced, 9).leader, 1);
  assert.deepEqual(balanceLeaders(balanced, strict).records, []);
});

test('rebalancing changes a thousand partitions at a time and reports that there are more', () => {
  const partitions = Array.from({ length: 1001 }, () => ({ replicas: [1, 2], isr: [2, 1], leader: 2 }));
  const image = imageOf({ brokers: [1, 2], partitions });
  const first = balanceLeaders(image, config);
  assert.deepEqual([first.records.length, first.result], [1000, true]);
  const strict = loadBrokerConfig({ overrides: { 'leader.imbalance.per.broker.percentage': '0' } });
  const second = balanceLeaders(after(image, first.records), strict);
  assert.deepEqual([second.records.length, second.result], [1, false]);
});

test('rebalancing elects only in-sync replicas', async () => {
  const partition = fc
    .tuple(fc.shuffledSubarray([1, 2, 3, 4], { minLength: 1 }), fc.nat(), fc.nat())
    .map(([replicas, size, leader]) => {
      const isr = replicas.slice(0, 1 + (size % replicas.length)).reverse();
      return { replicas, isr, leader: isr[leader % isr.length]! };
    });
  await fc.assert(
    fc.property(
      fc.array(partition, { minLength: 1, maxLength: 8 }),
      fc.subarray([1, 2, 3, 4]),
      (partitions, fenced) => {
        const image = imageOf({ brokers: [1, 2, 3, 4], fenced, partitions });
        const balanced = after(image, balanceLeaders(image, config).records);
        for (const number of partitions.keys()) {
          const { leader, isr } = partitionOf(balanced, number);
          const before = partitionOf(image, number);
          assert.deepEqual(isr, before.isr);
          if (leader !== before.leader && leader !== -1) assert.ok(isr.includes(leader) && !fenced.includes(leader));
        }
      },
    ),
  );
});
