import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { sluiceMirrors } from '../../../common/protocol/apis/sluice-mirrors.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { ScriptedBroker } from '../../cluster/scripted-broker.test-support.ts';
import { Admin } from './admin.ts';

/** Broker 1 refers to broker 2, which sends these responses in their order. */
async function start(context: TestContext, ...responses: unknown[]) {
  const brokers = [await ScriptedBroker.start(1), await ScriptedBroker.start(2)] as const;
  for (const broker of brokers) broker.peers = brokers;
  const requests: Record<string, unknown>[] = [];
  brokers[0].serve(sluiceMirrors, () => ({
    errorCode: ErrorCode.NOT_COORDINATOR,
    coordinator: 2,
    body: Buffer.alloc(0),
  }));
  brokers[1].serve(sluiceMirrors, ({ body }) => {
    requests.push(JSON.parse(body.toString()));
    return { errorCode: ErrorCode.NONE, coordinator: 2, body: Buffer.from(JSON.stringify(responses.shift())) };
  });
  const cluster = new Cluster({ bootstrapServers: `127.0.0.1:${brokers[0].port}`, retryBackoffMs: 1 });
  context.after(() => Promise.all([cluster.close(), ...brokers.map((each) => each.stop())]));
  return { admin: new Admin(cluster), requests };
}

test("a promotion polls with the same ID until it finishes, and rejects with the broker's error", async (context) => {
  const { admin, requests } = await start(context, { step: 'draining' }, { step: 'refused', refusal: 'orders grows' });
  await assert.rejects(admin.promoteMirror('old'), { code: 'POLICY_VIOLATION', message: 'mirror old: orders grows' });
  assert.equal(typeof requests[0]!['id'], 'string');
  assert.deepEqual(requests[0], requests[1]);
});

test('a verification follows the cursor and sums the partial results', async (context) => {
  const difference = { subject: 'orders-0', message: 'differs', remedy: null };
  const part = { partitions: 1, comparedBatches: 3, differences: [difference] };
  const { admin, requests } = await start(context, { ...part, cursor: 'next' }, { ...part, cursor: null });
  assert.deepEqual(await admin.verifyMirror('old'), {
    partitions: 2,
    comparedBatches: 6,
    differences: [difference, difference],
  });
  assert.deepEqual(
    requests.map((each) => each['cursor']),
    [null, 'next'],
  );
});
