import { createRequire } from 'node:module';
import { join } from 'node:path';
import { clientsDirectory } from '../../test/harness/system/paths.ts';
import { importBundle } from './import-bundle.ts';
import { Count, type LoadedClient, newGroupId } from './loaded-client.ts';
import { installedSuccessor } from './successors.ts';

/** The part of kafkajs that is used here. */
interface KafkaJS {
  readonly logLevel: { readonly NOTHING: number };
  readonly Kafka: new (
    config: object,
  ) => {
    producer(config?: object): {
      connect(): Promise<void>;
      send(record: { topic: string; messages: { value: Buffer }[] }): Promise<unknown>;
    };
    consumer(config: object): {
      connect(): Promise<void>;
      subscribe(options: object): Promise<void>;
      disconnect(): Promise<void>;
      run(options: { eachMessage(payload: { message: { value: Buffer | null } }): Promise<void> }): Promise<void>;
    };
  };
}

export async function kafkajs(bootstrap: string): Promise<LoadedClient> {
  return load(createRequire(join(clientsDirectory, 'node', 'package.json'))('kafkajs'), bootstrap);
}

/** The same program with sluice/kafkajs. */
export async function sluiceKafkajs(bootstrap: string, checkout?: string): Promise<LoadedClient> {
  return load(await importBundle('./kafkajs', checkout), bootstrap);
}

/** The same program with Confluent's client. */
export async function confluent(bootstrap: string): Promise<LoadedClient> {
  const { directory } = await installedSuccessor('confluent');
  const library = createRequire(join(directory, 'package.json'))('@confluentinc/kafka-javascript');
  return load(library.KafkaJS, bootstrap, {
    client: (kafkaJS) => ({ kafkaJS }),
    producer: { 'linger.ms': 0 },
    // By default, librdkafka pauses for a second whenever its queue is full.
    consumer: (groupId) => ({ kafkaJS: { groupId, fromBeginning: true }, 'fetch.queue.backoff.ms': 10 }),
    subscription: {},
  });
}

/** Where the options of a client differ from those of KafkaJS. */
interface Dialect {
  client(config: object): object;
  readonly producer?: object;
  consumer(groupId: string): object;
  readonly subscription: object;
}

const KAFKAJS: Dialect = {
  client: (config) => config,
  consumer: (groupId) => ({ groupId }),
  subscription: { fromBeginning: true },
};

function load({ Kafka, logLevel }: KafkaJS, bootstrap: string, dialect = KAFKAJS): LoadedClient {
  const kafka = new Kafka(dialect.client({ brokers: [bootstrap], logLevel: logLevel.NOTHING }));
  const producer = kafka.producer(dialect.producer);
  let connecting: Promise<void> | undefined;
  return {
    send: async (topic, values) => {
      connecting ??= producer.connect();
      await connecting;
      return producer.send({ topic, messages: values.map((value) => ({ value })) });
    },
    consume: async (topic, records) => {
      const count = new Count(records);
      const consumer = kafka.consumer(dialect.consumer(newGroupId()));
      await consumer.connect();
      await consumer.subscribe({ topics: [topic], ...dialect.subscription });
      await new Promise<void>((resolve, reject) => {
        const eachMessage = async ({ message: { value } }: { message: { value: Buffer | null } }) => {
          if (count.add(value)) resolve();
        };
        consumer.run({ eachMessage }).catch(reject);
      });
      await consumer.disconnect();
      return count.result;
    },
  };
}
