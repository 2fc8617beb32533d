/**
 * Mirror types shared by the admin client, the wire protocol and `--json` output. Null means unknown or none. Times are
 * in epoch milliseconds.
 */
import type { CallSettings } from './with-controller.ts';

/**
 * The credentials that brokers use to authenticate with the source cluster. Pass file contents, not paths. Credentials
 * are never returned.
 */
export interface MirrorLogin {
  /** TLS settings in PEM format, or `{}` for the defaults. */
  readonly tls?: {
    readonly ca?: string;
    readonly cert?: string;
    readonly key?: string;
    readonly passphrase?: string;
    readonly checksHostName?: boolean;
  };
  readonly sasl?:
    | {
        readonly mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512';
        readonly username: string;
        readonly password: string;
      }
    | {
        readonly mechanism: 'OAUTHBEARER';
        readonly tokenEndpoint: string;
        readonly clientId: string;
        readonly clientSecret: string;
        readonly scope?: string;
        readonly extensions?: Readonly<Record<string, string>>;
      }
    | {
        readonly mechanism: 'AWS_MSK_IAM';
        readonly region: string;
        /** Default: the AWS credentials of each broker. */
        readonly accessKeyId?: string;
        readonly secretAccessKey?: string;
        readonly sessionToken?: string;
      };
  /** The source's schema registry, for clusters that do not expose `_schemas`. */
  readonly registry?: { readonly url: string; readonly username?: string; readonly password?: string };
}

/** Options for `createMirror` and `planMirror`. */
export interface NewMirror {
  readonly name: string;
  /** The source's bootstrap servers, as comma-separated `host:port` pairs. */
  readonly from: string;
  readonly login?: MirrorLogin;
  /** Topic name patterns, with `*` as a wildcard. Default: all topics. */
  readonly topics?: readonly string[];
  readonly exclude?: readonly string[];
  /** Additional groups to copy even if the source does not list them. Listed groups are always copied. */
  readonly groups?: readonly string[];
  /** Whether to copy ACLs. Default false. */
  readonly acls?: boolean;
  /** Whether to copy schemas. Default true. */
  readonly schemas?: boolean;
  /** Topic configs that override the source's values. */
  readonly configs?: Readonly<Record<string, string>>;
  readonly replicationFactor?: number;
  /** The cluster-wide throughput limit. */
  readonly maxBytesPerSecond?: number;
  /** Takes over the topics that the source has mirrored from this cluster. */
  readonly reverse?: boolean;
  /**
   * With `reverse`, allows local schema IDs to change meaning if the source lacks them or uses them for different
   * schemas.
   */
  readonly replaceSchemas?: boolean;
}

/** What `alterMirror` changes. The source must stay the same cluster. */
export interface MirrorChange {
  readonly from?: string;
  /**
   * New credentials. Passing only `registry` keeps the broker credentials, and omitting `registry` keeps the registry
   * settings.
   */
  readonly login?: MirrorLogin;
  readonly exclude?: readonly string[];
  readonly maxBytesPerSecond?: number | null;
  /** Topic patterns to add. A pattern on the exclusion list is removed from that list. */
  readonly addTopics?: readonly string[];
  /** Groups that the source does not list. */
  readonly addGroups?: readonly string[];
  /** Topic configs that override the source's values. */
  readonly setConfigs?: Readonly<Record<string, string>>;
  /** Config overrides to remove, restoring the source's values. */
  readonly resetConfigs?: readonly string[];
}

/** A problem that a mirror reports, with a remedy if there is one. */
export interface MirrorProblem {
  readonly subject: string;
  readonly message: string;
  readonly remedy: string | null;
}

/** Source resources that the mirror does not copy. */
export interface MirrorLeftover extends MirrorProblem {
  /** Up to 5,000 topic, group or config names. The message lists only the first few. */
  readonly names: readonly string[];
}

/** Offsets of a partition. `to` is exclusive. */
export interface MirrorRange {
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  readonly to: number;
}

/** What a new mirror would copy. Missing permissions or conflicts prevent the mirror from being created. */
export interface MirrorPlan {
  readonly sourceClusterId: string;
  readonly topics: readonly {
    readonly name: string;
    readonly partitions: number;
    readonly records: number;
    readonly estimatedBytes: number | null;
  }[];
  readonly groups: number;
  readonly schemas: 'topic' | 'registry' | 'none';
  /** With `reverse`, the offset ranges that are saved to other topics and then truncated. */
  readonly tails: readonly MirrorRange[];
  readonly missingRights: readonly MirrorProblem[];
  readonly conflicts: readonly MirrorProblem[];
  readonly notes: readonly string[];
  readonly leftBehind?: readonly MirrorLeftover[];
}

/** The state of a mirror. `waiting` clears automatically, whereas `failed` requires operator action. */
export type MirrorState = 'aligning' | 'mirroring' | 'paused' | 'waiting' | 'failed' | 'switching' | 'switched';

/**
 * Mirroring progress. Across partitions, reports the worst state, the total lag in records and the maximum lag in
 * seconds.
 */
export interface MirrorProgress {
  readonly state: MirrorState;
  readonly lagRecords: number | null;
  readonly lagSeconds: number | null;
  /** The time up to which all source data is committed on this cluster. */
  readonly completeAt: number | null;
}

/** One partition of a mirror. */
export interface MirrorPartition extends MirrorProgress {
  readonly topic: string;
  readonly partition: number;
  /** The local high watermark. */
  readonly endOffset: number | null;
  /** The last observed end offset on the source. */
  readonly sourceEndOffset: number | null;
  readonly reason: string | null;
}

/** An entry returned by `listMirrors`. */
export interface MirrorSummary extends MirrorProgress {
  readonly name: string;
  readonly from: string;
  readonly sourceClusterId: string;
  readonly topicCount: number;
}

/** The result of `describeMirror`. */
export interface MirrorDescription extends MirrorSummary {
  readonly topics: readonly string[];
  readonly exclude: readonly string[];
  /** The explicitly configured groups. */
  readonly groups?: readonly string[];
  readonly configs?: Readonly<Record<string, string>>;
  readonly acls: boolean;
  readonly schemas: MirrorPlan['schemas'];
  readonly maxBytesPerSecond: number | null;
  /** When topics, groups, schemas and ACLs were last synchronized. */
  readonly followedAt: number | null;
  readonly partitions: readonly MirrorPartition[];
  readonly gaps: readonly MirrorRange[];
  readonly savedTails: readonly { readonly topic: string; readonly savedIn: string }[];
  readonly problems: readonly MirrorProblem[];
  /** Any groups that are further ahead on this cluster than on the source. */
  readonly notes?: readonly MirrorProblem[];
  /**
   * Resources not copied, as of the last minute or the source's last response. Omitted until the source has responded.
   */
  readonly leftBehind?: readonly MirrorLeftover[];
  readonly lastSwitch: MirrorSwitch | null;
}

/** A promotion or failover. */
export interface MirrorSwitch {
  readonly id: string;
  readonly kind: 'promote' | 'failover';
  readonly step: 'planned' | 'draining' | 'stopping' | 'sealing' | 'opening' | 'done' | 'refused';
  readonly refusal: string | null;
  /**
   * Groups that are further ahead on this cluster than on the source. A promotion also reports records deleted on the
   * source but retained here. A failover also reports if the source still accepts writes.
   */
  readonly notes?: readonly MirrorProblem[];
  /** Resources that were not copied. Reported for promotions only. */
  readonly leftBehind?: readonly MirrorLeftover[];
  readonly topics: readonly {
    readonly name: string;
    /** By partition: the first offset that was not copied. */
    readonly ends: readonly number[];
    /** A lower bound on the number of missing records. */
    readonly missingRecords: number | null;
    readonly completeAt: number | null;
    readonly abortedCount: number;
    readonly aborted: readonly {
      readonly partition: number;
      readonly producerId: number;
      readonly firstOffset: number;
    }[];
  }[];
}

/** The result of `verifyMirror`. */
export interface MirrorVerification {
  readonly partitions: number;
  readonly comparedBatches: number;
  readonly differences: readonly MirrorProblem[];
  /**
   * Any groups that are further ahead on this cluster than on the source, and any records deleted only on the source.
   */
  readonly notes?: readonly MirrorProblem[];
  readonly leftBehind?: readonly MirrorLeftover[];
}

/** Options for `promoteMirror` and `failOverMirror`. */
export interface MirrorSwitchOptions {
  /** Topic name patterns. Default: all topics. */
  readonly topics?: readonly string[];
  readonly dryRun?: boolean;
  /** The timeout for the operation. Default 300000. */
  readonly timeoutMs?: number;
}

/** Options for `promoteMirror`. */
export interface MirrorPromotionOptions extends MirrorSwitchOptions {
  /**
   * Consumer groups that have moved to this cluster. Any other group that is ahead of the source and has no members
   * here blocks the promotion, because it may only have been tested here.
   */
  readonly migratedGroups?: readonly string[];
}

/** Options for `verifyMirror`. */
export interface MirrorVerifyOptions {
  readonly topics?: readonly string[];
  /** Compares all records instead of only the first and last of each partition. */
  readonly full?: boolean;
}

/** The mirroring methods of `Admin`. */
export interface MirrorAdmin {
  /** Previews what `createMirror` would copy and reports any blockers. */
  planMirror(mirror: NewMirror, settings?: CallSettings): Promise<MirrorPlan>;
  /** Starts mirroring topics from another cluster. Rejects if the plan reports missing permissions or conflicts. */
  createMirror(mirror: NewMirror, settings?: CallSettings): Promise<MirrorPlan>;
  /** A summary of each mirror of this cluster. */
  listMirrors(settings?: CallSettings): Promise<MirrorSummary[]>;
  /** The state of a mirror, and the progress of its partitions. */
  describeMirror(name: string, settings?: CallSettings): Promise<MirrorDescription>;
  /** Changes a mirror's source, topics or settings. If you change the address, you must supply `login` again. */
  alterMirror(name: string, change: MirrorChange, settings?: CallSettings): Promise<void>;
  /** Stops copying until `resumeMirror`. */
  pauseMirror(name: string, settings?: CallSettings): Promise<void>;
  /** Resumes mirroring and rechecks failed partitions. */
  resumeMirror(name: string, settings?: CallSettings): Promise<void>;
  /** Compares the first and last records of each partition with the source, or all records with `full`. */
  verifyMirror(name: string, settings?: MirrorVerifyOptions & CallSettings): Promise<MirrorVerification>;
  /**
   * Stops mirroring for a planned cutover and resolves once the topics are writable. Rejects with POLICY_VIOLATION if
   * records would be lost or duplicated.
   */
  promoteMirror(name: string, settings?: MirrorPromotionOptions & CallSettings): Promise<MirrorSwitch>;
  /** Makes the topics writable without depending on the source. The result reports possible data loss. */
  failOverMirror(name: string, settings?: MirrorSwitchOptions & CallSettings): Promise<MirrorSwitch>;
  /** Deletes a mirror. Rejects while it has topics. */
  deleteMirror(name: string, settings?: CallSettings): Promise<void>;
}

type Named = { readonly name: string };
/** A random ID chosen by the client, which makes the request safe to retry. */
type WithId = { readonly id: string };

/** The request and response bodies of each SluiceMirrors action. */
export interface MirrorCalls {
  plan: [NewMirror, MirrorPlan];
  create: [NewMirror & WithId, MirrorPlan];
  list: [null, MirrorSummary[]];
  describe: [Named, MirrorDescription];
  /** The notes flag names that may be typos. */
  alter: [Named & MirrorChange & { readonly forgetsEmptyGroups?: boolean }, { readonly notes: readonly string[] }];
  pause: [Named, null];
  resume: [Named, null];
  /** Paginated: the client resends the request until the cursor is null, and sums the results. */
  verify: [
    Named & MirrorVerifyOptions & { readonly cursor: string | null },
    MirrorVerification & { readonly cursor: string | null },
  ];
  /** The client polls with these until the step is `planned`, `done` or `refused`. */
  promote: [Named & WithId & MirrorPromotionOptions, MirrorSwitch];
  failover: [Named & WithId & MirrorSwitchOptions, MirrorSwitch];
  delete: [Named, null];
}
