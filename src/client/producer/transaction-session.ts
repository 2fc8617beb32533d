/**
 * The requests of a transactional producer to its coordinator: gets its identity, adds partitions and offsets to a
 * transaction, and ends it.
 *
 * With version 2 of the transaction protocol (KIP-890), brokers add partitions when the producer writes to them, and each
 * transaction has its own epoch. Clusters below Kafka 4.0 have neither.
 */

import { SluiceError } from '../../common/base/errors.ts';
import { partitionName } from '../../common/base/units.ts';
import { addOffsetsToTxn } from '../../common/protocol/apis/add-offsets-to-txn.ts';
import { addPartitionsToTxn } from '../../common/protocol/apis/add-partitions-to-txn.ts';
import { endTxn } from '../../common/protocol/apis/end-txn.ts';
import { initProducerId } from '../../common/protocol/apis/init-producer-id.ts';
import { produce } from '../../common/protocol/apis/produce.ts';
import { txnOffsetCommit } from '../../common/protocol/apis/txn-offset-commit.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../../common/protocol/schema.ts';
import type { ResponseBody } from '../base/api-types.ts';
import { Contact } from '../base/contact.ts';
import { brokerError, mayRetry, permanent, permanentBrokerError } from '../base/errors.ts';
import { groupByTopic } from '../base/group-by-topic.ts';
import type { BrokerConnection, RequestOptions } from '../cluster/broker-connection.ts';
import type { Cluster, RetryingOptions } from '../cluster/cluster.ts';
import { isOfReplacedTopic, refreshTopics, topicsByRequest } from '../cluster/committed-offsets.ts';
import { CoordinatorLink } from '../cluster/coordinator-link.ts';
import type { ConsumedOffsets } from '../cluster/transactional-consumer.ts';
import type { PartitionQueue } from './partition-queue.ts';
import { clusterChanged, type ProducerEpoch } from './producer-epoch.ts';
import type { OpenTransaction } from './sender.ts';

const FEATURE = 'transaction.version';
const EPOCH_BUMP_LEVEL = 2;

const FENCED: ReadonlySet<number> = new Set([ErrorCode.PRODUCER_FENCED, ErrorCode.INVALID_PRODUCER_EPOCH]);
const FENCED_REMEDY = 'Close this producer. Give each running instance a unique transactionalId.';

/** Keeps the errors that applications see the same across TxnOffsetCommit versions. */
const ERRORS_BEFORE_TOPIC_IDS: ReadonlyMap<number, number> = new Map([
  [ErrorCode.UNKNOWN_TOPIC_ID, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
  [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.ILLEGAL_GENERATION],
  [ErrorCode.STALE_MEMBER_EPOCH, ErrorCode.ILLEGAL_GENERATION],
]);

export class TransactionSession {
  readonly transactionalId: string;
  readonly #cluster: Cluster;
  readonly #timeoutMs: number;
  readonly #link: CoordinatorLink;
  readonly #epoch: ProducerEpoch;
  readonly #retrying: RetryingOptions;
  #usesEpochBump = false;
  /** Partitions of the open transaction, and those that are being added, each with its callback. */
  readonly #added = new Set<string>();
  readonly #adding = new Map<string, { readonly queue: PartitionQueue; readonly onAdded: OnAdded }>();
  #isAdding = false;
  /**
   * Why a coordinator has rejected the current identity. `fenced` can also be a transaction timeout, and `expired` can hide a
   * successor with a new producer ID. Only InitProducerId tells.
   */
  #rejection: 'fenced' | 'expired' | undefined;
  /** Set when an expired ID is renewed. A successor whose own ID has expired too has left only its offsets behind. */
  #mayHaveHadSuccessor = false;
  /** Set once the identity cannot be renewed. The successor's ID may expire too, so a later attempt could succeed. */
  #finalError: SluiceError | undefined;

  constructor(
    cluster: Cluster,
    epoch: ProducerEpoch,
    options: { readonly transactionalId: string; readonly timeoutMs: number; readonly connectionName: string },
  ) {
    this.#cluster = cluster;
    this.#epoch = epoch;
    this.transactionalId = options.transactionalId;
    this.#timeoutMs = options.timeoutMs;
    this.#link = new CoordinatorLink(cluster, options.transactionalId, options.connectionName, 'transactional id');
    this.#retrying = { holdsUp: { action: `run transactions of ${options.transactionalId}`, contact: new Contact() } };
  }

  /**
   * Gets the identity for the next transaction. A new producer fences earlier ones with the same id and aborts their
   * transaction. Rejects with PRODUCER_FENCED if another producer has done that to this one.
   */
  async initialize(): Promise<void> {
    if (this.#finalError !== undefined) throw this.#finalError;
    try {
      if (this.#epoch.isOfFormerCluster(this.#cluster)) this.#epoch.on('transactionFailed');
      else if (this.#rejection === 'fenced') await this.#rejectIfExpired();
      await this.#renewIdentity();
      this.#mayHaveHadSuccessor ||= this.#rejection === 'expired';
      this.#rejection = undefined;
    } catch (error) {
      if (error instanceof SluiceError && error.code === 'PRODUCER_FENCED') this.#finalError = error;
      throw error;
    }
  }

  /**
   * A coordinator that has forgotten the transactional ID accepts any producer, even a fenced one. An abort with an old epoch
   * changes nothing, and shows whether the coordinator still knows the producer ID.
   */
  async #rejectIfExpired(): Promise<void> {
    await this.#requestEnd(false).catch((error: unknown) => {
      if (mayRetry(error)) throw error;
      if (error instanceof SluiceError && error.code === 'INVALID_PRODUCER_ID_MAPPING') throw this.#fenced();
    });
  }

  /** The previous producer ID and epoch let the coordinator refuse if there is a successor, which a new producer would fence. */
  async #renewIdentity(): Promise<void> {
    const known = this.#epoch.identity;
    let { generation } = this.#cluster;
    const response = await this.#request(initProducerId, (connection) => {
      generation = this.#cluster.generation;
      const level = connection.versions.features.find(({ name }) => name === FEATURE)?.level ?? 0;
      this.#usesEpochBump = level >= EPOCH_BUMP_LEVEL;
      const sendsProducerId = connection.versions.choose(initProducerId) >= initProducerId.since.producerId;
      if (!sendsProducerId && this.#rejection === 'expired')
        throw this.#expired('the broker is too old to renew it safely');
      return {
        transactionalId: this.transactionalId,
        transactionTimeoutMs: this.#timeoutMs,
        ...(sendsProducerId && { producerId: known?.id ?? -1, producerEpoch: known?.epoch ?? -1 }),
      };
    });
    this.#epoch.clusterGeneration = generation;
    this.#epoch.use({ id: response.producerId, epoch: response.producerEpoch });
  }

  get needsIdentity(): boolean {
    return (
      this.#finalError !== undefined || this.#epoch.state !== 'valid' || this.#epoch.isOfFormerCluster(this.#cluster)
    );
  }

  /** Finding a coordinator can move the client to another cluster, so this is checked when the connection is open. */
  #inSameCluster<Body>(body: Body): () => Body {
    return () => {
      if (this.#epoch.isOfFormerCluster(this.#cluster)) throw clusterChanged();
      return body;
    };
  }

  /** The transaction for the sender. Call `initialize` before the first one, and after a failure. */
  begin(): OpenTransaction {
    this.#added.clear();
    return {
      atMostProduceVersion: this.#usesEpochBump ? Infinity : produce.before.addsPartitions,
      includes: (queue, onAdded) => this.#includes(queue, onAdded),
    };
  }

  #includes(queue: PartitionQueue, onAdded: OnAdded): boolean {
    const name = partitionName(queue.topic, queue.partition);
    if (this.#usesEpochBump || this.#added.has(name)) return true;
    this.#adding.set(name, { queue, onAdded });
    if (!this.#isAdding) void this.#addPartitions();
    return false;
  }

  /** Adds partitions with one request at a time, because the coordinator rejects concurrent ones. */
  async #addPartitions(): Promise<void> {
    this.#isAdding = true;
    // Collects the partitions that the producer writes to in this turn.
    await Promise.resolve();
    while (this.#adding.size > 0) {
      const partitions = [...this.#adding];
      this.#adding.clear();
      const failure = await this.#add(partitions.map(([, { queue }]) => queue)).then(
        () => undefined,
        (error: unknown) => error as SluiceError,
      );
      for (const [name, { onAdded }] of partitions) {
        if (failure === undefined) this.#added.add(name);
        onAdded(failure);
      }
    }
    this.#isAdding = false;
  }

  async #add(queues: readonly PartitionQueue[]): Promise<void> {
    const { id, epoch } = this.#epoch.identity!;
    const topics = groupByTopic(queues, ({ partition }) => partition);
    const body = {
      transactions: [],
      v3AndBelowTransactionalId: this.transactionalId,
      v3AndBelowProducerId: id,
      v3AndBelowProducerEpoch: epoch,
      v3AndBelowTopics: topics,
    };
    const options = { atMostVersion: addPartitionsToTxn.before.transactionList };
    await this.#request(
      addPartitionsToTxn,
      this.#inSameCluster(body),
      options,
      ({ resultsByTopicV3AndBelow: results }) => {
        const codes = results.flatMap((topic) => topic.resultsByPartition.map((each) => each.partitionErrorCode));
        if (codes.includes(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)) this.#rejectGonePartitions(queues);
        return firstError(codes);
      },
    );
  }

  /** The sender never asks for the leader of a partition that cannot be added, so it would not notice a recreated topic. */
  #rejectGonePartitions(queues: readonly PartitionQueue[]): void {
    for (const queue of queues) {
      const topic = this.#cluster.lastKnownTopic(queue.topic);
      const gone = topic && queue.errorIfGone(topic, this.#cluster.dependencies.clock.monotonicMs());
      if (gone !== undefined) throw permanent(gone);
    }
    // The next attempt sees the result, and reports an outage.
    this.#cluster.fetchMetadata([...new Set(queues.map(({ topic }) => topic))]).catch(() => undefined);
  }

  /** Commits offsets as part of the transaction. */
  async commitOffsets({ group, member, offsets, isOvertaken }: ConsumedOffsets): Promise<void> {
    if (this.#mayHaveHadSuccessor && (await isOvertaken?.()))
      this.#finalError ??= this.#expired("its group's offsets have moved on since");
    if (this.#finalError !== undefined) throw this.#finalError;
    this.#mayHaveHadSuccessor = false;
    const { id: producerId, epoch: producerEpoch } = this.#epoch.identity!;
    const { transactionalId } = this;
    const producer = { transactionalId, producerId, producerEpoch, groupId: group.key };
    if (!this.#usesEpochBump) await this.#request(addOffsetsToTxn, this.#inSameCluster(producer));
    const body = {
      generationIdOrMemberEpoch: member.epoch,
      memberId: member.memberId,
      groupInstanceId: member.instanceId,
      ...producer,
    };
    const about = `committing offsets of group ${group.key}`;
    for (const { hasIds, topics } of topicsByRequest(offsets)) {
      const newestVersion = hasIds ? Infinity : txnOffsetCommit.before.topicIds;
      const atMostVersion = this.#usesEpochBump ? newestVersion : txnOffsetCommit.before.addsPartitions;
      await this.#cluster.retrying(this.#retrying, async (failures) => {
        const replaced = failures > 0 && offsets.find((each) => isOfReplacedTopic(this.#cluster, each));
        if (replaced)
          throw permanentBrokerError(
            ErrorCode.UNKNOWN_TOPIC_ID,
            about,
            `topic ${replaced.topic} was deleted and recreated`,
          );
        const response = await group.request('offsets', txnOffsetCommit, this.#inSameCluster({ ...body, topics }), {
          atMostVersion,
        });
        const code = firstError(response.topics.flatMap(({ partitions }) => partitions.map((each) => each.errorCode)));
        group.forgetAfter(code);
        if (code === ErrorCode.UNKNOWN_TOPIC_ID) refreshTopics(this.#cluster, offsets);
        this.#check(ERRORS_BEFORE_TOPIC_IDS.get(code) ?? code, about);
      });
    }
  }

  /** Never rejects. If the coordinator cannot be reached now, the next transaction or the timeout aborts this one. */
  async abort(): Promise<void> {
    const earlier = this.#rejection;
    await this.end(false).catch(() => undefined);
    // The application is not told, and the transaction may only have timed out.
    if (this.#rejection === 'fenced') this.#rejection = earlier;
  }

  /** Commits or aborts. Rejects if the outcome is unknown. */
  async end(committed: boolean): Promise<void> {
    const response = await this.#requestEnd(committed);
    if (response.producerId >= 0)
      this.#epoch.use({ id: response.producerId, epoch: response.producerEpoch }, 'advanced');
  }

  #requestEnd(committed: boolean): Promise<ResponseBody<typeof endTxn>> {
    const { id: producerId, epoch: producerEpoch } = this.#epoch.identity!;
    const body = { transactionalId: this.transactionalId, producerId, producerEpoch, committed };
    const options = { atMostVersion: this.#usesEpochBump ? Infinity : endTxn.before.epochBump };
    return this.#request(endTxn, this.#inSameCluster(body), options);
  }

  close(): Promise<void> {
    return this.#link.close();
  }

  #request<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    body: EncodableFields<Req> | ((connection: BrokerConnection) => EncodableFields<Req>),
    options: RequestOptions = {},
    errorOf: (response: DecodedFields<Res>) => number = (response) => (response as { errorCode: number }).errorCode,
  ): Promise<DecodedFields<Res>> {
    return this.#cluster.retrying(this.#retrying, async () => {
      const response = await this.#link.request('transactions', api, body, options);
      const code = errorOf(response);
      this.#link.forgetAfter(code);
      this.#check(code, `transactional id ${this.transactionalId}`);
      return response;
    });
  }

  #check(code: number, about: string): void {
    if (code === ErrorCode.NONE) return;
    if (FENCED.has(code)) {
      this.#rejection ??= 'fenced';
      throw this.#rejection === 'expired' ? this.#expired('another producer has taken it over') : this.#fenced();
    }
    if (code === ErrorCode.INVALID_PRODUCER_ID_MAPPING) {
      this.#rejection ??= 'expired';
      throw brokerError(code, about, 'the transactional ID has expired, or another producer has taken it over');
    }
    const error = brokerError(code, about);
    if (code !== ErrorCode.INVALID_TRANSACTION_TIMEOUT) throw error;
    throw new SluiceError(error.code, error.message, {
      remedy: 'Lower transactionTimeoutMs, or raise transaction.max.timeout.ms on the brokers.',
    });
  }

  #fenced(): SluiceError {
    const message = `another producer has taken over transactional id ${this.transactionalId}, or the transaction timed out`;
    return new SluiceError('PRODUCER_FENCED', message, { remedy: FENCED_REMEDY });
  }

  #expired(obstacle: string): SluiceError {
    const message = `this producer's registration of transactional id ${this.transactionalId} has expired, and ${obstacle}`;
    const remedy = `${FENCED_REMEDY} An unused ID expires after the brokers' transactional.id.expiration.ms.`;
    return new SluiceError('PRODUCER_FENCED', message, { remedy });
  }
}

type OnAdded = (failure: SluiceError | undefined) => void;

function firstError(codes: readonly number[]): number {
  return codes.find((code) => code !== ErrorCode.NONE) ?? ErrorCode.NONE;
}
