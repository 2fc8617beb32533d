import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode, errorName } from '../../common/protocol/error-codes.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { alterPartition } from './alter-partition.ts';
import { after, config, type ImageSpec, imageOf, partitionOf, TOPIC_ID } from './image.test-support.ts';

interface IsrRequest {
  /** The broker that sends the request. */
  readonly from?: number;
  readonly brokerEpoch?: number;
  readonly topicId?: string;
  readonly partition?: number;
  readonly leaderEpoch?: number;
  readonly partitionEpoch?: number;
  readonly recovery?: number;
  /** Sends the ISR as the successors of a handover. */
  readonly isHandover?: boolean;
  readonly silent?: readonly number[];
  /** Brokers with their epochs. */
  readonly isr: readonly (readonly [id: number, epoch: number])[];
}

function requestIsr(image: MetadataImage, request: IsrRequest) {
  const { from = 1, isr } = request;
  const members = isr.map(([brokerId, brokerEpoch]) => ({ brokerId, brokerEpoch }));
  return alterPartition(
    image,
    {
      brokerId: from,
      brokerEpoch: request.brokerEpoch ?? from * 10,
      topics: [
        {
          topicId: request.topicId ?? TOPIC_ID,
          partitions: [
            {
              partitionIndex: request.partition ?? 0,
              leaderEpoch: request.leaderEpoch ?? 5,
              newIsr: [],
              newIsrWithEpochs: request.isHandover ? [] : members,
              successors: request.isHandover ? members : [],
              leaderRecoveryState: request.recovery ?? 0,
              partitionEpoch: request.partitionEpoch ?? 8,
            },
          ],
        },
      ],
    },
    config,
    request.silent,
  );
}

const THREE: ImageSpec = { brokers: [1, 2, 3], partitions: [{ replicas: [1, 2, 3], isr: [1, 2] }] };
const ALL = [
  [1, 10],
  [2, 20],
  [3, 30],
] as const;

test('an ISR change returns the new state of the partition', () => {
  const image = imageOf(THREE);
  const { records, result } = requestIsr(image, { isr: ALL });
  assert.deepEqual(result, {
    errorCode: ErrorCode.NONE,
    topics: [
      {
        topicId: TOPIC_ID,
        partitions: [
          {
            partitionIndex: 0,
            errorCode: ErrorCode.NONE,
            leaderId: 1,
            leaderEpoch: 5,
            isr: [1, 2, 3],
            leaderRecoveryState: 0,
            partitionEpoch: 9,
          },
        ],
      },
    ],
  });
  assert.deepEqual(partitionOf(after(image, records)).isr, [1, 2, 3]);
});

test('a request for the current state succeeds without a record', () => {
  const { records, result } = requestIsr(imageOf(THREE), { isr: ALL.slice(0, 2) });
  assert.deepEqual(records, []);
  assert.equal(result.topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE);
  assert.equal(result.topics[0]!.partitions[0]!.partitionEpoch, 8);
});

const INVALID: readonly {
  readonly name: string;
  readonly request: IsrRequest;
  readonly spec?: ImageSpec;
  code: string;
}[] = [
  {
    name: 'an unknown topic',
    request: { topicId: 'xxxxxxxxxxxxxxxxxxxxxx', isr: ALL },
    code: 'UNKNOWN_TOPIC_ID',
  },
  { name: 'an unknown partition', request: { partition: 1, isr: ALL }, code: 'UNKNOWN_TOPIC_OR_PARTITION' },
  {
    name: 'a leader epoch that this controller does not know yet',
    request: { leaderEpoch: 6, isr: ALL },
    code: 'NOT_CONTROLLER',
  },
  {
    name: 'a partition epoch that this controller does not know yet',
    request: { partitionEpoch: 9, isr: ALL },
    code: 'NOT_CONTROLLER',
  },
  { name: 'an old leader epoch', request: { leaderEpoch: 4, isr: ALL }, code: 'FENCED_LEADER_EPOCH' },
  { name: 'a broker that is not the leader', request: { from: 2, isr: ALL }, code: 'INVALID_REQUEST' },
  { name: 'an old partition epoch', request: { partitionEpoch: 7, isr: ALL }, code: 'INVALID_UPDATE_VERSION' },
  {
    name: 'an ISR with a broker that has no replica',
    request: {
      isr: [
        [1, 10],
        [4, 40],
      ],
    },
    code: 'INVALID_REQUEST',
  },
  {
    name: 'an ISR with a duplicate broker',
    request: {
      isr: [
        [1, 10],
        [2, 20],
        [2, 20],
      ],
    },
    code: 'INVALID_REQUEST',
  },
  { name: 'an empty ISR', request: { isr: [] }, code: 'INVALID_REQUEST' },
  {
    name: 'an ISR without the leader, which is recovering',
    request: { isr: [[2, 20]] },
    spec: { brokers: [1, 2], partitions: [{ replicas: [1, 2], isr: [1], leaderRecoveryState: 1 }] },
    code: 'INVALID_REQUEST',
  },
  {
    name: 'a follower that has restarted since its fetch (KIP-903)',
    request: {
      isr: [
        [1, 10],
        [3, 29],
      ],
    },
    code: 'INELIGIBLE_REPLICA',
  },
  { name: 'a fenced follower', spec: { ...THREE, fenced: [3] }, request: { isr: ALL }, code: 'INELIGIBLE_REPLICA' },
  {
    name: 'a follower in controlled shutdown',
    spec: { ...THREE, stopping: [3] },
    request: { isr: ALL },
    code: 'INELIGIBLE_REPLICA',
  },
  {
    name: 'the recovering state for a recovered leader',
    request: { recovery: 1, isr: [[1, 10]] },
    code: 'INVALID_REQUEST',
  },
];

for (const { name, request, code, spec = THREE } of INVALID) {
  test(`${name} is rejected with ${code}`, () => {
    const { records, result } = requestIsr(imageOf(spec), request);
    assert.deepEqual(records, []);
    assert.equal(errorName(result.topics[0]!.partitions[0]!.errorCode ?? 0), code);
  });
}

test('a request with a stale broker epoch fails with a top-level STALE_BROKER_EPOCH error', () => {
  const { records, result } = requestIsr(imageOf(THREE), { brokerEpoch: 9, isr: ALL });
  assert.deepEqual(records, []);
  assert.deepEqual(result, { errorCode: ErrorCode.STALE_BROKER_EPOCH, topics: [] });
});

test('a request without epochs (before version 3) is accepted', () => {
  const image = imageOf(THREE);
  const partition = {
    partitionIndex: 0,
    leaderEpoch: 5,
    leaderRecoveryState: 0,
    partitionEpoch: 8,
    newIsrWithEpochs: [],
  };
  const topics = [{ topicId: TOPIC_ID, partitions: [{ ...partition, newIsr: [1, 2, 3] }] }];
  const { records } = alterPartition(image, { brokerId: 1, brokerEpoch: 10, topics }, config);
  assert.deepEqual(partitionOf(after(image, records)).isr, [1, 2, 3]);
});

test('a leader recovers from an unclean election before other replicas are in sync', () => {
  const spec: ImageSpec = { brokers: [1, 2], partitions: [{ replicas: [1, 2], isr: [1], leaderRecoveryState: 1 }] };
  const early = requestIsr(imageOf(spec), { recovery: 1, isr: ALL.slice(0, 2) });
  assert.equal(early.result.topics[0]!.partitions[0]!.errorCode, ErrorCode.INVALID_REQUEST);
  const image = imageOf(spec);
  const { records, result } = requestIsr(image, { recovery: 0, isr: ALL.slice(0, 1) });
  assert.equal(result.topics[0]!.partitions[0]!.leaderRecoveryState, 0);
  assert.equal(partitionOf(after(image, records)).leaderRecoveryState, 0);
});

test('a reassignment completes when its last new replica joins the ISR', () => {
  const image = imageOf({
    brokers: [1, 2, 3, 4],
    partitions: [{ replicas: [1, 2, 4, 3], isr: [1, 2, 3], addingReplicas: [4], removingReplicas: [3] }],
  });
  const { records, result } = requestIsr(image, { isr: [...ALL, [4, 40]] });
  assert.equal(result.topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE);
  const partition = partitionOf(after(image, records));
  assert.deepEqual(
    [partition.replicas, partition.isr],
    [
      [1, 2, 4],
      [1, 2, 4],
    ],
  );
  assert.deepEqual([partition.addingReplicas, partition.removingReplicas], [[], []]);
  assert.equal(partition.leaderEpoch, 6, 'a removed replica must not continue in the same leader epoch');
});

test('a reassignment keeps an old replica while min.insync.replicas depends on it', () => {
  const afterJoining = (isr: readonly number[], joined: readonly number[]) => {
    const partitions = [{ replicas: [3, 2, 1], isr: [...isr], leader: 1, addingReplicas: [3], removingReplicas: [1] }];
    const image = imageOf({ brokers: [1, 2, 3], partitions, minInSync: 2, eligibleLeaders: true });
    const { records } = requestIsr(image, { isr: joined.map((id) => [id, id * 10]) });
    const partition = partitionOf(after(image, records));
    return { replicas: partition.replicas, isr: partition.isr };
  };
  assert.deepEqual(afterJoining([1], [1, 3]), { replicas: [3, 2, 1], isr: [1, 3] });
  assert.deepEqual(afterJoining([1, 3], [1, 3, 2]), { replicas: [3, 2], isr: [3, 2] });
});

test('a leader that is removed by a reassignment gets NEW_LEADER_ELECTED', () => {
  const image = imageOf({
    brokers: [1, 2, 3, 4],
    partitions: [{ replicas: [2, 3, 4, 1], isr: [1, 2, 3], leader: 1, addingReplicas: [4], removingReplicas: [1] }],
  });
  const { records, result } = requestIsr(image, { isr: [...ALL, [4, 40]] });
  assert.equal(result.topics[0]!.partitions[0]!.errorCode, ErrorCode.NEW_LEADER_ELECTED);
  const partition = partitionOf(after(image, records));
  assert.deepEqual([partition.leader, partition.leaderEpoch, partition.replicas], [2, 6, [2, 3, 4]]);
});

test('a leader that removes itself from the ISR gets NEW_LEADER_ELECTED, and another replica is elected', () => {
  const image = imageOf({ brokers: [1, 2, 3], partitions: [{ replicas: [1, 2, 3] }] });
  const { records, result } = requestIsr(image, { isr: ALL.slice(1) });
  assert.equal(result.topics[0]!.partitions[0]!.errorCode, ErrorCode.NEW_LEADER_ELECTED);
  const { leader, leaderEpoch, isr } = partitionOf(after(image, records));
  assert.deepEqual([leader, leaderEpoch, isr], [2, 6, [2, 3]]);
});

function outcomeOf(spec: ImageSpec, request: IsrRequest) {
  const image = imageOf(spec);
  const { records, result } = requestIsr(image, request);
  const error = errorName(result.topics![0]!.partitions![0]!.errorCode!);
  return { error, leader: partitionOf(after(image, records)).leader };
}

for (const isHandover of [true, false]) {
  test(`a leadership transfer request in the format of ${isHandover ? 'this version' : '0.3.0'} elects only a responsive broker`, () => {
    const spec = { brokers: [1, 2, 3], partitions: [{ replicas: [1, 2, 3], isr: [1, 2, 3] }] };
    const outcome = (silent: number[]) => outcomeOf(spec, { isr: ALL.slice(1), isHandover, silent });
    assert.deepEqual(outcome([]), { error: 'NEW_LEADER_ELECTED', leader: 2 });
    assert.deepEqual(outcome([2]), { error: 'NEW_LEADER_ELECTED', leader: 3 });
    assert.deepEqual(outcome([2, 3]), { error: 'INELIGIBLE_REPLICA', leader: 1 });
  });
}

test('unresponsive brokers do not affect an ISR change that keeps the leader', () => {
  assert.deepEqual(outcomeOf(THREE, { isr: ALL, silent: [1, 2, 3] }), { error: 'NONE', leader: 1 });
});

test('a handover is rejected if the successor is no longer in sync or eligible', () => {
  const spec = { brokers: [1, 2], partitions: [{ replicas: [1, 2], isr: [1] }] };
  assert.deepEqual(outcomeOf(spec, { isr: [ALL[1]], isHandover: true }), { error: 'INELIGIBLE_REPLICA', leader: 1 });
});

test('a handover to a replica with a longer log gets BROKER_NOT_AVAILABLE while that broker is unresponsive', () => {
  const spec = { brokers: [1, 2], partitions: [{ replicas: [1, 2], isr: [1] }] };
  assert.deepEqual(outcomeOf(spec, { isr: [ALL[1]], silent: [2] }), { error: 'BROKER_NOT_AVAILABLE', leader: 1 });
  assert.deepEqual(outcomeOf(spec, { isr: [ALL[1]] }), { error: 'NEW_LEADER_ELECTED', leader: 2 });
});

test('replicas that leave the ISR stay eligible while it is below min.insync.replicas', () => {
  const spec: ImageSpec = {
    brokers: [1, 2, 3],
    partitions: [{ replicas: [1, 2, 3] }],
    minInSync: 2,
    eligibleLeaders: true,
  };
  let image = imageOf(spec);
  image = after(image, requestIsr(image, { isr: ALL.slice(0, 1) }).records);
  assert.deepEqual(partitionOf(image).eligibleLeaderReplicas, [2, 3]);
  image = after(image, requestIsr(image, { partitionEpoch: 9, isr: ALL.slice(0, 2) }).records);
  assert.deepEqual([partitionOf(image).isr, partitionOf(image).eligibleLeaderReplicas], [[1, 2], []]);
});

test('no replica outside the ISR is eligible for election if ELR is disabled', () => {
  const image = imageOf({ brokers: [1, 2, 3], partitions: [{ replicas: [1, 2, 3] }], minInSync: 2 });
  const { records } = requestIsr(image, { isr: ALL.slice(0, 1) });
  assert.deepEqual(partitionOf(after(image, records)).eligibleLeaderReplicas, []);
});

test('a request that names a partition twice changes it once', () => {
  const image = imageOf({ brokers: [1, 2, 3], partitions: [{ replicas: [1, 2, 3] }] });
  const known = { partitionIndex: 0, leaderEpoch: 5, partitionEpoch: 8, leaderRecoveryState: 0, newIsrWithEpochs: [] };
  const partitions = [[3], [1, 2]].map((newIsr) => ({ ...known, newIsr }));
  const request = { brokerId: 1, brokerEpoch: 10, topics: [{ topicId: TOPIC_ID, partitions }] };
  const { records, result } = alterPartition(image, request, config);
  assert.deepEqual(
    result.topics[0]!.partitions.map(({ errorCode }) => errorCode),
    [ErrorCode.NEW_LEADER_ELECTED, ErrorCode.INVALID_UPDATE_VERSION],
  );
  const { leader, isr } = partitionOf(after(image, records));
  assert.deepEqual({ leader, isr }, { leader: 3, isr: [3] });
});
