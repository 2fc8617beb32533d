/** Requests that are small on the wire, but have so many partitions that they are large once decoded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { batchOf, producedOf, produceTo } from '../../harness/protocol/partition-io.ts';
import { TestConnection } from '../../harness/protocol/test-connection.ts';
import { startSluice } from '../../harness/sluice/sluice-process.ts';
import { makeTopic } from '../../harness/sluice/test-broker.ts';

const CONNECTIONS = 48;
const PARTITIONS = 19_000;
const topic = 'wide';

test('a 256 MiB broker answers many wide Produce requests at once, in the order of each connection', async (context) => {
  // A heap of this size is what such a container has left, and ends the process where the kernel would.
  const broker = await startSluice({
    nodeFlags: ['--max-old-space-size=128'],
    environment: { SLUICE_BROKER_MEMORY_BYTES: String(256 * 2 ** 20) },
  });
  const connections = Array.from({ length: CONNECTIONS }, () => new TestConnection(broker.port));
  context.after(() => {
    for (const connection of connections) connection.close();
    return broker.remove();
  });
  await makeTopic(connections[0]!, topic);
  await Promise.all(connections.map((connection) => produceTo(connection, { topic }, batchOf(['connected']))));
  const partitionData = Array.from({ length: PARTITIONS }, (_, index) => ({
    index,
    records: index === 0 ? batchOf(['wide']) : null,
  }));
  const body = { transactionalId: null, acks: -1, timeoutMs: 60_000, topicData: [{ name: topic, partitionData }] };
  await Promise.all(
    connections.map(async (connection) => {
      const [wide, next] = await Promise.all([
        connection.request(produce, 9, body).then(producedOf),
        produceTo(connection, { topic }, batchOf(['next'])),
      ]);
      assert.deepEqual([wide.errorCode, next.errorCode], [ErrorCode.NONE, ErrorCode.NONE]);
      assert.ok(wide.baseOffset < next.baseOffset, 'a small request does not overtake one that waits for memory');
    }),
  );
});
