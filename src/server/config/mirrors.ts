/** What the metadata says about mirrors. Each value is JSON in a config, so Kafka and ZooKeeper can hold it. */
import { hasUrlCredentials } from '../../common/base/text/url-credentials.ts';
import type { Offset, Timestamp } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';

export const MIRROR_FEATURE = { name: 'sluice.mirrors', minSupportedVersion: 0, maxSupportedVersion: 1 };
/** Of a topic: a `MirroredTopic`. */
export const MIRROR_CONFIG = 'sluice.mirror';
/** Of a topic: a `TopicOrigin`. */
export const ORIGIN_CONFIG = 'sluice.mirror.origin';
/** Of the defaults of all brokers. No option has such a name, so the values count as sensitive. */
export const MIRROR_KEY_PREFIX = 'sluice.mirrors.';
/** Set before a login enters a metadata log that clients could fetch. It stays, because old segments keep the login. */
export const PRIVATE_LOG_KEY = `${MIRROR_KEY_PREFIX}private-log`;
/** Stored instead of -1 if a client commits an offset of a mirrored topic, so that any coordinator can tell it from a copy. */
export const LOCAL_COMMIT_EPOCH = -0x534c;
export const MIRROR_CLIENT_ID = 'sluice-mirror';

export const MIRROR_NAME = /^[A-Za-z0-9][\w-]{0,63}$/;
export const MAX_MIRRORS = 16;
/** Of all keys together, which share one znode. */
export const MAX_STORED_BYTES = 512 * 1024;
/** Per topic. An offset for each must fit into one config. */
export const MAX_MIRRORED_PARTITIONS = 1500;
/** Per topic, of gaps and of aborted transactions. */
export const MAX_LISTED = 40;

export type MirrorList = 'local-groups' | 'copied-acls' | 'copied-subjects';

export function mirrorKey(name: string, part: 'definition' | 'secret' | MirrorList): string {
  return `${MIRROR_KEY_PREFIX}${name}.${part}`;
}

export interface MirrorDefinition {
  readonly name: string;
  /** Random. A later mirror with this name has another. */
  readonly id: string;
  /** Rises with each change of the definition, and fences whoever acts on an earlier one. */
  readonly revision: number;
  /** The process that has written this revision. Any other coordinator raises the revision before it acts. */
  readonly writer?: string;
  /** `writer` has written all revisions from this one on. */
  readonly writerSince?: number;
  readonly from: string;
  readonly sourceClusterId: string;
  /** Patterns. Empty for all topics. */
  readonly topics: readonly string[];
  readonly exclude: readonly string[];
  /** The source is asked for these even if it does not list them. */
  readonly groups?: readonly string[];
  readonly acls: boolean;
  readonly schemas: 'topic' | 'registry' | 'none';
  readonly configs: Readonly<Record<string, string>>;
  readonly replicationFactor: number | null;
  readonly maxBytesPerSecond: number | null;
  readonly reverse: boolean;
  readonly isPaused: boolean;
  /** It is paused because the metadata is from before one of its switches. */
  readonly hasForgottenSwitch?: boolean;
  /** All topics were switched. Nothing follows any more. */
  readonly isFinished: boolean;
  /** The running or the last one. */
  readonly switch: Switch | null;
}

export interface Switch {
  readonly id: string;
  readonly kind: 'promote' | 'failover';
  /** Patterns. Empty for all topics. */
  readonly topics: readonly string[];
  readonly step: 'draining' | 'stopping' | 'sealing' | 'opening' | 'done' | 'refused';
  /** A promotion that is not sealing by then is refused. */
  readonly deadline: Timestamp;
  readonly refusal: string | null;
  /** The ids of the running switches that a failover has taken over, the latest first. */
  readonly replaced?: readonly string[];
}

/** The first two are of the way back. */
export type TopicPhase = 'saving' | 'cutting' | 'mirroring' | 'stopping' | 'sealing';
/** `unverified`: nothing shows whether the source was truncated. `resume` accepts that. */
export type StopReason = 'diverged' | 'markers-lost' | 'unverified';

export interface MirroredTopic {
  readonly mirror: string;
  readonly mirrorId: string;
  /** Zero if the source has no topic ids. */
  readonly sourceTopicId: Uuid;
  readonly phase: TopicPhase;
  /** When the copy began with empty logs. It needs no tombstone of a value that was removed before. */
  readonly createdAt?: Timestamp;
  /** In the phases `stopping` and `sealing`. */
  readonly switchId?: string;
  /** By partition, in the phases `saving` and `cutting`. */
  readonly cutAt?: readonly Offset[];
  /** With `cutAt`, for a tiered topic: the source cannot replace the records below. */
  readonly lowestCuts?: readonly Offset[];
  /** With `cutAt`: the transactions that the source has aborted in its failover. */
  readonly aborted?: TopicOrigin['aborted'];
  /** By partition: the last leader epoch before the cut. */
  readonly savedEpochs?: readonly number[];
  /** On the way back: the switch with which the source has taken over. */
  readonly previousSwitchId?: string;
  /** The topic with the records that were cut. */
  readonly savedIn?: string;
  /** The configs that a client has set here. They no longer follow the source. */
  readonly localConfigs?: readonly string[];
  /** Partitions that stay stopped until `resume`. */
  readonly stopped?: Readonly<Partial<Record<StopReason, readonly number[]>>>;
  /** By partition: where the source's logs began at that time. The records before them are deleted here a week later. */
  readonly sourceStarts?: { readonly at: Timestamp; readonly offsets: readonly Offset[] };
  /** The latest ranges that the source deleted before they were copied, until the log starts after them. `to` is exclusive. */
  readonly gaps?: readonly { readonly partition: number; readonly from: Offset; readonly to: Offset }[];
  readonly mayLackTombstones?: boolean;
}

/** Stays after a switch, for its report and for the way back. */
export interface TopicOrigin {
  /** Of the topic that has the config. In a copy of the topic, the config means nothing. */
  readonly topicId: Uuid;
  readonly mirrorId: string;
  readonly switchId: string;
  readonly previousSwitchId?: string | undefined;
  /** Of the way back before the switch, for a replica that has been absent since then. */
  readonly savedEpochs?: readonly number[] | undefined;
  readonly kind: Switch['kind'];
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

/** Undefined unless `text` is a JSON object. The messages of JSON.parse quote their input, which may be a secret. */
export function parseStored<Value>(text: string | null | undefined): Value | undefined {
  if (!text) return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as Value) : undefined;
  } catch {
    return undefined;
  }
}

/** The parts of a mirror's login that can be secret. */
export interface LoginSecrets {
  readonly sasl?: object;
  readonly tls?: { readonly key?: string };
  readonly registry?: { readonly url: string; readonly password?: string };
}

export function hasSecret({ tls, sasl, registry }: LoginSecrets): boolean {
  if (sasl !== undefined || tls?.key !== undefined || registry?.password !== undefined) return true;
  return typeof registry?.url === 'string' && hasUrlCredentials(registry.url);
}

/** Only SluiceAlterMirror changes these. */
export function isMirrorConfig(name: string): boolean {
  return name === MIRROR_CONFIG || name === ORIGIN_CONFIG || name.startsWith(MIRROR_KEY_PREFIX);
}

/** Kafka Streams gives these topics an unlimited retention, and deletes the records that it has processed. */
export function isRepartitionTopic(name: string): boolean {
  return name.endsWith('-repartition');
}

export function isRunning(change: Switch | null): boolean {
  return change !== null && change.step !== 'done' && change.step !== 'refused';
}

/** Whether its topics may have opened. */
export function isIrrevocable(change: Switch | null): boolean {
  return change?.step === 'sealing' || change?.step === 'opening' || change?.step === 'done';
}

export function servesMirrors({ features }: { readonly features: readonly { readonly name: string }[] }): boolean {
  return features.some(({ name }) => name === MIRROR_FEATURE.name);
}
