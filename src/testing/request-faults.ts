/** Faults that a test adds to an embedded broker, to see how its own program reacts. */
import { systemClock } from '../common/base/clock.ts';
import { SluiceError } from '../common/base/errors.ts';
import { ErrorCode, type ErrorName } from '../common/protocol/error-codes.ts';
import type { RequestInterceptor } from '../server/broker/requests/dispatch.ts';
import { createHandlers } from '../server/broker/requests/handlers.ts';
import type { BrokerServices } from '../server/broker/services.ts';

export interface RequestFault {
  /** The names of the affected requests, such as `Produce` or `Fetch`. Default: all except ApiVersions. */
  readonly requests?: string | readonly string[];
  /** How many requests are affected. Default: all, until the fault is removed. */
  readonly times?: number;
  /** Delays the request by this time. */
  readonly delayMs?: number;
  /** Responds with this error instead of handling the request. */
  readonly error?: ErrorName;
  /** Closes the connection instead of handling the request. */
  readonly disconnect?: boolean;
}

interface ActiveFault {
  readonly fault: RequestFault;
  readonly requests: readonly string[] | undefined;
  timesLeft: number;
}

/** Clients need the response to ApiVersions for every other request. */
const EXEMPT = 'ApiVersions';

export class RequestFaults implements RequestInterceptor {
  readonly #requestNames: readonly string[];
  readonly #sleep: (ms: number) => Promise<void>;
  #faults: ActiveFault[] = [];

  constructor(requestNames: readonly string[], sleep: (ms: number) => Promise<void>) {
    this.#requestNames = requestNames;
    this.#sleep = sleep;
  }

  /** Returns a function that removes the fault. Throws INVALID_ARGUMENT. */
  add(fault: RequestFault): () => void {
    const requests = typeof fault.requests === 'string' ? [fault.requests] : fault.requests;
    for (const name of requests ?? []) {
      if (!this.#requestNames.includes(name)) {
        throw new SluiceError('INVALID_ARGUMENT', `the broker has no request ${JSON.stringify(name)}`, {
          remedy: `Use one of ${this.#requestNames.join(', ')}.`,
        });
      }
    }
    if (fault.error !== undefined && !Object.hasOwn(ErrorCode, fault.error)) {
      throw new SluiceError('INVALID_ARGUMENT', `${JSON.stringify(fault.error)} is not an error of Kafka`, {
        remedy: 'Use a name such as NOT_ENOUGH_REPLICAS.',
      });
    }
    const active = { fault, requests, timesLeft: fault.times ?? Number.POSITIVE_INFINITY };
    if (active.timesLeft > 0) this.#faults.push(active);
    return () => {
      this.#faults = this.#faults.filter((each) => each !== active);
    };
  }

  clear(): void {
    this.#faults = [];
  }

  get isActive(): boolean {
    return this.#faults.length > 0;
  }

  intercept(name: string): Promise<ErrorCode | 'close' | undefined> | undefined {
    const active = this.#faults.find(({ requests }) => requests?.includes(name) ?? name !== EXEMPT);
    if (active === undefined) return undefined;
    if (--active.timesLeft <= 0) this.#faults = this.#faults.filter((each) => each !== active);
    return this.#apply(active.fault);
  }

  async #apply({ delayMs = 0, error, disconnect = false }: RequestFault): Promise<ErrorCode | 'close' | undefined> {
    if (delayMs > 0) await this.#sleep(delayMs);
    if (disconnect) return 'close';
    return error === undefined ? undefined : ErrorCode[error];
  }
}

/** The requests that clients can send. Creating the handlers uses only the clock. */
export function requestNames(): string[] {
  return createHandlers({ clock: systemClock } as BrokerServices).map(({ api }) => api.name);
}
