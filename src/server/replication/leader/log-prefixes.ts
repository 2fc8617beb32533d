/**
 * Determines whether another broker's replicas contain all records of the local ones. A later epoch and a higher end
 * offset do not prove that: the local records may have been committed by a leader that wrote none in its own epoch.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import { type BrokerId, type LeaderEpoch, partitionName } from '../../../common/base/units.ts';
import { offsetForLeaderEpoch } from '../../../common/protocol/apis/offset-for-leader-epoch.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { NodeConnection } from '../../connections/nodes/node-connection.ts';
import type { Partition } from '../partition.ts';

const REQUEST_TIMEOUT_MS = 5000;

/** -1 if the log has never had a record. */
export function lastRecordEpoch(log: Partition['log']): LeaderEpoch {
  return log.epochs.epochOf(log.endOffset - 1);
}

/**
 * Called by the elected leader. Undefined if the broker does not respond. Followers that run Kafka or an earlier
 * release never confirm a log.
 */
export async function askWhichContinue(
  replicaId: BrokerId,
  partitions: readonly Partition[],
  connect: () => Promise<NodeConnection>,
): Promise<Set<Partition> | undefined> {
  const asked = new Map<string, { partition: number; currentLeaderEpoch: LeaderEpoch; leaderEpoch: LeaderEpoch }[]>();
  for (const { topic, partition, state, log } of partitions) {
    const position = { partition, currentLeaderEpoch: state.leaderEpoch, leaderEpoch: lastRecordEpoch(log) };
    asked.getOrInsert(topic, []).push(position);
  }
  let connection: NodeConnection | undefined;
  try {
    connection = await connect();
    const request = { replicaId, topics: Array.from(asked, ([topic, partitions]) => ({ topic, partitions })) };
    const { topics } = await connection.request(offsetForLeaderEpoch, request, { timeoutMs: REQUEST_TIMEOUT_MS });
    const ends = new Map(
      topics.flatMap(({ topic, partitions }) => partitions.map((end) => [partitionName(topic, end.partition), end])),
    );
    const isContinued = ({ topic, partition, log }: Partition): boolean => {
      const end = ends.get(partitionName(topic, partition));
      if (end?.errorCode !== ErrorCode.NONE) return false;
      return (
        log.endOffset === log.startOffset ||
        (end.leaderEpoch === lastRecordEpoch(log) && end.endOffset >= log.endOffset)
      );
    };
    return new Set(partitions.filter(isContinued));
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    return undefined;
  } finally {
    void connection?.close();
  }
}
