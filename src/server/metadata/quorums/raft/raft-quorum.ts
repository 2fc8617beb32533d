/**
 * The KRaft metadata quorum: one or more voters, plus observers that only follow the log. The state machine makes the
 * decisions, and this class connects it to the rest of the node.
 */

import { assert } from '../../../../common/base/assert.ts';
import { pushAll } from '../../../../common/base/collections/push-all.ts';
import { messageOf, SluiceError, systemErrorCode } from '../../../../common/base/errors.ts';
import { mark } from '../../../../common/base/marks.ts';
import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../../../common/base/units.ts';
import type { Uuid } from '../../../../common/base/uuid.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Nodes } from '../../../connections/nodes/node-client.ts';
import type { Address } from '../../../connections/nodes/node-connector.ts';
import type { LogDependencies } from '../../../storage/logs.ts';
import type { WithoutSchedulers } from '../../../storage/schedulers.ts';
import { diskErrorText, diskRemedy } from '../../../system/files/disk-remedy.ts';
import { isPermissionError, ownerRemedy } from '../../../system/files/foreign-owner.ts';
import type { Steps } from '../../../system/scheduling/steps.ts';
import { TurnBudget } from '../../../system/scheduling/turn-budget.ts';
import { emptyImage, type MetadataImage } from '../../image.ts';
import { applyRecords } from '../../image-builder.ts';
import { supports } from '../../metadata-version.ts';
import type { ChangePreparer, MetadataListener, MetadataQuorum, RoleListener } from '../../quorum.ts';
import { METADATA_VERSION_FEATURE, type MetadataRecord, newRecord } from '../../records.ts';
import {
  EMPTY_SECURITY,
  type ScramCredential,
  type SecurityImage,
  scramKey,
  withSecurityRecords,
} from '../../security-image.ts';
import { RecordStream } from '../../stream/record-stream.ts';
import { packFor } from '../metadata-batches.ts';
import { metadataLogDirectory } from '../metadata-log.ts';
import { SnapshotWriter } from '../snapshot-writer.ts';
import { subscribeTo } from '../subscriptions.ts';
import type { ImageChange, PreparedChange } from './committed-image.ts';
import { LeaderContact } from './leader-contact.ts';
import { isEstablished } from './leadership.ts';
import { splitBatches } from './log-batch.ts';
import { LogComparison, REJOIN_REMEDY } from './log-comparison.ts';
import type { Leader, Peer, PeerRequest } from './messages.ts';
import { PeerClient } from './peer-client.ts';
import { PeerServer } from './peer-server.ts';
import { PendingAppends } from './pending-appends.ts';
import { latestKraftVersion, latestVoters } from './quorum-history.ts';
import { RaftLog } from './raft-log.ts';
import { type Outcome, RaftNode } from './raft-node.ts';
import type { RaftOptions, RaftState } from './raft-state.ts';
import { VoterAddresses } from './voter-addresses.ts';
import { type Endpoint, isVoter, majorityOf, type VoterSet } from './voters.ts';

export interface RaftQuorumOptions {
  /** metadata.log.dir, which contains the directory `__cluster_metadata-0`. */
  readonly directory: string;
  readonly raft: Omit<RaftOptions, 'self'>;
  readonly nodeId: BrokerId;
  /** `controller.quorum.voters`. Empty if the voters are stored in the log. */
  readonly configuredVoters: VoterSet;
  /** The first records of a new cluster, unless `kafka-storage format` has chosen others. */
  readonly bootstrapRecords: readonly MetadataRecord[];
  /**
   * Extra initial records from the controller. They commit atomically with the rest, so no node starts without them.
   */
  readonly activationRecords?: (image: MetadataImage) => readonly MetadataRecord[];
  /** The users of a new cluster, besides those that `kafka-storage format` has added. Called at most once. */
  readonly firstCredentials?: () => readonly ScramCredential[];
  /** Whether the initial metadata comes from another quorum. If so, no controller is active until `importMetadata`. */
  readonly awaitsMetadata?: boolean | undefined;
  /** The epoch of this broker, -1 before it has registered. */
  readonly brokerEpoch: () => number;
  readonly segmentBytes: number;
  readonly segmentMs: number;
  readonly snapshotAfterBytes: number;
  readonly snapshotAfterMs: number;
  readonly fetchMaxBytes: number;
  readonly fetchSnapshotMaxBytes: number;
  /** The maximum size of a record batch, for tests. */
  readonly maxBatchBytes?: number;
  /** Called when the node can no longer take part. The broker should stop. */
  readonly onFailure: (error: Error) => void;
}

export interface RaftQuorumDependencies extends WithoutSchedulers<LogDependencies> {
  readonly controllers: Nodes<Address>;
}

export interface RaftIdentity {
  readonly clusterId: string;
  /** The id of the directory that contains the log. */
  readonly directoryId: Uuid;
  /** The voters of the cluster, if they are not those in `controller.quorum.voters`. The log can have newer ones. */
  readonly voters?: VoterSet | undefined;
}

/** A follower whose writes keep failing for this long has a full disk rather than a transient error. */
const MAX_WRITE_FAILURE_MS = 1000;
/** How long a stopping leader waits for the voters to acknowledge its last records, and then its resignation. */
const MAX_RESIGNATION_MS = 500;
/** After this long, a change is finished without yielding, because later ones, such as elections, wait behind it. */
const MAX_SLICED_MS = 1000;

/** The components that exist while the quorum is running. */
interface Running {
  readonly log: RaftLog;
  readonly node: RaftNode;
  readonly client: PeerClient;
  readonly snapshots: SnapshotWriter;
  readonly addresses: VoterAddresses;
  readonly contact: LeaderContact;
  readonly comparison: LogComparison;
  readonly isSoleVoter: () => boolean;
}

export class RaftQuorum implements MetadataQuorum {
  /** Always closed: the other nodes read the log itself. */
  readonly stream: RecordStream;
  readonly #options: RaftQuorumOptions;
  readonly #dependencies: RaftQuorumDependencies;
  readonly #listeners = new Set<MetadataListener>();
  readonly #preparers = new Set<ChangePreparer>();
  readonly #roleListeners = new Set<RoleListener>();
  #running: Running | undefined;
  #peers: PeerServer | undefined;
  readonly #appends: PendingAppends;
  #firstCredentials: readonly ScramCredential[] | undefined;
  #isActive = false;
  /** Whether a large change is being applied in slices. */
  #isApplying = false;
  /** The last epoch in which this node prepared to be the active controller. */
  #preparedEpoch: LeaderEpoch = -1;
  #failure: SluiceError | undefined;
  #isComplete = false;
  /** Whether this controller is not a voter and is not asking to become one. */
  #isLeftOut = false;
  #isClosed = false;
  #closing: Promise<void> | undefined;
  readonly #complete = Promise.withResolvers<void>();
  #onResigned: () => void = () => undefined;

  constructor(options: RaftQuorumOptions, dependencies: RaftQuorumDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.stream = new RecordStream({}, dependencies);
    this.#appends = new PendingAppends(dependencies.clock);
    // Startup may fail before anything awaits this promise.
    this.#complete.promise.catch(() => undefined);
  }

  peers(): PeerServer | undefined {
    return this.#peers;
  }

  /** Opens the log and takes part in the quorum. Rejects with a SluiceError. */
  async open(identity: RaftIdentity): Promise<void> {
    const { clusterId, voters: configuredVoters = this.#options.configuredVoters } = identity;
    try {
      const log = await RaftLog.open(
        {
          ...this.#options,
          directory: metadataLogDirectory(this.#options.directory),
          clusterId,
          configuredVoters,
          isCopy: !this.#options.raft.isController,
        },
        {
          ...this.#dependencies,
          onReplaced: (change) => this.#publish(change),
          onFailure: (error) => this.#fail(this.#writeFailed(error)),
        },
      );
      if (this.#isClosed) return await log.close();
      this.#run(identity, log);
    } catch (error) {
      if (error instanceof SluiceError && isPermissionError(error.cause)) throw this.#writeFailed(error.cause);
      throw error instanceof SluiceError || systemErrorCode(error) === undefined ? error : this.#writeFailed(error);
    }
  }

  /**
   * Resolves when the image has everything that was committed when this node found the leader, or the quorum is closed.
   * Rejects with a SluiceError.
   */
  untilComplete(): Promise<void> {
    return this.#complete.promise;
  }

  #run(identity: RaftIdentity, log: RaftLog): void {
    const { clock } = this.#dependencies;
    const running = this.#createParts(identity, log);
    const { node, snapshots } = running;
    this.#running = running;
    this.#peers = new PeerServer(
      { clusterId: identity.clusterId },
      {
        clock,
        node,
        isElectionStored: () => log.isElectionStored(),
        readLog: (offset, maxBytes) => log.read(offset, maxBytes),
        readSnapshot: (id, position, maxBytes) => log.readSnapshot(id, position, maxBytes),
      },
    );
    // No other node can replace the records of a sole voter. If it cannot read them, it must not write anything.
    if (running.isSoleVoter()) log.committed.commit(log.log.endOffset);
    node.start();
    if (running.isSoleVoter() && node.writeError !== undefined) throw this.#writeFailed(node.writeError);
    snapshots.start(log.log.size);
  }

  #createParts({ clusterId, directoryId }: RaftIdentity, log: RaftLog): Running {
    const { nodeId, raft, configuredVoters } = this.#options;
    const self = { id: nodeId, directoryId };
    const node: RaftNode = new RaftNode({ ...raft, self }, log.load(), {
      ...this.#dependencies,
      storage: log,
      send: (to, request, done) => this.#send(to, request, done),
      onChange: (state, before) => this.#changed(state, before),
      onFailure: (reason) => this.#fail(new SluiceError('METADATA_DIVERGED', reason, { remedy: REJOIN_REMEDY })),
    });
    const voters = (): VoterSet => latestVoters(node.state.history);
    return {
      log,
      node,
      client: new PeerClient({ ...this.#options, clusterId, ...raft }, this.#dependencies),
      snapshots: this.#createSnapshotWriter(log, node),
      addresses: new VoterAddresses({
        configuredVoters,
        bootstrapServers: raft.bootstrapServers,
        localAddresses: raft.endpoints,
        voters,
      }),
      contact: new LeaderContact(self, {
        ...this.#dependencies,
        state: () => node.state,
        writeProblem: () => (node.writeError === undefined ? undefined : this.#writeFailed(node.writeError).message),
      }),
      comparison: new LogComparison({
        read: (offset) => log.read(offset, 1),
        onDifference: (error) => this.#fail(error),
      }),
      isSoleVoter: () => raft.isController && node.state.mayVote && voters().length === 1 && isVoter(voters(), self),
    };
  }

  #send(intended: Peer, request: PeerRequest, done: (outcome: Outcome) => void): void {
    const { client, addresses, contact, comparison, log } = this.#running!;
    // A new voter must be reachable at the address that will be written to the log.
    const to = request.kind === 'versions' ? intended : addresses.choose(intended);
    const send = async (each: PeerRequest): Promise<Outcome> =>
      (await log.isElectionStored())
        ? client.send(to, each)
        : { kind: 'failure', refused: false, error: this.#writeFailed('the election state is not yet durable') };
    void (request.kind === 'fetch' ? comparison.fetch(request, send) : send(request)).then((outcome) => {
      addresses.recordOutcome(to, outcome);
      done(withLeaderAddress(outcome, { name: this.#options.raft.listener, host: to.host, port: to.port }));
      contact.recordOutcome(to, outcome);
      if (!this.#isComplete) this.#checkCluster();
    });
  }

  /** Fails startup if the directories belong to another cluster. The node would otherwise wait forever. */
  #checkCluster(): void {
    const { contact, node } = this.#running!;
    const rejections = contact.errors.filter((error) => systemErrorCode(error) === 'INCONSISTENT_CLUSTER_ID');
    if (rejections.length < majorityOf(latestVoters(node.state.history))) return;
    const message = `${this.#options.directory} belongs to cluster ${this.image().clusterId}, but the controllers belong to a different cluster`;
    const remedy =
      'Check the addresses of the controllers, and which disks are mounted on this node and on the controllers.';
    this.#complete.reject(new SluiceError('FOREIGN_LOG_DIRECTORY', message, { remedy }));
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
    const { log, contact } = this.#running!;
    log.storeVotingEligibility(state, before);
    contact.stateChanged(state);
    const isLeader = state.role.kind === 'leader';
    if (state.highWatermark !== before.highWatermark) {
      log.log.updateHighWatermark(state.highWatermark);
      // The active controller sends the new high watermark first, so that all nodes apply a large change in parallel.
      if (isLeader && this.#isActive) this.#dependencies.clock.afterTurn(() => this.#applyInSlices());
      // A node that is starting or becoming leader is about to rely on a complete image.
      else if (isLeader || !this.#isComplete) this.#applyCommitted();
      else this.#applyInSlices();
    }
    if (isLeader && !this.#isActive && this.#isApplying) this.#applyCommitted();
    if (state.leader?.id !== before.leader?.id || state.epoch !== before.epoch) this.#leaderChanged(state);
    if (!isLeader && before.role.kind === 'leader') this.#stopLeading();
    if (isLeader) this.#prepareIfEstablished(state);
    this.#checkComplete(state);
    this.#checkMembership(state);
    const { role } = state;
    const others = latestVoters(state.history).filter(({ id }) => id !== this.#options.nodeId);
    if (role.kind !== 'resigned' || others.every(({ id }) => role.acknowledged.has(id))) this.#onResigned();
  }

  /**
   * The log does not record who removed a voter: an administrator, or the node itself while it ran with another disk.
   * The node therefore does not ask to rejoin, and leaves the decision to the operator.
   */
  #checkMembership({ role, history, highWatermark, asksToVote }: RaftState): void {
    const { nodeId, raft } = this.#options;
    if (!raft.isController || role.kind !== 'follower' || latestKraftVersion(history) === 0) return;
    if (role.committedEnd < 0 || highWatermark < role.committedEnd) return;
    const voters = latestVoters(history).map(({ id }) => id);
    const wasLeftOut = this.#isLeftOut;
    this.#isLeftOut = !voters.includes(nodeId) && !asksToVote && !raft.joinsAutomatically;
    if (!this.#isLeftOut || wasLeftOut) return;
    this.#dependencies.logger.warn('This controller is not a voter', {
      voters,
      remedy: raft.isNamedVoter
        ? 'If it should vote, restart it. Otherwise remove it from controller.quorum.voters.'
        : 'If it should vote, add it with kafka-metadata-quorum add-controller.',
    });
  }

  /** Applies all committed records synchronously, abandoning any change that is being applied in slices. */
  #applyCommitted(): void {
    const { log, node } = this.#running!;
    if (this.#failure !== undefined) return;
    try {
      const change = log.committed.commit(node.state.highWatermark);
      if (change !== undefined) this.#publishCommit(change);
    } catch (error) {
      this.#failToApply(error);
    }
  }

  /**
   * Applies a small change at once. A large one is prepared across event loop iterations, then published atomically.
   */
  #applyInSlices(): void {
    if (this.#isApplying || this.#failure !== undefined) return;
    const steps = this.#applySteps();
    if (steps.next().done) return;
    this.#isApplying = true;
    void TurnBudget.of(this.#dependencies.clock)
      .run('applying metadata', steps, 'urgent')
      .then(() => {
        this.#isApplying = false;
        this.#applyInSlices();
      });
  }

  *#applySteps(): Steps<void> {
    const { clock } = this.#dependencies;
    const { committed } = this.#running!.log;
    const { image } = committed;
    const deadlineMs = clock.monotonicMs() + MAX_SLICED_MS;
    try {
      const steps = this.#prepareChange();
      let step = steps.next();
      for (; !step.done; step = steps.next()) {
        if (clock.monotonicMs() < deadlineMs) yield;
        // `#applyCommitted` or a snapshot has superseded this change.
        if (committed.image !== image || this.#failure !== undefined) return;
      }
      if (step.value === undefined) return;
      committed.adopt(step.value);
      this.#publishCommit(step.value);
    } catch (error) {
      this.#failToApply(error);
    }
  }

  *#prepareChange(): Steps<PreparedChange | undefined> {
    const { log, node } = this.#running!;
    const change = yield* log.committed.prepare(node.state.highWatermark);
    if (change !== undefined) for (const preparer of this.#preparers) yield* preparer(change.delta);
    return change;
  }

  #publishCommit(change: ImageChange): void {
    const { snapshots } = this.#running!;
    snapshots.recordGrowth(change.bytes);
    this.#publish(change);
    snapshots.writeIfDue();
  }

  #failToApply(error: unknown): void {
    const message = `cannot apply the metadata: ${messageOf(error)}`;
    this.#fail(error instanceof SluiceError ? error : new SluiceError('CORRUPT_METADATA', message, { cause: error }));
  }

  #leaderChanged({ leader, epoch }: RaftState): void {
    if (leader === undefined || this.#running!.isSoleVoter()) return;
    this.#dependencies.logger.info('Metadata quorum has a leader', { leaderId: leader.id, epoch });
  }

  /** Calls the listeners, then resolves the appends that are now committed. */
  #publish({ image, delta }: ImageChange): void {
    for (const listener of this.#listeners) listener(delta, image);
    this.#appends.commitUpTo(image.offset);
  }

  /** The state of the log or image is unknown, so the node stops all activity. */
  #fail(error: SluiceError): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#running?.node.stop();
    this.#appends.rejectAll(error);
    this.#becomeInactive();
    this.#complete.reject(error);
    this.#options.onFailure(error);
  }

  /** A leader is established when it has committed a record of its epoch, because then its image is complete. */
  #prepareIfEstablished(state: RaftState): void {
    const { epoch } = state;
    if (this.#preparedEpoch === epoch || this.needsMetadata) return;
    // A sole voter has applied its whole log, so its first records can share a flush with the LeaderChange record.
    const mayWriteEarly = this.isSoleVoter && this.#options.awaitsMetadata !== true;
    if (!isEstablished(state) && !mayWriteEarly) return;
    const first = this.#firstRecords();
    if (!isEstablished(state) && first.length === 0) return;
    this.#preparedEpoch = epoch;
    const prepared = first.length === 0 ? Promise.resolve() : this.#append(first);
    prepared.then(
      () => this.#becomeActive(epoch),
      // With several voters, a failure only means that this one has lost the leadership.
      (error: SluiceError) => (this.#running!.isSoleVoter() ? this.#complete.reject(error) : undefined),
    );
  }

  /** Whether this node leads the quorum and is waiting for the initial metadata from another quorum. */
  get needsMetadata(): boolean {
    const state = this.#running?.node.state;
    if (this.#options.awaitsMetadata !== true || state === undefined || !isEstablished(state)) return false;
    return !this.image().features.has(METADATA_VERSION_FEATURE);
  }

  /** Writes the initial metadata and resolves once it is committed. This node then becomes the active controller. */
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
    const { committed } = this.#running!.log;
    const records: MetadataRecord[] = [];
    if (committed.isInTransaction) {
      const reason = 'the controller stopped before the end of the transaction';
      records.push(newRecord('abortTransaction', { reason }));
    }
    if (committed.image.features.has(METADATA_VERSION_FEATURE)) return records;
    const bootstrap = this.#bootstrapRecords();
    const activation = this.#options.activationRecords?.(applyRecords(emptyImage(''), bootstrap, 0, 0).image) ?? [];
    pushAll(records, [...bootstrap, ...activation]);
    return records;
  }

  #bootstrapRecords(): readonly MetadataRecord[] {
    const formatted = this.#running?.log.bootstrapRecords ?? [];
    const records = formatted.length > 0 ? formatted : this.#options.bootstrapRecords;
    this.#firstCredentials ??= this.#options.firstCredentials?.() ?? [];
    if (this.#firstCredentials.length === 0) return records;
    const { image } = applyRecords(emptyImage(''), records, 0, 0);
    if (!supports(image, 'scram')) return records;
    const missing = this.#firstCredentials.filter((each) => !image.security.scramCredentials.has(scramKey(each)));
    return [...records, ...missing.map((each) => newRecord('userScramCredential', each))];
  }

  /**
   * A cluster's initial users apply only while the log has no metadata, so that they can later be changed or deleted.
   */
  provisionalSecurity(): SecurityImage {
    try {
      return (
        this.#running?.log.committed.latestSecurity() ?? withSecurityRecords(EMPTY_SECURITY, this.#bootstrapRecords())
      );
    } catch (error) {
      // The node fails with this error when the record is committed.
      if (error instanceof SluiceError) return this.image().security;
      throw error;
    }
  }

  #becomeActive(epoch: LeaderEpoch): void {
    const state = this.#running?.node.state;
    if (state?.role.kind !== 'leader' || state.epoch !== epoch || this.#isClosed || this.#failure !== undefined) return;
    this.#isActive = true;
    if (!this.#running!.isSoleVoter()) this.#dependencies.logger.info('This node is the active controller', { epoch });
    for (const listener of [...this.#roleListeners]) listener(true);
    this.#checkComplete(state);
  }

  #stopLeading(): void {
    // Appends that are committed must succeed, even if they are not applied yet.
    this.#applyCommitted();
    this.#appends.rejectAll(notActive());
    this.#becomeInactive();
  }

  #becomeInactive(): void {
    if (!this.#isActive) return;
    this.#isActive = false;
    for (const listener of [...this.#roleListeners]) listener(false);
  }

  #checkComplete({ role, highWatermark }: RaftState): void {
    if (this.#isComplete) return;
    const hasAll =
      role.kind === 'leader'
        ? this.#isActive
        : role.kind === 'follower' && role.committedEnd >= 0 && highWatermark >= role.committedEnd;
    if (!hasAll || !this.image().features.has(METADATA_VERSION_FEATURE)) return;
    this.#isComplete = true;
    this.#complete.resolve();
  }

  get isComplete(): boolean {
    return this.#isComplete;
  }

  image(): MetadataImage {
    return this.#running?.log.committed.image ?? emptyImage('');
  }

  isActiveController(): boolean {
    return this.#isActive;
  }

  controllerId(): BrokerId {
    // A node remembers the leader of its epoch even if that leader has long been unresponsive.
    return this.controllerProblem === undefined ? (this.#running?.node.state.leader?.id ?? -1) : -1;
  }

  controllerEpoch(): LeaderEpoch {
    return this.#running?.node.state.epoch ?? 0;
  }

  controllerAddress(): { readonly host: string; readonly port: number } | undefined {
    const leader = this.#running?.node.state.leader;
    return leader === undefined || leader.id === this.#options.nodeId ? undefined : this.#addressOf(leader);
  }

  voterAddress(nodeId: BrokerId): Address | undefined {
    const history = this.#running?.node.state.history;
    const voter = history === undefined ? undefined : latestVoters(history).find(({ id }) => id === nodeId);
    return voter === undefined ? undefined : this.#addressOf(voter);
  }

  #addressOf({ id, endpoints }: Leader): Address | undefined {
    const endpoint = endpoints.find(({ name }) => name === this.#options.raft.listener) ?? endpoints[0];
    return endpoint === undefined ? undefined : this.#running!.addresses.choose({ ...endpoint, id });
  }

  get controllerProblem(): string | undefined {
    return this.#running?.contact.problem;
  }

  /** Probes the voters, because a leader sends nothing to voters that fetch, and detects their exit only by timeout. */
  async hasLostMajority(): Promise<boolean> {
    if (this.#running === undefined) return false;
    const { node, client } = this.#running;
    const voters = latestVoters(node.state.history);
    const others = voters.filter(({ id }) => id !== this.#options.nodeId);
    if (others.length === voters.length) return false;
    const outcomes = await Promise.all(
      others.map((voter) => {
        const address = this.#addressOf(voter);
        return address && client.send({ ...address, id: voter.id }, { kind: 'versions' });
      }),
    );
    const gone = outcomes.filter((outcome) => outcome?.kind === 'failure' && outcome.refused);
    return voters.length - gone.length < majorityOf(voters);
  }

  /** Describes what startup is waiting for. */
  describeWait(): string {
    return this.#running?.contact.describe() ?? 'the metadata log is not open';
  }

  lagProblem(maxSilentMs: number): string | undefined {
    if (this.#running === undefined) return undefined;
    const { contact, node } = this.#running;
    const { silentMs } = contact;
    if (node.writeError !== undefined && silentMs > MAX_WRITE_FAILURE_MS) return contact.describe();
    return silentMs > maxSilentMs ? `this node has stored no metadata for ${Math.round(silentMs)} ms` : undefined;
  }

  hasDeleted(topicId: Uuid): boolean {
    return this.#running?.log.committed.hasRemoved(topicId) ?? false;
  }

  wasRemovedWhileAway(topicId: Uuid, partition: number): boolean {
    return this.#running?.log.committed.absence?.hasRemoved(topicId, partition) ?? false;
  }

  /** Whether this node is the only voter. */
  get isSoleVoter(): boolean {
    return this.#running?.isSoleVoter() === true;
  }

  onRoleChange(listener: RoleListener): () => void {
    return subscribeTo(this.#roleListeners, listener);
  }

  subscribe(listener: MetadataListener): () => void {
    return subscribeTo(this.#listeners, listener);
  }

  addPreparer(preparer: ChangePreparer): () => void {
    return subscribeTo(this.#preparers, preparer);
  }

  append(records: readonly MetadataRecord[]): Promise<Offset> {
    assert(records.length > 0, 'an append has records');
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return this.#isActive && !this.#isClosed ? this.#append(records) : Promise.reject(notActive());
  }

  #append(records: readonly MetadataRecord[]): Promise<Offset> {
    const { node, isSoleVoter } = this.#running!;
    if (this.#appends.failure !== undefined) return this.#appends.addFailed(this.#appends.failure);
    if (this.#appends.isFull) return Promise.reject(notActive());
    const { log, epoch } = node.state;
    const timestamp = this.#dependencies.clock.wallMs();
    const position = { baseOffset: log.endOffset, epoch, timestamp };
    const { bytes } = packFor(this.image(), records, position, this.#options.maxBatchBytes);
    const split = splitBatches(bytes);
    // A multi-batch append also contains transaction markers, so `records` does not describe it.
    const batches = split.length === 1 ? [{ ...split[0]!, records }] : split;
    if (node.handle({ kind: 'append', batches }) === undefined) {
      const error = this.#writeFailed(node.writeError);
      // Another voter may have space on its disk. A sole voter could not even begin a new epoch.
      if (!isSoleVoter()) node.handle({ kind: 'resign' });
      return this.#appends.addFailed(error);
    }
    // A leader that was stalled resigns in the same step. Its successor may commit other records at these offsets.
    if (node.state.role.kind !== 'leader' || node.state.epoch !== epoch) {
      mark('leader resigns during an append');
      return Promise.reject(notActive());
    }
    return this.#appends.add(batches.at(-1)!.lastOffset);
  }

  #writeFailed(error: unknown): SluiceError {
    const { directory } = this.#options;
    const remedy = ownerRemedy(error, directory) ?? diskRemedy(error, directory);
    const text = `cannot write the metadata log: ${diskErrorText(error, directory)}`;
    return new SluiceError('METADATA_WRITE_FAILED', text, { cause: error, ...(remedy !== undefined && { remedy }) });
  }

  /** Lets another controller lead. */
  resign(reason: string): void {
    if (!this.#isActive) return;
    this.#dependencies.logger.warn('Resigning as the active controller', { reason });
    this.#running?.node.handle({ kind: 'resign' });
  }

  /** Leaves no request with an unknown outcome: each gets its result, or NOT_CONTROLLER before it writes anything. */
  async stepDown(): Promise<void> {
    if (!this.#isActive || this.#isClosed || this.isSoleVoter) return;
    this.#becomeInactive();
    await withTimeout(this.#dependencies.clock, MAX_RESIGNATION_MS, this.#appends.settled);
    await this.#resignBeforeStop(this.#running!.node);
  }

  /** A leader first notifies the other voters, so that they elect a successor immediately. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#complete.resolve();
    if (this.#running === undefined) return;
    this.#closing ??= this.#stop(this.#running);
    await this.#closing;
  }

  async #stop(running: Running): Promise<void> {
    const { node, client, snapshots, log, contact } = running;
    if (running.isSoleVoter()) await this.#appends.settled;
    await this.#resignBeforeStop(node);
    node.stop();
    if (this.#isApplying) this.#applyCommitted();
    contact.close();
    client.close();
    await snapshots.close();
    await log.close();
  }

  async #resignBeforeStop(node: RaftNode): Promise<void> {
    if (node.state.role.kind !== 'leader' || this.#failure !== undefined) return;
    const acknowledged = new Promise<void>((resolve) => {
      this.#onResigned = resolve;
    });
    node.handle({ kind: 'resign' });
    await withTimeout(this.#dependencies.clock, MAX_RESIGNATION_MS, acknowledged);
  }
}

/** A sole voter without a controller listener advertises no address, so use the one that served the fetch. */
function withLeaderAddress(outcome: Outcome, sender: Endpoint): Outcome {
  if (outcome.kind !== 'response' || outcome.response.kind !== 'fetch') return outcome;
  const { errorCode, leader } = outcome.response;
  if (errorCode !== ErrorCode.NONE || leader === undefined || leader.endpoints.length > 0) return outcome;
  return { kind: 'response', response: { ...outcome.response, leader: { id: leader.id, endpoints: [sender] } } };
}

function notActive(): SluiceError {
  return new SluiceError('NOT_CONTROLLER', 'this node is not the active controller', { retriable: true });
}
