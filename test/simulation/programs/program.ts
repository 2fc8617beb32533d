/** An application program as plain data: what it sends, how it consumes, and what happens to it. */

export const NATIVE_APIS = [
  'records',
  'batches',
  'runByPartition',
  'runByKey',
  'runBatches',
  'process',
  'worker',
] as const;
export const KAFKAJS_APIS = ['eachMessage', 'eachBatch'] as const;
export const APIS = [...NATIVE_APIS, ...KAFKAJS_APIS] as const;
export type Api = (typeof APIS)[number];

export interface Program {
  readonly seed: number;
  readonly api: Api;
  /** Handlers at the same time in each member. Loops and `process` have one. */
  readonly concurrency: number;
  readonly protocol: 'eager' | 'cooperative' | 'consumer';
  readonly brokers: number;
  readonly partitions: number;
  /** The members that start at time 0. They are numbered from 0, and each `join` takes the next number. */
  readonly members: number;
  readonly producer: 'acks0' | 'acks1' | 'acksAll' | 'transactions';
  /** Stored before the first member starts. */
  readonly backlog: readonly Send[];
  /** Whether the backlog is compacted before the first member starts. */
  readonly isCompacted: boolean;
  readonly sends: readonly Timed<Send>[];
  /** What each record takes. */
  readonly handlerMs: number;
  /** What the handler does besides, by the id of the record. */
  readonly actions: Readonly<Record<number, Action>>;
  /** For `run`. */
  readonly hasDeadLetters: boolean;
  readonly onError: 'absent' | 'returns' | 'throws';
  /** If set, `eachBatch` resolves only so many messages of each batch. */
  readonly resolvesAtMost: number | undefined;
  /** If set, a consumer has so little memory for its backlog. */
  readonly prefetchBytes: number | undefined;
  readonly events: readonly Timed<ProgramEvent>[];
  readonly serviceLimit?: ServiceLimit;
  /** Whether records arrive at a steady rate that the handler can sustain. */
  readonly hasLiveTraffic?: boolean;
  /** The fixed cost of each call of a batch handler, such as a bulk insert. */
  readonly callMs?: number;
  /** Whether the handler blocks the event loop for `handlerMs`. */
  readonly isSynchronous?: boolean;
  /** The mean round-trip time between clients and brokers. */
  readonly roundTripMs?: number;
  /** For `runBatches`. */
  readonly batching?: { readonly maxRecords?: number; readonly maxWaitMs?: number };
  /** When the handler's dependency is down. */
  readonly outage?: { readonly fromMs: number; readonly untilMs: number } | undefined;
  /** For `run` and `runBatches`. */
  readonly retries?: number | undefined;
  readonly classifiesErrors?: boolean;
  /**
   * Without auto-commit or transactions. `eachCall` awaits `commit()` at the end of each call. The others are loops that commit in
   * chunks, and the last chunk either before `close`, as the manual shows, or after `close` has ended the loop.
   */
  readonly manualCommits?: 'eachCall' | 'beforeClose' | 'afterClose';
  /** Each call of the handler runs a transaction. Without a shared producer, a member has one for each partition. */
  readonly transaction?: {
    readonly offsets: 'first' | 'last';
    readonly sharesProducer: boolean;
    /** For `run` and `runBatches`. Without one, each call does all its work in one transaction. */
    readonly style?: HandlerStyle;
  };
}

export const HANDLER_STYLES = [
  'worksAfterCommit',
  'transactionPerRecord',
  'filters',
  'flushesFromTimer',
  'buffers',
  'retriesInCall',
  'commitsInTransaction',
  'losesContext',
] as const;
export type HandlerStyle = (typeof HANDLER_STYLES)[number];

export const SERVICE_LIMITS = ['olderVersions', 'smallRequests'] as const;
export type ServiceLimit = (typeof SERVICE_LIMITS)[number];

/** Lists of these are sorted by time. */
export type Timed<T> = T & { readonly atMs: number };

/** One call of the producer, and one transaction if it has those. */
export interface Send {
  readonly records: readonly PlannedRecord[];
  readonly aborts: boolean;
}

export interface PlannedRecord {
  /** Unique in the program. */
  readonly id: number;
  readonly partition: number;
  readonly key: string;
  readonly bytes: number;
  readonly oddity?: 'old' | 'large' | 'undecodable';
}

/** An action happens at the first attempt of its record only, unless it has `times`. */
export type Action =
  | { readonly kind: 'slow'; readonly forMs: number; readonly heartbeats: boolean }
  | { readonly kind: 'hang' }
  /** With `isRejected`, it fails because the broker rejects a record of its transaction. */
  | { readonly kind: 'fail'; readonly times: number; readonly isRejected?: boolean }
  /** The last step of the handler. KafkaJS always names the offset. */
  | { readonly kind: 'commit'; readonly namesOffset: boolean }
  /** To the record that is so many offsets away. */
  | { readonly kind: 'seek'; readonly by: number }
  | { readonly kind: 'pause'; readonly forMs: number; readonly fails: boolean }
  | { readonly kind: 'send' }
  /** Closes its member, which a new one replaces. */
  | { readonly kind: 'close' };

/** `member` counts the members that run at that time, modulo their number. The last member is replaced when it ends. */
export type ProgramEvent =
  | { readonly kind: 'join' }
  | { readonly kind: 'close'; readonly member: number }
  | { readonly kind: Condition; readonly member: number; readonly forMs: number };

export const AUTHENTICATION_CONDITIONS = ['failLogins', 'failTokens', 'cutLogins', 'limitLogins'] as const;
/** What the surroundings do to a program. */
export const CONDITIONS = [
  'die',
  'freeze',
  'moveLeader',
  'moveCoordinator',
  'restartBroker',
  'growTopic',
  'recreateTopic',
  'dropConnections',
  ...AUTHENTICATION_CONDITIONS,
  'failFetches',
  'failPartition',
  'failAfterAppend',
  'requireRebootstrap',
  'stopCluster',
  'changeAddresses',
  'misrouteBroker',
  'freezeProducer',
  'replaceProducer',
] as const;
export type Condition = (typeof CONDITIONS)[number];

/** As `times` of a failure. */
export const FOR_GOOD = 1_000_000;
export const OLD_RECORD_AGE_MS = 10 * 86_400_000;
/** Topics and producers of a program with a large record allow this size. */
export const MAX_RECORD_BYTES = 3_000_000;

export function isKafkaJS(api: Api): boolean {
  return api === 'eachMessage' || api === 'eachBatch';
}

/** Whether the program goes through the records of a batch itself. */
export function hasBatches(api: Api): boolean {
  return api === 'batches' || api === 'runBatches' || api === 'process' || api === 'eachBatch';
}

export function isRun(api: Api): boolean {
  return api === 'runByPartition' || api === 'runByKey' || api === 'runBatches';
}

/** Whether the program writes a result for each record, in a transaction that commits its offset. */
export function hasResults({ api, transaction }: Program): boolean {
  return api === 'process' || transaction !== undefined;
}

/** Whether the handler finishes the record without a result. */
export function isFilteredOut({ transaction }: Program, id: number): boolean {
  return transaction?.style === 'filters' && id % 3 === 0;
}

/** Whether a transaction commits records before their work is done. */
export function commitsAhead({ transaction }: Program): boolean {
  return transaction?.style === 'worksAfterCommit' || transaction?.style === 'transactionPerRecord';
}

/** Whether a failure after the commit can move the group back. Otherwise, its record stays committed. */
export function movesBack({ api, outage, retries }: Program): boolean {
  return api === 'runBatches' || outage !== undefined || retries === Infinity;
}

/** Whether a handler calls `consumer.commit()` while its transaction is open. */
export function commitsInTransaction({ api, transaction, actions }: Program): boolean {
  if (transaction === undefined || !isRun(api)) return false;
  return transaction.style === 'commitsInTransaction' || Object.values(actions).some(({ kind }) => kind === 'commit');
}

/** Whether the handler keeps records for the transaction of a later call or a timer. */
export function buffersRecords({ transaction }: Program): boolean {
  return (
    transaction?.style === 'buffers' ||
    transaction?.style === 'retriesInCall' ||
    transaction?.style === 'flushesFromTimer'
  );
}

export function recordsOf({ backlog, sends }: Pick<Program, 'backlog' | 'sends'>): PlannedRecord[] {
  return [...backlog, ...sends].flatMap(({ records }) => records);
}

/** The id as JSON, with spaces after it. */
export function encodeValue({ id, bytes, oddity }: PlannedRecord): string {
  return `${id}${oddity === 'undecodable' ? '?' : ''}`.padEnd(bytes);
}

export function idOf(value: Buffer | null): number {
  return Number.parseInt(value?.toString('latin1', 0, 12) ?? '', 10);
}
