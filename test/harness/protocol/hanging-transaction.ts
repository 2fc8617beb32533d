import assert from 'node:assert/strict';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';

/** Before version 12, a broker that does not verify transactions accepts those that no coordinator has begun. */
const VERSION_WITHOUT_COORDINATOR = 11;

/** Writes a record of a transaction that has been hanging for `ageMs`. */
export async function leaveTransactionOpen(bootstrapServers: string, topic: string, ageMs = 3_600_000): Promise<void> {
  const timestamp = Date.now() - ageMs;
  const producer = { producerId: 4000, producerEpoch: 0, baseSequence: 0, transactional: true };
  const records = buildBatch({ ...producer, records: [{ key: null, value: Buffer.from('x'), timestamp }] });
  await using cluster = new Cluster({ bootstrapServers });
  const { leader } = await cluster.leader(topic, 0);
  const connection = await cluster.connection(leader);
  const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }];
  const request = { transactionalId: 'gone', acks: -1, timeoutMs: 10_000, topicData };
  const { responses } = await connection.request(produce, request, { atMostVersion: VERSION_WITHOUT_COORDINATOR });
  assert.equal(responses[0]!.partitionResponses[0]!.errorCode, 0);
}
