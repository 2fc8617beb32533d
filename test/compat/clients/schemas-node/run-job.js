// Moves the records of a job with kafkajs. test/harness/clients/serializer-jobs.ts describes the job and the result.
const { readFileSync } = require('node:fs');
const { Agent } = require('node:https');
const { Kafka, logLevel, Partitioners } = require('kafkajs');

const job = JSON.parse(readFileSync(0, 'utf8'));
const ca = readFileSync(job.caFile);
let turn = 0;

function nextRegistryUrl() {
  return job.registries[turn++ % job.registries.length];
}

/** `serialize(topic, write, headers)` returns bytes, and `deserializer(topic)` a function of bytes and headers. */
async function runJob({ name, serialize, deserializer }) {
  const sasl = { mechanism: 'plain', username: job.username, password: job.password };
  const kafka = new Kafka({ brokers: job.brokers, ssl: { ca }, sasl, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  for (const topic of job.topics) {
    for (const write of topic.writes) {
      const headers = {};
      const value = await serialize(topic, write, headers);
      await producer.send({ topic: topic.name, messages: [{ key: write.key, value, headers }] });
    }
  }
  await producer.disconnect();

  const readers = new Map(job.topics.map((topic) => [topic.name, deserializer(topic)]));
  const results = [];
  for (const { topic, message } of await consume(kafka.consumer({ groupId: `shop-${name}`, maxWaitTimeInMs: 200 }))) {
    results.push({
      topic,
      key: message.key.toString(),
      value: await readers.get(topic)(message.value, message.headers),
    });
  }
  console.log(JSON.stringify(results));
}

async function consume(consumer) {
  const total = job.topics.reduce((sum, { count }) => sum + count, 0);
  const records = [];
  await consumer.connect();
  await consumer.subscribe({ topics: job.topics.map(({ name }) => name), fromBeginning: true });
  await new Promise((resolve, reject) => {
    const eachMessage = async (record) => {
      if (records.push(record) === total) resolve();
    };
    consumer.run({ eachMessage }).catch(reject);
  });
  await consumer.disconnect();
  return records;
}

module.exports = { job, agent: new Agent({ ca }), nextRegistryUrl, runJob };
