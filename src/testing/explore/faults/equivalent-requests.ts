/** Finds the proxied requests at which a fault leaves the same state behind as at another request. */

import {
  type PointType,
  type ProxiedRequest,
  pointName,
  REQUEST_POINT_TYPES,
  requestPoint,
} from '../../faults/point.ts';
import type { FoundRequest } from '../proxy/summaries.ts';

/** Contains point names. The run limits the number of points. */
export interface Redundancies {
  /** Maps a point to an equivalent one. Once the test has passed at the latter, the former needs no run. */
  readonly coveredBy: Map<string, string>;
  /** The points at statements that only set up or check a connection. */
  readonly sessionPoints: Set<string>;
}

interface Seen {
  readonly request: ProxiedRequest;
  readonly found: FoundRequest;
  /** The number of effects before the request. */
  readonly effects: number;
}

export class EquivalentRequests {
  readonly redundancies: Redundancies = { coveredBy: new Map(), sessionPoints: new Set() };
  readonly #lastOfTransaction = new WeakMap<object, Seen & { readonly isFirstStatement: boolean }>();
  /** By proxy and summary. */
  readonly #lastWhileIdle = new Map<string, Seen>();
  #effects = 0;

  get effects(): number {
    return this.#effects;
  }

  /** Reports something that survives a crash: a Kafka write, an offset commit or a durable request. */
  onEffect(): void {
    this.#effects++;
  }

  onRequest(request: ProxiedRequest, found: FoundRequest, isIdle: boolean): void {
    const seen = { request, found, effects: this.#effects };
    if (found.kind === 'session') {
      for (const type of REQUEST_POINT_TYPES)
        this.redundancies.sessionPoints.add(pointName(requestPoint(type, request)));
      return;
    }
    if (found.transaction !== undefined) this.#inTransaction(found.transaction, seen);
    if (isIdle && !found.isDurable && (found.kind === 'read' || found.kind === 'end')) this.#whileIdle(seen);
  }

  /** The first statement stays a crash point: while it is held, no locks keep concurrent handlers from overtaking it. */
  #inTransaction(transaction: object, seen: Seen): void {
    const last = this.#lastOfTransaction.get(transaction);
    const isFirstStatement = last === undefined || last.found.kind === 'begin';
    this.#lastOfTransaction.set(transaction, { ...seen, isFirstStatement });
    if (last?.effects !== seen.effects) return;
    // BEGIN takes neither a snapshot nor a lock.
    if (isFirstStatement) this.#mark(['crash-before-request', 'zombie'], last.request, seen.request);
    else if (!last.isFirstStatement) this.#mark(['crash-before-request'], last.request, seen.request);
  }

  #whileIdle(seen: Seen): void {
    const key = `${seen.request.proxy} ${seen.request.summary}`;
    const last = this.#lastWhileIdle.get(key);
    if (last?.effects === seen.effects && last.found.content === seen.found.content) {
      this.#mark(REQUEST_POINT_TYPES, seen.request, last.request);
    } else this.#lastWhileIdle.set(key, seen);
  }

  #mark(types: readonly PointType[], request: ProxiedRequest, other: ProxiedRequest): void {
    for (const type of types) {
      this.redundancies.coveredBy.set(pointName(requestPoint(type, request)), pointName(requestPoint(type, other)));
    }
  }
}
