import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import { applyRecords } from '../../../../metadata/image-builder.ts';
import { type MetadataRecord, newRecord } from '../../../../metadata/records.ts';
import type { ShareStateResult } from '../../../share/share-state-store.ts';
import { MemberConnection } from '../../member-connection.ts';
import { CLIENT, SimulatedGroupBroker, TEST_TOPIC, TEST_TOPIC_ID } from '../../simulated-group-broker.test-support.ts';
import { isRequestError } from '../request-error.ts';
import { ShareGroupService } from './share-group-service.ts';

const UNAVAILABLE = { ok: false, errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, message: null } as const;
const PARTITION = { replicas: [1], isr: [1], leader: 1, removingReplicas: [], addingReplicas: [], directories: [] };

/** The group `g`, with share coordinators that respond when the test says so. */
class World {
  readonly broker: SimulatedGroupBroker;
  /** The members that ask for the earliest offset. */
  readonly asking = new Set<string>();
  readonly #calls: { readonly text: string; readonly respond: (result: ShareStateResult) => void }[] = [];
  readonly #epochs = new Map<string, number>();

  static async create(config: Readonly<Record<string, string>> = {}): Promise<World> {
    return new World(
      await SimulatedGroupBroker.create({ config: { 'group.share.assignment.interval.ms': '0', ...config } }),
    );
  }

  constructor(broker: SimulatedGroupBroker) {
    this.broker = broker;
  }

  get service(): ShareGroupService {
    const call = (text: string) => new Promise<ShareStateResult>((respond) => this.#calls.push({ text, respond }));
    return new ShareGroupService({
      groups: this.broker.coordinator,
      shareStates: {
        initialize: ({ partition }, { stateEpoch, startOffset }) =>
          call(`initialize ${partition} at ${startOffset}, epoch ${stateEpoch}`),
        delete: ({ partition }) => call(`delete ${partition}`),
      },
    });
  }

  /** Responds to the calls so far, and returns them. */
  async respond(result: ShareStateResult = { ok: true }): Promise<string[]> {
    await this.broker.settle();
    const calls = this.#calls.splice(0);
    for (const { respond } of calls) respond(result);
    await this.broker.settle();
    return calls.map(({ text }) => text);
  }

  /** Returns the member's partitions, or an error code. */
  async beat(memberId = 'a', memberEpoch = this.#epochs.get(memberId) ?? 0): Promise<unknown> {
    const request = {
      groupId: 'g',
      memberId,
      memberEpoch,
      rackId: null,
      subscribedTopicNames: [TEST_TOPIC],
      startsAtEarliest: this.asking.has(memberId),
    };
    const response = await this.broker.immediately(this.service.heartbeat(request, CLIENT));
    if (response.errorCode !== ErrorCode.NONE) return response.errorCode;
    this.#epochs.set(memberId, Math.max(0, response.memberEpoch!));
    return response.assignment?.topicPartitions.flatMap(({ partitions }) => partitions);
  }

  /** Leaves a group without members whose partition has a state. */
  async useOnce(): Promise<void> {
    await this.beat();
    await this.respond();
    await this.beat('a', -1);
  }

  alter(offset: number) {
    return this.service.alterOffsets('g', new Map([[TEST_TOPIC_ID, new Map([[0, offset]])]]));
  }

  async change(record: MetadataRecord): Promise<void> {
    const { image, delta } = applyRecords(this.broker.image, [record], this.broker.image.offset + 1, 0);
    this.broker.image = image;
    this.broker.coordinator.onMetadataUpdate(delta, image);
    await this.broker.advance(1);
  }

  async deleteGroup(): Promise<unknown> {
    return (await this.broker.immediately(this.broker.coordinator.deleteGroups(['g'])))[0]!.errorCode;
  }
}

test('a partition is assigned once its share state is initialized, and stays assigned after a restart', async () => {
  const world = await World.create();
  assert.deepEqual([await world.beat(), await world.beat()], [[], []]);
  assert.deepEqual(await world.respond(), ['initialize 0 at -1, epoch 2']);
  assert.deepEqual([await world.beat(), await world.beat('b')], [[0], [0]]);
  const before = await world.service.describe('g');
  await world.broker.reload('kill');
  assert.deepEqual(await world.service.describe('g'), before);
  assert.deepEqual([await world.beat(), await world.respond()], [[0], []]);
});

test('a member gets its assignment again on a new connection, because a response may have been lost', async () => {
  const world = await World.create();
  await world.beat();
  await world.respond();
  const beat = async (connection: MemberConnection) => {
    const request = { groupId: 'g', memberId: 'a', memberEpoch: 2, rackId: null, subscribedTopicNames: null };
    const heartbeat = world.service.heartbeat({ ...request, startsAtEarliest: false }, { ...CLIENT, connection });
    const { errorCode, assignment } = await world.broker.immediately(heartbeat);
    assert.equal(errorCode, ErrorCode.NONE);
    return assignment?.topicPartitions.flatMap(({ partitions }) => partitions);
  };
  const [old, current] = [new MemberConnection(), new MemberConnection()];
  assert.deepEqual([await beat(old), await beat(current), await beat(current)], [[0], [0], undefined]);
});

test('a failed initialization is retried with a higher epoch', async () => {
  const world = await World.create();
  await world.beat();
  await world.respond(UNAVAILABLE);
  assert.deepEqual(await world.beat(), []);
  assert.deepEqual(await world.respond(), ['initialize 0 at -1, epoch 3']);
  assert.deepEqual(await world.beat(), [0]);
});

for (const [cause, interrupt] of Object.entries({
  'a change of the coordinator': (world: World) => world.broker.reload('kill'),
  'the retry interval': (world: World) => world.broker.advance(30_000),
})) {
  test(`an initialization without a response is retried after ${cause}`, async () => {
    const world = await World.create();
    await world.beat();
    await interrupt(world);
    assert.deepEqual(await world.beat(), []);
    assert.deepEqual(await world.respond(), ['initialize 0 at -1, epoch 2', 'initialize 0 at -1, epoch 3']);
    assert.deepEqual(await world.beat(), [0]);
  });
}

test('an added partition starts at offset 0', async () => {
  const world = await World.create();
  await world.useOnce();
  await world.change(newRecord('partition', { ...PARTITION, topicId: TEST_TOPIC_ID, partitionId: 1 }));
  assert.deepEqual(await world.beat(), [0]);
  assert.deepEqual(await world.respond(), ['initialize 1 at 0, epoch 4']);
  assert.deepEqual(await world.beat(), [0, 1]);
});

test('a new topic starts at 0 for a member that asks, even if a new coordinator hears from another member first', async () => {
  const world = await World.create();
  await world.change(newRecord('removeTopic', { topicId: TEST_TOPIC_ID }));
  world.asking.add('a');
  await world.beat('a');
  await world.beat('b');
  await world.broker.reload('kill');
  const topicId = 'rrrrrrrrrrrrrrrrrrrrrg';
  await world.change(newRecord('topic', { name: TEST_TOPIC, topicId }));
  await world.change(newRecord('partition', { ...PARTITION, topicId, partitionId: 0 }));
  await world.beat('b');
  assert.match((await world.respond(UNAVAILABLE)).join(), /^initialize 0 at 0,/);
  await world.beat('b');
  assert.match((await world.respond()).join(), /^initialize 0 at 0,/);
});

test('a deleted topic is dropped, even during its initialization, and a recreated topic gets new state', async () => {
  const world = await World.create();
  await world.beat();
  await world.change(newRecord('removeTopic', { topicId: TEST_TOPIC_ID }));
  await world.respond();
  assert.deepEqual(await world.service.initializedPartitions('g'), new Map());
  const topicId = 'rrrrrrrrrrrrrrrrrrrrrg';
  await world.change(newRecord('topic', { name: TEST_TOPIC, topicId }));
  await world.change(newRecord('partition', { ...PARTITION, topicId, partitionId: 0 }));
  assert.deepEqual(await world.beat(), []);
  assert.deepEqual(await world.respond(), ['initialize 0 at -1, epoch 3']);
  assert.deepEqual(await world.beat(), [0]);
});

test('each offset change has a higher state epoch, and a joining member does not undo it', async () => {
  const world = await World.create();
  const altered = [world.alter(5), world.alter(7)];
  await world.beat();
  assert.deepEqual(await world.respond(), ['initialize 0 at 5, epoch 2', 'initialize 0 at 7, epoch 3']);
  assert.ok(!(await Promise.all(altered)).some(isRequestError));
  assert.deepEqual([await world.beat(), await world.respond()], [[0], []]);
});

test('an offset change fails if the coordinator moves before it is recorded', async () => {
  const world = await World.create();
  const altered = world.alter(5);
  await world.broker.settle();
  await world.broker.reload();
  await world.respond();
  assert.ok(isRequestError(await altered));
});

test('a group is deleted only after its state, and a failed deletion can be retried after a restart', async () => {
  const world = await World.create();
  await world.useOnce();
  assert.equal(await world.deleteGroup(), ErrorCode.NON_EMPTY_GROUP);
  const failed = world.service.deleteState('g');
  await world.respond(UNAVAILABLE);
  assert.equal(await failed, ErrorCode.COORDINATOR_NOT_AVAILABLE);
  await world.broker.reload('kill');
  const repeated = world.service.deleteState('g');
  assert.deepEqual(await world.respond(), ['delete 0']);
  assert.deepEqual([await repeated, await world.deleteGroup()], [ErrorCode.NONE, ErrorCode.NONE]);
  await world.broker.reload();
  assert.equal((await world.service.describe('g')).errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
});

test('a member that joins during a deletion gets a new state, and the group stays', async () => {
  const world = await World.create();
  await world.useOnce();
  const deleted = world.service.deleteState('g');
  assert.deepEqual(await world.beat(), []);
  assert.deepEqual(await world.respond(), ['delete 0', 'initialize 0 at -1, epoch 4']);
  await deleted;
  assert.deepEqual([await world.deleteGroup(), await world.beat()], [ErrorCode.NON_EMPTY_GROUP, [0]]);
});

test('a full group rejects new members until an expired one is removed', async () => {
  const world = await World.create({ 'group.share.max.size': '1' });
  await world.beat();
  await world.respond();
  assert.equal(await world.beat('b'), ErrorCode.GROUP_MAX_SIZE_REACHED);
  await world.broker.advance(45_000);
  assert.equal(await world.beat(), ErrorCode.UNKNOWN_MEMBER_ID);
  assert.deepEqual(await world.beat('b'), [0]);
});
