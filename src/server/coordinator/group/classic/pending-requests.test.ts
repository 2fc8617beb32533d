/** Every JoinGroup and SyncGroup request gets a response, even if the member sends it again or leaves meanwhile. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { JoinGroupResponse } from '../../../../common/protocol/apis/join-group.ts';
import type { SyncGroupResponse } from '../../../../common/protocol/apis/sync-group.ts';
import { errorName } from '../../../../common/protocol/error-codes.ts';
import { CLIENT, joinRequest, SimulatedGroupBroker, syncRequest } from '../simulated-group-broker.test-support.ts';
import { MAX_PENDING_REQUESTS, PendingRequests } from './pending-requests.ts';

const nameOf = (answer: { readonly errorCode?: number }): string => errorName((answer.errorCode ?? 0) as never);

function join(broker: SimulatedGroupBroker, memberId = '', apiVersion = 3): Promise<JoinGroupResponse> {
  return broker.coordinator.joinGroup(joinRequest({ memberId }), { ...CLIENT, apiVersion });
}

function sync(broker: SimulatedGroupBroker, memberId: string, assignment?: string): Promise<SyncGroupResponse> {
  const assignments = assignment === undefined ? [] : [{ memberId, assignment: Buffer.from(assignment) }];
  return broker.coordinator.syncGroup(syncRequest({ memberId, generationId: 1, assignments }));
}

/** Members of generation 1. The first one is the leader. */
async function members(broker: SimulatedGroupBroker, count: number): Promise<[string, ...string[]]> {
  const joining = Array.from({ length: count }, () => join(broker));
  await broker.advance(6500);
  const answers = await Promise.all(joining.map((reply) => broker.immediately(reply)));
  return answers.map(({ memberId }) => memberId) as [string, ...string[]];
}

async function releaseDisk(broker: SimulatedGroupBroker): Promise<void> {
  await broker.settle();
  while (broker.disk.pending > 0) {
    broker.disk.completePending();
    await broker.settle();
  }
}

describe('a member that retries a request before the response arrives', () => {
  it('gets the same generation for each JoinGroup', async () => {
    const broker = await SimulatedGroupBroker.create();
    const { memberId } = await broker.immediately(join(broker, '', 9));
    const requests = [join(broker, memberId), join(broker, memberId), join(broker, memberId)];
    await broker.advance(6500);
    for (const request of requests) {
      const answer = await broker.immediately(request);
      assert.deepEqual([nameOf(answer), answer.generationId, answer.members.length], ['NONE', 1, 1]);
    }
  });

  it('gets the same assignment for each SyncGroup', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [leader, follower] = await members(broker, 2);
    const requests = [sync(broker, follower!), sync(broker, follower!)];
    await broker.immediately(sync(broker, leader, 'all'));
    for (const request of requests) assert.equal(nameOf(await broker.immediately(request)), 'NONE');
  });

  it('gets the assignment of its first SyncGroup if it is the leader, even after a restart', async () => {
    const broker = await SimulatedGroupBroker.create({ holdsDisk: true });
    const joining = join(broker);
    await releaseDisk(broker);
    await broker.advance(6500);
    const { memberId } = await broker.immediately(joining);
    const requests = [sync(broker, memberId, 'first'), sync(broker, memberId, 'second')];
    await releaseDisk(broker);
    for (const request of requests) assert.equal(String((await broker.immediately(request)).assignment), 'first');
    broker.coordinator.close();
    await broker.restart('unload');
    await releaseDisk(broker);
    assert.equal(String((await broker.immediately(sync(broker, memberId))).assignment), 'first');
  });
});

describe('a member with a pending request', () => {
  it('gets UNKNOWN_MEMBER_ID when it is removed from the group', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [, follower] = await members(broker, 2);
    const waiting = sync(broker, follower!);
    await broker.immediately(broker.coordinator.leaveGroup('g', [{ memberId: follower!, groupInstanceId: null }]));
    assert.equal(nameOf(await broker.immediately(waiting)), 'UNKNOWN_MEMBER_ID');
  });

  it('gets an error when its new group cannot be written', async () => {
    const broker = await SimulatedGroupBroker.create({ holdsDisk: true });
    const requests = [join(broker), join(broker)];
    // Longer than offsets.commit.timeout.ms.
    await broker.advance(5500);
    for (const request of requests)
      assert.equal(nameOf(await broker.immediately(request)), 'COORDINATOR_NOT_AVAILABLE');
  });
});

describe('pending requests', () => {
  it('are limited in number: the oldest ones are answered with an error', () => {
    const waiting = new PendingRequests<string>();
    const answers: string[] = [];
    for (let at = 0; at < MAX_PENDING_REQUESTS + 2; at++) waiting.add((answer) => answers.push(answer), 'overflow');
    assert.deepEqual(answers, ['overflow', 'overflow']);
    waiting.completeAll('done');
    assert.equal(answers.filter((answer) => answer === 'done').length, MAX_PENDING_REQUESTS);
  });
});
