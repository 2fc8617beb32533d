/**
 * The quorum of a cluster that is migrating its metadata from ZooKeeper to KRaft while it serves clients.
 *
 * Until an operator confirms the migration, ZooKeeper holds the metadata and the KRaft controllers only elect a leader.
 * That leader then also becomes the ZooKeeper controller, retires the znodes and writes the metadata to the KRaft log.
 * Each broker switches to that log as soon as it has received the metadata from it. Partitions keep their leaders and
 * epochs.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import { suppressRepeats } from '../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { MetadataImage } from '../image.ts';
import { imageDifference } from '../image-difference.ts';
import { recordsOf } from '../image-records.ts';
import type { MetadataListener, MetadataQuorum, RoleListener, UnreadableTopics } from '../quorum.ts';
import type { MetadataRecord } from '../records.ts';
import type { SecurityImage } from '../security-image.ts';
import type { RecordStream } from '../stream/record-stream.ts';
import type { PeerServer } from './raft/peer-server.ts';
import type { RaftQuorum } from './raft/raft-quorum.ts';
import { subscribeTo } from './subscriptions.ts';
import type { ZooKeeperQuorum } from './zookeeper/zookeeper-quorum.ts';

export interface MigratingQuorumDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly zooKeeper: ZooKeeperQuorum;
  readonly controllers: RaftQuorum;
  /** Whether an operator has confirmed the migration. */
  readonly isConfirmed: (image: MetadataImage) => boolean;
  /** Called if the controllers cannot start. The broker should stop. */
  readonly onFailure: (error: Error) => void;
}

const CHECK_MS = 250;
/** Every node in the cluster fetches from the KRaft leader at least this often. */
const MAX_FETCH_INTERVAL_MS = 5000;

export class MigratingQuorum implements MetadataQuorum {
  readonly #dependencies: MigratingQuorumDependencies;
  /** Suppresses repeated messages, because every check finds the same problem again. */
  readonly #problemLogger: Logger;
  readonly #listeners = new Set<MetadataListener>();
  readonly #roleListeners = new Set<RoleListener>();
  readonly #migrationListeners = new Set<() => void>();
  #hasMigrated = false;
  #isClosing = false;
  #isMigrating = false;
  #timer: Timer | undefined;

  constructor(dependencies: MigratingQuorumDependencies) {
    this.#dependencies = dependencies;
    this.#problemLogger = suppressRepeats(dependencies.logger, dependencies.clock);
    const { zooKeeper, controllers } = dependencies;
    for (const quorum of [zooKeeper, controllers]) {
      quorum.subscribe((delta, image) => {
        if (this.#current === quorum) for (const listener of [...this.#listeners]) listener(delta, image);
      });
      quorum.onRoleChange((isActive) => {
        if (this.#current === quorum) this.#reportRole(isActive);
      });
    }
  }

  /** Whether this broker has switched to the KRaft metadata. */
  get hasMigrated(): boolean {
    return this.#hasMigrated;
  }

  get #current(): MetadataQuorum {
    return this.#hasMigrated ? this.#dependencies.controllers : this.#dependencies.zooKeeper;
  }

  /** Calls the listener when this broker switches to the KRaft metadata. */
  onMigrated(listener: () => void): () => void {
    return subscribeTo(this.#migrationListeners, listener);
  }

  /**
   * Resolves once either ZooKeeper or KRaft has provided the metadata. `joined` resolves when KRaft has. For
   * `directoryId`, see `ZooKeeperQuorum.start`.
   */
  async start(directoryId: string | undefined, joined: Promise<void>): Promise<void> {
    const { zooKeeper, clock, onFailure } = this.#dependencies;
    const moved = joined.then(() => this.#continueWithControllers());
    moved.catch(onFailure);
    this.#timer = clock.every(CHECK_MS, () => void this.#migrateIfConfirmed());
    const started = zooKeeper.start(directoryId);
    // After the migration, ZooKeeper has no controller, so this never resolves.
    started.catch(() => undefined);
    await Promise.race([started, moved]);
  }

  #continueWithControllers(): void {
    const { zooKeeper, controllers, logger } = this.#dependencies;
    if (this.#isClosing || this.#hasMigrated) return;
    this.#timer?.cancel();
    const before = zooKeeper.image();
    if (zooKeeper.isActiveController()) this.#reportRole(false);
    this.#hasMigrated = true;
    const image = controllers.image();
    logger.info('This broker has switched from ZooKeeper to KRaft metadata', { offset: image.offset });
    const delta = imageDifference(before, image);
    if (before.offset >= 0) for (const listener of [...this.#listeners]) listener(delta, image);
    for (const listener of [...this.#migrationListeners]) listener();
    if (controllers.isActiveController()) this.#reportRole(true);
    zooKeeper.close().catch((error: unknown) => {
      logger.warn('Failed to close the ZooKeeper session', { reason: messageOf(error) });
    });
  }

  #reportRole(isActive: boolean): void {
    for (const listener of [...this.#roleListeners]) listener(isActive);
  }

  /** The KRaft leader migrates the metadata. After a failure, it or its successor retries. */
  async #migrateIfConfirmed(): Promise<void> {
    const { zooKeeper, controllers, logger } = this.#dependencies;
    if (this.#isMigrating || this.#isClosing || !controllers.needsMetadata) return;
    if (!zooKeeper.hasMigrated && !this.#isReady(zooKeeper.image())) return;
    this.#isMigrating = true;
    try {
      const image = await zooKeeper.handOverMetadata();
      await controllers.importMetadata([...recordsOf(image)].filter((record) => !isConfirmation(record)));
      logger.info('Migrated the cluster metadata to the KRaft controllers', { topics: image.topics.byId.size });
    } catch (error) {
      this.#problemLogger.info('Metadata migration attempt failed, retrying', { reason: messageOf(error) });
    } finally {
      this.#isMigrating = false;
    }
  }

  #isReady(image: MetadataImage): boolean {
    const { zooKeeper, controllers, isConfirmed } = this.#dependencies;
    if (!isConfirmed(image)) return false;
    const fetching = controllers.fetchingNodes(MAX_FETCH_INTERVAL_MS);
    const missing = [...image.brokers.keys()].filter((id) => !fetching.has(id));
    const unreadable = [...(zooKeeper.unreadableTopics?.reasons.keys() ?? [])];
    if (missing.length === 0 && unreadable.length === 0) return true;
    const fields = missing.length > 0 ? { brokers: missing } : { unreadableTopics: unreadable };
    this.#problemLogger.warn('Metadata migration to KRaft cannot start yet', {
      ...fields,
      remedy:
        missing.length > 0
          ? 'Start these brokers with zookeeper.metadata.migration.enable=true, or remove them from the cluster.'
          : 'Repair the znodes of these topics, or delete the topics.',
    });
    return false;
  }

  get isComplete(): boolean {
    return this.#current.isComplete;
  }

  image(): MetadataImage {
    return this.#current.image();
  }

  provisionalSecurity(): SecurityImage {
    return this.#dependencies.controllers.provisionalSecurity();
  }

  isActiveController(): boolean {
    return this.#current.isActiveController();
  }

  controllerId(): BrokerId {
    return this.#current.controllerId();
  }

  controllerEpoch(): LeaderEpoch {
    return this.#current.controllerEpoch();
  }

  controllerAddress(): { readonly host: string; readonly port: number } | undefined {
    return this.#current.controllerAddress();
  }

  voterAddress(nodeId: BrokerId): { readonly host: string; readonly port: number } | undefined {
    return this.#current.voterAddress?.(nodeId);
  }

  /** The records that brokers follow while ZooKeeper has the metadata. */
  get stream(): RecordStream {
    return this.#dependencies.zooKeeper.stream;
  }

  get controllerProblem(): string | undefined {
    return this.#current.controllerProblem;
  }

  lagProblem(maxSilentMs: number): string | undefined {
    return this.#current.lagProblem?.(maxSilentMs);
  }

  wasRemovedWhileAway(topicId: Uuid, partition: number): boolean {
    return this.#current.wasRemovedWhileAway?.(topicId, partition) ?? false;
  }

  async stepDown(): Promise<void> {
    await this.#current.stepDown?.();
  }

  async hasLostMajority(): Promise<boolean> {
    return (await this.#current.hasLostMajority?.()) ?? false;
  }

  hasDeleted(topicId: Uuid): boolean {
    return this.#current.hasDeleted?.(topicId) ?? false;
  }

  get unreadableTopics(): UnreadableTopics | undefined {
    return this.#current.unreadableTopics;
  }

  peers(): PeerServer | undefined {
    return this.#dependencies.controllers.peers();
  }

  onRoleChange(listener: RoleListener): () => void {
    return subscribeTo(this.#roleListeners, listener);
  }

  subscribe(listener: MetadataListener): () => void {
    return subscribeTo(this.#listeners, listener);
  }

  append(records: readonly MetadataRecord[]): Promise<Offset> {
    return this.#current.append(records);
  }

  /** Lets another broker become the controller. */
  resign(reason: string): void {
    const { zooKeeper, controllers } = this.#dependencies;
    if (this.#hasMigrated) controllers.resign(reason);
    else zooKeeper.resign(reason);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    this.#timer?.cancel();
    await Promise.all([this.#dependencies.controllers.close(), this.#dependencies.zooKeeper.close()]);
  }
}

/** The config that confirms the migration is not copied, because brokers without ZooKeeper reject it. */
function isConfirmation(record: MetadataRecord): boolean {
  return record.kind === 'config' && record.value.name === 'sluice.zookeeper.migration.confirm';
}
