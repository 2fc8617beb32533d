/** KafkaJS instrumentation events. Errors thrown by listeners are logged. */

import type { Clock } from '../../common/base/clock.ts';
import { sanitizeError } from '../base/sanitize-error.ts';
import type { Logger } from './kafkajs-logger.ts';
import { asError } from './loose-values.ts';

export interface InstrumentationEvent<T> {
  /** A number at runtime, although KafkaJS declares it as a string. */
  readonly id: string;
  readonly type: string;
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
  readonly payload: T;
}

type Listener<T> = (event: InstrumentationEvent<T>) => unknown;

let lastId = 0;

/** `Payloads` maps the names of events to their payloads. */
export class Instrumentation<Payloads extends Record<string, unknown>> {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #listeners = new Map<string, Set<Listener<never>>>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Without listeners, callers need not build the payloads of frequent events. */
  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  /** Returns a function that removes the listener. */
  on<Name extends keyof Payloads & string>(name: Name, listener: Listener<Payloads[Name]>): () => void {
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners);
    // A function that is added twice is called twice.
    const added: typeof listener = (event) => listener(event);
    listeners.add(added);
    return () => void listeners.delete(added);
  }

  emit<Name extends keyof Payloads & string>(name: Name, payload: Payloads[Name]): void {
    const listeners = this.#listeners.get(name) as Set<Listener<Payloads[Name]>> | undefined;
    if (listeners === undefined || listeners.size === 0) return;
    const event = { id: lastId++ as unknown as string, type: name, timestamp: this.#clock.wallMs(), payload };
    for (const listener of [...listeners]) void this.#call(listener, event);
  }

  async #call<T>(listener: Listener<T>, event: InstrumentationEvent<T>): Promise<void> {
    try {
      await listener(event);
    } catch (error) {
      const { message, stack } = asError(sanitizeError(error));
      this.#logger.error(`Failed to execute listener: ${message}`, { eventName: event.type, stack });
    }
  }
}
