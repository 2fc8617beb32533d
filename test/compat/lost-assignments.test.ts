/** After a heartbeat times out, librdkafka reconnects and repeats it, without the full request that KIP-848 calls for. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { consumerGroupHeartbeat } from '../../src/common/protocol/apis/consumer-group-heartbeat.ts';
import { decodeResponseFrame } from '../../src/common/protocol/frames.ts';
import { Client } from '../../src/index.ts';
import { findMember, GroupMembers } from '../harness/clients/group-members.ts';
import { type RecordedFrame, startRecordingProxy } from '../harness/protocol/recording-proxy.ts';
import { startSluice } from '../harness/sluice/sluice-process.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const PARTITIONS = 4;
const TIMEOUT_MS = 60_000;

test('librdkafka members rebalance although the responses that revoke and add partitions are lost', async (context) => {
  const member = requireToolchain(context, await findMember('confluent-kafka'));
  if (member === undefined) return;
  const [port, brokerPort] = (await unusedPorts(2)) as [number, number];
  const bootstrap = `127.0.0.1:${port}`;
  const victims = new Set<string | null>();
  /** Drops the first response that gives each member half of the partitions. */
  const drops = ({ apiKey, apiVersion, bytes }: RecordedFrame): boolean => {
    if (apiKey !== consumerGroupHeartbeat.key) return false;
    const { memberId, assignment } = decodeResponseFrame(consumerGroupHeartbeat, apiVersion, bytes).body;
    if (assignment?.topicPartitions[0]?.partitions.length !== PARTITIONS / 2 || victims.has(memberId)) return false;
    victims.add(memberId);
    return true;
  };
  const proxy = await startRecordingProxy({ port, brokerPort, drops });
  const broker = await startSluice({
    port: brokerPort,
    settings: { 'advertised.listeners': `PLAINTEXT://${bootstrap}` },
  });
  const members = new GroupMembers();
  context.after(async () => {
    await members.stopAll();
    await broker.remove();
    await proxy.close();
  });
  await using client = new Client({ brokers: bootstrap });
  await client.admin().createTopic({ name: 'orders', partitions: PARTITIONS });

  for (let count = 0; count < 2; count++) {
    members.start(member, { bootstrap, group: 'billing', topic: 'orders', protocol: 'consumer' });
    await members.waitUntilBalanced(PARTITIONS, TIMEOUT_MS);
  }
  assert.equal(victims.size, 2);
  members.assertExclusiveOwnership();
});
