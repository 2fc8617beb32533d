/** Options of the connection to a cluster, with Kafka's defaults where Kafka has the same option. */

import type { Backoff } from '../../common/base/scheduling/waiting.ts';
import type { ChannelOptions } from '../../common/network/channel.ts';
import { anObject, atLeast, checkOptions, either, flag, must, oneOf, text } from './arguments.ts';
import { type Endpoint, parseBootstrapServers } from './bootstrap.ts';
import { checkBrokerIsSafe } from './cleartext.ts';
import { type ClientLogger, clientLogger } from './client-log.ts';
import { loginWith, type SaslCredentials } from './credentials.ts';

/** Options that all connections of a client share. */
export type ConnectionOptions = Pick<
  ChannelOptions,
  'clientId' | 'connectTimeoutMs' | 'requestTimeoutMs' | 'tls' | 'sasl' | 'checkPeer'
>;

export interface ClusterOptions {
  /**
   * Bootstrap servers in `host:port` form, as an array or a comma-separated string. The client discovers the rest of
   * the cluster from any one of them.
   */
  readonly bootstrapServers: string | readonly string[];
  /** The name that identifies this client in broker logs and quotas. Default `sluice`. */
  readonly clientId?: string;
  /**
   * The ID of the only cluster that this client may use. Brokers of any other cluster count as unreachable. With `'any'`,
   * the client follows its bootstrap servers to another cluster if no broker of its own is reachable. Default: the first
   * cluster that the client reaches.
   */
  readonly clusterId?: string;
  /** The timeout for opening a connection. Default 10000. */
  readonly connectTimeoutMs?: number;
  /** The timeout for receiving a response. Default 30000. */
  readonly requestTimeoutMs?: number;
  /** The overall timeout for an operation, including retries. Default 60000. */
  readonly operationTimeoutMs?: number;
  /** The maximum age of cached topic metadata before it is refreshed. Default 300000. */
  readonly metadataMaxAgeMs?: number;
  /** The initial retry backoff, which doubles with each retry. Default 100. */
  readonly retryBackoffMs?: number;
  /** The maximum retry backoff. Default 1000. */
  readonly retryBackoffMaxMs?: number;
  /**
   * How many times an operation is retried when the client cannot connect. Default: unlimited within
   * `operationTimeoutMs`.
   */
  readonly connectRetries?: number;
  /** Connect with TLS. Takes the options of `node:tls`, for example `ca`, `cert` and `key`; `{}` for the defaults. */
  readonly tls?: ChannelOptions['tls'];
  /**
   * If the brokers use SASL: `username` and `password` for the mechanisms `PLAIN`, `SCRAM-SHA-256` and `SCRAM-SHA-512`, or
   * `token` for `OAUTHBEARER`.
   */
  readonly sasl?: SaslCredentials;
  /** Whether producers and consumers send their metrics to brokers that ask for them (KIP-714). Default true. */
  readonly pushMetrics?: boolean;
  /** Whether producers and consumers create spans if the application has OpenTelemetry. Default true. */
  readonly tracing?: boolean;
  /**
   * Where the client logs, such as `console` or a pino logger. Default: warnings go to `process.emitWarning`. The first warning
   * of an outage takes 6 to 12 seconds, and longer if you raise `maxWaitMs`, `heartbeatIntervalMs` or `autoCommitIntervalMs`.
   */
  readonly logger?: ClientLogger;
}

/** Used by the KafkaJS API, whose `retry` option also controls the backoff curve. */
export interface InternalClusterOptions extends ClusterOptions {
  readonly backoffCurve?: Pick<Backoff, 'multiplier' | 'jitter'>;
}

export interface ClusterSettings extends InternalClusterOptions {
  /** Set by an application's `Client`. For the KafkaJS API, the tools and the brokers, `clusterId` defaults to `'any'`. */
  readonly keepsFirstCluster?: boolean;
  /** Refuses to send secrets in cleartext beyond loopback. Set by an application's `Client` without `tls: false`. */
  readonly protectsSecrets?: boolean;
}

export interface ResolvedOptions {
  readonly bootstrap: readonly Endpoint[];
  /** Null if the first metadata decides. */
  readonly clusterId: string | null;
  readonly mayChangeCluster: boolean;
  readonly protectsSecrets: boolean;
  readonly connection: ConnectionOptions;
  /**
   * Used for the cluster's built-in schema registry. Wrapped in a function so that logging the options leaks no
   * secrets.
   */
  readonly credentials: () => SaslCredentials | undefined;
  readonly operationTimeoutMs: number;
  readonly metadataMaxAgeMs: number;
  readonly connectRetries: number;
  readonly backoff: Backoff;
  readonly pushMetrics: boolean;
  readonly tracing: boolean;
}

/** Throws a SluiceError INVALID_OPTION or INVALID_BOOTSTRAP_SERVERS. */
export function resolveClusterOptions(
  { bootstrapServers, backoffCurve, keepsFirstCluster = false, protectsSecrets = false, ...options }: ClusterSettings,
  { needsBootstrap = true } = {},
): ResolvedOptions {
  checkOptions(
    options,
    {
      clientId: text,
      clusterId: must('a non-empty string', (value) => typeof value === 'string' && value !== ''),
      connectTimeoutMs: atLeast(1),
      requestTimeoutMs: atLeast(1),
      operationTimeoutMs: atLeast(1),
      metadataMaxAgeMs: atLeast(0),
      retryBackoffMs: atLeast(0),
      retryBackoffMaxMs: atLeast(0),
      connectRetries: atLeast(0),
      sasl: anObject,
      pushMetrics: flag,
      tracing: flag,
      logger: clientLogger,
      tls: either('an object with node:tls options', anObject, oneOf(true)),
    },
    ['brokers'],
  );
  const bootstrap = needsBootstrap ? parseBootstrapServers(bootstrapServers) : [];
  const tls = tlsOf({ bootstrapServers, tls: options.tls });
  return {
    bootstrap,
    clusterId: options.clusterId === 'any' ? null : (options.clusterId ?? null),
    mayChangeCluster: options.clusterId === undefined ? !keepsFirstCluster : options.clusterId === 'any',
    protectsSecrets,
    connection: {
      clientId: options.clientId ?? 'sluice',
      connectTimeoutMs: options.connectTimeoutMs ?? 10_000,
      requestTimeoutMs: options.requestTimeoutMs ?? 30_000,
      tls,
      ...(protectsSecrets && !tls && { checkPeer: checkBrokerIsSafe }),
      ...(options.sasl === undefined ? {} : { sasl: loginWith(options.sasl, { protectsSecrets }) }),
    },
    credentials: () => options.sasl,
    operationTimeoutMs: options.operationTimeoutMs ?? 60_000,
    metadataMaxAgeMs: options.metadataMaxAgeMs ?? 300_000,
    connectRetries: options.connectRetries ?? Number.POSITIVE_INFINITY,
    pushMetrics: options.pushMetrics ?? true,
    tracing: options.tracing ?? true,
    backoff: { firstMs: options.retryBackoffMs ?? 100, maxMs: options.retryBackoffMaxMs ?? 1000, ...backoffCurve },
  };
}

/** Heroku's `kafka+ssl` scheme enables TLS. Other schemes are listener names, which imply nothing about TLS. */
export function tlsOf({
  bootstrapServers,
  tls,
}: Pick<ClusterOptions, 'bootstrapServers' | 'tls'>): ClusterOptions['tls'] {
  return tls ?? (/kafka\+ssl:\/\//i.test(String(bootstrapServers)) ? {} : undefined);
}
