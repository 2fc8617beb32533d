import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { runAtOnce } from '../system/scheduling/steps.ts';
import { isApiError } from './api-error.ts';
import { type BrokerState, brokerHeartbeat, type HeartbeatContext } from './broker-heartbeat.ts';
import { assignReplicasToDirectories } from './directory-changes.ts';
import {
  after,
  config,
  directoryOfBroker,
  type ImageSpec,
  imageOf,
  partitionOf,
  TOPIC_ID,
} from './image.test-support.ts';

const CONTEXT: HeartbeatContext = {
  registrationOffset: 100,
  controlledShutdownOffset: undefined,
  lowestActiveOffset: 0,
};

interface Beat {
  readonly offset?: number;
  readonly wantFence?: boolean;
  readonly wantShutDown?: boolean;
  readonly offline?: readonly string[];
  readonly cordoned?: readonly string[];
  readonly context?: Partial<HeartbeatContext>;
}

function beat(image: MetadataImage, brokerId: number, options: Beat = {}) {
  const { offset = 100, wantFence = false, wantShutDown = false, offline = [], cordoned = null } = options;
  const { records, result } = runAtOnce(
    brokerHeartbeat(
      image,
      {
        brokerId,
        brokerEpoch: brokerId * 10,
        currentMetadataOffset: offset,
        wantFence,
        wantShutDown,
        offlineLogDirs: [...offline],
        cordonedLogDirs: cordoned === null ? null : [...cordoned],
        replicationFactors: [],
      },
      { ...CONTEXT, ...options.context },
      config,
    ),
  );
  assert.ok(!isApiError(result));
  return { ...result, records, image: after(image, records) };
}

const TWO: ImageSpec = { brokers: [1, 2], partitions: [{ replicas: [1, 2] }, { replicas: [2, 1] }] };
const FENCED: ImageSpec = { ...TWO, fenced: [1], partitions: [{ replicas: [1, 2], isr: [2] }] };
const STOPPING: ImageSpec = { ...TWO, stopping: [1], partitions: [{ replicas: [1, 2], isr: [2] }] };
/** Broker 1 is stopping and still leads. */
const LEADING: ImageSpec = { ...TWO, stopping: [1] };

const TABLE: readonly [name: string, spec: ImageSpec, options: Beat, next: BrokerState][] = [
  ['a fenced broker without the latest metadata stays fenced', FENCED, { offset: 99 }, 'fenced'],
  ['a fenced broker that has caught up serves', FENCED, {}, 'serving'],
  ['a fenced broker stays fenced if it requests that', FENCED, { wantFence: true }, 'fenced'],
  ['a fenced broker may shut down immediately', FENCED, { wantShutDown: true }, 'stopped'],
  ['an active broker stays active', TWO, {}, 'serving'],
  ['a broker is fenced if it requests that', TWO, { wantFence: true }, 'fenced'],
  ['a broker that requests both is fenced and may shut down', TWO, { wantFence: true, wantShutDown: true }, 'stopped'],
  ['a broker with leaderships must wait until they have moved', TWO, { wantShutDown: true }, 'stopping'],
  [
    'a broker without leaderships may shut down immediately',
    { ...TWO, partitions: [] },
    { wantShutDown: true },
    'stopped',
  ],
  [
    'a broker in controlled shutdown that still leads must wait',
    LEADING,
    { context: { controlledShutdownOffset: 5, lowestActiveOffset: 9 } },
    'stopping',
  ],
  [
    'a broker in controlled shutdown waits until the others know the new leaders',
    STOPPING,
    { context: { controlledShutdownOffset: 5, lowestActiveOffset: 4 } },
    'stopping',
  ],
  [
    'a broker in controlled shutdown may shut down once they do',
    STOPPING,
    { context: { controlledShutdownOffset: 5, lowestActiveOffset: 5 } },
    'stopped',
  ],
  [
    'a broker in controlled shutdown waits if the offset of its shutdown is unknown',
    STOPPING,
    { context: { lowestActiveOffset: Infinity } },
    'stopping',
  ],
];

for (const [name, spec, options, next] of TABLE) {
  test(name, () => {
    const { state, image } = beat(imageOf(spec), 1, options);
    assert.equal(state, next);
    const { fenced, inControlledShutdown } = image.brokers.get(1)!;
    assert.equal(fenced, next === 'fenced' || next === 'stopped');
    if (!fenced) assert.equal(inControlledShutdown, next === 'stopping');
    for (const { leader, isr } of image.topics.byId.get(TOPIC_ID)?.partitions ?? []) {
      if (next === 'serving') continue;
      assert.equal(leader, 2);
      assert.deepEqual(isr, [2]);
    }
  });
}

test('a stale broker epoch is rejected', () => {
  const image = imageOf(TWO);
  const request = {
    brokerId: 1,
    brokerEpoch: 9,
    currentMetadataOffset: 100,
    wantFence: false,
    wantShutDown: false,
    offlineLogDirs: [],
    cordonedLogDirs: null,
    replicationFactors: [],
  };
  const { records, result } = runAtOnce(brokerHeartbeat(image, request, CONTEXT, config));
  assert.deepEqual(records, []);
  assert.ok(isApiError(result));
  assert.equal(result.errorCode, ErrorCode.STALE_BROKER_EPOCH);
});

const FIRST = directoryOfBroker(1);
const SECOND = directoryOfBroker(1, 1);

/** Broker 1 has partition 0 in its first directory, and partition 1 in its second. */
function withTwoDirectories(): MetadataImage {
  const image = imageOf({
    ...TWO,
    partitions: [{ replicas: [1, 2] }, { replicas: [1, 2], directories: [SECOND, directoryOfBroker(2)] }],
  });
  const brokers = new Map(image.brokers);
  brokers.set(1, { ...image.brokers.get(1)!, logDirs: [FIRST, SECOND] });
  return { ...image, brokers };
}

test('a failed log directory removes only its replicas from the in-sync replicas', () => {
  const failed = beat(withTwoDirectories(), 1, { offline: [SECOND] });
  assert.deepEqual(failed.image.brokers.get(1)!.logDirs, [FIRST]);
  assert.deepEqual([partitionOf(failed.image, 0).leader, partitionOf(failed.image, 0).isr], [1, [1, 2]]);
  assert.deepEqual([partitionOf(failed.image, 1).leader, partitionOf(failed.image, 1).isr], [2, [2]]);
  assert.deepEqual(beat(failed.image, 1, { offline: [SECOND] }).records, [], 'a repeated report changes nothing');
});

test('a replica in a failed log directory is not elected, even if no other is left', () => {
  let { image } = beat(withTwoDirectories(), 2, { wantFence: true });
  image = beat(image, 1, { offline: [SECOND] }).image;
  assert.deepEqual([partitionOf(image, 1).leader, partitionOf(image, 1).isr], [-1, [1]]);
  assert.equal(partitionOf(image, 0).leader, 1);
});

test('changes of cordoned log directories are recorded', () => {
  const cordoned = beat(withTwoDirectories(), 1, { cordoned: [SECOND] });
  assert.deepEqual(cordoned.image.brokers.get(1)!.cordonedLogDirs, [SECOND]);
  assert.deepEqual(beat(cordoned.image, 1, { cordoned: [SECOND] }).records, []);
});

test('a replica that is reported in a failed directory is not in sync', () => {
  const image = withTwoDirectories();
  const assign = (id: string, partitionIndex: number, brokerId = 1, topicId = TOPIC_ID) => {
    const directories = [{ id, topics: [{ topicId, partitions: [{ partitionIndex }] }] }];
    const request = { brokerId, brokerEpoch: brokerId * 10, directories };
    const { records, result } = assignReplicasToDirectories(image, request, config);
    return { image: after(image, records), code: result.directories[0]!.topics[0]!.partitions[0]!.errorCode };
  };
  const moved = assign(SECOND, 0);
  assert.equal(moved.code, ErrorCode.NONE);
  assert.deepEqual(partitionOf(moved.image, 0).directories, [SECOND, directoryOfBroker(2)]);
  assert.equal(partitionOf(moved.image, 0).leader, 1);
  const lost = assign(directoryOfBroker(1, 7), 0);
  assert.deepEqual([partitionOf(lost.image, 0).leader, partitionOf(lost.image, 0).isr], [2, [2]]);
  assert.equal(assign(FIRST, 9).code, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal(assign(FIRST, 0, 1, directoryOfBroker(5)).code, ErrorCode.UNKNOWN_TOPIC_ID);
});
