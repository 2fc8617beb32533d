/**
 * Sends a message with each codec and reads one that the test has sent, and prints the results. The test puts the import
 * of `kafkajs` or `sluice` in front, and bundles it. Arguments: a broker, and the prefix of the topics.
 */
const [broker, prefix] = process.argv.slice(2);

async function withKafkaJS({ Kafka }, compression, topic) {
  const kafka = new Kafka({ brokers: [broker], logLevel: 0, connectionTimeout: 30_000 });
  const producer = kafka.producer();
  await producer.connect();
  const record = { topic, compression, messages: [{ value: 'sent '.repeat(500) }] };
  const sent = await outcome(producer.send(record));
  // Each send of a transaction chooses its own codec.
  const transactional = new Proxy(kafka, {}).producer({ transactionalId: topic });
  await transactional.connect();
  const transaction = await transactional.transaction();
  if ((await outcome(transaction.send(record))) !== sent) throw new Error('a transaction has another result');
  await transaction.abort();
  await transactional.disconnect();
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 50 });
  await consumer.subscribe({ topic, fromBeginning: true });
  const reading = new Promise((resolve, reject) => {
    consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error));
    consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value).slice(-5)) }).catch(reject);
  });
  const read = await outcome(reading);
  await Promise.all([producer.disconnect(), consumer.disconnect()]);
  return [sent, read];
}

async function withSluice({ Client }, codec, topic) {
  const client = new Client({ brokers: broker });
  const compression = ['none', 'gzip', 'snappy', 'lz4', 'zstd'][codec];
  const send = async () => client.producer({ compression }).send({ topic, value: 'sent '.repeat(500) });
  const read = async () => {
    const consumer = client.consumer({ offsetReset: 'earliest' });
    consumer.assign([{ topic, partition: 0 }]);
    for await (const { value } of consumer) return String(value).slice(-5);
  };
  const results = [await outcome(send()), await outcome(read())];
  await client.close();
  return results;
}

function outcome(work) {
  return work.then(
    (result) => (typeof result === 'string' ? result : 'sent'),
    (error) => error.message,
  );
}

const run = 'Client' in library ? withSluice : withKafkaJS;
Promise.all([1, 2, 3, 4].map((codec) => run(library, codec, `${prefix}-${codec}`))).then((results) =>
  console.log(JSON.stringify(results)),
);
