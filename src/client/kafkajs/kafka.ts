/** The `Kafka` class of kafkajs. Each producer, consumer and admin has its own connections, as in kafkajs. */

import { systemClock } from '../../base/clock.ts';
import { connect } from '../../network/channel.ts';
import type { SaslLogin } from '../../network/sasl-login.ts';
import { anObject } from '../arguments.ts';
import type { Cluster } from '../cluster.ts';
import type { SaslCredentials } from '../credentials.ts';
import { type ClientDependencies, systemDependencies } from '../dependencies.ts';
import { KafkaJSAdmin } from './kafkajs-admin.ts';
import type { AdminConfig } from './kafkajs-admin-types.ts';
import { valid } from './kafkajs-arguments.ts';
import type { Admin, Consumer, Kafka as KafkaInstance, Producer } from './kafkajs-client-types.ts';
import { KafkaJSCluster } from './kafkajs-cluster.ts';
import { findRegisteredCodec } from './kafkajs-codecs.ts';
import { KafkaJSConsumer } from './kafkajs-consumer.ts';
import { KafkaJSNotImplemented, KafkaJSSASLAuthenticationError } from './kafkajs-errors.ts';
import { createLogger, type Logger, logLevel } from './kafkajs-logger.ts';
import { type NetworkEvents, observingRequests } from './kafkajs-network-events.ts';
import { KafkaJSProducer } from './kafkajs-producer.ts';
import { ownLoginOf } from './kafkajs-sasl.ts';
import { transportOf } from './kafkajs-sockets.ts';
import {
  type ConsumerConfig,
  DEFAULT_RETRY,
  type KafkaConfig,
  type OauthbearerProviderResponse,
  type ProducerConfig,
  type RetryOptions,
} from './kafkajs-types.ts';
import { LazyCluster } from './lazy-cluster.ts';
import { toKafkaJSError, withConnectionErrors } from './to-kafkajs-error.ts';

const CONNECT_TIMEOUT_MS = 1000;
const REQUEST_TIMEOUT_MS = 30_000;
/** The longest delay of a timer of Node. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

interface ClusterSettings {
  readonly retry?: RetryOptions;
  readonly metadataMaxAge?: number;
  readonly maxInFlightRequests?: number | null;
  /** Whether `retry.retries` limits how often an operation retries a failed connection. */
  readonly limitsConnectRetries: boolean;
}

/** Programs see the interface only, so that their tests can replace it with an object. */
export type Kafka = KafkaInstance;

export const Kafka: new (config: KafkaConfig) => Kafka = class Kafka implements KafkaInstance {
  readonly #config: KafkaConfig;
  readonly #logger: Logger;
  readonly #sasl: SaslCredentials | undefined;
  /** Instead of `#sasl`, for mechanisms that `Client` does not have. */
  readonly #ownLogin: SaslLogin | undefined;

  constructor(config: KafkaConfig) {
    const { sasl, logLevel: level = logLevel.INFO, logCreator: create } = valid(config, anObject);
    this.#config = config;
    this.#logger = createLogger({ level, create, clock: systemClock });
    this.#ownLogin = ownLoginOf(sasl, this.#logger);
    this.#sasl = this.#ownLogin === undefined ? credentialsOf(sasl) : undefined;
  }

  producer(config: ProducerConfig = {}): Producer {
    const retry = { ...this.#config.retry, ...valid(config, anObject).retry };
    const cluster = this.#lazyCluster({ ...config, retry, limitsConnectRetries: true });
    return cluster.tellClusterId(withBoundMethods(new KafkaJSProducer(cluster, { ...config, retry }, this.#logger)));
  }

  consumer(config: ConsumerConfig = {} as ConsumerConfig): Consumer {
    const cluster = this.#lazyCluster({ ...valid(config, anObject), limitsConnectRetries: false });
    return cluster.tellClusterId(
      withBoundMethods(new KafkaJSConsumer(cluster, config, this.#logger)),
    ) as unknown as Consumer;
  }

  admin(config: AdminConfig = {}): Admin {
    const cluster = this.#lazyCluster({ ...valid(config, anObject), limitsConnectRetries: true });
    return withBoundMethods(new KafkaJSAdmin(cluster, this.#logger));
  }

  logger(): Logger {
    return this.#logger;
  }

  #lazyCluster(settings: ClusterSettings): LazyCluster {
    const retry = { ...this.#config.retry, ...settings.retry };
    const { brokers } = this.#config;
    return new LazyCluster({
      brokers,
      retry,
      make: (found, events) => this.#cluster(found, { ...settings, retry }, events),
    });
  }

  #cluster(brokers: readonly string[], settings: ClusterSettings, events: NetworkEvents): Cluster {
    const { clientId = 'kafkajs', ssl, connectionTimeout: connectTimeoutMs = CONNECT_TIMEOUT_MS } = this.#config;
    const { requestTimeout = REQUEST_TIMEOUT_MS, enforceRequestTimeout = true } = this.#config;
    const requestTimeoutMs = enforceRequestTimeout ? requestTimeout : MAX_TIMEOUT_MS;
    const { retries, initialRetryTime, maxRetryTime } = { ...DEFAULT_RETRY, ...settings.retry };
    const attemptMs = connectTimeoutMs + requestTimeoutMs + maxRetryTime;
    try {
      return new KafkaJSCluster(
        {
          bootstrapServers: brokers,
          clientId,
          connectTimeoutMs,
          requestTimeoutMs,
          operationTimeoutMs: Math.min(MAX_TIMEOUT_MS, (retries + 1) * attemptMs),
          connectRetries: settings.limitsConnectRetries ? retries : undefined,
          metadataMaxAgeMs: settings.metadataMaxAge,
          retryBackoffMs: initialRetryTime,
          retryBackoffMaxMs: maxRetryTime,
          tls: ssl === true ? {} : ssl || undefined,
          ...(this.#sasl === undefined ? {} : { sasl: this.#sasl }),
        },
        { ...systemDependencies, findCodec: findRegisteredCodec, connect: this.#connector(settings, events) },
        retries,
      );
    } catch (error) {
      throw toKafkaJSError(error);
    }
  }

  #connector({ maxInFlightRequests }: ClusterSettings, events: NetworkEvents): ClientDependencies['connect'] {
    const { socketFactory } = this.#config;
    const transport = socketFactory === undefined ? undefined : transportOf(socketFactory);
    const login = this.#ownLogin === undefined ? {} : { sasl: this.#ownLogin };
    const open: ClientDependencies['connect'] = (options) =>
      withConnectionErrors(options, connect({ ...options, ...login }, { clock: systemClock, transport }));
    const maxInFlight = maxInFlightRequests ?? Number.POSITIVE_INFINITY;
    return observingRequests(open, { clock: systemClock, maxInFlight, events });
  }
};

const PASSWORD_MECHANISMS = new Set(['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512']);

/** As in kafkajs, the names of mechanisms are in lower case. */
function credentialsOf(sasl: KafkaConfig['sasl']): SaslCredentials | undefined {
  // Programs in plain JavaScript may pass null.
  if (sasl === undefined || sasl === null) return undefined;
  const { mechanism, username = '', password = '', oauthBearerProvider: provider } = sasl as AnyCredentials;
  const name = String(mechanism).toUpperCase();
  if (PASSWORD_MECHANISMS.has(name)) return { mechanism: name, username, password };
  if (name !== 'OAUTHBEARER') throw new KafkaJSNotImplemented(`SASL mechanism ${mechanism} is not supported`);
  if (typeof provider !== 'function') throw new KafkaJSSASLAuthenticationError('Missing OAuth bearer token provider');
  return { mechanism: name, token: () => provider() };
}

interface AnyCredentials {
  readonly mechanism?: string;
  readonly username?: string;
  readonly password?: string;
  readonly oauthBearerProvider?: () => Promise<OauthbearerProviderResponse>;
}

/** Programs may call the methods without their object, such as `const { send } = producer`. */
function withBoundMethods<T extends object>(client: T): T {
  const methods = Object.getOwnPropertyDescriptors(Object.getPrototypeOf(client));
  for (const [name, { value }] of Object.entries(methods)) {
    if (name !== 'constructor' && typeof value === 'function') Object.assign(client, { [name]: value.bind(client) });
  }
  return client;
}
