import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../common/base/uuid.ts';
import { loadBrokerConfig } from '../config/load-broker-config.ts';
import { MIRROR_CONFIG } from '../config/mirrors.ts';
import { emptyImage, RESOURCE_TYPE, UNASSIGNED_DIRECTORY } from '../metadata/image.ts';
import { applyRecords } from '../metadata/image-builder.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { applyDelta, applyImage, type MetadataTarget } from './apply-metadata.ts';
import {
  brokerRecord,
  configRecord,
  DIRECTORY,
  partitionRecord,
  TOPIC_RECORD,
} from './metadata-records.test-support.ts';
import { OTHER_TOPIC_ID, TOPIC_ID } from './replicas.test-support.ts';
import type { ReplicaConfig, Replicas } from './replicas.ts';

const PARTITIONS = 20;
const BROKER_CONFIG = loadBrokerConfig({ overrides: {} });
const UNKNOWN_DIRECTORY = OTHER_TOPIC_ID;

/** Starts broker 1 with this metadata. `atStart` and `apply` return the calls that its replicas receive. */
function start(records: MetadataRecord[], config = BROKER_CONFIG) {
  const calls: string[] = [];
  const configs = new Map<string, ReplicaConfig>();
  const replicas: Partial<Replicas> = {
    host({ topic, partition }, _state, config, { isNew, isInMissingDirectory }) {
      calls.push(`${isNew ? 'create' : 'host'} ${topic}-${partition}${isInMissingDirectory ? ' offline' : ''}`);
      // As in `Replicas`, only a partition that is not hosted yet takes its config from this call.
      if (!configs.has(`${topic}-${partition}`) || isNew) configs.set(`${topic}-${partition}`, config);
    },
    configure(topic, configOf) {
      calls.push(`configure ${topic}`);
      for (const name of configs.keys())
        if (name.startsWith(`${topic}-`)) configs.set(name, configOf(Number(name.split('-')[1])));
    },
    configurePartition: ({ topic, partition }, config) => configs.set(`${topic}-${partition}`, config),
    removePartition: ({ topic, partition }) => calls.push(`remove ${topic}-${partition}`),
    discardLog: ({ topic, partition }) => calls.push(`discard ${topic}-${partition}`),
    deleteTopic: (topic) => calls.push(`delete ${topic}`),
    logMissing: () => undefined,
  };
  const target = { brokerId: 1, config: () => config, replicas: replicas as Replicas };
  let { image } = applyRecords(emptyImage('c'), records, records.length, 0);
  applyImage(target, image);
  const apply = (...changes: MetadataRecord[]): string[] => {
    const applied = applyRecords(image, changes, image.offset + changes.length, 0);
    image = applied.image;
    applyDelta(target, applied.delta, image);
    return calls.splice(0);
  };
  return { atStart: calls.splice(0), apply, configs };
}

test('a broker hosts its assigned replicas, and applies reassignments and added partitions', () => {
  const { atStart, apply } = start([
    TOPIC_RECORD,
    ...[[1], [2, 1], [2], [2]].map((replicas, partition) => partitionRecord(partition, replicas)),
  ]);
  assert.deepEqual(atStart, ['host t-0', 'host t-1']);
  const changes = [[1, 2], [2], [2, 1], [3], [1], [2]].map((replicas, partition) =>
    partitionRecord(partition, replicas),
  );
  assert.deepEqual(apply(...changes), ['host t-0', 'remove t-1', 'create t-2', 'create t-4']);
});

test('when a topic is recreated, the old topic is deleted before the new one is created', () => {
  const { apply } = start([TOPIC_RECORD, partitionRecord(0, [1])]);
  const calls = apply(
    newRecord('removeTopic', { topicId: TOPIC_ID }),
    newRecord('topic', { name: 't', topicId: OTHER_TOPIC_ID }),
    partitionRecord(0, [1], { topicId: OTHER_TOPIC_ID }),
  );
  assert.deepEqual(calls, ['delete t', 'create t-0']);
});

test('a topic config change applies to its topic, and a broker config change to all topics', () => {
  const other = newRecord('topic', { name: 'u', topicId: OTHER_TOPIC_ID });
  const { apply, configs } = start([TOPIC_RECORD, partitionRecord(0, [1]), other]);
  assert.deepEqual(apply(configRecord('min.insync.replicas', '2')), ['configure t']);
  assert.equal(configs.get('t-0')?.minInSyncReplicas, 2);
  const calls = apply(
    configRecord('log.retention.ms', '5', '1', RESOURCE_TYPE.BROKER),
    configRecord('retention.ms', '6'),
  );
  assert.deepEqual(new Set(calls), new Set(['configure t', 'configure u']));
});

test("the broker's unclean.leader.election.enable sets prefersAvailability, except on mirrored topics", () => {
  const unclean = loadBrokerConfig({ overrides: { 'unclean.leader.election.enable': 'true' } });
  const prefers = (config: typeof unclean, ...records: MetadataRecord[]) =>
    start([TOPIC_RECORD, partitionRecord(0, [1]), ...records], config).configs.get('t-0')?.prefersAvailability;
  assert.deepEqual(
    [prefers(BROKER_CONFIG), prefers(unclean), prefers(unclean, configRecord(MIRROR_CONFIG, '{}'))],
    [false, true, false],
  );
});

const NEVER = 2 ** 63;

test('by default, a partition flushes every record, whatever its replica count is', () => {
  const { apply, configs } = start([TOPIC_RECORD, partitionRecord(0, [1]), partitionRecord(1, [2, 1, 3])]);
  apply(configRecord('flush.ms', '5000'));
  assert.deepEqual(
    [...configs.values()].map(({ log }) => log.flushMessages),
    [1, 1],
  );
});

test('during a reassignment, the only original and the only target replica of a dead-letter topic cannot opt out', () => {
  const configs = [configRecord('flush.messages', '9'), configRecord('errors.deadletterqueue.group.enable', 'true')];
  const interval = (replicas: number[], addingReplicas: number[], removingReplicas: number[] = []) =>
    start([TOPIC_RECORD, partitionRecord(0, replicas, { addingReplicas, removingReplicas }), ...configs]).configs.get(
      't-0',
    )?.log.flushMessages;
  assert.equal(interval([1, 2, 3], [2, 3]), 1);
  assert.equal(interval([2, 1], [2], [1]), 1);
  assert.equal(interval([1, 2], [1], [2]), 1);
  assert.equal(interval([2, 1, 3], [1, 3]), 9);
  assert.equal(interval([1, 2, 3], [3], [2]), 9);
});

test("an explicit flush interval applies to a single replica, even if it is Kafka's default", () => {
  const sole = [TOPIC_RECORD, partitionRecord(0, [1])];
  const interval = (records: MetadataRecord[], config = BROKER_CONFIG) =>
    start([...sole, ...records], config).configs.get('t-0')?.log.flushMessages;
  const option = 'log.flush.interval.messages';
  const optedOut = loadBrokerConfig({ overrides: { [option]: '9223372036854775807' } });
  const dynamic = BROKER_CONFIG.withDynamic({ perBroker: new Map(), clusterDefault: new Map([[option, '7']]) });
  assert.equal(interval([configRecord('flush.messages', '9223372036854775807')]), NEVER);
  assert.deepEqual([interval([], optedOut), interval([], dynamic)], [NEVER, 7]);
  assert.equal(interval([configRecord('flush.messages', '1')], optedOut), 1);
});

test('a dead-letter topic with a single replica flushes every record, even if it opts out', () => {
  const { apply, configs } = start([TOPIC_RECORD, partitionRecord(0, [1]), configRecord('flush.messages', '9')]);
  const interval = () => configs.get('t-0')?.log.flushMessages;
  assert.equal(interval(), 9);
  apply(configRecord('errors.deadletterqueue.group.enable', 'true'));
  assert.equal(interval(), 1);
  apply(partitionRecord(0, [1, 3]));
  assert.equal(interval(), 9);
  assert.doesNotThrow(() => apply(configRecord('errors.deadletterqueue.group.enable', 'true', 'deleted')));
});

test('__transaction_state has a one-minute minimum compaction lag only while it has a single replica', () => {
  const topic = newRecord('topic', { name: '__transaction_state', topicId: TOPIC_ID });
  const { apply, configs } = start([topic, partitionRecord(0, [1])]);
  const lagMs = () => configs.get('__transaction_state-0')?.log.minCompactionLagMs;
  assert.equal(lagMs(), 60_000);
  apply(partitionRecord(0, [1, 2]));
  assert.equal(lagMs(), 0);
});

test('a replica without a leader stays offline if its recorded directory is not on this broker', () => {
  const replicaIn = (partition: number, directory: string, leader = -1) =>
    partitionRecord(partition, [2, 1], { leader, directories: [DIRECTORY, directory] });
  const records = [
    TOPIC_RECORD,
    ...[UNKNOWN_DIRECTORY, DIRECTORY, ZERO_UUID, UNASSIGNED_DIRECTORY].map((id, partition) => replicaIn(partition, id)),
    replicaIn(4, UNKNOWN_DIRECTORY, 2),
  ];
  const { atStart, apply } = start([brokerRecord(1), ...records]);
  assert.deepEqual(atStart, ['host t-0 offline', 'host t-1', 'host t-2', 'host t-3', 'host t-4']);
  assert.deepEqual(apply(replicaIn(5, UNKNOWN_DIRECTORY)), ['create t-5']);
  assert.equal(start(records).atStart[0], 'host t-0', 'the directories of an unregistered broker are unknown');
});

const COMPACTED = [TOPIC_RECORD, configRecord('cleanup.policy', 'compact')];
const beingAdded = (fields = {}) => partitionRecord(0, [2, 1], { isr: [2], addingReplicas: [1], ...fields });

test('the old log of a compacted replica that is being added is discarded, unless an election may need it', () => {
  assert.deepEqual(start([...COMPACTED, beingAdded()]).atStart, ['discard t-0', 'host t-0']);
  assert.deepEqual(start([TOPIC_RECORD, beingAdded()]).atStart, ['host t-0']);
  for (const fields of [
    { addingReplicas: [] },
    { leader: -1 },
    { isr: [2, 1] },
    { eligibleLeaderReplicas: [1] },
    { lastKnownElr: [1] },
  ]) {
    assert.deepEqual(start([...COMPACTED, beingAdded(fields)]).atStart, ['host t-0'], JSON.stringify(fields));
  }
});

test('the old log of a compacted replica is discarded only once, when the partition has a leader', () => {
  const { apply } = start([...COMPACTED, beingAdded({ leader: -1 })]);
  assert.deepEqual(apply(beingAdded()), ['discard t-0', 'host t-0']);
  assert.deepEqual(apply(beingAdded({ partitionEpoch: 8 })), ['host t-0']);
  apply(partitionRecord(0, [2]));
  assert.deepEqual(apply(beingAdded()), ['discard t-0', 'create t-0']);
});

test('the configuration of a topic is resolved once, however many of its partitions change', () => {
  const topicId = '75rX1EzDRSu9_lw7dS6ASg';
  const numbers = Array.from({ length: PARTITIONS }, (_, partitionId) => partitionId);
  const assignment = { replicas: [1, 2], isr: [1, 2], removingReplicas: [], addingReplicas: [], directories: [] };
  const created = applyRecords(
    emptyImage('c'),
    [
      newRecord('topic', { name: 'orders', topicId }),
      ...numbers.map((partitionId) => newRecord('partition', { topicId, partitionId, leader: 1, ...assignment })),
    ],
    PARTITIONS,
    0,
  );
  const elections = numbers.map((partitionId) => {
    return newRecord('partitionChange', { topicId, partitionId, leader: 2, isr: [2] });
  });
  const elected = applyRecords(created.image, elections, 2 * PARTITIONS, 0);
  const config = loadBrokerConfig({ overrides: {} });
  const hosted: unknown[] = [];
  let resolved = 0;
  const target: MetadataTarget = {
    brokerId: 2,
    config: () => {
      resolved++;
      return config;
    },
    replicas: { host: ({ partition }: { partition: number }) => void hosted.push(partition) } as unknown as Replicas,
  };
  applyDelta(target, elected.delta, elected.image);
  assert.deepEqual(hosted, numbers);
  assert.equal(resolved, 1);
});
