/**
 * One group with members of Sluice's client, Java and confluent-kafka. Members join, fail and leave while records are written.
 * Each client must understand the assignments of the others, every record must be read, and no partition may have two owners.
 */
import { after, before, test } from 'node:test';
import { BackgroundProducer } from '../harness/clients/background-producer.ts';
import { runOne } from '../harness/clients/client.ts';
import { findFirst } from '../harness/clients/clients.ts';
import { GroupBroker } from '../harness/clients/group-broker.ts';
import { findMember, GroupMembers, sluiceMember } from '../harness/clients/group-members.ts';
import { findPythonClient, requireToolchain } from '../harness/system/toolchain.ts';

const PARTITIONS = 12;
const MIN_RECORDS = 20_000;
const TIMEOUT_MS = 60_000;

let broker: GroupBroker;
before(async () => {
  broker = await GroupBroker.start();
});
after(() => broker?.remove());

for (const protocol of ['classic', 'consumer'] as const) {
  test(`a ${protocol} group of several clients reads every record while members join, fail and leave`, async (context) => {
    const python = requireToolchain(context, await findPythonClient());
    const admin = requireToolchain(context, await findFirst(['confluent-kafka', 'java', 'franz-go']));
    const confluent = requireToolchain(context, await findMember('confluent-kafka'));
    const java = requireToolchain(context, await findMember('java'));
    if (python === undefined || admin === undefined || confluent === undefined || java === undefined) return;
    const topic = `mixed-${protocol}`;
    await runOne(admin(broker.bootstrap), { op: 'createTopics', topics: [{ name: topic, partitions: PARTITIONS }] });
    const options = { bootstrap: broker.bootstrap, group: topic, topic, protocol };
    const sluice = sluiceMember('cooperative-sticky');
    const members = new GroupMembers();
    const producer = new BackgroundProducer(python, [broker.bootstrap, topic, String(PARTITIONS), '2000']);
    context.after(async () => {
      await producer.stop();
      await members.stopAll();
    });
    const rebalanceTimesMs: number[] = [];
    const waitForRebalance = async (): Promise<void> => {
      rebalanceTimesMs.push(await members.waitUntilBalanced(PARTITIONS, TIMEOUT_MS));
    };
    const names: string[] = [];
    for (const invocation of [sluice, java, confluent, sluice]) {
      names.push(members.start(invocation, options));
      await waitForRebalance();
    }
    await members.kill(names.shift()!);
    await waitForRebalance();
    // This is the Java member. The leader is now confluent-kafka or Sluice's client.
    await members.stop(names.shift()!);
    await waitForRebalance();
    names.push(members.start(java, options));
    await waitForRebalance();
    await members.stop(names.shift()!);
    await waitForRebalance();
    await members.waitFor(
      `${MIN_RECORDS} records are written`,
      TIMEOUT_MS,
      () => producer.acknowledged.size >= MIN_RECORDS,
    );
    const written = await producer.stop();
    await members.waitFor('every record is read', TIMEOUT_MS, () => written.missingIn(members.readOffsets) === 0);
    members.assertExclusiveOwnership();
    context.diagnostic(`${written.size} records; ms until partitions were balanced: ${rebalanceTimesMs.join(', ')}`);
  });
}
