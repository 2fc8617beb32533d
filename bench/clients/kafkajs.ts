import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { clientsDirectory } from '../../test/harness/system/paths.ts';
import { Count, type LoadedClient, newGroupId } from './loaded-client.ts';

/** The part of kafkajs that is used here. */
interface KafkaJS {
  readonly logLevel: { readonly NOTHING: number };
  readonly Kafka: new (
    config: object,
  ) => {
    producer(): {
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

/** The same program with sluice/kafkajs. `path` is its entry point in another build. */
export async function sluiceKafkajs(bootstrap: string, path?: string): Promise<LoadedClient> {
  const loaded: unknown = await (path === undefined
    ? import('../../src/client/kafkajs/index.ts')
    : import(pathToFileURL(path).href));
  return load(loaded as KafkaJS, bootstrap);
}

function load({ Kafka, logLevel }: KafkaJS, bootstrap: string): LoadedClient {
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING });
  const producer = kafka.producer();
  let connecting: Promise<void> | undefined;
  return {
    send: async (topic, values) => {
      connecting ??= producer.connect();
      await connecting;
      return producer.send({ topic, messages: values.map((value) => ({ value })) });
    },
    consume: async (topic, records) => {
      const count = new Count(records);
      const consumer = kafka.consumer({ groupId: newGroupId() });
      await consumer.connect();
      await consumer.subscribe({ topics: [topic], fromBeginning: true });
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
