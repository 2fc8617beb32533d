/** Programs that observe results, events, errors and logs with valid arguments. */
import type { Admin, Consumer, LogEntry, Producer } from '../../../src/client/kafkajs/index.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { unusedPorts } from '../../harness/system/ports.ts';
import { committed, consume, newConsumer, QUICK_CONSUMER, subscribed } from './client-calls.ts';
import { type Loose, outcomeOf, type ProbeContext, type Program } from './probe.ts';

/** Runs the calls one after the other. */
async function outcomes(calls: Record<string, () => unknown>): Promise<Record<string, unknown>> {
  const seen: Record<string, unknown> = {};
  for (const [name, call] of Object.entries(calls)) seen[name] = await outcomeOf(call);
  return seen;
}

/** The first event of each type. Requests differ between the libraries, so only the types of their fields count. */
function firstEvents(client: Admin | Consumer | Producer): Record<string, Loose> {
  const seen: Record<string, unknown> = {};
  for (const name of Object.values(client.events)) {
    (client as Loose).on(name, ({ timestamp, payload, ...event }: Loose) => {
      const types = Object.entries(payload ?? {}).map(([key, value]) => [key, typeof value]);
      seen[name] ??= {
        ...event,
        time: typeof timestamp,
        payload: name.includes('network') ? Object.fromEntries(types) : payload,
      };
    });
  }
  return seen;
}

function logging(context: ProbeContext, config: Loose = {}) {
  const entries: LogEntry[] = [];
  const kafka = context.kafka({ logLevel: 5, logCreator: () => (entry) => void entries.push(entry), ...config });
  const line = (start: string) => {
    const entry =
      entries.find(({ log }) => log.message === start) ??
      entries.find(({ log }) => String(log.message).startsWith(start));
    const message = entry?.log.message.replace(/version: \d+/, 'version').replace(/:\d+$/, '');
    return (
      entry && {
        ...entry,
        log: { ...entry.log, message, timestamp: typeof entry.log.timestamp, broker: typeof entry.log['broker'] },
      }
    );
  };
  return {
    kafka,
    line,
    lines: (...starts: string[]) => Object.fromEntries(starts.map((start) => [start, line(start)])),
  };
}

const exported: Program = async ({ library }) => {
  const details = { message: 'text', type: 'TYPE', code: 1, retriable: false, partitions: [] };
  const shapeOf = (value: Loose, name: string): unknown => {
    if (name.startsWith('KafkaJS'))
      return new value(name.includes('Aggregate') ? 'text' : details, name.includes('Groups') ? [] : { topic: 'a' });
    return typeof value === 'function' ? value : { ...value };
  };
  const names = Object.keys(library).filter((name) => name !== 'default');
  return Object.fromEntries(names.map((name) => [name, shapeOf((library as Loose)[name], name)]));
};

const objects: Program = async (context) => {
  const kafka = context.kafka();
  const clients = { producer: kafka.producer(), consumer: newConsumer(context), admin: kafka.admin() };
  const calls = Object.entries(clients).flatMap(([name, client]: [string, Loose]) => [
    [`${name} members`, () => Object.keys(client).sort()],
    [`${name} events`, () => client.events],
    [`${name} logger`, () => Object.keys(client.logger())],
    [`${name} unknown event`, () => client.on('unknown', () => undefined)],
    [`${name} in a proxy`, () => new Proxy(client, {}).logger() === client.logger()],
    [
      `${name} disconnect before connect`,
      async () => Object.keys(await eventsDuring(client, () => client.disconnect())),
    ],
  ]);
  const { producer, consumer } = clients;
  const position = { topic: 'a', partition: 0, offset: '0' };
  return outcomes({
    ...Object.fromEntries(calls),
    'Kafka in a proxy': () => new Proxy(kafka, {}).producer().isIdempotent(),
    'send before connect': () => producer.send({ topic: 'a', messages: [] }),
    'transaction without id': () => producer.transaction(),
    'idempotent without retries': () => kafka.producer({ idempotent: true, retry: { retries: 0 } }),
    'seek before run': () => consumer.seek(position),
    'commitOffsets before run': () => consumer.commitOffsets([position]),
    'pause before run': () => consumer.pause([position]),
    'paused before run': () => consumer.paused(),
    'stop before run': () => consumer.stop(),
    'describeGroup before run': async () => {
      await context.createTopic();
      return (await subscribed(context, consumer)).describeGroup();
    },
  });
};

async function eventsDuring(client: Admin | Consumer | Producer, work: () => Promise<unknown>) {
  const events = firstEvents(client);
  await work();
  return { ...events };
}

const admin: Program = async (context) => {
  const { admin, name } = context;
  const topic = name;
  await context.createTopic('a');
  const reassign = (replicas: number[]) => [{ topic, partitionAssignment: [{ partition: 0, replicas }] }];
  const alter = (config: string, value: string) =>
    admin.alterConfigs({ resources: [{ type: 2, name, configEntries: [{ name: config, value }] }] });
  const describe = (type: number, name: string, config: string) =>
    admin.describeConfigs({ includeSynonyms: false, resources: [{ type, name, configNames: [config] }] });
  const own = context.kafka().admin();
  return {
    ...(await eventsDuring(own, () => own.connect().then(() => own.disconnect()))),
    ...(await outcomes({
      listTopics: async () => (await admin.listTopics()).includes(name),
      listGroups: () =>
        context.commit(1).then(async () => (await admin.listGroups()).groups.filter(({ groupId }) => groupId === name)),
      'result of createPartitions': () => admin.createPartitions({ topicPartitions: [{ topic, count: 3 }] }),
      'too few partitions': () => admin.createPartitions({ topicPartitions: [{ topic, count: 1 }] }),
      'existing topic': () => admin.createTopics({ topics: [{ topic }] }),
      'existing and invalid topic': () => admin.createTopics({ topics: [{ topic }, { topic: 'a b' }] }),
      'topic with an assignment': () =>
        admin.createTopics({ topics: [{ topic: `${name}-2`, replicaAssignment: [{ partition: 0, replicas: [1] }] }] }),
      'metadata of an unknown topic': () => admin.fetchTopicMetadata({ topics: [`${name}-unknown`] }),
      'deleting an unknown topic': () => admin.deleteTopics({ topics: [`${name}-unknown`] }),
      'deleting an unknown group': () => admin.deleteGroups([`${name}-unknown`]),
      'describing an unknown group': () => admin.describeGroups([`${name}-unknown`]),
      'offset at the earliest time': () => admin.fetchTopicOffsetsByTimestamp(topic, -2).then((found) => found[0]),
      'deleting records beyond the end': () =>
        admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '9' }] }),
      'deleting records of an unknown partition': () =>
        admin.deleteTopicRecords({ topic, partitions: [{ partition: 9, offset: '0' }] }),
      'reassignment to an unknown broker': () => admin.alterPartitionReassignments({ topics: reassign([77]) }),
      'config without a value': () => describe(4, '1', 'broker.rack'),
      'config of an unknown topic': () => describe(2, `${name}-unknown`, 'retention.ms'),
      'unknown config': () => alter('unknown', '1'),
      'config that a later alterConfigs does not name': async () => {
        await alter('retention.ms', '9000000');
        await alter('cleanup.policy', 'delete');
        return describe(2, name, 'retention.ms');
      },
    })),
  };
};

const producer: Program = async (context) => {
  await context.createTopic();
  const topic = context.name;
  const { kafka, lines } = logging(context);
  const client = kafka.producer({ transactionalId: topic });
  const events = firstEvents(client);
  await context.connected(client);
  const send = (message: Loose, settings = {}) =>
    client.send({ topic, messages: [{ key: 'k', value: 'v', ...message }], ...settings });
  const seen = await outcomes({
    'acks 0': () => client.send({ topic: `${topic}-2`, acks: 0, messages: [{ value: 'v' }] }),
    'acks 2': () => send({}, { acks: 2 }),
    'a date as timestamp': () => send({ timestamp: new Date(1_500_000_000_000) }),
    buffers: () => send({ key: Buffer.from([255]), value: Buffer.alloc(0), headers: { a: Buffer.from('b') } }),
    'too large': () => send({ value: 'x'.repeat(2e6) }),
    'unknown partition': () => send({ partition: 9 }),
    'invalid topic': () => send({}, { topic: 'a b' }),
    stored: () => context.stored(),
  });
  const transaction = await client.transaction();
  Object.assign(
    seen,
    await outcomes({
      'members of a transaction': () => Object.keys(transaction).sort(),
      'second transaction': () => client.transaction(),
      'transaction.sendBatch': () =>
        transaction.sendBatch({ topicMessages: [{ topic, messages: [{ key: 'k', value: 'v' }] }] }),
      'transaction.abort': async () => [transaction.isActive(), await transaction.abort(), transaction.isActive()],
      'commit after abort': () => transaction.commit(),
      'send while disconnecting': () => Promise.all([client.disconnect(), send({})]),
    }),
  );
  await client.disconnect();
  kafka.producer({ idempotent: true, retry: { retries: 3 } });
  return { ...seen, ...events, ...lines('Connecting', 'Limiting retries', 'Request ApiVersions') };
};

const consumer: Program = async (context) => {
  await context.createTopic('a', 'b');
  const { kafka, lines } = logging(context);
  const client = kafka.consumer({ groupId: context.name, heartbeatInterval: 0, ...QUICK_CONSUMER });
  const events = firstEvents(client);
  const seen: Record<string, unknown> = {};
  await subscribed(context, client);
  await client.run({
    eachBatch: async (payload) => {
      const { batch, resolveOffset, uncommittedOffsets, isRunning, isStale } = payload;
      const { topic, partition, highWatermark, messages } = batch;
      const { key, value, offset, headers, attributes, timestamp, ...more } = messages[0]!;
      seen['fields of a batch'] = { topic, partition, highWatermark, count: messages.length };
      seen['fields of a message'] = { key, value, offset, headers, attributes, time: typeof timestamp };
      seen['undocumented fields of a message'] = Object.keys(more);
      seen['arguments of eachBatch'] = [Object.keys(payload).sort(), isRunning(), isStale()];
      seen['methods of a batch'] = [
        batch.isEmpty(),
        batch.firstOffset(),
        batch.lastOffset(),
        batch.offsetLag(),
        batch.offsetLagLow(),
      ];
      resolveOffset(offset);
      seen['uncommittedOffsets'] = uncommittedOffsets();
    },
  });
  await until(
    () => 'consumer.commit_offsets' in events && 'consumer.heartbeat' in events,
    'the consumer has committed',
  );
  seen['describeGroup'] = await client.describeGroup();
  seen['run twice'] = await outcomeOf(() => client.run());
  seen['subscribe after run'] = await outcomeOf(() => client.subscribe({ topics: ['a'] }));
  const all = [{ topic: context.name }];
  client.pause(all);
  let fetches = 0;
  client.on('consumer.fetch', () => void fetches++);
  await until(() => fetches > 2, 'a paused consumer emits the events of fetches');
  client.resume(all);
  const manual = await eventsDuring(client, () =>
    client.commitOffsets([{ topic: context.name, partition: 0, offset: '2' }]),
  );
  seen['event of commitOffsets'] = manual['consumer.commit_offsets'];
  await client.disconnect();
  return {
    ...seen,
    ...events,
    ...lines('Starting', 'Consumer has joined', 'Pausing', 'Resuming', 'Stopped', 'consumer#run'),
  };
};

const rebalance: Program = async (context) => {
  await context.createTopic();
  const config = { groupId: context.name, heartbeatInterval: 20, ...QUICK_CONSUMER };
  const [first, second] = [context.kafka().consumer(config), context.kafka().consumer(config)];
  const events = firstEvents(first);
  for (const each of [first, second])
    await (await subscribed(context, each)).run({ eachMessage: async () => undefined });
  return { event: events['consumer.rebalancing'] };
};

const crash: Program = async (context) => {
  await context.createTopic('a');
  const { kafka, line } = logging(context);
  const client = await subscribed(context, kafka.consumer({ groupId: context.name, ...QUICK_CONSUMER }));
  const events = firstEvents(client);
  let fields: string[] = [];
  await client.run({
    eachMessage: (payload) => {
      fields = Object.keys(payload).sort();
      return Promise.reject(new Error('the handler fails'));
    },
  });
  await until(() => 'consumer.crash' in events, 'the consumer has crashed');
  return { fields, event: events['consumer.crash'], handler: line('Error when calling'), log: line('Crash') };
};

const transactions: Program = async (context) => {
  await context.createTopic();
  const topic = context.name;
  const kafka = context.kafka();
  const writer = await context.connected(kafka.producer({ transactionalId: topic }));
  const client = await subscribed(context, kafka.consumer({ groupId: topic, ...QUICK_CONSUMER }));
  const ends: Loose[] = [];
  const seen: Record<string, unknown> = {};
  client.on('consumer.end_batch_process', ({ payload }) => void ends.push(payload));
  const write = async (ending: 'commit' | 'abort', high: string) => {
    const transaction = await writer.transaction();
    await transaction.send({ topic, messages: [{ value: ending, partition: 0 }] });
    await transaction[ending]();
    await until(() => ends.at(-1)?.highWatermark === high && ends.at(-1).offsetLag === '0', 'the lag is 0');
    seen[`last event after ${ending}`] = ends.at(-1);
  };
  const values: string[] = [];
  await client.run({
    eachBatch: async ({ batch }) => void values.push(...batch.messages.map(({ value }) => String(value))),
  });
  await write('commit', '2');
  await write('abort', '4');
  await client.stop();
  await context.write('input');
  await client.run({
    autoCommit: false,
    eachBatch: async ({ batch, resolveOffset, uncommittedOffsets }) => {
      resolveOffset(batch.lastOffset());
      const transaction = await writer.transaction();
      await transaction.sendOffsets({ consumerGroupId: topic, ...uncommittedOffsets() });
      await transaction.commit();
      seen['uncommittedOffsets'] = uncommittedOffsets();
    },
  });
  await until(() => 'uncommittedOffsets' in seen, 'the offsets are sent');
  return { ...seen, values };
};

const headers: Program = async (context) => {
  await context.createTopic();
  await context.write('a', [
    ['none', null],
    ['twice', null],
    ['twice', 'b'],
  ]);
  const seen: Record<string, unknown> = {};
  const client = await subscribed(context);
  await client.run({ eachMessage: async ({ message }) => void Object.assign(seen, message.headers) });
  await until(() => 'none' in seen, 'the message is read');
  await client.stop();
  return { ...seen, committed: await committed(context) };
};

const assigner: Program = async (context) => {
  await context.createTopic('old');
  const { name: topic, library } = context;
  await context.commit(0);
  let seen = {};
  const create = (parts: Loose) => {
    const { cluster } = parts;
    const plain = library.PartitionAssigners.roundRobin(parts);
    const partitions = [{ partition: 0 }, { partition: 1 }];
    const assign = async (group: Loose) => {
      seen = await outcomes({
        metadata: async () => {
          const { brokers, topicMetadata } = await cluster.metadata();
          return [brokers, topicMetadata.find((each: Loose) => each.topic === topic)];
        },
        fetchTopicsOffset: () => cluster.fetchTopicsOffset([{ topic, partitions, fromBeginning: false }]),
        offsetFetch: async () =>
          (
            await (
              await cluster.findGroupCoordinator({ groupId: topic })
            ).offsetFetch({ groupId: topic, topics: [{ topic, partitions }] })
          ).responses,
        findLeaderForPartitions: () => cluster.findLeaderForPartitions(topic, [0, 1]),
        findTopicPartitionMetadata: () => cluster.findTopicPartitionMetadata(topic),
        getNodeIds: () => cluster.getNodeIds(),
        defaultOffset: () => cluster.defaultOffset({ fromBeginning: true }),
      });
      return plain.assign(group);
    };
    return { ...plain, assign };
  };
  await consume(
    await subscribed(
      context,
      context.kafka().consumer({ groupId: topic, partitionAssigners: [create], ...QUICK_CONSUMER }),
    ),
    context,
  );
  return seen;
};

const logs: Program = async (context) => {
  const [port] = await unusedPorts(1);
  const unreachable = logging(context, { brokers: [`127.0.0.1:${port}`], retry: { retries: 1, initialRetryTime: 1 } });
  const failure: Loose = await outcomeOf(() => unreachable.kafka.admin().connect());
  const { kafka, lines } = logging(context, { logLevel: 4 });
  await outcomeOf(async () => (await context.connected(kafka.admin())).createTopics({ topics: [{ topic: 'a b' }] }));
  const logger = kafka.logger();
  logger.debug('hidden');
  logger.namespace('Own').warn('named', { extra: 1 });
  logger.namespace('Own', 1).info('own level');
  logger.setLogLevel(5);
  logger.debug('shown');
  return {
    'error of connect': failure.rejected.name,
    ...unreachable.lines('Connection error', 'Failed to connect to seed broker'),
    ...lines('Response CreateTopics', 'hidden', 'named', 'own level', 'shown'),
  };
};

export const programs = {
  exported,
  objects,
  admin,
  producer,
  consumer,
  rebalance,
  crash,
  transactions,
  headers,
  assigner,
  logs,
};
