/** Sends requests to the leader of `_schemas`, which may be this broker. */
import { SluiceError } from '../../../common/base/errors.ts';
import { onAbort } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId, LeaderEpoch } from '../../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import {
  type SluiceReadSchemasRequest,
  type SluiceReadSchemasResponse,
  sluiceReadSchemas,
} from '../../../common/protocol/apis/sluice-read-schemas.ts';
import {
  type SluiceWriteSchemasRequest,
  type SluiceWriteSchemasResponse,
  sluiceWriteSchemas,
} from '../../../common/protocol/apis/sluice-write-schemas.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Nodes } from '../../connections/nodes/node-client.ts';
import type { CoordinatorContext } from '../../coordinator/runtime/coordinator.ts';
import { NO_LEADER } from '../../metadata/image.ts';
import type { Cancellation } from '../../replication/reads/fetch-partitions.ts';
import { leaderError, outcomeUnknown, unavailable } from './schemas-topic.ts';

/** A period during which the topic and its leader do not change. */
export interface Term {
  /** ZERO_UUID if the topic does not exist. */
  readonly topicId: Uuid;
  readonly leader: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
  /** Aborted when the term ends or this broker stops. */
  readonly ended: AbortSignal;
}

export interface LeaderContext extends CoordinatorContext {
  readonly brokers: Pick<Nodes<BrokerId>, 'request'>;
  /**
   * `pass` resolves to false while this broker is starting or isolated from the cluster, when its metadata may be
   * stale.
   */
  readonly servingGate: { pass(): Promise<boolean>; readonly reason: string | undefined };
}

interface LocalLeader {
  readLog(request: SluiceReadSchemasRequest, cancellation: Cancellation): Promise<SluiceReadSchemasResponse>;
  run(request: SluiceWriteSchemasRequest): Promise<SluiceWriteSchemasResponse>;
}

/** The allowance for the network round trip, on top of the time that the leader may take. */
const MARGIN_MS = 3000;
/** A live leader that has been replaced responds within this time, and knows whether it appended the command. */
const HANDOVER_MS = 1000;
/** These `Nodes.request` errors guarantee that the leader did not receive the request. */
const NOT_SENT = ['BROKER_UNREACHABLE', 'BROKER_NOT_AVAILABLE'];

export class SchemasLeader {
  readonly #closing = new AbortController();
  readonly closed: AbortSignal = this.#closing.signal;
  readonly #context: LeaderContext;
  readonly #local: LocalLeader;
  #term: Term | undefined;
  #endTerm: AbortController | undefined;

  constructor(context: LeaderContext, local: LocalLeader) {
    this.#context = context;
    this.#local = local;
  }

  get isClosed(): boolean {
    return this.closed.aborted;
  }

  /** Returns the current term according to the metadata, and ends the previous term if it is over. */
  term(): Term {
    const topic = this.#context.image().topics.byName.get(this.#context.topic);
    const { leader = NO_LEADER, leaderEpoch = -1 } = topic?.partitions[0] ?? {};
    const topicId = topic?.id ?? ZERO_UUID;
    const known = this.#term;
    if (known?.topicId === topicId && known.leader === leader && known.leaderEpoch === leaderEpoch) return known;
    const previous = this.#endTerm;
    this.#endTerm = new AbortController();
    this.#term = { topicId, leader, leaderEpoch, ended: this.#endTerm.signal };
    previous?.abort();
    if (this.isClosed) this.#endTerm.abort();
    return this.#term;
  }

  /** Rejects with a SluiceError if there is no response. */
  async read(term: Term, request: SluiceReadSchemasRequest): Promise<SluiceReadSchemasResponse> {
    this.#check(term);
    if (term.leader === this.#context.brokerId) return this.#local.readLog(request, cancellationOf(term));
    const { maxWaitMs } = request;
    const options = {
      connectionClass: maxWaitMs > 0 ? 'schemaNews' : 'schemaReads',
      timeoutMs: maxWaitMs + MARGIN_MS,
    } as const;
    try {
      return await this.#within(
        term,
        0,
        this.#context.brokers.request(term.leader, sluiceReadSchemas, request, options),
      );
    } catch (error) {
      throw requestError(term, error, { mayHaveEffect: false });
    }
  }

  /** Rejects with a SluiceError unless the command has run. */
  async write(term: Term, request: SluiceWriteSchemasRequest): Promise<string> {
    this.#check(term);
    const { errorCode, errorMessage, result } =
      term.leader === this.#context.brokerId ? await this.#local.run(request) : await this.#forward(term, request);
    if (errorCode !== ErrorCode.NONE) throw leaderError(term.leader, errorCode, errorMessage);
    return result.toString();
  }

  close(): void {
    this.#closing.abort();
    this.#endTerm?.abort();
  }

  async #forward(term: Term, request: SluiceWriteSchemasRequest): Promise<SluiceWriteSchemasResponse> {
    const options = { connectionClass: 'schemaWrites', timeoutMs: request.timeoutMs + MARGIN_MS } as const;
    try {
      const response = this.#context.brokers.request(term.leader, sluiceWriteSchemas, request, options);
      return await this.#within(term, HANDOVER_MS, response);
    } catch (error) {
      throw requestError(term, error, { mayHaveEffect: true });
    }
  }

  #check({ leader, ended }: Term): void {
    if (this.isClosed) throw unavailable('this broker is stopping');
    if (leader === NO_LEADER || ended.aborted) throw unavailable('the topic _schemas has no leader');
  }

  /** Stops waiting for a hung leader once another one is elected. */
  #within<T>({ ended }: Term, graceMs: number, response: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const giveUp = (): void => reject(new SluiceError('NOT_LEADER_OR_FOLLOWER', 'it is no longer the leader'));
      const detach = onAbort(ended, () => {
        if (graceMs === 0 || this.isClosed) giveUp();
        else this.#context.clock.after(graceMs, giveUp, { keepsProcessAlive: false });
      });
      response.finally(detach).then(resolve, reject);
    });
  }
}

function requestError(
  { leader }: Term,
  error: unknown,
  { mayHaveEffect }: { readonly mayHaveEffect: boolean },
): unknown {
  if (!(error instanceof SluiceError)) return error;
  if (error.code === 'UNSUPPORTED_VERSION') return leaderError(leader, ErrorCode.UNSUPPORTED_VERSION);
  const reason = `broker ${leader}, the leader of _schemas, did not respond (${error.message})`;
  return mayHaveEffect && !NOT_SENT.includes(error.code) ? outcomeUnknown(reason) : unavailable(reason);
}

export function cancellationOf({ ended }: Term): Cancellation {
  return {
    cancelled: false,
    get stopping() {
      return ended.aborted;
    },
    onCancel: (callback) => onAbort(ended, callback),
  };
}
