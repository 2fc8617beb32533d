/**
 * The requests for the comparison of rights. Each names resources that a user may have a right for (`a-…`), and others (`b-…`).
 * They run in this order, because the last ones delete what others read.
 */
import {
  streamsJoin,
  wordCountTopology,
} from '../../../src/server/coordinator/group/modern/streams/requests.test-support.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';
import { batchOf } from './requests.ts';
import { byTopicName, startOffsets } from './share-groups.ts';
import { SHARE_STATE_APIS, shareStateBody } from './share-state.ts';

export const TOPICS = ['a-topic', 'b-topic'] as const;
export const OLD_TOPICS = ['a-old', 'b-old', 'a-older', 'b-older'] as const;
const UNKNOWN_TOPICS = ['a-unknown', 'b-unknown'] as const;
const ALL_TOPICS = [...TOPICS, ...UNKNOWN_TOPICS];
export const GROUPS = ['a-group', 'b-group'] as const;
export const OLD_GROUPS = ['a-old', 'b-old'] as const;
/** Groups of the consumer protocol with a member that reads both topics. */
export const CONSUMER_GROUPS = ['a-consumers', 'b-consumers'] as const;
/** Share groups without members that have offsets in both topics. */
export const SHARE_GROUPS = ['a-shared', 'b-shared'] as const;
export const TRANSACTIONS = ['a-transaction', 'b-transaction'] as const;
const NO_TRANSACTION = 'a-none';

export interface RequestTarget {
  readonly user: string;
  /** Ids differ between the brokers. A topic that does not exist has one, too. */
  topicId(name: string): string;
}

export interface PermissionsRequest {
  readonly api: string;
  /** Distinguishes requests with the same API. */
  readonly about?: string;
  /** Default: the first one that Sluice supports. */
  readonly from?: number;
  /** Default: the newest. */
  readonly to?: number;
  /** Fields that the version does not have are left out. */
  readonly body: (target: RequestTarget) => Body;
  /** All users get the same response. */
  readonly needsNoRight?: boolean;
  /** Selects the part of a response that is compared. By default all of it is. */
  readonly select?: (body: Body) => unknown;
}

const ALLOWED = 0;
const DENIED = 29;
const PRODUCER = { producerId: 1, producerEpoch: 0 };
const named = (names: readonly string[]): Body[] => names.map((name) => ({ name }));
const FIRST_PARTITION = [0];
/** The two quorums have different voters, so only the check of the right is compared. */
const isForbidden = ({ errorCode }: Body): Body => ({ isForbidden: errorCode === 31 });
const OTHER_VOTER = { clusterId: 'another', voterId: 99, voterDirectoryId: 'xxxxxxxxxxxxxxxxxxxxxA' };

const aclFilter = (principalFilter: string): Body => ({
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
});

/** Each user has a session of its own. The groups start at the end of the partitions. */
const inShareSession = ({ user, topicId }: RequestTarget, groupId: string, shareSessionEpoch: number): Body => ({
  groupId,
  memberId: user.slice(-36),
  shareSessionEpoch,
  topics: TOPICS.map((name) => {
    const acknowledgementBatches =
      shareSessionEpoch === 0 ? [] : [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [1] }];
    return { topicId: topicId(name), partitions: [{ partitionIndex: 0, acknowledgementBatches }] };
  }),
});

/** Whether other partitions are listed depends on how fast their state was loaded. */
const deniedPartitions = ({ errorCode, responses }: Body): Body => ({
  errorCode,
  denied: (responses as { partitions: Body[] }[]).filter(({ partitions }) => partitions[0]!['errorCode'] === DENIED),
});

const fetched = ({ topicId }: RequestTarget, more: Body = {}): Body => ({
  maxWaitMs: 0,
  minBytes: 0,
  topics: ALL_TOPICS.map((topic) => ({
    topic,
    topicId: topicId(topic),
    partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }],
  })),
  forgottenTopicsData: [],
  ...more,
});

const produced = ({ topicId }: RequestTarget, batch: Buffer, transactionalId: string | null = null): Body => ({
  transactionalId,
  acks: -1,
  timeoutMs: 1000,
  topicData: TOPICS.map((name) => ({
    name,
    topicId: topicId(name),
    partitionData: [{ index: 0, records: batch }],
  })),
});

export const offsetsOf = (
  groupId: string,
  topics: readonly string[],
  { topicId }: Pick<RequestTarget, 'topicId'>,
): Body => ({
  groupId,
  generationIdOrMemberEpoch: -1,
  memberId: '',
  topics: topics.map((name) => ({
    name,
    topicId: topicId(name),
    partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }],
  })),
});

const configResources = (configs: Body): Body[] =>
  [
    ...ALL_TOPICS.map((resourceName) => ({ resourceType: 2, resourceName })),
    { resourceType: 4, resourceName: '1' },
    ...GROUPS.map((resourceName) => ({ resourceType: 32, resourceName })),
  ].map((resource) => ({ ...resource, ...configs }));

const fetchedOffsets = (groupId: string, { topicId }: RequestTarget): Body => ({
  groupId,
  topics: TOPICS.map((name) => ({ name, topicId: topicId(name), partitionIndexes: FIRST_PARTITION })),
});

const TRANSACTIONAL_BATCH = batchOf(1, { ...PRODUCER, baseSequence: 0, transactional: true });

const READS: readonly PermissionsRequest[] = [
  {
    api: 'Metadata',
    about: 'all topics',
    from: 1,
    body: () => ({ topics: null, includeTopicAuthorizedOperations: true }),
  },
  {
    api: 'Metadata',
    about: 'the operations on the cluster',
    to: 10,
    body: () => ({ topics: [], includeClusterAuthorizedOperations: true, includeTopicAuthorizedOperations: true }),
  },
  {
    api: 'Metadata',
    about: 'by name',
    body: () => ({ topics: named(ALL_TOPICS), allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true }),
  },
  {
    api: 'Metadata',
    about: 'by id',
    from: 12,
    body: ({ topicId }) => ({
      topics: TOPICS.map((name) => ({ name: null, topicId: topicId(name) })),
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: true,
    }),
  },
  { api: 'DescribeTopicPartitions', about: 'all topics', body: () => ({ topics: [] }) },
  { api: 'DescribeTopicPartitions', about: 'by name', body: () => ({ topics: named(ALL_TOPICS) }) },
  { api: 'DescribeCluster', body: () => ({ includeClusterAuthorizedOperations: true }) },
  {
    api: 'ListOffsets',
    body: () => ({
      replicaId: -1,
      topics: ALL_TOPICS.map((name) => ({ name, partitions: [{ partitionIndex: 0, timestamp: -2 }] })),
    }),
  },
  {
    api: 'OffsetForLeaderEpoch',
    body: () => ({
      replicaId: -1,
      topics: ALL_TOPICS.map((topic) => {
        return { topic, partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }] };
      }),
    }),
  },
  { api: 'Fetch', about: 'as a consumer', body: (target) => fetched(target) },
  {
    api: 'Fetch',
    about: 'as a broker',
    body: (target) => fetched(target, { replicaId: 9, replicaState: { replicaId: 9, replicaEpoch: -1 } }),
  },
  ...[0, 1, 2].map((keyType) => ({
    api: 'FindCoordinator',
    about: `key type ${keyType}`,
    body: () => ({ key: 'a-key', keyType, coordinatorKeys: ['a-key', 'b-key'] }),
  })),
  { api: 'ListGroups', body: () => ({}) },
  {
    api: 'DescribeGroups',
    body: () => ({ groups: [...GROUPS, 'a-none', 'b-none'], includeAuthorizedOperations: true }),
  },
  {
    api: 'ConsumerGroupDescribe',
    body: () => ({ groupIds: [...CONSUMER_GROUPS, 'a-none', 'b-none'], includeAuthorizedOperations: true }),
  },
  ...SHARE_GROUPS.flatMap((groupId): PermissionsRequest[] => [
    {
      api: 'ShareGroupHeartbeat',
      about: groupId,
      body: () => ({
        groupId: `${groupId}-joined`,
        memberId: 'member',
        memberEpoch: 0,
        subscribedTopicNames: ['a-topic'],
      }),
      select: ({ errorCode }) => ({ errorCode }),
    },
    {
      api: 'ShareFetch',
      about: groupId,
      body: (target) => ({
        ...inShareSession(target, groupId, 0),
        maxRecords: 1,
        batchSize: 1,
        forgottenTopicsData: [],
      }),
      select: deniedPartitions,
    },
    {
      api: 'ShareAcknowledge',
      about: groupId,
      body: (target) => inShareSession(target, groupId, -1),
      select: deniedPartitions,
    },
    {
      api: 'AlterShareGroupOffsets',
      about: groupId,
      body: () => startOffsets(groupId, Object.fromEntries(ALL_TOPICS.map((name) => [name, { 0: -1 }]))),
      select: byTopicName,
    },
    {
      api: 'DeleteShareGroupOffsets',
      about: groupId,
      body: () => ({ groupId, topics: [...OLD_TOPICS, ...UNKNOWN_TOPICS].map((topicName) => ({ topicName })) }),
      select: byTopicName,
    },
  ]),
  {
    api: 'ShareGroupDescribe',
    body: () => ({ groupIds: [...SHARE_GROUPS, 'a-none', 'b-none'], includeAuthorizedOperations: true }),
    select: ({ groups }) => (groups as Body[]).map((group) => ({ ...group, groupEpoch: 0 })),
  },
  ...[null, TOPICS.map((topicName) => ({ topicName, partitions: FIRST_PARTITION }))].map((topics) => ({
    api: 'DescribeShareGroupOffsets',
    about: topics === null ? 'all topics' : 'some topics',
    body: () => ({ groups: SHARE_GROUPS.map((groupId) => ({ groupId, topics })) }),
  })),
  {
    api: 'OffsetFetch',
    about: 'some topics',
    body: (target) => ({
      groupId: GROUPS[0],
      topics: TOPICS.map((name) => ({ name, partitionIndexes: FIRST_PARTITION })),
      groups: GROUPS.map((groupId) => fetchedOffsets(groupId, target)),
    }),
  },
  {
    api: 'OffsetFetch',
    about: 'all topics',
    body: () => ({ groupId: GROUPS[0], topics: [], groups: GROUPS.map((groupId) => ({ groupId, topics: null })) }),
  },
  {
    api: 'DescribeConfigs',
    body: () => ({ resources: configResources({ configurationKeys: ['retention.ms', 'log.retention.ms'] }) }),
  },
  { api: 'ListConfigResources', body: () => ({ resourceTypes: [2, 4] }) },
  {
    api: 'DescribeProducers',
    body: () => ({ topics: ALL_TOPICS.map((name) => ({ name, partitionIndexes: FIRST_PARTITION })) }),
  },
  { api: 'DescribeTransactions', body: () => ({ transactionalIds: [...TRANSACTIONS, 'a-none', 'b-none'] }) },
  { api: 'ListTransactions', body: () => ({}) },
  { api: 'DescribeAcls', body: () => aclFilter('User:topic-read') },
  { api: 'DescribeClientQuotas', body: () => ({ components: [], strict: false }) },
  { api: 'DescribeUserScramCredentials', body: () => ({ users: [] }) },
  {
    api: 'DescribeLogDirs',
    body: () => ({ topics: TOPICS.map((topic) => ({ topic, partitions: FIRST_PARTITION })) }),
  },
  { api: 'ListPartitionReassignments', body: () => ({ timeoutMs: 1000, topics: null }) },
];

const CHANGES: readonly PermissionsRequest[] = [
  { api: 'Produce', body: (target) => produced(target, batchOf(1)) },
  { api: 'Produce', about: 'with a transactional id', body: (target) => produced(target, batchOf(1), NO_TRANSACTION) },
  {
    api: 'Produce',
    about: 'in a transaction',
    body: (target) => produced(target, TRANSACTIONAL_BATCH, NO_TRANSACTION),
  },
  ...[null, 'a-producer', 'b-producer'].map((transactionalId) => ({
    api: 'InitProducerId',
    about: String(transactionalId),
    body: () => ({ transactionalId, transactionTimeoutMs: 60_000 }),
  })),
  ...[TOPICS.slice(0, 1), TOPICS, UNKNOWN_TOPICS].map((topics) => ({
    api: 'AddPartitionsToTxn',
    about: `${topics}`,
    to: 3,
    body: () => ({
      v3AndBelowTransactionalId: NO_TRANSACTION,
      v3AndBelowProducerId: PRODUCER.producerId,
      v3AndBelowProducerEpoch: PRODUCER.producerEpoch,
      v3AndBelowTopics: topics.map((name) => ({ name, partitions: FIRST_PARTITION })),
    }),
  })),
  {
    api: 'AddPartitionsToTxn',
    about: 'as a broker',
    from: 4,
    body: () => ({
      transactions: [
        {
          ...PRODUCER,
          transactionalId: NO_TRANSACTION,
          verifyOnly: true,
          topics: TOPICS.map((name) => ({ name, partitions: FIRST_PARTITION })),
        },
      ],
    }),
  },
  ...GROUPS.map((groupId) => ({
    api: 'AddOffsetsToTxn',
    about: groupId,
    body: () => ({ ...PRODUCER, transactionalId: NO_TRANSACTION, groupId }),
  })),
  ...GROUPS.map((groupId) => ({
    api: 'TxnOffsetCommit',
    about: groupId,
    body: (target: RequestTarget) => {
      return { ...offsetsOf(groupId, ALL_TOPICS, target), ...PRODUCER, transactionalId: NO_TRANSACTION };
    },
  })),
  { api: 'EndTxn', body: () => ({ ...PRODUCER, transactionalId: NO_TRANSACTION, committed: true }) },
  {
    api: 'WriteTxnMarkers',
    body: () => ({
      markers: [
        { ...PRODUCER, transactionResult: true, topics: [{ name: 'a-unknown', partitionIndexes: FIRST_PARTITION }] },
      ],
    }),
  },
  ...SHARE_STATE_APIS.map(
    (api): PermissionsRequest => ({
      api: api.name,
      body: (target) => shareStateBody(api, 'a-stored', target.topicId(TOPICS[0]), {}),
    }),
  ),
  { api: 'OffsetCommit', body: (target) => offsetsOf(GROUPS[0], ALL_TOPICS, target) },
  ...GROUPS.flatMap((groupId): PermissionsRequest[] => {
    const member = { groupId, generationId: 1, memberId: 'unknown' };
    return [
      {
        api: 'JoinGroup',
        about: groupId,
        body: () => ({
          groupId,
          sessionTimeoutMs: 10_000,
          rebalanceTimeoutMs: 10_000,
          memberId: 'unknown',
          protocolType: 'consumer',
          protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
        }),
      },
      {
        api: 'SyncGroup',
        about: groupId,
        body: () => ({ ...member, protocolType: 'consumer', protocolName: 'range', assignments: [] }),
      },
      { api: 'Heartbeat', about: groupId, body: () => member },
      {
        api: 'LeaveGroup',
        about: groupId,
        body: () => ({ groupId, memberId: 'unknown', members: [{ memberId: 'unknown' }] }),
      },
    ];
  }),
  ...[TOPICS.slice(0, 1), TOPICS].map((subscribedTopicNames) => ({
    api: 'ConsumerGroupHeartbeat',
    about: `${subscribedTopicNames}`,
    body: () => ({
      groupId: CONSUMER_GROUPS[0],
      memberId: 'unknown',
      memberEpoch: 5,
      rebalanceTimeoutMs: 10_000,
      subscribedTopicNames,
      topicPartitions: [],
    }),
  })),
  // Without a rebalance timeout, a request that has all rights fails too, and creates no group.
  ...TOPICS.map((topic) => ({
    api: 'StreamsGroupHeartbeat',
    about: topic,
    body: () =>
      streamsJoin({ groupId: 'a-application', rebalanceTimeoutMs: -1, topology: wordCountTopology('a', topic) }),
  })),
  { api: 'StreamsGroupDescribe', body: () => ({ groupIds: ['a-none', 'b-none'], includeAuthorizedOperations: true }) },
  {
    api: 'StreamsGroupTopologyDescriptionUpdate',
    body: () => ({ groupId: 'a-none', memberId: 'a', topologyDescription: { subtopologies: [], globalStores: [] } }),
  },
  {
    api: 'CreateTopics',
    body: () => ({
      timeoutMs: 1000,
      validateOnly: true,
      topics: ['a-new', 'b-new', ...TOPICS].map((name) => {
        return { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
      }),
    }),
  },
  {
    api: 'Metadata',
    about: 'create on first use',
    body: ({ user }) => ({ topics: named([`a-${user}`, `b-${user}`]), allowAutoTopicCreation: true }),
    // Sluice waits until the topic exists.
    select: ({ topics }) =>
      (topics as Body[]).map(({ name, errorCode }) => ({ name, errorCode: errorCode === DENIED ? DENIED : ALLOWED })),
  },
  {
    api: 'CreatePartitions',
    body: () => ({
      topics: ALL_TOPICS.map((name) => ({ name, count: 3, assignments: null })),
      timeoutMs: 1000,
      validateOnly: true,
    }),
  },
  {
    api: 'AlterConfigs',
    body: () => ({ resources: configResources({ configs: [] }), validateOnly: true }),
  },
  {
    api: 'IncrementalAlterConfigs',
    body: () => ({ resources: configResources({ configs: [] }), validateOnly: true }),
  },
  {
    api: 'ElectLeaders',
    body: () => ({
      electionType: 0,
      topicPartitions: ALL_TOPICS.map((topic) => ({ topic, partitions: FIRST_PARTITION })),
      timeoutMs: 1000,
    }),
  },
  {
    api: 'AlterPartitionReassignments',
    body: () => ({
      timeoutMs: 1000,
      topics: ALL_TOPICS.map((name) => ({ name, partitions: [{ partitionIndex: 0, replicas: null }] })),
    }),
  },
  {
    api: 'CreateAcls',
    body: () => ({
      creations: [
        {
          resourceType: 2,
          resourceName: 'x',
          resourcePatternType: 3,
          principal: 'User:x',
          host: '*',
          operation: 3,
          permissionType: 3,
        },
      ],
    }),
  },
  { api: 'DeleteAcls', body: () => ({ filters: [aclFilter('User:unknown')] }) },
  {
    api: 'AlterUserScramCredentials',
    body: () => ({ deletions: [{ name: 'unknown', mechanism: 1 }], upsertions: [] }),
  },
  {
    api: 'UpdateFeatures',
    body: () => ({
      timeoutMs: 1000,
      featureUpdates: [{ feature: 'group.version', maxVersionLevel: 1, allowDowngrade: false, upgradeType: 1 }],
      validateOnly: true,
    }),
  },
  {
    api: 'AlterClientQuotas',
    body: () => ({
      entries: [
        {
          entity: [{ entityType: 'user', entityName: 'unknown' }],
          ops: [{ key: 'producer_byte_rate', value: 1000, remove: false }],
        },
      ],
      validateOnly: true,
    }),
  },
  { api: 'UnregisterBroker', body: () => ({ brokerId: 99 }) },
  { api: 'UnregisterController', body: () => ({ controllerId: 99 }) },
  {
    api: 'DescribeQuorum',
    body: () => ({ topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] }),
    select: isForbidden,
  },
  { api: 'AddRaftVoter', body: () => ({ ...OTHER_VOTER, timeoutMs: 100, listeners: [] }), select: isForbidden },
  { api: 'RemoveRaftVoter', body: () => OTHER_VOTER, select: isForbidden },
  {
    api: 'AlterReplicaLogDirs',
    body: () => ({
      dirs: [{ path: '/nowhere', topics: TOPICS.map((name) => ({ name, partitions: FIRST_PARTITION })) }],
    }),
  },
  {
    api: 'DeleteRecords',
    body: () => ({
      topics: ALL_TOPICS.map((name) => ({ name, partitions: [{ partitionIndex: 0, offset: 0 }] })),
      timeoutMs: 1000,
    }),
  },
];

/** Requests for delegation tokens, on brokers without a key for them. */
const TOKENS: readonly PermissionsRequest[] = [
  ...['a-owner', 'b-owner'].map((ownerPrincipalName) => ({
    api: 'CreateDelegationToken',
    about: ownerPrincipalName,
    from: 3,
    body: () => ({ ownerPrincipalType: 'User', ownerPrincipalName, renewers: [], maxLifetimeMs: -1 }),
  })),
  { api: 'DescribeDelegationToken', needsNoRight: true, body: () => ({ owners: null }) },
  {
    api: 'RenewDelegationToken',
    needsNoRight: true,
    body: () => ({ hmac: Buffer.from('unknown'), renewPeriodMs: 1000 }),
  },
  {
    api: 'ExpireDelegationToken',
    needsNoRight: true,
    body: () => ({ hmac: Buffer.from('unknown'), expiryTimePeriodMs: 1000 }),
  },
];

/** The first user with the right deletes the resource for all others, too. */
const DELETIONS: readonly PermissionsRequest[] = [
  {
    api: 'OffsetDelete',
    body: () => ({
      groupId: GROUPS[0],
      topics: ALL_TOPICS.map((name) => ({ name, partitions: [{ partitionIndex: 0 }] })),
    }),
  },
  { api: 'DeleteGroups', body: () => ({ groupsNames: [...OLD_GROUPS, 'a-none', 'b-none'] }) },
  {
    api: 'DeleteTopics',
    about: 'by name',
    body: () => {
      const names = [...OLD_TOPICS.slice(0, 2), ...UNKNOWN_TOPICS];
      return { topics: named(names), topicNames: names, timeoutMs: 1000 };
    },
  },
  {
    api: 'DeleteTopics',
    about: 'by id',
    from: 6,
    body: ({ topicId }) => ({
      topics: OLD_TOPICS.slice(2).map((name) => ({ name: null, topicId: topicId(name) })),
      timeoutMs: 1000,
    }),
  },
];

export const REQUESTS: readonly PermissionsRequest[] = [...READS, ...CHANGES, ...TOKENS, ...DELETIONS];
