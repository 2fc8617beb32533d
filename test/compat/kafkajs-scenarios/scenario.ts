/** The types of the scenarios, and functions that many scenarios use. */
import { setTimeout as sleep } from 'node:timers/promises';
import type * as sluiceKafkajs from '../../../src/client/kafkajs/index.ts';

export type KafkaJS = typeof sluiceKafkajs;

export interface ScenarioContext {
  readonly bootstrap: string;
  /** A client without log output. */
  readonly kafka: sluiceKafkajs.Kafka;
  /** Makes a name that no other run uses. Results must not contain it. */
  readonly unique: (name: string) => string;
  /** Creates a topic and writes the given values to each partition. */
  readonly writeTopic: (topic: string, partitions: readonly (readonly string[])[]) => Promise<void>;
}

/** A program that uses one of the libraries. Returns what it observes, without times and random ids. */
export type Scenario = (library: KafkaJS, context: ScenarioContext) => Promise<unknown>;

export interface ScenarioCase {
  readonly run: Scenario;
  /** The result that is expected in addition to the comparison. */
  readonly expected?: unknown;
  /** The reason why the scenario cannot run with Apache Kafka. */
  readonly notOnKafka?: string;
}

/** Scenarios by the behaviour that they test. */
export type Scenarios = Readonly<Record<string, ScenarioCase>>;

/**
 * Returns false if the topic already exists. Waits until the broker has metadata of the topic, because kafkajs does not always
 * wait for Apache Kafka.
 */
export async function createTopic(admin: sluiceKafkajs.Admin, config: sluiceKafkajs.ITopicConfig): Promise<boolean> {
  const isNew = await admin.createTopics({ topics: [config], waitForLeaders: false });
  let hasMetadata = false;
  const fetchMetadata = async () => {
    await admin.fetchTopicMetadata({ topics: [config.topic] });
    hasMetadata = true;
  };
  while (!hasMetadata) await fetchMetadata().catch(() => sleep(50));
  return isNew;
}

/** The committed offset of partition 0. */
export async function committedOffset(kafka: sluiceKafkajs.Kafka, groupId: string, topic: string): Promise<string> {
  const admin = kafka.admin();
  await admin.connect();
  const [found] = await admin.fetchOffsets({ groupId, topics: [topic] });
  await admin.disconnect();
  return found!.partitions[0]!.offset;
}

export { sleep };
