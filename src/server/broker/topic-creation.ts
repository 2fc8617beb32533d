import { SluiceError } from '../../common/base/errors.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { internalTopicSettings } from '../config/system-topics.ts';
import { type CreateTopics, type NewTopic, newTopic } from '../controller/internal-topics.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { deadLetterTopicConfigs, supportsDeadLetters } from '../queues/dead-letters/dead-letter-target.ts';

type ErrorCodes = ReadonlyMap<string, ErrorCode>;

/** Creates topics when a client first uses them (`auto.create.topics.enable`). Concurrent requests share one attempt. */
export class TopicCreation {
  readonly #createTopics: CreateTopics;
  readonly #config: () => BrokerConfig;
  readonly #image: () => MetadataImage;
  readonly #attempts = new Map<string, Promise<ErrorCodes>>();

  constructor(
    options: { readonly config: () => BrokerConfig },
    dependencies: { readonly createTopics: CreateTopics; readonly image: () => MetadataImage },
  ) {
    this.#createTopics = dependencies.createTopics;
    this.#image = dependencies.image;
    this.#config = options.config;
  }

  /** Returns an error code for each topic that was not created and does not exist. */
  async create(names: readonly string[]): Promise<ErrorCodes> {
    const failures = new Map<string, ErrorCode>();
    if (!this.#config().get('auto.create.topics.enable')) return failures;
    this.#start(names.filter((name) => !this.#attempts.has(name)));
    await Promise.all(
      names.map(async (name) => {
        const errorCodes = await this.#attempts.get(name);
        const errorCode = errorCodes?.get(name) ?? ErrorCode.UNKNOWN_SERVER_ERROR;
        if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) failures.set(name, errorCode);
      }),
    );
    return failures;
  }

  /** Sends one request for all topics, so that the limit of partitions per request applies. */
  #start(names: readonly string[]): void {
    if (names.length === 0) return;
    const attempt = this.#attempt(names).finally(() => {
      for (const name of names) this.#attempts.delete(name);
    });
    for (const name of names) this.#attempts.set(name, attempt);
  }

  async #attempt(names: readonly string[]): Promise<ErrorCodes> {
    const topics = names.map((name) => topicOnFirstUse(name, this.#config(), this.#image()));
    try {
      const response = await this.#createTopics(topics);
      return new Map(response.topics.map(({ name, errorCode }) => [name, clientErrorOf(errorCode ?? ErrorCode.NONE)]));
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      return new Map(names.map((name) => [name, ErrorCode.LEADER_NOT_AVAILABLE]));
    }
  }
}

/** As in Kafka, a partition count or replication factor set on this broker takes precedence over the controller's. */
function topicOnFirstUse(name: string, config: BrokerConfig, image: MetadataImage): NewTopic {
  if (internalTopicSettings(name, config) !== undefined) return newTopic(name);
  const own = (option: 'num.partitions' | 'default.replication.factor'): number =>
    config.hasExplicitValue(option) ? config.get(option) : -1;
  // A reader may subscribe before the first dead letter. An older Kafka controller would reject the opt-in config.
  const prefix = config.get('errors.deadletterqueue.topic.name.prefix');
  const isForDeadLetters = !!prefix && name.startsWith(prefix) && supportsDeadLetters(image);
  return {
    ...newTopic(name),
    configs: isForDeadLetters ? deadLetterTopicConfigs(config) : [],
    numPartitions: own('num.partitions'),
    replicationFactor: own('default.replication.factor'),
  };
}

/** Without a controller, the client should retry: it may be able to create the topic later. */
function clientErrorOf(errorCode: number): ErrorCode {
  return errorCode === ErrorCode.NOT_CONTROLLER ? ErrorCode.LEADER_NOT_AVAILABLE : (errorCode as ErrorCode);
}
