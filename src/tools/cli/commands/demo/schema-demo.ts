/** The schema part of the demo: a topic that accepts only Avro records. */

import { string } from '../../../../client/base/serializers.ts';
import { Client, withoutOutageLog } from '../../../../client/public/client.ts';
import { avro } from '../../../../client/schemas/serdes.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { colours } from '../../output/colours.ts';
import { printLine } from '../../output/output.ts';

const ORDERS = 30;
const ITEMS = ['lamp', 'chair', 'desk'];
const SCHEMA = {
  type: 'record',
  name: 'Order',
  namespace: 'demo',
  fields: [
    { name: 'orderId', type: 'long' },
    { name: 'item', type: 'string' },
    { name: 'quantity', type: 'int' },
  ],
};

/** Throws DEMO_FAILED if the topic accepts a record without a schema. */
export async function runSchemaDemo(brokers: string, topic: string, signal: AbortSignal): Promise<void> {
  await using client = withoutOutageLog(new Client({ brokers, clientId: 'sluice-demo', clusterId: 'any' }));
  const admin = client.admin();
  await admin.createTopic({ name: topic, configs: { 'sluice.value.schema.payload.validation': 'true' } }, { signal });
  const producer = client.producer({ key: string, value: avro({ schema: SCHEMA }) });
  await Promise.all(
    Array.from({ length: ORDERS }, (_, index) => {
      const value = { orderId: 4700 + index, item: ITEMS[index % ITEMS.length], quantity: 1 + (index % 4) };
      return producer.send({ topic, key: String(value.orderId), value });
    }),
  );
  try {
    await client.producer().send({ topic, value: 'not an order' });
  } catch (error) {
    if (!(error instanceof SluiceError) || error.code !== 'INVALID_RECORD') throw error;
    printLine(`  ${colours.green('✓')} ${topic} has ${ORDERS} orders in Avro, and rejects a record without a schema`);
    return;
  }
  throw new SluiceError('DEMO_FAILED', `${topic} accepted a record without a schema`);
}
