/** The faults that a test has added to a cluster. They intercept each client request before its handler. */

import { anObject, checked, checkOptions, wholeNumber } from '../../client/base/arguments.ts';
import { systemClock } from '../../common/base/clock.ts';
import { sleep } from '../../common/base/scheduling/waiting.ts';
import type { BrokerId } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type { FetchRequest } from '../../common/protocol/apis/fetch.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { DecodedRequest, RequestInterceptor, Route } from '../../server/broker/requests/dispatch.ts';
import type { Connection } from '../../server/connections/connection.ts';
import type { Reply } from '../../server/connections/reply-queue.ts';
import type { MetadataImage } from '../../server/metadata/image.ts';
import { NODE_LISTENER } from '../node-config.ts';
import type { TestNode } from '../test-node.ts';
import { DEFAULT_WAIT_MS } from '../until.ts';
import type { Waits } from '../waits.ts';
import { disconnect, errorsFor, reject, replyWith, withBody } from './fail-request.ts';
import { type AddedFault, checkFault, type RequestFault, requestsOf } from './fault.ts';
import { describePoint, type Point } from './point.ts';
import { ShareFetches, withholding } from './share-fetches.ts';
import { type Split, splitRequest, type Values } from './split-request.ts';

/** A request of a client, on its way to its handler. */
export interface Arrival {
  readonly request: DecodedRequest;
  readonly broker: BrokerId;
  readonly route: Route;
}

/** Gets what the faults let through to the handlers. */
export interface RequestDisturber {
  readonly plan: {
    readonly title: string;
    /** Delays a wait that would otherwise succeed. Resolves to true if the wait must check again. */
    holdWait?(): Promise<boolean>;
  };
  readonly hits: readonly { readonly point: Point }[];
  readonly recoveries: { readonly costMs: number };
  readonly hasEnded: boolean;
  intercept(arrival: Arrival): Reply | Promise<Reply>;
  end(): void;
}

/** An arrival on its way through the faults. */
interface Passage extends Arrival {
  /** The total delay from the faults so far. */
  readonly delayMs: number;
}

interface FaultyCluster {
  readonly image: MetadataImage | undefined;
  readonly brokers: readonly TestNode[];
  readonly waits: Waits;
  broker(id: BrokerId): TestNode;
  checkOpen(): void;
}

interface ActiveFault {
  readonly fault: RequestFault;
  readonly requests: readonly string[] | undefined;
  timesLeft: number;
  hits: number;
  /** The APIs of the requests that did not match, for the message of a wait. */
  readonly missed: Set<string>;
}

/** Clients need the response to ApiVersions for every other request. */
const EXEMPT = 'ApiVersions';
const NO_FETCH_SESSION = -1;
const MAX_LISTED_FAULTS = 5;
/** The number of most recent faults, and of disturbances, kept for the report. */
const MAX_REMEMBERED = 100;

export class RequestFaults {
  /** Limits how long the fetch of a client waits for records, unless it sets a minimum size. */
  maxFetchWaitMs: number | undefined;
  readonly #cluster: FaultyCluster;
  readonly #internalClientId: string;
  readonly #shareFetches = new ShareFetches();
  /** Resolves when the last delayed request of the connection proceeds. Later requests must not overtake it. */
  readonly #delayed = new Map<Connection, Promise<unknown>>();
  #faults: readonly ActiveFault[] = [];
  /** All faults added since the last reset, including those that have ended. */
  #added: readonly ActiveFault[] = [];
  #disturbers: readonly RequestDisturber[] = [];
  #cleared = new AbortController();
  readonly #topicName = (id: Uuid) => this.#cluster.image?.topics.byId.get(id)?.name;

  constructor(cluster: FaultyCluster, internalClientId: string) {
    this.#internalClientId = internalClientId;
    this.#cluster = cluster;
  }

  get disturber(): RequestDisturber | undefined {
    const last = this.#disturbers.at(-1);
    return last?.hasEnded === false ? last : undefined;
  }

  /** For how long clients have been recovering from disturbances. */
  get costMs(): number {
    return this.#disturbers.reduce((sum, { recoveries }) => sum + recoveries.costMs, 0);
  }

  async holdWait(): Promise<boolean> {
    return this.disturber?.plan.holdWait?.() ?? false;
  }

  disturbWith(disturber: RequestDisturber): void {
    this.#disturbers = [...this.#disturbers, disturber].slice(-MAX_REMEMBERED);
  }

  add(fault: RequestFault): AddedFault {
    checkFault(fault);
    if (fault.broker !== undefined) this.#cluster.broker(fault.broker);
    const timesLeft = fault.times ?? Number.POSITIVE_INFINITY;
    const active = { fault: { ...fault }, requests: requestsOf(fault), timesLeft, hits: 0, missed: new Set<string>() };
    if (timesLeft > 0) this.#faults = [...this.#faults, active];
    this.#added = [...this.#added, active].slice(-MAX_REMEMBERED);
    const waitForHits: AddedFault['waitForHits'] = (count, options) => this.#waitForHits(active, count, options);
    const remove = Object.assign(() => this.#remove(active), { waitForHits });
    return Object.defineProperty(remove, 'hits', { get: () => active.hits, enumerable: true }) as AddedFault;
  }

  /** The disturbance and the active faults, for messages. */
  list(): string[] {
    const omitted = this.#faults.length - MAX_LISTED_FAULTS;
    return [
      ...(this.disturber === undefined ? [] : [`${this.disturber.plan.title} is running`]),
      ...this.#faults
        .slice(0, MAX_LISTED_FAULTS)
        .map(({ fault, hits }) => `the fault ${JSON.stringify(fault)} is active (hits: ${hits})`),
      ...(omitted > 0 ? [`more faults are active (${omitted})`] : []),
    ];
  }

  /** What each fault and each disturbance since the last reset has done, for the report. */
  history(): { readonly title: string; readonly lines: readonly string[] }[] {
    const faults = this.#added.map((each) => {
      const state = this.#faults.includes(each) ? 'is active' : 'has ended';
      const hits = each.hits > 0 ? `(hits: ${each.hits})` : `and never hit (others that arrived: ${missedBy(each)})`;
      return `the fault ${JSON.stringify(each.fault)} ${state} ${hits}`;
    });
    return [
      ...(faults.length > 0 ? [{ title: 'Faults', lines: faults }] : []),
      ...this.#disturbers.map(({ plan, hits }) => ({
        title: `Actions of ${plan.title}`,
        lines: hits.map(({ point }) => describePoint(point)),
      })),
    ];
  }

  /** Also drops the requests that are delayed. */
  clear(): void {
    this.disturber?.end();
    this.#disturbers = [];
    this.#added = [];
    this.#faults = [];
    this.#cleared.abort();
    this.#cleared = new AbortController();
  }

  interceptorOf(id: BrokerId): RequestInterceptor {
    const isActive = () =>
      this.#faults.length > 0 ||
      this.#delayed.size > 0 ||
      this.disturber !== undefined ||
      this.maxFetchWaitMs !== undefined;
    return {
      get isActive() {
        return isActive();
      },
      intercept: (name, received, route) => {
        if ((name !== 'ShareFetch' && !isActive()) || !this.#isFromClient(received)) return undefined;
        const { brokers } = this.#cluster;
        // The configuration of a single broker can have another id.
        const broker = brokers.length === 1 ? brokers[0]!.id : id;
        const selectsParts = this.#faults.some(({ fault }) => selectsPartitions(fault));
        const request =
          name === 'ShareFetch'
            ? withBody(received, this.#shareFetches.complete(received, selectsParts))
            : this.#withShortWait(received);
        const disturbed: Route = (passed) =>
          this.disturber?.intercept({ request: passed, broker, route }) ?? route(passed);
        return this.#intercept({ request, broker, route: disturbed, delayMs: 0 }, this.#faults);
      },
    };
  }

  #withShortWait(request: DecodedRequest): DecodedRequest {
    const body = request.body as FetchRequest;
    if (this.maxFetchWaitMs === undefined || request.handler.api.name !== 'Fetch' || body.minBytes > 1) return request;
    return withBody(request, { ...body, maxWaitMs: Math.min(body.maxWaitMs, this.maxFetchWaitMs) });
  }

  #remove(active: ActiveFault): void {
    this.#faults = this.#faults.filter((each) => each !== active);
  }

  async #waitForHits(active: ActiveFault, count = 1, options: { readonly timeoutMs?: number } = {}): Promise<void> {
    checked('count', count, wholeNumber(0));
    checkOptions(checked('options', options, anObject), { timeoutMs: wholeNumber(0) });
    const problem = (): string | undefined => {
      if (active.hits >= count) return undefined;
      this.#cluster.checkOpen();
      return `the fault has hit ${active.hits} of ${count} requests (others that arrived: ${missedBy(active)})`;
    };
    const remedy = "Add the fault before the application sends the request, and check the fault's filters.";
    await this.#cluster.waits.run(`waitForHits(${count})`, problem, {
      timeoutMs: options.timeoutMs ?? DEFAULT_WAIT_MS,
      remedy,
    });
  }

  /** A node's credentials do not identify it as a node, but its listener does. */
  #isFromClient({ handler, header, connection }: DecodedRequest): boolean {
    if (header.clientId === this.#internalClientId || connection.peerRole === 'node' || handler.traits.interBroker)
      return false;
    return this.#cluster.brokers.length === 1 || ![NODE_LISTENER, 'CONTROLLER'].includes(connection.listenerName);
  }

  /**
   * The first fault that fails part of a request determines the outcome for that part. A fault that only counts or
   * delays passes it on.
   */
  #intercept(arrival: Passage, faults: readonly ActiveFault[]): Promise<Reply> {
    let { request } = arrival;
    const { name } = request.handler.api;
    for (const active of faults) {
      const { fault } = active;
      if (active.timesLeft <= 0) continue;
      const isCandidate = mayMatch(active, arrival);
      if (isCandidate && name === 'Fetch' && selectsPartitions(fault)) {
        // Only a Fetch without a session names all its partitions. A broker may evict and reject sessions at any time.
        const body = request.body as FetchRequest;
        if (body.sessionEpoch > 0) return reject(request, ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
        request = withBody(request, { ...body, sessionEpoch: NO_FETCH_SESSION });
      }
      const split = isCandidate ? splitRequest(request.body as Values, fault, this.#topicName) : {};
      if (split.selected === undefined) {
        active.missed.add(name);
        continue;
      }
      if (--active.timesLeft <= 0) this.#remove(active);
      const hit = { ...arrival, request };
      const later = faults.slice(faults.indexOf(active) + 1);
      return fault.when === 'after'
        ? this.#failAfter(hit, active, split, later)
        : this.#failBefore(hit, active, split, later);
    }
    return this.#inOrder(request, arrival.delayMs, () => arrival.route(request));
  }

  #failBefore(arrival: Passage, active: ActiveFault, split: Split, later: readonly ActiveFault[]): Promise<Reply> {
    const { request } = arrival;
    const { fault } = active;
    const delayMs = arrival.delayMs + Math.max(0, fault.delayMs ?? 0);
    active.hits++;
    if (fault.disconnect !== true && fault.error === undefined) return this.#intercept({ ...arrival, delayMs }, later);
    return this.#inOrder(request, delayMs, async () => {
      if (fault.disconnect === true || fault.error === undefined) return disconnect(request);
      const errors = errorsFor(request, split.selected!, ErrorCode[fault.error]);
      const rest = restOf(request, split);
      if (rest === undefined) return replyWith(request, errors);
      const others = { ...arrival, request: withBody(request, rest), delayMs: 0 };
      return replyWith(request, errors, await this.#intercept(others, later));
    });
  }

  async #failAfter(
    arrival: Passage,
    active: ActiveFault,
    { selected }: Split,
    later: readonly ActiveFault[],
  ): Promise<Reply> {
    const { request } = arrival;
    const { error, delayMs, disconnect: disconnects = error === undefined && delayMs === undefined } = active.fault;
    const errors = error === undefined ? undefined : errorsFor(request, selected!, ErrorCode[error]);
    const { signal } = this.#cleared;
    const reply = await this.#intercept(arrival, disconnects || errors !== undefined ? [] : later);
    active.hits++;
    if ((delayMs ?? 0) > 0) await sleep(systemClock, delayMs!, { signals: [signal] });
    if (disconnects) return disconnect(request, reply);
    return errors === undefined ? reply : replyWith(request, errors, reply);
  }

  /** Calls `proceed` after the delay, and after the earlier requests of the connection. Nothing waits for a Fetch. */
  async #inOrder(request: DecodedRequest, delayMs: number, proceed: () => Reply | Promise<Reply>): Promise<Reply> {
    const { connection } = request;
    const earlier = this.#delayed.get(connection);
    if (earlier === undefined && delayMs <= 0) return proceed();
    const { signal } = this.#cleared;
    const turn = Promise.all([earlier, delayMs > 0 && sleep(systemClock, delayMs, { signals: [signal] })]);
    if (request.handler.api.name !== 'Fetch') this.#delayed.set(connection, turn);
    await turn;
    if (this.#delayed.get(connection) === turn) this.#delayed.delete(connection);
    return signal.aborted ? 'close' : proceed();
  }
}

function missedBy({ missed }: ActiveFault): string {
  return missed.size === 0 ? 'none' : [...missed].sort().join(', ');
}

function selectsPartitions({ topic, partition }: RequestFault): boolean {
  return topic !== undefined || partition !== undefined;
}

function mayMatch({ fault, requests }: ActiveFault, { request, broker }: Arrival): boolean {
  const { name } = request.handler.api;
  return (
    (requests?.includes(name) ?? name !== EXEMPT) &&
    (fault.broker ?? broker) === broker &&
    (fault.clientId === undefined || fault.clientId === (request.header.clientId ?? ''))
  );
}

/** What the handler gets when the selected parts fail. */
function restOf({ handler, body }: DecodedRequest, { selected, rest }: Split): Values | undefined {
  if (selected === body) return undefined;
  // The epoch of a share session must advance, even if no partition is left.
  const inSession = rest ?? { ...selected, topics: [] };
  switch (handler.api.name) {
    // As in Kafka, a fetch with an error does not wait for records.
    case 'Fetch':
      return rest && { ...rest, maxWaitMs: 0 };
    case 'ShareFetch':
      return withholding({ ...inSession, maxWaitMs: 0 }, selected!);
    case 'ShareAcknowledge':
      return inSession;
    default:
      return rest;
  }
}
