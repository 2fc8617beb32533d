/**
 * Declares the output of every command with --json. Scripts depend on it, so fields can be added, but not removed or changed.
 * docs/reference/cli.md is generated from it, and tests compare the actual output with it.
 */

/**
 * `string?` is a string or null, and `scalar` also allows a number. `text` is a record's key or value, and `json` is
 * any value. In objects, a field written as `name?` is optional.
 */
export type Shape =
  | 'string'
  | 'number'
  | 'boolean'
  | 'object'
  | 'scalar'
  | 'string?'
  | 'number?'
  | 'text'
  | 'json'
  | readonly [Shape]
  | Alternatives
  | { readonly [field: string]: Shape };

/** Objects whose fields depend on the value of their field `type`. */
export class Alternatives {
  readonly byType: Readonly<Record<string, Readonly<Record<string, Shape>>>>;

  /** All alternatives also have the fields in `common`. */
  constructor(byType: Alternatives['byType'], common: Readonly<Record<string, Shape>> = {}) {
    this.byType = Object.fromEntries(Object.entries(byType).map(([type, fields]) => [type, { ...common, ...fields }]));
  }
}

export interface JsonOutput {
  /** `value`: one JSON value. `lines`: one object per line. */
  readonly kind: 'value' | 'lines';
  readonly shape: Shape;
}

const value = (shape: Shape): JsonOutput => ({ kind: 'value', shape });
const lines = (shape: Shape): JsonOutput => ({ kind: 'lines', shape });

const PARTITION = { topic: 'string', partition: 'number' } as const;
const PARTITION_OFFSET = { ...PARTITION, offset: 'number' } as const;
const BROKER_LOAD = { storedBytes: 'number', bytesPerSecond: 'number', requestsPerSecond: 'number' } as const;

const SCHEMA_VERSION = { subject: 'string', version: 'number', id: 'number', guid: 'string?', type: 'string' } as const;
const DECODED_PART = {
  'type?': 'string',
  'name?': 'string',
  'id?': 'number',
  'guid?': 'string',
  'error?': 'string',
} as const;

const MIRROR_PROBLEM = { subject: 'string', message: 'string', remedy: 'string?' } as const;
const MIRROR_LEFTOVER = { ...MIRROR_PROBLEM, names: ['string'] } as const;
const MIRROR_RANGE = { ...PARTITION, from: 'number', to: 'number' } as const;
const MIRROR_PROGRESS = {
  state: 'string',
  lagRecords: 'number?',
  lagSeconds: 'number?',
  completeAt: 'number?',
} as const;
const MIRROR = {
  name: 'string',
  from: 'string',
  sourceClusterId: 'string',
  topicCount: 'number',
  ...MIRROR_PROGRESS,
} as const;
const CHANGED_MIRROR = value({ name: 'string' });
const MIRROR_SWITCH = value({
  id: 'string',
  kind: 'string',
  step: 'string',
  refusal: 'string?',
  'notes?': [MIRROR_PROBLEM],
  'leftBehind?': [MIRROR_LEFTOVER],
  topics: [
    {
      name: 'string',
      ends: ['number'],
      missingRecords: 'number?',
      completeAt: 'number?',
      abortedCount: 'number',
      aborted: [{ partition: 'number', producerId: 'number', firstOffset: 'number' }],
    },
  ],
});

const JOB_COUNTS = {
  unfinished: 'number?',
  waiting: 'number?',
  blocked: 'number?',
  inProgress: 'number?',
  retrying: 'number?',
  delayed: 'number?',
  unwritten: 'number?',
  failedAttempts: 'number?',
  givenUp: 'number?',
  oldestTimestamp: 'number?',
  nextDueTimestamp: 'number?',
} as const;

const QUEUE = {
  queue: 'string',
  ...JOB_COUNTS,
  dead: 'number?',
  deadLetterTopic: 'string?',
  'isPaused?': 'boolean',
  'rateLimit?': { max: 'number', perMs: 'number' },
  workers: 'number',
  unavailablePartitions: 'number',
  problems: ['string'],
  notes: ['string'],
} as const;

const QUEUE_GROUP = { queue: 'string', group: 'string' } as const;
const JOB = {
  id: 'string',
  uid: 'string?',
  partition: 'number',
  offset: 'number',
  state: 'string',
  name: 'string?',
  priority: 'number',
  attempts: 'number',
  addedAt: 'number?',
  dueAt: 'number?',
  finishedAt: 'number?',
  key: 'string?',
  value: 'string?',
  reason: 'string?',
  progress: 'json',
  result: 'json',
} as const;

const TIERED_PARTITION = {
  ...PARTITION,
  leader: 'number',
  startOffset: 'number',
  localStartOffset: 'number',
  localBytes: 'number',
  freeBytes: 'number?',
  remoteBytes: 'number?',
  remoteSegments: 'number?',
  waitingBytes: 'number',
  waitingSegments: 'number',
  waitingMs: 'number',
  openTransactionOffset: 'number?',
  uploadError: 'string?',
  uploadRemedy: 'string?',
} as const;

const TIERED_BROKER = {
  broker: 'number',
  url: 'string',
  cacheBytes: 'number',
  maxCacheBytes: 'number',
  isCacheDiskFull: 'boolean',
  uploads: 'number',
  uploadedBytes: 'number',
  downloads: 'number',
  downloadedBytes: 'number',
  deletions: 'number',
  failures: 'number',
  lastError: 'string?',
  lastErrorAgeMs: 'number?',
  blockedFollowers: 'number',
  followerError: 'string?',
  followerRemedy: 'string?',
  corruptObject: 'string?',
  corruptObjectAgeMs: 'number?',
  foreignObject: 'string?',
  lostLogs: [PARTITION],
} as const;

const GROUP_LAG = {
  group: 'string',
  ...PARTITION,
  currentOffset: 'number?',
  logEndOffset: 'number?',
  lag: 'number?',
  consumerId: 'string?',
  host: 'string?',
  clientId: 'string?',
  'lagSeconds?': 'number?',
  'unavailable?': 'string',
  'deleted?': 'number',
  'stuckSeconds?': 'number',
  'stuckCause?': 'string',
  'stuckOffset?': 'number',
  'stuckKey?': 'string?',
  'stuckValue?': 'string?',
  'deadLetters?': [{ topic: 'string', pending: 'number?', isExact: 'boolean' }],
} as const;

const STORED_TOPICS = {
  partitions: [
    {
      topic: 'string',
      id: 'string',
      partition: 'number',
      startOffset: 'number',
      endOffset: 'number',
      segments: 'number',
      bytes: 'number',
      gaps: 'number',
    },
  ],
  notes: ['string'],
} as const;

const BACKUP = {
  id: 'string',
  clusterId: 'string?',
  topics: 'number',
  partitions: 'number',
  bytes: 'number',
  groups: 'number',
  users: 'number',
  acls: 'number',
} as const;

const QUOTA = { user: 'string?', clientId: 'string?', ip: 'string?', quota: 'string' } as const;

const LATENCY = {
  avg: 'number',
  max: 'number',
  p50: 'number',
  p90: 'number',
  p95: 'number',
  p99: 'number',
  p999: 'number',
  p9999: 'number',
} as const;

const THROUGHPUT = {
  topic: 'string',
  records: 'number',
  bytes: 'number',
  seconds: 'number',
  recordsPerSecond: 'number',
  mibPerSecond: 'number',
} as const;

const MOVES = {
  moves: [{ ...PARTITION, replicas: ['number'], target: ['number'], bytes: 'number', 'isSizeUnknown?': 'boolean' }],
  bytes: 'number',
  'isSizeUnknown?': 'boolean',
} as const;

const CONFIG = { name: 'string', value: 'string?', source: 'string' } as const;

/** `topics describe` with a filter prints partitions. */
const FILTERED_PARTITIONS = Object.fromEntries(
  ['under-replicated', 'unavailable', 'under-min-isr', 'at-min-isr'].map((flag) => [
    `topics describe --${flag}`,
    value([{ ...PARTITION, leader: 'number', replicas: ['number'], inSync: ['number'], 'unavailable?': 'string' }]),
  ]),
);

const QUORUM_REPLICA = {
  id: 'number',
  host: 'string?',
  port: 'number?',
  state: 'string',
  logEndOffset: 'number?',
  lag: 'number?',
  lastFetchMs: 'number?',
  version: 'string?',
} as const;

const ZOOKEEPER_SERVER = {
  host: 'string',
  port: 'number',
  state: 'string',
  'mode?': 'string',
  'version?': 'string',
  'connections?': 'number',
  'outstandingRequests?': 'number',
  latencyMs: 'number',
  'reason?': 'string',
} as const;
const POSITION = { offset: 'number', timestamp: 'number' } as const;

/** The entries of `log dump`. Text that is not UTF-8 is `base64:...`. */
const DUMPED = {
  batch: {
    baseOffset: 'number',
    lastOffset: 'number',
    count: 'number',
    position: 'number',
    bytes: 'number',
    leaderEpoch: 'number',
    codec: 'string',
    timestampType: 'string',
    baseTimestamp: 'number',
    maxTimestamp: 'number',
    producerId: 'number',
    producerEpoch: 'number',
    baseSequence: 'number',
    transactional: 'boolean',
    control: 'boolean',
    crc: 'number',
    valid: 'boolean',
  },
  record: { ...POSITION, key: 'string?', value: 'string?', headers: [['text']] },
  control: { ...POSITION, kind: 'scalar', 'coordinatorEpoch?': 'number' },
  metadata: { ...POSITION, kind: 'string', version: 'number', value: 'object' },
  invalid: { position: 'number', bytes: 'number' },
  offset: { offset: 'number', position: 'number' },
  timestamp: { timestamp: 'number', offset: 'number' },
  aborted: {
    version: 'number',
    producerId: 'number',
    firstOffset: 'number',
    lastOffset: 'number',
    lastStableOffset: 'number',
  },
  producer: {
    producerId: 'number',
    epoch: 'number',
    lastSequence: 'number',
    lastOffset: 'number',
    offsetDelta: 'number',
    lastTimestamp: 'number',
    coordinatorEpoch: 'number',
    transactionStart: 'number',
  },
  epoch: { epoch: 'number', startOffset: 'number' },
  'recovery-point-offset': PARTITION_OFFSET,
  'log-start-offset': PARTITION_OFFSET,
  'replication-offset': PARTITION_OFFSET,
  'cleaner-offset': PARTITION_OFFSET,
  identity: { 'clusterId?': 'string', 'nodeId?': 'number', 'directoryId?': 'string' },
  partition: { 'topicId?': 'string' },
  line: { text: 'string' },
} as const;

const VERIFIED = {
  finding: {
    severity: 'string',
    path: 'string',
    'position?': 'number',
    'offset?': 'number',
    problem: 'string',
    recovery: 'string',
  },
  summary: {
    directory: 'string',
    partitions: 'number',
    segments: 'number',
    batches: 'number',
    bytes: 'number',
    findings: { error: 'number', warning: 'number', note: 'number' },
    seconds: 'number',
  },
} as const;

const PROFILE = {
  name: 'string',
  brokers: 'string',
  current: 'boolean',
  user: 'string?',
  commandConfig: 'string?',
} as const;

const TOKEN: Shape = {
  id: 'string',
  owner: 'string',
  requester: 'string',
  renewers: 'string',
  issued: 'string',
  expires: 'string',
  maxTime: 'string',
};

const ACL = {
  principal: 'string',
  permission: 'string',
  operation: 'string',
  resourceType: 'string',
  patternType: 'string',
  resourceName: 'string',
  host: 'string',
} as const;

const DEAD_LETTER = {
  id: 'string',
  jobId: 'string',
  partition: 'number',
  offset: 'number',
  timestamp: 'number',
  source: { ...PARTITION, offset: 'number' },
  deliveryCount: 'number?',
  reason: 'string?',
  stack: 'string?',
  content: 'string?',
  key: 'json',
  value: 'json',
  valueBytes: 'number',
  isHandled: 'boolean',
  'handledUnavailable?': 'string',
} as const;
const REDRIVE = {
  queue: 'string',
  sent: 'number',
  skippedCount: 'number',
  skipped: [{ id: 'string', partition: 'number', offset: 'number', reason: 'string' }],
} as const;

/** Keyed by command, or by command and option if the option changes the output. */
export const JSON_OUTPUT: Readonly<Record<string, JsonOutput>> = {
  produce: value({
    topic: 'string',
    records: 'number',
    bytes: 'number',
    seconds: 'number',
    recordsPerSecond: 'number',
  }),
  'produce --report': lines({ ...PARTITION_OFFSET, timestamp: 'number' }),
  consume: lines({
    ...PARTITION_OFFSET,
    timestamp: 'number',
    key: 'text',
    value: 'text',
    headers: [{ key: 'string', value: 'text' }],
  }),
  'topics create': value([{ name: 'string', id: 'string', partitions: 'number', replicationFactor: 'number' }]),
  'topics list': value([
    { name: 'string', id: 'string', partitions: 'number', replicas: 'number', 'unavailable?': 'number' },
  ]),
  'topics describe': value([
    {
      name: 'string',
      id: 'string',
      partitions: [
        {
          partition: 'number',
          leader: 'number',
          leaderEpoch: 'number',
          replicas: ['number'],
          inSync: ['number'],
          startOffset: 'number?',
          endOffset: 'number?',
          'unavailable?': 'string',
        },
      ],
      configs: [CONFIG],
      'configsUnavailable?': 'string',
      'tier?': [TIERED_PARTITION],
    },
  ]),
  ...FILTERED_PARTITIONS,
  'tier verify': value({
    partitions: [
      {
        topic: 'string',
        partition: 'number',
        segments: 'number',
        bytes: 'number',
        unknownSegments: 'number',
        faults: [{ startOffset: 'number', endOffset: 'number', isOnDisk: 'boolean', problem: 'string' }],
        isEmpty: 'boolean',
        expiry: 'string?',
        unavailable: 'string?',
      },
    ],
  }),
  'tier status': value({
    brokers: [TIERED_BROKER],
    partitions: [TIERED_PARTITION],
    unavailableBrokers: ['number'],
    brokersWithoutStore: ['number'],
  }),
  'topics offsets': value([{ ...PARTITION, offset: 'number?', timestamp: 'number?', 'unavailable?': 'string' }]),
  'topics producers': value([
    {
      ...PARTITION,
      producerId: 'number',
      producerEpoch: 'number',
      lastSequence: 'number',
      lastTimestamp: 'number',
      coordinatorEpoch: 'number',
      transactionStart: 'number?',
    },
  ]),
  'topics delete-records': value([{ ...PARTITION, startOffset: 'number' }]),
  'topics alter': value([{ name: 'string', change: 'string', value: 'scalar' }]),
  'topics alter --replication-factor': value(MOVES),
  'topics delete': value([{ name: 'string', deleted: 'boolean' }]),
  'transactions list': value([
    { transactionalId: 'string', coordinator: 'number', producerId: 'number', state: 'string' },
  ]),
  'transactions describe': value([
    {
      transactionalId: 'string',
      coordinator: 'number',
      producerId: 'number',
      producerEpoch: 'number',
      state: 'string',
      timeoutMs: 'number',
      startedAt: 'number?',
      partitions: 'string?',
    },
  ]),
  'transactions terminate': value([{ transactionalId: 'string', terminated: 'boolean' }]),
  'transactions find-hanging': value([
    { ...PARTITION, startOffset: 'number', producerId: 'number', producerEpoch: 'number', lastTimestamp: 'number' },
  ]),
  'transactions abort': value([{ ...PARTITION, startOffset: 'number', producerId: 'number', aborted: 'boolean' }]),
  'users list': value([{ name: 'string', mechanism: 'string', iterations: 'number' }]),
  'users create': value([{ name: 'string', mechanism: 'string', password: 'string?' }]),
  'users delete': value([{ name: 'string', mechanism: 'string', deleted: 'boolean' }]),
  'consume --decode': lines({
    ...PARTITION_OFFSET,
    timestamp: 'number',
    key: 'json',
    value: 'json',
    headers: [{ key: 'string', value: 'text' }],
    'decoded?': { 'key?': DECODED_PART, 'value?': DECODED_PART },
  }),
  'schemas list': value([{ ...SCHEMA_VERSION, deleted: 'boolean' }]),
  'schemas versions': value([{ ...SCHEMA_VERSION, deleted: 'boolean' }]),
  'schemas get': value({
    subject: 'string?',
    version: 'number?',
    id: 'number?',
    guid: 'string?',
    type: 'string',
    schema: 'string',
    references: [{ name: 'string', subject: 'string', version: 'number' }],
  }),
  'schemas register': value([SCHEMA_VERSION]),
  'schemas check': value({ subject: 'string', compatible: 'boolean', firstVersion: 'boolean', messages: ['string'] }),
  'schemas diff': value({
    subject: 'string',
    from: 'number',
    to: 'number?',
    lines: [{ change: 'string', text: 'string' }],
  }),
  'schemas types': value({ types: 'string' }),
  'schemas delete': value([{ subject: 'string', version: 'number', permanent: 'boolean' }]),
  'schemas config': value([
    { subject: 'string?', compatibility: 'string?', normalize: 'boolean', inherited: 'boolean' },
  ]),
  'schemas mode': value([{ subject: 'string?', mode: 'string?', inherited: 'boolean' }]),
  'schemas import': value({
    imported: 'number',
    present: 'number',
    deleted: 'number',
    configs: 'number',
    modes: 'number',
    executed: 'boolean',
  }),
  'tokens list': value([TOKEN]),
  'tokens create': value([{ ...TOKEN, hmac: 'string' }]),
  'tokens renew': value([{ id: 'string', expires: 'string' }]),
  'tokens expire': value([{ id: 'string', expires: 'string' }]),
  'acls list': value([ACL]),
  'acls create': value([ACL]),
  'acls delete': value([ACL]),
  'acls explain': value([
    {
      principal: 'string',
      operation: 'string',
      resourceType: 'string',
      resourceName: 'string',
      allowed: 'boolean',
      reason: 'string',
    },
  ]),
  'certificates create': value({ files: ['string'], brokerOptions: 'object', clientProperties: 'object' }),
  'quotas list': value([{ ...QUOTA, value: 'number' }]),
  'quotas set': value([{ ...QUOTA, value: 'number' }]),
  'quotas remove': value([{ ...QUOTA, removed: 'boolean' }]),
  'groups list': value([{ group: 'string', type: 'string', state: 'string', protocolType: 'string', lag: 'number?' }]),
  'groups skip': value([{ group: 'string', ...PARTITION, currentOffset: 'number', newOffset: 'number' }]),
  'groups describe': value([GROUP_LAG]),
  'groups describe --watch': lines({ time: 'number', groups: [GROUP_LAG] }),
  'groups describe --members': value([
    {
      group: 'string',
      consumerId: 'string',
      instanceId: 'string?',
      host: 'string',
      clientId: 'string',
      partitions: 'number',
      assignment: 'string?',
    },
  ]),
  'groups describe --state': value([
    {
      group: 'string',
      type: 'string',
      state: 'string',
      coordinator: 'number',
      assignor: 'string?',
      members: 'number',
      protocolType: 'string',
    },
  ]),
  'groups dead-letters': value([DEAD_LETTER]),
  'groups redrive': value(REDRIVE),
  'groups reset-offsets': value([{ group: 'string', ...PARTITION, currentOffset: 'number?', newOffset: 'number' }]),
  'groups delete': value([{ group: 'string', deleted: 'boolean' }]),
  'groups delete-offsets': value([{ group: 'string', ...PARTITION, currentOffset: 'number' }]),
  'queues list': value([QUEUE]),
  'queues describe': value({
    ...QUEUE,
    partitions: [{ ...PARTITION, startOffset: 'number?', ...JOB_COUNTS, unavailable: 'string?' }],
    workerList: [{ memberId: 'string', clientId: 'string', host: 'string', partitions: 'number' }],
    failures: [{ jobId: 'string', ...PARTITION_OFFSET, attempt: 'number', timestamp: 'number', reason: 'string?' }],
  }),
  'queues create': value(QUEUE_GROUP),
  'queues pause': value({ ...QUEUE_GROUP, isPaused: 'boolean' }),
  'queues resume': value({ ...QUEUE_GROUP, isPaused: 'boolean' }),
  'queues limit': value({ ...QUEUE_GROUP, 'rateLimit?': QUEUE['rateLimit?'] }),
  'queues add': value({ queue: 'string', id: 'string', uid: 'string', isDuplicate: 'boolean' }),
  'queues jobs': value({ jobs: [JOB], cursor: 'string?' }),
  'queues job': value({ ...JOB, failures: [{ attempt: 'number', reason: 'string', 'stack?': 'string' }] }),
  'queues result': value({ queue: 'string', id: 'string', result: 'json' }),
  // `id` is the first of `ids`.
  'queues retry': value({ queue: 'string', id: 'string', ids: ['string'] }),
  'queues cancel': value({ queue: 'string', id: 'string', ids: ['string'] }),
  'queues schedules': value([
    { name: 'string', cron: 'string?', timeZone: 'string?', everyMs: 'number?', nextAt: 'number', problem: 'string?' },
  ]),
  'queues schedule': value({ queue: 'string', name: 'string' }),
  'queues unschedule': value({ queue: 'string', name: 'string' }),
  'queues dead-letters': value([DEAD_LETTER]),
  'queues redrive': value(REDRIVE),
  'config describe': value([
    {
      type: 'string',
      name: 'string',
      configs: [
        {
          ...CONFIG,
          readOnly: 'boolean',
          sensitive: 'boolean',
          type: 'string',
          'synonyms?': [{ name: 'string', value: 'string?', source: 'string' }],
        },
      ],
    },
  ]),
  'config alter': value([{ type: 'string', name: 'string', config: 'string', change: 'string', value: 'string?' }]),
  'config list': value([{ type: 'string', name: 'string' }]),
  'config explain': value([
    { name: 'string', value: 'string?', source: 'string', origin: 'string?', effect: 'string' },
  ]),
  'cluster describe': value({
    clusterId: 'string',
    controllerId: 'number',
    'controllerProblem?': 'string',
    quorum: {
      kind: 'string',
      'controllers?': ['number'],
      'connect?': 'string',
      'ensemble?': [ZOOKEEPER_SERVER],
      'leaderId?': 'number',
      'epoch?': 'number',
      'highWatermark?': 'number',
      'voters?': [QUORUM_REPLICA],
      'observers?': [QUORUM_REPLICA],
    },
    partitions: {
      total: 'number',
      underReplicated: 'number',
      underMinInSync: 'number',
      leaderless: 'number',
      'unavailable?': 'number',
    },
    brokers: [
      {
        broker: 'number',
        host: 'string?',
        port: 'number?',
        rack: 'string?',
        state: 'string',
        replicas: 'number',
        leaders: 'number',
        preferred: 'number',
        version: 'string?',
        'responds?': 'boolean',
        'cordoned?': 'boolean',
      },
    ],
  }),
  'cluster init': value({
    directory: 'string',
    profile: 'string',
    brokers: 'string',
    nodes: [
      { id: 'number', host: 'string', directory: 'string', controller: 'boolean', broker: 'string', console: 'string' },
    ],
    files: ['string'],
  }),
  'cluster recover-quorum': value({
    nodeId: 'number',
    clusterId: 'string?',
    'metadata?': {
      path: 'string',
      epoch: 'number',
      endOffset: 'number',
      lastChange: 'string',
      topics: 'number',
      voters: ['number'],
    },
    executed: 'boolean',
    setAside: 'string?',
  }),
  'cluster rebalance': value(MOVES),
  'cluster rebalance --cancel': value([{ ...PARTITION, cancelled: 'boolean' }]),
  'cluster drain': value(MOVES),
  'cluster reassign': value(MOVES),
  'cluster balancer': value({
    enabled: 'boolean',
    broker: 'number',
    throttleBytesPerSecond: 'number',
    measuredMs: 'number',
    notes: ['string'],
    brokers: [{ broker: 'number', state: 'string', now: BROKER_LOAD, planned: BROKER_LOAD }],
    moves: [
      {
        ...PARTITION,
        kind: 'string',
        from: 'number',
        to: 'number',
        bytes: 'number',
        running: 'boolean',
        reason: 'string',
      },
    ],
  }),
  'cluster reassignments': value([
    {
      ...PARTITION,
      replicas: ['number'],
      adding: ['number'],
      removing: ['number'],
      remainingBytes: 'number?',
      bytesPerSecond: 'number?',
    },
  ]),
  'cluster move-log-dirs': value([{ broker: 'number', ...PARTITION, from: 'string', to: 'string', bytes: 'number' }]),
  'cluster log-dirs': value([
    {
      broker: 'number',
      path: 'string',
      totalBytes: 'number?',
      usableBytes: 'number?',
      cordoned: 'boolean',
      replicas: [{ ...PARTITION, bytes: 'number', offsetLag: 'number', future: 'boolean' }],
    },
  ]),
  'cluster api-versions': value([{ broker: 'number', key: 'number', api: 'string', from: 'number', to: 'number' }]),
  'cluster features': value([{ feature: 'string', level: 'number', supportedFrom: 'number', supportedTo: 'number' }]),
  'cluster elect-leaders': value([{ ...PARTITION, elected: 'boolean' }]),
  'cluster unregister': value([{ broker: 'number', unregistered: 'boolean' }]),
  'perf produce': value({ ...THROUGHPUT, latencyMs: LATENCY }),
  'perf consume': value({ ...THROUGHPUT, mib: 'number', joinMs: 'number' }),
  'perf latency': value({ topic: 'string', records: 'number', latencyMs: LATENCY }),
  start: lines({
    ready: 'boolean',
    addresses: ['string'],
    dataDirectories: ['string'],
    readyMs: 'number',
    'schemaRegistryUrl?': 'string',
  }),
  wait: value({ ready: 'boolean', waitedMs: 'number' }),
  stop: value({ stopped: 'boolean', dataDirectory: 'string' }),
  console: lines({ url: 'string', login: 'boolean' }),
  doctor: value({
    errors: 'number',
    warnings: 'number',
    findings: [
      {
        check: 'string',
        severity: 'string',
        message: 'string',
        remedy: 'string?',
        broker: 'number?',
        'commands?': ['string'],
        'records?': [PARTITION_OFFSET],
        'incident?': 'string',
        'isEffect?': 'boolean',
      },
    ],
  }),
  'backup create': value({ ...BACKUP, copiedBytes: 'number', notes: ['string'] }),
  'backup restore': value({
    ...BACKUP,
    copiedBytes: 'number',
    'newerBackup?': { id: 'string', place: 'string', command: 'string' },
    notes: ['string'],
  }),
  'backup list': value([BACKUP]),
  'backup verify': value({
    backups: ['string'],
    files: 'number',
    bytes: 'number',
    problems: [{ file: 'string', problem: 'string' }],
  }),
  'backup prune': value({ backups: ['string'], files: 'number', bytes: 'number' }),
  'tier list': value(STORED_TOPICS),
  'tier restore': value(STORED_TOPICS),
  'tier attach': value(STORED_TOPICS),
  'tier purge': value({ topic: 'string', id: 'string' }),
  'tier take-ownership': value({ url: 'string' }),
  'mirrors create': value({
    sourceClusterId: 'string',
    topics: [{ name: 'string', partitions: 'number', records: 'number', estimatedBytes: 'number?' }],
    groups: 'number',
    schemas: 'string',
    tails: [MIRROR_RANGE],
    missingRights: [MIRROR_PROBLEM],
    conflicts: [MIRROR_PROBLEM],
    notes: ['string'],
    'leftBehind?': [MIRROR_LEFTOVER],
    executed: 'boolean',
  }),
  'mirrors list': value([MIRROR]),
  'mirrors describe': value({
    ...MIRROR,
    topics: ['string'],
    exclude: ['string'],
    'groups?': ['string'],
    'configs?': 'json',
    acls: 'boolean',
    schemas: 'string',
    maxBytesPerSecond: 'number?',
    followedAt: 'number?',
    partitions: [
      { ...PARTITION, ...MIRROR_PROGRESS, endOffset: 'number?', sourceEndOffset: 'number?', reason: 'string?' },
    ],
    gaps: [MIRROR_RANGE],
    savedTails: [{ topic: 'string', savedIn: 'string' }],
    problems: [MIRROR_PROBLEM],
    'notes?': [MIRROR_PROBLEM],
    'leftBehind?': [MIRROR_LEFTOVER],
    lastSwitch: 'json',
  }),
  'mirrors alter': CHANGED_MIRROR,
  'mirrors pause': CHANGED_MIRROR,
  'mirrors resume': CHANGED_MIRROR,
  'mirrors verify': value({
    partitions: 'number',
    comparedBatches: 'number',
    differences: [MIRROR_PROBLEM],
    'leftBehind?': [MIRROR_LEFTOVER],
    'notes?': [MIRROR_PROBLEM],
  }),
  'mirrors promote': MIRROR_SWITCH,
  'mirrors failover': MIRROR_SWITCH,
  'mirrors delete': CHANGED_MIRROR,
  'log dump': lines(new Alternatives(DUMPED, { file: 'string' })),
  'log restore-strays': value({
    metadataLog: 'string?',
    otherMetadataLogs: ['string'],
    rebuiltTopics: [{ name: 'string', partitions: 'number' }],
    logs: [{ action: 'string', ...PARTITION, bytes: 'number', reason: 'string?', path: 'string' }],
    mayHaveDeletedRecords: ['string'],
    executed: 'boolean',
  }),
  'log verify': lines(new Alternatives(VERIFIED)),
  'profile create': value([PROFILE]),
  'profile use': value([PROFILE]),
  'profile list': value([PROFILE]),
  'profile delete': value([{ name: 'string', deleted: 'boolean' }]),
};

/** Returns where and how a value differs from a shape, or undefined if it matches. */
export function mismatch(found: unknown, shape: Shape, path = '$'): string | undefined {
  if (typeof shape === 'string') return isOfKind(found, shape) ? undefined : `${path} is not of type ${shape}`;
  if (Array.isArray(shape)) {
    if (!Array.isArray(found)) return `${path} is not an array`;
    const [element] = shape as readonly [Shape];
    for (const [index, each] of found.entries()) {
      const wrong = mismatch(each, element, `${path}[${index}]`);
      if (wrong !== undefined) return wrong;
    }
    return undefined;
  }
  if (typeof found !== 'object' || found === null || Array.isArray(found)) return `${path} is not an object`;
  if (shape instanceof Alternatives) {
    const { type } = found as { readonly type?: unknown };
    const fields = shape.byType[String(type)];
    return fields === undefined
      ? `${path}.type ${type} is not declared`
      : mismatch(found, { type: 'string', ...fields }, path);
  }
  const fields = new Map(Object.entries(shape).map(([name, each]) => [name.replace(/\?$/, ''), each] as const));
  for (const name of Object.keys(found)) if (!fields.has(name)) return `${path}.${name} is not declared`;
  for (const [name, each] of fields) {
    const inner = (found as Readonly<Record<string, unknown>>)[name];
    if (inner === undefined && `${name}?` in shape) continue;
    const wrong = mismatch(inner, each, `${path}.${name}`);
    if (wrong !== undefined) return wrong;
  }
  return undefined;
}

function isOfKind(found: unknown, kind: string): boolean {
  switch (kind) {
    case 'json':
      return found !== undefined;
    case 'object':
      return typeof found === 'object' && found !== null && !Array.isArray(found);
    case 'scalar':
      return found === null || typeof found === 'string' || typeof found === 'number';
    case 'text':
      return found === null || typeof found === 'string' || mismatch(found, { base64: 'string' }) === undefined;
    case 'string?':
      return found === null || typeof found === 'string';
    case 'number?':
      return found === null || typeof found === 'number';
    default:
      return typeof found === kind;
  }
}
