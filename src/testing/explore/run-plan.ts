/**
 * Records the fault points that a run passes, and injects its target. The disturber injects the points shared with
 * `disturb`.
 */

import { systemClock } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import type { EndTxnRequest } from '../../common/protocol/apis/end-txn.ts';
import type { DecodedRequest, Route } from '../../server/broker/requests/dispatch.ts';
import type { Reply } from '../../server/connections/reply-queue.ts';
import { committedOffsetOf } from '../faults/commits.ts';
import { Disturber, type Hit, type Plan, QUIET_MS } from '../faults/disturber.ts';
import { disconnect } from '../faults/fail-request.ts';
import {
  FAILED_CALL_TYPES,
  type Point,
  type PointType,
  placesIn,
  pointName,
  type RecordRange,
} from '../faults/point.ts';
import type { Recoveries } from '../faults/recoveries.ts';
import { findGroup } from '../groups.ts';
import type { RunningCluster } from '../running-cluster.ts';
import { DELIVERY_TYPES, DeliveryFaults } from './faults/delivery-faults.ts';
import { LatestStarts } from './faults/latest-starts.ts';
import { LostConsumers, type ProbeOptions } from './faults/lost-consumers.ts';
import { groupOf, Memberships } from './faults/memberships.ts';
import { RequestPoints } from './faults/request-points.ts';
import type { Stage } from './faults/stage.ts';
import { Supervisor } from './faults/supervisor.ts';
import { WriteFaults } from './faults/write-faults.ts';
import { IDLE_MS, Progress } from './progress.ts';
import { Proxies } from './proxy/proxies.ts';
import type { WorkInProgress } from './report/record-in-progress.ts';
import { Instance } from './service/instance.ts';
import { type CrashOptions, Service } from './service/service.ts';

export interface PlanOptions extends ProbeOptions {
  readonly target: Point | undefined;
  readonly skippedGroups: readonly string[];
  readonly skippedTypes: readonly PointType[];
  /** As measured in the undisturbed run. */
  readonly commitDelayMs: number;
}

/** Why a test has ended before the outcome of its fault. `background`: the fault hit a poll after the last wait. */
export type EarlyEnd = 'no wait' | 'after the last wait' | 'background';

const MAX_POINTS = 300_000;
/** A delivered record has these points, whether its group commits or not. */
const BEFORE_COMMIT: readonly PointType[] = ['lose-commit', 'crash-before-commit'];
/** A correct service has not done its work until these faults are over. */
const SLOW_TYPES: readonly PointType[] = [...DELIVERY_TYPES, ...FAILED_CALL_TYPES, 'fail-send', 'zombie'];
/** These hit a whole request or response, so the run is the same whichever of its records is the target. */
const BATCH_TYPES: readonly PointType[] = [
  'lose-response',
  'rebalance',
  'crash-before-write',
  'crash-after-commit',
  'fail-send',
];
/** A waiting fetch delays the shutdown and each rebalance of a KafkaJS consumer, by 5 s with its defaults. */
const MAX_FETCH_WAIT_MS = 25;
const MIN_PATIENCE_MS = 250;
/** Above the default commit interval of most clients. */
const MAX_PATIENCE_MS = 8000;

export class RunPlan implements Plan, Stage {
  readonly title: string;
  readonly splitsCommits = true;
  readonly cluster: RunningCluster;
  readonly proxies: Proxies;
  readonly service: Service;
  readonly progress: Progress;
  readonly recoveries: Recoveries;
  readonly latestStarts: LatestStarts;
  readonly requests: RequestPoints;
  readonly supervisor: Supervisor;
  readonly lostConsumers: LostConsumers;
  readonly patienceMs: number;
  /** Set if the fault has hit a call of the service, whose point names no input record. */
  work: WorkInProgress | undefined;
  wasStuck = false;
  holding: Promise<void> = Promise.resolve();
  readonly #options: PlanOptions;
  readonly #fail: (error: unknown) => void;
  readonly #disturber: Disturber;
  readonly #writes = new WriteFaults(this);
  readonly #deliveries: DeliveryFaults;
  readonly #memberships: Memberships;
  readonly #points = new Map<string, Point>();
  /** Whether the target has been reached but has so far only delayed something. */
  #isPreparing = false;
  #hasRecovered: (() => boolean) | undefined;
  #hasWaited = false;
  /** The number of injections and restarts that are in progress. */
  #interventions = 0;
  #earlyEnd: EarlyEnd = 'no wait';
  /** When the group of the target got its first record. */
  #firstDeliveryMs: number | undefined;

  /** `fail` ends the run with an error. */
  constructor(cluster: RunningCluster, options: PlanOptions, fail: (error: unknown) => void) {
    const { target, skippedGroups, commitDelayMs } = options;
    this.title = target === undefined ? 'the undisturbed run of explore' : `the exploration of "${pointName(target)}"`;
    this.cluster = cluster;
    // The limit outlives the plan, because the service is stopped afterward.
    cluster.faults.maxFetchWaitMs = MAX_FETCH_WAIT_MS;
    this.patienceMs = Math.min(MAX_PATIENCE_MS, MIN_PATIENCE_MS + 1.5 * commitDelayMs);
    this.#options = options;
    this.#fail = fail;
    this.#disturber = new Disturber(cluster, this);
    this.recoveries = this.#disturber.recoveries;
    this.latestStarts = new LatestStarts(cluster);
    this.#deliveries = new DeliveryFaults(this, this.latestStarts);
    this.#memberships = new Memberships(this, skippedGroups);
    this.lostConsumers = new LostConsumers(this, this.#memberships, options);
    this.requests = new RequestPoints(this, this.#memberships);
    this.proxies = new Proxies(this.requests);
    this.service = new Service(this.proxies, fail);
    this.progress = new Progress(cluster, this.proxies, this.recoveries);
    this.supervisor = new Supervisor(this, this.#memberships, {
      triesCrashes: !options.skippedTypes.includes('crash-before-commit'),
      isOnDuty: () => this.service.hasStarted && this.#interventions === 0 && !this.#disturber.hasEnded,
      fail,
    });
  }

  get points(): Point[] {
    return [...this.#points.values()];
  }

  get hit(): Hit | undefined {
    return this.#disturber.hits[0];
  }

  get pendingTarget(): Point | undefined {
    return this.hit === undefined && !this.#disturber.hasEnded ? this.#options.target : undefined;
  }

  /** The points that this run has tried together with its target. */
  get sharedPoints(): Point[] {
    const { hit } = this;
    if (hit === undefined || !BATCH_TYPES.includes(hit.point.type)) return [];
    return [...placesIn(hit.ranges ?? this.#writes.hitRanges ?? [])].map((place) => ({
      type: hit.point.type,
      ...place,
    }));
  }

  /** Set if an assertion would be premature, because `explore` itself is still delaying the service. */
  get earlyEnd(): EarlyEnd | undefined {
    const { hit } = this;
    if (hit === undefined || hit.isOver || this.#disturber.hasEnded) return undefined;
    return this.#isPreparing || SLOW_TYPES.includes(hit.point.type) ? this.#earlyEnd : undefined;
  }

  /** Whether the service has retried a failed call and committed its input. */
  get hasRecovered(): boolean {
    return this.#hasRecovered?.() === true;
  }

  get isRestartPending(): boolean {
    return this.#interventions > 0 || this.supervisor.suspectsExit;
  }

  onHit({ point }: Pick<Hit, 'point'>): void {
    const { delivered, uncommitted } = this.progress;
    const values = point.request === undefined ? '' : this.requests.lastValues;
    if (point.group === undefined) this.work = { delivered, uncommitted, values };
    this.service.onFailed = () => this.supervisor.checkForError();
    this.supervisor.watch().catch(this.#fail);
  }

  end(): void {
    this.service.onFailed = undefined;
    this.#disturber.end();
    this.#memberships.resume();
  }

  chooses(point: Point): boolean {
    // A commit also covers markers, and records that the group has skipped. Only delivered ones count.
    const isOfCommit = point.type.endsWith('-commit');
    return (!isOfCommit || this.#points.has(pointName({ ...point, type: 'lose-commit' }))) && this.offer(point);
  }

  offer(point: Point): boolean {
    const target = this.pendingTarget;
    return this.#note(point) && target !== undefined && pointName(point) === pointName(target);
  }

  onDelivery(ranges: readonly RecordRange[]): void {
    for (const range of ranges) {
      const isQueue = findGroup(this.cluster, range.group!)?.group.type === 'share';
      // A response has whole batches, of which the client skips the committed records.
      const from = Math.max(range.from, committedOffsetOf(this.cluster, range));
      if (from >= range.to) continue;
      if (!this.#options.skippedGroups.includes(range.group!)) this.progress.onRecords([{ ...range, from }]);
      if (range.group === this.#options.target?.group) this.#firstDeliveryMs ??= systemClock.monotonicMs();
      for (const place of placesIn([{ ...range, from }])) {
        for (const type of [...BEFORE_COMMIT, ...(isQueue ? [] : DELIVERY_TYPES)]) this.#note({ type, ...place });
      }
    }
  }

  route(request: DecodedRequest, route: Route): Reply | Promise<Reply> {
    const { service } = this;
    if (service.hasAbandonedInstance && Instance.ownerOf(request.connection)?.isAbandoned) return disconnect(request);
    switch (request.handler.api.name) {
      case 'Produce':
      case 'SluiceAddJobs':
        this.requests.equivalents.onEffect();
        return this.#writes.onWrite(request, route);
      case 'EndTxn':
        this.requests.equivalents.onEffect();
        if (service.isDown && (request.body as EndTxnRequest).committed) return this.#writes.afterCrash(request);
        break;
      case 'Fetch':
        return this.#deliveries.onFetch(request, route);
      case 'ShareFetch':
      case 'ShareAcknowledge':
        this.requests.equivalents.onEffect();
        break;
      case 'ApiVersions':
        // A client that connects is about to do something.
        if (service.isDown) this.progress.onActivity();
        break;
      case 'ListOffsets':
        this.latestStarts.onListOffsets(request);
        break;
      case 'JoinGroup':
      case 'Heartbeat':
      case 'ConsumerGroupHeartbeat':
        return this.#memberships.onRequest(request, route);
      case 'OffsetCommit':
      case 'TxnOffsetCommit':
        if (!this.progress.isCaughtUp) this.requests.equivalents.onEffect();
        this.progress.onCommit(groupOf(request));
        if (!service.isDown || this.hasCrashed(groupOf(request))) break;
        return this.#memberships.onCommitDuringCrash(request, route);
    }
    return route(request);
  }

  inject({ prepare, strike, hasRecovered }: Parameters<Stage['inject']>[0]): void {
    const { records, isCaughtUp } = this.progress;
    if (this.#hasWaited) {
      const isBackground = records > 0 && isCaughtUp && this.requests.isPoll(this.pendingTarget!);
      this.#earlyEnd = isBackground ? 'background' : 'after the last wait';
    }
    this.#hasRecovered = hasRecovered;
    const { promise: holding, resolve: release } = Promise.withResolvers<void>();
    this.holding = holding;
    const point = this.pendingTarget!;
    const effect = async () => {
      try {
        this.#isPreparing = true;
        if ((await prepare?.()) === false || this.#disturber.hasEnded) return false;
        // Not awaited, so that the held requests continue as soon as the fault has begun.
        return strike();
      } finally {
        this.#isPreparing = false;
        release();
      }
    };
    this.#disturber.inject(point, () => this.#intervene(effect));
    this.onHit({ point });
  }

  crash(lastReply?: Promise<unknown>): Promise<void> {
    return this.restart({ lastReply });
  }

  hasCrashed(group: string): boolean {
    return this.service.isDown && !this.#options.skippedGroups.includes(group);
  }

  async restart(options: CrashOptions = {}): Promise<void> {
    const beforeRestart = async () => {
      await this.#writes.outlastRetries();
      await this.#memberships.evict();
      await options.beforeRestart?.();
      // The next instance's first poll may find the work that the crash has rolled back.
      this.requests.equivalents.onEffect();
    };
    await this.#intervene(async () => {
      if (options.mayHaveExited && this.lostConsumers.check()) {
        const error = await this.lostConsumers.verdict;
        if (error !== undefined) return this.#fail(error);
      }
      await this.service.crash({ ...options, beforeRestart });
      await this.progress.untilJoined(() => this.service.hasFailed || this.#memberships.hasLostNeededGroup);
      await this.progress.settle(QUIET_MS);
    });
  }

  /** The assertions after a wait must see the effect of the fault, even if the test does not wait for commits. */
  async holdWait(): Promise<boolean> {
    const { recoveries, proxies } = this;
    if (this.service.isCaller) return false;
    this.#hasWaited = true;
    // A request that the service does not await can follow its commit.
    if (proxies.size > 0) await this.progress.untilQuiet(() => (proxies.isBusy ? QUIET_MS : IDLE_MS / 2), QUIET_MS);
    if (recoveries.areOver && !this.#awaitsCommit) return proxies.size > 0;
    const { target } = this.#options;
    const hasCommitted = await recoveries.within(QUIET_MS, () => !this.#awaitsCommit);
    if (!hasCommitted && findGroup(this.cluster, target!.group!)?.group.type !== 'share') {
      // There may be no commit to signal that the handler has finished. Allow it as long as it has had so far, which
      // includes QUIET_MS.
      this.#disturber.hitUncommitted(target!, systemClock.monotonicMs() - this.#firstDeliveryMs!);
    }
    await recoveries.finished();
    return this.hit !== undefined;
  }

  async #intervene<T>(work: () => Promise<T>): Promise<T> {
    this.#interventions++;
    try {
      return await work();
    } finally {
      this.#interventions--;
      // No wait of the test may succeed between this recovery and the restart.
      this.supervisor.checkForError();
    }
  }

  /** Whether the group has the record of the target, and a commit of it is still to come. */
  get #awaitsCommit(): boolean {
    const { target } = this.#options;
    if (target === undefined || !BEFORE_COMMIT.includes(target.type) || this.hit !== undefined) return false;
    const hasMembers = findGroup(this.cluster, target.group ?? '')?.group.isEmpty === false;
    return (
      hasMembers && this.#points.has(pointName(target)) && committedOffsetOf(this.cluster, target) <= target.offset
    );
  }

  /** Returns false if this run cannot have such a point. */
  #note(point: Point): boolean {
    const { type } = point;
    const needsService = type.startsWith('crash-') || type === 'fail-send' || point.request !== undefined;
    if (type === 'change-leader' || (needsService && !this.service.canRestart)) return false;
    if (this.#points.size < MAX_POINTS) this.#points.set(pointName(point), point);
    else {
      const remedy = 'Use fewer records.';
      this.#fail(new SluiceError('INVALID_ARGUMENT', `the test has more than ${MAX_POINTS} points`, { remedy }));
    }
    return true;
  }
}
