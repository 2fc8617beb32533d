/**
 * Correct and incorrect uses of the package's types. `declarations.test.ts` compiles this file against the built
 * declarations; it never runs.
 */
import {
  type Admin,
  type BrokerVersions,
  Client,
  type Consumer,
  type ConsumerEvents,
  type Content,
  type GroupDescription,
  json,
  type PartitionError,
  type PartitionLag,
  type Producer,
  type ProducerEvents,
  type Receipt,
  SluiceError,
  type SluiceErrorCode,
  startBroker,
  string,
  type TopicInfo,
} from 'sluice';

interface Order {
  readonly item: string;
}

const topicPartition = { topic: 'orders', partition: 0 };
declare const client: Client;
declare const admin: Admin;

export async function produce(): Promise<void> {
  const both: Producer<string, Order> = client.producer({ key: string, value: json<Order>(), lingerMs: 1 });
  const valueOnly: Producer<Content, Order> = client.producer({ value: json<Order>() });
  const keyOnly: Producer<string, Content> = client.producer({ key: string });
  const neither: Producer<Content, Content> = client.producer({ acks: 1 });
  const receipt: Receipt = await both.send({ topic: 'orders', key: 'a', value: { item: 'lamp' } });
  const next: bigint = receipt.offset + 1n;
  await valueOnly.send({ topic: 'orders', key: Buffer.of(1), value: { item: `after ${next}` } });
  await neither.send({ topic: 'orders', key: 'a', value: 'text' });
  // @ts-expect-error: the value is not an order
  await valueOnly.send({ topic: 'orders', value: 'lamp' });
  // @ts-expect-error: the key is not a string
  await keyOnly.send({ topic: 'orders', key: 7, value: 'text' });
  // @ts-expect-error: types other than bytes need serializers
  client.producer<string, Order>({});
  // @ts-expect-error: the option does not exist
  client.producer({ lingerMillis: 5 });
  // @ts-expect-error: there is no such public field
  both.onClosed = undefined;
  // @ts-expect-error: all producers share this serializer
  string.serialize = () => '';
}

export async function consume(): Promise<void> {
  const consumer: Consumer<Buffer, Order> = client.consumer({
    groupId: 'billing',
    topics: ['orders'],
    value: json<Order>(),
    onAssigned: (partitions) => partitions.map(({ topic }) => topic.length).forEach(String),
  });
  const plain: Consumer<Buffer, Buffer> = client.consumer();
  for await (const { key, value, offset } of consumer) {
    const bytes: Buffer | null = key;
    const item: string | undefined = value?.item;
    await consumer.commit([{ ...topicPartition, offset: offset + 1n }]);
    if (item === bytes?.toString()) break;
  }
  consumer.seek(topicPartition, 5n);
  plain.seek(topicPartition, 5);
  // @ts-expect-error: offsets of records are bigints
  await consumer.commit([{ ...topicPartition, offset: 5 }]);
  // @ts-expect-error: the topics are missing
  consumer.subscribe();
}

export async function administrate(): Promise<void> {
  const topics: TopicInfo[] = await admin.listTopics();
  const versions: BrokerVersions[] = await admin.describeVersions();
  const group: GroupDescription = await admin.describeGroup('billing');
  const lag: PartitionLag[] = [...(await admin.groupLag('billing')), ...(await admin.groupLag(group))];
  const ends: (bigint | undefined)[] = lag.map(({ end }) => end);
  await admin.createTopic({ name: `${topics.length} ${versions.length}`, partitions: ends.length });
  const [deleted] = await admin.deleteRecords([{ ...topicPartition, before: 'latest' }]);
  if (deleted !== undefined && !deleted.ok) throw deleted.error;
  // @ts-expect-error: the resource type is 'topic'
  await admin.describeConfigs([{ type: 'topics', name: 'orders' }]);
}

export function handle(error: unknown): SluiceErrorCode | undefined {
  if (!(error instanceof SluiceError)) return undefined;
  if (error.code === 'RECORD_TOO_LARGE' || error.code === 'TOPIC_ALREADY_EXISTS') return error.code;
  // @ts-expect-error: the code is misspelt
  if (error.code === 'RECORD_TO_LARGE') return undefined;
  return error.code;
}

export function observe(
  failure: PartitionError,
  truncated: ConsumerEvents['truncated'],
  committed: ConsumerEvents['committed'],
  acknowledged: ProducerEvents['acknowledged'],
): readonly (bigint | undefined)[] {
  const offsets = [failure.position, failure.nextPosition, truncated.position, truncated.divergentOffset];
  return [...offsets, acknowledged.firstOffset, ...committed.points.map(({ offset }) => offset)];
}

export async function embed(fromFile: Readonly<Record<string, string>>): Promise<void> {
  await startBroker({
    config: { 'num.partitions': 3, 'auto.create.topics.enable': false, 'log.retention.ms': '1000' },
  });
  await startBroker({
    config: { 'listener.name.internal.ssl.client.auth': 'none', 'log.cleanup.policy': ['compact'] },
  });
  await startBroker({ config: fromFile });
  // @ts-expect-error: the option is misspelt
  await startBroker({ config: { 'num.partition': 3 } });
  // @ts-expect-error: the option is a number
  await startBroker({ config: { 'num.partitions': true } });
  // @ts-expect-error: a client needs the address of a broker
  new Client({});
}
