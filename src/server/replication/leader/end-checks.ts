/**
 * After an unclean shutdown, a log may have lost its tail, because of a power failure or because a snapshot of the live
 * disk was restored. After a clean one, recovery may find that the tail is damaged. If it was the last in-sync replica,
 * the controller elects it anyway, and the other replicas would truncate the records that it lost. So before it becomes
 * leader, it waits for their first fetches, which reveal their log end offsets. If one has all of its records and more,
 * it asks the controller to elect that replica instead. This loses nothing, even if the extra records were never
 * committed.
 *
 * Kafka becomes leader immediately. KIP-966 proposes that its controller compare the logs.
 */
import type { Timer } from '../../../common/base/clock.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { NodeConnection } from '../../connections/nodes/node-connection.ts';
import { mayHaveTruncatedRecords } from '../imported-log.ts';
import type { EndChecker, Partition } from '../partition.ts';
import type { PartitionState } from '../partition-state.ts';
import type { FetchingFollower, PartitionFetch } from '../reads/partition-fetch.ts';
import type { IsrOutcome } from './isr-proposals.ts';
import type { LeaderEnvironment } from './leadership.ts';
import { askWhichContinue, lastRecordEpoch } from './log-prefixes.ts';

/** Long enough for brokers that start together. A broker that is permanently down costs this delay once. */
export const MAX_FETCH_WAIT_MS = 5000;
/** How long to wait for a longer replica whose broker is not active yet. After that, an active one is chosen. */
const MAX_ACTIVATION_WAIT_MS = 20_000;
const MAX_CHECK_MS = 40_000;
const POLL_MS = 100;

interface LongerReplica extends FetchingFollower {
  readonly epoch: LeaderEpoch;
  readonly endOffset: Offset;
}

interface Check {
  readonly partition: Partition;
  readonly leaderEpoch: LeaderEpoch;
  readonly beganMs: number;
  /** The followers that have fetched. The value is undefined for a follower that should not become leader. */
  readonly followers: Map<BrokerId, LongerReplica | undefined>;
  /** The controller may have elected another leader, so this broker must not lead. */
  isHandingOver: boolean;
}

interface Dependencies extends Pick<LeaderEnvironment, 'clock' | 'logger' | 'brokers' | 'proposals'> {
  readonly openChannel: (brokerId: BrokerId) => Promise<NodeConnection>;
  readonly wasUncleanStop: () => boolean;
  /** Called with the partitions that have become leaders, since no metadata change announces that. */
  readonly onLead: (partitions: readonly Partition[]) => void;
}

export class EndChecks implements EndChecker {
  readonly #brokerId: BrokerId;
  readonly #dependencies: Dependencies;
  readonly #checks = new Map<Partition, Check>();
  #timer: Timer | undefined;

  constructor({ brokerId }: { readonly brokerId: BrokerId }, dependencies: Dependencies) {
    this.#brokerId = brokerId;
    this.#dependencies = dependencies;
  }

  isNeeded({ inSyncReplicas, replicas, isRecovering }: PartitionState, log: Partition['log']): boolean {
    // A mirror fetches a lost tail again from its source.
    if (log.config.policy.mirrorId !== undefined || log.isAttached) return false;
    // The election remembers an unclean shutdown even if a clean one followed it.
    const mayLackEnd = isRecovering === true || this.#dependencies.wasUncleanStop() || hasLostEnd(log);
    return mayLackEnd && inSyncReplicas.length === 1 && replicas.length > 1;
  }

  begin(partition: Partition): void {
    const { leaderEpoch } = partition.state;
    const beganMs = this.#dependencies.clock.monotonicMs();
    this.#checks.set(partition, { partition, leaderEpoch, beganMs, followers: new Map(), isHandingOver: false });
    this.#schedule();
  }

  end(partition: Partition): void {
    this.#checks.delete(partition);
  }

  stop(): void {
    this.#checks.clear();
    this.#timer?.cancel();
  }

  recordFetch(partition: Partition, follower: FetchingFollower, fetch: PartitionFetch): void {
    const check = this.#checks.get(partition);
    const { brokerId } = follower;
    if (check?.leaderEpoch !== fetch.currentLeaderEpoch || check.followers.has(brokerId)) return;
    if (!partition.state.replicas.includes(brokerId)) return;
    const { log } = partition;
    const { lastFetchedEpoch: epoch, offset: endOffset, logStartOffset } = fetch;
    // A follower that missed a DeleteRecords would resurrect the deleted records.
    const isLonger = endOffset > log.endOffset && epoch >= lastRecordEpoch(log) && logStartOffset >= log.startOffset;
    check.followers.set(
      brokerId,
      isLonger && !mayHaveTruncatedRecords(log, fetch) ? { ...follower, epoch, endOffset } : undefined,
    );
  }

  #schedule(): void {
    this.#timer ??= this.#dependencies.clock.after(POLL_MS, () => {
      this.#timer = undefined;
      this.#decide();
      if (this.#checks.size > 0) this.#schedule();
    });
  }

  #decide(): void {
    const { clock, brokers, onLead } = this.#dependencies;
    const leading: Partition[] = [];
    const handovers = new Map<BrokerId, Check[]>();
    for (const check of this.#checks.values()) {
      const { partition, followers } = check;
      const waitedMs = clock.monotonicMs() - check.beganMs;
      const haveAllFetched = partition.state.replicas.every((id) => id === this.#brokerId || followers.has(id));
      if (check.isHandingOver || (!haveAllFetched && waitedMs < MAX_FETCH_WAIT_MS)) continue;
      const [longest] = [...followers.values()]
        .filter((each) => each !== undefined)
        .filter(({ brokerId }) => waitedMs < MAX_ACTIVATION_WAIT_MS || brokers.isActive(brokerId))
        .sort((left, right) => right.epoch - left.epoch || right.endOffset - left.endOffset);
      if (longest === undefined || waitedMs >= MAX_CHECK_MS) leading.push(partition);
      else if (brokers.isActive(longest.brokerId)) handovers.getOrInsert(longest.brokerId, []).push(check);
    }
    for (const [brokerId, checks] of handovers) void this.#compareWith(brokerId, checks);
    for (const partition of leading) partition.leadAfterCheck();
    if (leading.length > 0) onLead(leading);
  }

  async #compareWith(brokerId: BrokerId, checks: readonly Check[]): Promise<void> {
    for (const check of checks) check.isHandingOver = true;
    const partitions = checks.map(({ partition }) => partition);
    const continued = await askWhichContinue(this.#brokerId, partitions, () =>
      this.#dependencies.openChannel(brokerId),
    );
    for (const check of checks) {
      if (continued?.has(check.partition)) void this.#handOver(check, check.followers.get(brokerId)!);
      else {
        if (continued !== undefined) check.followers.set(brokerId, undefined);
        check.isHandingOver = false;
      }
    }
  }

  async #handOver(check: Check, longest: LongerReplica): Promise<void> {
    const { brokers, logger } = this.#dependencies;
    const { partition } = check;
    const self = { brokerId: this.#brokerId, brokerEpoch: brokers.localBrokerEpoch() };
    // A leader may leave the in-sync replicas only after it has reported its recovery from an unclean election.
    const recovered = await this.#propose(check, self, partition.state.partitionEpoch);
    if (recovered.errorCode === ErrorCode.NONE) {
      logger.warn('Another replica has a longer log after an unclean shutdown; handing over leadership to it', {
        topic: partition.topic,
        partition: partition.partition,
        leader: longest.brokerId,
      });
    }
    const { errorCode } =
      recovered.errorCode === ErrorCode.NONE
        ? await this.#propose(check, longest, recovered.partitionEpoch)
        : recovered;
    // Kafka's controller rejects this, and so does Sluice's if the replica is in an outdated copy of its directory.
    const isRejected = errorCode === ErrorCode.INVALID_REQUEST || errorCode === ErrorCode.INELIGIBLE_REPLICA;
    if (isRejected) check.followers.set(longest.brokerId, undefined);
    // After other errors, a new leader epoch ends the check.
    if (isRejected || errorCode === ErrorCode.INVALID_UPDATE_VERSION) check.isHandingOver = false;
  }

  /** Never resolves if the check ends meanwhile. */
  #propose(check: Check, { brokerId, brokerEpoch }: FetchingFollower, partitionEpoch: number): Promise<IsrOutcome> {
    const { partition, leaderEpoch } = check;
    return new Promise((settle) =>
      this.#dependencies.proposals.submit({
        topicId: partition.topicId,
        partition: partition.partition,
        leaderEpoch,
        partitionEpoch,
        members: [{ brokerId, brokerEpoch }],
        isWanted: () => this.#checks.get(partition) === check,
        settle,
      }),
    );
  }
}

function hasLostEnd({ reader, endOffset }: Partition['log']): boolean {
  return reader.lostRecords.some((lost) => lost.wereLast && lost.endOffset > endOffset);
}
