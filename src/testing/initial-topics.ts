/** The topics that a test cluster has at startup and after each reset. */

import { type NewTopic, toCreatableTopic } from '../client/admin/topics.ts';
import { brokerError } from '../client/base/errors.ts';
import { createTopics } from '../common/protocol/apis/create-topics.ts';
import type { MetadataRequest } from '../common/protocol/apis/metadata.ts';
import { ErrorCode } from '../common/protocol/error-codes.ts';
import { SYSTEM_TOPICS } from '../server/config/system-topics.ts';
import { type MetadataImage, topicConfigsOf } from '../server/metadata/image.ts';
import { configRules } from '../server/state/sluice-state.ts';
import type { TestNode } from './test-node.ts';

const MAX_CREATION_MS = 30_000;

export class InitialTopics {
  readonly #configured: readonly NewTopic[];
  #byName: ReadonlyMap<string, NewTopic>;
  #creation: Promise<unknown> | undefined;

  constructor(configured: readonly NewTopic[]) {
    this.#configured = configured;
    this.#byName = byName(configured);
  }

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** Later resets recreate these topics, as well as the configured ones. */
  keep(topics: readonly NewTopic[]): void {
    this.#byName = byName([...this.#configured, ...topics]);
  }

  /** Creates the topics once the brokers have started. */
  async createAfter(startBrokers: () => Promise<void>, controller: TestNode): Promise<void> {
    const creation = startBrokers().then(() => this.#create(controller));
    this.#creation = creation.catch(() => undefined);
    try {
      await creation;
    } finally {
      this.#creation = undefined;
    }
  }

  /**
   * What a request must wait for, if anything. A client that stays open during a reset reconnects as soon as a broker
   * listens, and its Metadata request would auto-create the topic with one partition.
   */
  creationFor(api: string, body: unknown): Promise<unknown> | undefined {
    if (this.#creation === undefined || api !== 'Metadata') return undefined;
    const { topics } = body as MetadataRequest;
    return topics?.some(({ name }) => name !== null && this.#byName.has(name)) ? this.#creation : undefined;
  }

  /** Bypasses the client, whose connections would add a tenth to the duration of a reset. */
  async #create(controller: TestNode): Promise<void> {
    const topics = [...this.#byName.values()].map(toCreatableTopic);
    if (topics.length === 0) return;
    const request = { topics, timeoutMs: MAX_CREATION_MS, validateOnly: false };
    const response = await controller.services!.controllerGateway.request(createTopics, request);
    for (const { name, errorCode, errorMessage } of response.topics) {
      // A data directory of an earlier run has the topic already.
      if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) continue;
      throw brokerError(errorCode, `topic ${name}`, errorMessage);
    }
  }
}

/** The topics of applications, with their partition counts and configs. */
export function topicsOf(image: MetadataImage): NewTopic[] {
  return [...image.topics.byName]
    .filter(([name]) => !SYSTEM_TOPICS.has(name))
    .map(([name, { partitions }]) => ({
      name,
      partitions: partitions.length,
      replicationFactor: partitions[0]!.replicas.length,
      configs: Object.fromEntries(
        [...topicConfigsOf(image, name)].filter(([config]) => configRules(config).isInBackups),
      ),
    }));
}

function byName(topics: readonly NewTopic[]): Map<string, NewTopic> {
  return new Map(topics.map((topic) => [topic.name, topic]));
}
