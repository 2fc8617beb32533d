/**
 * The entry point: a program has one client per cluster. Producers, consumers and admin share its connections and metadata.
 * A connection is opened when it is first needed.
 */

import { anObject, atLeast, checked, fields, optional, text } from '../base/arguments.ts';
import { buffer, type Content, type Deserializer, type Serializer, unchanged } from '../base/serializers.ts';
import { type Closable, lazyClosable, Shutdown } from '../base/shutdown.ts';
import { rejectUnknownOptions } from '../base/unknown-options.ts';
import { Cluster } from '../cluster/cluster.ts';
import { dependenciesFor } from '../cluster/dependencies.ts';
import type { ConsumerOptions } from '../consumer/consumer-options.ts';
import type { ProducerOptions } from '../producer/options.ts';
import type { NamedQueue, Queue, QueueOptions } from '../queue/queue.ts';
import type { ShareConsumer, ShareConsumerOptions } from '../share/share-consumer.ts';
import { type ClientConsumerOptions, Consumer, closableConsumer } from '../typed/consumer.ts';
import { type ClientProducerOptions, closableProducer, Producer } from '../typed/producer.ts';
import type { Admin } from './admin/admin.ts';
import { ClientAdmin } from './admin/client-admin.ts';
import { type ClientOptions, clusterSettingsOf } from './client-options.ts';
import { connectionWarning } from './connection-warning.ts';
import { QueueHandles } from './queue-handles.ts';
import { type ConnectOptions, checkStartup } from './startup-check.ts';

export type { ClientOptions };

export interface ClientCloseOptions {
  /**
   * The shutdown timeout. The final second (or final 10%, if shorter) is reserved for cleanup, and handlers can use the
   * rest. Default: unlimited for jobs, 30 seconds for `run` handlers and transactions, and 5 seconds for a loop's
   * current record.
   */
  readonly timeoutMs?: number;
}

const closeOptions = optional(fields<ClientCloseOptions>({}, { timeoutMs: atLeast(0) }));

/** Consumer options without deserializers. */
interface PlainConsumerOptions extends ConsumerOptions {
  /** Topics to subscribe to. `subscribe` accepts a pattern, too. */
  readonly topics?: readonly string[];
}

type NoKey = { readonly key?: undefined };
type NoValue = { readonly value?: undefined };

/** For Sluice's own clients, whose outages are not the application's concern. */
export let withoutOutageLog: (client: Client) => Client;

/** A Kafka client. An application needs one client per cluster. The client connects on first use. */
export class Client implements AsyncDisposable {
  readonly #cluster: Cluster;
  /** Producers, consumers and queues that are not closed yet. */
  readonly #open = new Map<object, Closable>();
  readonly #shutdown: Shutdown;
  readonly #queues: QueueHandles;

  static {
    withoutOutageLog = (client) => {
      client.#cluster.logOutages(false);
      return client;
    };
  }

  /**
   * Creates a client without connecting. Throws a SluiceError with code INVALID_BOOTSTRAP_SERVERS or INVALID_OPTION.
   */
  constructor(options: ClientOptions) {
    this.#cluster = new Cluster(clusterSettingsOf(options), dependenciesFor(options));
    const hasConnected = (): boolean => this.#cluster.brokers.length > 0;
    this.#cluster.onRetry = connectionWarning(this.#cluster.dependencies.clock, hasConnected, this.#cluster.log.warn);
    this.#cluster.logOutages(true);
    this.#queues = new QueueHandles(this.#cluster, {
      onOpened: (queue) => this.#open.set(queue, lazyClosable(queue.catch(() => undefined))),
      onClosed: (queue) => this.#open.delete(queue),
    });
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
  producer<K, V>(options: ClientProducerOptions<K, V>): Producer<K, V>;
  producer<V>(options: ProducerOptions & NoKey & { readonly value: Serializer<V> }): Producer<Content, V>;
  producer<K>(options: ProducerOptions & NoValue & { readonly key: Serializer<K> }): Producer<K, Content>;
  producer(options?: ProducerOptions & NoKey & NoValue): Producer<Content, Content>;
  producer<K, V>(options: Partial<ClientProducerOptions<K, V>> = {}): Producer<K, V> {
    checked('options', options, anObject);
    const serializers = {
      // If a serializer is missing, the signatures above say that its type is `Content`.
      key: options.key ?? (unchanged as Serializer<unknown> as Serializer<K>),
      value: options.value ?? (unchanged as Serializer<unknown> as Serializer<V>),
    };
    const producer: Producer<K, V> = new Producer(this.#cluster, { ...options, ...serializers }, () =>
      this.#open.delete(producer),
    );
    this.#open.set(producer, closableProducer(producer));
    return producer;
  }

  /**
   * Creates a consumer. Keys and values are `Buffer`s unless you set a deserializer. Throws a SluiceError with code
   * INVALID_OPTION if an option is invalid.
   */
  consumer<K, V>(options: ClientConsumerOptions<K, V>): Consumer<K, V>;
  consumer<V>(options: PlainConsumerOptions & NoKey & { readonly value: Deserializer<V> }): Consumer<Buffer, V>;
  consumer<K>(options: PlainConsumerOptions & NoValue & { readonly key: Deserializer<K> }): Consumer<K, Buffer>;
  consumer(options?: PlainConsumerOptions & NoKey & NoValue): Consumer<Buffer, Buffer>;
  consumer<K, V>(options: Partial<ClientConsumerOptions<K, V>> = {}): Consumer<K, V> {
    checked('options', options, anObject);
    const deserializers = {
      // If a deserializer is missing, the signatures above say that its type is `Buffer`.
      key: options.key ?? (buffer as Deserializer<unknown> as Deserializer<K>),
      value: options.value ?? (buffer as Deserializer<unknown> as Deserializer<V>),
    };
    const consumer: Consumer<K, V> = new Consumer(
      this.#cluster,
      { ...options, ...deserializers },
      () => this.#open.delete(consumer),
      // The program may close the consumer itself as soon as the client has ended its loop.
      () => (this.#shutdown.hasBegun ? this.#shutdown.flush() : undefined),
    );
    this.#open.set(consumer, closableConsumer(consumer));
    return consumer;
  }

  /**
   * Returns a job queue backed by the named topic. The implementation is loaded lazily, so invalid options are reported
   * by the first method call. You only need to close a queue that has workers. When using a schema, call `withResult`
   * instead of passing type arguments.
   */
  queue<V = unknown, R = unknown, Input = V>(name: string, options?: QueueOptions<V, Input>): Queue<V, R, Input>;
  queue<V, R>(name: string, options: QueueOptions<V> = {}): Queue<V, R> {
    checked('name', name, text);
    checked('options', options, anObject);
    return this.#queues.create(name, options);
  }

  /** Like `queue`, but with a separate value type for each job name. */
  namedQueue<Jobs extends object, R = unknown>(
    name: string,
    options: QueueOptions<Jobs[keyof Jobs]> = {},
  ): NamedQueue<Jobs, R> {
    return this.queue<Jobs[keyof Jobs], R>(name, options) as NamedQueue<Jobs, R>;
  }

  /** Creates a share group consumer with explicit acknowledgment. Like a queue, it is loaded lazily. */
  shareConsumer<K = Buffer, V = Buffer>(options: ShareConsumerOptions<K, V>): ShareConsumer<K, V> {
    checked('options', options, anObject);
    const loading = import('../share/share-consumer.ts').then(
      ({ SharingConsumer }) => new SharingConsumer(this.#cluster, options),
    );
    const loaded = loading.catch(() => undefined);
    const consumer: ShareConsumer<K, V> = {
      receive: (settings) => loading.then((inner) => inner.receive(settings)),
      withSpan: async <T>(run: () => T): Promise<Awaited<T>> => await (await loading).withSpan(run),
      close: async () => {
        await (await loaded)?.close();
        this.#open.delete(consumer);
      },
      async *[Symbol.asyncIterator]() {
        yield* await loading;
      },
      [Symbol.asyncDispose]: () => consumer.close(),
    };
    this.#open.set(consumer, lazyClosable(loaded));
    return consumer;
  }

  /** Returns the admin client, which manages topics, groups, users and the cluster. You do not need to close it. */
  admin(): Admin {
    return new ClientAdmin(this.#cluster);
  }

  /**
   * Shuts down gracefully. The client stops accepting records and jobs, but remains usable while handlers and
   * transactions finish. It then flushes, commits offsets, leaves all groups and disconnects.
   *
   * If `timeoutMs` expires, the client disconnects regardless: unacknowledged records fail with DELIVERY_TIMED_OUT, and
   * no further offsets are committed. A handler may call `close`, but must not await it. A second call waits for the
   * first, and can shorten its timeout.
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
