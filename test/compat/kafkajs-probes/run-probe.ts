import type { Client } from '../../../src/index.ts';
import type { KafkaJS } from '../kafkajs-scenarios/scenario.ts';
import type { ProbeContext, Program } from './probe.ts';

export interface ProbeRun {
  readonly library: KafkaJS;
  readonly bootstrap: string;
  /** Prepares and examines topics, independently of the library. */
  readonly client: Client;
  readonly name: string;
}

/** Times after this are the time of sending, and not one that a probe has chosen. */
const RECENT_MS = 1_600_000_000_000;

/** Runs a probe, and disconnects its clients. */
export async function runProbe(
  program: Program,
  { library, bootstrap, client, name }: ProbeRun,
): Promise<Record<string, unknown>> {
  const clients: { disconnect(): Promise<void> }[] = [];
  const writer = client.producer({ lingerMs: 0, idempotent: false });
  const kafka: ProbeContext['kafka'] = (config) =>
    new library.Kafka({
      brokers: [bootstrap],
      logLevel: 0,
      connectionTimeout: 30_000,
      retry: { initialRetryTime: 5 },
      ...config,
    });
  const connected: ProbeContext['connected'] = async (each) => {
    clients.push(each);
    await each.connect();
    return each;
  };
  const write: ProbeContext['write'] = async (value, headers = []) => {
    await writer.send({ topic: name, partition: 0, value, headers: headers.map(([key, value]) => ({ key, value })) });
  };
  try {
    return await program({
      library,
      bootstrap,
      name,
      kafka,
      connected,
      write,
      admin: await connected(kafka().admin()),
      async createTopic(...values) {
        await client.admin().createTopic({ name, partitions: 2 });
        for (const value of values) await write(value);
      },
      commit: async (offset) =>
        void (await client.admin().commitGroupOffsets(name, [{ topic: name, partition: 0, offset: BigInt(offset) }])),
      stored: () => storedRecords(client, name),
    });
  } finally {
    await Promise.allSettled([writer.close(), ...clients.map((each) => each.disconnect())]);
  }
}

async function storedRecords(client: Client, topic: string): Promise<unknown[]> {
  const consumer = client.consumer({ until: 'end' });
  consumer.assign([0, 1].map((partition) => ({ topic, partition })));
  const records = [];
  for await (const { partition, key, value, headers, timestamp } of consumer) {
    records.push({ partition, key, value, headers, time: timestamp > RECENT_MS ? 'now' : timestamp });
  }
  await consumer.close();
  return records.sort((left, right) => left.partition - right.partition);
}
