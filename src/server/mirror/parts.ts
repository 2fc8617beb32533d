/** How the parts of mirroring see each other. */
import type {
  MirrorCalls,
  MirrorLogin,
  MirrorPartition,
  MirrorPlan,
  MirrorProblem,
} from '../../client/admin/mirror-types.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Clock } from '../../common/base/clock.ts';
import type { Logger } from '../../common/base/logging/logger.ts';
import type { Offset } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type { MirrorDefinition, MirroredTopic, MirrorList, TopicOrigin, TopicPhase } from '../config/mirrors.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { Partition } from '../replication/partition.ts';
import type { Problem } from '../system/problem.ts';

export interface LocalTopic {
  readonly name: string;
  readonly id: Uuid;
  readonly partitions: number;
  readonly state: MirroredTopic | undefined;
  readonly origin: TopicOrigin | undefined;
}

/** What is left out stays, and null removes. */
export interface TopicChange {
  /** As it was read. */
  readonly topic: LocalTopic;
  readonly state?: MirroredTopic | null;
  readonly origin?: TopicOrigin | null;
  /** Raises the leader epoch of each partition. ZooKeeper may store that without the rest of the change. */
  readonly beginsEpoch?: boolean;
}

/**
 * Reads return the same object while a value is unchanged. Writes resolve when this broker's image has them. They reject with
 * INVALID_UPDATE_VERSION if `mirror` or a topic has changed since it was read.
 */
export interface MirrorStore {
  definition(name: string): MirrorDefinition | undefined;
  login(name: string): MirrorLogin;
  topic(name: string): LocalTopic | undefined;
  /** Those that it mirrors now. */
  topicsOf(mirror: MirrorDefinition): readonly LocalTopic[];
  list(mirror: MirrorDefinition, list: MirrorList): ReadonlySet<string>;
  setList(mirror: MirrorDefinition, list: MirrorList, hashes: ReadonlySet<string>): Promise<void>;
  changeTopics(mirror: MirrorDefinition, changes: readonly TopicChange[]): Promise<void>;
}

export interface MirrorContext {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  readonly store: MirrorStore;
  /** The caller closes it. */
  readonly openSource: (from: string, login: MirrorLogin) => Cluster;
}

/** What a leader says about a partition. */
export interface PartitionReport extends MirrorPartition {
  readonly topicId: Uuid;
  readonly leaderEpoch: number;
  readonly phase: TopicPhase;
  readonly switchId: string | null;
  /** The work of the phase is done and committed, and each in-sync follower has confirmed this end to this leader. */
  readonly isSettled: boolean;
  /** The records at the end were compared with the source, and nothing has put that in doubt since. */
  readonly isChecked: boolean;
  /** With the ids of the source. */
  readonly openTransactions: readonly { readonly producerId: number; readonly firstOffset: Offset }[];
  readonly copiedBytes: number;
  readonly isThrottled: boolean;
}

/** Runs on each broker, for the partitions that it leads. */
export interface Copier {
  onPartitionChanged(partition: Partition): void;
  onPartitionRemoved(partition: Partition): void;
  onMetadataUpdate(): void;
  reports(mirror: string): Iterable<PartitionReport>;
  setRateShares(mirror: string, shares: number): void;
  problems(): Iterable<Problem>;
  close(): Promise<void>;
}

/** Makes the log of a leader end at `offset`, durably. A tiered log can end earlier, but not below `lowest`. It can be repeated. */
export type CutLog = (partition: Partition, offset: Offset, signal: AbortSignal, lowest?: Offset) => Promise<void>;
export type CreateCopier = (context: MirrorContext, cutLog: CutLog) => Copier;

/** The coordinator's work on one revision of a mirror. A plan has the revision 0, and only reads. */
export interface MirrorJob extends MirrorContext {
  readonly mirror: MirrorDefinition;
  readonly login: MirrorLogin;
  readonly source: Cluster;
  /** This cluster, with all rights. Brokers refuse it once the mirror has another revision. */
  readonly local: Cluster;
  readonly signal: AbortSignal;
  /** Asks the leaders now. Partitions without a response of their present leader are missing. */
  reports(): Promise<readonly PartitionReport[]>;
}

/** Everything but records. One serves all mirrors of a broker. */
export interface Following {
  plan(job: MirrorJob): Promise<MirrorPlan>;
  /** One round. */
  follow(job: MirrorJob): Promise<readonly MirrorProblem[]>;
  /** Groups that would lose or repeat records if these topics were promoted now. */
  obstacles(job: MirrorJob, topics: readonly string[]): Promise<readonly MirrorProblem[]>;
  /** The last round, which skips nothing and reads its writes back. Any problem refuses the promotion. */
  finish(job: MirrorJob, topics: readonly string[]): Promise<readonly MirrorProblem[]>;
  /** Before the last topics open: lets the registry take schemas again. It needs no source, and can be repeated. */
  release(job: MirrorJob): Promise<void>;
  verify(job: MirrorJob, request: MirrorCalls['verify'][0]): Promise<MirrorCalls['verify'][1]>;
}

/** With `reverse`, it is responsible for each selected topic that both clusters have, until the phase `mirroring`. */
export interface WayBack {
  plan(
    job: MirrorJob,
    options: { readonly replaceSchemas?: boolean },
  ): Promise<Pick<MirrorPlan, 'tails' | 'conflicts' | 'notes'>>;
  /** Takes each topic as far as it can go now. */
  advance(job: MirrorJob): Promise<readonly MirrorProblem[]>;
}
