/** A client that outlives its cluster, whose successor assigns the same schema IDs to other schemas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { avro, Client, startBroker } from '../../../src/index.ts';

const recordWith = (name: string) => ({ type: 'record', name: 'Entry', fields: [{ name, type: 'string' }] });

test('a producer and a consumer use the schema IDs of the new cluster', async (context) => {
  const { mock } = context.mock.method(process, 'emitWarning', () => undefined);
  const first = await startBroker({ schemaRegistry: true });
  const client = new Client({ brokers: first.bootstrapServers, clusterId: 'any' });
  const producer = client.producer({ value: avro({ schema: recordWith('order') }) });
  await producer.send({ topic: 'orders', value: { order: 'lost' } });
  const records = client
    .consumer({ topics: ['orders'], groupId: 'g', offsetReset: 'earliest', value: avro() })
    [Symbol.asyncIterator]();
  const nextValue = async () => ({ ...((await records.next()).value.value as object) });
  assert.deepEqual(await nextValue(), { order: 'lost' });
  await first.close();

  const second = await startBroker({ schemaRegistry: true, port: first.port });
  context.after(() => client.close({ timeoutMs: 0 }).finally(() => second.close()));
  await using other = new Client({ brokers: second.bootstrapServers });
  const subject = { subject: () => 'refunds-value', schema: recordWith('refund') };
  await other.producer({ value: avro(subject) }).send({ topic: 'orders', value: { refund: 'a' } });

  const send = () => producer.send({ topic: 'orders', value: { order: 'b' } });
  await assert.rejects(send(), { code: 'SCHEMA_NOT_FOUND', retriable: true });
  await send();
  assert.deepEqual([await nextValue(), await nextValue()], [{ refund: 'a' }, { order: 'b' }]);
  assert.equal(
    mock.calls.filter(({ arguments: [text] }) => /continues with the new cluster/.test(`${text}`)).length,
    1,
  );
});
