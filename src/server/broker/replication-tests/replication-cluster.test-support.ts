/**
 * A cluster of brokers in one process, with simulated time, disks and links. Tests can cut links, kill or pause brokers, and delay
 * the metadata. The seed decides everything else, so that every run can be repeated.
 */
import assert from 'node:assert/strict';
import type { SluiceErrorCode } from '../../../common/base/error-codes.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { silentLogger } from '../../../common/base/logging/logger.ts';
import { type Random, seededRandom } from '../../../common/base/random.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import type { Channel } from '../../../common/network/channel.ts';
import type { AlterPartitionResponse } from '../../../common/protocol/apis/alter-partition.ts';
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import { type ProduceResponse, produce } from '../../../common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { decodeResponseFrame, encodeRequestFrame } from '../../../common/protocol/frames.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../../../common/protocol/schema.ts';
import * as batch from '../../../common/records/batch.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { readRecords } from '../../../common/records/reader.ts';
import type { Connection } from '../../connections/connection.ts';
import { withVersions } from '../../connections/nodes/node-connection.ts';
import { SessionSlots } from '../../connections/session-slots.ts';
import type { Partition } from '../../replication/partition.ts';
import type { Log } from '../../storage/log/log.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { ProcessClock, ReplicationBroker } from './replication-broker.test-support.ts';
import { TestController } from './test-controller.test-support.ts';

export const TOPIC = 't';
export const TOPIC_ID = 'qqqqqqqqSqqqqqqqqqqqqg';
/** The ids of the controller and of clients, for their links. */
export const CONTROLLER = -1;
export const CLIENT = -2;

const OVERRIDES = {
  'replica.lag.time.max.ms': '2000',
  'replica.fetch.wait.max.ms': '500',
  'replica.fetch.backoff.ms': '400',
  'replica.socket.timeout.ms': '3000',
  'log.segment.delete.delay.ms': '0',
};

export interface ClusterOptions {
  readonly seed?: number;
  readonly brokers?: number;
  readonly overrides?: Readonly<Record<string, string>>;
  /** The maximum delay of a message. */
  readonly delayMs?: number;
  /** Asynchronous disk operations finish at the end of a step, or when the broker is removed from `heldDisks`. */
  readonly holdsDisks?: boolean;
}

export class ReplicationCluster {
  readonly clock = new SimulatedClock();
  readonly random: Random;
  readonly controller = new TestController();
  readonly nodes = new Map<BrokerId, ReplicationBroker>();
  readonly disks = new Map<BrokerId, SimulatedDisk>();
  readonly racks = new Map<BrokerId, string>();
  readonly heldDisks = new Set<BrokerId>();
  readonly brokerIds: readonly BrokerId[];
  delayMs: number;
  readonly #overrides: Readonly<Record<string, string>>;
  readonly #cut = new Set<string>();
  readonly channels = new Set<TestChannel>();
  #seeds = 0;
  /** Errors of request handlers. `settle` throws them. */
  readonly failures: unknown[] = [];
  readonly warnings: string[] = [];

  constructor(options: ClusterOptions = {}) {
    const seed = options.seed ?? 1;
    this.random = seededRandom(seed);
    this.delayMs = options.delayMs ?? 2;
    this.#overrides = { ...OVERRIDES, ...options.overrides };
    this.brokerIds = Array.from({ length: options.brokers ?? 3 }, (_, index) => index + 1);
    const { holdsDisks: delaysAsync = false } = options;
    for (const id of this.brokerIds) {
      this.disks.set(id, new SimulatedDisk({ random: seededRandom(seed * 31 + id), delaysAsync }));
    }
    this.controller.onCommit = () => this.#sendMetadata();
  }

  /** Starts all brokers, and creates a topic with replicas on all of them. */
  static async create(
    options: ClusterOptions & { partitions?: number; configs?: object } = {},
  ): Promise<ReplicationCluster> {
    const cluster = new ReplicationCluster(options);
    for (const id of cluster.brokerIds) await cluster.start(id);
    const assignments = Array.from({ length: options.partitions ?? 1 }, (_, index) =>
      cluster.brokerIds.map((_id, at) => cluster.brokerIds[(at + index) % cluster.brokerIds.length]!),
    );
    cluster.controller.createTopic(TOPIC, TOPIC_ID, assignments, options.configs);
    await cluster.run(1500);
    return cluster;
  }

  /** Resolves when the broker is unfenced. */
  async start(id: BrokerId): Promise<ReplicationBroker> {
    assert.equal(this.nodes.has(id), false, `broker ${id} is already running`);
    const fileSystem = this.disks.get(id)!.boot();
    const clock = new ProcessClock(this.clock);
    const brokerEpoch = this.controller.register(id, this.racks.get(id) ?? null);
    const node = new ReplicationBroker(
      { brokerId: id, brokerEpoch, overrides: this.#overrides, seed: 1000 * ++this.#seeds + id },
      {
        clock,
        fileSystem,
        image: this.controller.image,
        alterPartition: (request) =>
          this.sendRequest<AlterPartitionResponse>(id, CONTROLLER, clock, () =>
            Promise.resolve(this.controller.alter(request)),
          ),
        openChannel: async (peer) => withVersions(await this.connect(id, peer, clock), (api) => api.request.versions),
        logger: this.#loggerFor(id),
      },
    );
    const known = this.controller.commits.length;
    let started = false;
    const starting = node.start().then(() => {
      started = true;
    });
    await this.settle();
    await starting;
    assert.ok(started);
    this.nodes.set(id, node);
    this.#metadataPositions.set(node, known);
    this.controller.unfence(id);
    await this.settle();
    return node;
  }

  #loggerFor(id: BrokerId) {
    const print = (message: string, fields: object = {}): void => {
      console.error(this.clock.monotonicMs().toFixed(0), id, message, JSON.stringify(fields));
    };
    const quiet = process.env.CLUSTER_LOG === undefined ? () => undefined : print;
    const warn = (message: string, fields?: object): void => {
      this.warnings.push(`${message} ${JSON.stringify(fields)}`);
      quiet(message, fields);
    };
    const logger = { debug: quiet, info: quiet, warn, error: warn, with: () => logger };
    return logger as typeof silentLogger;
  }

  /** Kills the process. After a power loss, data that was not flushed may be missing. */
  kill(id: BrokerId, { losesPower = false } = {}): void {
    const node = this.nodes.get(id)!;
    this.nodes.delete(id);
    node.clock.isDead = true;
    if (losesPower) this.disks.get(id)!.losePower();
    else this.disks.get(id)!.kill();
    for (const channel of [...this.channels]) if (channel.from === id || channel.to === id) channel.reset();
  }

  async stop(id: BrokerId): Promise<void> {
    const node = this.nodes.get(id)!;
    const stopped = node.stop();
    await this.settle();
    await stopped;
    this.nodes.delete(id);
    node.clock.isDead = true;
    for (const channel of [...this.channels]) if (channel.from === id || channel.to === id) channel.reset();
  }

  // Links

  cut(from: BrokerId, to: BrokerId): void {
    this.#cut.add(`${from}>${to}`);
  }

  isolate(id: BrokerId): void {
    for (const other of [...this.brokerIds, CONTROLLER, CLIENT]) {
      if (other === id) continue;
      this.cut(id, other);
      this.cut(other, id);
    }
  }

  heal(): void {
    this.#cut.clear();
  }

  /** Whether a link between the broker and the controller is cut. */
  isCut(id: BrokerId): boolean {
    return this.#cut.has(`${id}>${CONTROLLER}`) || this.#cut.has(`${CONTROLLER}>${id}`);
  }

  /** Calls `arrive` after a random delay, or when a cut link is restored. Returns the planned time. */
  transmit(from: BrokerId, to: BrokerId, arrive: () => void, notBeforeMs = 0): number {
    const nowMs = this.clock.monotonicMs();
    const atMs = Math.max(notBeforeMs, nowMs + this.random.fraction() * this.delayMs);
    const attempt = (): void => {
      if (this.#cut.has(`${from}>${to}`)) this.clock.after(20, attempt);
      else arrive();
    };
    this.clock.after(atMs - nowMs, attempt);
    return atMs;
  }

  /** Sends a request to the controller. Rejects if there is no response in time. */
  sendRequest<Response>(
    from: BrokerId,
    to: BrokerId,
    clock: ProcessClock,
    respond: () => Promise<Response>,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      clock.after(1000, () => reject(new SluiceError('REQUEST_TIMED_OUT', 'no response', { retriable: true })));
      this.transmit(from, to, () => {
        void respond().then((value) => {
          this.transmit(to, from, () => clock.run(() => resolve(value)));
        });
      });
    });
  }

  connect(from: BrokerId, to: BrokerId, clock: ProcessClock): Promise<Channel> {
    return new Promise((resolve, reject) => {
      const fail = (reason: string): void => reject(new SluiceError('BROKER_UNREACHABLE', reason, { retriable: true }));
      const timer = clock.after(1000, () => fail('no response'));
      this.transmit(from, to, () => {
        const node = this.nodes.get(to);
        this.transmit(to, from, () =>
          clock.run(() => {
            timer.cancel();
            if (node === undefined || this.nodes.get(to) !== node) fail('connection refused');
            else resolve(new TestChannel(this, { from, to, node }, clock));
          }),
        );
      });
    });
  }

  // Metadata

  readonly #metadataPositions = new Map<ReplicationBroker, number>();
  /** The maximum delay of metadata. */
  metadataDelayMs = 5;

  #sendMetadata(): void {
    for (const node of this.nodes.values()) {
      const delay = this.random.fraction() * this.metadataDelayMs;
      this.clock.after(delay, () => this.#catchUp(node, this.controller.commits.length));
    }
  }

  #catchUp(node: ReplicationBroker, upTo: number): void {
    if (this.nodes.get(node.brokerId) !== node) return;
    if (this.#cut.has(`${CONTROLLER}>${node.brokerId}`)) {
      this.clock.after(20, () => this.#catchUp(node, upTo));
      return;
    }
    const from = this.#metadataPositions.get(node)!;
    this.#metadataPositions.set(node, Math.max(from, upTo));
    for (const { delta, image } of this.controller.commits.slice(from, upTo)) {
      node.clock.run(() => node.follow(delta, image));
    }
  }

  /** Delivers all metadata to a broker now. */
  async deliverMetadata(id: BrokerId): Promise<void> {
    this.#catchUp(this.nodes.get(id)!, this.controller.commits.length);
    await this.settle();
  }

  // Time

  /** Runs until nothing more can happen without a change of time. */
  async settle(): Promise<void> {
    for (let quiet = 0; quiet < 3;) {
      await new Promise(setImmediate);
      let busy = this.clock.endTurn();
      for (const [id, disk] of this.disks) {
        if (this.heldDisks.has(id) || disk.pending === 0) continue;
        disk.completePending();
        busy = true;
      }
      quiet = busy ? 0 : quiet + 1;
    }
    if (this.failures.length > 0) throw this.failures[0];
  }

  async run(ms: number, stepMs = 5): Promise<void> {
    for (let passed = 0; passed < ms; passed += stepMs) {
      this.clock.advance(stepMs);
      await this.settle();
    }
  }

  /** Advances the time until the condition is true. */
  async until(condition: () => boolean, what: string, withinMs = 20_000): Promise<void> {
    for (let passed = 0; !condition(); passed += 5) {
      assert.ok(passed < withinMs, `not true within ${withinMs} ms: ${what}`);
      await this.run(5);
    }
  }

  // Clients

  partition(id: BrokerId, index = 0, topic = TOPIC): Partition {
    const found = this.nodes.get(id)!.replication.replicas.find(topic, index);
    assert.ok(typeof found !== 'number', `broker ${id} has no ${topic}-${index}: ${String(found)}`);
    return found;
  }

  log(id: BrokerId, index = 0): Log {
    return this.partition(id, index).log;
  }

  state(index = 0) {
    return this.controller.image.topics.byId.get(TOPIC_ID)!.partitions[index]!;
  }

  /** Sends the values in one batch. Rejects if there is no response. */
  async produce(
    to: BrokerId,
    values: readonly string[],
    options: {
      readonly acks?: number;
      readonly timeoutMs?: number;
      readonly partition?: number;
      readonly version?: number;
    } = {},
  ): Promise<Produced> {
    const { acks = -1, timeoutMs = 3000, partition = 0, version = 12 } = options;
    const timestamp = this.clock.wallMs();
    const records = buildBatch({
      records: values.map((value) => ({ key: null, value: Buffer.from(value), timestamp })),
    });
    const clock = new ProcessClock(this.clock);
    const channel = await this.connect(CLIENT, to, clock);
    const body = { transactionalId: null, acks, timeoutMs };
    try {
      const response: ProduceResponse = await channel.request(
        produce,
        version,
        { ...body, topicData: [{ name: TOPIC, topicId: TOPIC_ID, partitionData: [{ index: partition, records }] }] },
        { timeoutMs: timeoutMs + 2000 },
      );
      const partitionResponse = response.responses![0]!.partitionResponses![0]!;
      return { errorCode: partitionResponse.errorCode!, baseOffset: partitionResponse.baseOffset!, response };
    } finally {
      void channel.close();
    }
  }

  /** Advances the time until a promise settles. */
  async finish<Value>(promise: Promise<Value>, withinMs = 20_000): Promise<Value> {
    let done = false;
    const settled = promise.finally(() => {
      done = true;
    });
    settled.catch(() => undefined);
    await this.until(() => done, 'a request gets its response', withinMs);
    return settled;
  }

  async fetch(
    to: BrokerId,
    request: { readonly offset: number; readonly epoch?: number; readonly rack?: string; readonly maxWaitMs?: number },
  ) {
    const channel = await this.connect(CLIENT, to, new ProcessClock(this.clock));
    try {
      const partition = { partition: 0, fetchOffset: request.offset, currentLeaderEpoch: request.epoch ?? -1 };
      const response = await channel.request(fetch, fetch.request.versions.to, {
        maxWaitMs: request.maxWaitMs ?? 0,
        minBytes: 1,
        sessionId: 0,
        sessionEpoch: -1,
        topics: [{ topic: '', topicId: TOPIC_ID, partitions: [{ ...partition, partitionMaxBytes: 1_000_000 }] }],
        forgottenTopicsData: [],
        rackId: request.rack ?? '',
      });
      return { ...response.responses[0]!.partitions[0]!, nodeEndpoints: response.nodeEndpoints };
    } finally {
      void channel.close();
    }
  }
}

export interface Produced {
  readonly errorCode: number;
  readonly baseOffset: number;
  readonly response: ProduceResponse;
}

interface PendingRequest {
  /** Decodes the response and resolves the promise. */
  accept(frame: Buffer): void;
  reject(error: SluiceError): void;
}

/** A connection between two processes. Messages arrive in order, or not at all. */
export class TestChannel implements Channel {
  readonly host = 'sim';
  readonly port = 1;
  readonly queuedBytes = 0;
  open = true;
  readonly from: BrokerId;
  readonly to: BrokerId;
  readonly #cluster: ReplicationCluster;
  readonly #node: ReplicationBroker;
  readonly #clock: ProcessClock;
  readonly #connection: Connection;
  readonly #onClose: ((reason: SluiceError | undefined) => void)[] = [];
  readonly #serverClose: (() => void)[] = [];
  #pending: PendingRequest[] = [];
  readonly #requests: Buffer[] = [];
  readonly #responses: Buffer[] = [];
  #correlationId = 0;
  #lastRequestMs = 0;
  #lastResponseMs = 0;
  #replies: Promise<void> = Promise.resolve();

  constructor(
    cluster: ReplicationCluster,
    ends: { from: BrokerId; to: BrokerId; node: ReplicationBroker },
    clock: ProcessClock,
  ) {
    this.#cluster = cluster;
    this.from = ends.from;
    this.to = ends.to;
    this.#node = ends.node;
    this.#clock = clock;
    this.#connection = {
      id: 1,
      remoteAddress: `broker ${ends.from}`,
      remotePort: 1,
      localPort: 1,
      listenerName: 'PLAINTEXT',
      state: new SessionSlots(),
      authenticated: true,
      recycle: () => undefined,
      throttle: () => undefined,
      close: () => undefined,
      onClose: (listener) => void this.#serverClose.push(listener),
      onPeerEnd: (listener) => void this.#serverClose.push(listener),
      onStop: () => undefined,
    };
    cluster.channels.add(this);
  }

  get requestsInFlight(): number {
    return this.#pending.length;
  }

  request<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    version: number,
    body: EncodableFields<Req>,
    { timeoutMs = 30_000 }: { readonly timeoutMs?: number } = {},
  ): Promise<DecodedFields<Res>> {
    if (!this.open) return Promise.reject(new SluiceError('CHANNEL_CLOSED', 'closed', { retriable: true }));
    const correlationId = this.#correlationId++;
    const frame = Buffer.concat(encodeRequestFrame(api, version, { correlationId, clientId: 'test' }, body)).subarray(
      4,
    );
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(timeoutMs, () => this.#fail('REQUEST_TIMED_OUT'));
      const settled = (act: () => void): void => {
        timer.cancel();
        act();
      };
      this.#pending.push({
        accept: (response) => settled(() => resolve(decodeResponseFrame(api, version, response).body)),
        reject: (error) => settled(() => reject(error)),
      });
      this.#requests.push(frame);
      // Callbacks can run out of order after a cut. Therefore each one delivers the oldest request.
      const arrived = (): void => this.#arrived(this.#requests.shift()!);
      this.#lastRequestMs = this.#cluster.transmit(this.from, this.to, arrived, this.#lastRequestMs);
    });
  }

  #arrived(frame: Buffer): void {
    this.#node.clock.run(() => {
      if (!this.open) return;
      const response = this.#node.handleFrame(frame, this.#connection);
      this.#replies = this.#replies.then(async () => {
        try {
          const bytes = await response;
          if (bytes !== undefined && !this.#node.clock.isDead) this.#reply(bytes);
        } catch (error) {
          // Disk operations of a killed process fail.
          if (!this.#node.clock.isDead) this.#cluster.failures.push(error);
        }
      });
    });
  }

  #reply(bytes: Buffer): void {
    this.#responses.push(bytes);
    const deliver = (): void => {
      const first = this.#responses.shift()!;
      this.#clock.run(() => {
        if (this.open) this.#pending.shift()!.accept(first);
      });
    };
    this.#lastResponseMs = this.#cluster.transmit(this.to, this.from, deliver, this.#lastResponseMs);
  }

  send(): void {
    assert.fail('tests send no requests without a response');
  }

  onClose(listener: (reason: SluiceError | undefined) => void): void {
    this.#onClose.push(listener);
  }

  close(): Promise<void> {
    this.#fail('CHANNEL_CLOSED');
    return Promise.resolve();
  }

  /** Closes the connection because the process at one end was killed. */
  reset(): void {
    this.#cluster.transmit(this.to, this.from, () => this.#fail('BROKER_DISCONNECTED'));
    this.#hangUp();
  }

  #fail(code: SluiceErrorCode): void {
    if (!this.open) return;
    this.open = false;
    this.#cluster.channels.delete(this);
    const error = new SluiceError(code, code, { retriable: true });
    for (const request of this.#pending.splice(0)) request.reject(error);
    for (const listener of this.#onClose) listener(error);
    this.#cluster.transmit(this.from, this.to, () => this.#hangUp());
  }

  #hangUp(): void {
    for (const listener of this.#serverClose.splice(0)) this.#node.clock.run(listener);
  }
}

/** Returns the records with offsets from `from` up to, but not including, `to`. */
export function recordsOf(log: Log, from = log.startOffset, to = log.endOffset) {
  const records: { offset: number; epoch: number; value: string }[] = [];
  for (let next = from; next < to;) {
    const read = log.reader.read(next, { maxBytes: 100_000, minOneBatch: true, upTo: to });
    assert.ok(read.ok, 'the log is readable');
    if (read.region === undefined) break;
    const bytes = Buffer.alloc(read.region.length);
    read.region.file.readSync(bytes, read.region.position);
    read.region.release();
    for (let at = 0; at + batch.BATCH_HEADER_BYTES <= bytes.length; at += batch.batchBytes(bytes, at)) {
      if (at + batch.batchBytes(bytes, at) > bytes.length) break;
      const epoch = batch.leaderEpoch(bytes, at);
      for (const record of readRecords(bytes, at, { maxUncompressedBytes: 1_000_000 })) {
        if (record.offset >= next && record.offset < to) {
          records.push({ offset: record.offset, epoch, value: String(record.value) });
        }
      }
      next = Math.max(next, batch.lastOffset(bytes, at) + 1);
    }
  }
  return records;
}

export const NONE = ErrorCode.NONE;
