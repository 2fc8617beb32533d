/**
 * Measures what a controller with many partitions needs to load its snapshot, to fence a broker, and to write the next
 * snapshot. Run: node --expose-gc dist/bench/metadata.js [partitions]
 */
import { systemRandom } from '../src/common/base/random.ts';
import { newUuid } from '../src/common/base/uuid.ts';
import { loadBrokerConfig } from '../src/server/config/load-broker-config.ts';
import { fenceBroker } from '../src/server/controller/registration.ts';
import { defaultBootstrapRecords } from '../src/server/metadata/bootstrap-records.ts';
import { emptyImage, type MetadataImage } from '../src/server/metadata/image.ts';
import { applyRecords } from '../src/server/metadata/image-builder.ts';
import { packAtomic } from '../src/server/metadata/quorums/metadata-batches.ts';
import { NO_CONTROL_RECORDS } from '../src/server/metadata/quorums/quorum-control-records.ts';
import { decodeSnapshot, encodeSnapshot } from '../src/server/metadata/quorums/snapshot-file.ts';
import { type MetadataRecord, newRecord } from '../src/server/metadata/records.ts';
import { runAtOnce } from '../src/server/system/scheduling/steps.ts';

const BROKERS = [1, 2, 3];
const PARTITIONS_PER_TOPIC = 100;
const CLUSTER_ID = 'measured';
const MEGABYTE = 1e6;

function clusterWith(partitions: number): MetadataImage {
  const directories = BROKERS.map(() => newUuid(systemRandom));
  const records: MetadataRecord[] = [...defaultBootstrapRecords()];
  for (const [index, brokerId] of BROKERS.entries()) {
    const endPoints = [{ name: 'PLAINTEXT', host: 'localhost', port: 9092, securityProtocol: 0 }];
    const unused = { features: [], rack: null };
    const identity = { brokerId, brokerEpoch: brokerId, incarnationId: newUuid(systemRandom) };
    records.push(
      newRecord('registerBroker', { ...identity, ...unused, endPoints, fenced: false, logDirs: [directories[index]!] }),
    );
  }
  for (let topic = 0; topic * PARTITIONS_PER_TOPIC < partitions; topic++) {
    const topicId = newUuid(systemRandom);
    records.push(newRecord('topic', { name: `topic-${topic}`, topicId }));
    for (let partitionId = 0; partitionId < PARTITIONS_PER_TOPIC; partitionId++) {
      const replicas = BROKERS.map((_, at) => BROKERS[(at + partitionId) % BROKERS.length]!);
      const leadership = { leader: replicas[0]!, leaderEpoch: 0, partitionEpoch: 0 };
      const moves = { removingReplicas: [], addingReplicas: [] };
      const assignment = { replicas, isr: replicas, ...moves, directories: replicas.map((id) => directories[id - 1]!) };
      records.push(newRecord('partition', { topicId, partitionId, ...leadership, ...assignment }));
    }
  }
  return applyRecords(emptyImage(CLUSTER_ID), records, records.length - 1, 1).image;
}

/** Prints the CPU time of one step. */
async function measure<Result>(step: string, run: () => Result | Promise<Result>): Promise<Result> {
  const before = process.cpuUsage();
  const result = await run();
  const { user, system } = process.cpuUsage(before);
  console.log(`${step}: ${((user + system) / MEGABYTE).toFixed(2)} s of CPU`);
  return result;
}

const partitions = Number(process.argv[2] ?? 100_000);
const image = clusterWith(partitions);
const times = { nowMs: 0, lastContainedMs: 0 };
const snapshot = await measure('write a snapshot', () =>
  encodeSnapshot({ image, quorumRecords: NO_CONTROL_RECORDS }, times, () => Promise.resolve()),
);
globalThis.gc?.();
const heapBefore = process.memoryUsage().heapUsed;
const loaded = await measure('load it', () =>
  decodeSnapshot(snapshot, { offset: image.offset + 1, epoch: 1 }, CLUSTER_ID),
);
globalThis.gc?.();
const heapMegabytes = (process.memoryUsage().heapUsed - heapBefore) / MEGABYTE;
const config = loadBrokerConfig({ overrides: {} });
const { records } = await measure('fence a broker', () =>
  runAtOnce(fenceBroker(loaded.image, { brokerId: 1, brokerEpoch: 1 }, config)),
);
await measure('apply that', () => applyRecords(loaded.image, records, loaded.image.offset + records.length, 1));
await measure('encode that', () => packAtomic(records, { baseOffset: 0, epoch: 1, timestamp: 0 }));
console.log(
  `${partitions} partitions: ${(snapshot.length / MEGABYTE).toFixed(1)} MB of snapshot, ${heapMegabytes.toFixed(0)} MB of heap`,
);
