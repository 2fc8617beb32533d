/** Runs inside `sluice test-cluster`: sends a record with KafkaJS, and prints what a group reads. */
import kafkajs from 'kafkajs';

const { Kafka, logLevel } = kafkajs;

const kafka = new Kafka({ ...JSON.parse(process.env.SLUICE_TEST_SETTINGS).kafkajs, logLevel: logLevel.NOTHING });
const producer = kafka.producer();
await producer.connect();
await producer.send({ topic: 'orders', messages: [{ value: 'first' }] });
await producer.disconnect();

const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 });
await consumer.subscribe({ topic: 'orders', fromBeginning: true });
const { value } = await new Promise((resolve, reject) => {
  consumer.run({ eachMessage: async ({ message }) => resolve(message) }).catch(reject);
});
await consumer.disconnect();
console.log(String(value));
