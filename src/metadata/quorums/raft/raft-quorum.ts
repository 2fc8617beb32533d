/** The metadata quorum of several nodes (KRaft). The state machine decides; this class connects it to the broker. */

import { assert } from '../../../base/assert.ts';
import { diskErrorText, diskRemedy } from '../../../base/disk-remedy.ts';
import { SluiceError } from '../../../base/errors.ts';
import { pushAll } from '../../../base/push-all.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../../base/units.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { Nodes } from '../../../network/nodes/node-client.ts';
import type { Address } from '../../../network/nodes/node-connector.ts';
import type { LogDependencies } from '../../../storage/log/log.ts';
import { emptyImage, type MetadataImage } from '../../image.ts';
import type { MetadataListener, MetadataQuorum, RoleListener } from '../../quorum.ts';
import { METADATA_VERSION_FEATURE, type MetadataRecord, newRecord } from '../../records.ts';
import { RecordStream } from '../../stream/record-stream.ts';
import { packAtomic } from '../metadata-batches.ts';
import { metadataLogDirectory } from '../metadata-log.ts';
import { SnapshotWriter } from '../snapshot-writer.ts';
import { subscribeTo } from '../subscriptions.ts';
import type { ImageChange } from './committed-image.ts';
import { isEstablished } from './leadership.ts';
import { splitBatches } from './log-batch.ts';
import { PeerClient } from './peer-client.ts';
import { PeerServer } from './peer-server.ts';
import { latestVoters } from './quorum-history.ts';
import { RaftLog } from './raft-log.ts';
import { RaftNode } from './raft-node.ts';
import type { RaftOptions, RaftState } from './raft-state.ts';
import type { VoterSet } from './voters.ts';

export interface RaftQuorumOptions {
  /** metadata.log.dir, which contains the directory `__cluster_metadata-0`. */
  readonly directory: string;
  readonly raft: Omit<RaftOptions, 'self'>;
  readonly nodeId: BrokerId;
  /** `controller.quorum.voters`; empty if the log has the voters. */
  readonly configuredVoters: VoterSet;
  /** The first records of a new cluster, unless `kafka-storage format` has chosen others. */
  readonly bootstrapRecords: readonly MetadataRecord[];
  /** Whether the first metadata come from another quorum. Until `importMetadata`, no node is the active controller. */
  readonly awaitsMetadata?: boolean | undefined;
  /** The epoch of this broker, -1 before it has registered. */
  readonly brokerEpoch: () => number;
  readonly segmentBytes: number;
  readonly segmentMs: number;
  readonly snapshotAfterBytes: number;
  readonly snapshotAfterMs: number;
  readonly fetchMaxBytes: number;
  readonly fetchSnapshotMaxBytes: number;
  /** Called when the node can no longer take part. The broker should stop. */
  readonly onFailure: (error: Error) => void;
}

export interface RaftQuorumDependencies extends LogDependencies {
  readonly controllers: Nodes<Address>;
}

export interface RaftIdentity {
  readonly clusterId: string;
  /** The id of the directory that contains the log. */
  readonly directoryId: Uuid;
  /** Whether this voter has lost its log, because its cluster exists but its directories are new. */
  readonly isRestoring: boolean;
  /** The voters of the cluster, if they are not those in `controller.quorum.voters`. The log can have newer ones. */
  readonly voters?: VoterSet;
  /** See `RaftState.asksToVote`. */
  readonly isJoining?: boolean;
  /** Called before the start if the log has no voters. If it rejects, `start` rejects too. */
  readonly onLogWithoutVoters?: () => Promise<void>;
}

/** Maximum number of uncommitted appends. More than this means that no majority answers. */
const MAX_APPENDS_IN_FLIGHT = 10_000;
/** How long an election may take before clients get the reason for the delay. */
const MAX_ELECTION_MS = 3000;
/** How long a leader that stops waits for the other voters to acknowledge its resignation. */
const MAX_RESIGNATION_MS = 500;

interface Append {
  readonly lastOffset: Offset;
  readonly resolve: (offset: Offset) => void;
  readonly reject: (error: Error) => void;
}

/** What exists while the quorum runs. */
interface Running {
  readonly log: RaftLog;
  readonly node: RaftNode;
  readonly client: PeerClient;
  readonly snapshots: SnapshotWriter;
}

export class RaftQuorum implements MetadataQuorum {
  /** Always closed: the other nodes read the log itself. */
  readonly stream: RecordStream;
  readonly #options: RaftQuorumOptions;
  readonly #dependencies: RaftQuorumDependencies;
  readonly #listeners = new Set<MetadataListener>();
  readonly #roleListeners = new Set<RoleListener>();
  #running: Running | undefined;
  #peers: PeerServer | undefined;
  #appends: Append[] = [];
  #isActive = false;
  /** The last epoch in which this node prepared to be the active controller. */
  #preparedEpoch: LeaderEpoch = -1;
  #leaderLostMs: number | undefined;
  #isComplete = false;
  #isClosed = false;
  #onComplete: () => void = () => undefined;
  #onResigned: () => void = () => undefined;

  constructor(options: RaftQuorumOptions, dependencies: RaftQuorumDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.stream = new RecordStream({}, dependencies);
  }

  peers(): PeerServer | undefined {
    return this.#peers;
  }

  async start(identity?: RaftIdentity): Promise<void> {
    assert(identity !== undefined, 'the cluster is known');
    const { clusterId, voters: configuredVoters = this.#options.configuredVoters } = identity;
    const log = await RaftLog.open(
      { ...this.#options, directory: metadataLogDirectory(this.#options.directory), clusterId, configuredVoters },
      {
        ...this.#dependencies,
        onReplaced: (change) => this.#publish(change),
        onFailure: (error) => this.#options.onFailure(this.#writeFailed(error)),
      },
    );
    try {
      if (!log.hasVoters) await identity.onLogWithoutVoters?.();
    } catch (error) {
      await log.close();
      throw error;
    }
    if (this.#isClosed) return log.close();
    const client = new PeerClient(
      { ...this.#options, clusterId, ...this.#options.raft },
      { logger: this.#dependencies.logger, controllers: this.#dependencies.controllers },
    );
    const node = this.#createNode(identity, log, client);
    const snapshots = this.#createSnapshotWriter(log, node);
    this.#running = { log, node, client, snapshots };
    this.#peers = new PeerServer(
      { clusterId },
      {
        clock: this.#dependencies.clock,
        node,
        readLog: (offset, maxBytes) => log.read(offset, maxBytes),
        readSnapshot: (id, position, maxBytes) => log.readSnapshot(id, position, maxBytes),
      },
    );
    const complete = new Promise<void>((resolve) => {
      this.#onComplete = resolve;
    });
    snapshots.start(log.log.size);
    node.start();
    await complete;
  }

  #createNode(
    { directoryId, isRestoring, isJoining = false }: RaftIdentity,
    log: RaftLog,
    client: PeerClient,
  ): RaftNode {
    const self = { id: this.#options.nodeId, directoryId };
    return new RaftNode({ ...this.#options.raft, self }, log.load({ isRestoring, isJoining }), {
      ...this.#dependencies,
      storage: log,
      send: (to, request, done) => client.send(to, request, done),
      onChange: (state, before) => this.#changed(state, before),
      onFailure: (reason) => this.#options.onFailure(new SluiceError('METADATA_DIVERGED', reason)),
    });
  }

  #createSnapshotWriter(log: RaftLog, node: RaftNode): SnapshotWriter {
    const { directory, snapshotAfterBytes: afterBytes, snapshotAfterMs: afterMs } = this.#options;
    return new SnapshotWriter(
      { directory: metadataLogDirectory(directory), afterBytes, afterMs },
      {
        ...this.#dependencies,
        log: () => log.log,
        source: () => {
          const { image, timestamp, isInTransaction } = log.committed;
          if (isInTransaction || log.log.offline || image.offset < 0) return undefined;
          return { image, timestamp, quorumRecords: log.quorumRecords(node.state.history) };
        },
        onWritten: () =>
          void node.handle({ kind: 'cleaned', startOffset: log.log.startOffset, snapshots: log.snapshots() }),
      },
    );
  }

  #changed(state: RaftState, before: RaftState): void {
    const { log } = this.#running!;
    if (state.mayVote && !before.mayVote) log.endRestoring();
    if (before.asksToVote && !state.asksToVote) log.endJoining();
    const isLeader = state.role.kind === 'leader';
    if (state.highWatermark !== before.highWatermark) {
      log.log.updateHighWatermark(state.highWatermark);
      // The active controller first sends the new high watermark, so that all nodes apply a large change at the same time.
      if (isLeader && this.#isActive) this.#dependencies.clock.afterTurn(() => this.#applyCommitted());
      else this.#applyCommitted();
    }
    if (state.leader?.id !== before.leader?.id || state.epoch !== before.epoch) this.#leaderChanged(state);
    if (!isLeader && before.role.kind === 'leader') this.#stopLeading();
    if (isLeader) this.#prepareIfEstablished(state);
    this.#checkComplete(state);
    const { role } = state;
    const others = latestVoters(state.history).filter(({ id }) => id !== this.#options.nodeId);
    if (role.kind !== 'resigned' || others.every(({ id }) => role.acknowledged.has(id))) this.#onResigned();
  }

  #applyCommitted(): void {
    const { log, node, snapshots } = this.#running!;
    const change = log.committed.commit(node.state.highWatermark);
    if (change === undefined) return;
    snapshots.recordGrowth(change.bytes);
    this.#publish(change);
    snapshots.writeIfDue();
  }

  #leaderChanged({ leader, epoch }: RaftState): void {
    const { logger, clock } = this.#dependencies;
    this.#leaderLostMs = leader === undefined ? (this.#leaderLostMs ?? clock.monotonicMs()) : undefined;
    if (leader !== undefined) logger.info('Metadata quorum has a leader', { leaderId: leader.id, epoch });
  }

  /** Calls the listeners, then resolves the appends that are now committed. */
  #publish({ image, delta }: ImageChange): void {
    for (const listener of this.#listeners) listener(delta, image);
    while (this.#appends.length > 0 && this.#appends[0]!.lastOffset <= image.offset) {
      const { lastOffset, resolve } = this.#appends.shift()!;
      resolve(lastOffset);
    }
  }

  /** A leader is established when it has committed a record of its epoch, because then its image is complete. */
  #prepareIfEstablished(state: RaftState): void {
    const { epoch } = state;
    if (!isEstablished(state) || this.#preparedEpoch === epoch || this.needsMetadata) return;
    this.#preparedEpoch = epoch;
    const first = this.#firstRecords();
    const prepared = first.length === 0 ? Promise.resolve() : this.#append(first);
    // If that fails, this node has stopped leading.
    prepared.then(
      () => this.#becomeActive(epoch),
      () => undefined,
    );
  }

  /** Whether this node leads the quorum, and the first metadata must come from another one. */
  get needsMetadata(): boolean {
    const state = this.#running?.node.state;
    if (this.#options.awaitsMetadata !== true || state === undefined || !isEstablished(state)) return false;
    return !this.image().features.has(METADATA_VERSION_FEATURE);
  }

  /** Writes the first metadata. Resolves when they are committed. Then this node is the active controller. */
  async importMetadata(records: readonly MetadataRecord[]): Promise<void> {
    if (!this.needsMetadata) throw notActive();
    if (this.#running!.log.committed.isInTransaction) {
      await this.#append([newRecord('abortTransaction', { reason: 'the controller stopped during the import' })]);
    }
    await this.#append(records);
  }

  /** The nodes that have fetched the log within this time, if this node leads. Includes this node. */
  fetchingNodes(withinMs: number): ReadonlySet<BrokerId> {
    const role = this.#running?.node.state.role;
    if (role?.kind !== 'leader') return new Set();
    const sinceMs = this.#dependencies.clock.monotonicMs() - withinMs;
    const fetching = [...role.replicas.values()].filter(({ fetchedMs }) => fetchedMs >= 0 && fetchedMs >= sinceMs);
    return new Set([this.#options.nodeId, ...fetching.map(({ key }) => key.id)]);
  }

  #firstRecords(): MetadataRecord[] {
    const { committed, bootstrapRecords } = this.#running!.log;
    const records: MetadataRecord[] = [];
    if (committed.isInTransaction) {
      const reason = 'the controller stopped before the end of the transaction';
      records.push(newRecord('abortTransaction', { reason }));
    }
    if (!committed.image.features.has(METADATA_VERSION_FEATURE)) {
      pushAll(records, bootstrapRecords.length > 0 ? bootstrapRecords : this.#options.bootstrapRecords);
    }
    return records;
  }

  #becomeActive(epoch: LeaderEpoch): void {
    const state = this.#running?.node.state;
    if (state?.role.kind !== 'leader' || state.epoch !== epoch || this.#isClosed) return;
    this.#isActive = true;
    this.#dependencies.logger.info('This node is the active controller', { epoch });
    for (const listener of [...this.#roleListeners]) listener(true);
    this.#checkComplete(state);
  }

  #stopLeading(): void {
    // Appends that are committed must succeed, even if they are not applied yet.
    this.#applyCommitted();
    const appends = this.#appends;
    this.#appends = [];
    for (const { reject } of appends) reject(notActive());
    if (!this.#isActive) return;
    this.#isActive = false;
    for (const listener of [...this.#roleListeners]) listener(false);
  }

  /** The start waits until the image has everything that was committed when this node found the leader. */
  #checkComplete({ role, highWatermark }: RaftState): void {
    if (this.#isComplete) return;
    const hasAll =
      role.kind === 'leader'
        ? this.#isActive
        : role.kind === 'follower' && role.committedEnd >= 0 && highWatermark >= role.committedEnd;
    if (!hasAll || !this.image().features.has(METADATA_VERSION_FEATURE)) return;
    this.#isComplete = true;
    this.#onComplete();
  }

  image(): MetadataImage {
    return this.#running?.log.committed.image ?? emptyImage('');
  }

  isActiveController(): boolean {
    return this.#isActive;
  }

  controllerId(): BrokerId {
    return this.#running?.node.state.leader?.id ?? -1;
  }

  controllerEpoch(): LeaderEpoch {
    return this.#running?.node.state.epoch ?? 0;
  }

  controllerAddress(): { readonly host: string; readonly port: number } | undefined {
    const leader = this.#running?.node.state.leader;
    if (leader === undefined || leader.id === this.#options.nodeId) return undefined;
    return leader.endpoints.find(({ name }) => name === this.#options.raft.listener) ?? leader.endpoints[0];
  }

  get controllerProblem(): string | undefined {
    const sinceMs = this.#leaderLostMs;
    if (sinceMs === undefined || this.#dependencies.clock.monotonicMs() - sinceMs < MAX_ELECTION_MS) return undefined;
    const voters = latestVoters(this.#running!.node.state.history).map(({ id }) => id);
    return `there is no active controller, because no majority of the controllers ${voters.join(', ')} can reach each other`;
  }

  onRoleChange(listener: RoleListener): () => void {
    return subscribeTo(this.#roleListeners, listener);
  }

  subscribe(listener: MetadataListener): () => void {
    return subscribeTo(this.#listeners, listener);
  }

  append(records: readonly MetadataRecord[]): Promise<Offset> {
    assert(records.length > 0, 'an append has records');
    return this.#isActive ? this.#append(records) : Promise.reject(notActive());
  }

  #append(records: readonly MetadataRecord[]): Promise<Offset> {
    const { node } = this.#running!;
    if (this.#appends.length >= MAX_APPENDS_IN_FLIGHT) return Promise.reject(notActive());
    const { log, epoch } = node.state;
    const timestamp = this.#dependencies.clock.wallMs();
    const { bytes } = packAtomic(records, { baseOffset: log.endOffset, epoch, timestamp });
    const batches = splitBatches(bytes);
    if (node.handle({ kind: 'append', batches }) === undefined) {
      const error = this.#writeFailed(node.writeError);
      // Later records may depend on these. Another node may have space on its disk.
      node.handle({ kind: 'resign' });
      return Promise.reject(error);
    }
    // A leader that was stalled resigns in the same step. Its successor may commit other records at these offsets.
    if (node.state.role.kind !== 'leader' || node.state.epoch !== epoch) return Promise.reject(notActive());
    return new Promise((resolve, reject) => {
      this.#appends.push({ lastOffset: batches.at(-1)!.lastOffset, resolve, reject });
    });
  }

  #writeFailed(error: unknown): SluiceError {
    const { directory } = this.#options;
    const remedy = diskRemedy(error, directory);
    const text = `cannot write the metadata log: ${diskErrorText(error, directory)}`;
    return new SluiceError('METADATA_WRITE_FAILED', text, { cause: error, ...(remedy !== undefined && { remedy }) });
  }

  /** Lets another controller lead. */
  resign(reason: string): void {
    if (!this.#isActive) return;
    this.#dependencies.logger.warn('The active controller resigns', { reason });
    this.#running?.node.handle({ kind: 'resign' });
  }

  /** A leader first tells the other voters, so that they elect another one at once. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#onComplete();
    const running = this.#running;
    if (running === undefined) return;
    const { node, client, snapshots, log } = running;
    if (node.state.role.kind === 'leader') await this.#resignBeforeStop(node);
    node.stop();
    client.close();
    await snapshots.close();
    await log.close();
  }

  #resignBeforeStop(node: RaftNode): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#dependencies.clock.after(MAX_RESIGNATION_MS, resolve);
      this.#onResigned = () => {
        timer.cancel();
        resolve();
      };
      node.handle({ kind: 'resign' });
    });
  }
}

function notActive(): SluiceError {
  return new SluiceError('NOT_CONTROLLER', 'this node is not the active controller', { retriable: true });
}
