import { SluiceError } from '../../common/base/errors.ts';
import { SCHEMAS_TOPIC } from '../../common/config-names/system-topics.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { SYSTEM_TOPICS } from '../config/system-topics.ts';
import { type CreateTopics, type NewTopic, newTopic, withInternalSettings } from '../controller/internal-topics.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';

/** Creates the topics in which coordinators store their state, when a client first looks for a coordinator. */
export class InternalTopics {
  readonly #createTopics: CreateTopics;
  readonly #quorum: MetadataQuorum;
  readonly #creating = new Map<string, Promise<void>>();

  constructor(dependencies: { readonly createTopics: CreateTopics; readonly quorum: MetadataQuorum }) {
    this.#createTopics = dependencies.createTopics;
    this.#quorum = dependencies.quorum;
  }

  /** Creates an internal topic if it does not exist. Also resolves if there is no controller, so that the client can retry. */
  async ensure(topic: string): Promise<void> {
    if (this.#quorum.image().topics.byName.has(topic)) return;
    const creating = this.#creating.getOrInsertComputed(topic, () =>
      this.#create(topic).finally(() => this.#creating.delete(topic)),
    );
    await creating;
  }

  async #create(topic: string): Promise<void> {
    await this.#createTopics([newTopic(topic)]).catch((error: unknown) => {
      if (!(error instanceof SluiceError)) throw error;
    });
  }
}

/**
 * Spells out an internal topic's settings, because an Apache Kafka controller would apply the usual topic defaults,
 * such as a single replica. A Sluice controller chooses the replication factor if this broker's configuration does not
 * set one.
 */
export function withBrokerSettings(
  topic: NewTopic,
  {
    image,
    config,
    isSluiceController,
  }: { readonly image: MetadataImage; readonly config: BrokerConfig; readonly isSluiceController: boolean },
): NewTopic {
  const named = withInternalSettings(topic, image, config);
  // A controller without a registry creates `_schemas` as an ordinary topic.
  const option = topic.name === SCHEMAS_TOPIC ? undefined : SYSTEM_TOPICS.get(topic.name)?.replicationFactor;
  const isLeftToController = isSluiceController && option !== undefined && !config.hasExplicitValue(option);
  return isLeftToController ? { ...named, replicationFactor: topic.replicationFactor } : named;
}
