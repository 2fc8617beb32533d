/**
 * Sets up a plain (non-queue) topic and a share group for jobs, using standard Kafka requests. An explicit option is
 * either applied or causes an error. A default is applied if the user has permission, and otherwise causes a warning.
 */
import { SluiceError } from '../../common/base/errors.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import {
  DEAD_LETTER_TOPIC_CONFIG,
  DELAYED_DELIVERY_CONFIG as DELAYED_DELIVERY,
  DELIVERY_LIMIT_CONFIG,
  isSameValue,
  NEW_DEAD_LETTER_TOPIC_CONFIGS,
  QUEUE_CONFIG,
  TAKES_DEAD_LETTERS_CONFIG,
} from '../../common/config-names/queues.ts';
import { describeConfigs as describeApi } from '../../common/protocol/apis/describe-configs.ts';
import {
  alterConfigs,
  type ConfigEntry,
  type ConfigResource,
  describeConfigs,
  RESOURCE_TYPES,
} from '../admin/configs.ts';
import { allOrThrow } from '../admin/outcome.ts';
import { createTopics, type NewTopic } from '../admin/topics.ts';
import { brokerError, invalidOption } from '../base/errors.ts';
import { isSluice } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { needsSluice, requireShareGroups } from '../share/broker-support.ts';
import { startAtEarliest } from '../share/start-at-earliest.ts';
import type { QueueOptions } from './queue.ts';
import { BROKER_TIMEOUT_MS, untilEveryBroker } from './queue-definition.ts';
import { OFFSET_RESET, type WantedConfig, wantedConfigs } from './queue-options.ts';

const TOPIC_PREFIX = 'errors.deadletterqueue.topic.name.prefix';
const DEFAULT_PREFIX = 'dlq.';
export const PREFIX_REMEDY = `Choose a deadLetterTopic that begins with the brokers' ${TOPIC_PREFIX}.`;
export const BOUNDS_REMEDY =
  "Change the option, or adjust the brokers' group.share.min.* and group.share.max.* limits.";

export class PlainSetup {
  /** The group's limit before this setup changed anything. */
  deliveryLimit: number | undefined;
  readonly #cluster: Cluster;
  readonly #topic: string;
  readonly #groupId: string;
  readonly #options: QueueOptions<unknown>;
  readonly #signal: AbortSignal;
  #hasCreatedTopic = false;

  constructor(cluster: Cluster, topic: string, options: QueueOptions<unknown>, signal: AbortSignal) {
    this.#cluster = cluster;
    this.#topic = topic;
    this.#groupId = options.groupId ?? topic;
    this.#options = options;
    this.#signal = signal;
  }

  /** Creates the topic if it is missing. */
  readonly topic: () => Promise<void> = once(async () => {
    if (this.#options.setup === false || (await this.#exists(this.#topic))) return;
    const configs: Record<string, string> = (await this.isAllSluice()) ? { [DELAYED_DELIVERY]: 'true' } : {};
    this.#hasCreatedTopic = await this.#create({
      name: this.#topic,
      partitions: this.#options.partitions ?? 1,
      configs,
    });
  });

  /** Ensures that delayed delivery is enabled. Without it, delayed jobs would run immediately. */
  async delays(option: string): Promise<void> {
    if (!(await this.isAllSluice())) throw needsSluice(option, 'delayed delivery');
    await this.#enableDelays();
  }

  readonly #enableDelays = once(async () => {
    await this.topic();
    if (this.#options.setup === false) return this.#checkDelays();
    if (this.#hasCreatedTopic) return;
    await this.#enable(this.#topic, DELAYED_DELIVERY, QUEUE_CONFIG).catch((error: unknown) => {
      const remedy = `Ask an administrator to set ${DELAYED_DELIVERY}=true on the topic, then use setup: false.`;
      throw isDenied(error) ? explained(error, 'delayed jobs require a topic config change', remedy) : error;
    });
  });

  async #checkDelays(): Promise<void> {
    try {
      const configs = await this.#describe({ type: 'topic', name: this.#topic });
      if ([DELAYED_DELIVERY, QUEUE_CONFIG].some((name) => configs.get(name)?.value === 'true')) return;
    } catch (error) {
      if (!isDenied(error)) throw error;
      this.#cluster.log.warn(
        `delayed jobs run immediately unless topic ${this.#topic} has ${DELAYED_DELIVERY}=true. Verifying this requires the DescribeConfigs permission.`,
      );
      return;
    }
    throw new SluiceError(
      'NOT_A_QUEUE',
      `topic ${this.#topic} does not have delayed delivery enabled, so a delayed job would run immediately`,
      {
        remedy: `Run sluice queues create ${this.#topic}, or set ${DELAYED_DELIVERY}=true for the topic.`,
      },
    );
  }

  /** Sets up everything that workers need. */
  readonly group: () => Promise<void> = once(async () => {
    if (this.#options.setup === false) return;
    await this.#cluster.retrying(this.#signal, async () => requireShareGroups(await this.#cluster.connection('any')));
    const wanted = await this.#supported(wantedConfigs(this.#groupId, this.#options, DEFAULT_PREFIX));
    await this.topic();
    const resource = { type: 'group', name: this.#groupId } as const;
    let changes = wanted;
    try {
      const entries = await this.#describe(resource);
      this.deliveryLimit = Number(entries.get(DELIVERY_LIMIT_CONFIG)?.value) || undefined;
      changes = wanted.filter((each) => needsChange(each, entries.get(each.name)));
      const named =
        changes.find(({ name }) => name === DEAD_LETTER_TOPIC_CONFIG) ?? entries.get(DEAD_LETTER_TOPIC_CONFIG);
      if (named?.value && !(await this.#prepareDeadLetters(named.value))) {
        changes = changes.filter(({ name }) => name !== DEAD_LETTER_TOPIC_CONFIG);
      }
      await this.#set(resource, Object.fromEntries(changes.map(({ name, value }) => [name, value])));
    } catch (error) {
      if (error instanceof SluiceError && error.code === 'INVALID_CONFIG') {
        throw explained(error, 'the cluster rejected an option', BOUNDS_REMEDY);
      }
      if (!isDenied(error) || error.code !== 'GROUP_AUTHORIZATION_FAILED') throw error;
      await this.#doWithout(changes, error);
    }
    if (this.#options.deadLetterTopic === false) await this.#optOutOfDeadLetters();
  });

  /** The empty name is Kafka's default, but only a stored one turns off a Sluice broker's default topic. */
  async #optOutOfDeadLetters(): Promise<void> {
    const resource = { type: 'group', name: this.#groupId } as const;
    try {
      const entry = (await this.#describe(resource)).get(DEAD_LETTER_TOPIC_CONFIG);
      if (entry?.source === 'default') await this.#set(resource, { [DEAD_LETTER_TOPIC_CONFIG]: '' });
    } catch (error) {
      if (!isDenied(error)) throw error;
    }
  }

  /** Makes the group start at the earliest offset, unless it has a config that says otherwise. */
  async offsetReset(): Promise<void> {
    const resource = { type: 'group', name: this.#groupId } as const;
    const wanted = { name: OFFSET_RESET, value: 'earliest' };
    const entries = await this.#describe(resource);
    if (needsChange(wanted, entries.get(wanted.name))) await this.#set(resource, { [wanted.name]: wanted.value });
  }

  /** Omits defaults that the cluster does not support. Throws NEEDS_SLUICE for an unsupported explicit option. */
  async #supported(wanted: WantedConfig[]): Promise<WantedConfig[]> {
    if (await this.isAllSluice()) return wanted;
    const { backoff = 0, order } = this.#options;
    if (backoff !== 0) throw needsSluice('backoff', 'retry backoff');
    if (order === 'key') throw needsSluice('order', 'per-key ordering');
    return wanted.filter(({ name }) => !name.startsWith('sluice.'));
  }

  /** The fallback for a user who is not authorized to read or change the group's configs. */
  async #doWithout(changes: readonly WantedConfig[], denial: SluiceError): Promise<void> {
    const list = changes.map(({ name, value }) => `${name}=${value}`).join(', ');
    const remedy = `Ask an administrator to set ${list} for group ${this.#groupId}, and use setup: false.`;
    const option = changes.find((each) => each.option !== undefined)?.option;
    if (option !== undefined)
      throw explained(denial, `${option} requires permission to change the group's configs`, remedy);
    if (changes.some(({ name }) => name === OFFSET_RESET)) {
      await startAtEarliest(this.#cluster, this.#groupId, this.#topic, this.#signal);
    }
    this.#cluster.log.warn(
      `queue ${this.#topic} is not authorized to configure its group, so it may retry without backoff and drop failed jobs. ${remedy}`,
    );
  }

  /** Returns false if the default dead-letter topic cannot be used. */
  async #prepareDeadLetters(name: string): Promise<boolean> {
    try {
      if (!(await this.#hasPrefix(name))) return false;
      // Permission to create a topic does not imply permission to describe it.
      const exists = await this.#exists(name).catch((error: unknown) =>
        isDenied(error) ? false : Promise.reject(error),
      );
      const isNew = !exists && (await this.#create({ name, partitions: 1, configs: NEW_DEAD_LETTER_TOPIC_CONFIGS }));
      if (!isNew) await this.#enable(name, TAKES_DEAD_LETTERS_CONFIG);
      return true;
    } catch (error) {
      if (!isDenied(error)) throw error;
      const remedy = `Ask an administrator to create the topic with ${TAKES_DEAD_LETTERS_CONFIG}=true and retention.ms=-1, and set it as the group's ${DEAD_LETTER_TOPIC_CONFIG}.`;
      if (this.#options.deadLetterTopic !== undefined) throw explained(error, 'deadLetterTopic is not usable', remedy);
      this.#cluster.log.warn(
        `queue ${this.#topic} is not authorized to set up the dead-letter topic ${name}, so it may drop failed jobs. ${remedy}`,
      );
      return false;
    }
  }

  /** Brokers accept any topic name in the config, but write dead letters only to topics with the configured prefix. */
  async #hasPrefix(name: string): Promise<boolean> {
    const entries = await this.#cluster.retrying(this.#signal, async () => {
      const connection = await this.#cluster.connection('any');
      const { host, port } = connection.endpoint;
      const broker = this.#cluster.brokers.find((each) => each.host === host && each.port === port);
      const resourceName = String((broker ?? this.#cluster.brokers[0])?.id);
      const resources = [{ resourceType: RESOURCE_TYPES.broker, resourceName, configurationKeys: [TOPIC_PREFIX] }];
      return (await connection.request(describeApi, { resources })).results[0]?.configs;
    });
    const prefix = entries?.[0]?.value ?? undefined;
    if (name.startsWith(prefix ?? DEFAULT_PREFIX)) return true;
    const problem = `the dead-letter topic ${name} does not begin with ${prefix ?? DEFAULT_PREFIX}`;
    if (prefix !== undefined && this.#options.deadLetterTopic !== undefined)
      throw invalidOption(problem, PREFIX_REMEDY);
    this.#cluster.log.warn(`queue ${this.#topic} may drop failed jobs: ${problem}. ${PREFIX_REMEDY}`);
    // If the user cannot read the broker config, the actual prefix is unknown and the name may still be valid.
    return prefix === undefined;
  }

  async #exists(name: string): Promise<boolean> {
    if (this.#cluster.knownTopic(name) !== undefined) return true;
    const { topics } = await this.#cluster.retrying(this.#signal, () => this.#cluster.fetchMetadata([name]));
    const error = topics[0]?.errorCode ? brokerError(topics[0].errorCode, `topic ${name}`) : undefined;
    if (error !== undefined && !error.retriable) throw error;
    return error?.code !== 'UNKNOWN_TOPIC_OR_PARTITION';
  }

  /** Returns false if another client created the topic first. */
  async #create(topic: NewTopic): Promise<boolean> {
    const { replicationFactor } = this.#options;
    const [outcome] = await createTopics(this.#cluster, [{ ...topic, replicationFactor }], { signal: this.#signal });
    if (outcome?.ok === false && outcome.error.code !== 'TOPIC_ALREADY_EXISTS') {
      const remedy = 'Ask an administrator to create the topic, or request permission to create it.';
      throw isDenied(outcome.error) ? explained(outcome.error, 'a topic is missing', remedy) : outcome.error;
    }
    // A new topic propagates to the brokers asynchronously.
    await this.#untilEveryBroker({ type: 'topic', name: topic.name }, {});
    return outcome?.ok === true;
  }

  /** Does nothing if `config` or its `alternative` is already enabled. */
  async #enable(topic: string, config: string, alternative = config): Promise<void> {
    const resource = { type: 'topic', name: topic } as const;
    const configs = await this.#describe(resource);
    const isOn = [config, alternative].some((name) => configs.get(name)?.value === 'true');
    if (!isOn) await this.#set(resource, { [config]: 'true' });
  }

  async #describe(resource: ConfigResource): Promise<Map<string, ConfigEntry>> {
    const [described] = await this.#cluster.retrying(this.#signal, async () =>
      allOrThrow(await describeConfigs(this.#cluster, [resource], { signal: this.#signal })),
    );
    return new Map(described!.entries.map((entry) => [entry.name, entry]));
  }

  async #set(resource: ConfigResource, set: Record<string, string>): Promise<void> {
    if (Object.keys(set).length === 0) return;
    allOrThrow(await alterConfigs(this.#cluster, [{ ...resource, set }], { signal: this.#signal }));
    await this.#untilEveryBroker(resource, set);
  }

  #untilEveryBroker({ type, name }: ConfigResource, set: Record<string, string>): Promise<void> {
    const configurationKeys = Object.keys(set);
    const body = { resources: [{ resourceType: RESOURCE_TYPES[type], resourceName: name, configurationKeys }] };
    return untilEveryBroker(this.#cluster, this.#signal, async (connection) => {
      const [result] = (await connection.request(describeApi, body)).results;
      if (result?.errorCode) return !brokerError(result.errorCode, name).retriable;
      return result?.configs.every((each) => isSameValue(set[each.name] ?? each.value, each.value)) === true;
    });
  }

  /** Any broker can become leader, so every broker that responds must be a Sluice broker. */
  readonly isAllSluice: () => Promise<boolean> = once(async () => {
    const cluster = this.#cluster;
    let isAll = await cluster.retrying(this.#signal, async () => {
      await cluster.fetchMetadata([]);
      return isSluice(await cluster.connection('any'));
    });
    const checks = cluster.brokers.map(async ({ id }) => {
      if (!isSluice(await cluster.connection(id))) isAll = false;
    });
    await withTimeout(cluster.dependencies.clock, BROKER_TIMEOUT_MS, Promise.allSettled(checks));
    return isAll;
  });
}

/** A default is skipped if the cluster does not support the config, such as dead letters in Apache Kafka before 4.4. */
function needsChange({ value, option }: WantedConfig, entry: ConfigEntry | undefined): boolean {
  if (option === undefined && (entry === undefined || entry.source === 'group')) return false;
  return !isSameValue(value, entry?.value ?? null);
}

export function isDenied(error: unknown): error is SluiceError {
  return error instanceof SluiceError && error.code.endsWith('_AUTHORIZATION_FAILED');
}

export function explained(cause: SluiceError, problem: string, remedy: string): SluiceError {
  return new SluiceError(cause.code, `${problem}: ${cause.message}`, { cause, remedy });
}

/** Runs `work` once and shares the result between callers. After a failure, the next call runs it again. */
export function once<T>(work: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () => {
    result ??= work().catch((error: unknown) => {
      result = undefined;
      throw error;
    });
    return result;
  };
}
