/** The operations of service.js with Confluent's client, through its API in the style of KafkaJS. */
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';

const { KafkaJS } = createRequire(`${process.cwd()}/`)('@confluentinc/kafka-javascript');
const { Kafka, ErrorCodes, logLevel } = KafkaJS;
/** For each admin request. The default is too short for a busy machine. */
const timeout = 60_000;

export async function connect({ brokers, replicas, caFile, username, password }) {
  const login = caFile && {
    'security.protocol': 'sasl_ssl',
    'ssl.ca.location': caFile,
    'sasl.mechanisms': 'PLAIN',
    'sasl.username': username,
    'sasl.password': password,
  };
  const kafka = new Kafka({ 'bootstrap.servers': brokers.join(), ...login, kafkaJS: { logLevel: logLevel.ERROR } });
  const admin = kafka.admin();
  await admin.connect();
  const describe = async (topic) => (await admin.fetchTopicMetadata({ topics: [topic], timeout }))[0];
  return {
    close: () => admin.disconnect(),
    produce: (topic, codec, messages) => produce(kafka, topic, codec, messages),
    join: (...parameters) => join(kafka, ...parameters),
    transactional: (id) => transactional(kafka, id),
    createTopic: (topic, numPartitions) =>
      admin.createTopics({ topics: [{ topic, numPartitions, replicationFactor: replicas }], timeout }),
    deleteTopic: (topic) => admin.deleteTopics({ topics: [topic], timeout }),
    listTopics: () => admin.listTopics({ timeout }),
    listGroups: async () => (await admin.listGroups({ timeout })).groups.map(({ groupId }) => groupId),
    deleteGroup: (groupId) => admin.deleteGroups([groupId], { timeout }),
    describedProtocols: ['classic', 'consumer'],
    memberCount: async (groupId) => (await admin.describeGroups([groupId], { timeout })).groups[0].members.length,
    async committed(groupId, topic) {
      for (;;) {
        const [found] = await admin.fetchOffsets({ groupId, topics: [topic], requireStableOffsets: true, timeout });
        const partitions = found?.partitions ?? [];
        // The admin client does not retry while a transaction's markers are being written.
        if (!partitions.some(({ error }) => error?.code === ErrorCodes.ERR_UNSTABLE_OFFSET_COMMIT))
          return partitions.reduce((sum, { offset }) => sum + Math.max(0, Number(offset)), 0);
      }
    },
    deleteRecords: (topic, partition, offset) =>
      admin.deleteTopicRecords({ topic, partitions: [{ partition, offset: String(offset) }], timeout }),
    async offsets(topic, partition) {
      const all = await admin.fetchTopicOffsets(topic, { timeout });
      const { low, high } = all.find((each) => each.partition === partition);
      return { low: Number(low), high: Number(high) };
    },
    async checkOwnAdminCalls(topic) {
      const { partitions } = await describe(topic);
      assert.deepEqual(new Set(partitions.map((each) => each.replicas.length)), new Set([replicas]));
      const found = await admin.fetchTopicOffsetsByTimestamp(topic, 1, { timeout });
      assert.equal(found.find(({ partition }) => partition === 0).offset, '7');
      assert.equal(await admin.createTopics({ topics: [{ topic }], timeout }), false);
      assert.match(await admin.clusterId({ timeout }), /^[\w-]{22}$/);
    },
    isTopicRefused: (error) => error?.code === ErrorCodes.ERR_TOPIC_AUTHORIZATION_FAILED,
  };
}

async function produce(kafka, topic, codec, messages) {
  const producer = kafka.producer({ 'compression.codec': codec, 'enable.idempotence': true, 'linger.ms': 50 });
  await producer.connect();
  try {
    // The client changes the objects that it gets.
    await producer.send({ topic, messages: structuredClone(messages) });
  } finally {
    await producer.disconnect();
  }
}

async function join(kafka, groupId, topic, protocol, onRecord, commits = true) {
  const consumer = kafka.consumer({
    'group.id': groupId,
    'group.protocol': protocol,
    'auto.offset.reset': 'earliest',
    'isolation.level': 'read_committed',
    'enable.auto.commit': commits,
    'auto.commit.interval.ms': 100,
    'topic.metadata.refresh.interval.ms': 1000,
    ...(protocol === 'classic' && { 'heartbeat.interval.ms': 200 }),
  });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic] });
  await consumer.run({
    eachMessage: async ({ partition, message: { key, value, headers, offset } }) =>
      onRecord({ topic, partition, offset, key: `${key}`, value: `${value}`, headers: { label: `${headers.label}` } }),
  });
  return { consumer, partitions: () => consumer.assignment().length, leave: () => consumer.disconnect() };
}

async function transactional(kafka, id) {
  const producer = kafka.producer({ 'transactional.id': id });
  await producer.connect();
  return {
    close: () => producer.disconnect(),
    async copy({ consumer }, { topic, partition, offset, key, value, headers }, target, commits) {
      const transaction = await producer.transaction();
      await transaction.send({ topic: target, messages: [{ partition, key, value, headers }] });
      const partitions = [{ partition, offset: String(Number(offset) + 1) }];
      await transaction.sendOffsets({ consumer, topics: [{ topic, partitions }] });
      await (commits ? transaction.commit() : transaction.abort());
    },
  };
}
