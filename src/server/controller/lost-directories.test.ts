/**
 * A model of brokers that stop and start in any order, with their own log directory, a new one or an earlier one. Unless
 * an operator requests an unclean election, a leader always has every acknowledged record. There is a leader again when
 * the directories are back.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, fc } from '../../common/base/random-tests.test-support.ts';
import type { BrokerId } from '../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../common/base/uuid.ts';
import { type MetadataImage, NO_LEADER, type PartitionImage, UNASSIGNED_DIRECTORY } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { runAtOnce } from '../system/scheduling/steps.ts';
import { alterPartition } from './alter-partition.ts';
import { assignReplicasToDirectories } from './directory-changes.ts';
import { balanceLeaders, electLeaders } from './elect-leaders.ts';
import { leaderlessRecords } from './elections.ts';
import { after, config, directoryOfBroker, imageOf, partitionOf, TOPIC, TOPIC_ID } from './image.test-support.ts';
import { directoryOf } from './log-directories.ts';
import { fenceBroker, registerBroker, unfenceBroker, unregisterBroker } from './registration.ts';

const BROKERS = [1, 2, 3] as const;

/** A log directory, and what is in it. */
interface Disk {
  readonly id: Uuid;
  /** Records of the partition; undefined if it has no log. */
  records: number | undefined;
  /** The broker epoch in its clean-shutdown marker. */
  cleanEpoch: number;
}

interface ModelOptions {
  readonly minInSync: number;
  readonly eligibleLeaders: boolean;
  /** Whether registered brokers are unfenced at once, as with ZooKeeper, or by their heartbeats. */
  readonly unfenced: boolean;
  /** The initial directory of each replica in the metadata; ZERO_UUID if none was reported. */
  readonly recorded: Uuid | undefined;
}

/** One partition with a replica on each broker. */
class Model {
  image: MetadataImage;
  acknowledged = 0;
  /** Every directory that a broker ever had; the first is its original one. */
  readonly disks = new Map<BrokerId, Disk[]>();
  /** The directories of brokers that run. */
  readonly mounted = new Map<BrokerId, Disk>();
  readonly #options: ModelOptions;
  #ids = 0;

  constructor(options: ModelOptions) {
    this.#options = options;
    const { minInSync, eligibleLeaders, recorded } = options;
    const directories = BROKERS.map((id) => recorded ?? directoryOfBroker(id));
    const partitions = [{ replicas: [...BROKERS], directories }];
    this.image = imageOf({ brokers: BROKERS, minInSync, eligibleLeaders, partitions });
    for (const id of BROKERS) {
      const disk = { id: directoryOfBroker(id), records: 0, cleanEpoch: -1 };
      this.disks.set(id, [disk]);
      this.mounted.set(id, disk);
    }
  }

  get partition(): PartitionImage {
    return partitionOf(this.image);
  }

  #apply(records: readonly MetadataRecord[]): void {
    if (records.length > 0) this.image = after(this.image, records);
    this.#checkLeader();
  }

  #checkLeader(): void {
    const { leader } = this.partition;
    if (leader === NO_LEADER) return;
    const records = this.mounted.get(leader)?.records;
    assert.equal(records, this.acknowledged, `broker ${leader} leads and has ${records} records`);
  }

  stop(id: BrokerId, { clean }: { readonly clean: boolean }): void {
    const disk = this.mounted.get(id);
    if (disk === undefined) return;
    const brokerEpoch = this.image.brokers.get(id)!.epoch;
    this.mounted.delete(id);
    disk.cleanEpoch = clean ? brokerEpoch : -1;
    this.#apply(runAtOnce(fenceBroker(this.image, { brokerId: id, brokerEpoch }, config)).records);
  }

  unregister(id: BrokerId): void {
    if (this.mounted.has(id) || !this.image.brokers.has(id)) return;
    this.#apply(unregisterBroker(this.image, id, config).records);
  }

  /** `which` is an index into the broker's directories, 0 for the original one. An index past the end adds one. */
  start(id: BrokerId, which: number): void {
    if (this.mounted.has(id)) return;
    const disks = this.disks.get(id)!;
    const isNew = which >= disks.length;
    if (isNew) disks.push({ id: directoryOfBroker(id, ++this.#ids), records: undefined, cleanEpoch: -1 });
    const disk = disks[Math.min(which, disks.length - 1)]!;
    this.mounted.set(id, disk);
    const last = this.image.brokers.get(id);
    const lastEpoch = last?.epoch ?? disk.cleanEpoch;
    const isClean = last?.logDirs.includes(disk.id) === true ? disk.cleanEpoch === lastEpoch : disk.cleanEpoch >= 0;
    const { unfenced } = this.#options;
    const registration = {
      brokerId: id,
      clusterId: this.image.clusterId,
      incarnationId: directoryOfBroker(id, 1000 + ++this.#ids),
      endpoints: [],
      rack: null,
      logDirs: [disk.id],
      previousBrokerEpoch: isClean && !isNew ? lastEpoch : -1,
      unfenced,
    };
    const { records, result } = registerBroker(this.image, registration, config);
    assert.ok('brokerEpoch' in result);
    this.#apply(records);
    if (!unfenced) this.#apply(runAtOnce(unfenceBroker(this.image, { brokerId: id, ...result }, config)).records);
    this.report(id);
  }

  /** The broker reports the directory of its replica. */
  report(id: BrokerId): void {
    const disk = this.mounted.get(id);
    if (disk === undefined || directoryOf(this.partition, id) === disk.id) return;
    const topics = [{ topicId: TOPIC_ID, partitions: [{ partitionIndex: 0 }] }];
    const brokerEpoch = this.image.brokers.get(id)!.epoch;
    const request = { brokerId: id, brokerEpoch, directories: [{ id: disk.id, topics }] };
    this.#apply(assignReplicasToDirectories(this.image, request, config).records);
  }

  /** The leader adds all running brokers that the controller accepts to the in-sync replicas. */
  join(): void {
    for (const id of this.mounted.keys()) {
      this.report(id);
      const { leader, isr, leaderEpoch, partitionEpoch } = this.partition;
      if (leader === NO_LEADER || isr.includes(id)) continue;
      this.mounted.get(id)!.records = this.acknowledged;
      const newIsrWithEpochs = [...isr, id].map((brokerId) => ({
        brokerId,
        brokerEpoch: this.image.brokers.get(brokerId)!.epoch,
      }));
      const wanted = { partitionIndex: 0, leaderEpoch, partitionEpoch, leaderRecoveryState: 0, newIsr: [] };
      const topics = [{ topicId: TOPIC_ID, partitions: [{ ...wanted, newIsrWithEpochs }] }];
      const request = { brokerId: leader, brokerEpoch: this.image.brokers.get(leader)!.epoch, topics };
      this.#apply(alterPartition(this.image, request, config).records);
    }
  }

  produce(): void {
    const { leader, isr } = this.partition;
    if (leader === NO_LEADER || isr.length < this.#options.minInSync) return;
    this.acknowledged++;
    for (const id of isr) this.mounted.get(id)!.records = this.acknowledged;
  }

  elect(electionType: number): void {
    const topicPartitions = [{ topic: TOPIC, partitions: [0] }];
    this.#apply(electLeaders(this.image, { electionType, topicPartitions, timeoutMs: 1 }, config).records);
  }

  /** The periodic tasks of the active controller. */
  tick(): void {
    this.#apply(balanceLeaders(this.image, config).records);
    this.#apply(leaderlessRecords(this.image, config));
  }
}

type Step =
  | { readonly do: 'stop' | 'kill' | 'unregister'; readonly id: BrokerId }
  | { readonly do: 'start'; readonly id: BrokerId; readonly which: number }
  | { readonly do: 'join' | 'produce' | 'tick' | 'prefer' };

function take(model: Model, step: Step): void {
  if (step.do === 'stop') model.stop(step.id, { clean: true });
  else if (step.do === 'kill') model.stop(step.id, { clean: false });
  else if (step.do === 'unregister') model.unregister(step.id);
  else if (step.do === 'start') model.start(step.id, step.which);
  else if (step.do === 'join') model.join();
  else if (step.do === 'produce') model.produce();
  else if (step.do === 'tick') model.tick();
  else model.elect(0);
}

const options = fc.record({
  minInSync: fc.constantFrom(1, 2),
  eligibleLeaders: fc.boolean(),
  unfenced: fc.boolean(),
  recorded: fc.constantFrom(undefined, undefined, ZERO_UUID, UNASSIGNED_DIRECTORY),
});
const broker = fc.constantFrom(...BROKERS);
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ do: fc.constantFrom('stop', 'stop', 'kill', 'kill', 'unregister'), id: broker }),
  { weight: 2, arbitrary: fc.record({ do: fc.constant('start'), id: broker, which: fc.constantFrom(0, 0, 1, 2) }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constantFrom('join', 'produce', 'tick', 'prefer') }) },
);

test('a leader has every acknowledged record, whatever happens to log directories', async () => {
  await fc.assert(
    fc.property(options, fc.array(step, { maxLength: 40 }), (modelOptions, steps) => {
      const model = new Model(modelOptions);
      for (const each of steps) take(model, each);
      for (const id of BROKERS) model.stop(id, { clean: true });
      // Each broker has the directory that the controller waits for.
      const wanted = BROKERS.map((id) =>
        model.disks.get(id)!.findIndex((disk) => disk.id === directoryOf(model.partition, id)),
      );
      for (const id of BROKERS) model.start(id, Math.max(0, wanted[id - 1]!));
      model.tick();
      assert.notEqual(model.partition.leader, NO_LEADER, 'there is a leader when every directory is back');
    }),
    { numRuns: atDepth({ quick: 200, thorough: 20_000 }) },
  );
});

const LOST = {
  replicas: [1, 2],
  isr: [],
  leader: NO_LEADER,
  directories: [directoryOfBroker(1, 1), directoryOfBroker(2, 1)],
};

function uncleanElection(spec: Partial<Parameters<typeof imageOf>[0]>): PartitionImage {
  const image = imageOf({ brokers: [1, 2], eligibleLeaders: true, partitions: [LOST], ...spec });
  const topicPartitions = [{ topic: TOPIC, partitions: [0] }];
  const request = { electionType: 1, topicPartitions, timeoutMs: 1 };
  return partitionOf(after(image, electLeaders(image, request, config).records));
}

test('an unclean election succeeds for a partition whose replicas have all lost their log directories', () => {
  const { leader, isr, directories, leaderRecoveryState } = uncleanElection({});
  assert.deepEqual({ leader, isr, leaderRecoveryState }, { leader: 1, isr: [1], leaderRecoveryState: 1 });
  assert.deepEqual(directories, [directoryOfBroker(1), directoryOfBroker(2, 1)]);
});

test('no empty replica is elected while a broker that may have the records is down', () => {
  assert.equal(uncleanElection({ fenced: [2] }).leader, NO_LEADER);
  assert.equal(uncleanElection({ brokers: [1] }).leader, 1, 'an unregistered broker does not return');
});

test('a replica whose directory was not reported yet does not lead while any directory of its broker is missing', () => {
  const [first, second, third] = [0, 1, 2].map((index) => directoryOfBroker(1, index)) as [Uuid, Uuid, Uuid];
  let image = imageOf({ brokers: [1], partitions: [{ replicas: [1], directories: [UNASSIGNED_DIRECTORY] }] });
  let starts = 0;
  const leaderWith = (logDirs: Uuid[]): BrokerId => {
    const broker = { brokerId: 1, clusterId: image.clusterId, endpoints: [], rack: null, previousBrokerEpoch: -1 };
    const registration = { ...broker, incarnationId: directoryOfBroker(1, 1000 + ++starts), logDirs, unfenced: true };
    image = after(image, registerBroker(image, registration, config).records);
    return partitionOf(image).leader;
  };
  assert.equal(leaderWith([first, second]), 1);
  assert.equal(leaderWith([first, third]), NO_LEADER);
  assert.equal(leaderWith([first, second]), 1);
});
