/**
 * The entry point: a program has one client per cluster. Producers, consumers and admin share its connections and metadata.
 * A connection is opened when it is first needed.
 */
import { withTimeout } from '../../base/waiting.ts';
import { Admin } from '../admin/admin.ts';
import { anObject, atLeast, checked, fields, optional } from '../arguments.ts';
import { Cluster } from '../cluster.ts';
import { PROCESSING_TIMEOUT_MS } from '../consumer/consumer.ts';
import type { ConsumerOptions } from '../consumer/consumer-options.ts';
import type { ClusterOptions } from '../options.ts';
import type { ProducerOptions } from '../producer/options.ts';
import { ClientConsumer, type ClientConsumerOptions } from './client-consumer.ts';
import { ClientProducer, type ClientProducerOptions } from './client-producer.ts';
import { buffer, type Content, type Deserializer, type Serializer, unchanged } from './serializers.ts';

export interface ClientOptions extends Omit<ClusterOptions, 'bootstrapServers'> {
  /** `host:port`; several separated by commas, or as a list. The client finds the other brokers through any of them. */
  readonly brokers: string | readonly string[];
}

export interface ClientCloseOptions {
  /** How long closing may take. Default: no limit of its own. */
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

export class Client implements AsyncDisposable {
  readonly #cluster: Cluster;
  /** Producers and consumers that are not closed yet, with the function that closes them. */
  readonly #open = new Map<object, (timeoutMs: number) => Promise<void>>();

  /** Does not connect yet. Throws a SluiceError INVALID_BOOTSTRAP_SERVERS or INVALID_OPTION. */
  constructor(options: ClientOptions) {
    const { brokers, ...clusterOptions } = checked('options', options, anObject);
    this.#cluster = new Cluster({ ...clusterOptions, bootstrapServers: brokers });
  }

  /** Without a serializer, keys or values are strings and bytes. Throws a SluiceError INVALID_OPTION. */
  producer<K, V>(options: ClientProducerOptions<K, V>): ClientProducer<K, V>;
  producer<V>(options: ProducerOptions & NoKey & { readonly value: Serializer<V> }): ClientProducer<Content, V>;
  producer<K>(options: ProducerOptions & NoValue & { readonly key: Serializer<K> }): ClientProducer<K, Content>;
  producer(options?: ProducerOptions & NoKey & NoValue): ClientProducer<Content, Content>;
  producer<K, V>(options: Partial<ClientProducerOptions<K, V>> = {}): ClientProducer<K, V> {
    checked('options', options, anObject);
    const serializers = {
      // If a serializer is missing, the signatures above say that its type is `Content`.
      key: options.key ?? (unchanged as Serializer<unknown> as Serializer<K>),
      value: options.value ?? (unchanged as Serializer<unknown> as Serializer<V>),
    };
    const producer: ClientProducer<K, V> = new ClientProducer(this.#cluster, { ...options, ...serializers }, () =>
      this.#open.delete(producer),
    );
    this.#open.set(producer, (timeoutMs) => producer.close({ timeoutMs }));
    return producer;
  }

  /** Without a deserializer, keys or values are `Buffer`s. Throws a SluiceError INVALID_OPTION. */
  consumer<K, V>(options: ClientConsumerOptions<K, V>): ClientConsumer<K, V>;
  consumer<V>(options: PlainConsumerOptions & NoKey & { readonly value: Deserializer<V> }): ClientConsumer<Buffer, V>;
  consumer<K>(options: PlainConsumerOptions & NoValue & { readonly key: Deserializer<K> }): ClientConsumer<K, Buffer>;
  consumer(options?: PlainConsumerOptions & NoKey & NoValue): ClientConsumer<Buffer, Buffer>;
  consumer<K, V>(options: Partial<ClientConsumerOptions<K, V>> = {}): ClientConsumer<K, V> {
    checked('options', options, anObject);
    const deserializers = {
      // If a deserializer is missing, the signatures above say that its type is `Buffer`.
      key: options.key ?? (buffer as Deserializer<unknown> as Deserializer<K>),
      value: options.value ?? (buffer as Deserializer<unknown> as Deserializer<V>),
    };
    const consumer: ClientConsumer<K, V> = new ClientConsumer(this.#cluster, { ...options, ...deserializers }, () =>
      this.#open.delete(consumer),
    );
    // Half of the time is left to commit and to leave the group.
    this.#open.set(consumer, (timeoutMs) =>
      consumer.close({ timeoutMs: Math.floor(Math.min(PROCESSING_TIMEOUT_MS, timeoutMs / 2)) }),
    );
    return consumer;
  }

  admin(): Admin {
    return new Admin(this.#cluster);
  }

  /**
   * Closes all producers, which send their buffers first, all consumers, which commit first, and all connections. After
   * `timeoutMs` it closes the connections in any case: records that are not acknowledged fail with DELIVERY_TIMED_OUT,
   * and consumers may not have committed the last records.
   */
  async close(options?: ClientCloseOptions): Promise<void> {
    const timeoutMs = checked('options', options, closeOptions)?.timeoutMs ?? Infinity;
    const { clock } = this.#cluster.dependencies;
    const startedMs = clock.monotonicMs();
    const failures: unknown[] = [];
    const closing = [...this.#open.values()].map((close) =>
      close(timeoutMs).catch((error: unknown) => failures.push(error)),
    );
    await withTimeout(clock, timeoutMs, Promise.all(closing));
    await this.#cluster.close(Math.max(0, startedMs + timeoutMs - clock.monotonicMs()));
    if (failures.length > 0) throw failures[0];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
