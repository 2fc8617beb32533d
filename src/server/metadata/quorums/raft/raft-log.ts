/**
 * A quorum node's files, in Kafka's formats: the metadata log, its snapshots and `quorum-state`. Also holds the image
 * built from the committed records.
 */

import { dirname, join } from 'node:path';
import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import { mark } from '../../../../common/base/marks.ts';
import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../../../common/base/units.ts';
import { ZERO_UUID } from '../../../../common/base/uuid.ts';
import { ControlType, readQuorumControl } from '../../../../common/records/control.ts';
import { isOutOfDescriptors, type Log, type LogDependencies } from '../../../storage/logs.ts';
import type { WithoutSchedulers } from '../../../storage/schedulers.ts';
import { makeDurableDirectory } from '../../../system/files/durable-directory.ts';
import { recordsOf } from '../../image-records.ts';
import type { MetadataRecord } from '../../records.ts';
import { openMetadataLog, protectMetadata, readBatches } from '../metadata-log.ts';
import type { QuorumControlRecords } from '../quorum-control-records.ts';
import { readQuorumState, writeQuorumState } from '../quorum-state.ts';
import {
  decodeSnapshot,
  type LoadedSnapshot,
  listSnapshots,
  loadBootstrapFile,
  loadNewestSnapshot,
  loadSnapshot,
  removeSnapshot,
  type SnapshotId,
  snapshotFileName,
} from '../snapshot-file.ts';
import { CommittedImage, type ImageChange } from './committed-image.ts';
import { changeRecord, type LogBatch, splitBatches } from './log-batch.ts';
import type { LogSummary } from './log-summary.ts';
import {
  changesBefore,
  latestKraftVersion,
  latestVoters,
  newHistory,
  type QuorumChange,
  type QuorumHistory,
  withChanges,
  withoutNewer,
} from './quorum-history.ts';
import type { StoredState } from './raft-core.ts';
import type { RaftStorage, SnapshotPart } from './raft-node.ts';
import type { Election, RaftEvent } from './raft-state.ts';
import { JOINING_FILE, RESTORING_FILE, setMarker } from './stored-log.ts';
import { decodeVoters, type VoterSet } from './voters.ts';

/** How long a message waits for the election state to become durable. By then, its recipient has given up. */
const ELECTION_WAIT_MS = 5000;

export interface RaftLogOptions {
  /** The directory of the log, see `metadataLogDirectory`. */
  readonly directory: string;
  readonly clusterId: string;
  readonly nodeId?: BrokerId;
  /** See `MetadataLogOptions`. */
  readonly isCopy?: boolean;
  readonly segmentBytes: number;
  readonly segmentMs: number;
  /** The voters to use until the log contains a voter set. */
  readonly configuredVoters: VoterSet;
}

export interface RaftLogDependencies extends WithoutSchedulers<LogDependencies> {
  /** Called when the leader's snapshot has replaced the log and the image. */
  readonly onReplaced: (change: ImageChange) => void;
  /** Called if the disk fails. The log can no longer be used. */
  readonly onFailure: (error: Error) => void;
}

type VotingEligibility = Pick<StoredState, 'mayVote' | 'asksToVote'>;

const READ_BYTES = 4 * 2 ** 20;

export class RaftLog implements RaftStorage {
  readonly committed: CommittedImage;
  readonly log: Log;
  /** The cluster's initial records, as written by `kafka-storage format`. */
  readonly bootstrapRecords: readonly MetadataRecord[];
  readonly #options: RaftLogOptions;
  readonly #dependencies: RaftLogDependencies;
  #history: QuorumHistory;
  /** Set while the latest election state is not yet durable. Resolves with whether it became durable. */
  #pendingElection: Promise<boolean> | undefined;
  /** The `asksToVote` marker could not be written for lack of file descriptors, and is retried on the next event. */
  #isJoiningUnstored = false;
  #parts: Buffer[] = [];

  /** Call `open` instead. */
  private constructor(
    options: RaftLogOptions,
    dependencies: RaftLogDependencies,
    content: { log: Log; committed: CommittedImage; history: QuorumHistory; bootstrapRecords: MetadataRecord[] },
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.log = content.log;
    this.committed = content.committed;
    this.bootstrapRecords = content.bootstrapRecords;
    this.#history = content.history;
  }

  /** Rejects with SluiceError CORRUPT_METADATA, METADATA_DAMAGED or UNSUPPORTED_METADATA, or with the system's error. */
  static async open(options: RaftLogOptions, dependencies: RaftLogDependencies): Promise<RaftLog> {
    const { directory, clusterId, configuredVoters, segmentBytes, segmentMs, isCopy } = options;
    const { fileSystem } = dependencies;
    makeDurableDirectory(directory, fileSystem);
    protectMetadata(dirname(directory), fileSystem);
    const ids = listSnapshots(directory, fileSystem);
    const bootstrap = ids.find(({ offset }) => offset === 0);
    const written = ids.filter(({ offset }) => offset > 0);
    const newest = loadNewestSnapshot({ directory, ids: written, clusterId }, dependencies);
    const next = newest.image.offset + 1;
    const log = await openMetadataLog(
      { directory, segmentBytes, segmentMs, recoveryPoint: next, isCopy },
      dependencies,
    );
    // The process exited before a fetched snapshot had replaced the log.
    if (log.endOffset < next || (await endsBeforeEpoch(log, newest.image.epoch))) log.truncateFullyAndStartAt(next);
    if (log.startOffset > next) {
      log.abandon();
      throw new SluiceError(
        'CORRUPT_METADATA',
        `${directory} has no snapshot of the records before the start of its log`,
        {
          remedy: 'Restore the directory from a backup.',
        },
      );
    }
    // Later records may be uncommitted, and another leader may overwrite them.
    log.updateHighWatermark(next);
    const first =
      bootstrap === undefined ? undefined : loadSnapshot({ directory, id: bootstrap, clusterId }, fileSystem);
    const start = next > 0 || first === undefined ? newest : first;
    let history = newHistory(configuredVoters, changesOf(start.quorumRecords, next - 1));
    const committed = new CommittedImage(newest.image, newest.lastContainedMs, options.nodeId);
    for (let offset = next; offset < log.endOffset;) {
      const batches = splitBatches(await readBatches(log, offset, READ_BYTES)).filter(
        (each) => each.lastOffset >= offset,
      );
      history = withChanges(
        history,
        batches.flatMap(({ changes }) => changes),
      );
      committed.append(batches);
      offset = batches.at(-1)!.lastOffset + 1;
    }
    const inSnapshot = first === undefined ? [] : [...recordsOf(first.image)];
    const bootstrapRecords = inSnapshot.length > 0 || next > 0 ? inSnapshot : loadBootstrapFile(directory, fileSystem);
    return new RaftLog(options, dependencies, { log, committed, history, bootstrapRecords });
  }

  /** The state machine's initial state. */
  load(): StoredState {
    const { directory } = this.#options;
    const { fileSystem } = this.#dependencies;
    const state = readQuorumState(directory, fileSystem);
    const election =
      state === undefined
        ? undefined
        : {
            epoch: Math.max(0, state.leaderEpoch),
            vote: state.votedId < 0 ? undefined : { id: state.votedId, directoryId: state.votedDirectoryId },
            leader: state.leaderId < 0 ? undefined : { id: state.leaderId, endpoints: [] },
          };
    // The next startup compares its configured voters with these.
    const voters = this.#votersToStore();
    if (election !== undefined && voters !== undefined && String(voters) !== String(state?.voters)) {
      this.storeElection(election);
    }
    return {
      election,
      log: this.#summary(),
      history: this.#history,
      mayVote: !fileSystem.exists(join(directory, RESTORING_FILE)),
      asksToVote: fileSystem.exists(join(directory, JOINING_FILE)),
    };
  }

  #summary(): LogSummary {
    const { startOffset, endOffset, recoveryPoint, epochs } = this.log;
    return {
      startOffset,
      endOffset,
      flushedOffset: Math.min(recoveryPoint, endOffset),
      epochs: epochs.entries.filter((entry) => entry.startOffset < endOffset),
      snapshots: this.snapshots(),
    };
  }

  /** Newest first. */
  snapshots(): SnapshotId[] {
    const { directory } = this.#options;
    return listSnapshots(directory, this.#dependencies.fileSystem).filter(({ offset }) => offset > 0);
  }

  /** Persists `mayVote` and `asksToVote` across restarts. */
  storeVotingEligibility(state: VotingEligibility, before: VotingEligibility): void {
    const { directory } = this.#options;
    const { fileSystem, onFailure } = this.#dependencies;
    try {
      if (state.mayVote !== before.mayVote) setMarker(join(directory, RESTORING_FILE), !state.mayVote, fileSystem);
      if (state.asksToVote !== before.asksToVote || this.#isJoiningUnstored)
        setMarker(join(directory, JOINING_FILE), state.asksToVote, fileSystem);
      this.#isJoiningUnstored = false;
    } catch (error) {
      mark('voting rights cannot be stored');
      if (isOutOfDescriptors(error) && state.mayVote) this.#isJoiningUnstored = true;
      else onFailure(error as Error);
    }
  }

  /** Undefined if the voters are stored in the log. */
  #votersToStore(): BrokerId[] | undefined {
    return latestKraftVersion(this.#history) > 0 ? undefined : latestVoters(this.#history).map(({ id }) => id);
  }

  storeElection(election: Election): void {
    const { fileSystem, onFailure } = this.#dependencies;
    const pendingChanges = (): Promise<void> | undefined => fileSystem.pendingChanges?.(this.#options.directory);
    this.#writeElection(election);
    const pending: Promise<boolean> | undefined = pendingChanges()?.then(() => {
      try {
        // Throws if the pending changes failed.
        void pendingChanges();
      } catch (error) {
        onFailure(error as Error);
        return false;
      }
      if (this.#pendingElection === pending) this.#pendingElection = undefined;
      return true;
    });
    this.#pendingElection = pending;
  }

  /** Every outgoing request and response waits for this, and is not sent if it resolves with false. */
  async isElectionStored(): Promise<boolean> {
    const pending = this.#pendingElection;
    return pending === undefined || withTimeout(this.#dependencies.clock, ELECTION_WAIT_MS, pending, () => false);
  }

  #writeElection({ epoch, vote, leader }: Election): void {
    writeQuorumState(
      this.#options.directory,
      {
        leaderId: leader?.id ?? -1,
        leaderEpoch: epoch,
        votedId: vote?.id ?? -1,
        votedDirectoryId: vote?.directoryId ?? ZERO_UUID,
      },
      { voters: this.#votersToStore() },
      this.#dependencies.fileSystem,
    );
  }

  append(batches: readonly LogBatch[]): void {
    const bytes = batches.length === 1 ? batches[0]!.bytes : Buffer.concat(batches.map((each) => each.bytes));
    const outcome = this.log.appender.appendAsFollower(bytes);
    if (!outcome.ok) {
      const error = new Error(outcome.message);
      if (this.log.offline) this.#dependencies.onFailure(error);
      throw error;
    }
    this.committed.append(batches);
    const changes = batches.flatMap((each) => each.changes);
    if (changes.length > 0) this.#history = withChanges(this.#history, changes);
  }

  truncate(offset: Offset): void {
    this.log.truncateTo(offset);
    this.committed.truncate(offset);
    this.#history = withoutNewer(this.#history, offset);
  }

  flush(done: (flushedOffset: Offset) => void): void {
    this.log.flush().then(
      () => done(this.log.recoveryPoint),
      (error: Error) => this.#dependencies.onFailure(error),
    );
  }

  receivePart(part: SnapshotPart, done: (event: Extract<RaftEvent, { kind: 'loaded' }>) => void): void {
    if (part.position === 0) this.#parts = [];
    this.#parts.push(part.bytes);
    if (!part.isLast) return;
    const content = Buffer.concat(this.#parts);
    this.#parts = [];
    const { id } = part;
    this.#install(id, content).then(
      (history) => done({ kind: 'loaded', id, history }),
      (error: unknown) => {
        this.#dependencies.logger.warn('Cannot load the metadata snapshot fetched from the leader', {
          reason: messageOf(error),
        });
        done({ kind: 'loaded', id, history: undefined });
      },
    );
  }

  /** Resolves to undefined if the log has newer records by now. */
  async #install(id: SnapshotId, content: Buffer): Promise<QuorumHistory | undefined> {
    const { directory, clusterId, configuredVoters } = this.#options;
    const { fileSystem, logger, onReplaced } = this.#dependencies;
    const loaded: LoadedSnapshot = decodeSnapshot(content, id, clusterId);
    const older = this.snapshots().filter(({ offset }) => offset < id.offset);
    await fileSystem.replaceFileAsync(join(directory, snapshotFileName(id)), content);
    const { epochs, endOffset, highWatermark } = this.log;
    const hasDiverged = id.offset > highWatermark && epochs.epochOf(id.offset - 1) !== id.epoch;
    if (id.epoch <= epochs.latest && id.offset <= endOffset && !hasDiverged) return undefined;
    this.log.truncateFullyAndStartAt(id.offset);
    this.log.updateHighWatermark(id.offset);
    for (const old of older) removeSnapshot(directory, old, fileSystem);
    this.#history = newHistory(configuredVoters, changesOf(loaded.quorumRecords, id.offset - 1));
    const change = this.committed.replace(loaded.image, loaded.lastContainedMs);
    logger.info('Metadata snapshot loaded', { offset: id.offset, epoch: id.epoch });
    onReplaced(change);
    return this.#history;
  }

  /** The control records that a snapshot up to the current image needs. */
  quorumRecords(history: QuorumHistory): QuorumControlRecords {
    const changes = changesBefore(history, this.committed.image.offset + 1);
    return new Map(
      changes.map((change) => {
        const { type, value } = changeRecord(change);
        return [type, value];
      }),
    );
  }

  /** Returns whole batches from `offset` on, or nothing if the log does not have it. */
  async read(offset: Offset, maxBytes: number): Promise<Buffer> {
    const { startOffset, endOffset } = this.log;
    return offset < startOffset || offset >= endOffset ? Buffer.alloc(0) : readBatches(this.log, offset, maxBytes);
  }

  /** Returns a part of a snapshot, or undefined if there is no such snapshot. */
  async readSnapshot(
    id: SnapshotId,
    position: number,
    maxBytes: number,
  ): Promise<{ readonly bytes: Buffer; readonly size: number } | undefined> {
    const { fileSystem } = this.#dependencies;
    const path = join(this.#options.directory, snapshotFileName(id));
    if (!fileSystem.exists(path)) return undefined;
    const file = fileSystem.openReadOnly(path);
    try {
      const size = file.size();
      const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(maxBytes, size - position)));
      await file.read(bytes, position);
      return { bytes, size };
    } finally {
      file.close();
    }
  }

  async close(): Promise<void> {
    if (this.log.offline) this.log.abandon();
    else await this.log.close();
  }
}

/** Whether the last batch is from an earlier epoch. Reads the batch itself, because the epoch file may be stale. */
async function endsBeforeEpoch(log: Log, epoch: LeaderEpoch): Promise<boolean> {
  if (log.endOffset === log.startOffset || log.epochs.latest >= epoch) return false;
  const [last] = splitBatches(await readBatches(log, log.endOffset - 1, 1));
  return last !== undefined && last.epoch < epoch;
}

/** The voters and `kraft.version` in the control records of a snapshot. */
function changesOf(records: QuorumControlRecords, offset: Offset): QuorumChange[] {
  const changes: QuorumChange[] = [];
  for (const [type, value] of records) {
    if (type === ControlType.KRAFT_VOTERS)
      changes.push({ offset, voters: decodeVoters(readQuorumControl(type, value)) });
    if (type === ControlType.KRAFT_VERSION) {
      changes.push({ offset, kraftVersion: readQuorumControl(type, value).kRaftVersion });
    }
  }
  return changes;
}
