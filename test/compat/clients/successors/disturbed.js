// A correct service with KafkaJS or librdkafka: sends the numbers below `count`, and prints each one that its two consumers get.
// Arguments: the folder with the package, its name, and the settings as JSON. It ends with its standard input.
import { createRequire } from 'node:module';
import { join } from 'node:path';

const [directory, name, json] = process.argv.slice(2);
const { settings, groupProtocol, count } = JSON.parse(json);
const library = createRequire(join(directory, 'package.json'))(name);
const isKafkajs = name === 'kafkajs';
const kafka = isKafkajs
  ? new library.Kafka({ ...settings.kafkajs, logLevel: 0 })
  : new library.KafkaJS.Kafka({ ...settings.librdkafka, log_level: 0, 'reconnect.backoff.ms': 20 });
const forLibrdkafka = {
  'group.id': 'billing',
  'group.protocol': groupProtocol,
  'auto.offset.reset': 'earliest',
  'auto.commit.interval.ms': 50,
  'fetch.wait.max.ms': 50,
  ...(groupProtocol === 'classic' && { 'heartbeat.interval.ms': 50 }),
};

for (const _ of [1, 2]) {
  const consumer = kafka.consumer(
    isKafkajs ? { groupId: 'billing', heartbeatInterval: 50, maxWaitTimeInMs: 50 } : forLibrdkafka,
  );
  await consumer.connect();
  await consumer.subscribe({ topics: ['orders'], ...(isKafkajs && { fromBeginning: true }) });
  await consumer.run({ eachMessage: async ({ message }) => console.log(String(message.value)) });
}
const producer = kafka.producer(isKafkajs ? { idempotent: true } : { 'enable.idempotence': true });
await producer.connect();
process.stdin.on('end', () => process.exit(0));
process.stdin.once('data', async () => {
  for (let value = 0; value < count; value++) {
    await producer.send({ topic: 'orders', messages: [{ key: String(value), value: String(value) }] });
  }
});
