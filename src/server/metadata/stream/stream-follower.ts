/**
 * Follows the active controller's record stream: loads a snapshot, then applies records and reports each new image. It
 * never goes back to an earlier epoch. The quorum is responsible for finding the controller and handling its loss.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { pushAll } from '../../../common/base/collections/push-all.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { type Backoff, backoffMs, Sleeper } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../../common/base/units.ts';
import { METADATA_TOPIC_UUID } from '../../../common/base/uuid.ts';
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import { fetchSnapshot } from '../../../common/protocol/apis/fetch-snapshot.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { matchesChecksum, wholeBatchBytes } from '../../../common/records/bounds.ts';
import type { NodeConnection } from '../../connections/nodes/node-connection.ts';
import { isRefused } from '../../connections/nodes/node-connector.ts';
import type { MetadataDelta } from '../delta.ts';
import type { MetadataImage } from '../image.ts';
import { applyRecords } from '../image-builder.ts';
import { imageDifference } from '../image-difference.ts';
import { TransactionFilter, unpack } from '../quorums/metadata-batches.ts';
import { METADATA_TOPIC } from '../quorums/metadata-log.ts';
import { decodeSnapshot, type SnapshotId } from '../quorums/snapshot-file.ts';
import type { MetadataRecord } from '../records.ts';

export interface StreamFollowerOptions {
  readonly brokerId: BrokerId;
  /** The epoch of this broker, -1 before it has registered. The controller uses it to identify the registration. */
  readonly brokerEpoch: () => number;
}

export interface StreamFollowerDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Connects to the active controller. Undefined if none is known. Rejects like `NodeClient.connect`. */
  readonly connect: () => Promise<NodeConnection | undefined>;
  /** Called for each new image, in order. */
  readonly onChange: (image: MetadataImage, delta: MetadataDelta) => void;
  /** Called when the controller is unreachable. `refused` means that its host answers, but the port is closed. */
  readonly onUnreachable?: (refused: boolean) => void;
}

/** How long the controller may wait for new records. A response that takes much longer means that it hangs. */
const MAX_WAIT_MS = 1000;
const REQUEST_TIMEOUT_MS = 4000;
const MAX_BYTES = 8 * 2 ** 20;
const BACKOFF: Backoff = { firstMs: 20, maxMs: 500 };

export class StreamFollower {
  readonly #options: StreamFollowerOptions;
  readonly #dependencies: StreamFollowerDependencies;
  #image: MetadataImage;
  #channel: NodeConnection | undefined;
  #running = false;
  /** When the active controller last sent a response. Other brokers do not count. */
  #lastFetchMs = Number.NEGATIVE_INFINITY;
  #loop: Promise<void> = Promise.resolve();
  readonly #sleeper = new Sleeper();
  #lastContactMs: number;

  constructor(
    options: StreamFollowerOptions & { readonly image: MetadataImage },
    dependencies: StreamFollowerDependencies,
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#image = options.image;
    this.#lastContactMs = dependencies.clock.monotonicMs();
  }

  /**
   * Time since the address of the controller last answered. A refused connection counts, because the host has answered.
   */
  silentMs(): number {
    return this.#dependencies.clock.monotonicMs() - this.#lastContactMs;
  }

  get image(): MetadataImage {
    return this.#image;
  }

  /** Whether the active controller has sent a response recently. */
  get isFollowing(): boolean {
    return this.#dependencies.clock.monotonicMs() - this.#lastFetchMs < 2 * MAX_WAIT_MS;
  }

  start(): void {
    if (this.#running) return;
    this.#running = true;
    this.#loop = this.#follow();
  }

  /** Closes the connection and connects again at once, because the controller or its address has changed. */
  reconnect(): void {
    void this.#channel?.close();
    this.#sleeper.wake();
  }

  #recordContact(): void {
    this.#lastContactMs = this.#dependencies.clock.monotonicMs();
  }

  /** Resolves when `onChange` is no longer called. */
  async stop(): Promise<void> {
    this.#running = false;
    this.reconnect();
    await this.#loop;
  }

  async #follow(): Promise<void> {
    const { logger, onUnreachable } = this.#dependencies;
    let failures = 0;
    while (this.#running) {
      try {
        this.#channel = await this.#dependencies.connect();
        this.#recordContact();
        if (this.#channel !== undefined && this.#running) {
          await this.#fetchFrom(this.#channel, () => {
            failures = 0;
          });
        }
      } catch (error) {
        if (!this.#running) break;
        logger.debug('Metadata stream interrupted', { reason: messageOf(error) });
        if (!isTimeout(error)) this.#recordContact();
        if (error instanceof SluiceError && error.code === 'BROKER_UNREACHABLE') onUnreachable?.(isRefused(error));
      }
      void this.#channel?.close();
      this.#channel = undefined;
      if (this.#running) await this.#sleeper.sleep(this.#dependencies.clock, backoffMs(BACKOFF, ++failures));
    }
    void this.#channel?.close();
  }

  /** Fetches until the peer is no longer the controller. Throws if a fetch or the connection fails. */
  async #fetchFrom(channel: NodeConnection, onProgress: () => void): Promise<void> {
    while (this.#running) {
      const { responses, errorCode } = await channel.request(fetch, this.#request(), {
        timeoutMs: REQUEST_TIMEOUT_MS,
      });
      this.#recordContact();
      if (!this.#running) return;
      const response = responses[0]?.partitions[0];
      if (errorCode !== ErrorCode.NONE) throw errorFrom(errorCode);
      if (response === undefined) throw new SluiceError('MALFORMED_RESPONSE', 'the response has no metadata partition');
      if (response.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) {
        this.#lastFetchMs = Number.NEGATIVE_INFINITY;
        return;
      }
      if (response.errorCode !== ErrorCode.NONE) throw errorFrom(response.errorCode);
      this.#lastFetchMs = this.#dependencies.clock.monotonicMs();
      onProgress();
      const { epoch, endOffset } = response.snapshotId;
      if (endOffset >= 0) await this.#load(channel, { offset: endOffset, epoch });
      else if (response.records !== null) this.#apply(response.records);
    }
  }

  #request() {
    const { brokerId, brokerEpoch } = this.#options;
    const { offset, epoch, clusterId } = this.#image;
    const partition = {
      partition: 0,
      currentLeaderEpoch: -1,
      fetchOffset: offset + 1,
      lastFetchedEpoch: offset < 0 ? -1 : epoch,
      logStartOffset: -1,
      partitionMaxBytes: MAX_BYTES,
    };
    return {
      clusterId,
      replicaState: { replicaId: brokerId, replicaEpoch: brokerEpoch() },
      maxWaitMs: MAX_WAIT_MS,
      minBytes: 1,
      maxBytes: MAX_BYTES,
      topics: [{ topic: METADATA_TOPIC, topicId: METADATA_TOPIC_UUID, partitions: [partition] }],
      forgottenTopicsData: [],
    };
  }

  #apply(records: Buffer): void {
    const transactions = new TransactionFilter();
    const applied: MetadataRecord[] = [];
    let last: { readonly offset: Offset; readonly epoch: LeaderEpoch } | undefined;
    for (let at = 0; at < records.length;) {
      const size = wholeBatchBytes(records, at);
      if (size <= 0 || !matchesChecksum(records, at)) throw corruptStream('a damaged batch');
      if (batch.baseOffset(records, at) !== (last?.offset ?? this.#image.offset) + 1) throw corruptStream('a gap');
      if (!batch.isControl(batch.attributes(records, at))) pushAll(applied, transactions.filter(unpack(records, at)));
      last = { offset: batch.lastOffset(records, at), epoch: batch.leaderEpoch(records, at) };
      at += size;
    }
    if (last === undefined) return;
    if (transactions.isOpen) throw corruptStream('an incomplete transaction');
    const { image, delta } = applyRecords(this.#image, applied, last.offset, last.epoch);
    this.#image = image;
    this.#dependencies.onChange(image, delta);
  }

  async #load(channel: NodeConnection, id: SnapshotId): Promise<void> {
    if (id.epoch < this.#image.epoch) {
      throw new SluiceError(
        'STALE_CONTROLLER',
        `the snapshot has controller epoch ${id.epoch}, but this broker has followed epoch ${this.#image.epoch}`,
      );
    }
    const parts: Buffer[] = [];
    let position = 0;
    for (;;) {
      const part = await this.#fetchSnapshotPart(channel, id, position);
      if (!this.#running) return;
      parts.push(part.bytes);
      position += part.bytes.length;
      if (position >= part.size) break;
      if (part.bytes.length === 0) throw corruptStream('an empty snapshot chunk');
    }
    const { image } = decodeSnapshot(Buffer.concat(parts), id, this.#image.clusterId);
    const delta = imageDifference(this.#image, image);
    this.#dependencies.logger.info('Metadata snapshot loaded', { offset: id.offset, epoch: id.epoch });
    this.#image = image;
    this.#dependencies.onChange(image, delta);
  }

  async #fetchSnapshotPart(
    channel: NodeConnection,
    id: SnapshotId,
    position: number,
  ): Promise<{ readonly bytes: Buffer; readonly size: number }> {
    const wanted = {
      partition: 0,
      currentLeaderEpoch: id.epoch,
      snapshotId: { endOffset: id.offset, epoch: id.epoch },
      position,
    };
    const { brokerId } = this.#options;
    const { topics, errorCode } = await channel.request(
      fetchSnapshot,
      {
        clusterId: this.#image.clusterId,
        replicaId: brokerId,
        maxBytes: MAX_BYTES,
        topics: [{ name: METADATA_TOPIC, partitions: [wanted] }],
      },
      { timeoutMs: REQUEST_TIMEOUT_MS },
    );
    if (errorCode !== ErrorCode.NONE) throw errorFrom(errorCode);
    const answer = topics[0]?.partitions[0];
    if (answer === undefined) throw corruptStream('no response for a snapshot');
    if (answer.errorCode !== ErrorCode.NONE) throw errorFrom(answer.errorCode);
    return { bytes: answer.unalignedRecords ?? Buffer.alloc(0), size: answer.size };
  }
}

function errorFrom(errorCode: number): SluiceError {
  const name = errorName(errorCode);
  return new SluiceError(name, `the controller rejected a metadata fetch: ${name}`, { retriable: true });
}

function corruptStream(what: string): SluiceError {
  return new SluiceError('CORRUPT_METADATA', `the metadata stream contains ${what}`, { retriable: true });
}

/** Whether the host did not answer at all. The host or the network may be down. */
function isTimeout(error: unknown): boolean {
  if (!(error instanceof SluiceError)) return false;
  return error.code === 'REQUEST_TIMED_OUT' || (error.code === 'BROKER_UNREACHABLE' && !isRefused(error));
}
