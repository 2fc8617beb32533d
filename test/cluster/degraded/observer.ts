/** Sends the requests of probes to the broker that a client would ask, and records the responses and their timing. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ErrorCode, errorName } from '../../../src/common/protocol/error-codes.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../../../src/common/protocol/schema.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import { viewOf } from '../../harness/cluster/cluster-view.ts';
import type { Comparable } from '../../harness/differential/compare.ts';
import { Normaliser } from '../../harness/differential/normalise.ts';
import { valuesIn } from '../../harness/protocol/partition-io.ts';
import type { Body, RequestResult, TestConnection } from '../../harness/protocol/test-connection.ts';

/** The ids of the nodes. The only controller is a broker too. The leader is also the coordinator of everything. */
export const [CONTROLLER, LEADER, FOLLOWER] = [1, 2, 3];
/** Of every request that has a timeout. It is also the default for the writes of coordinators. */
export const TIMEOUT_MS = 5000;
/** Sessions, transactions and locks expire after this time. */
export const EXPIRY_MS = 8000;
const NEVER_MS = 12_000;
export const POLL_MS = 400;
/** How long a request is repeated. */
const PATIENCE_MS = { before: 60_000, during: 2 * EXPIRY_MS, after: 30_000 } as const;
/** Fields that depend on the clock, the addresses or the earlier states of the cluster. */
const VARYING_FIELDS = new Set(['host', 'clientHost', 'controllerId', 'producerId', 'transactionStartTimeMs']);
/** Errors of a leader that is just changing, or of markers that are just being written. */
const PASSING_ERRORS: readonly number[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.CONCURRENT_TRANSACTIONS,
];

export interface Request<Response> {
  readonly api: Api;
  readonly version: number;
  readonly body: Body;
  /** The id of a broker, or a topic whose leader gets the request. By default, a broker without a fault gets it. */
  readonly to: string | number | undefined;
  /** Only carries the type. */
  readonly response?: Response;
}

export function request<Req extends Fields, Res extends Fields>(
  api: Api<Req, Res>,
  version: number,
  body: Partial<EncodableFields<Req>>,
  to?: string | number,
): Request<DecodedFields<Res>> {
  return { api, version, body, to };
}

/** By phase and title, such as `during: produce with acks 1`. */
export type Observations = Record<string, Comparable>;

interface Outcome<Response> {
  readonly timing: 'at once' | 'at the timeout' | 'never' | 'disconnected';
  readonly response?: Response;
}

export interface ObserveOptions<Response> {
  /** Repeats the request until this is true or the time is over, and records the last response. */
  readonly until?: (response: Response) => boolean;
  /** The part of the response to record. */
  readonly select?: (response: Response) => unknown;
}

export class Observer {
  readonly observations: Observations = {};
  readonly topicIds = new Map<string, string>();
  readonly cluster: Cluster;
  /** Of all names of topics, groups and transactions. It is not recorded. */
  readonly prefix: string;
  phase: keyof typeof PATIENCE_MS = 'before';
  /** Whether requests are repeated after any error, as they always are before a state. */
  retries = true;
  readonly #idle = new Map<number, TestConnection[]>();

  constructor(cluster: Cluster, prefix: string) {
    this.cluster = cluster;
    this.prefix = prefix;
    for (const { id } of cluster.nodes) this.#idle.set(id, []);
  }

  /** Records the outcome. Returns the response if it has no error. */
  async observe<R>(title: string, sent: Request<R>, { until, select }: ObserveOptions<R> = {}): Promise<R | undefined> {
    const isFinal = (response: R) => !errorsIn(response).some((code) => this.retries || PASSING_ERRORS.includes(code));
    const { timing, response } = await this.#repeat(sent, until ?? isFinal);
    const selected = response && select ? select(response) : response;
    const normalised = new Normaliser(0, this.topicIds).normalise(readable(selected));
    const observation = JSON.stringify({ timing, response: normalised }).replaceAll(this.prefix, '');
    this.observations[`${this.phase}: ${title}`] = JSON.parse(observation);
    return errorsIn(response).length === 0 ? response : undefined;
  }

  /** Repeats a request until it succeeds, without recording it. */
  async require<R>(sent: Request<R>, until: (response: R) => boolean = () => true): Promise<R> {
    const succeeded = (response: R) => errorsIn(response).length === 0 && until(response);
    const outcome = await this.#repeat(sent, succeeded);
    if (outcome.response !== undefined && succeeded(outcome.response)) return outcome.response;
    throw new Error(`${this.cluster.system.name}, ${sent.api.name}: ${JSON.stringify(readable(outcome))}`);
  }

  async #repeat<R>(sent: Request<R>, isFinal: (response: R) => boolean): Promise<Outcome<R>> {
    const deadline = performance.now() + PATIENCE_MS[this.phase];
    for (;;) {
      const outcome = await this.send(sent);
      const isDone = outcome.response === undefined ? !this.retries : isFinal(outcome.response);
      if (isDone || performance.now() > deadline) return outcome;
      await sleep(POLL_MS);
    }
  }

  async send<R>({ api, version, body, to }: Request<R>): Promise<Outcome<R>> {
    const id = typeof to === 'string' ? await this.leaderOf(to) : (to ?? this.#healthyId);
    const idle = this.#idle.get(id)!;
    const connection = idle.pop() ?? this.cluster.broker(id).connect();
    const startedAt = performance.now();
    const result = await Promise.race([
      body['acks'] === 0
        ? connection.write(connection.encode(api, version, body)).then(() => undefined)
        : connection.send(api, version, body, NEVER_MS),
      // Connecting has no timeout.
      sleep<RequestResult>(NEVER_MS, { kind: 'timeout' }, { ref: false }),
    ]).catch((): RequestResult => ({ kind: 'closed' }));
    if (result?.kind !== 'response') {
      connection.end();
      return { timing: result?.kind === 'closed' ? 'disconnected' : 'never' };
    }
    idle.push(connection);
    const isLate = performance.now() - startedAt > 0.95 * TIMEOUT_MS;
    return { timing: isLate ? 'at the timeout' : 'at once', response: result.body as R };
  }

  /** Without a leader, a client keeps asking the one that it knows. */
  async leaderOf(topic: string): Promise<number> {
    const view = await viewOf(this.cluster.broker(this.#healthyId).connect(), topic);
    const leader = view?.partitions[0]?.leader ?? -1;
    return leader < 0 ? LEADER : leader;
  }

  get #healthyId(): number {
    return this.cluster.broker(FOLLOWER).running ? FOLLOWER : LEADER;
  }

  close(): void {
    for (const connection of [...this.#idle.values()].flat()) connection.close();
  }
}

export function errorsIn(value: unknown, field = ''): number[] {
  if (/errorCode$/i.test(field)) return value === 0 ? [] : [value as number];
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return [];
  return Object.entries(value).flatMap(([name, inner]) => errorsIn(inner, name));
}

function readable(value: unknown, field = ''): unknown {
  if (/errorCode$/i.test(field)) return errorName(value as number);
  // It is set for a duplicate, and a request without a response may have been the original or not.
  if (field === 'logAppendTimeMs') return null;
  if (VARYING_FIELDS.has(field) && value !== -1) return `<${field}>`;
  // Transaction markers begin with a zero, and contain the epoch of their coordinator.
  if (field === 'records' && Buffer.isBuffer(value))
    return valuesIn(value)
      .map((text) => (text.startsWith('\0') ? '<marker>' : text.trim()))
      .join();
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return value;
  if (Array.isArray(value)) return field === 'isrNodes' ? value.toSorted().join() : value.map((each) => readable(each));
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, readable(inner, name)]));
}
