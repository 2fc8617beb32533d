import type { Uuid } from '../../common/base/uuid.ts';
import type { Feature } from '../broker/features/feature.ts';
import { fileNameFeatures } from '../controller/storable-names.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import type { Replication } from '../replication/replication.ts';
import { failureOf, type Problem, type ProblemKind } from '../system/problem.ts';
import type { NodeContext } from './node-context.ts';
import { pauseProblems } from './pause-problems.ts';
import { rebuildProblems } from './rebuild-problems.ts';

const OFFLINE_LOG: ProblemKind = {
  check: 'partition-files',
  severity: 'error',
  summary: 'A replica is offline because its files cannot be used',
  remedy:
    'Fix the cause, such as the ownership of the files, and restart the broker. Other partitions are not affected.',
};

const SLOW_DISK: ProblemKind = {
  check: 'slow-disk',
  severity: 'warning',
  summary: 'A slow disk is delaying writes',
  remedy:
    'Check whether the volume is failing, has reached its IOPS or throughput limit, or is shared with a busy program. Move the directory to a faster disk if so.',
};

/**
 * Tells the cluster which names the log directories cannot store, and the operator which disks are slow and which logs are offline, paused
 * or being rebuilt. Deletes the former logs of deleted topics.
 */
export function createLogFeature(
  { logs, config, clock }: Pick<NodeContext, 'logs' | 'config' | 'clock'>,
  { replication, quorum }: { readonly replication: Replication; readonly quorum: MetadataQuorum },
): Feature {
  const deleteFormerLogs = (isDeleted: (topicId: Uuid) => boolean): void =>
    logs.formerLogs.deleteOfTopics(isDeleted, config().get('log.segment.delete.delay.ms'));
  return {
    start: () => {
      if (config().get('sluice.older.metadata.accept')) return;
      deleteFormerLogs((id) => quorum.hasDeleted?.(id) === true && !quorum.image().topics.byId.has(id));
    },
    onMetadataUpdate: ({ deletedTopics }) => {
      if (deletedTopics.length > 0) deleteFormerLogs((id) => deletedTopics.some((topic) => topic.id === id));
    },
    get advertised() {
      return fileNameFeatures(logs.nameRules());
    },
    problems: () => [
      ...Array.from(logs.offlineLogs, ([subject, error]) => ({
        kind: OFFLINE_LOG,
        subject,
        failure: failureOf(error),
      })),
      ...slowDisks(logs, clock.monotonicMs()),
      ...rebuildProblems(replication.rebuilding()),
      ...pauseProblems(logs.waitingTails),
    ],
  };
}

function slowDisks(logs: NodeContext['logs'], nowMs: number): Problem[] {
  return logs.fsyncWaits().flatMap(([path, waits]) => {
    const averageMs = waits.slowAverageMs(nowMs);
    if (averageMs === undefined) return [];
    const message = `writes wait ${Math.round(averageMs)} ms for an fsync on average, instead of a few milliseconds`;
    return { kind: SLOW_DISK, subject: path, failure: { message } };
  });
}
