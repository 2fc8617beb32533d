/** Simulates partition logs and one group coordinator, as far as tests of the consumer need them. */
import { consumerGroupHeartbeat } from '../../common/protocol/apis/consumer-group-heartbeat.ts';
import { type FetchRequest, fetch } from '../../common/protocol/apis/fetch.ts';
import { heartbeat } from '../../common/protocol/apis/heartbeat.ts';
import { joinGroup } from '../../common/protocol/apis/join-group.ts';
import { leaveGroup } from '../../common/protocol/apis/leave-group.ts';
import { listOffsets } from '../../common/protocol/apis/list-offsets.ts';
import { offsetCommit } from '../../common/protocol/apis/offset-commit.ts';
import { offsetFetch } from '../../common/protocol/apis/offset-fetch.ts';
import { offsetForLeaderEpoch } from '../../common/protocol/apis/offset-for-leader-epoch.ts';
import { syncGroup } from '../../common/protocol/apis/sync-group.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import * as batch from '../../common/records/batch.ts';
import { buildBatch } from '../../common/records/builder.ts';
import type { SimulatedBrokers } from '../cluster/simulated-brokers.test-support.ts';

/** Serves fetches from logs in memory. */
export class SimulatedLogs {
  readonly partitions = new Map<string, Buffer[]>();
  /** Called for each partition of a fetch. A code other than 0 is returned as its error. */
  refuse: (partition: number, broker: number, offset: number) => number = () => 0;
  /** A broker holds its fetches while this returns true. */
  hangs: (broker: number) => boolean = () => false;
  /** No fetch waits longer. */
  maxWaitMs = 500;
  /** The preferred replica in the leader's responses. */
  preferredReplica = -1;
  /** Response to OffsetForLeaderEpoch. */
  epochEnd: { leaderEpoch: number; endOffset: number } | undefined;
  /** The leader epoch in responses to ListOffsets. */
  listedEpoch = 0;
  /** A fetch at this offset returns no records. */
  openTransactionAt: number | undefined;
  /** The log start offset in responses to ListOffsets. */
  startOffset = 0;
  /** The key of an appended value. */
  keyOf: (value: string) => Buffer | null = () => null;
  readonly #brokers: SimulatedBrokers;
  readonly sessions = new Map<number, Session>();
  #lastSession = 0;

  constructor(brokers: SimulatedBrokers) {
    this.#brokers = brokers;
    this.#serveFetches();
    brokers.serve(listOffsets, ({ topics, isolationLevel }) => ({
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, timestamp }) => ({
          partitionIndex,
          errorCode: 0,
          timestamp: -1,
          leaderEpoch: this.listedEpoch,
          offset:
            timestamp === -2
              ? this.startOffset
              : ((isolationLevel === 1 ? this.openTransactionAt : undefined) ?? this.end(name, partitionIndex)),
        })),
      })),
    }));
    brokers.serve(offsetForLeaderEpoch, ({ topics }) => ({
      topics: topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(({ partition, leaderEpoch }) => {
          const end = this.epochEnd ?? { leaderEpoch, endOffset: this.end(topic, partition) };
          return { partition, errorCode: 0, ...end };
        }),
      })),
    }));
  }

  append(topic: string, partition: number, values: readonly string[], leaderEpoch = 0): Buffer {
    const log = this.partitions.get(`${topic}/${partition}`) ?? [];
    this.partitions.set(`${topic}/${partition}`, log);
    const records = values.map((value) => ({ key: this.keyOf(value), value: Buffer.from(value), timestamp: 1 }));
    const bytes = buildBatch({ baseOffset: this.end(topic, partition), leaderEpoch, records });
    log.push(bytes);
    return bytes;
  }

  end(topic: string, partition: number): number {
    const last = this.partitions.get(`${topic}/${partition}`)?.at(-1);
    return last === undefined ? 0 : batch.lastOffset(last, 0) + 1;
  }

  #serveFetches(): void {
    const { clock } = this.#brokers;
    this.#brokers.serve(fetch, async (request, { broker }) => {
      while (this.hangs(broker)) await new Promise<void>((resolve) => clock.after(50, resolve));
      const { maxWaitMs, maxBytes } = request;
      const session = this.#session(request);
      if (session === undefined) return { errorCode: 0, sessionId: 0, responses: [] };
      const readAll = () =>
        [...session.partitions.values()].map(({ topicId, partition, fetchOffset, partitionMaxBytes }) => {
          const name = this.#brokers.topics.find((each) => each.topicId === topicId)?.name;
          if (name === undefined) return { topic: '', topicId, partitions: [unknownTopicResponse(partition)] };
          const limitBytes = Math.min(maxBytes, partitionMaxBytes);
          const found = this.#read({ topic: name, partition, offset: fetchOffset, limitBytes, broker });
          return { topic: '', topicId, partitions: [found] };
        });
      let responses = readAll();
      const canRespond = () =>
        responses.some(({ partitions }) =>
          partitions.some((each) => each.records.length > 0 || each.errorCode !== 0 || each.preferredReadReplica >= 0),
        );
      for (let waited = 0; !canRespond() && waited < Math.min(maxWaitMs, this.maxWaitMs); waited += 50) {
        await new Promise<void>((resolve) => clock.after(50, resolve));
        responses = readAll();
      }
      return { errorCode: 0, sessionId: session.id, responses };
    });
  }

  /** The fetch session of a request; undefined if the request closes it. */
  #session({ sessionId, sessionEpoch, topics, forgottenTopicsData }: FetchRequest): Session | undefined {
    if (sessionEpoch === -1 && sessionId !== 0) {
      this.sessions.delete(sessionId);
      return undefined;
    }
    const id = sessionEpoch === 0 ? ++this.#lastSession : sessionId;
    const session = sessionEpoch <= 0 ? { id, partitions: new Map() } : this.sessions.get(id)!;
    if (id !== 0) this.sessions.set(session.id, session);
    for (const { topicId, partitions } of forgottenTopicsData) {
      for (const partition of partitions) session.partitions.delete(`${topicId}/${partition}`);
    }
    for (const { topicId, partitions } of topics) {
      for (const each of partitions) session.partitions.set(`${topicId}/${each.partition}`, { topicId, ...each });
    }
    return session;
  }

  #read({ topic, partition, offset, limitBytes, broker }: Read) {
    const highWatermark = this.end(topic, partition);
    const about = {
      partitionIndex: partition,
      highWatermark,
      lastStableOffset: this.openTransactionAt ?? highWatermark,
      abortedTransactions: null,
    };
    const none = { ...about, records: Buffer.alloc(0), preferredReadReplica: -1 };
    const rejection = this.refuse(partition, broker, offset);
    if (rejection !== 0) return { ...none, errorCode: rejection };
    const leader = this.#brokers.topics.find(({ name }) => name === topic)!.partitions[partition]!.leader;
    if (broker === leader && this.preferredReplica >= 0) {
      return { ...none, errorCode: 0, preferredReadReplica: this.preferredReplica };
    }
    if (offset > highWatermark) return { ...none, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE };
    if (offset === this.openTransactionAt) return { ...none, errorCode: 0 };
    const found: Buffer[] = [];
    let bytes = 0;
    for (const each of this.partitions.get(`${topic}/${partition}`) ?? []) {
      if (batch.lastOffset(each, 0) < offset || (bytes > 0 && bytes + each.length > limitBytes)) continue;
      found.push(each);
      bytes += each.length;
    }
    return { ...none, errorCode: 0, records: Buffer.concat(found) };
  }
}

/** Response for a partition of a deleted topic. */
function unknownTopicResponse(partitionIndex: number) {
  const errorCode: number = ErrorCode.UNKNOWN_TOPIC_ID;
  const ends = { highWatermark: -1, lastStableOffset: -1, preferredReadReplica: -1 };
  return { partitionIndex, errorCode, ...ends, abortedTransactions: null, records: Buffer.alloc(0) };
}

interface Session {
  readonly id: number;
  readonly partitions: Map<
    string,
    {
      readonly topicId: string;
      readonly partition: number;
      readonly fetchOffset: number;
      readonly partitionMaxBytes: number;
    }
  >;
}

interface Read {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly limitBytes: number;
  readonly broker: number;
}

/** A group that supports both protocols and has one member at a time. */
export class SimulatedGroup {
  /** Error codes of the next heartbeats. Later ones succeed. */
  heartbeatCodes: number[] = [];
  commitCodes: number[] = [];
  readonly committed = new Map<string, number>();
  /** Leader epoch of all committed offsets. */
  committedEpoch = -1;
  generation = 0;
  /** How many times a member has left the group. */
  left = 0;
  /** Whether the next heartbeat takes all partitions away. */
  revokesNext = false;
  readonly #topicId: string;
  readonly #partitions: readonly number[];

  constructor(brokers: SimulatedBrokers, topic: { readonly topicId: string; readonly partitions: readonly unknown[] }) {
    this.#topicId = topic.topicId;
    this.#partitions = topic.partitions.map((_, partition) => partition);
    this.#serveClassic(brokers);
    this.#serveConsumer(brokers);
    this.#serveOffsets(brokers);
  }

  /** If it is set, joins wait for it. */
  joinHeld: Promise<void> | undefined;
  /** Whether a join with this member id fails with UNKNOWN_MEMBER_ID. */
  rejectJoin: (memberId: string) => boolean = () => false;

  #serveClassic(brokers: SimulatedBrokers): void {
    brokers.serve(joinGroup, async ({ memberId, protocols }) => {
      await this.joinHeld;
      if (this.rejectJoin(memberId)) {
        const rejected = { errorCode: ErrorCode.UNKNOWN_MEMBER_ID, memberId };
        return { ...rejected, leader: '', members: [], protocolName: null };
      }
      if (memberId === '') {
        const named = { errorCode: ErrorCode.MEMBER_ID_REQUIRED, memberId: `m${++this.generation}` };
        return { ...named, leader: '', members: [], protocolName: null };
      }
      this.generation++;
      const { name, metadata } = protocols[0]!;
      const about = { errorCode: 0, generationId: this.generation, protocolType: 'consumer', protocolName: name };
      return { ...about, leader: memberId, memberId, members: [{ memberId, metadata }] };
    });
    brokers.serve(syncGroup, ({ assignments }) => ({ errorCode: 0, assignment: assignments[0]!.assignment }));
    brokers.serve(heartbeat, () => ({
      errorCode: this.#takeRevocation() ? ErrorCode.REBALANCE_IN_PROGRESS : (this.heartbeatCodes.shift() ?? 0),
    }));
    brokers.serve(leaveGroup, () => {
      this.left++;
      return { errorCode: 0, members: [] };
    });
  }

  #serveConsumer(brokers: SimulatedBrokers): void {
    brokers.serve(consumerGroupHeartbeat, ({ memberId, memberEpoch }) => {
      const about = { errorCode: 0, memberId, heartbeatIntervalMs: 1000 };
      if (memberEpoch < 0) {
        this.left++;
        return { ...about, memberEpoch };
      }
      const errorCode = memberEpoch === 0 ? 0 : (this.heartbeatCodes.shift() ?? 0);
      if (errorCode !== 0) return { ...about, errorCode, memberEpoch: 0 };
      if (this.#takeRevocation()) return { ...about, memberEpoch, assignment: { topicPartitions: [] } };
      if (memberEpoch > 0) return { ...about, memberEpoch };
      const topicPartitions = [{ topicId: this.#topicId, partitions: this.#partitions }];
      return { ...about, memberEpoch: ++this.generation, assignment: { topicPartitions } };
    });
  }

  #takeRevocation(): boolean {
    const { revokesNext } = this;
    this.revokesNext = false;
    return revokesNext;
  }

  #serveOffsets(brokers: SimulatedBrokers): void {
    brokers.serve(offsetFetch, ({ groups }) => ({
      topics: [],
      groups: groups.map(({ groupId, topics }) => ({
        groupId,
        topics: (topics ?? []).map(({ name, partitionIndexes }) => ({
          name,
          partitions: partitionIndexes.map((partitionIndex) => ({
            partitionIndex,
            committedOffset: this.committed.get(`${name}/${partitionIndex}`) ?? -1,
            committedLeaderEpoch: this.committedEpoch,
            metadata: '',
            errorCode: 0,
          })),
        })),
      })),
    }));
    brokers.serve(offsetCommit, ({ topics }) => {
      const code = this.commitCodes.shift() ?? 0;
      return {
        topics: topics.map((topic) => {
          const name = topic.name || brokers.topics.find(({ topicId }) => topicId === topic.topicId)?.name;
          const errorCode = name === undefined ? ErrorCode.UNKNOWN_TOPIC_ID : code;
          const partitions = topic.partitions.map(({ partitionIndex, committedOffset }) => {
            if (errorCode === 0) this.committed.set(`${name}/${partitionIndex}`, Number(committedOffset));
            return { partitionIndex, errorCode };
          });
          return { ...topic, partitions };
        }),
      };
    });
  }
}
