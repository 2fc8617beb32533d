// Starts an image with the Kafka module of Testcontainers, and prints a record that went through it.
// Arguments: the image, and for SASL over TLS a key store and its authority.
import { readFileSync } from 'node:fs';
import { KafkaContainer } from '@testcontainers/kafka';
import { Kafka, logLevel } from 'kafkajs';

const [image, keyStore, authority] = process.argv.slice(2);
// Podman 4.3 reports each port that an image exposes as a binding, and the module waits until all are published.
const container = new KafkaContainer(image).withExposedPorts(9092, 8092, 8081);
let port = 9093;
let login = {};
if (keyStore !== undefined) {
  port = 9096;
  container.withSaslSslListener({
    port,
    sasl: { mechanism: 'SCRAM-SHA-512', user: { name: 'app', password: 'secret' } },
    keystore: { content: readFileSync(keyStore), passphrase: 'secret' },
  });
  login = {
    ssl: { ca: [readFileSync(authority)] },
    sasl: { mechanism: 'scram-sha-512', username: 'app', password: 'secret' },
  };
}
const started = await container.start();

const brokers = [`${started.getHost()}:${started.getMappedPort(port)}`];
const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, ...login });
const producer = kafka.producer();
await producer.connect();
await producer.send({ topic: 'greetings', messages: [{ value: 'hello' }] });
const consumer = kafka.consumer({ groupId: 'test', maxWaitTimeInMs: 100 });
await consumer.subscribe({ topic: 'greetings', fromBeginning: true });
const { promise, resolve } = Promise.withResolvers();
await consumer.run({ eachMessage: async ({ message }) => resolve(message.value) });
console.log(String(await promise));
await Promise.all([producer.disconnect(), consumer.disconnect()]);
