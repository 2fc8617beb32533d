/** A follower broker whose leader is played by the test, one response at a time. */
import assert from 'node:assert/strict';
import { SluiceError } from '../../../common/base/errors.ts';
import type { ChannelRequestOptions } from '../../../common/network/channel.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { NodeConnection } from '../../connections/nodes/node-connection.ts';
import type { Partition } from '../partition.ts';
import { StreamPeer } from '../stream/stream-peer.test-support.ts';
import type { FetcherDependencies } from './fetcher-dependencies.ts';
import type { FetchBody } from './follower-session.ts';
import { ReplicaFetcher } from './replica-fetcher.ts';
import { type PartitionSpec, ReplicaHost, TOPIC_ID } from './replica-host.test-support.ts';

interface SentRequest extends PromiseWithResolvers<unknown> {
  readonly api: string;
  readonly body: Readonly<Record<string, unknown>>;
  readonly options: ChannelRequestOptions | undefined;
  isAnswered: boolean;
}

export const unreachable = (): SluiceError => new SluiceError('BROKER_UNREACHABLE', 'connection lost');

export class ScriptedChannel {
  readonly leaderId: number;
  open = true;
  readonly requests: SentRequest[] = [];
  readonly stream = new StreamPeer();
  upgrade: StreamPeer['upgrade'] | undefined = this.stream.upgrade;
  versions = (): object | undefined => ({ from: 0, to: 0 });

  constructor(leaderId: number) {
    this.leaderId = leaderId;
  }

  request(api: { name: string }, body: SentRequest['body'], options?: ChannelRequestOptions): Promise<unknown> {
    const request = { ...Promise.withResolvers<unknown>(), api: api.name, body, options, isAnswered: false };
    this.requests.push(request);
    if (!this.open) request.reject(unreachable());
    return request.promise;
  }

  async close(): Promise<void> {
    this.open = false;
    for (const request of this.requests) request.reject(unreachable());
  }
}

export class Follower extends ReplicaHost {
  readonly settings = {
    maxWaitMs: 500,
    minBytes: 1,
    maxBytes: 9000,
    partitionMaxBytes: 3000,
    backoffMs: 1000,
    lagTimeMaxMs: 30_000,
    requestTimeoutMs: 20_000,
    silenceMs: 4000,
    usesStream: false,
    startsAtLastTieredOffset: false,
  };
  brokerEpoch = 10;
  readonly channels: ScriptedChannel[] = [];
  /** Runs before each connection is opened, and may delay it or make it fail. */
  onConnect: () => unknown = () => undefined;
  readonly dependencies: FetcherDependencies = {
    brokerId: 1,
    brokerEpoch: () => this.brokerEpoch,
    settings: () => this.settings,
    openChannel: async (leaderId) => {
      await this.onConnect();
      const channel = new ScriptedChannel(leaderId);
      this.channels.push(channel);
      return channel as unknown as NodeConnection;
    },
    rebuilds: {
      request: () => undefined,
      isIncomplete: () => false,
      mayFetch: () => true,
      requiredOffset: () => 0,
      onCaughtUp: () => undefined,
    },
    clock: this.clock,
    logger: this.logger,
  };

  get openChannels(): ScriptedChannel[] {
    return this.channels.filter(({ open }) => open);
  }

  /** The unanswered requests on open connections, oldest first. */
  pending(api = 'Fetch'): SentRequest[] {
    return this.openChannels.flatMap(({ requests }) => requests).filter((each) => each.api === api && !each.isAnswered);
  }

  /** The unanswered fetches, such as `full 0@7 1@0` or `incremental 0@8 -1`: partition@offset, and -partition to forget one. */
  get fetches(): string[] {
    return this.pending().map(({ body }) => describeFetch(body as FetchBody));
  }

  /** Answers the oldest request of this API, or rejects it with an error. */
  async answer(api: string, response: object): Promise<void> {
    const [request] = this.pending(api);
    assert.ok(request, `no ${api} request is in flight`);
    request.isAnswered = true;
    if (response instanceof Error) request.reject(response);
    else request.resolve(response);
    await this.settle();
  }

  /** Answers the oldest fetch. `byPartition` has the fields that differ from those of an empty leader. */
  respond(byPartition: Readonly<Record<number, object>> = {}, fields: object = {}): Promise<void> {
    const partitions = Object.entries(byPartition).map(([index, given]) => ({
      partitionIndex: Number(index),
      errorCode: ErrorCode.NONE,
      highWatermark: 0,
      logStartOffset: 0,
      divergingEpoch: { epoch: -1, endOffset: -1 },
      records: null,
      ...given,
    }));
    const responses = [{ topicId: TOPIC_ID, partitions }];
    return this.answer('Fetch', { errorCode: ErrorCode.NONE, sessionId: 77, responses, ...fields });
  }

  /** Asserts that the requests in flight change to `fetches` after exactly `ms`. */
  async expectAfter(ms: number, fetches: readonly string[]): Promise<void> {
    const before = this.fetches;
    await this.advance(ms - 1);
    assert.deepEqual(this.fetches, before);
    await this.advance(1);
    assert.deepEqual(this.fetches, fetches);
  }
}

export function describeFetch({ sessionEpoch, topics = [], forgottenTopicsData = [] }: FetchBody): string {
  return [
    sessionEpoch === 0 ? 'full' : sessionEpoch === -1 ? 'close' : 'incremental',
    ...topics.flatMap(({ partitions = [] }) => partitions.map((each) => `${each.partition}@${each.fetchOffset}`)),
    ...forgottenTopicsData.flatMap(({ partitions = [] }) => partitions.map((partition) => `-${partition}`)).sort(),
  ].join(' ');
}

/** A follower with one fetcher. */
export class FetchingFollower extends Follower {
  readonly fetcher = new ReplicaFetcher(2, this.dependencies);
  readonly partitions: Partition[] = [];

  async follow(...specs: PartitionSpec[]): Promise<this> {
    for (const spec of specs) {
      const partition = this.partition(spec);
      this.partitions.push(partition);
      this.fetcher.add(partition);
    }
    await this.settle();
    return this;
  }
}

/** Starts a fetcher with these partitions. Its first request is in flight. */
export function fetching(...specs: PartitionSpec[]): Promise<FetchingFollower> {
  return new FetchingFollower().follow(...specs);
}
