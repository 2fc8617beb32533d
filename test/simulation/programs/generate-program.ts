/** Draws a program from a seed. Whatever costs much processor time is rare. */
import { type Random, seededRandom } from '../../../src/common/base/random.ts';
import { withServiceLimit } from './limited-service.ts';
import {
  type Action,
  APIS,
  type Api,
  CONDITIONS,
  type Condition,
  FOR_GOOD,
  HANDLER_STYLES,
  hasBatches,
  isFilteredOut,
  isKafkaJS,
  isRun,
  type PlannedRecord,
  type Program,
  type ProgramEvent,
  recordsOf,
  SERVICE_LIMITS,
  type Send,
  type Timed,
} from './program.ts';

export interface ProgramChoices {
  readonly apis?: readonly Api[] | undefined;
  readonly conditions?: readonly Condition[] | undefined;
  /** Leaves out outages, error options, manual commits and transactions in handlers. */
  readonly hasPlainHandlers?: boolean;
}

/** Sends and events happen within this time. */
const ACTIVE_MS = 16_000;
/** The handlers of one member need about this long at most for all records. */
const MAX_WORK_MS = 20_000;
/** Enough to use up the default retries of `run` and of KafkaJS. */
const OUTLASTS_RETRIES = 7;
const CLUSTER_CHANGES = ['moveLeader', 'restartBroker', 'growTopic', 'recreateTopic', 'stopCluster', 'changeAddresses'];
const MAX_TRANSACTIONS = 250;
const BUSY_RECORDS = 200;
const LIVE_SENDS = 160;
const LIVE_INTERVAL_MS = 50;
/** Longer than every default session timeout. */
const SYNCHRONOUS_WORK_MS = 60_000;
/** More would measure the window of the simulated sockets rather than the latency. */
const MAX_BYTES_WITH_LATENCY = 10_000;

export function generateProgram(seed: number, choices: ProgramChoices = {}): Program {
  const dice = new Dice(seededRandom(seed));
  const program = drawProgram(dice, seed, choices);
  if (choices.hasPlainHandlers) return program;
  const failing = withErrorHandling(program, dice);
  if (!dice.oneIn(isRun(program.api) ? 2 : 4)) return dice.oneIn(3) ? withManualCommits(failing, dice) : failing;
  const transactional = withTransaction(failing, dice);
  return isRun(program.api) && !dice.oneIn(3) ? withHandlerStyle(transactional, dice) : transactional;
}

function drawProgram(dice: Dice, seed: number, { apis = APIS, conditions = CONDITIONS }: ProgramChoices): Program {
  const api = apis[seed % apis.length]!;
  const isSerial = api === 'records' || api === 'batches' || api === 'process';
  const hasLongKeyBacklog = api === 'runByKey' && dice.oneIn(6);
  const concurrency = hasLongKeyBacklog ? 100 : isSerial ? 1 : dice.pick(1, 2, 3, 10);
  const partitions = dice.pick(1, 2, 2, 3, 4);
  const producer = api === 'worker' ? 'acksAll' : dice.pick('acks0', 'acks1', 'acksAll', 'acksAll', 'transactions');
  const hasDeadLetters = isRun(api) && dice.oneIn(2);
  const source = new SendSource(dice, { api, partitions, producer, hasDeadLetters }, hasLongKeyBacklog);
  const hasLittleMemory = !isKafkaJS(api) && api !== 'worker' && !hasLongKeyBacklog && dice.oneIn(20);
  const backlog = hasLongKeyBacklog
    ? [source.send(2500)]
    : hasLittleMemory
      ? [source.send(80, 10_000)]
      : source.backlog();
  const sends = source.timedSends();
  const records = recordsOf({ backlog, sends });
  const events = drawEvents(dice, api, conditions);
  const actions = dice.list(dice.pick(0, 1, 1, 2, 4), () => [
    dice.pick(...records).id,
    drawAction(dice, api, hasDeadLetters),
  ]);
  for (const { id, oddity } of hasDeadLetters ? records : []) {
    if (oddity === 'old' || oddity === 'large') actions.push([id, { kind: 'fail', times: FOR_GOOD }]);
  }
  const needsBrokers = events.some(({ kind }) => ['moveLeader', 'moveCoordinator', 'misrouteBroker'].includes(kind));
  const program: Program = {
    seed,
    api,
    concurrency,
    protocol: isKafkaJS(api) ? 'eager' : dice.pick('eager', 'cooperative', 'consumer'),
    brokers: needsBrokers || dice.oneIn(12) ? 2 : 1,
    partitions,
    members: dice.pick(1, 1, 2),
    producer,
    backlog,
    isCompacted: api !== 'worker' && backlog.length > 0 && dice.oneIn(8),
    sends,
    handlerMs: hasLongKeyBacklog ? 200 : Math.min(dice.pick(0, 2, 30, 200), Math.floor(MAX_WORK_MS / records.length)),
    actions: Object.fromEntries(actions),
    hasDeadLetters,
    onError: dice.pick('absent', 'returns', 'throws'),
    resolvesAtMost: api === 'eachBatch' && dice.oneIn(3) ? Math.ceil(records.length / 40) : undefined,
    prefetchBytes: hasLittleMemory ? 60_000 : undefined,
    events,
    ...(api === 'runBatches' && {
      batching: { maxRecords: dice.pick(undefined, 1, 3, 20), maxWaitMs: dice.pick(undefined, 20, 1000) },
    }),
  };
  if (conditions.length > 0 && dice.oneIn(6)) return withServiceLimit(program, dice.pick(...SERVICE_LIMITS));
  if (records.reduce((sum, { bytes }) => sum + bytes, 0) > MAX_BYTES_WITH_LATENCY) return program;
  const distant = dice.oneIn(4) ? { ...program, roundTripMs: 60 } : program;
  if (dice.oneIn(hasBatches(api) ? 3 : 10)) return withLiveTraffic(distant, dice, source);
  return dice.oneIn(12) ? withSynchronousHandler(distant, dice, source) : distant;
}

function withErrorHandling(program: Program, dice: Dice): Program {
  const { api, hasDeadLetters } = program;
  const fromMs = dice.below(ACTIVE_MS);
  // Only `run` and `runBatches` can wait indefinitely.
  const forMs = isRun(api) ? dice.pick(300, 30_000, 130_000, 130_000, 320_000) : dice.pick(300, 3000);
  const outage = dice.oneIn(isRun(api) ? 3 : 8) ? { fromMs, untilMs: fromMs + forMs } : undefined;
  if (!isRun(api)) return { ...program, outage };
  const retries = dice.pick(undefined, undefined, 0, Infinity);
  // Otherwise, a poison record would be retried forever, or an outage would exhaust the retries.
  const mustClassify = retries === Infinity ? hasDeadLetters : outage !== undefined;
  return { ...program, outage, retries, classifiesErrors: mustClassify || dice.oneIn(3) };
}

/** Members join and leave while a backlog keeps the handlers busy, so that commits meet every phase of a rebalance. */
function withManualCommits(program: Program, dice: Dice): Program {
  const { api, partitions, backlog, serviceLimit } = program;
  if (api === 'process' || api === 'worker' || isKafkaJS(api) || serviceLimit !== undefined) return program;
  const records = recordsOf(program);
  if (program.hasLiveTraffic || program.isSynchronous || records.length > BUSY_RECORDS) return program;
  const firstId = Math.max(...records.map(({ id }) => id)) + 1;
  const busy = dice.list(BUSY_RECORDS / 10, (send) => ({
    aborts: false,
    records: dice.list(10, (index) => {
      const id = firstId + send * 10 + index;
      return { id, key: `k${id}`, partition: send % partitions, bytes: 10 };
    }),
  }));
  const changes = dice.list(3, (index): Timed<ProgramEvent> => {
    const atMs = 3000 + index * 3000 + dice.below(3000);
    return index === 1 ? { atMs, kind: 'close', member: dice.below(6) } : { atMs, kind: 'join' };
  });
  return {
    ...program,
    manualCommits: isRun(api) ? 'eachCall' : dice.pick('eachCall', 'beforeClose', 'afterClose'),
    protocol: dice.pick('cooperative', 'cooperative', 'consumer', 'eager'),
    backlog: [...backlog, ...busy],
    handlerMs: 30,
    ...(records.every(({ bytes }) => bytes < 100) && { roundTripMs: 60 }),
    events: byTime([...program.events, ...changes]),
  };
}

function withTransaction(program: Program, dice: Dice): Program {
  const { api, serviceLimit, concurrency } = program;
  if (api === 'process' || api === 'worker' || serviceLimit === 'olderVersions') return program;
  if (program.hasLiveTraffic || recordsOf(program).length > MAX_TRANSACTIONS) return program;
  const actions = Object.entries(program.actions).map(([id, action]) => [
    id,
    action.kind === 'fail' ? { ...action, isRejected: dice.oneIn(2) } : action,
  ]);
  // A later commit by the program would replace the transaction's offset.
  const commits = Object.values(program.actions).some(({ kind }) => kind === 'commit');
  return {
    ...program,
    // The client rejects transactions of concurrent keys.
    concurrency: api === 'runByKey' ? 1 : concurrency,
    actions: Object.fromEntries(actions),
    transaction: {
      offsets: dice.oneIn(2) && !commits ? 'first' : 'last',
      sharesProducer: !isKafkaJS(api) && dice.oneIn(2),
    },
  };
}

function withHandlerStyle(program: Program, dice: Dice): Program {
  const { api, transaction, batching, hasDeadLetters } = program;
  if (transaction === undefined || program.isSynchronous) return program;
  const common = HANDLER_STYLES.filter((each) => each !== 'transactionPerRecord');
  const style = api === 'runBatches' && dice.oneIn(4) ? 'transactionPerRecord' : dice.pick(...common);
  const hasTimer = style === 'flushesFromTimer';
  const styled: Program = {
    ...program,
    concurrency: hasTimer ? 1 : program.concurrency,
    ...(style === 'transactionPerRecord' && { batching: { ...batching, maxRecords: dice.pick(3, 8) } }),
    transaction: hasTimer ? { offsets: 'first', sharesProducer: true, style } : { ...transaction, style },
  };
  // Such handlers go wrong when they fail, so every program has failures.
  const failures = dice.list(3, (): [number, Action] => [
    dice.pick(...recordsOf(program)).id,
    { kind: 'fail', times: dice.pick(1, 1, hasDeadLetters ? FOR_GOOD : OUTLASTS_RETRIES) },
  ]);
  const worksInTransaction = (id: number): boolean =>
    style === 'transactionPerRecord' || (style === 'filters' && !isFilteredOut(styled, id));
  const actions = Object.entries(program.actions).filter(([id, action]) =>
    action.kind === 'fail'
      ? !action.isRejected || worksInTransaction(Number(id))
      : action.kind === 'send' || action.kind === 'close' || (action.kind === 'slow' && action.forMs <= 12_000),
  );
  // Few programs have each style, so they would rarely meet this option.
  const hasNoRetries = program.retries === undefined && dice.oneIn(4);
  return { ...styled, ...(hasNoRetries && { retries: 0 }), actions: Object.fromEntries([...failures, ...actions]) };
}

function withLiveTraffic(program: Program, dice: Dice, source: SendSource): Program {
  const { api, producer } = program;
  // A producer runs one transaction at a time, which cannot sustain this rate.
  if (producer === 'transactions') return program;
  const startMs = dice.pick(0, 6000);
  const live = dice.list(LIVE_SENDS, (index) => ({ atMs: startMs + index * LIVE_INTERVAL_MS, ...source.send(2) }));
  return {
    ...program,
    ...(dice.oneIn(2) && { actions: {}, events: [] }),
    sends: byTime([...program.sends, ...live]),
    hasLiveTraffic: true,
    handlerMs: 0,
    // The calls of `process` do not grow with the load, and neither do those with a low `maxRecords`.
    callMs: !hasBatches(api) ? 0 : api === 'process' || program.batching?.maxRecords ? 5 : dice.pick(100, 400),
    resolvesAtMost: undefined,
  };
}

function withSynchronousHandler(program: Program, dice: Dice, source: SendSource): Program {
  const backlog = dice.list(40, () => source.send(5));
  return {
    ...program,
    backlog,
    isSynchronous: true,
    // A call must not block the event loop for a whole session.
    batching: program.batching && { maxRecords: 5 },
    handlerMs: SYNCHRONOUS_WORK_MS / recordsOf({ backlog, sends: [] }).length,
    concurrency: 1,
    actions: {},
    events: program.events.filter(({ kind }) => kind === 'join' || kind === 'close'),
  };
}

function drawAction(dice: Dice, api: Api, hasDeadLetters: boolean): Action {
  if (dice.oneIn(40)) return { kind: 'hang' };
  if (dice.oneIn(20)) return { kind: 'slow', forMs: dice.pick(45_000, 130_000), heartbeats: dice.oneIn(2) };
  const common: Action[] = [
    { kind: 'slow', forMs: dice.pick(1500, 4000, 12_000), heartbeats: dice.oneIn(2) },
    { kind: 'fail', times: 1 },
    { kind: 'fail', times: hasDeadLetters || api === 'worker' ? FOR_GOOD : OUTLASTS_RETRIES },
    { kind: dice.pick('send', 'close') },
  ];
  if (api === 'worker') return dice.pick(...common);
  const pause: Action = { kind: 'pause', forMs: dice.pick(700, 3000, 9000), fails: dice.oneIn(3) };
  const commit: Action = { kind: 'commit', namesOffset: dice.oneIn(3) };
  return dice.pick<Action>(...common, pause, commit, { kind: 'seek', by: dice.pick(-5, -1, 0, 3) });
}

function drawEvents(dice: Dice, api: Api, conditions: readonly Condition[]): Timed<ProgramEvent>[] {
  const events: Timed<ProgramEvent>[] = [];
  let left = conditions;
  for (let count = dice.pick(0, 0, 1, 2, 3); count > 0; count--) {
    const event = drawEvent(dice, api, left);
    events.push(event);
    // The end of a condition would end another of its kind, and the operator does one thing to the cluster.
    const excluded = CLUSTER_CHANGES.includes(event.kind) ? CLUSTER_CHANGES : [event.kind];
    left = left.filter((each) => !excluded.includes(each));
  }
  return byTime(events);
}

function drawEvent(dice: Dice, api: Api, conditions: readonly Condition[]): Timed<ProgramEvent> {
  const atMs = dice.below(ACTIVE_MS);
  const member = dice.below(6);
  // The topic of a queue is the queue itself.
  const possible = conditions.filter((each) => api !== 'worker' || each !== 'recreateTopic');
  if (possible.length === 0 || dice.oneIn(2)) return { atMs, member, kind: dice.pick('join', 'close') };
  const kind = dice.pick(...possible);
  const mayLastMinutes = kind === 'stopCluster' || kind === 'freezeProducer';
  return { atMs, member, kind, forMs: dice.pick(300, 2000, 8000, mayLastMinutes ? 140_000 : 8000, 50_000) };
}

function byTime<T>(items: Timed<T>[]): Timed<T>[] {
  return items.sort((left, right) => left.atMs - right.atMs);
}

type SendSettings = Pick<Program, 'api' | 'partitions' | 'producer' | 'hasDeadLetters'>;

class SendSource {
  readonly #dice: Dice;
  readonly #settings: SendSettings;
  /** The other partitions stay idle. */
  readonly #busyPartitions: number;
  readonly #keys: 'unique' | 'few' | 'frequent';
  #nextId = 0;

  constructor(dice: Dice, settings: SendSettings, hasFrequentKey: boolean) {
    this.#dice = dice;
    this.#settings = settings;
    this.#busyPartitions = hasFrequentKey ? 1 : dice.pick(1, settings.partitions);
    this.#keys = hasFrequentKey ? 'frequent' : dice.pick('unique', 'few', 'frequent');
  }

  backlog(): Send[] {
    const dice = this.#dice;
    if (dice.oneIn(4)) return [];
    if (this.#settings.api !== 'worker' && dice.oneIn(12)) {
      // The second is more than one fetch takes from a partition.
      return dice.oneIn(2) ? [this.send(2000)] : dice.list(5, () => this.send(10, 50_000));
    }
    if (dice.oneIn(4)) return dice.list(30, () => this.send(1));
    return dice.list(1 + dice.below(4), () => this.send(1 + dice.below(20)));
  }

  timedSends(): Timed<Send>[] {
    const dice = this.#dice;
    const phases = dice.list(1 + dice.below(3), () => {
      const atMs = dice.below(ACTIVE_MS);
      if (dice.oneIn(4)) return [{ atMs, ...this.send(14 + dice.below(24), dice.pick(1000, 1000, 4000, 16_000)) }];
      const gapMs = dice.pick(1, 20, 150, 700);
      return dice.list(1 + dice.below(6), (index) => ({ atMs: atMs + index * gapMs, ...this.send(1) }));
    });
    return byTime(phases.flat());
  }

  send(count: number, bytes = 10): Send {
    const records = this.#dice.list(count, () => this.#record(bytes, count === 1));
    return { records, aborts: this.#settings.producer === 'transactions' && this.#dice.oneIn(4) };
  }

  #record(bytes: number, isAlone: boolean): PlannedRecord {
    const dice = this.#dice;
    const { api, hasDeadLetters } = this.#settings;
    const id = this.#nextId++;
    const key = { unique: id, few: dice.below(4), frequent: dice.oneIn(5) ? 0 : id }[this.#keys];
    const record = { id, key: `k${key}`, partition: key % this.#busyPartitions, bytes };
    if (!isAlone || api === 'worker' || !dice.oneIn(hasDeadLetters ? 10 : 50)) return record;
    if (dice.oneIn(6)) return { ...record, oddity: 'large', bytes: 1_200_000 };
    return { ...record, oddity: isKafkaJS(api) ? 'old' : dice.pick('old', 'undecodable') };
  }
}

class Dice {
  readonly below: (bound: number) => number;

  constructor(random: Random) {
    this.below = (bound) => random.below(bound);
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  pick<const T>(...items: T[]): T {
    return items[this.below(items.length)]!;
  }

  list<T>(length: number, make: (index: number) => T): T[] {
    return Array.from({ length }, (_, index) => make(index));
  }
}
