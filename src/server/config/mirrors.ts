/**
 * The mirror state in the cluster metadata. Each value is JSON in a config, so that Kafka and ZooKeeper can store it.
 */
import { hasUrlCredentials } from '../../common/base/text/url-credentials.ts';
import type { Offset, Timestamp } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';

export const MIRROR_FEATURE = { name: 'sluice.mirrors', minSupportedVersion: 0, maxSupportedVersion: 1 };
/** A topic config that holds a `MirroredTopic`. */
export const MIRROR_CONFIG = 'sluice.mirror';
/** A topic config that holds a `TopicOrigin`. */
export const ORIGIN_CONFIG = 'sluice.mirror.origin';
/**
 * The prefix of cluster-wide broker configs. They match no declared option, so their values are treated as sensitive.
 */
export const MIRROR_KEY_PREFIX = 'sluice.mirrors.';
/**
 * Set before credentials are written to a metadata log that clients could fetch. Never removed, because old segments
 * retain the credentials.
 */
export const PRIVATE_LOG_KEY = `${MIRROR_KEY_PREFIX}private-log`;
/**
 * The leader epoch stored instead of -1 when a client commits an offset for a mirrored topic, so that any coordinator
 * can tell the commit from a mirrored one.
 */
export const LOCAL_COMMIT_EPOCH = -0x534c;
export const MIRROR_CLIENT_ID = 'sluice-mirror';

export const MIRROR_NAME = /^[A-Za-z0-9][\w-]{0,63}$/;
export const MAX_MIRRORS = 16;
/** The total for all keys, which share one znode. */
export const MAX_STORED_BYTES = 512 * 1024;
/** Per topic. One offset per partition must fit in a single config value. */
export const MAX_MIRRORED_PARTITIONS = 1500;
/** The maximum number of gaps, and of aborted transactions, listed per topic. */
export const MAX_LISTED = 40;

export type MirrorList = 'local-groups' | 'copied-acls' | 'copied-subjects';

export function mirrorKey(name: string, part: 'definition' | 'secret' | MirrorList): string {
  return `${MIRROR_KEY_PREFIX}${name}.${part}`;
}

export interface MirrorDefinition {
  readonly name: string;
  /** Random, so a mirror recreated with the same name has a different ID. */
  readonly id: string;
  /** Incremented on every change to the definition. Fences anyone acting on an earlier revision. */
  readonly revision: number;
  /** The process that wrote this revision. Any other coordinator bumps the revision before it acts. */
  readonly writer?: string;
  /** `writer` has written all revisions from this one on. */
  readonly writerSince?: number;
  readonly from: string;
  readonly sourceClusterId: string;
  /** Patterns. Empty for all topics. */
  readonly topics: readonly string[];
  readonly exclude: readonly string[];
  /** Groups to request from the source even if it does not list them. */
  readonly groups?: readonly string[];
  readonly acls: boolean;
  readonly schemas: 'topic' | 'registry' | 'none';
  readonly configs: Readonly<Record<string, string>>;
  readonly replicationFactor: number | null;
  readonly maxBytesPerSecond: number | null;
  readonly reverse: boolean;
  readonly isPaused: boolean;
  /** The mirror is paused because the metadata predates one of its promotions or failovers. */
  readonly hasForgottenSwitch?: boolean;
  /** All topics have been cut over, so nothing is mirrored any more. */
  readonly isFinished: boolean;
  /** The current or most recent promotion or failover. */
  readonly switch: Cutover | null;
}

export interface Cutover {
  readonly id: string;
  readonly kind: 'promote' | 'failover';
  /** Patterns. Empty for all topics. */
  readonly topics: readonly string[];
  /** The groups that may be ahead of the source without members. */
  readonly migratedGroups?: readonly string[];
  readonly step: 'draining' | 'stopping' | 'sealing' | 'opening' | 'done' | 'refused';
  /** A promotion that has not reached `sealing` by this time is rejected. */
  readonly deadline: Timestamp;
  readonly refusal: string | null;
  /** The IDs of the in-progress cutovers that a failover superseded, most recent first. */
  readonly replaced?: readonly string[];
}

/** `saving` and `cutting` occur only during failback. */
export type TopicPhase = 'saving' | 'cutting' | 'mirroring' | 'stopping' | 'sealing';
/** `unverified` means that it is unknown whether the source was truncated. `resume` accepts that risk. */
export type StopReason = 'diverged' | 'markers-lost' | 'unverified';

export interface MirroredTopic {
  readonly mirror: string;
  readonly mirrorId: string;
  /** Zero if the source has no topic ids. */
  readonly sourceTopicId: Uuid;
  readonly phase: TopicPhase;
  /** When mirroring started from empty logs. The mirror needs no tombstones for values deleted before then. */
  readonly createdAt?: Timestamp;
  /** In the phases `stopping` and `sealing`. */
  readonly switchId?: string;
  /** By partition, in the phases `saving` and `cutting`. */
  readonly cutAt?: readonly Offset[];
  /** With `cutAt`, for a tiered topic: the source cannot replace the records below these offsets. */
  readonly lowestCuts?: readonly Offset[];
  /** With `cutAt`: the transactions that the source aborted during its failover. */
  readonly aborted?: TopicOrigin['aborted'];
  /** By partition: the last leader epoch before the truncation. */
  readonly savedEpochs?: readonly number[];
  /** During failback: the ID of the promotion or failover with which the source took over. */
  readonly previousSwitchId?: string;
  /** The topic that holds the truncated records. */
  readonly savedIn?: string;
  /** The configs that a client has set here. They no longer follow the source. */
  readonly localConfigs?: readonly string[];
  /** Partitions that stay stopped until `resume`. */
  readonly stopped?: Readonly<Partial<Record<StopReason, readonly number[]>>>;
  /** By partition: the source's log start offsets at that time. Earlier records are deleted here a week later. */
  readonly sourceStarts?: { readonly at: Timestamp; readonly offsets: readonly Offset[] };
  /**
   * The latest ranges that the source deleted before they were mirrored. Each is kept until the log start offset passes
   * it. `to` is exclusive.
   */
  readonly gaps?: readonly { readonly partition: number; readonly from: Offset; readonly to: Offset }[];
  readonly mayLackTombstones?: boolean;
}

/** Kept after a promotion or failover, for its report and for failback. */
export interface TopicOrigin {
  /** The ID of the topic that has this config. The config is meaningless on a copy of the topic. */
  readonly topicId: Uuid;
  readonly mirrorId: string;
  readonly switchId: string;
  readonly previousSwitchId?: string | undefined;
  /** From the failback that preceded this cutover, for replicas that have been offline since then. */
  readonly savedEpochs?: readonly number[] | undefined;
  readonly kind: Cutover['kind'];
  readonly sourceClusterId: string;
  readonly sourceTopicId: Uuid;
  /** By partition: the first offset that was not copied. */
  readonly ends: readonly Offset[];
  readonly missingRecords: number | null;
  readonly completeAt: Timestamp | null;
  readonly abortedCount: number;
  readonly aborted: readonly {
    readonly partition: number;
    readonly producerId: number;
    readonly firstOffset: Offset;
  }[];
}

/** Returns undefined unless `text` is a JSON object. JSON.parse errors are dropped because they can quote secrets. */
export function parseStored<Value>(text: string | null | undefined): Value | undefined {
  if (!text) return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as Value) : undefined;
  } catch {
    return undefined;
  }
}

/** The parts of a mirror's credentials that can be secret. */
export interface CredentialSecrets {
  readonly sasl?: object;
  readonly tls?: { readonly key?: string };
  readonly registry?: { readonly url: string; readonly password?: string };
}

export function hasSecret({ tls, sasl, registry }: CredentialSecrets): boolean {
  if (sasl !== undefined || tls?.key !== undefined || registry?.password !== undefined) return true;
  return typeof registry?.url === 'string' && hasUrlCredentials(registry.url);
}

/** Only SluiceAlterMirror changes these. */
export function isMirrorConfig(name: string): boolean {
  return name === MIRROR_CONFIG || name === ORIGIN_CONFIG || name.startsWith(MIRROR_KEY_PREFIX);
}

/** Kafka Streams gives these topics unlimited retention and deletes records itself once it has processed them. */
export function isRepartitionTopic(name: string): boolean {
  return name.endsWith('-repartition');
}

export function isRunning(change: Cutover | null): boolean {
  return change !== null && change.step !== 'done' && change.step !== 'refused';
}

/** Whether its topics may already have become writable. */
export function isIrrevocable(change: Cutover | null): boolean {
  return change?.step === 'sealing' || change?.step === 'opening' || change?.step === 'done';
}

export function servesMirrors({ features }: { readonly features: readonly { readonly name: string }[] }): boolean {
  return features.some(({ name }) => name === MIRROR_FEATURE.name);
}
