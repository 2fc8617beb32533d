/** When the coordinator removes a member whose client has closed its connection, and when it must not. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { JoinGroupRequest } from '../../../common/protocol/apis/join-group.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { MemberConnection } from './member-connection.ts';
import {
  CLIENT,
  commitRequest,
  joinRequest,
  SimulatedGroupBroker,
  subscription,
  syncRequest,
  TEST_TOPIC,
} from './simulated-group-broker.test-support.ts';

const SESSION_MS = 45_000;

/** A member that sends only the requests that the test asks for. */
class Member {
  connection = new MemberConnection();
  memberId = '';
  epoch = 0;
  readonly #broker: SimulatedGroupBroker;
  readonly #protocol: 'classic' | 'consumer';
  readonly #change: Partial<JoinGroupRequest>;

  constructor(broker: SimulatedGroupBroker, protocol: 'classic' | 'consumer', change: Partial<JoinGroupRequest> = {}) {
    this.#broker = broker;
    this.#protocol = protocol;
    this.#change = { groupInstanceId: null, ...change };
  }

  /** With version 3 a classic member joins in one step. */
  async join(): Promise<void> {
    if (this.#protocol === 'consumer') return void (await this.heartbeat());
    const { coordinator } = this.#broker;
    const { connection } = this;
    const times = { sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: 300_000 };
    const request = joinRequest({ ...times, memberId: this.memberId, ...this.#change });
    const joined = await coordinator.joinGroup(request, { ...CLIENT, apiVersion: 3, connection });
    if (joined.errorCode !== ErrorCode.NONE || !connection.isOpen) return;
    [this.memberId, this.epoch] = [joined.memberId, joined.generationId!];
    const { protocolType, protocols, groupInstanceId } = request;
    const about = { memberId: this.memberId, generationId: this.epoch, groupInstanceId, protocolType };
    await coordinator.syncGroup(syncRequest({ ...about, protocolName: protocols[0]!.name }), connection);
  }

  async heartbeat(epoch = this.epoch): Promise<number | undefined> {
    const { coordinator } = this.#broker;
    const { memberId, connection } = this;
    const groupInstanceId = this.#change.groupInstanceId!;
    if (this.#protocol === 'classic') {
      const request = { groupId: 'g', memberId, generationId: epoch, groupInstanceId };
      return (await this.#broker.immediately(coordinator.heartbeat(request, connection))).errorCode;
    }
    const request = {
      groupId: 'g',
      memberId,
      memberEpoch: epoch,
      instanceId: groupInstanceId,
      rackId: null,
      rebalanceTimeoutMs: 300_000,
      subscribedTopicNames: [TEST_TOPIC],
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: [],
    };
    const client = { ...CLIENT, apiVersion: 0, connection };
    const response = await this.#broker.immediately(coordinator.consumerGroupHeartbeat(request, client));
    if (response.errorCode === ErrorCode.NONE)
      [this.memberId, this.epoch] = [response.memberId!, response.memberEpoch!];
    return response.errorCode;
  }

  /** Later requests use a new connection. */
  disconnect(closedBy: 'client' | 'broker' = 'client'): void {
    this.connection.end(closedBy);
    this.connection = new MemberConnection();
  }
}

interface Setup {
  readonly change?: Partial<JoinGroupRequest>;
  readonly config?: Record<string, string>;
  readonly heartbeats?: number;
}

/** A stable group of `subject` and `other`, whose last heartbeats were a second ago. `change` applies to the subject. */
async function startGroup(protocol: 'classic' | 'consumer', { change = {}, config, heartbeats = 3 }: Setup = {}) {
  const broker = await SimulatedGroupBroker.create({
    config: { 'group.initial.rebalance.delay.ms': '500', ...config },
  });
  const intervalMs = protocol === 'classic' ? 3000 : 5000;
  const subject = new Member(broker, protocol, change);
  const other = new Member(broker, protocol, { ...change, groupInstanceId: null });
  for (const member of [subject, other]) {
    void member.join();
    await broker.settle();
  }
  await broker.advance(1000);
  for (let count = 0; count < heartbeats; count++) {
    await broker.advance(count === 0 ? intervalMs - 1000 : intervalMs);
    for (const member of [subject, other]) assert.equal(await member.heartbeat(), ErrorCode.NONE);
  }
  await broker.advance(1000);
  const context = () => broker.coordinator.activeStateOf('g')!.context;
  const memberIds = () => [...context().groups.get('g')!.members.keys()];
  return {
    broker,
    subject,
    other,
    memberIds,
    rebalances: () => context().rebalances,
    reason: () => context().rebalances.last('g')?.reason,
    /** How long the subject stays in the group, while these members send a heartbeat every second. */
    removalMs: async (...active: Member[]): Promise<number> => {
      for (let passedMs = 1000; passedMs <= SESSION_MS; passedMs += 1000) {
        await broker.advance(1000);
        if (!memberIds().includes(subject.memberId)) return passedMs;
        for (const member of active) await member.heartbeat();
      }
      return Infinity;
    },
  };
}

/** What remains of the session a second after a heartbeat. */
const REST_OF_SESSION_MS = SESSION_MS - 1000;

for (const [protocol, waitMs] of [
  ['classic', 6000],
  ['consumer', 8000],
] as const) {
  describe(`a member with the ${protocol} protocol whose client has disconnected`, () => {
    it('is removed after a heartbeat interval and three seconds, and the rebalance reason says why', async () => {
      const { subject, other, removalMs, reason } = await startGroup(protocol);
      subject.disconnect();
      assert.equal(await removalMs(other), waitMs);
      assert.equal(reason(), `member ${subject.memberId} closed its connection and did not return for ${waitMs} ms`);
    });

    it('counts as a crash in the report of stuck groups, like a member whose session has expired', async (context) => {
      const { subject, other, removalMs, rebalances } = await startGroup(protocol);
      const leaving = context.mock.method(rebalances(), 'memberLeaving');
      subject.disconnect();
      await removalMs(other);
      const departures = leaving.mock.calls.map(({ arguments: [, { hasLeft, silentMs }] }) => ({ hasLeft, silentMs }));
      assert.deepEqual(departures, [{ hasLeft: false, silentMs: 1000 + waitMs }]);
    });

    it('is removed as soon as another member shows, after the wait, that the network works', async () => {
      const { broker, subject, other, removalMs } = await startGroup(protocol);
      subject.disconnect();
      await broker.advance(20_000);
      assert.equal(await removalMs(other), 2000);
    });

    it('gets the whole wait from the first join of a new member', async () => {
      const { broker, subject, removalMs } = await startGroup(protocol);
      subject.disconnect();
      for (const ms of [5000, 2000]) {
        await broker.advance(ms);
        void new Member(broker, protocol).join();
      }
      assert.equal(await removalMs(), waitMs - 2000);
    });

    it('gets time for its reconnect backoff if that join may have ended a long outage', async () => {
      const { broker, subject, removalMs } = await startGroup(protocol);
      subject.disconnect();
      await broker.advance(20_000);
      void new Member(broker, protocol).join();
      assert.equal(await removalMs(), 12_000);
    });

    it('does not get more time when a new member joins', async () => {
      const { broker, subject, other, removalMs } = await startGroup(protocol);
      subject.disconnect();
      await broker.advance(2000);
      void new Member(broker, protocol).join();
      assert.equal(await removalMs(other), waitMs - 2000);
    });

    it('does not outlast its session', async () => {
      const { broker, subject, removalMs } = await startGroup(protocol);
      subject.disconnect();
      await broker.advance(REST_OF_SESSION_MS - 2000);
      void new Member(broker, protocol).join();
      assert.equal(await removalMs(), 2000);
    });

    it('stays if it returns with a heartbeat', async () => {
      const { broker, subject, other, removalMs } = await startGroup(protocol);
      subject.disconnect();
      await broker.advance(waitMs - 500);
      await other.heartbeat();
      await subject.heartbeat();
      assert.equal(await removalMs(other), SESSION_MS);
    });

    it('stays if it returns with an offset commit', async () => {
      const { broker, subject, other, removalMs } = await startGroup(protocol);
      subject.disconnect();
      const committer = { memberId: subject.memberId, generationIdOrMemberEpoch: subject.epoch };
      await broker.immediately(broker.coordinator.commitOffsets(commitRequest(1, committer), 9));
      assert.ok((await removalMs(other)) >= REST_OF_SESSION_MS);
    });

    it('keeps its session if the broker closed the connection', async () => {
      const { subject, other, removalMs } = await startGroup(protocol);
      subject.disconnect('broker');
      assert.equal(await removalMs(other), REST_OF_SESSION_MS);
    });

    it('keeps its session if its last request failed', async () => {
      const { subject, other, removalMs } = await startGroup(protocol);
      assert.notEqual(await subject.heartbeat(99), ErrorCode.NONE);
      subject.disconnect();
      assert.equal(await removalMs(other), REST_OF_SESSION_MS);
    });

    it('keeps its session if it had moved to another connection', async () => {
      const { subject, other, removalMs } = await startGroup(protocol);
      const former = subject.connection;
      subject.connection = new MemberConnection();
      await subject.heartbeat();
      former.end('client');
      assert.equal(await removalMs(other), SESSION_MS);
    });

    it('keeps its session if a heartbeat was overdue', async () => {
      const { broker, subject, other, removalMs } = await startGroup(protocol);
      await broker.advance(5000);
      subject.disconnect();
      assert.equal(await removalMs(other), REST_OF_SESSION_MS - 5000);
    });

    it('gets as much time as the longest recent gap between its heartbeats', async () => {
      const { broker, subject, other, removalMs } = await startGroup(protocol);
      for (const gapMs of [11_000, 500, 500]) {
        await broker.advance(gapMs);
        await subject.heartbeat();
      }
      subject.disconnect();
      assert.equal(await removalMs(other), 15_000);
    });

    it('keeps its session if the other member only reconnects', async () => {
      const { subject, other, removalMs } = await startGroup(protocol);
      subject.disconnect();
      other.disconnect();
      assert.equal(await removalMs(other), REST_OF_SESSION_MS);
    });

    it('keeps its session if the connection of the other member closes a moment later', async () => {
      const { broker, subject, other, removalMs } = await startGroup(protocol);
      subject.disconnect();
      await broker.advance(1000);
      await other.heartbeat();
      other.disconnect();
      assert.equal(await removalMs(), REST_OF_SESSION_MS - 1000);
    });

    it('keeps its session if it is static', async () => {
      const { subject, other, removalMs } = await startGroup(protocol, { change: { groupInstanceId: 'pod-0' } });
      subject.disconnect();
      assert.equal(await removalMs(other), REST_OF_SESSION_MS);
    });

    it('keeps its session if detection is disabled', async () => {
      const config = { 'sluice.group.disconnect.detection.enable': 'false' };
      const { subject, other, removalMs } = await startGroup(protocol, { config });
      subject.disconnect();
      assert.equal(await removalMs(other), REST_OF_SESSION_MS);
    });

    it('gets a whole session from a new coordinator', async () => {
      const { broker, subject, other, removalMs } = await startGroup(protocol);
      subject.disconnect();
      await broker.reload();
      assert.equal(await removalMs(other), SESSION_MS);
    });

    it('is heard before it is removed, if the broker was stalled at the deadline', async (context) => {
      const { broker, subject, other, memberIds } = await startGroup(protocol);
      const after = broker.clock.after.bind(broker.clock);
      const late = context.mock.method(broker.clock, 'after', (ms: number, run: () => void) => after(ms + 2000, run));
      subject.disconnect();
      late.mock.restore();
      await broker.advance(1000);
      await other.heartbeat();
      await broker.advance(waitMs + 1500);
      assert.ok(memberIds().includes(subject.memberId));
      await broker.advance(1500);
      assert.deepEqual(memberIds(), [other.memberId]);
    });
  });
}

describe('a classic member whose client has disconnected', () => {
  it('is assumed to send a heartbeat every third of its session until its interval is known', async () => {
    const { subject, other, removalMs } = await startGroup('classic', { heartbeats: 0 });
    for (let count = 0; count < 3; count++) await subject.heartbeat();
    subject.disconnect();
    assert.equal(await removalMs(other), SESSION_MS / 3 + 3000);
  });

  it('keeps its session if it has been silent since its first assignment, as KafkaJS is in a long handler', async () => {
    const { broker, subject, other, removalMs } = await startGroup('classic', { heartbeats: 0 });
    await broker.advance(7000);
    subject.disconnect();
    assert.equal(await removalMs(other), REST_OF_SESSION_MS - 7000);
  });

  it('stays if it returns with a JoinGroup that starts no rebalance', async () => {
    const { broker, subject, other, memberIds } = await startGroup('classic');
    other.disconnect();
    await broker.immediately(other.join());
    await broker.advance(10_000);
    assert.equal(await subject.heartbeat(), ErrorCode.NONE);
    await broker.advance(1000);
    assert.equal(memberIds().length, 2);
  });

  it('is removed early from a group with the consumer protocol too', async () => {
    const { broker, subject, removalMs } = await startGroup('classic');
    subject.disconnect();
    await new Member(broker, 'consumer').join();
    assert.equal(await removalMs(), 6000);
  });

  for (const [title, change] of [
    ['Kafka Streams', { protocols: [{ name: 'stream', metadata: subscription([TEST_TOPIC]) }] }],
    ['Kafka Connect', { protocolType: 'connect' }],
  ] as const) {
    it(`keeps its session if it belongs to ${title}`, async () => {
      const { subject, other, removalMs } = await startGroup('classic', { change });
      subject.disconnect();
      assert.equal(await removalMs(other), REST_OF_SESSION_MS);
    });
  }
});

describe('a member whose client closes the connection of its pending JoinGroup', () => {
  it('is removed at once if it has never had an assignment, so a crash loop does not hold up the group', async () => {
    const { broker, subject, other, memberIds } = await startGroup('classic');
    for (let count = 0; count < 40; count++) {
      const crashing = new Member(broker, 'classic');
      void crashing.join();
      assert.equal(memberIds().length, 3);
      crashing.disconnect();
      await broker.advance(1);
    }
    await broker.immediately(Promise.all([subject.join(), other.join()]));
    assert.deepEqual(memberIds(), [subject.memberId, other.memberId]);
  });

  it('stays if it has had an assignment', async () => {
    const { subject, other, removalMs } = await startGroup('classic');
    void subject.join();
    subject.disconnect();
    assert.equal(await removalMs(other), Infinity);
  });

  for (const [title, change, closedBy] of [
    ['it is static', { groupInstanceId: 'pod-2' }, 'client'],
    ['the broker has closed it', {}, 'broker'],
  ] as const) {
    it(`stays if ${title}`, async () => {
      const { broker, memberIds } = await startGroup('classic');
      const joining = new Member(broker, 'classic', change);
      void joining.join();
      joining.disconnect(closedBy);
      await broker.advance(10_000);
      assert.equal(memberIds().length, 3);
    });
  }
});

it('a long-lived connection does not accumulate members that have left', async () => {
  const { broker, other } = await startGroup('consumer');
  for (let count = 0; count < 100; count++) {
    const member = new Member(broker, 'consumer');
    member.connection = other.connection;
    await member.join();
    await member.heartbeat(-1);
  }
  assert.ok(other.connection.closeListeners.size < 20);
});
