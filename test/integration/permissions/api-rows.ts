/** The permissions that handlers of the Kafka protocol check themselves. For Kafka's APIs, they are those of Kafka 4.4. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { until } from '../../../src/common/base/until.test-support.ts';
import { METADATA_TOPIC_UUID } from '../../../src/common/base/uuid.ts';
import { DELAYED_DELIVERY_CONFIG } from '../../../src/common/config-names/queues.ts';
import { addPartitionsToTxn } from '../../../src/common/protocol/apis/add-partitions-to-txn.ts';
import { alterShareGroupOffsets } from '../../../src/common/protocol/apis/alter-share-group-offsets.ts';
import { consumerGroupDescribe } from '../../../src/common/protocol/apis/consumer-group-describe.ts';
import { consumerGroupHeartbeat } from '../../../src/common/protocol/apis/consumer-group-heartbeat.ts';
import { createDelegationToken } from '../../../src/common/protocol/apis/create-delegation-token.ts';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { deleteShareGroupOffsets } from '../../../src/common/protocol/apis/delete-share-group-offsets.ts';
import { deleteTopics } from '../../../src/common/protocol/apis/delete-topics.ts';
import { describeCluster } from '../../../src/common/protocol/apis/describe-cluster.ts';
import { describeDelegationToken } from '../../../src/common/protocol/apis/describe-delegation-token.ts';
import { describeShareGroupOffsets } from '../../../src/common/protocol/apis/describe-share-group-offsets.ts';
import { describeTopicPartitions } from '../../../src/common/protocol/apis/describe-topic-partitions.ts';
import { describeTransactions } from '../../../src/common/protocol/apis/describe-transactions.ts';
import { envelope } from '../../../src/common/protocol/apis/envelope.ts';
import { expireDelegationToken } from '../../../src/common/protocol/apis/expire-delegation-token.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { incrementalAlterConfigs } from '../../../src/common/protocol/apis/incremental-alter-configs.ts';
import { initProducerId } from '../../../src/common/protocol/apis/init-producer-id.ts';
import { listGroups } from '../../../src/common/protocol/apis/list-groups.ts';
import { listTransactions } from '../../../src/common/protocol/apis/list-transactions.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import { offsetFetch } from '../../../src/common/protocol/apis/offset-fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { renewDelegationToken } from '../../../src/common/protocol/apis/renew-delegation-token.ts';
import { shareAcknowledge } from '../../../src/common/protocol/apis/share-acknowledge.ts';
import { shareFetch } from '../../../src/common/protocol/apis/share-fetch.ts';
import { shareGroupDescribe } from '../../../src/common/protocol/apis/share-group-describe.ts';
import { sluiceAddJobs } from '../../../src/common/protocol/apis/sluice-add-jobs.ts';
import { sluiceDefineQueue } from '../../../src/common/protocol/apis/sluice-define-queue.ts';
import { sluiceDescribeQueues } from '../../../src/common/protocol/apis/sluice-describe-queues.ts';
import { sluiceExportUsers } from '../../../src/common/protocol/apis/sluice-export-users.ts';
import { sluiceQuery } from '../../../src/common/protocol/apis/sluice-query.ts';
import { streamsGroupDescribe } from '../../../src/common/protocol/apis/streams-group-describe.ts';
import { streamsGroupHeartbeat } from '../../../src/common/protocol/apis/streams-group-heartbeat.ts';
import { decodeResponseFrame } from '../../../src/common/protocol/frames.ts';
import type { Api } from '../../../src/common/protocol/schema.ts';
import { encodePrincipal, userPrincipal } from '../../../src/common/security/principal.ts';
import { ATTACHMENT_CONFIG } from '../../../src/server/config/attachment.ts';
import { MIRROR_CONFIG } from '../../../src/server/config/mirrors.ts';
import { batchOf, fetchBody, produceBody, produceTo } from '../../harness/protocol/partition-io.ts';
import type { Body, TestConnection } from '../../harness/protocol/test-connection.ts';
import {
  addPartition,
  consumerJoin,
  created,
  errorsIn,
  setShareOffset,
  streamsJoin,
  withoutTopic,
  withTopic,
} from './resources.ts';
import type { Expectations, Outcome, Row } from './row.ts';
import { authenticate, LONG_MS, type SecuredBroker } from './secured-broker.ts';

const QUEUE_COUNTS = { partitions: [{ groupId: 'emails', topic: 'emails', partition: 0 }], timeoutMs: 10_000 };

/** A denial must not reveal whether the topic exists. */
const OF_MISSING_TOPIC = {
  title: 'of a missing topic',
  needs: ['describe topic missing'],
  allowedWith: 'UNKNOWN_TOPIC_OR_PARTITION',
} as const;

export const API_ROWS: readonly Row[] = [
  // Records
  row(produce, 9, () => produceBody({ topic: 'scratch' }, batchOf(['new'])), { needs: ['write topic scratch'] }),
  row(produce, 13, (broker) => produceBody({ topicId: broker.topicId('scratch') }, batchOf(['new'])), {
    title: 'by topic ID',
    needs: ['write topic scratch'],
  }),
  row(produce, 11, transactionalProduce, {
    title: 'in a transaction',
    needs: ['write transactionalId payments', 'write topic ledger'],
  }),
  row(fetch, 12, () => fetchBody({ topic: 'idle' }, 0, { isPeek: true }), {
    title: 'that peeks into an unopened log',
    needs: ['read topic idle'],
    reveals: /secret-record/,
    prepare: async ({ services }) => assert.ok(services.replicas.findUnopened('idle', 0), 'the log is open'),
  }),
  row(fetch, 12, () => fetchBody({ topic: 'orders' }, 0), { needs: ['read topic orders'], reveals: /secret-record/ }),
  row(fetch, 13, (broker) => fetchBody({ topicId: broker.topicId('orders') }, 0), {
    title: 'by topic ID',
    needs: ['read topic orders'],
    reveals: /secret-record/,
  }),
  row(fetch, 12, () => fetchBody({ topic: 'orders' }, 0, { replicaId: 7 }), {
    title: 'as a follower',
    needs: ['clusterAction cluster'],
    deniedWith: 'TOPIC_AUTHORIZATION_FAILED',
    allowedWith: 'NOT_LEADER_OR_FOLLOWER',
  }),
  row(fetch, 13, () => fetchBody({ topicId: METADATA_TOPIC_UUID }, 0, { replicaId: 7 }), {
    title: 'of the metadata log',
    isForController: true,
    needs: ['clusterAction cluster'],
  }),

  // Topics and the cluster
  row(
    sluiceQuery,
    10,
    { wantsProblems: true },
    {
      title: 'for rejected records',
      needs: ['describe cluster'],
      filters: ['describe topic secret-risk'],
      reveals: /secret-risk/,
      prepare: ({ admin }) => produceTo(admin, { topic: 'secret-risk' }, batchOf(['x'.repeat(2 ** 21)])),
    },
  ),
  row(metadata, 12, { topics: [{ name: 'orders' }] }, { needs: ['describe topic orders'], reveals: /leaderId/ }),
  row(metadata, 12, (broker) => ({ topics: [{ name: null, topicId: broker.topicId('orders') }] }), {
    title: 'by topic ID',
    needs: ['describe topic orders'],
    reveals: /orders/,
  }),
  row(
    metadata,
    12,
    { topics: null },
    { title: 'of all topics', filters: ['describe topic orders'], reveals: /orders/ },
  ),
  row(
    metadata,
    12,
    { topics: [{ name: 'new' }], allowAutoTopicCreation: true },
    {
      title: 'that creates a topic',
      needs: ['create topic new | create cluster', 'describe topic new'],
      prepare: withoutTopic('new'),
    },
  ),
  row(
    metadata,
    10,
    { topics: [], includeClusterAuthorizedOperations: true },
    {
      title: 'with the authorized operations',
      filters: ['describe cluster'],
      reveals: /"clusterAuthorizedOperations":[1-9]/,
    },
  ),
  row(
    describeTopicPartitions,
    0,
    { topics: [{ name: 'orders' }] },
    { needs: ['describe topic orders'], reveals: /leaderId/ },
  ),
  row(metadata, 12, { topics: [{ name: 'missing' }], allowAutoTopicCreation: false }, OF_MISSING_TOPIC),
  row(describeTopicPartitions, 0, { topics: [{ name: 'missing' }] }, OF_MISSING_TOPIC),
  row(
    describeTopicPartitions,
    0,
    { topics: [] },
    { title: 'of all topics', filters: ['describe topic orders'], reveals: /orders/ },
  ),
  row(createTopics, 7, newTopic(), {
    given: ['describeConfigs topic new'],
    needs: ['create topic new | create cluster'],
    prepare: withoutTopic('new'),
  }),
  row(
    createTopics,
    7,
    { ...newTopic(), validateOnly: true },
    {
      title: 'with the configs in the response',
      given: ['create topic new'],
      needs: ['describeConfigs topic new'],
      reveals: /retention\.ms/,
      prepare: withoutTopic('new'),
    },
  ),
  ...[ATTACHMENT_CONFIG, MIRROR_CONFIG].map((name) =>
    row(
      createTopics,
      7,
      { ...newTopic([{ name, value: '{' }]), validateOnly: true },
      {
        title: `with ${name}`,
        given: ['create topic new', 'describeConfigs topic new'],
        needs: ['alter cluster'],
        allowedWith: 'INVALID_CONFIG',
        prepare: withoutTopic('new'),
      },
    ),
  ),
  row(
    deleteTopics,
    5,
    { topicNames: ['old'], timeoutMs: 30_000 },
    {
      needs: ['delete topic old | delete cluster'],
      prepare: withTopic('old'),
    },
  ),
  row(deleteTopics, 6, (broker) => ({ topics: [{ name: null, topicId: broker.topicId('old') }], timeoutMs: 30_000 }), {
    title: 'by topic ID',
    needs: ['all topic old | delete cluster'],
    reveals: /"old"/,
    prepare: withTopic('old'),
  }),
  row(
    deleteTopics,
    5,
    { topicNames: ['missing'], timeoutMs: 30_000 },
    {
      title: 'of a missing topic',
      needs: ['describe topic missing | delete cluster'],
      allowedWith: 'UNKNOWN_TOPIC_OR_PARTITION',
    },
  ),
  row(
    describeCluster,
    1,
    { endpointType: 2 },
    {
      isForController: true,
      needs: ['alter cluster | clusterAction cluster'],
      reveals: /"clusterId":"[^"]/,
    },
  ),
  row(incrementalAlterConfigs, 1, configChange(8, 'root', 'DEBUG'), {
    title: 'of a log level',
    needs: ['alterConfigs cluster'],
  }),
  row(incrementalAlterConfigs, 1, configChange(4, 'log.dirs', '/nowhere'), {
    title: 'that the broker validates before the controller',
    needs: ['alterConfigs cluster'],
    allowedWith: 'INVALID_REQUEST',
  }),
  {
    endpoint: envelope.name,
    title: 'is authorized for both the sender and the forwarded principal',
    needs: ['clusterAction cluster', 'create topic new | create cluster'],
    given: ['describeConfigs topic new'],
    prepare: withoutTopic('new'),
    send: forwardTopicCreation,
  },

  // Coordinators and transactions
  row(
    findCoordinator,
    3,
    { keyType: 0, key: 'billing' },
    { title: 'of a group', needs: ['describe group billing'], reveals: /127\.0\.0\.1/ },
  ),
  row(
    findCoordinator,
    6,
    { keyType: 1, coordinatorKeys: ['payments'] },
    {
      title: 'of a transaction',
      needs: ['describe transactionalId payments'],
      reveals: /127\.0\.0\.1/,
    },
  ),
  row(findCoordinator, 6, (broker) => ({ keyType: 2, coordinatorKeys: [`sharing:${broker.topicId('orders')}:0`] }), {
    title: 'of a share partition',
    needs: ['clusterAction cluster'],
    reveals: /127\.0\.0\.1/,
  }),
  row(initProducerId, 4, { transactionalId: null }, { needs: ['idempotentWrite cluster | write topic *'] }),
  row(
    initProducerId,
    4,
    { transactionalId: 'refunds', transactionTimeoutMs: LONG_MS },
    {
      title: 'with a transactional ID',
      needs: ['write transactionalId refunds'],
    },
  ),
  row(addPartitionsToTxn, 3, () => addPartition('secret-topic'), {
    needs: ['write transactionalId payments', 'write topic secret-topic'],
  }),
  row(
    addPartitionsToTxn,
    4,
    () => ({
      transactions: [
        { transactionalId: 'payments', ...created.producer, topics: [{ name: 'plain', partitions: [0] }] },
      ],
    }),
    { title: 'from a broker', needs: ['clusterAction cluster'] },
  ),
  row(
    describeTransactions,
    0,
    { transactionalIds: ['payments'] },
    {
      needs: ['describe transactionalId payments'],
      filters: ['describe topic ledger'],
      reveals: /ledger/,
    },
  ),
  row(listTransactions, 1, {}, { filters: ['describe transactionalId payments'], reveals: /payments/ }),

  // Groups
  row(listGroups, 5, {}, { filters: ['describe group billing | describe cluster'], reveals: /billing/ }),
  row(
    offsetFetch,
    7,
    { groupId: 'billing', topics: [{ name: 'orders', partitionIndexes: [0] }] },
    {
      needs: ['describe group billing', 'describe topic orders'],
      reveals: /secret-offset/,
    },
  ),
  row(
    offsetFetch,
    10,
    (broker) => ({
      groups: [{ groupId: 'billing', topics: [{ topicId: broker.topicId('orders'), partitionIndexes: [0] }] }],
    }),
    { title: 'by topic ID', needs: ['describe group billing', 'describe topic orders'], reveals: /secret-offset/ },
  ),
  row(
    offsetFetch,
    8,
    { groups: [{ groupId: 'billing', topics: null }] },
    {
      title: 'of all topics',
      needs: ['describe group billing'],
      filters: ['describe topic orders'],
      reveals: /orders|secret-offset/,
    },
  ),
  ...(
    [
      [consumerGroupDescribe, 1, 'consuming'],
      [shareGroupDescribe, 1, 'sharing'],
      [streamsGroupDescribe, 0, 'streaming'],
    ] as const
  ).map(([api, version, group]) =>
    row(
      api,
      version,
      { groupIds: [group] },
      {
        needs: [`describe group ${group}`, 'describe topic orders'],
        reveals: /secret-member|orders/,
      },
    ),
  ),
  {
    endpoint: consumerGroupHeartbeat.name,
    title: 'with a regular expression',
    given: ['read group *', 'describe topic plain'],
    filters: ['describe topic orders'],
    reveals: /orders/,
    hasEffect: true,
    send: subscribeByPattern,
  },
  row(streamsGroupHeartbeat, 0, streamsJoin('joining'), { needs: ['read group joining', 'describe topic orders'] }),
  row(streamsGroupHeartbeat, 0, () => streamsJoin(randomUUID(), [`changelog-${randomUUID()}`]), {
    title: 'that creates internal topics',
    given: ['read group *', 'describe topic *'],
    filters: ['create topic * | create cluster'],
    reveals: /^(?!.*may not create).*changelog/,
    hasEffect: true,
  }),

  // Share groups
  row(shareFetch, 2, (broker) => ({ ...shareRequest(broker, 0), maxRecords: 1, batchSize: 1 }), {
    needs: ['read group sharing', 'read topic orders'],
  }),
  {
    endpoint: shareAcknowledge.name,
    needs: ['read group sharing', 'read topic orders'],
    allowedWith: 'INVALID_RECORD_STATE',
    send: acknowledge,
  },
  row(
    describeShareGroupOffsets,
    1,
    { groups: [{ groupId: 'resting', topics: [{ topicName: 'orders', partitions: [0] }] }] },
    {
      needs: ['describe group resting', 'describe topic orders'],
      reveals: /"startOffset":0/,
    },
  ),
  row(
    describeShareGroupOffsets,
    1,
    { groups: [{ groupId: 'resting', topics: null }] },
    {
      title: 'of all topics',
      needs: ['describe group resting'],
      filters: ['describe topic orders'],
      reveals: /orders/,
    },
  ),
  row(
    alterShareGroupOffsets,
    0,
    { groupId: 'reset', topics: [{ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset: 1 }] }] },
    {
      needs: ['read group reset', 'read topic orders'],
      prepare: (broker) => setShareOffset(broker, 'reset'),
    },
  ),
  row(
    deleteShareGroupOffsets,
    0,
    { groupId: 'reset', topics: [{ topicName: 'orders' }] },
    {
      needs: ['delete group reset', 'read topic orders'],
      prepare: (broker) => setShareOffset(broker, 'reset'),
    },
  ),

  // Queues
  row(
    sluiceAddJobs,
    0,
    () => ({ topic: 'emails', partitionCount: 1, timeoutMs: 30_000, records: batchOf(['"new"']) }),
    {
      needs: ['write topic emails'],
    },
  ),
  row(
    sluiceDescribeQueues,
    0,
    { groupId: 'resting' },
    {
      title: 'of a group',
      needs: ['describe group resting'],
      filters: ['describe topic orders'],
      reveals: /orders/,
    },
  ),
  row(sluiceDescribeQueues, 0, QUEUE_COUNTS, {
    needs: ['describe group emails', 'describe topic emails'],
    reveals: /waiting/,
  }),
  row(
    sluiceDescribeQueues,
    0,
    { ...QUEUE_COUNTS, isFromBroker: true },
    { title: 'from a broker', needs: ['clusterAction cluster'], reveals: /waiting/ },
  ),
  row(
    sluiceDescribeQueues,
    0,
    { ...QUEUE_COUNTS, wantsFailures: true },
    {
      title: 'with the reasons of failures',
      given: ['describe group emails'],
      filters: ['read topic emails'],
      reveals: /secret-reason/,
    },
  ),
  row(
    sluiceDefineQueue,
    0,
    { topic: 'emails', groupId: 'emails', validateOnly: true },
    {
      needs: ['describe topic emails', 'describe group emails'],
      reveals: /"isCurrent":true/,
    },
  ),
  row(
    sluiceDefineQueue,
    0,
    { topic: 'new', creates: true },
    {
      title: 'that creates the topic',
      needs: ['create topic new | create cluster', 'describe topic new'],
      prepare: withoutTopic('new'),
    },
  ),
  row(
    sluiceDefineQueue,
    0,
    { topic: 'adopted', adopts: true },
    {
      title: 'that adopts a plain topic',
      given: ['describe topic adopted'],
      filters: ['alterConfigs topic adopted'],
      reveals: /"whyNot":null/,
      prepare: withTopic('adopted'),
    },
  ),
  row(
    sluiceDefineQueue,
    0,
    { topic: 'earlier', groupId: 'earlier', creates: true },
    {
      title: 'that upgrades the queue of an earlier release',
      filters: ['read topic earlier', 'read group earlier'],
      reveals: /"whyNot":null/,
      prepare: withEarlierQueue,
    },
  ),
  row(
    sluiceDefineQueue,
    0,
    { topic: 'emails', topicConfigs: [{ name: 'sluice.queue.max.jobs', value: '1000' }] },
    {
      title: 'that changes the topic',
      needs: ['alterConfigs topic emails', 'describe topic emails'],
    },
  ),
  row(sluiceDefineQueue, 0, groupConfig('tuned', 'share.delivery.count.limit', '7'), {
    title: 'that changes the group',
    given: ['describe topic emails', 'describe group tuned'],
    needs: ['alterConfigs group tuned'],
  }),
  row(sluiceDefineQueue, 0, () => groupConfig(randomUUID(), 'share.auto.offset.reset', 'earliest'), {
    title: 'that sets a default for the group',
    given: ['describe topic emails', 'describe group *', 'read topic emails'],
    needs: ['read group * | alterConfigs group *'],
  }),
  row(
    sluiceDefineQueue,
    0,
    { topic: 'emails', topicConfigs: [{ name: DELAYED_DELIVERY_CONFIG, value: 'true' }] },
    {
      title: 'from a partition leader',
      needs: ['clusterAction cluster'],
      deniedWith: 'INVALID_REQUEST',
    },
  ),

  // Credentials
  row(
    createDelegationToken,
    3,
    { ownerPrincipalType: 'User', ownerPrincipalName: 'dave', maxLifetimeMs: -1 },
    {
      needs: ['createTokens user User:dave'],
      deniedWith: 'DELEGATION_TOKEN_AUTHORIZATION_FAILED',
    },
  ),
  row(
    describeDelegationToken,
    3,
    { owners: null },
    {
      filters: ['describeTokens user User:carol | describe delegationToken *'],
      reveals: /carol/,
    },
  ),
];

/** No ACL permits these requests. */
export const FORBIDDEN_ROWS: readonly Row[] = [
  row(sluiceExportUsers, 0, {}, { deniedWith: 'CLUSTER_AUTHORIZATION_FAILED', reveals: /secret-user/ }),
  ...[renewDelegationToken, expireDelegationToken].map((api) =>
    row(api, 2, () => ({ hmac: Buffer.from(created.hmac, 'base64') }), {
      title: "with another user's token",
      deniedWith: 'DELEGATION_TOKEN_OWNER_MISMATCH',
    }),
  ),
  ...['__consumer_offsets', '__transaction_state', '__share_group_state'].map((topic) =>
    row(addPartitionsToTxn, 3, () => addPartition(topic), {
      title: `for ${topic}`,
      deniedWith: 'TOPIC_AUTHORIZATION_FAILED',
    }),
  ),
];

function row(
  api: Api,
  version: number,
  body: Body | ((broker: SecuredBroker) => Body),
  { isForController, ...expectations }: Expectations & { readonly isForController?: true },
): Row {
  const send = (broker: SecuredBroker) =>
    asAlice(isForController ? broker.controllerPort : broker.node.port, async (connection) => {
      // The broker's fast path, which has its own checks, skips the first request of a connection.
      if (!isForController) await connection.request(metadata, 12, { topics: [] });
      const response = await connection.request(api, version, typeof body === 'function' ? body(broker) : body);
      return outcomeOf(api, version, response);
    });
  return { endpoint: api.name, ...expectations, send };
}

async function asAlice(port: number, use: (connection: TestConnection) => Promise<Outcome>): Promise<Outcome> {
  const connection = await authenticate(port, 'alice');
  return use(connection).finally(() => connection.close());
}

function outcomeOf(api: Api, version: number, response: Body): Outcome {
  const text = JSON.stringify(response, (_, value) =>
    value?.type === 'Buffer'
      ? Buffer.from(value.data).toString('latin1')
      : typeof value === 'bigint'
        ? `${value}`
        : value,
  );
  return { errors: errorsIn(api, version, response), text };
}

function transactionalProduce(): Body {
  const records = batchOf(['new'], { ...created.producer, baseSequence: 0, transactional: true });
  return { ...produceBody({ topic: 'ledger' }, records), transactionalId: 'payments' };
}

function newTopic(configs: readonly Body[] = []): Body {
  return { topics: [{ name: 'new', numPartitions: 1, replicationFactor: 1, configs }], timeoutMs: 30_000 };
}

function configChange(resourceType: number, name: string, value: string): Body {
  const configs = [{ name, configOperation: 0, value }];
  return { resources: [{ resourceType, resourceName: '1', configs }], validateOnly: true };
}

function groupConfig(groupId: string, name: string, value: string): Body {
  return { topic: 'emails', groupId, groupConfigs: [{ name, value }] };
}

async function withEarlierQueue(broker: SecuredBroker): Promise<void> {
  await withTopic('earlier')(broker);
  await broker.client.admin().alterConfigs([
    { type: 'topic', name: 'earlier', set: { [DELAYED_DELIVERY_CONFIG]: 'true' } },
    { type: 'group', name: 'earlier', set: { 'sluice.share.retry.backoff.ms': '1000' } },
  ]);
}

function shareRequest(broker: SecuredBroker, shareSessionEpoch: number, acknowledgementBatches: Body[] = []): Body {
  const topics = [{ topicId: broker.topicId('orders'), partitions: [{ partitionIndex: 0, acknowledgementBatches }] }];
  return { groupId: 'sharing', memberId: 'alice', shareSessionEpoch, topics };
}

/** Acknowledges a record that the member has not acquired, in a new share session. */
function acknowledge(broker: SecuredBroker): Promise<Outcome> {
  return asAlice(broker.node.port, async (connection) => {
    await connection.request(shareFetch, 2, { ...shareRequest(broker, 0), topics: [], maxRecords: 1, batchSize: 1 });
    const body = shareRequest(broker, 1, [{ firstOffset: 100, lastOffset: 100, acknowledgeTypes: [1] }]);
    return outcomeOf(shareAcknowledge, 2, await connection.request(shareAcknowledge, 2, body));
  });
}

/** The outcome lists the assigned topics. The user may always describe `plain`, so there is an assignment to wait for. */
function subscribeByPattern(broker: SecuredBroker): Promise<Outcome> {
  return asAlice(broker.node.port, async (connection) => {
    const body = { ...consumerJoin(randomUUID()), subscribedTopicRegex: 'orders|plain' };
    let response: Body = { memberEpoch: 0 };
    await until(async () => {
      response = await connection.request(consumerGroupHeartbeat, 1, { ...body, memberEpoch: response['memberEpoch'] });
      return JSON.stringify(response).includes(broker.topicId('plain'));
    });
    const { errors, text } = outcomeOf(consumerGroupHeartbeat, 1, response);
    return { errors, text: text.replace(broker.topicId('orders'), 'orders') };
  });
}

function forwardTopicCreation(broker: SecuredBroker): Promise<Outcome> {
  return asAlice(broker.controllerPort, async (connection) => {
    const response = await connection.request(envelope, 0, {
      requestData: connection.encode(createTopics, 7, newTopic()).subarray(4),
      requestPrincipal: encodePrincipal(userPrincipal('alice')),
      clientHostAddress: Buffer.from([127, 0, 0, 1]),
    });
    const frame = response['responseData'] as Buffer | null;
    if (frame === null) return outcomeOf(envelope, 0, response);
    return outcomeOf(createTopics, 7, decodeResponseFrame(createTopics, 7, frame).body as Body);
  });
}
