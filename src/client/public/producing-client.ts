/** A client that has only producers. It has the same options and behaviour as `Client`. */

import { anObject, atLeast, checked, fields, optional } from '../base/arguments.ts';
import { unchanged } from '../base/serializers.ts';
import { type Closable, Shutdown } from '../base/shutdown.ts';
import { rejectUnknownOptions } from '../base/unknown-options.ts';
import { Cluster } from '../cluster/cluster.ts';
import { type ClientProducerOptions, closableProducer, Producer } from '../typed/producer.ts';
import type { Client, ClientCloseOptions, ClientOptions } from './client.ts';
import { clusterSettingsOf } from './client-options.ts';
import { connectionWarning } from './connection-warning.ts';
import { type ConnectOptions, checkStartup } from './startup-check.ts';

const closeOptions = optional(fields<ClientCloseOptions>({}, { timeoutMs: atLeast(0) }));

export class ProducingClient implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #open = new Map<object, Closable>();
  readonly #shutdown: Shutdown;

  /**
   * Creates a client without connecting. Throws a SluiceError with code INVALID_BOOTSTRAP_SERVERS or INVALID_OPTION.
   */
  constructor(options: ClientOptions) {
    this.#cluster = new Cluster(clusterSettingsOf(options));
    const hasConnected = (): boolean => this.#cluster.brokers.length > 0;
    this.#cluster.onRetry = connectionWarning(this.#cluster.dependencies.clock, hasConnected, this.#cluster.log.warn);
    this.#cluster.logOutages(true);
    this.#shutdown = new Shutdown(this.#cluster.dependencies.clock, {
      log: this.#cluster.log,
      parts: () => this.#open.values(),
      disconnect: (leftMs) => this.#cluster.close(leftMs),
    });
  }

  /**
   * Connects now instead of on first use, so that a misconfigured service fails at startup. Rejects as soon as the credentials
   * or a certificate are rejected, and after `timeoutMs` if no broker is reachable. The client remains usable after a failure.
   */
  connect(options?: ConnectOptions): Promise<void> {
    return checkStartup(this.#cluster, options);
  }

  /**
   * Creates a producer. Keys and values are strings or bytes unless you set a serializer. Throws a SluiceError with
   * code INVALID_OPTION if an option is invalid.
   */
  readonly producer = ((options: Partial<ClientProducerOptions<never, never>> = {}) => {
    checked('options', options, anObject);
    const complete = { ...options, key: options.key ?? unchanged, value: options.value ?? unchanged };
    const producer = new Producer<never, never>(this.#cluster, complete, () => void this.#open.delete(producer));
    this.#open.set(producer, closableProducer(producer));
    return producer;
  }) as Client['producer'];

  /**
   * Flushes and closes all producers, then disconnects. Records still unacknowledged after `timeoutMs` fail with
   * DELIVERY_TIMED_OUT.
   */
  async close(options?: ClientCloseOptions): Promise<void> {
    await this.#shutdown.close(checked('options', options, closeOptions)?.timeoutMs ?? undefined);
    rejectUnknownOptions(options, closeOptions);
  }

  /** Calls `close` at the end of `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
