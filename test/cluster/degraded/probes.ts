/** What clients do around every state. All probes run at the same time, each with a topic and a group of its own. */
import { consumerGroupDescribe } from '../../../src/common/protocol/apis/consumer-group-describe.ts';
import { consumerGroupHeartbeat } from '../../../src/common/protocol/apis/consumer-group-heartbeat.ts';
import { deleteGroups } from '../../../src/common/protocol/apis/delete-groups.ts';
import { deleteRecords } from '../../../src/common/protocol/apis/delete-records.ts';
import { describeConfigs } from '../../../src/common/protocol/apis/describe-configs.ts';
import { describeGroups } from '../../../src/common/protocol/apis/describe-groups.ts';
import { describeShareGroupOffsets } from '../../../src/common/protocol/apis/describe-share-group-offsets.ts';
import { describeTransactions } from '../../../src/common/protocol/apis/describe-transactions.ts';
import { endTxn } from '../../../src/common/protocol/apis/end-txn.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { initProducerId } from '../../../src/common/protocol/apis/init-producer-id.ts';
import { joinGroup } from '../../../src/common/protocol/apis/join-group.ts';
import { listGroups } from '../../../src/common/protocol/apis/list-groups.ts';
import { listPartitionReassignments } from '../../../src/common/protocol/apis/list-partition-reassignments.ts';
import { shareAcknowledge } from '../../../src/common/protocol/apis/share-acknowledge.ts';
import { shareFetch } from '../../../src/common/protocol/apis/share-fetch.ts';
import { shareGroupDescribe } from '../../../src/common/protocol/apis/share-group-describe.ts';
import { shareGroupHeartbeat } from '../../../src/common/protocol/apis/share-group-heartbeat.ts';
import { syncGroup } from '../../../src/common/protocol/apis/sync-group.ts';
import { txnOffsetCommit } from '../../../src/common/protocol/apis/txn-offset-commit.ts';
import { EXPIRY_MS, errorsIn, type Observer, request, TIMEOUT_MS as timeoutMs } from './observer.ts';
import {
  commit,
  committed,
  configure,
  create,
  describe,
  OFFSETS,
  offsetAt,
  RESOURCE,
  read,
  remove,
  TIMESTAMP,
  TRANSACTIONS,
  write,
} from './requests.ts';

export interface Steps {
  /** Runs right before the state begins, and starts what expires during it. */
  startTimer?(): Promise<unknown>;
  during(): Promise<unknown>;
  after(): Promise<unknown>;
}

/** Prepares a probe in a healthy cluster. The topic `name` exists, and has one record. */
export type Probe = (client: Observer, name: string, replicas: readonly number[]) => Promise<Steps>;

const LONG_TRANSACTION_MS = 600_000;
const ACCEPT = 1;
const succeeded = (response: unknown) => errorsIn(response).length === 0;
const inBothPhases = (step: () => Promise<unknown>): Steps => ({ during: step, after: step });

export const PROBES: Readonly<Record<string, Probe>> = {
  'acks-0': producing(0),
  'acks-1': producing(1),
  'acks-all': producing(-1),

  async idempotent(client, name) {
    const batch = write(name, 'once', -1, await startProducer(client, null));
    return inBothPhases(() => client.observe('produce the same idempotent batch', batch));
  },

  async reading(client, name) {
    const resources = [{ resourceType: RESOURCE.topic, resourceName: name, configurationKeys: ['retention.ms'] }];
    const topics = [{ name, partitionIndexes: [0] }];
    return inBothPhases(() =>
      Promise.all([
        client.observe('fetch', read(name)),
        client.phase === 'during' && client.observe('fetch at the end', read(name, 1, timeoutMs)),
        client.observe('latest offset', offsetAt(name, TIMESTAMP.latest)),
        client.observe('earliest offset', offsetAt(name, TIMESTAMP.earliest)),
        client.observe('metadata', describe([name]), {
          select: ({ topics, brokers }) => ({
            topics,
            brokers: brokers
              .map(({ nodeId }) => nodeId)
              .sort()
              .join(),
          }),
        }),
        client.observe('find the coordinator', request(findCoordinator, 4, { coordinatorKeys: [name] })),
        client.observe('describe configs', request(describeConfigs, 4, { resources })),
        client.observe('list reassignments', request(listPartitionReassignments, 0, { timeoutMs, topics })),
      ]),
    );
  },

  async administering(client, name) {
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset: 1 }] }];
    return inBothPhases(() =>
      Promise.all([
        client.observe('alter configs', configure('topic', name, 'retention.ms', '86400000')),
        client.observe('delete records', request(deleteRecords, 2, { timeoutMs, topics }, name)),
      ]),
    );
  },

  async recreated(client, name, replicas) {
    await client.require(commit(name, 1));
    return {
      async during() {
        if ((await client.observe('delete a topic', remove(name))) === undefined) return;
        await client.observe('create the topic again', create(name, replicas), {
          select: ({ topics }) => ({ errorCode: topics[0]!.errorCode }),
        });
      },
      async after() {
        // A deletion without a response may have happened or not.
        if (!('during: create the topic again' in client.observations)) {
          await client.send(remove(name));
          await client.require(create(name, replicas));
        }
        await client.observe('produce to the recreated topic', write(name, 'new'));
        await client.observe('offsets of the recreated topic', committed(name), {
          until: ({ groups }) => groups[0]!.topics[0]?.partitions[0]?.committedOffset === -1,
        });
      },
    };
  },

  async committing(client, name) {
    await client.require(commit(name, 1));
    return inBothPhases(async () => {
      await client.observe('commit offsets', commit(name, client.phase === 'during' ? 2 : 3));
      await Promise.all([
        client.observe('fetch offsets', committed(name)),
        client.observe('fetch offsets that need not be stable', committed(name, false)),
        client.observe('describe a group', request(describeGroups, 5, { groups: [name] }, OFFSETS)),
        client.observe('list groups', request(listGroups, 5, {}, OFFSETS), {
          select: (response) => ({ ...response, groups: response.groups.filter(({ groupId }) => groupId === name) }),
        }),
      ]);
    });
  },

  async 'deleted-group'(client, name) {
    await client.require(commit(name, 1));
    const deletion = request(deleteGroups, 2, { groupsNames: [name] }, OFFSETS);
    return {
      during: () => client.observe('delete a group', deletion),
      // A deletion that timed out may have happened or not.
      after: () => client.send(deletion).then(() => client.observe('offsets of the deleted group', committed(name))),
    };
  },

  async joining(client, name) {
    return inBothPhases(() => {
      const groupId = `${name}-${client.phase}`;
      return Promise.all([
        client.observe('join a consumer group', joinConsumers(`${groupId}-consumer`, name)),
        client.observe('join a share group', joinQueue(`${groupId}-share`, name)),
        client
          .observe('join a classic group', joinClassic(groupId))
          .then((member) => member && client.observe('sync a classic group', syncClassic(groupId, member))),
      ]);
    });
  },

  async dying(client, name) {
    const [classic, consumer, share] = [`${name}-classic`, `${name}-consumer`, `${name}-share`];
    type Described = { groups: { errorCode: number; members: unknown[] }[] };
    const options = {
      until: (response: Described) => succeeded(response) && response.groups[0]!.members.length === 0,
      select: ({ groups: [group] }: Described) => ({ errorCode: group!.errorCode, members: group!.members.length }),
    };
    // Groups without offsets may be deleted as soon as they are empty.
    const sent = commit(name, 1);
    for (const groupId of [classic, consumer]) await client.require({ ...sent, body: { ...sent.body, groupId } });
    // The first member causes a write to the share state after its response. If a replica died during that write, it would
    // stay uncommitted, and Sluice's reads for the new sessions of other probes would wait for it.
    await client.require(joinQueue(share, name), isAssigned);
    return {
      startTimer: () =>
        Promise.all([
          client.require(joinClassic(classic)).then((member) => client.require(syncClassic(classic, member))),
          client.require(joinConsumers(consumer, name)),
          client.require(joinQueue(share, name)),
        ]),
      ...inBothPhases(() =>
        Promise.all([
          client.observe<Described>(
            'a dead classic member',
            request(describeGroups, 5, { groups: [classic] }, OFFSETS),
            options,
          ),
          client.observe<Described>(
            'a dead consumer',
            request(consumerGroupDescribe, 1, { groupIds: [consumer] }, OFFSETS),
            options,
          ),
          client.observe<Described>(
            'a dead share member',
            request(shareGroupDescribe, 1, { groupIds: [share] }, OFFSETS),
            options,
          ),
        ]),
      ),
    };
  },

  async 'new-transaction'(client, name) {
    const batch = write(name, 'open', -1, await startProducer(client, name));
    return inBothPhases(() =>
      Promise.all([
        client.observe('start a producer', initProducer(`${name}-${client.phase}`, timeoutMs)),
        client.observe('begin a transaction', batch),
      ]),
    );
  },

  async 'ended-transaction'(client, name) {
    const producer = await startProducer(client, name);
    await client.require(write(name, 'committed', -1, producer));
    const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }];
    await client.require(request(txnOffsetCommit, 5, { ...producer, groupId: name, topics }, OFFSETS));
    return inBothPhases(async () => {
      await client.observe('commit a transaction', request(endTxn, 5, { ...producer, committed: true }, TRANSACTIONS));
      await Promise.all([
        observeRecords(client, 'records of the committed transaction', name),
        client.observe('offsets of the committed transaction', committed(name), { until: succeeded }),
      ]);
    });
  },

  async 'expired-transaction'(client, name) {
    const producer = await startProducer(client, name, EXPIRY_MS);
    return {
      startTimer: () => client.require(write(name, 'aborted', -1, producer)),
      ...inBothPhases(() =>
        Promise.all([
          observeRecords(client, 'records of the expired transaction', name),
          client.observe(
            'an expired transaction',
            request(describeTransactions, 0, { transactionalIds: [name] }, TRANSACTIONS),
            {
              until: ({ transactionStates }) => transactionStates[0]!.transactionState === 'CompleteAbort',
            },
          ),
        ]),
      ),
    };
  },

  async 'accepted-record'(client, name) {
    const queue = await startQueue(client, name);
    return {
      async during() {
        const fetched = await client.observe('acquire a record', queue.acquire('worker'), { until: hasAcquired });
        if (fetched && hasAcquired(fetched))
          await client.observe('accept a record', queue.accept('worker', 1), { until: () => true });
      },
      after: () => client.observe('offsets of a share group', queue.offsets),
    };
  },

  async 'expired-lock'(client, name) {
    const queue = await startQueue(client, name);
    return {
      startTimer: () => client.require(queue.acquire('dead'), hasAcquired),
      during: () => client.observe('a record whose lock expires', queue.acquire('second'), { until: hasAcquired }),
      // How often it was delivered by now depends on when the leader moved back.
      after: () =>
        client.observe('a record whose lock expires', queue.acquire('third'), {
          until: hasAcquired,
          select: hasAcquired,
        }),
    };
  },
};

function producing(acks: number): Probe {
  return async (client, name) =>
    inBothPhases(async () => {
      const sent = write(name, client.phase, acks);
      const isWritten = await (acks === 0 ? client.send(sent) : client.observe(`produce with acks ${acks}`, sent));
      await client.observe(`records with acks ${acks}`, read(name), {
        until: ({ responses }) => !isWritten || responses[0]!.partitions[0]!.records?.includes(client.phase) === true,
      });
    });
}

/** Waits for the marker that follows the first record and that of a transaction. */
function observeRecords(client: Observer, title: string, name: string) {
  return client.observe(title, read(name), {
    until: ({ responses }) => responses[0]!.partitions[0]!.lastStableOffset >= 3,
  });
}

function initProducer(transactionalId: string | null, transactionTimeoutMs: number) {
  return request(initProducerId, 5, { transactionalId, transactionTimeoutMs }, TRANSACTIONS);
}

async function startProducer<Id extends string | null>(
  client: Observer,
  transactionalId: Id,
  expiryMs = LONG_TRANSACTION_MS,
) {
  const { producerId, producerEpoch } = await client.require(initProducer(transactionalId, expiryMs));
  return { transactionalId, producerId: Number(producerId), producerEpoch };
}

function joinClassic(groupId: string) {
  const protocols = [{ name: 'plain', metadata: Buffer.alloc(0) }];
  const timeouts = { sessionTimeoutMs: EXPIRY_MS, rebalanceTimeoutMs: EXPIRY_MS };
  return request(joinGroup, 3, { groupId, ...timeouts, memberId: '', protocolType: 'probe', protocols }, OFFSETS);
}

function syncClassic(groupId: string, { memberId, generationId }: { memberId: string; generationId: number }) {
  const assignments = [{ memberId, assignment: Buffer.from('all') }];
  return request(syncGroup, 3, { groupId, memberId, generationId, assignments }, OFFSETS);
}

function joinConsumers(groupId: string, topic: string) {
  const member = { groupId, memberId: 'member', memberEpoch: 0, subscribedTopicNames: [topic] };
  return request(consumerGroupHeartbeat, 1, { ...member, rebalanceTimeoutMs: EXPIRY_MS, topicPartitions: [] }, OFFSETS);
}

function joinQueue(groupId: string, topic: string) {
  return request(
    shareGroupHeartbeat,
    1,
    { groupId, memberId: 'member', memberEpoch: 0, subscribedTopicNames: [topic] },
    OFFSETS,
  );
}

function isAssigned({ assignment }: { assignment: { topicPartitions: unknown[] } | null }): boolean {
  return assignment?.topicPartitions.length === 1;
}

function hasAcquired({ responses }: { responses: { partitions: { acquiredRecords: unknown[] }[] }[] }): boolean {
  return (responses[0]?.partitions[0]?.acquiredRecords.length ?? 0) > 0;
}

/** A share group that has accepted the first record of its topic, while a second one waits. */
async function startQueue(client: Observer, groupId: string) {
  const topicId = client.topicIds.get(groupId)!;
  const queue = {
    offsets: request(
      describeShareGroupOffsets,
      0,
      { groups: [{ groupId, topics: [{ topicName: groupId, partitions: [0] }] }] },
      OFFSETS,
    ),
    acquire(memberId: string) {
      const limits = { maxWaitMs: 200, minBytes: 1, maxBytes: 2 ** 20, maxRecords: 1, batchSize: 1 };
      const topics = [
        { topicId, partitions: [{ partitionIndex: 0, partitionMaxBytes: 0, acknowledgementBatches: [] }] },
      ];
      return request(shareFetch, 1, { groupId, memberId, shareSessionEpoch: 0, ...limits, topics }, groupId);
    },
    accept(memberId: string, offset: number) {
      const acknowledgementBatches = [{ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [ACCEPT] }];
      const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }];
      return request(shareAcknowledge, 1, { groupId, memberId, shareSessionEpoch: 1, topics }, groupId);
    },
  };
  await client.require(configure('group', groupId, 'share.auto.offset.reset', 'earliest'));
  await client.require(joinQueue(groupId, groupId), isAssigned);
  await client.require(queue.acquire('first'), hasAcquired);
  await client.require(queue.accept('first', 0));
  await client.require(write(groupId, 'job'));
  return queue;
}
