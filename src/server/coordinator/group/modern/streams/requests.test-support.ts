/** Topologies and heartbeats of streams groups for tests. */
import type { StreamsGroupHeartbeatRequest } from '../../../../../common/protocol/apis/streams-group-heartbeat.ts';
import type { InternalTopic, Subtopology } from './subtopology.ts';

export type StreamsBeat = Partial<StreamsGroupHeartbeatRequest>;

export const OWNS_NOTHING = { activeTasks: [], standbyTasks: [], warmupTasks: [] };

export function internalTopic(name: string, more: Partial<InternalTopic> = {}): InternalTopic {
  return { name, partitions: 0, replicationFactor: 0, topicConfigs: [], ...more };
}

export function subtopology(subtopologyId: string, parts: Partial<Subtopology>): Subtopology {
  return {
    subtopologyId,
    sourceTopics: [],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
    ...parts,
  };
}

/** Subtopology 0 writes `input` to `PREFIX-repartition`, which the stateful subtopology 1 reads. */
export function wordCountTopology(prefix: string, input: string) {
  const topicConfigs = [{ key: 'cleanup.policy', value: 'compact' }];
  const subtopologies = [
    subtopology('0', { sourceTopics: [input], repartitionSinkTopics: [`${prefix}-repartition`] }),
    subtopology('1', {
      repartitionSourceTopics: [internalTopic(`${prefix}-repartition`)],
      stateChangelogTopics: [internalTopic(`${prefix}-changelog`, { topicConfigs })],
    }),
  ];
  return { epoch: 0, subtopologies };
}

/** Omitted fields get the value that means "unchanged". */
export function streamsBeat(beat: StreamsBeat): StreamsGroupHeartbeatRequest {
  return {
    groupId: 'g',
    memberId: 'a',
    memberEpoch: 0,
    endpointInformationEpoch: 0,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: -1,
    topology: null,
    activeTasks: null,
    standbyTasks: null,
    warmupTasks: null,
    processId: null,
    userEndpoint: null,
    clientTags: null,
    taskOffsets: null,
    taskEndOffsets: null,
    shutdownApplication: false,
    ...beat,
  };
}

/** The first heartbeat of a member. By default each member is a process of its own. */
export function streamsJoin(beat: StreamsBeat): StreamsGroupHeartbeatRequest {
  return streamsBeat({ ...OWNS_NOTHING, rebalanceTimeoutMs: 30_000, processId: beat.memberId ?? 'a', ...beat });
}
