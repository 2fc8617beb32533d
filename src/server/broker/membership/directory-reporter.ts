import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId, TopicPartition } from '../../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import type {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from '../../../common/protocol/apis/assign-replicas-to-dirs.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import { LOST_DIRECTORY, type MetadataImage, UNASSIGNED_DIRECTORY } from '../../metadata/image.ts';
import { supports } from '../../metadata/metadata-version.ts';
import type { LogManager } from '../../storage/logs.ts';

export interface DirectoryReporterOptions {
  readonly brokerId: BrokerId;
  readonly brokerEpoch: () => number;
}

export interface DirectoryReporterDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  readonly logs: Pick<LogManager, 'directories'>;
  /** Whether the log of a partition is missing although it had records, or is being rebuilt. */
  readonly hasLost?: (partition: TopicPartition) => boolean;
  /** Whether the log is offline although its directory works. */
  readonly hasFailed?: (partition: TopicPartition) => boolean;
  /** Sends the request to the controller. */
  readonly assign: (
    request: Pick<AssignReplicasToDirsRequest, 'brokerId' | 'brokerEpoch' | 'directories'>,
  ) => Promise<Pick<AssignReplicasToDirsResponse, 'errorCode'>>;
}

/** A report waits this long, so that several changes share one request. */
const REPORT_DELAY_MS = 200;
const RETRY_MS = 1000;
const MAX_CLOSE_MS = 500;
/** Kafka's MAX_ASSIGNMENTS_PER_REQUEST. */
const MAX_ASSIGNMENTS_PER_REQUEST = 2250;
/** Every node applies a request in one event loop iteration, so a new disk is reported in small batches. */
const USUAL_ASSIGNMENTS_PER_REQUEST = 64;

interface Assignment {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly partitionEpoch: number;
  readonly directory: Uuid;
}

/**
 * Reports to the controller which log directory each replica of this broker is in (KIP-858). When a directory fails, the
 * controller then knows which partitions need another leader. A replica cannot lead while the metadata places it in a directory
 * that this broker does not have.
 */
export class DirectoryReporter {
  readonly #options: DirectoryReporterOptions;
  readonly #dependencies: DirectoryReporterDependencies;
  /**
   * The last accepted report for each replica. While a partition has no leader, the controller may keep the previous directory.
   * Therefore a replica is reported again after its partition has changed.
   */
  readonly #reported = new Map<string, { readonly directory: Uuid; readonly partitionEpoch: number }>();
  #reportedBrokerEpoch = -1;
  #timer: Timer | undefined;
  /** Whether `schedule` was called after the last report began. */
  #isStale = false;
  #isClosed = false;

  constructor(options: DirectoryReporterOptions, dependencies: DirectoryReporterDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Compares the logs with the metadata after a short delay, and reports differences. */
  schedule(delayMs = REPORT_DELAY_MS): void {
    if (this.#isClosed) return;
    this.#isStale = true;
    this.#timer ??= this.#dependencies.clock.after(delayMs, () => {
      this.#isStale = false;
      this.#report().then(
        (hasMore) => this.#finish(hasMore),
        (error: unknown) => {
          this.#logFailure(error);
          this.#finish(true);
        },
      );
    });
  }

  #finish(hasMore: boolean): void {
    this.#timer = undefined;
    if (hasMore) this.schedule(RETRY_MS);
    else if (this.#isStale) this.schedule();
  }

  #logFailure(error: unknown): void {
    this.#dependencies.logger.debug('Reporting log directories to the controller failed', { reason: messageOf(error) });
  }

  /** Resolves to true if there is more to report. */
  async #report(): Promise<boolean> {
    const { brokerId } = this.#options;
    const brokerEpoch = this.#options.brokerEpoch();
    if (brokerEpoch !== this.#reportedBrokerEpoch) this.#reported.clear();
    this.#reportedBrokerEpoch = brokerEpoch;
    const changes = this.#findChanges();
    const batch = changes.slice(0, MAX_ASSIGNMENTS_PER_REQUEST);
    // Elections wait for the report of lost replicas.
    const isUrgent = batch.some(({ directory }) => directory === LOST_DIRECTORY);
    const size = isUrgent ? batch.length : USUAL_ASSIGNMENTS_PER_REQUEST;
    for (let from = 0; from < batch.length; from += size) {
      const part = batch.slice(from, from + size);
      const request = { brokerId, brokerEpoch, directories: groupByDirectory(part) };
      const { errorCode = ErrorCode.NONE } = await this.#dependencies.assign(request);
      if (errorCode !== ErrorCode.NONE) throw new Error(errorName(errorCode));
      for (const { topicId, partition, ...report } of part) this.#reported.set(`${topicId}/${partition}`, report);
    }
    return changes.length > batch.length;
  }

  #findChanges(): Assignment[] {
    const image = this.#dependencies.image();
    if (!supports(image, 'directoryIds')) return [];
    const directories = this.#dependencies.logs.directories();
    const online = directories.flatMap(({ id, online: isOnline }) => (isOnline && id !== undefined ? [id] : []));
    const allOnline = directories.every(({ online: isOnline }) => isOnline);
    const actual = new Map<string, Uuid[]>();
    for (const { id, online: isOnline, logs, unopened } of directories) {
      if (!isOnline || id === undefined) continue;
      for (const { topic, partition } of [...logs, ...unopened.values()]) actual.getOrInsert(topic, [])[partition] = id;
    }
    const outdated = directories.flatMap(({ formerIds = [] }) => formerIds);
    const defaultDirectory = online.length === 1 ? online[0]! : UNASSIGNED_DIRECTORY;
    const changes: Assignment[] = [];
    for (const { id: topicId, name, partitions } of image.topics.byId.values()) {
      const directoryIds = actual.get(name) ?? [];
      for (const [partition, { replicas, isr, directories: assigned, partitionEpoch }] of partitions.entries()) {
        const at = replicas.indexOf(this.#options.brokerId);
        if (at < 0) continue;
        const recorded = assigned[at] ?? ZERO_UUID;
        if (this.#dependencies.hasFailed?.({ topic: name, partition }) === true) {
          // Reporting a replica as lost gives up its leadership, but also its claim to have all records. The last ISR
          // member is therefore not reported.
          const isReplaceable = isr.length > 1 && isr.includes(this.#options.brokerId) && recorded !== LOST_DIRECTORY;
          if (isReplaceable) changes.push({ topicId, partition, partitionEpoch, directory: LOST_DIRECTORY });
          continue;
        }
        const isKnown = recorded === ZERO_UUID || recorded === UNASSIGNED_DIRECTORY || online.includes(recorded);
        // The log may come back with its directory. No other broker has a sole replica's records, and a log that is
        // recorded as lost stays lost until it exists again.
        const mustWait = !isKnown && (replicas.length === 1 || recorded === LOST_DIRECTORY);
        if (mustWait && directoryIds[partition] === undefined) continue;
        // The controller assumes that a sole replica moved with all its records, which is not true of an outdated copy.
        if (!isKnown && replicas.length === 1 && outdated.includes(recorded)) continue;
        // A log that is in no online directory may be in one that failed.
        const expected = isKnown || !allOnline ? recorded : defaultDirectory;
        const directory = this.#dependencies.hasLost?.({ topic: name, partition })
          ? LOST_DIRECTORY
          : (directoryIds[partition] ?? expected);
        if (directory === recorded) continue;
        const reported = this.#reported.get(`${topicId}/${partition}`);
        const isReported = reported?.directory === directory && reported.partitionEpoch >= partitionEpoch;
        if (!isReported) changes.push({ topicId, partition, partitionEpoch, directory });
      }
    }
    return changes;
  }

  /**
   * Sends a pending report, and waits a short time for the response. If a directory is missing at the next start, the
   * controller then knows the replicas in it.
   */
  async close(): Promise<void> {
    const isPending = this.#timer !== undefined;
    this.#isClosed = true;
    this.#timer?.cancel();
    if (!isPending) return;
    const reported = this.#report().catch((error: unknown) => this.#logFailure(error));
    await withTimeout(this.#dependencies.clock, MAX_CLOSE_MS, reported);
  }
}

function groupByDirectory(assignments: readonly Assignment[]): AssignReplicasToDirsRequest['directories'] {
  const directories = new Map<Uuid, Map<Uuid, { partitionIndex: number }[]>>();
  for (const { topicId, partition, directory } of assignments) {
    const topics = directories.getOrInsertComputed(directory, () => new Map<Uuid, { partitionIndex: number }[]>());
    topics.getOrInsert(topicId, []).push({ partitionIndex: partition });
  }
  return [...directories].map(([id, topics]) => ({
    id,
    topics: [...topics].map(([topicId, partitions]) => ({ topicId, partitions })),
  }));
}
