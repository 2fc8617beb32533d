/** A Sluice-specific API. See docs/internals/network.md. */
import {
  api,
  array,
  bool,
  bytes,
  type DecodedFields,
  type Encodable,
  float64,
  int16,
  int32,
  int64,
  message,
  string,
  struct,
} from '../schema.ts';

/** Where a comparison resumes, in both the catalog and the object store listing. */
const CURSOR = { offset: int64('4+'), page: string('4+', { nullable: '4+' }) };
const TIER_QUESTION = { topic: string('4+'), partition: int32('4+'), cursor: struct('4+', CURSOR) };

/** Each field set to a non-default value requests one field of the response. */
const request = message('SluiceQueryRequest', '0-10', '0+', {
  wantsConsoleSample: bool('0+', { default: false }),
  /** Asks for `clients`, with the last values of these metrics. */
  clientMetrics: array('0+', string('0+'), { nullable: '0+', default: null }),
  /**
   * Requests `ticketAddress`. A console presents the ticket for its connection, and the broker then checks it with the
   * issuer, setting `isFromBroker`. See src/server/broker/authentication/address-tickets.ts.
   */
  addressTicket: struct(
    '0+',
    { issuer: int32('0+'), secret: bytes('0+'), isFromBroker: bool('0+') },
    { nullable: '0+', default: null },
  ),
  wantsLoad: bool('1+', { default: false }),
  wantsBalancer: bool('1+', { default: false }),
  /** With `wantsBalancer`: a disabled balancer samples the load briefly and computes a plan. */
  wantsPreview: bool('1+', { default: false }),
  wantsSchemaRegistry: bool('2+', { default: false }),
  wantsTier: bool('3+', { default: false }),
  /** With `wantsTier`: only the partitions of these topics. */
  tierTopics: array('3+', string('3+'), { nullable: '3+', default: null }),
  /** Requests `catalogChunk`: the broker's catalog file for this `__remote_log_metadata` partition, from `position`. */
  catalogFile: struct('3+', { partition: int32('3+'), position: int64('3+') }, { nullable: '3+', default: null }),
  wantsProblems: bool('4+', { default: false }),
  /** Asks the leader for `tierComparison`. On failure, it returns `tierFailure` instead. */
  tierQuestion: struct('4+', TIER_QUESTION, { nullable: '4+', default: null }),
  /** Requests `outlines` for the `outlinePartitions` that the broker leads. */
  outlineTopic: string('5+', { nullable: '5+', default: null }),
  outlinePartitions: array('5+', int32('5+'), { nullable: '5+', default: null }),
  /** Requests `nodeVersions`. This is the only query that a controller listener serves. */
  wantsVersion: bool('6+', { default: false }),
  /** With `wantsVersion`: the broker also asks the dedicated controllers. */
  wantsControllerVersions: bool('6+', { default: false }),
  /** Asks for `linkEcho`. `hasReceivedEcho` refers to the previous probe, and shows that the link works in both directions. */
  linkProbe: struct(
    '7+',
    { brokerId: int32('7+'), hasReceivedEcho: bool('7+'), padding: bytes('7+') },
    { nullable: '7+', default: null },
  ),
  /** With `wantsProblems`: asks for the problems of this other broker, which the client cannot reach. */
  problemsOf: int32('8+', { default: -1 }),
  wantsBytesRead: bool('9+', { default: false }),
  /** Requests `hiddenReplicas` for this broker, which need not be running. */
  hiddenReplicasOf: int32('10+', { default: -1 }),
});

/** An online log directory. The counters of a replica start at 0 when the broker opens it. */
const DISK = {
  totalBytes: int64('1+'),
  usableBytes: int64('1+'),
  isCordoned: bool('1+'),
  replicas: array('1+', {
    topic: string('1+'),
    partition: int32('1+'),
    bytes: int64('1+'),
    bytesIn: float64('1+'),
    bytesOut: float64('1+'),
    requests: float64('1+'),
  }),
};

const LOAD = { storedBytes: int64('1+'), bytesPerSecond: int64('1+'), requestsPerSecond: int64('1+') };

const BALANCER = {
  enabled: bool('1+'),
  broker: int32('1+'),
  throttleBytesPerSecond: int64('1+'),
  /** The time over which the rates were measured. */
  measuredMs: int64('1+'),
  notes: array('1+', string('1+')),
  brokers: array('1+', {
    broker: int32('1+'),
    state: string('1+'),
    now: struct('1+', LOAD),
    planned: struct('1+', LOAD),
  }),
  moves: array('1+', {
    topic: string('1+'),
    partition: int32('1+'),
    kind: string('1+'),
    from: int32('1+'),
    to: int32('1+'),
    /** 0 can also mean that the size is unknown. */
    bytes: int64('1+'),
    running: bool('1+'),
    reason: string('1+'),
  }),
};

/**
 * The fields are documented in src/client/admin/tiered-storage.ts. They use ages, not timestamps, because of clock
 * skew.
 */
const TIER = {
  url: string('3+'),
  cacheBytes: int64('3+'),
  maxCacheBytes: int64('3+'),
  isCacheDiskFull: bool('3+'),
  uploads: int64('3+'),
  uploadedBytes: int64('3+'),
  downloads: int64('3+'),
  downloadedBytes: int64('3+'),
  deletions: int64('3+'),
  failures: int64('3+'),
  lastError: string('3+', { nullable: '3+' }),
  lastErrorAgeMs: int64('3+'),
  blockedFollowers: int32('3+'),
  followerError: string('3+', { nullable: '3+' }),
  followerRemedy: string('3+', { nullable: '3+' }),
  corruptObject: string('3+', { nullable: '3+' }),
  corruptObjectAgeMs: int64('3+'),
  foreignObject: string('3+', { nullable: '3+' }),
  lostLogs: array('3+', { topic: string('3+'), partition: int32('3+') }),
  partitions: array('3+', {
    topic: string('3+'),
    partition: int32('3+'),
    startOffset: int64('3+'),
    localStartOffset: int64('3+'),
    localBytes: int64('3+'),
    freeBytes: int64('3+'),
    /** -1 if it is not known yet. */
    remoteBytes: int64('3+'),
    remoteSegments: int32('3+'),
    waitingBytes: int64('3+'),
    waitingSegments: int32('3+'),
    waitingMs: int64('3+'),
    openTransactionOffset: int64('3+'),
    uploadError: string('3+', { nullable: '3+' }),
    uploadRemedy: string('3+', { nullable: '3+' }),
  }),
};

/** One page of the comparison between a partition's objects and the catalog. */
const TIER_COMPARISON = {
  segments: int32('4+'),
  bytes: int64('4+'),
  /** Offsets that cannot be read from the store. The end is exclusive. */
  faults: array('4+', {
    startOffset: int64('4+'),
    endOffset: int64('4+'),
    isOnDisk: bool('4+'),
    problem: string('4+'),
  }),
  /** The store should hold segments for the partition, but has none. */
  isEmpty: bool('4+'),
  /** Segments that are in the store but not in the catalog. */
  unknownSegments: int32('4+'),
  /** Describes a lifecycle rule that will delete the segments. */
  expiry: string('4+', { nullable: '4+' }),
  next: struct('4+', CURSOR, { nullable: '4+' }),
};

/** A problem that affects `count` partitions or other resources. See src/server/system/problem.ts for the fields. */
const PROBLEM = {
  check: string('4+'),
  isError: bool('4+'),
  summary: string('4+'),
  count: int32('4+'),
  affects: string('4+'),
  reason: string('4+'),
  remedy: string('4+'),
  commands: array('4+', { words: array('4+', string('4+')), name: string('4+') }),
};

/** The offset boundaries of a partition, as seen by its leader. End offsets are exclusive, and -1 if unknown. */
const OUTLINE = {
  partition: int32('5+'),
  startOffset: int64('5+'),
  localStartOffset: int64('5+'),
  tieredEndOffset: int64('5+'),
  highWatermark: int64('5+'),
  endOffset: int64('5+'),
  /** Counts local segments only. */
  segmentCount: int32('5+'),
  /** The base offsets of the newest segments, ascending. */
  segmentStarts: array('5+', int64('5+')),
  /** The sizes of those segments. */
  segmentBytes: array('10+', int64('10+'), { ignorable: true }),
  followers: array('5+', { broker: int32('5+'), endOffset: int64('5+') }),
};

/** A client that sends its metrics to the broker (KIP-714). */
const MEASURED_CLIENT = {
  instanceId: string('0+'),
  clientId: string('0+'),
  address: string('0+'),
  software: string('0+', { nullable: '0+' }),
  version: string('0+', { nullable: '0+' }),
  /** -1 if no metrics have arrived. */
  measuredAt: int64('0+'),
  /** In the order of the request; NaN if the client does not have this metric. */
  values: array('0+', float64('0+')),
};

const NODE_VERSION = { nodeId: int32('6+'), version: string('6+') };

const response = message('SluiceQueryResponse', '0-10', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  /** A frame as in src/tools/console/history/frames.ts; null if this broker takes no samples. */
  consoleSample: bytes('0+', { nullable: '0+', default: null }),
  clients: array('0+', MEASURED_CLIENT, { nullable: '0+', default: null }),
  /** Null if the ticket is not valid. */
  ticketAddress: string('0+', { nullable: '0+', default: null }),
  disks: array('1+', DISK, { nullable: '1+', default: null }),
  balancer: struct('1+', BALANCER, { nullable: '1+', default: null }),
  /** Null if the broker has no registry that this client can reach. */
  schemaRegistryUrl: string('2+', { nullable: '2+', default: null }),
  /** Null if the broker has no tiered storage. */
  tier: struct('3+', TIER, { nullable: '3+', default: null }),
  /** Empty at the end of the file. Null if the broker has no tiered storage. */
  catalogChunk: bytes('3+', { nullable: '3+', default: null }),
  problems: array('4+', PROBLEM, { nullable: '4+', default: null }),
  tierComparison: struct('4+', TIER_COMPARISON, { nullable: '4+', default: null }),
  tierFailure: string('4+', { nullable: '4+', default: null }),
  outlines: array('5+', OUTLINE, { nullable: '5+', default: null }),
  nodeVersions: array('6+', NODE_VERSION, { nullable: '6+', default: null }),
  linkEcho: bytes('7+', { nullable: '7+', default: null }),
  /** The bytes that this broker has sent to consumers since it started. Topics without any are omitted. */
  bytesRead: array('9+', { topic: string('9+'), bytes: float64('9+') }, { nullable: '9+', default: null }),
  /** How many of the broker's replicas belong to topics that the client may not describe. */
  hiddenReplicas: int32('10+', { default: -1 }),
});

/** A probe and its echo each fill a jumbo frame, so that they reveal an MTU mismatch. */
export const LINK_PROBE_BYTES = 9000;

/** The key is "SL" in ASCII, well clear of the keys used by Kafka and other brokers. */
export const sluiceQuery = api({ key: 0x534c, name: 'SluiceQuery', request, response });

export type DiskLoad = DecodedFields<typeof DISK>;
export type BalancerReport = DecodedFields<typeof BALANCER>;
export type NodeVersion = DecodedFields<typeof NODE_VERSION>;
export type PartitionOutline = DecodedFields<typeof OUTLINE>;
export type ReportedProblem = DecodedFields<typeof PROBLEM>;
export type TierCursor = DecodedFields<typeof CURSOR>;
export type TierQuestion = DecodedFields<typeof TIER_QUESTION>;
export type TierComparison = DecodedFields<typeof TIER_COMPARISON>;
export type TierReport = DecodedFields<typeof TIER>;
export type SluiceQueryResponse = Encodable<typeof response>;
