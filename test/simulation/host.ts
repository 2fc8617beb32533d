/**
 * A machine of a simulated cluster: a disk, and a process with a real broker. The process can be started, stopped,
 * killed and suspended; the disk keeps its data.
 */
import { poisonReleasedBuffers } from '../../src/common/base/bytes/poison.ts';
import { SluiceError } from '../../src/common/base/errors.ts';
import type { Logger } from '../../src/common/base/logging/logger.ts';
import { type Random, seededRandom } from '../../src/common/base/random.ts';
import type { SimulatedClock } from '../../src/common/base/simulated-clock.test-support.ts';
import type { TransportSocket } from '../../src/common/network/transport.ts';
import type { BrokerServices } from '../../src/server/broker/services.ts';
import type { BrokerConfig } from '../../src/server/config/broker-config.ts';
import { loadBrokerConfig } from '../../src/server/config/load-broker-config.ts';
import type { RaftState } from '../../src/server/metadata/quorums/raft/raft-state.ts';
import { type RunningNode, startNode } from '../../src/server/node/node.ts';
import type { SimulatedBucket } from '../../src/server/object-store/simulated-object-store.test-support.ts';
import type { Partition } from '../../src/server/replication/partition.ts';
import { SharedFrames } from '../../src/server/system/file-threads/shared-frames.ts';
import { simulatedFileThreads } from '../../src/server/system/file-threads/simulated-file-threads.test-support.ts';
import {
  simulatedWriteThreads,
  type WriteThreadBehavior,
} from '../../src/server/system/file-threads/simulated-write-thread.test-support.ts';
import { type CrashMode, SimulatedDisk } from '../../src/server/system/files/simulated-disk.test-support.ts';
import type { SimulatedEnsemble } from '../../src/server/zookeeper/ensemble.test-support.ts';
import { withEnsembleConnections } from './ensemble-transport.ts';
import type { SimulatedNetwork } from './network.ts';
import type { Properties } from './node-properties.ts';
import { SimulatedProcess } from './process.ts';

export interface HostOptions {
  readonly name: string;
  readonly brokerId: number;
  readonly seed: number;
  readonly mode: CrashMode;
  /** Called at each start. */
  readonly properties: () => PropertyChanges;
}

export type PropertyChanges = Readonly<Record<string, string | undefined>>;

export interface HostDependencies {
  readonly clock: SimulatedClock;
  readonly network: SimulatedNetwork;
  /** Set if the quorum is ZooKeeper. */
  readonly ensemble: SimulatedEnsemble | undefined;
  /** For brokers with tiered storage. */
  readonly bucket: SimulatedBucket;
  readonly logger: Logger;
  /** Called for each new broker before it starts. */
  readonly onServices: (host: SimulatedHost, services: BrokerServices) => void;
}

/** The longest time for a sync, or for a read that is not in the page cache. */
const MAX_DISK_DELAY_MS = 4;
/** Lets the simulation's small batches take the route of large ones, and fill the shared memory at times. */
const SMALL_SHARED_FRAMES = { totalBytes: 4096, minBytes: 64 };
/** One of so many jobs of a write thread takes up to `MAX_STALL_MS`, and one finds the disk full. */
const JOBS_PER_FAULT = 300;
const MAX_STALL_MS = 5000;

export class SimulatedHost {
  readonly name: string;
  readonly brokerId: number;
  /** Replaced by `loseDisk`. */
  disk: SimulatedDisk;
  readonly #options: HostOptions;
  readonly #dependencies: HostDependencies;
  readonly #random: Random;
  #process: SimulatedProcess | undefined;
  #broker: RunningNode | undefined;
  #services: BrokerServices | undefined;
  /** The process that waits for disk operations that will complete later. */
  #waitingProcess: SimulatedProcess | undefined;
  /** Connections to the ensemble. */
  readonly #ensembleSockets = new Set<TransportSocket>();
  /** The error if starting or stopping failed. */
  failure: Error | undefined;
  /** The number of times that a broker was started here. */
  startCount = 0;
  /** The time of the last start. */
  startedMs = 0;
  /** What the operator has changed in the properties of this node alone. Undefined removes a property. */
  changes: PropertyChanges = {};
  /** Whether every operation on the disk fails. */
  hasBrokenDisk = false;
  /** Whether new jobs of write threads never finish. */
  hasHangingWrites = false;
  /** The time that each job of a write thread takes, for log directories that are slow. */
  readonly writeMs = new Map<string, number>();
  /** Whether jobs of write threads sometimes stall or fail. */
  hasWriteFaults = false;
  /** The number of power losses. */
  powerLosses = 0;
  /** The broker's own disk while it runs with another one. */
  #ownDisk: SimulatedDisk | undefined;
  /** How far the wall clock of this machine is ahead of the others. */
  clockAheadMs = 0;

  constructor(options: HostOptions, dependencies: HostDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.brokerId = options.brokerId;
    this.name = options.name;
    this.#random = seededRandom(options.seed);
    this.disk = this.#newDisk();
    dependencies.network.addHost(this.name);
  }

  #newDisk(): SimulatedDisk {
    return new SimulatedDisk({
      random: this.#random,
      mode: this.#options.mode,
      nowMs: () => this.#dependencies.clock.wallMs() + this.clockAheadMs,
      delaysAsync: true,
    });
  }

  /** Whether a process exists, running or suspended. */
  get isUp(): boolean {
    return this.#process?.alive === true;
  }

  get isSuspended(): boolean {
    return this.isUp && this.#process!.isSuspended;
  }

  /** Whether the broker has completed its start. */
  get hasStarted(): boolean {
    return this.isUp && this.#broker !== undefined;
  }

  /** The services of the current broker, which may still be starting. */
  get services(): BrokerServices | undefined {
    return this.isUp ? this.#services : undefined;
  }

  /** Undefined if the node takes no part in a Raft quorum now. */
  get raftState(): RaftState | undefined {
    return this.services?.quorum.peers?.()?.state;
  }

  /** The properties for the next start. */
  get properties(): Properties {
    const entries = Object.entries({ ...this.#options.properties(), ...this.changes });
    return Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== undefined));
  }

  /** Whether the broker had an event since the last call. Otherwise its state is unchanged. */
  takeActivity(): boolean {
    return this.#process?.takeActivity() === true;
  }

  /** Returns the broker's replica of a partition. Unlike the broker's own lookup, this never opens a log. */
  replica(topic: string, partition: number): Partition | undefined {
    for (const each of this.services?.replicas.partitions() ?? []) {
      if (each.topic === topic && each.partition === partition) return each;
    }
    return undefined;
  }

  /** Starts a broker. Then `hasStarted` or `failure` is set. */
  start(): void {
    if (this.isUp) return;
    const { clock, network, ensemble, bucket, logger, onServices } = this.#dependencies;
    this.startCount++;
    this.startedMs = clock.monotonicMs();
    this.failure = undefined;
    const config = this.#loadConfig();
    if (config === undefined) return;
    const fileSystem = this.disk.boot();
    const disk = this.disk;
    const process = new SimulatedProcess(this.name, clock, {
      isUp: () => disk.isUp,
      clockAheadMs: () => this.clockAheadMs,
    });
    this.#process = process;
    poisonReleasedBuffers();
    SharedFrames.of(process.clock, SMALL_SHARED_FRAMES);
    network.connectHost(this.name);
    const starting = startNode(
      { config },
      {
        clock: process.clock,
        random: seededRandom(this.#options.seed + 7919 * this.startCount),
        fileSystem,
        startWriteThread: simulatedWriteThreads(process.clock, this.#writeThreadBehavior()),
        fileThreads: simulatedFileThreads({ clock: process.clock, fileSystem }, this.#writeThreadBehavior().durationMs),
        transport:
          ensemble === undefined
            ? network.transportOf(process)
            : withEnsembleConnections(network.transportOf(process), ensemble, process, this.#ensembleSockets),
        openObjectStore: () => bucket.open(process.clock),
        logger: logger.with({ host: this.name }),
        onFailure: (error) => process.clock.after(0, () => this.stop(error)),
        onServices: (services) => {
          this.#services = services;
          onServices(this, services);
        },
      },
    );
    starting.then(
      (broker) => {
        if (this.#process === process) this.#broker = broker;
      },
      (error: unknown) => {
        if (this.#process === process) this.#onExit(error instanceof Error ? error : new Error(String(error)));
      },
    );
  }

  #writeThreadBehavior(): WriteThreadBehavior {
    const random = seededRandom(this.#options.seed + 104_729 * this.startCount);
    const isFaulty = (): boolean => this.hasWriteFaults && random.below(JOBS_PER_FAULT) === 0;
    return {
      durationMs: (directory) => {
        if (this.writeMs.has(directory)) return this.writeMs.get(directory)!;
        if (this.hasHangingWrites) return Number.POSITIVE_INFINITY;
        return random.fraction() ** 3 * (isFaulty() ? MAX_STALL_MS : MAX_DISK_DELAY_MS);
      },
      isFull: isFaulty,
    };
  }

  /** Sets `failure` if the properties are invalid. */
  #loadConfig(): BrokerConfig | undefined {
    try {
      return loadBrokerConfig({ overrides: this.properties });
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      this.failure = error;
      return undefined;
    }
  }

  /** Simulates SIGTERM: the broker stops cleanly. With `failure`, it has decided to stop itself. */
  stop(failure?: Error): void {
    const broker = this.#broker;
    const process = this.#process;
    if (broker === undefined) return;
    this.#broker = undefined;
    broker.close().then(
      () => this.#process === process && this.#onExit(failure),
      (error: unknown) =>
        this.#process === process && this.#onExit(error instanceof Error ? error : new Error(String(error))),
    );
  }

  #onExit(failure: Error | undefined): void {
    this.failure = failure;
    this.kill();
  }

  /** Simulates SIGKILL: written data stays in the page cache, and the kernel closes the sockets. */
  kill(): void {
    const process = this.#process;
    if (process === undefined) return;
    process.kill();
    this.#dependencies.network.kill(process);
    for (const socket of [...this.#ensembleSockets]) socket.destroy();
    this.disk.dropPending();
    this.disk.kill();
    this.#clearProcess();
  }

  /** Simulates a power loss: unsynced data is lost, and peers get no notice. */
  losePower(): void {
    this.powerLosses++;
    this.#process?.kill();
    this.#dependencies.network.disconnectHost(this.name);
    this.disk.dropPending();
    this.disk.losePower();
    this.#clearProcess();
  }

  /** Loses the disk with all data. */
  loseDisk(): void {
    this.losePower();
    this.disk = this.#newDisk();
  }

  get hasReplacedDisk(): boolean {
    return this.#ownDisk !== undefined;
  }

  /** Kills the broker and replaces its disk by an empty one. */
  useEmptyDisk(): void {
    this.kill();
    this.#ownDisk = this.disk;
    this.disk = this.#newDisk();
  }

  /** Kills two brokers and swaps their disks. */
  swapDisks(other: SimulatedHost): void {
    this.kill();
    other.kill();
    this.#ownDisk = this.disk;
    other.#ownDisk = other.disk;
    this.disk = other.#ownDisk;
    other.disk = this.#ownDisk;
  }

  /** Kills the broker and gives it its own disk back. */
  restoreOwnDisk(): void {
    if (this.#ownDisk === undefined) return;
    this.kill();
    this.failure = undefined;
    this.disk = this.#ownDisk;
    this.#ownDisk = undefined;
  }

  /** Keeps the replaced disk for good. */
  keepReplacedDisk(): void {
    this.#ownDisk = undefined;
  }

  #clearProcess(): void {
    this.#ensembleSockets.clear();
    this.#process = undefined;
    this.#broker = undefined;
    this.#services = undefined;
  }

  /** Resolves in the current process after some time, and never if that ends first. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#process?.clock.after(ms, resolve));
  }

  suspend(): void {
    this.#process?.suspend();
  }

  resume(): void {
    this.#process?.resume();
  }

  /** The power fails during one of the next disk operations. */
  losePowerDuringNext(operations: number): void {
    this.disk.crashAt = this.disk.operations + 1 + this.#random.below(operations);
  }

  /** Cancels the planned power loss if it has not happened yet. */
  cancelPowerLoss(): void {
    if (this.isUp) this.disk.crashAt = Number.POSITIVE_INFINITY;
  }

  /**
   * Called after each turn. Ends the host if a disk operation triggered a power loss, and schedules the completion of
   * pending disk operations.
   */
  afterTurn(): void {
    const process = this.#process;
    if (process !== undefined && !this.disk.isUp) {
      this.losePower();
      return;
    }
    if (process === undefined || this.#waitingProcess === process || this.disk.pending === 0) return;
    this.#waitingProcess = process;
    this.#dependencies.clock.after(this.#random.fraction() ** 3 * MAX_DISK_DELAY_MS, () => {
      // If the process is suspended, this happens when it resumes.
      process.run(() => {
        this.#waitingProcess = undefined;
        if (this.disk.pending > 1 && this.#random.below(2) === 0)
          this.disk.completePending(1 + this.#random.below(this.disk.pending));
        else this.disk.completePending();
      });
    });
  }
}
