/** Produces a test's input records. */

import { anObject, checked, checkOptions, iterable, listOf, text } from '../client/base/arguments.ts';
import { type Content, type Serializer, serializer, unchanged } from '../client/base/serializers.ts';
import type { OutgoingRecord, Receipt } from '../client/typed/producer.ts';
import type { RunningCluster } from './running-cluster.ts';
import { checkAvailable } from './stopped-brokers.ts';

export type TestRecord<K = Content, V = Content> = Omit<OutgoingRecord<K, V>, 'topic'>;

export interface ProduceOptions<K, V> {
  readonly key?: Serializer<K>;
  readonly value?: Serializer<V>;
}

/** @internal */
export async function produce<K, V>(
  running: RunningCluster,
  topic: string,
  records: Iterable<TestRecord<K, V>>,
  serializers: ProduceOptions<K, V> = {},
): Promise<Receipt[]> {
  checked('topic', topic, text);
  const remedy = "Pass records such as [{ key: 'a', value: 'b' }].";
  const list = checked('records', [...checked('records', records, iterable, remedy)], listOf(anObject), remedy);
  checkOptions(checked('serializers', serializers, anObject), { key: serializer, value: serializer });
  const named = list.flatMap(({ partition }) => partition ?? []);
  await checkAvailable(running, { topic, partitions: named.length === list.length ? named : undefined, writes: true });
  const client = running.internalClient;
  if (running.image?.topics.byName.has(topic) === false) {
    for (const outcome of await client.admin().createTopics([{ name: topic }])) {
      if (!outcome.ok && outcome.error.code !== 'TOPIC_ALREADY_EXISTS') throw outcome.error;
    }
    await running.settle();
  }
  // Without a serializer, the type is `Content`.
  const plain = unchanged as Serializer<unknown>;
  const producer = client.producer<K, V>({ key: serializers.key ?? plain, value: serializers.value ?? plain });
  try {
    return await producer.sendAll(list.map((record) => ({ ...record, topic })));
  } finally {
    await producer.close();
  }
}
