import { SluiceError } from '../base/errors.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { newTopic, withInternalSettings } from '../controller/internal-topics.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import type { CreateTopics } from './membership/controller-requests.ts';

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
    let creating = this.#creating.get(topic);
    if (creating === undefined) {
      creating = this.#create(topic).finally(() => this.#creating.delete(topic));
      this.#creating.set(topic, creating);
    }
    await creating;
  }

  async #create(topic: string): Promise<void> {
    await this.#createTopics([newTopic(topic)]).catch((error: unknown) => {
      if (!(error instanceof SluiceError)) throw error;
    });
  }
}

/** A controller of Apache Kafka would give an internal topic the defaults of other topics, such as a single replica. */
export function namingInternalSettings(
  createTopics: CreateTopics,
  { image, config }: { readonly image: () => MetadataImage; readonly config: () => BrokerConfig },
): CreateTopics {
  return (topics) => createTopics(topics.map((topic) => withInternalSettings(topic, image(), config())));
}
