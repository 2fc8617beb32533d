/** A group whose member does not move on: what `doctor`, `groups describe` and the console show, and how it is skipped. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { Client } from '../../../src/client/public/client.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import type { GroupDetails, GroupSummary } from '../../../src/tools/console/api/api-types.ts';
import { Findings } from '../../../src/tools/inspect/checks/findings.ts';
import { reportStandstills } from '../../../src/tools/inspect/checks/group-checks.ts';
import { timedOffsets } from '../../../src/tools/inspect/cluster/all-groups.ts';
import { findStandstills } from '../../../src/tools/inspect/lag/stuck-groups.ts';
import { openConsole } from '../../harness/console/console-client.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { argumentsOf, problemsOf } from '../../harness/sluice/suggestions.ts';
import { type InProcessNode, startTestBroker } from '../../harness/sluice/test-broker.ts';

const HOUR_MS = 3_600_000;
const sluice = new SluiceCommand();
let broker: InProcessNode;
let brokers: string;
let client: Client;

before(async () => {
  const config = {
    'group.initial.rebalance.delay.ms': '0',
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
  };
  broker = await startTestBroker({ config });
  brokers = `127.0.0.1:${broker.port}`;
  client = new Client({ brokers });
});

after(async () => {
  await client.close();
  await broker.close();
});

async function stuckFindings(stuckAfter = '0s') {
  const found = await problemsOf(sluice, ['--brokers', brokers, '--stuck-after', stuckAfter]);
  return found.filter(({ check }) => check === 'stuck-group');
}

/** A member that holds partition 0 and commits nothing. */
async function idleMember(groupId: string, topic: string, offset: bigint) {
  await client.admin().commitGroupOffsets(groupId, [{ topic, partition: 0, offset, metadata: 'kept' }]);
  const consumer = client.consumer({ groupId, topics: [topic], autoCommit: false, isolation: 'read_uncommitted' });
  for await (const _ of consumer) break;
  return consumer;
}

async function fill(topic: string, input: string): Promise<void> {
  await client.admin().createTopic({ name: topic, partitions: 1 });
  await sluice.output(['produce', topic, '--brokers', brokers], { input });
}

it('doctor shows the record at which a group is stuck, and groups skip skips it once the member has stopped', async () => {
  const group = "-the shop's billing";
  await fill('orders', 'lamp\n{broken\u001b\ndesk\n');
  await using member = await idleMember(group, 'orders', 1n);
  assert.deepEqual(await stuckFindings('1h'), []);
  const [finding] = await stuckFindings();
  assert.match(finding!.message, /stuck for \d+ s at offset 1 of orders-0: key null, value "\{broken\\u001b"$/);
  assert.ok(finding!.remedy!.includes(finding!.commands![0]!), 'for programs that show only the remedy');
  const describe = ['groups', 'describe', '--all', '--stuck-after', '0s', '--brokers', brokers];
  const [row] = await sluice.json<Record<string, unknown>[]>('groups describe', describe);
  assert.deepEqual([row!['stuckCause'], row!['stuckOffset'], row!['stuckValue']], ['record', 1, '{broken\u001b']);
  assert.ok((await sluice.run(describe)).stderr.includes(finding!.commands![0]!));

  assert.doesNotMatch(finding!.remedy!, /skip/i, 'the member may only be slow');
  assert.equal(JSON.parse(await sluice.output(argumentsOf(finding!.commands![0]!))).offset, 1);
  const skip = [...`groups skip --topic orders:0 --offset 1 --execute --brokers ${brokers} --`.split(' '), group];
  assert.match((await sluice.run(skip.toSpliced(2, 0, '--wait', '0s'))).stderr, /error: .* has 1 active member/);
  let stop = (): void => undefined;
  const stopped = new Promise<void>((resolve) => (stop = resolve)).then(() => member.close());
  const { code, stderr } = await sluice.run(skip, { onError: (text) => text.includes('waiting') && stop() });
  assert.equal(code, 0, stderr);
  await stopped;
  const [committed] = await client.admin().groupOffsets(group);
  assert.deepEqual([committed!.offset, committed!.metadata], [2n, 'kept']);
  assert.match((await sluice.run(skip)).stderr, /reads offset 2 of orders-0 next, not 1/, 'a second run skips nothing');
  assert.deepEqual(await stuckFindings(), [], 'a group without members is not stuck');
});

it('doctor reports a group blocked by an open transaction until it is aborted, and groups skip is rejected', async () => {
  await fill('payments', 'first\n');
  await using producer = client.producer({ transactionalId: 'checkout' });
  let end = (): void => undefined;
  const open = producer.transaction(async (transaction) => {
    await transaction.send({ topic: 'payments', value: Buffer.from('open') });
    await new Promise<void>((resolve) => (end = resolve));
  });
  await using _ = await idleMember('ledger', 'payments', 1n);
  const finding = await eventually(async () => (await stuckFindings())[0] ?? assert.fail('not stuck'));
  assert.match(finding.message, /offset 1 of payments-0, where an open transaction of checkout begins/);
  const refused = await sluice.run(['groups', 'skip', 'ledger', '--topic', 'payments:0', '--brokers', brokers]);
  assert.match(refused.stderr, /is at an open transaction/);
  await sluice.output(argumentsOf(finding.commands![0]!));
  await eventually(async () => assert.deepEqual(await stuckFindings(), []));
  end();
  await assert.rejects(open);
});

it('skips no committed record for a consumer that may be stuck at an aborted one', async () => {
  await fill('refunds', 'first\n');
  await using producer = client.producer({ transactionalId: 'refunder' });
  const send = (value: string) =>
    producer.transaction(async (transaction) => {
      await transaction.send({ topic: 'refunds', value: Buffer.from(value) });
      if (value === 'poison') throw new Error('abort');
    });
  await assert.rejects(send('poison'));
  await send('good');
  await using member = await idleMember('refunding', 'refunds', 1n);
  const { message } = await eventually(async () => {
    const [finding] = await stuckFindings();
    assert.match(String(finding?.message), /value "good"/);
    return finding!;
  });
  assert.match(
    message,
    /read_uncommitted first receive aborted records, starting at offset 1: key null, value "poison"$/,
  );
  await member.close();
  const newOffset = async (args: readonly string[]) =>
    (await sluice.json<{ newOffset: number }[]>('groups skip', args))[0]!.newOffset;
  assert.equal(await newOffset(['groups', 'skip', 'refunding', '--topic', 'refunds:0', '--brokers', brokers]), 3);
  const skip = `groups skip refunding --topic refunds:0 --brokers ${brokers} --offset`.split(' ');
  assert.equal(await newOffset([...skip, '3']), 4);
  assert.equal(await newOffset([...skip, '1', '--execute']), 3);
});

it('reports how much of the lag has been deleted, and computes the lag as Kafka does', async () => {
  await fill('trimmed', 'a\nb\nc\nd\n');
  await client.admin().commitGroupOffsets('late', [{ topic: 'trimmed', partition: 0, offset: 1n }]);
  await sluice.output(['topics', 'delete-records', 'trimmed', '--before', '3', '--brokers', brokers]);
  const describe = ['groups', 'describe', 'late', '--brokers', brokers];
  const [row] = await sluice.json<Record<string, unknown>[]>('groups describe', describe);
  assert.deepEqual([row!['lag'], row!['deleted']], [3, 2]);
  await using page = await openConsole({ bootstrapServers: brokers });
  assert.equal((await page.call<GroupDetails>('GET', '/api/groups/late')).partitionList[0]!.deleted, 2);
});

it('the console marks a stuck group, and skips its record only once the group is empty', async () => {
  await fill('mails', 'poison\n');
  await using member = await idleMember('mailer', 'mails', 0n);
  const clock = Object.assign(Object.create(systemClock), { wallMs: () => systemClock.wallMs() + HOUR_MS });
  await using page = await openConsole({ bootstrapServers: brokers }, undefined, { clock });
  const listed = await page.call<GroupSummary[]>('GET', '/api/groups');
  assert.deepEqual(
    listed.filter(({ isStuck }) => isStuck).map(({ id }) => id),
    ['mailer'],
  );
  const { stuckList } = await page.call<GroupDetails>('GET', '/api/groups/mailer');
  assert.match(stuckList![0]!.message, /stuck for 6\d min at offset 0 of mails-0: key null, value "poison"/);
  const request = ['POST', '/api/groups/mailer/skip', { topic: 'mails', partition: 0, offset: '0' }] as const;
  assert.equal(await page.failure(...request), 'NON_EMPTY_GROUP');
  await member.close();
  await page.call(...request);
  assert.equal(await page.failure(...request), 'NOTHING_TO_SKIP');
});

it('stuck time is measured from the first commit of an offset, so a group that works through old records is not stuck', async () => {
  await client.admin().createTopic({ name: 'backlog', partitions: 1 });
  await using producer = client.producer();
  for (const value of ['a', 'b', 'c'])
    await producer.send({ topic: 'backlog', value: Buffer.from(value), timestamp: 1000 });
  await using cluster = new Cluster({ bootstrapServers: brokers });
  const commit = async (offset: bigint) => {
    await client.admin().commitGroupOffsets('replay', [{ topic: 'backlog', partition: 0, offset }]);
    return (await timedOffsets(cluster, 'replay', 1))[0]!;
  };
  const first = await commit(1n);
  await eventually(async () => assert.ok(systemClock.wallMs() > first.unchangedSince!));
  assert.deepEqual(await commit(1n), first);
  const moved = await commit(2n);
  assert.ok(moved.unchangedSince! > first.unchangedSince!);
  const members = [{ id: 'm', instanceId: null, clientId: 'c', host: 'h', assignment: [moved] }];
  const count = async (unchangedSince: number | undefined) => {
    const group = { id: 'replay', type: 'classic', members, offsets: [{ ...moved, unchangedSince }] };
    return (await findStandstills(cluster, [group], { endOf: () => 3, stuckAfterMs: HOUR_MS })).stuck.length;
  };
  assert.deepEqual([await count(moved.unchangedSince), await count(undefined), await count(1000)], [0, 0, 1]);
});

it('cluster downtime does not count toward the time that a group is stuck', async (context) => {
  const dataDirectory = makeTemporaryDirectory('sluice-outage');
  context.after(() => rmSync(dataDirectory, { recursive: true, force: true }));
  const config = { 'offsets.topic.num.partitions': '1' };
  {
    await using first = await startTestBroker({ dataDirectory, config });
    await using own = new Client({ brokers: `127.0.0.1:${first.port}` });
    await own.admin().createTopic({ name: 'orders', partitions: 1 });
    await own.admin().commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0n }]);
  }
  const clock = { ...systemClock, wallMs: () => systemClock.wallMs() + HOUR_MS };
  const startMs = clock.wallMs();
  await using second = await startTestBroker({ dataDirectory, config, clock });
  await using cluster = new Cluster({ bootstrapServers: `127.0.0.1:${second.port}` });
  const [offset] = await eventually(() => timedOffsets(cluster, 'billing', 1));
  assert.ok(offset!.unchangedSince! >= startMs);
});

it('reports a member as slow if it is behind in a partition that it commits, and suggests no skip', async () => {
  await client.admin().createTopic({ name: 'parcels', partitions: 3 });
  const partitions = [0, 1, 2].map((partition) => ({ topic: 'parcels', partition }));
  await client.producer().sendAll(partitions.map((each) => ({ ...each, value: 'box', timestamp: 1000 })));
  await using cluster = new Cluster({ bootstrapServers: brokers });
  const report = async (movedAt: readonly number[], assignments: readonly (readonly number[])[]) => {
    const members = assignments.map((own, id) => {
      return { id: `m${id}`, instanceId: null, clientId: 'c', host: 'h', assignment: own.map((at) => partitions[at]!) };
    });
    const offsets = partitions.map((each, at) => ({ ...each, offset: 0, unchangedSince: movedAt[at] }));
    const findings = new Findings();
    const group = { id: 'labels', type: 'classic', members, offsets };
    reportStandstills(await findStandstills(cluster, [group], { endOf: () => 1, stuckAfterMs: HOUR_MS }), findings);
    return findings.all.map(({ check, commands = [] }) =>
      [check, ...commands.flatMap((each) => /parcels:\d/.exec(each) ?? [])].join(),
    );
  };
  const now = systemClock.wallMs();
  assert.deepEqual(await report([now, 1000, 1000], [[0, 1, 2]]), ['slow-group']);
  assert.deepEqual(await report([1000, 1000, 1000], [[0, 1, 2]]), ['stuck-group']);
  assert.deepEqual(await report([now, 1000, 1000], [[0, 1], [2]]), ['stuck-group', 'slow-group']);
});

it('names the blocked offset of a member that keeps up elsewhere, and tells no committing member to skip', async () => {
  await client.admin().createTopic({ name: 'crates', partitions: 3 });
  const partitions = [0, 1, 2].map((partition) => ({ topic: 'crates', partition }));
  const now = systemClock.wallMs();
  const times = [1000, 1000, now];
  await client
    .producer()
    .sendAll(partitions.flatMap((each) => times.map((timestamp) => ({ ...each, value: 'box', timestamp }))));
  const members = [{ id: 'm', instanceId: null, clientId: 'c', host: 'h', assignment: partitions }];
  for (const [situation, others, end, check] of [
    ['no lag elsewhere', [3, 3], 3, 'stuck-group'],
    ['live traffic between two commits', [2, 3], 3, 'stuck-group'],
    ['behind in another partition', [2, 1], 3, 'slow-group'],
    ['no lag elsewhere, with old timestamps', [2, 2], 2, 'stuck-group'],
  ] as const) {
    await using cluster = new Cluster({ bootstrapServers: brokers });
    const offsets = [1, ...others].map((offset, at) => ({
      ...partitions[at]!,
      offset,
      unchangedSince: at === 0 ? 1000 : now,
    }));
    const group = { id: 'packing', type: 'classic', members, offsets };
    const findings = new Findings();
    reportStandstills(await findStandstills(cluster, [group], { endOf: () => end, stuckAfterMs: HOUR_MS }), findings);
    assert.deepEqual(
      findings.all.map((each) => [each.check, each.records]),
      [[check, [{ ...partitions[0], offset: 1 }]]],
      situation,
    );
    const text = JSON.stringify(findings.all);
    assert.match(text, /offset 1 of crates-0/);
    assert.doesNotMatch(text, /skip/i);
    assert.equal(/add consumers/i.test(text), check === 'slow-group', situation);
  }
  // Two stalled partitions give one finding. They may be waiting their turn if the member has just finished a backlog.
  for (const [end, check] of [
    [3, 'stuck-group'],
    [2, 'slow-group'],
  ] as const) {
    await using cluster = new Cluster({ bootstrapServers: brokers });
    const offsets = partitions.map((each, at) => ({
      ...each,
      offset: at === 0 ? end : 1,
      unchangedSince: at === 0 ? now : 1000,
    }));
    const group = { id: 'packing', type: 'classic', members, offsets };
    const findings = new Findings();
    reportStandstills(await findStandstills(cluster, [group], { endOf: () => end, stuckAfterMs: HOUR_MS }), findings);
    assert.deepEqual(
      findings.all.map((each) => [each.check, each.records?.length]),
      [[check, 2]],
    );
  }
});

it('does not count idle time before consumers start, but keeps counting while they crash and restart', async () => {
  let aheadMs = 0;
  const clock = { ...systemClock, wallMs: () => systemClock.wallMs() + aheadMs };
  const config = { 'offsets.topic.num.partitions': '1', 'group.initial.rebalance.delay.ms': '0' };
  await using own = await startTestBroker({ config, clock });
  await using user = new Client({ brokers: `127.0.0.1:${own.port}` });
  await using cluster = new Cluster({ bootstrapServers: `127.0.0.1:${own.port}` });
  await user.admin().createTopic({ name: 'orders', partitions: 1 });
  await user.producer().send({ topic: 'orders', value: 'lamp' });
  await user.admin().commitGroupOffsets('nightly', [{ topic: 'orders', partition: 0, offset: 0n }]);
  const sinceAfterStart = async (pauseMs: number) => {
    aheadMs += pauseMs;
    await using consumer = user.consumer({ groupId: 'nightly', topics: ['orders'], autoCommit: false });
    for await (const _ of consumer) break;
    return (await timedOffsets(cluster, 'nightly', 1))[0]!.unchangedSince!;
  };
  const beganAt = systemClock.wallMs();
  const first = await sinceAfterStart(HOUR_MS);
  assert.ok(first >= beganAt + HOUR_MS);
  assert.equal(await sinceAfterStart(60_000), first);
  assert.ok((await sinceAfterStart(HOUR_MS)) >= first + HOUR_MS);
});
