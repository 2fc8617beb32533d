/** A quorum of one voter, with the files in a directory. */

import { systemClock } from '../../../../common/base/clock.ts';
import type { FileSystem } from '../../../../common/base/files/file-system.ts';
import { silentLogger } from '../../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../../common/base/random.ts';
import { newUuid, ZERO_UUID } from '../../../../common/base/uuid.ts';
import { nodeTransport } from '../../../../common/network/transport.ts';
import { NodeClient } from '../../../connections/nodes/node-client.ts';
import { disk } from '../../../system/files/disk.ts';
import { defaultBootstrapRecords } from '../../bootstrap-records.ts';
import { RaftQuorum, type RaftQuorumOptions } from './raft-quorum.ts';

export async function startSingleVoter(
  directory: string,
  options: Partial<RaftQuorumOptions> = {},
  fileSystem: FileSystem = disk,
): Promise<RaftQuorum> {
  const random = seededRandom(3);
  const client = new NodeClient(
    { clientId: 'test', requestTimeoutMs: 2000 },
    { clock: systemClock, transport: nodeTransport },
  );
  const quorum = new RaftQuorum(
    {
      directory,
      nodeId: 1,
      configuredVoters: [{ id: 1, directoryId: ZERO_UUID, endpoints: [], kraftVersions: { min: 0, max: 0 } }],
      bootstrapRecords: defaultBootstrapRecords(),
      brokerEpoch: () => -1,
      raft: {
        endpoints: [],
        listener: 'CONTROLLER',
        isController: true,
        isNamedVoter: true,
        joinsAutomatically: false,
        bootstrapServers: [],
        electionTimeoutMs: 1000,
        electionBackoffMaxMs: 1000,
        fetchTimeoutMs: 2000,
        requestTimeoutMs: 2000,
        retryBackoffMs: 20,
      },
      segmentBytes: 2 ** 30,
      segmentMs: 604_800_000,
      snapshotAfterBytes: 20 * 2 ** 20,
      snapshotAfterMs: 3_600_000,
      fetchMaxBytes: 2 ** 20,
      fetchSnapshotMaxBytes: 2 ** 20,
      onFailure: () => undefined,
      ...options,
    },
    {
      fileSystem,
      clock: systemClock,
      logger: silentLogger,
      random,
      controllers: client.atListener('CONTROLLER'),
    },
  );
  try {
    await quorum.open({ clusterId: 'cluster', directoryId: newUuid(random) });
    await quorum.untilComplete();
    return quorum;
  } catch (error) {
    await quorum.close();
    throw error;
  }
}
