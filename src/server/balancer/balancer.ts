/** Automatic partition balancing. */
import type { Clock, Timer } from '../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { suppressRepeats } from '../../common/base/logging/limited-logger.ts';
import type { LogFields, Logger } from '../../common/base/logging/logger.ts';
import { sleep, withTimeout } from '../../common/base/scheduling/waiting.ts';
import { type BrokerId, partitionName } from '../../common/base/units.ts';
import { MOVE_ACTION, type SluiceMoveRequest } from '../../common/protocol/apis/sluice-move.ts';
import { type BalancerReport, type DiskLoad, sluiceQuery } from '../../common/protocol/apis/sluice-query.ts';
import { ErrorCode, errorName } from '../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Nodes } from '../connections/nodes/node-client.ts';
import {
  balancerId,
  formatReassignment,
  recordedReassignments,
  runningCopies,
} from '../metadata/balancer-reassignments.ts';
import { isActiveBroker, type MetadataImage } from '../metadata/image.ts';
import { failureOf, type Problem, type ProblemKind } from '../system/problem.ts';
import { TurnBudget } from '../system/scheduling/turn-budget.ts';
import type { Move } from './cluster-model.ts';
import { clusterStateOf, type Observations } from './cluster-state.ts';
import { type BrokerSample, LoadMeter } from './load-meter.ts';
import { nextMoves, reasonToCancel } from './next-moves.ts';
import { type Plan, planSteps } from './plan.ts';
import { reportedBrokers, reportedMoves } from './report.ts';
import { type BalancerSettings, balancerSettings } from './settings.ts';
import { StalledReassignments } from './stalled-reassignments.ts';

export interface BalancerDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: () => BrokerConfig;
  readonly image: () => MetadataImage;
  readonly brokers: Pick<Nodes<BrokerId>, 'request'>;
  readonly localLoad: () => Promise<DiskLoad[]>;
  /** Sends SluiceMove to the controller. */
  readonly sendMoves: (moves: SluiceMoveRequest['moves']) => Promise<{
    readonly errorCode: number;
    readonly errorMessage: string | null;
    readonly results: readonly { readonly refusal: string | null }[];
  }>;
  readonly audit: (topic: string, details: LogFields) => void;
}

/** A request for the controller. If `move` is absent, it cancels a reassignment. */
interface Action extends Pick<Move, 'from' | 'to' | 'reason'> {
  readonly topic: string;
  readonly partition: number;
  readonly move?: Move;
}

/** The in-memory state that a broker keeps while it runs the balancer. */
interface Term {
  readonly meter: LoadMeter;
  readonly stalled: StalledReassignments;
  /** The last move or cancellation of each partition in its cooldown period, keyed by partition name. */
  readonly moved: Map<string, { atMs: number; readonly move: Move | undefined }>;
  plan?: Plan;
  /** Why the controller rejected the last request. */
  problem?: string | undefined;
  /** The active brokers whose load could not be collected in the last round. */
  unmeasured?: readonly Problem[];
  lastRoundMs: number;
  timer?: Timer;
}

/** How soon the next reassignment starts after one finishes. */
const CHECK_MS = 1000;
const LOAD_TIMEOUT_MS = 5000;
const PREVIEW_MS = 2000;
const PLANNING = 'a plan of the balancer';

const STUCK: ProblemKind = {
  check: 'balancer',
  severity: 'warning',
  summary: 'The balancer cannot move any partitions',
  remedy: 'Check that the controller runs this release, and that the brokers have ClusterAction permission.',
};
const UNMEASURED: ProblemKind = {
  check: 'balancer',
  severity: 'warning',
  summary: "The balancer cannot measure a broker's load",
  remedy: "Check that broker's disks and which release it runs.",
};
const STALLED: ProblemKind = {
  check: 'balancer',
  severity: 'warning',
  summary: 'The balancer canceled a stalled reassignment',
  remedy:
    "Check that broker's log. The balancer tries other brokers and partitions first, and retries this reassignment later.",
};

/**
 * Every broker has a balancer, but only the one on the active broker with the lowest ID runs. In each round it collects
 * every broker's load, makes a plan, and sends the first moves to the controller, which rejects moves from any other
 * broker.
 *
 * Everything that a successor needs is in the metadata. The only cost of a failover is that the successor measures the
 * load again before it balances. A disabled balancer has no timer.
 */
export class Balancer {
  readonly #brokerId: BrokerId;
  readonly #dependencies: BalancerDependencies;
  readonly #problemLogger: Logger;
  #configured: { readonly config: BrokerConfig; readonly settings: BalancerSettings } | undefined;
  /**
   * Every broker tracks when the others go offline, so that a successor does not restart the wait. Undefined while the
   * balancer is disabled.
   */
  #presence: { readonly sinceMs: number; readonly leftMs: Map<BrokerId, number | undefined> } | undefined;
  #term: Term | undefined;
  /** Requests that arrive during a preview share its result. */
  #preview: Promise<Plan> | undefined;
  #isClosed = false;

  constructor({ brokerId }: { readonly brokerId: BrokerId }, dependencies: BalancerDependencies) {
    this.#brokerId = brokerId;
    this.#dependencies = dependencies;
    this.#problemLogger = suppressRepeats(dependencies.logger, dependencies.clock);
  }

  start(): void {
    this.onMetadataUpdate();
  }

  onMetadataUpdate(): void {
    const image = this.#dependencies.image();
    const { isEnabled } = this.#settings();
    if (isEnabled) this.#notePresence(image);
    else this.#presence = undefined;
    // A disabled balancer keeps running until it has canceled its reassignments.
    const hasWork = (isEnabled || recordedReassignments(image) !== '') && !this.#isClosed;
    if (hasWork && balancerId(image) === this.#brokerId) this.#term ??= this.#beginTerm();
    else this.#endTerm();
  }

  stopServing(): void {
    this.#isClosed = true;
    this.#endTerm();
  }

  *problems(): Iterable<Problem> {
    const { problem: message, unmeasured = [] } = this.#term ?? {};
    if (message !== undefined) yield { kind: STUCK, subject: 'all partitions', failure: { message } };
    yield* unmeasured;
    for (const { name, to, isRecent } of this.#term?.stalled.all() ?? []) {
      if (isRecent) yield { kind: STALLED, subject: name, failure: { message: `broker ${to} made no progress` } };
    }
  }

  /** Resolves to null if a disk fails or hangs. */
  localLoad(): Promise<DiskLoad[] | null> {
    const { clock, localLoad } = this.#dependencies;
    return withTimeout(clock, LOAD_TIMEOUT_MS, localLoad(), () => null).catch(() => null);
  }

  /** Reports the last plan. If there is none, `wantsPreview` builds one from a short measurement. */
  async report({ wantsPreview }: { readonly wantsPreview: boolean }): Promise<BalancerReport> {
    const term = this.#term;
    const isPreview = term?.plan === undefined && wantsPreview;
    if (isPreview) {
      this.#preview ??= this.#makePreview().finally(() => {
        this.#preview = undefined;
      });
    }
    const plan = isPreview ? await this.#preview : term?.plan;
    const { isEnabled, windowMs, throttleBytesPerSecond } = this.#settings();
    const running = runningCopies(this.#dependencies.image());
    return {
      enabled: isEnabled,
      broker: this.#brokerId,
      throttleBytesPerSecond: Math.min(throttleBytesPerSecond, Number.MAX_SAFE_INTEGER),
      measuredMs: isPreview ? PREVIEW_MS : Math.round(Math.min(windowMs, term?.meter.steadyMs ?? 0)),
      notes: [
        ...(term?.problem === undefined ? [] : [`No partitions are being moved: ${term.problem}.`]),
        ...(plan?.notes ?? []),
      ],
      brokers: plan === undefined ? [] : reportedBrokers(plan),
      moves: reportedMoves(running, (name) => term?.moved.get(name)?.move, plan?.moves ?? []),
    };
  }

  async #makePreview(): Promise<Plan> {
    const meter = new LoadMeter();
    await this.#measure(meter);
    await sleep(this.#dependencies.clock, PREVIEW_MS);
    await this.#measure(meter);
    const observations = this.#observe(meter, () => false);
    const { settings } = observations;
    // A disabled balancer does not know how long a broker has been offline, so the preview shows what would eventually
    // happen.
    const awayMs = settings.isEnabled ? observations.awayMs : () => Math.max(0, settings.maxAwayMs);
    return this.#makePlan({ ...observations, awayMs });
  }

  async #makePlan(observations: Observations, wait?: string): Promise<Plan> {
    const budget = TurnBudget.of(this.#dependencies.clock);
    const cluster = await budget.run(PLANNING, clusterStateOf(observations));
    return budget.run(PLANNING, planSteps({ ...cluster, wait: cluster.wait ?? wait }, observations.settings));
  }

  #settings(): BalancerSettings {
    const config = this.#dependencies.config();
    if (this.#configured?.config !== config) this.#configured = { config, settings: balancerSettings(config) };
    return this.#configured.settings;
  }

  #notePresence(image: MetadataImage): void {
    const nowMs = this.#dependencies.clock.monotonicMs();
    this.#presence ??= { sinceMs: nowMs, leftMs: new Map() };
    const { leftMs } = this.#presence;
    for (const [id, atMs] of leftMs) if (atMs === undefined && !isActiveBroker(image, id)) leftMs.set(id, nowMs);
    for (const id of image.brokers.keys()) if (isActiveBroker(image, id)) leftMs.set(id, undefined);
  }

  #beginTerm(): Term {
    const term: Term = {
      meter: new LoadMeter(),
      stalled: new StalledReassignments(),
      moved: new Map(),
      lastRoundMs: -Infinity,
    };
    this.#dependencies.logger.info('Started running the balancer on this broker');
    this.#schedule(term);
    return term;
  }

  #endTerm(): void {
    if (this.#term === undefined) return;
    this.#term.timer?.cancel();
    this.#term = undefined;
    this.#dependencies.logger.info('Stopped running the balancer on this broker');
  }

  #schedule(term: Term): void {
    const check = async (): Promise<void> => {
      if (this.#isRoundDue(term)) await this.#runRound(term);
      if (this.#term === term) this.#schedule(term);
    };
    const delayMs = Math.min(CHECK_MS, this.#settings().intervalMs);
    term.timer = this.#dependencies.clock.after(delayMs, () => void check(), { keepsProcessAlive: false });
  }

  #isRoundDue(term: Term): boolean {
    const { clock, image } = this.#dependencies;
    if (clock.monotonicMs() - term.lastRoundMs >= this.#settings().intervalMs) return true;
    if (term.problem !== undefined) return false;
    return hasEndedReassignments(image()) || this.#cancellations(term).length > 0;
  }

  async #runRound(term: Term): Promise<void> {
    term.lastRoundMs = this.#dependencies.clock.monotonicMs();
    term.unmeasured = this.#settings().isEnabled ? await this.#measure(term.meter) : [];
    if (this.#term !== term) return;
    term.stalled.observe(runningCopies(this.#dependencies.image()), term.meter, term.lastRoundMs, this.#settings());
    // The request carries the partition epochs from the plan's image, so the controller rejects a move if the partition
    // has since changed.
    const image = this.#dependencies.image();
    const settings = this.#settings();
    const actions = [...this.#cancellations(term), ...(await this.#plan(term))];
    if (this.#term !== term || this.#settings() !== settings || this.#dependencies.image().brokers !== image.brokers)
      return;
    try {
      if (actions.length > 0 || hasEndedReassignments(this.#dependencies.image()))
        await this.#send(term, actions, image);
      term.problem = undefined;
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      term.problem = `the controller rejected the balancer's request: ${messageOf(error)}`;
    }
  }

  async #measure(meter: LoadMeter): Promise<Problem[]> {
    const { image, clock } = this.#dependencies;
    const active = [...image().brokers.values()].filter(({ id }) => isActiveBroker(image(), id));
    const startMs = clock.monotonicMs();
    const loads = await Promise.all(active.map(({ id }) => this.#loadOf(id).catch(failureOf)));
    const problems: Problem[] = [];
    const samples = new Map<BrokerId, BrokerSample>();
    for (const [index, { id, epoch }] of active.entries()) {
      const disks = loads[index] ?? { message: 'a disk has failed or is hung, or the broker runs a different release' };
      if ('message' in disks) problems.push({ kind: UNMEASURED, subject: `broker ${id}`, failure: disks });
      else samples.set(id, { brokerEpoch: epoch, disks });
    }
    meter.add(samples, startMs, this.#settings().windowMs);
    return problems;
  }

  /** Resolves to null if the broker cannot measure its disks, or does not support load queries. */
  async #loadOf(id: BrokerId): Promise<readonly DiskLoad[] | null> {
    if (id === this.#brokerId) return this.localLoad();
    const body = (version: number) => ({ wantsLoad: version >= 1 });
    const request = this.#dependencies.brokers.request(id, sluiceQuery, body, {
      connectionClass: 'load',
      timeoutMs: LOAD_TIMEOUT_MS,
    });
    return (await request).disks;
  }

  #observe(meter: LoadMeter, isResting: Observations['isResting']): Observations {
    const { image, config, clock } = this.#dependencies;
    const nowMs = clock.monotonicMs();
    const awayMs = (id: BrokerId): number =>
      nowMs - (this.#presence?.leftMs.get(id) ?? this.#presence?.sinceMs ?? nowMs);
    const stalls = this.#term?.stalled.all() ?? [];
    return { image: image(), config: config(), settings: this.#settings(), meter, stalls, awayMs, isResting };
  }

  #cancellations({ meter, stalled }: Term): Action[] {
    const state = { image: this.#dependencies.image(), settings: this.#settings(), meter, stalled };
    return runningCopies(state.image).flatMap((copy) => {
      const reason = reasonToCancel(copy, state);
      return reason === undefined ? [] : [{ ...copy, reason }];
    });
  }

  async #plan(term: Term): Promise<Action[]> {
    const { meter, moved } = term;
    const observations = this.#observe(meter, (name) => moved.has(name));
    const { image, settings } = observations;
    if (!settings.isEnabled) return [];
    const running = runningCopies(image);
    // A partition's cooldown starts when its reassignment ends.
    for (const { topic, partition } of running) {
      const name = partitionName(topic, partition);
      moved.set(name, { atMs: term.lastRoundMs, move: moved.get(name)?.move });
    }
    for (const [name, { atMs }] of moved) if (term.lastRoundMs - atMs >= settings.restMs) moved.delete(name);
    const measuring = meter.steadyMs < settings.windowMs ? 'the load is still being measured' : undefined;
    term.plan = await this.#makePlan(observations, measuring);
    return nextMoves(term.plan.moves, settings.maxCopies - running.length).map((move) => {
      const { from, to, reason, partition } = move;
      return { topic: partition.topic, partition: partition.partition, from, to, reason, move };
    });
  }

  async #send(term: Term, actions: readonly Action[], image: MetadataImage): Promise<void> {
    const { sendMoves, logger, audit } = this.#dependencies;
    const { errorCode, errorMessage, results } = await sendMoves(actions.map((action) => requestOf(action, image)));
    if (errorCode !== ErrorCode.NONE) throw new SluiceError(errorName(errorCode), errorMessage ?? errorName(errorCode));
    for (const [index, { topic, partition, from, to, reason, move }] of actions.entries()) {
      const details = { partition, from, to, reason };
      const refusal = results[index]?.refusal;
      if (refusal !== null) {
        this.#problemLogger.info('The controller rejected a balancer move', { topic, ...details, refusal });
        continue;
      }
      const kind = move?.kind ?? 'cancel';
      term.moved.set(partitionName(topic, partition), { atMs: term.lastRoundMs, move });
      logger.info(MESSAGES[kind], { topic, ...details });
      audit(topic, { kind, ...details });
    }
  }
}

const MESSAGES = {
  leader: "The balancer is moving a partition's leadership",
  copy: 'The balancer is reassigning a replica',
  cancel: 'The balancer is canceling a replica reassignment',
} as const;

function requestOf(
  { topic, partition, from, to, move }: Action,
  image: MetadataImage,
): SluiceMoveRequest['moves'][number] {
  const { id: topicId, partitions } = image.topics.byName.get(topic)!;
  const action = move === undefined ? MOVE_ACTION.CANCEL : move.kind === 'copy' ? MOVE_ACTION.COPY : MOVE_ACTION.LEAD;
  const bytesInPerSecond = Math.round(move?.partition.bytesInPerSecond ?? 0);
  return {
    action,
    topicId,
    partition,
    partitionEpoch: partitions[partition]!.partitionEpoch,
    from,
    to,
    bytesInPerSecond,
  };
}

function hasEndedReassignments(image: MetadataImage): boolean {
  return runningCopies(image).map(formatReassignment).join(',') !== recordedReassignments(image);
}
