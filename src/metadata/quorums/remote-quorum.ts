/**
 * The metadata quorum of a broker that follows one other node, which is always the controller and has a fixed address.
 * For several brokers on one machine.
 */

import { assert } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf, SluiceError } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../base/units.ts';
import type { NodeConnection } from '../../network/nodes/node-connection.ts';
import { describeCluster } from '../../protocol/apis/describe-cluster.ts';
import { ErrorCode, errorName } from '../../protocol/error-codes.ts';
import type { MetadataDelta } from '../delta.ts';
import { emptyImage, type MetadataImage } from '../image.ts';
import type { MetadataListener, MetadataQuorum } from '../quorum.ts';
import { RecordStream } from '../stream/record-stream.ts';
import { StreamFollower } from '../stream/stream-follower.ts';
import { subscribeTo } from './subscriptions.ts';

export interface RemoteQuorumOptions {
  readonly brokerId: BrokerId;
  readonly brokerEpoch: () => number;
  /** If the id is undefined, the node at this address reports the id of the controller. */
  readonly controller: { readonly id: BrokerId | undefined; readonly host: string; readonly port: number };
  /** How long the start waits for the controller (initial.broker.registration.timeout.ms). Default: no limit. */
  readonly maxWaitMs?: number;
}

export interface RemoteQuorumDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly connect: (address: { readonly host: string; readonly port: number }) => Promise<NodeConnection>;
}

/** The endpoint type of DescribeCluster for controllers. */
const CONTROLLERS = 2;
const RETRY_MS = 200;
/** How often a waiting start is logged. */
const LOG_PERIOD_MS = 5000;

export class RemoteQuorum implements MetadataQuorum {
  /** Always closed, because this broker is never the controller. */
  readonly stream: RecordStream;
  readonly #options: RemoteQuorumOptions;
  readonly #dependencies: RemoteQuorumDependencies;
  readonly #listeners = new Set<MetadataListener>();
  #follower: StreamFollower | undefined;
  #image: MetadataImage = emptyImage('');
  readonly #maxWaitMs: number;
  #controllerId: BrokerId;
  #closed = false;
  #onFirstImage: () => void = () => undefined;
  #rejectClosing: (error: SluiceError) => void = () => undefined;
  /** Rejects when the quorum is closed. */
  readonly #closing = new Promise<never>((_, reject) => {
    this.#rejectClosing = reject;
  });

  constructor(options: RemoteQuorumOptions, dependencies: RemoteQuorumDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#maxWaitMs = options.maxWaitMs ?? Number.POSITIVE_INFINITY;
    this.#controllerId = options.controller.id ?? -1;
    this.stream = new RecordStream({}, dependencies);
    this.#closing.catch(() => undefined);
  }

  /**
   * Resolves with the cluster id of the controller, or undefined if it is part of a KRaft quorum, whose log this broker has to
   * follow. Waits until the controller responds, and rejects with CONTROLLER_UNREACHABLE after
   * `maxWaitMs`.
   */
  async clusterId(): Promise<string | undefined> {
    const { clock, logger } = this.#dependencies;
    const deadlineMs = clock.monotonicMs() + this.#maxWaitMs;
    let lastLogMs = clock.monotonicMs();
    for (;;) {
      try {
        return await Promise.race([this.#fetchClusterId(), this.#closing]);
      } catch (error) {
        if (this.#closed) throw error;
        if (clock.monotonicMs() >= deadlineMs) throw this.#unreachable(messageOf(error));
        if (clock.monotonicMs() - lastLogMs >= LOG_PERIOD_MS) {
          lastLogMs = clock.monotonicMs();
          logger.warn('Waiting for the controller', { reason: messageOf(error) });
        }
      }
      const pause = new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
      await Promise.race([pause, this.#closing]);
    }
  }

  async #fetchClusterId(): Promise<string | undefined> {
    const channel = await this.#dependencies.connect(this.#options.controller);
    try {
      // Only the controllers of a KRaft quorum describe controllers.
      const quorum = await channel.request(describeCluster, { endpointType: CONTROLLERS });
      if (quorum.errorCode === ErrorCode.NONE) return undefined;
      const { errorCode, clusterId, controllerId } = await channel.request(describeCluster, {});
      if (errorCode !== ErrorCode.NONE || clusterId === '') {
        const name = errorName(errorCode === ErrorCode.NONE ? ErrorCode.UNKNOWN_SERVER_ERROR : errorCode);
        throw new SluiceError(name, `the controller returned no cluster id: ${name}`, { retriable: true });
      }
      if (this.#options.controller.id === undefined) this.#controllerId = controllerId;
      return clusterId;
    } finally {
      void channel.close();
    }
  }

  #unreachable(reason: string): SluiceError {
    const { controller } = this.#options;
    const where = `${controller.host}:${controller.port}`;
    return new SluiceError(
      'CONTROLLER_UNREACHABLE',
      `no controller at ${where} within ${this.#maxWaitMs} ms: ${reason}`,
      {
        remedy:
          'Start the controller first, and check its address in controller.quorum.voters or controller.quorum.bootstrap.servers.',
      },
    );
  }

  /** Needs the cluster id, so that the broker does not follow another cluster. */
  async start(clusterId?: string): Promise<void> {
    assert(clusterId !== undefined, 'the cluster is known');
    this.#image = emptyImage(clusterId);
    const { clock, logger, connect } = this.#dependencies;
    const { brokerId, brokerEpoch, controller } = this.#options;
    const first = new Promise<void>((resolve, reject) => {
      const timer = clock.after(
        this.#maxWaitMs,
        () => reject(this.#unreachable('the node at this address does not provide the cluster metadata')),
        { keepsProcessAlive: true },
      );
      this.#onFirstImage = () => {
        timer.cancel();
        resolve();
      };
    });
    this.#follower = new StreamFollower(
      { brokerId, brokerEpoch, image: this.#image },
      { clock, logger, connect: () => connect(controller), onChange: (image, delta) => this.#changed(image, delta) },
    );
    this.#follower.start();
    await first;
  }

  #changed(image: MetadataImage, delta: MetadataDelta): void {
    const first = this.#image.offset < 0;
    this.#image = image;
    if (first) this.#onFirstImage();
    else for (const listener of this.#listeners) listener(delta, image);
  }

  image(): MetadataImage {
    return this.#image;
  }

  isActiveController(): boolean {
    return false;
  }

  controllerId(): BrokerId {
    return this.#controllerId;
  }

  controllerEpoch(): LeaderEpoch {
    return this.#image.epoch;
  }

  controllerAddress(): { readonly host: string; readonly port: number } {
    return this.#options.controller;
  }

  onRoleChange(): () => void {
    return () => undefined;
  }

  append(): Promise<Offset> {
    return Promise.reject(
      new SluiceError('NOT_CONTROLLER', 'this broker is not the active controller', { retriable: true }),
    );
  }

  subscribe(listener: MetadataListener): () => void {
    return subscribeTo(this.#listeners, listener);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#rejectClosing(new SluiceError('QUORUM_CLOSED', 'the metadata quorum was closed'));
    this.#onFirstImage();
    await this.#follower?.stop();
  }
}
