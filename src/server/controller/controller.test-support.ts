/** A controller with a quorum of one voter in a temporary directory, for tests. */
import { systemClock } from '../../common/base/clock.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
import { silentLogger } from '../../common/base/logging/logger.ts';
import { type Random, seededRandom } from '../../common/base/random.ts';
import { newUuid } from '../../common/base/uuid.ts';
import type { CreateTopicsRequest } from '../../common/protocol/apis/create-topics.ts';
import { loadBrokerConfig } from '../config/load-broker-config.ts';
import type { BrokerRegistration } from '../metadata/broker-registration.ts';
import type { RaftQuorum } from '../metadata/quorums/raft/raft-quorum.ts';
import { startSingleVoter } from '../metadata/quorums/raft/single-voter.test-support.ts';
import { disk } from '../system/files/disk.ts';
import { makeTemporaryDirectory } from '../system/files/temporary-directory.ts';
import { Controller } from './controller.ts';

type NewBroker = Partial<Pick<BrokerRegistration, 'rack' | 'unfenced' | 'features'>>;

export interface Cluster {
  readonly quorum: RaftQuorum;
  readonly controller: Controller;
  readonly random: Random;
  /** Registers an unfenced broker and resolves with its epoch. */
  addBroker(id: number, options?: NewBroker): Promise<number>;
}

export async function withCluster(
  run: (cluster: Cluster) => Promise<void>,
  options: {
    readonly config?: Record<string, string>;
    readonly brokers?: number;
    readonly fileSystem?: FileSystem;
  } = {},
): Promise<void> {
  const directory = makeTemporaryDirectory('sluice-controller');
  const random = seededRandom(5);
  const quorum = await startSingleVoter(directory, {}, options.fileSystem);
  try {
    const config = loadBrokerConfig({ overrides: options.config ?? {} });
    const controller = new Controller(
      { config: () => config },
      { quorum, random, logger: silentLogger, clock: systemClock },
    );
    /** A broker has the same log directories after a restart. */
    const directories = new Map<number, string>();
    const addBroker: Cluster['addBroker'] = async (id, { rack, unfenced = true, features } = {}) => {
      if (!directories.has(id)) directories.set(id, newUuid(random));
      const { brokerEpoch } = await controller.registerBroker({
        brokerId: id,
        clusterId: 'cluster',
        incarnationId: newUuid(random),
        endpoints: [{ name: 'PLAINTEXT', host: `host-${id}`, port: 9092, securityProtocol: 0 }],
        rack: rack ?? null,
        logDirs: [directories.get(id)!],
        unfenced,
        ...(features && { features }),
      });
      return brokerEpoch;
    };
    for (let id = 1; id <= (options.brokers ?? 1); id++) await addBroker(id);
    await run({ quorum, controller, random, addBroker });
  } finally {
    await quorum.close();
    await disk.removeTree(directory);
  }
}

export type NewTopic = Partial<CreateTopicsRequest['topics'][number]> & { readonly name: string };

/** A CreateTopics request. Counts that are missing have the defaults of the broker. */
export function creation(topics: readonly NewTopic[], validateOnly = false): CreateTopicsRequest {
  return {
    topics: topics.map((topic) => ({
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [],
      configs: [],
      ...topic,
    })),
    timeoutMs: 1000,
    validateOnly,
  };
}
