/**
 * Several quorum instances with a simulated ZooKeeper ensemble and clock. Tests can kill and restart processes and cut
 * their connections to ZooKeeper and to each other. One seed determines everything random.
 */
import assert from 'node:assert/strict';
import type { Clock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { type Logger, silentLogger } from '../../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../../common/base/random.ts';
import { fetch } from '../../../../common/protocol/apis/fetch.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { NodeConnection } from '../../../connections/nodes/node-connection.ts';
import { EnsembleWorld, type EnsembleWorldOptions } from '../../../zookeeper/ensemble-world.test-support.ts';
import { openSession } from '../../../zookeeper/session.ts';
import type { BrokerRegistration } from '../../broker-registration.ts';
import type { MetadataImage } from '../../image.ts';
import { recordsOf } from '../../image-records.ts';
import { encodeRecord } from '../../records.ts';
import type { RecordStream } from '../../stream/record-stream.ts';
import { loadImage } from './store/load-image.ts';
import type { MultiLimits } from './store/plan-writes.ts';
import { ZooKeeperQuorum } from './zookeeper-quorum.ts';

export const SESSION_MS = 6000;
const FETCH_WAIT_MS = 1000;
const HANG_MS = 4000;
export const ROOT = '/sluice-test';

export interface WorldOptions extends EnsembleWorldOptions {
  readonly limits?: MultiLimits;
  /** The logger of all brokers. */
  readonly logger?: Logger;
}

export interface NodeOptions {
  /** The id of its log directory. */
  readonly identity?: string;
  /** The cluster id in its log directory, if there is one. */
  readonly clusterId?: string;
  /** sluice.zookeeper.take.over */
  readonly takeOver?: string;
}

export class QuorumWorld extends EnsembleWorld {
  readonly nodes = new Map<number, QuorumNode>();
  readonly limits: MultiLimits | undefined;
  readonly logger: Logger;
  /** Pairs `a-b` of brokers that cannot reach each other. Connections between them hang. */
  readonly cutLinks = new Set<string>();
  /** Running brokers whose listener refuses and closes connections. */
  readonly deaf = new Set<number>();

  constructor(options: WorldOptions = {}) {
    super(options);
    this.limits = options.limits;
    this.logger = options.logger ?? silentLogger;
  }

  /** Starts or restarts the process of a broker. */
  start(id: number, options: NodeOptions = {}): QuorumNode {
    const life = (this.nodes.get(id)?.life ?? 0) + 1;
    const node = new QuorumNode(this, id, life, options);
    this.nodes.set(id, node);
    return node;
  }

  get living(): QuorumNode[] {
    return [...this.nodes.values()].filter(({ alive }) => alive);
  }

  get active(): QuorumNode[] {
    return this.living.filter(({ quorum }) => quorum.isActiveController());
  }

  /** Waits until there is one active controller that all other brokers follow. */
  async leader(limitMs?: number): Promise<QuorumNode> {
    await this.until(
      () => {
        const [leader, ...others] = this.active;
        if (leader === undefined || others.length > 0) return false;
        const epoch = leader.quorum.controllerEpoch();
        return this.living.every(({ quorum }) => quorum.controllerEpoch() === epoch && quorum.image().epoch === epoch);
      },
      'one controller that all follow',
      limitMs,
    );
    return this.active[0]!;
  }

  /** Loads the image from the znodes with a separate session. */
  async stored(): Promise<MetadataImage> {
    const session = openSession(
      { connect: this.connect, sessionTimeoutMs: 10_000, connectionTimeoutMs: 10_000, maxInFlight: 100 },
      { clock: this.clock, random: this.random, transport: this.ensemble.transport('outsider'), logger: silentLogger },
    );
    const newId = (): string => assert.fail('all topics have ids');
    const { image, repairs } = await this.value(loadImage(session, { clusterId: 'any', epoch: 1, newId, nowMs: 1 }));
    assert.deepEqual(repairs, [], 'nothing is half done');
    await this.value(session.close());
    return image;
  }

  get connect(): string {
    return `${this.ensemble.connect}${ROOT}`;
  }

  reaches(from: number, to: number): boolean {
    return !this.cutLinks.has(`${from}-${to}`) && !this.cutLinks.has(`${to}-${from}`);
  }
}

/** The records of an image in a fixed order, for comparisons. */
export function contentOf(image: MetadataImage): string[] {
  return [...recordsOf(image)].map((record) => encodeRecord(record).toString('hex')).sort();
}

export class QuorumNode {
  readonly id: number;
  readonly life: number;
  readonly quorum: ZooKeeperQuorum;
  readonly failures: Error[] = [];
  readonly roles: boolean[] = [];
  readonly started: Promise<void>;
  /** The epoch of its registration. */
  brokerEpoch = -1;
  alive = true;
  readonly #world: QuorumWorld;

  constructor(world: QuorumWorld, id: number, life: number, options: NodeOptions) {
    const { identity = `directory-${id}`, clusterId, takeOver } = options;
    this.#world = world;
    this.id = id;
    this.life = life;
    this.quorum = new ZooKeeperQuorum(
      {
        brokerId: id,
        interBrokerListener: 'INTERNAL',
        connect: world.connect,
        sessionTimeoutMs: SESSION_MS,
        connectionTimeoutMs: SESSION_MS,
        maxInFlight: 10,
        takeOver,
        ...(world.limits === undefined ? {} : { limits: world.limits }),
        onFailure: (error) => this.failures.push(error),
      },
      {
        clock: this.#ownClock(),
        random: seededRandom(world.random.below(2 ** 31)),
        logger: world.logger,
        transport: world.ensemble.transport(this.client),
        connectController: ({ port }) => this.#connectTo(port),
      },
    );
    this.quorum.onRoleChange((active) => this.roles.push(active));
    this.started = this.quorum.clusterId(clusterId).then(() => this.quorum.start(identity));
    this.started.then(
      () => this.#register(identity),
      // The process exits if it cannot start.
      () => this.kill(),
    );
  }

  /** The name of this process in the simulated network. */
  get client(): string {
    return `broker-${this.id}-life-${this.life}`;
  }

  #register(identity: string): void {
    if (!this.alive) return;
    this.quorum.registerBroker(registrationOf(this.id, this.life, identity)).then(
      ({ brokerEpoch }) => {
        this.brokerEpoch = brokerEpoch;
      },
      () => undefined,
    );
  }

  /** Like kill -9: the process stops, its connections break, and its session stays until it times out. */
  kill(): void {
    this.alive = false;
    this.#world.ensemble.dropConnections(this.client);
    this.quorum.stream.close();
  }

  async stop(): Promise<void> {
    await this.#world.value(this.quorum.close());
    this.alive = false;
  }

  #ownClock(): Clock {
    const { clock } = this.#world;
    const ifAlive = (callback: () => void) => (): void => {
      if (this.alive) callback();
    };
    return {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, callback) => clock.after(delayMs, ifAlive(callback)),
      every: (periodMs, callback) => clock.every(periodMs, ifAlive(callback)),
      afterTurn: (callback) => clock.afterTurn(ifAlive(callback)),
    };
  }

  /** The port is the broker's id. */
  async #connectTo(port: number): Promise<NodeConnection> {
    const world = this.#world;
    const peer = world.nodes.get(port);
    if (!world.reaches(this.id, port)) {
      await new Promise<void>((resolve) => world.clock.after(HANG_MS, resolve));
      throw new SluiceError('BROKER_UNREACHABLE', 'timed out');
    }
    if (peer?.alive !== true || world.deaf.has(port)) {
      const cause = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
      throw new SluiceError('BROKER_UNREACHABLE', 'connect ECONNREFUSED', { cause });
    }
    const { clock } = world;
    return channelTo(peer.quorum.stream, clock, async (closed) => {
      if (!world.reaches(this.id, port)) {
        await Promise.race([new Promise<void>((resolve) => clock.after(HANG_MS, resolve)), closed]);
        throw new SluiceError('REQUEST_TIMED_OUT', 'timed out');
      }
      if (!peer.alive || world.deaf.has(port)) throw new SluiceError('BROKER_DISCONNECTED', 'gone');
    });
  }
}

/** A channel to the broker with this record stream. `deliver` can delay or drop responses. */
export function channelTo(
  stream: RecordStream,
  clock: Clock,
  deliver: (closed: Promise<never>) => Promise<void> = async () => undefined,
): NodeConnection {
  let close = (): void => undefined;
  const closed = new Promise<never>((_, reject) => {
    close = () => reject(new SluiceError('CHANNEL_CLOSED', 'closed'));
  });
  closed.catch(() => undefined);
  const request = async (api: { key: number }, body: never): Promise<unknown> => {
    const answer = answerOf(stream, clock, api.key === fetch.key, body);
    const reply = await Promise.race([answer, closed]);
    await deliver(closed);
    return reply;
  };
  return { request, close: async () => close() } as unknown as NodeConnection;
}

/** Responds like the handlers of a broker. */
async function answerOf(stream: RecordStream, clock: Clock, isFetch: boolean, body: never): Promise<unknown> {
  if (!isFetch) return answerSnapshot(stream, body);
  const { topics } = body as { topics: { partitions: { fetchOffset: number; lastFetchedEpoch: number }[] }[] };
  const { fetchOffset, lastFetchedEpoch } = topics[0]!.partitions[0]!;
  const answer = (part: object): unknown => ({
    errorCode: 0,
    responses: [
      { partitions: [{ errorCode: 0, snapshotId: { endOffset: -1, epoch: -1 }, records: Buffer.alloc(0), ...part }] },
    ],
  });
  const untilMs = clock.monotonicMs() + FETCH_WAIT_MS;
  for (;;) {
    const found = stream.read(fetchOffset, lastFetchedEpoch, 100_000);
    if (found.kind === 'closed') return answer({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
    if (found.kind === 'snapshot') return answer({ snapshotId: { endOffset: found.id.offset, epoch: found.id.epoch } });
    const leftMs = untilMs - clock.monotonicMs();
    if (found.bytes.length > 0 || leftMs <= 0) return answer({ records: Buffer.concat(found.bytes) });
    await new Promise<void>((resolve) => {
      const finish = (): void => {
        stop();
        timer.cancel();
        resolve();
      };
      const stop = stream.onChange(finish);
      const timer = clock.after(leftMs, finish);
    });
  }
}

async function answerSnapshot(stream: RecordStream, body: never): Promise<unknown> {
  const { topics } = body as {
    topics: { partitions: { snapshotId: { endOffset: number; epoch: number }; position: number }[] }[];
  };
  const { snapshotId, position } = topics[0]!.partitions[0]!;
  const content = await stream.snapshot({ offset: snapshotId.endOffset, epoch: snapshotId.epoch });
  const partition =
    content === undefined
      ? { errorCode: ErrorCode.SNAPSHOT_NOT_FOUND }
      : { errorCode: 0, size: content.length, unalignedRecords: content.subarray(position) };
  return { errorCode: 0, topics: [{ partitions: [partition] }] };
}

export function registrationOf(brokerId: number, life: number, directory: string): BrokerRegistration {
  const inBytes = (text: string): string => Buffer.from(text.padEnd(16, '.').slice(0, 16)).toString('base64url');
  return {
    brokerId,
    clusterId: 'any',
    incarnationId: inBytes(`life-${brokerId}-${life}`),
    endpoints: [
      { name: 'CLIENTS', host: 'clients.example', port: 1, securityProtocol: 0 },
      { name: 'INTERNAL', host: 'broker', port: brokerId, securityProtocol: 0 },
    ],
    rack: brokerId % 2 === 0 ? 'even' : null,
    logDirs: [inBytes(directory)],
    features: [{ name: 'group.version', minSupportedVersion: 0, maxSupportedVersion: 1 }],
    unfenced: true,
  };
}
