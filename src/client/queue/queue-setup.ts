/** Sets up the topic as a queue. If that is not possible, falls back to `PlainSetup` and a plain share group. */
import { SluiceError } from '../../common/base/errors.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { invalidOption } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { needsSluice } from '../share/broker-support.ts';
import { startAtEarliest } from '../share/start-at-earliest.ts';
import { hasPosition, mayReadTopic } from './admin/queue-counts.ts';
import { BOUNDS_REMEDY, explained, isDenied, once, PlainSetup, PREFIX_REMEDY } from './plain-setup.ts';
import type { QueueOptions, RateLimit } from './queue.ts';
import { checkQueue, checkTopic, defineQueue, type QueueDefinition } from './queue-definition.ts';
import { checkQueueOptions, rateConfigs, topicConfigs, type WantedConfig, wantedConfigs } from './queue-options.ts';

/** How often a worker checks whether its plain topic can now become a queue, for example after an upgrade. */
const ADOPTION_RETRY_MS = 60_000;

export class QueueSetup {
  /** Whether this is a test cluster, whose clock can be advanced. Known once `delays` has completed. */
  hasMovableTime = false;
  /** Called each time a response identifies the cluster as a test cluster. */
  onTestCluster: (() => void) | undefined;
  readonly #cluster: Cluster;
  readonly #topic: string;
  readonly #groupId: string;
  readonly #options: QueueOptions<unknown>;
  readonly #signal: AbortSignal;
  readonly #plain: PlainSetup;
  #isQueue = false;
  #adopting: Promise<string | null> | undefined;
  #timeRequest: Promise<unknown> | undefined;
  #nextTimeRequest: Promise<number> | undefined;

  constructor(cluster: Cluster, topic: string, options: QueueOptions<unknown>, signal: AbortSignal) {
    this.#cluster = cluster;
    this.#topic = topic;
    this.#groupId = options.groupId ?? topic;
    this.#options = options;
    this.#signal = signal;
    this.#plain = new PlainSetup(cluster, topic, options, signal);
  }

  /** The group's attempt limit after `group`; undefined if no option sets it and it was not read. */
  get attempts(): number | undefined {
    return this.#options.attempts ?? this.#plain.deliveryLimit;
  }

  /** Creates the topic if it is missing. */
  readonly topic: () => Promise<void> = once(async () => {
    if (this.#options.setup === false) return;
    const option = topicConfigs(this.#options)[0]?.option;
    if (option !== undefined) await this.require(option);
    else if ((await this.#define(this.#definition({ adopts: false }))) !== null) await this.#plain.topic();
    // Load the metadata, so that even the first jobs are spread across the partitions.
    await this.#cluster.topic(this.#topic, { signal: this.#signal });
  });

  /** Ensures that the brokers honor job delays. Otherwise delayed jobs would run immediately. */
  async delays(option: string): Promise<void> {
    await this.topic();
    if (!this.#isQueue && this.#options.setup === false) await this.#lookUp();
    if (!this.#isQueue) await this.#plain.delays(option);
  }

  /**
   * How far a test cluster's clock is ahead of this client's. Concurrent calls share a request, but never one that was
   * sent before the call.
   */
  clusterAheadMs(): Promise<number> {
    this.#nextTimeRequest ??= Promise.allSettled([this.#timeRequest]).then(async () => {
      this.#timeRequest = this.#nextTimeRequest;
      this.#nextTimeRequest = undefined;
      const { clock } = this.#cluster.dependencies;
      const sentMs = clock.wallMs();
      const { movableTimeMs } = await checkQueue(this.#cluster, this.#definition({ adopts: false }), this.#signal);
      const isSameTime = movableTimeMs < 0 || (sentMs <= movableTimeMs && movableTimeMs <= clock.wallMs());
      return isSameTime ? 0 : movableTimeMs - sentMs;
    });
    return this.#nextTimeRequest;
  }

  readonly #lookUp = once(() => this.#define(this.#definition({ adopts: false })));

  /** Ensures that the topic is a queue, as `option` requires. Rejects with NEEDS_SLUICE or NOT_A_QUEUE. */
  async require(option: string): Promise<void> {
    if (this.#isQueue) return;
    this.#adopting ??= this.#define(this.#definition({ adopts: this.#options.setup !== false })).finally(() => {
      this.#adopting = undefined;
    });
    await this.#reject(option, await this.#adopting);
  }

  /** Sets up everything that workers need. */
  readonly group: () => Promise<void> = once(async () => {
    if (this.#options.setup === false) return;
    const option = this.#options.rateLimit ? 'rateLimit' : topicConfigs(this.#options)[0]?.option;
    const whyNot = await this.#defineWithGroup(this.#options, option !== undefined);
    if (whyNot === null) return;
    if (option !== undefined) await this.#reject(option, whyNot);
    await this.#rejectExpiringJobs(whyNot);
    await this.#plain.group();
    if (!(await this.#plain.isAllSluice())) return;
    this.#cluster.log.warn(
      `topic ${this.#topic} is not a queue because ${whyNot}. Retention will delete unfinished jobs, and running jobs will lose their locks on a leader change. See sluice queues create --help.`,
    );
  });

  /** A group that already works on the topic must keep working, so only a new one is rejected. */
  async #rejectExpiringJobs(whyNot: string): Promise<void> {
    if (this.#options.plainTopic === true) return;
    const [topic, groupId] = [this.#topic, this.#groupId];
    const { needsConversion } = await checkTopic(this.#cluster, topic, this.#signal);
    if (!needsConversion || (await hasPosition(this.#cluster, groupId, topic, this.#signal))) return;
    const command = `sluice queues create ${topic}${groupId === topic ? '' : ` --group ${groupId}`}`;
    throw new SluiceError(
      'NOT_A_QUEUE',
      `topic ${topic} is not a queue because ${whyNot}, so retention would delete unfinished jobs. Convert it with "${command}", or set plainTopic: true`,
      { remedy: `If the topic holds jobs, run: ${command}. To leave it as it is, set plainTopic: true.` },
    );
  }

  /**
   * The part of `group` that cannot wait for the topic: a group that is not named after it would start at its end and skip the
   * first jobs.
   */
  async offsetReset(): Promise<void> {
    if (this.#options.setup !== false && this.#groupId !== this.#topic) await this.#plain.offsetReset();
  }

  /** Keeps trying to convert the topic to a queue while a worker runs. Returns a function that stops the attempts. */
  keepAdopting(): () => void {
    const { setup, deadLetterTopic } = this.#options;
    if (this.#isQueue || setup === false) return () => undefined;
    // Do not reapply the other options, because a worker that started later may have changed them.
    const options = deadLetterTopic === false ? { deadLetterTopic } : {};
    const adopt = async (): Promise<void> => {
      // Do not recreate a deleted topic.
      const { topics } = await this.#cluster.fetchMetadata([this.#topic]);
      if (topics[0]?.errorCode === ErrorCode.NONE) await this.#defineWithGroup(options, false);
    };
    const timer = this.#cluster.dependencies.clock.every(ADOPTION_RETRY_MS, () => {
      if (this.#isQueue) timer.cancel();
      // Ignore failures: the worker already warned at startup, and it works on a plain topic.
      else adopt().catch(() => undefined);
    });
    return () => timer.cancel();
  }

  /**
   * Creates the queue for an administrator. Also creates the group, so that tools list the queue before any worker
   * starts.
   */
  async create(): Promise<void> {
    await this.#reject('createQueue', await this.#defineWithGroup(this.#options, true));
    await startAtEarliest(this.#cluster, this.#groupId, this.#topic, this.#signal, { leavesStartToLeaders: true });
  }

  /** Rejects if the brokers cannot make the topic a queue. Changes nothing. */
  async validate(): Promise<void> {
    const definition = { ...this.#definition({ adopts: true }), groupId: this.#groupId };
    await this.#reject('createQueue', (await checkQueue(this.#cluster, definition, this.#signal)).whyNot);
  }

  async setPaused(isPaused: boolean): Promise<void> {
    const option = isPaused ? 'pause' : 'resume';
    await this.#change(option, [{ name: 'sluice.queue.paused', value: `${isPaused}`, option }]);
    // Only warn, because an application may pause a queue before its first worker starts.
    if (await mayReadTopic(this.#cluster, this.#groupId, this.#topic)) return;
    this.#cluster.log.warn(
      `${option} applies to group ${this.#groupId}, which has never had a worker on queue ${this.#topic}. If the workers use a different groupId, pass it to this queue as well.`,
    );
  }

  setRateLimit(rateLimit: RateLimit | false): Promise<void> {
    return this.#change('rateLimit', rateConfigs(rateLimit));
  }

  /** Always goes to the controller, because a broker may not yet have seen an earlier, opposite change. */
  async #change(option: string, configs: readonly WantedConfig[]): Promise<void> {
    await this.require(option);
    const definition = { topic: this.#topic, groupId: this.#groupId, topicConfigs: [], groupConfigs: onWire(configs) };
    await this.#reject(option, await this.#send(definition));
  }

  async #defineWithGroup(options: QueueOptions<unknown>, isRequired: boolean): Promise<string | null> {
    const groupId = this.#groupId;
    // A group with a different name may be just an additional consumer of someone else's topic, so do not convert the
    // topic.
    const definition = { ...this.#definition({ adopts: isRequired || groupId === this.#topic }), groupId };
    const { whyNot, deadLetterPrefix } = await checkQueue(this.#cluster, definition, this.#signal);
    if (whyNot !== null) return whyNot;
    const { deadLetterTopic, rateLimit } = options;
    if (deadLetterTopic && !deadLetterTopic.startsWith(deadLetterPrefix)) {
      throw invalidOption(
        `the dead-letter topic ${deadLetterTopic} does not begin with ${deadLetterPrefix}`,
        PREFIX_REMEDY,
      );
    }
    const wanted = [...wantedConfigs(groupId, options, deadLetterPrefix), ...rateConfigs(rateLimit)];
    return this.#define({ ...definition, groupConfigs: onWire(wanted) });
  }

  #definition({ adopts }: { readonly adopts: boolean }): QueueDefinition {
    const { partitions, replicationFactor, setup } = this.#options;
    return {
      topic: this.#topic,
      partitions,
      replicationFactor,
      creates: setup !== false,
      adopts,
      topicConfigs: onWire(topicConfigs(this.#options)),
      groupConfigs: [],
    };
  }

  /** Resolves to null on success, or to the reason why the topic is not a queue. */
  async #define(definition: QueueDefinition): Promise<string | null> {
    const checked = await checkQueue(this.#cluster, definition, this.#signal);
    this.hasMovableTime = checked.movableTimeMs >= 0;
    if (this.hasMovableTime) this.onTestCluster?.();
    const whyNot = checked.whyNot ?? (checked.isCurrent ? null : await this.#send(definition));
    this.#isQueue ||= whyNot === null;
    return whyNot;
  }

  async #send(definition: QueueDefinition): Promise<string | null> {
    try {
      return await defineQueue(this.#cluster, definition, this.#signal);
    } catch (error) {
      if (error instanceof SluiceError && error.code === 'INVALID_CONFIG') {
        throw explained(error, 'the cluster rejected an option', BOUNDS_REMEDY);
      }
      if (!isDenied(error)) throw error;
      const remedy = `Request that permission, or have an administrator create the topics and configs: sluice queues create ${this.#topic}`;
      throw explained(error, 'nothing was changed', definition.creates ? remedy : 'Request that permission.');
    }
  }

  async #reject(option: string, whyNot: string | null): Promise<void> {
    if (whyNot === null) return;
    if (!(await this.#plain.isAllSluice())) throw needsSluice(option, 'job queues');
    throw new SluiceError(
      'NOT_A_QUEUE',
      `${option} requires a queue, but topic ${this.#topic} is not a queue because ${whyNot}`,
      {
        remedy: `Check the name. If the cluster and the topic support it, convert the topic to a queue with: sluice queues create ${this.#topic}`,
      },
    );
  }
}

export async function createQueue(cluster: Cluster, name: string, options: QueueOptions<unknown>): Promise<void> {
  checkQueueOptions(options);
  await new QueueSetup(cluster, name, { ...options, setup: true }, cluster.closing).create();
}

function onWire(configs: readonly WantedConfig[]): QueueDefinition['groupConfigs'] {
  return configs.map(({ name, value, option }) => ({ name, value, isDefault: option === undefined }));
}
