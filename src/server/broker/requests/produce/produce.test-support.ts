/** The Produce handler with real partitions of the topic `t`, and services whose answers the test decides. */
import { silentLogger } from '../../../../common/base/logging/logger.ts';
import { produce } from '../../../../common/protocol/apis/produce.ts';
import { decodeMessage, encodeToBuffer } from '../../../../common/protocol/codec.ts';
import { ErrorCode, errorName } from '../../../../common/protocol/error-codes.ts';
import { Reader } from '../../../../common/protocol/reader.ts';
import { buildBatch } from '../../../../common/records/builder.ts';
import { SessionSlots } from '../../../connections/session-slots.ts';
import { ReplicaHost, TOPIC_ID } from '../../../replication/follower/replica-host.test-support.ts';
import { Rejections } from '../../../system/rejections.ts';
import { CLOSE, NO_REPLY } from '../handler.ts';
import { handleProduce } from './produce.ts';

export const PATHS = ['fast', 'general'] as const;
const FIRST_FLEXIBLE_VERSION = 9;

export function records(fields: object = {}, bytes = 1): Buffer {
  return buildBatch({ records: [{ key: null, value: Buffer.alloc(bytes), timestamp: 1 }], ...fields });
}

/** Partitions 0 and 1 have no other replica, partition 2 has a follower that never fetches, and broker 2 leads partition 3. */
export class ProduceBroker extends ReplicaHost {
  readonly partitions = [
    this.partition({ leader: 1, replicas: [1], inSyncReplicas: [1] }),
    this.partition({ leader: 1, replicas: [1], inSyncReplicas: [1] }),
    this.partition({ leader: 1 }),
    this.partition(),
  ];
  readonly counts = { waitingBytes: 0, pauses: 0, errors: 0, exempt: 0, laterWork: 0 };
  readonly image = { brokers: new Map(), topics: { byName: new Map() } };
  readonly usage = {
    remainingThrottleMs: 0,
    countTime: () => 0,
    countLaterWork: () => this.counts.laterWork++,
    exempt: () => this.counts.exempt++,
  };
  readonly connection = {
    state: new SessionSlots(),
    throttle: () => undefined,
    pauseUntil: (wait) => {
      this.counts.pauses++;
      void wait.then(() => this.counts.pauses--);
    },
  };
  readonly services = {
    clock: this.clock,
    logger: silentLogger,
    quorum: { image: () => this.image },
    topics: { topicName: (id) => (id === TOPIC_ID ? 't' : undefined) },
    replicas: {
      find: (topic, index) => (topic === 't' && this.partitions[index]) || ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      findById: (id, index) => (id === TOPIC_ID && this.partitions[index]) || ErrorCode.INCONSISTENT_TOPIC_ID,
    },
    topicSchemas: { demandOf: () => null },
    transactionVerifier: {},
    rejections: new Rejections(this.clock),
    stateLimits: {
      producers: { tryTake: () => true },
      // Memory is always short, so a waiting request pauses its connection.
      waitingRequests: {
        tryTake: () => false,
        take: (bytes) => (this.counts.waitingBytes += bytes),
        release: (bytes) => (this.counts.waitingBytes -= bytes),
      },
    },
  };
  readonly handler = handleProduce(this.services);

  /**
   * Offers the request to the fast path first, unless `path` is 'general'. Once there is a response, `results` has the offset or
   * the error name of each partition.
   */
  async send(
    byPartition,
    { path = 'fast', version = 12, clientId = 'app', topicId = TOPIC_ID, isAuthorized = true, ...fields } = {},
  ) {
    const partitionData = Object.entries(byPartition).map(([index, batch]) => ({
      index: Number(index),
      records: batch,
    }));
    const topicData = [{ ...(version < produce.since.topicIds ? { name: 't' } : { topicId }), partitionData }];
    const body = encodeToBuffer(produce.request, version, {
      transactionalId: null,
      acks: -1,
      timeoutMs: 1000,
      topicData,
      ...fields,
    });
    const sent = { path: 'general', results: undefined };
    const finish = (response) => {
      const partitions = response.responses?.flatMap(({ partitionResponses }) => partitionResponses);
      const results = partitions?.map(({ errorCode, baseOffset }) => (errorCode ? errorName(errorCode) : baseOffset));
      Object.assign(sent, {
        response,
        partitions,
        results: results ?? { [CLOSE]: 'close', [NO_REPLY]: 'none' }[response] ?? response,
      });
    };
    const headerBytes = version < FIRST_FLEXIBLE_VERSION ? 8 : 9;
    const answer = (reply) =>
      finish(reply.bytes ? decodeMessage(produce.response, version, reply.bytes, reply.start + headerBytes) : reply);
    const { connection, usage } = this;
    const header = { apiVersion: version, correlationId: 1, clientId };
    const accept = () => Object.assign(sent, { path: 'fast' }) && { answer };
    const errors = { countIn: () => this.counts.errors++ };
    if (path === 'fast')
      this.handler.traits.fastPath(new Reader(body), {
        ...header,
        connection,
        usage,
        errors,
        accept,
        isAuthorized: () => isAuthorized,
      });
    if (sent.path === 'general') {
      sent.context = { header, connection, usage };
      void Promise.resolve(this.handler.handle(decodeMessage(produce.request, version, body), sent.context)).then(
        finish,
      );
    }
    await this.advance(0);
    return sent;
  }

  async resultsOf(byPartition, options) {
    return (await this.send(byPartition, options)).results;
  }
}
