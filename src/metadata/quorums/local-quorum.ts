/**
 * The metadata quorum of a single node, which is always the controller. It writes records to its own log at once, syncs
 * them in groups and applies them in order.
 */

import { assert } from '../../base/assert.ts';
import { diskErrorText, diskRemedy } from '../../base/disk-remedy.ts';
import { makeDurableDirectory } from '../../base/durable-directory.ts';
import { SluiceError, systemErrorCode } from '../../base/errors.ts';
import { pushAll } from '../../base/push-all.ts';
import type { BrokerId, LeaderEpoch, Offset, Timestamp } from '../../base/units.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ControlType, readQuorumControl } from '../../records/control.ts';
import type { Log, LogDependencies } from '../../storage/log/log.ts';
import { defaultBootstrapRecords } from '../bootstrap-records.ts';
import { emptyImage, type MetadataImage } from '../image.ts';
import { applyRecords } from '../image-builder.ts';
import type { MetadataListener, MetadataQuorum } from '../quorum.ts';
import { METADATA_VERSION_FEATURE, type MetadataRecord, newRecord } from '../records.ts';
import { RecordStream } from '../stream/record-stream.ts';
import { controlBatch, packAtomic } from './metadata-batches.ts';
import { metadataLogDirectory, openMetadataLog, replayLog } from './metadata-log.ts';
import { NO_CONTROL_RECORDS, type QuorumControlRecords } from './quorum-control-records.ts';
import { readQuorumState, writeQuorumState } from './quorum-state.ts';
import { listSnapshots, loadNewestSnapshot } from './snapshot-file.ts';
import { SnapshotWriter } from './snapshot-writer.ts';
import { subscribeTo } from './subscriptions.ts';

export interface LocalQuorumOptions {
  /** metadata.log.dir, which contains the directory `__cluster_metadata-0`. */
  readonly directory: string;
  readonly nodeId: BrokerId;
  readonly clusterId: string;
  /** metadata.log.segment.bytes and .ms. */
  readonly segmentBytes?: number;
  readonly segmentMs?: number;
  /** metadata.log.max.record.bytes.between.snapshots. */
  readonly snapshotAfterBytes?: number;
  /** metadata.log.max.snapshot.interval.ms; 0 for no limit. */
  readonly snapshotAfterMs?: number;
  /** The first records of a new cluster. Default: the features that every cluster has. */
  readonly bootstrapRecords?: readonly MetadataRecord[];
  /** The maximum size of a record batch, for tests. */
  readonly maxBatchBytes?: number;
  /** Called when the log or a listener has failed. Nothing can be written any more, and the broker should stop. */
  readonly onFailure?: (error: Error) => void;
}

export type LocalQuorumDependencies = LogDependencies;

const GIBIBYTE = 2 ** 30;
const WEEK_MS = 604_800_000;
const DEFAULT_SNAPSHOT_BYTES = 20 * 2 ** 20;
const HOUR_MS = 3_600_000;

/** An append that is written but not synced yet. */
interface InFlight {
  readonly records: readonly MetadataRecord[];
  readonly lastOffset: Offset;
  readonly bytes: Buffer;
  readonly timestamp: Timestamp;
  readonly resolve: (offset: Offset) => void;
  readonly reject: (error: Error) => void;
}

export class LocalQuorum implements MetadataQuorum {
  readonly stream: RecordStream;
  readonly #options: Required<Omit<LocalQuorumOptions, 'onFailure'>>;
  readonly #onFailure: (error: Error) => void;
  readonly #dependencies: LocalQuorumDependencies;
  readonly #directory: string;
  readonly #listeners = new Set<MetadataListener>();
  readonly #inFlight: InFlight[] = [];
  #image: MetadataImage;
  #quorumRecords: QuorumControlRecords = NO_CONTROL_RECORDS;
  #epoch: LeaderEpoch = 0;
  #log: Log | undefined;
  /**
   * The error of all further appends: for good if the log has failed, or for one turn of the event loop after an append
   * that could not be written.
   */
  #appendError: SluiceError | undefined;
  #failed = false;
  #isClosing = false;
  #lastCommit: Promise<unknown> = Promise.resolve();
  #lastTimestamp: Timestamp = 0;
  readonly #snapshots: SnapshotWriter;

  constructor(options: LocalQuorumOptions, dependencies: LocalQuorumDependencies) {
    const { onFailure, ...rest } = options;
    this.#options = {
      segmentBytes: GIBIBYTE,
      segmentMs: WEEK_MS,
      snapshotAfterBytes: DEFAULT_SNAPSHOT_BYTES,
      snapshotAfterMs: HOUR_MS,
      bootstrapRecords: defaultBootstrapRecords(),
      maxBatchBytes: 8 * 2 ** 20,
      ...rest,
    };
    this.#onFailure = onFailure ?? (() => undefined);
    this.#dependencies = dependencies;
    this.#directory = metadataLogDirectory(options.directory);
    this.#image = emptyImage(options.clusterId);
    this.stream = new RecordStream({}, dependencies);
    this.#snapshots = new SnapshotWriter(
      {
        directory: this.#directory,
        afterBytes: this.#options.snapshotAfterBytes,
        afterMs: this.#options.snapshotAfterMs,
      },
      {
        ...dependencies,
        log: () => this.#openLog(),
        source: () =>
          this.#failed
            ? undefined
            : { image: this.#image, quorumRecords: this.#quorumRecords, timestamp: this.#lastTimestamp },
      },
    );
  }

  async start(): Promise<void> {
    try {
      await this.#start();
    } catch (error) {
      // Every start writes at least its epoch, so a full disk fails here.
      throw systemErrorCode(error) === undefined || error instanceof SluiceError ? error : this.#writeFailed(error);
    }
  }

  async #start(): Promise<void> {
    const { fileSystem } = this.#dependencies;
    makeDurableDirectory(this.#directory, fileSystem);
    const state = readQuorumState(this.#directory, fileSystem);
    const ids = listSnapshots(this.#directory, fileSystem);
    const { clusterId } = this.#options;
    const loaded = loadNewestSnapshot({ directory: this.#directory, ids, clusterId }, this.#dependencies);
    const { offset } = loaded.image;
    this.#log = await openMetadataLog(
      {
        directory: this.#directory,
        segmentBytes: this.#options.segmentBytes,
        segmentMs: this.#options.segmentMs,
        recoveryPoint: offset + 1,
      },
      this.#dependencies,
    );
    if (this.#log.endOffset <= offset) this.#log.truncateFullyAndStartAt(offset + 1);
    if (this.#log.startOffset > offset + 1) {
      throw new SluiceError(
        'CORRUPT_METADATA',
        `${this.#directory} has no snapshot of the records before the start of its log`,
        {
          remedy: 'Restore the directory from a backup.',
        },
      );
    }
    const { image, lastContainedMs: timestamp, quorumRecords } = loaded;
    const replayed = await replayLog(this.#log, { image, timestamp, quorumRecords });
    this.#quorumRecords = replayed.quorumRecords;
    this.#checkVoters(votersIn(replayed.quorumRecords) ?? state?.voters ?? []);
    this.#image = replayed.image;
    this.#lastTimestamp = replayed.timestamp;
    await this.#lead(Math.max(state?.leaderEpoch ?? 0, this.#log.epochs.latest), replayed.openTransaction);
    this.#snapshots.start(replayed.bytes);
  }

  /** Other controllers may have newer metadata, so this node must not continue alone. */
  #checkVoters(voters: readonly BrokerId[]): void {
    if (voters.every((id) => id === this.#options.nodeId)) return;
    throw new SluiceError(
      'INVALID_CONFIG',
      `the controllers of this cluster are ${voters.join(', ')}, but the configuration does not name them`,
      {
        remedy: 'Set controller.quorum.voters or controller.quorum.bootstrap.servers, as in the earlier configuration.',
      },
    );
  }

  /** Starts a new epoch. The quorum-state file has it first, so that a restart never uses the same epoch again. */
  async #lead(lastEpoch: LeaderEpoch, openTransaction: boolean): Promise<void> {
    const log = this.#openLog();
    const { nodeId } = this.#options;
    this.#epoch = lastEpoch + 1;
    writeQuorumState(
      this.#directory,
      { leaderId: nodeId, leaderEpoch: this.#epoch, votedId: -1, votedDirectoryId: ZERO_UUID },
      { voters: [nodeId] },
      this.#dependencies.fileSystem,
    );
    const timestamp = this.#dependencies.clock.wallMs();
    const leader = {
      version: 0,
      leaderId: nodeId,
      voters: [{ voterId: nodeId }],
      grantingVoters: [{ voterId: nodeId }],
    };
    const position = { baseOffset: log.endOffset, epoch: this.#epoch, timestamp };
    this.#write(controlBatch(ControlType.LEADER_CHANGE, leader, position));
    const first: MetadataRecord[] = [];
    if (openTransaction)
      first.push(newRecord('abortTransaction', { reason: 'the controller stopped before the end of the transaction' }));
    if (!this.#image.features.has(METADATA_VERSION_FEATURE)) {
      pushAll(first, this.#options.bootstrapRecords);
    }
    if (first.length > 0) this.#write(packAtomic(first, { ...position, baseOffset: log.endOffset }).bytes);
    await log.flush();
    const records = first.filter(({ kind }) => kind !== 'abortTransaction');
    this.#image = applyRecords(this.#image, records, log.endOffset - 1, this.#epoch).image;
    log.updateHighWatermark(log.endOffset);
    this.stream.open(this.#image, this.#epoch);
  }

  image(): MetadataImage {
    return this.#image;
  }

  isActiveController(): boolean {
    return this.#log !== undefined && !this.#failed;
  }

  controllerId(): BrokerId {
    return this.#log === undefined ? -1 : this.#options.nodeId;
  }

  controllerEpoch(): LeaderEpoch {
    return this.#epoch;
  }

  controllerAddress(): undefined {
    return undefined;
  }

  /** The role never changes. */
  onRoleChange(): () => void {
    return () => undefined;
  }

  subscribe(listener: MetadataListener): () => void {
    return subscribeTo(this.#listeners, listener);
  }

  append(records: readonly MetadataRecord[]): Promise<Offset> {
    assert(records.length > 0, 'an append has records');
    if (this.#appendError !== undefined) return this.#rejectInOrder(this.#appendError);
    const log = this.#log;
    if (log === undefined || this.#isClosing) return this.#rejectInOrder(notStarted());
    const timestamp = this.#dependencies.clock.wallMs();
    const position = { baseOffset: log.endOffset, epoch: this.#epoch, timestamp };
    let bytes: Buffer;
    try {
      bytes = packAtomic(records, position, this.#options.maxBatchBytes).bytes;
      this.#write(bytes);
    } catch (error) {
      return this.#rejectWithDependents(this.#writeFailed(error));
    }
    const lastOffset = log.endOffset - 1;
    const commit = new Promise<Offset>((resolve, reject) => {
      this.#inFlight.push({ records, lastOffset, bytes, timestamp, resolve, reject });
    });
    this.#lastCommit = commit.catch(() => undefined);
    log.flush().then(
      () => this.#commit(),
      (error: unknown) => this.#fail(this.#writeFailed(error)),
    );
    return commit;
  }

  /**
   * Rejects an append that could not be written, for example because the disk is full. Its caller learns of that only
   * after the earlier appends have settled, so whatever is appended until then may depend on it and is rejected too.
   */
  #rejectWithDependents(error: SluiceError): Promise<never> {
    this.#appendError = error;
    const rejected = this.#rejectInOrder(error);
    const forget = (): void => {
      if (!this.#failed) this.#appendError = undefined;
    };
    rejected.catch(() => this.#dependencies.clock.after(0, forget));
    return rejected;
  }

  #rejectInOrder(error: SluiceError): Promise<never> {
    return this.#lastCommit.then(() => {
      throw error;
    });
  }

  #writeFailed(error: unknown): SluiceError {
    const text = `cannot write the metadata log: ${diskErrorText(error, this.#directory)}`;
    const remedy = diskRemedy(error, this.#directory);
    return new SluiceError('METADATA_WRITE_FAILED', text, { cause: error, ...(remedy !== undefined && { remedy }) });
  }

  /** Throws if nothing was written. */
  #write(bytes: Buffer): void {
    const outcome = this.#openLog().appendAsFollower(bytes);
    if (!outcome.ok) throw new Error(outcome.message);
  }

  #openLog(): Log {
    if (this.#log === undefined) throw notStarted();
    return this.#log;
  }

  /** Applies synced records in order and calls the listeners. */
  #commit(): void {
    const log = this.#openLog();
    try {
      while (this.#inFlight.length > 0 && this.#inFlight[0]!.lastOffset < log.recoveryPoint && !this.#failed) {
        const { records, lastOffset, bytes, timestamp, resolve } = this.#inFlight[0]!;
        const { image, delta } = applyRecords(this.#image, records, lastOffset, this.#epoch);
        this.#image = image;
        this.#lastTimestamp = timestamp;
        this.#snapshots.recordGrowth(bytes.length);
        log.updateHighWatermark(lastOffset + 1);
        this.stream.publish(bytes, image);
        for (const listener of this.#listeners) listener(delta, image);
        this.#inFlight.shift();
        resolve(lastOffset);
      }
    } catch (error) {
      this.#fail(this.#writeFailed(error));
    }
    this.#snapshots.writeIfDue();
  }

  /** Rejects all waiting and further appends, because the state of the log is uncertain. */
  #fail(error: SluiceError): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#appendError = error;
    this.stream.close();
    this.#dependencies.logger.error('Metadata log failed, the cluster metadata cannot change', {
      error: error.message,
    });
    for (const { reject } of this.#inFlight.splice(0)) reject(error);
    this.#onFailure(error);
  }

  /** Appends in flight still commit, and later ones are rejected. */
  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#lastCommit;
    this.stream.close();
    await this.#snapshots.close();
    const log = this.#log;
    this.#log = undefined;
    if (log === undefined) return;
    if (this.#failed) log.abandon();
    else await log.close();
  }
}

/** The ids of the voters. Undefined if the log has none. */
function votersIn(records: QuorumControlRecords): readonly BrokerId[] | undefined {
  const value = records.get(ControlType.KRAFT_VOTERS);
  if (value === undefined) return undefined;
  return readQuorumControl(ControlType.KRAFT_VOTERS, value).voters.map(({ voterId }) => voterId);
}

function notStarted(): SluiceError {
  return new SluiceError('NOT_CONTROLLER', 'the metadata quorum has not started or has stopped', { retriable: true });
}
