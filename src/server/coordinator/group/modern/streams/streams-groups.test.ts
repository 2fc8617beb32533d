import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../../../common/base/random.ts';
import { ZERO_UUID } from '../../../../../common/base/uuid.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import { ClassicGroup } from '../../classic/classic-group.ts';
import { newGroupRecord } from '../../classic/group-record.ts';
import { deleteGroup } from '../../group-admin.ts';
import { OFFSET_COMMIT } from '../../offsets/committed-offsets.ts';
import { CLIENT, SimulatedShard } from '../simulated-shard.test-support.ts';
import { describeStreamsGroup } from './describe.ts';
import { streamsHeartbeat } from './heartbeat.ts';
import {
  internalTopic,
  OWNS_NOTHING,
  type StreamsBeat,
  streamsBeat,
  streamsJoin,
  subtopology,
  wordCountTopology,
} from './requests.test-support.ts';
import { STATUS } from './status.ts';
import { StreamsGroups } from './streams-groups.ts';
import { NO_TASKS, type Tasks, tasksOf, toTaskLists } from './tasks.ts';
import { MAX_TASKS } from './topic-plan.ts';
import { MAX_SUBTOPOLOGIES, MAX_TOPICS, MAX_TOPOLOGY_BYTES } from './validation.ts';

const topology = wordCountTopology('g', 'input');
const NO_DELAYS = { 'group.streams.initial.rebalance.delay.ms': '0', 'group.streams.assignment.interval.ms': '0' };

class Application extends SimulatedShard {
  constructor(partitions: number, config: Readonly<Record<string, string>> = {}) {
    super({ config: { ...NO_DELAYS, ...config } });
    for (const name of ['input', 'g-repartition', 'g-changelog']) this.createTopic(name, partitions);
  }

  get streams(): StreamsGroups {
    return this.shard.of(StreamsGroups);
  }

  get state() {
    const { lastRebalance: _, ...group } = describeStreamsGroup(this.streams, 'g');
    return group;
  }

  send(beat: StreamsBeat) {
    return this.run(streamsHeartbeat(this.streams, streamsBeat(beat), CLIENT)).response;
  }

  enter(beat: StreamsBeat) {
    return this.send(streamsJoin({ topology, ...beat }));
  }

  /** Keeps the last record of each key, and restarts. */
  compact({ keepTombstones }: { readonly keepTombstones: boolean }): void {
    const last = this.log.filter(({ key }, at) => this.log.findLastIndex((other) => other.key.equals(key)) === at);
    this.log.splice(0, this.log.length, ...last.filter(({ value }) => keepTombstones || value !== null));
    this.restart();
  }
}

test('an empty group waits for more members, and then gives tasks to those that have their state (KAFKA-20719)', () => {
  const application = new Application(2, { 'group.streams.initial.rebalance.delay.ms': '3000' });
  const first = application.enter({ taskOffsets: [{ subtopologyId: '1', partition: 1, offset: 9 }] });
  assert.deepEqual(
    [first.activeTasks, first.status!.map(({ statusCode }) => statusCode)],
    [[], [STATUS.ASSIGNMENT_DELAYED]],
  );
  application.enter({ memberId: 'b', taskOffsets: [{ subtopologyId: '1', partition: 1, offset: 5 }] });
  application.clock.advance(3000);
  const { activeTasks, status } = application.send({ memberEpoch: first.memberEpoch! });
  assert.deepEqual(status, []);
  assert.ok(tasksOf({ ...OWNS_NOTHING, activeTasks: activeTasks! }).active.has('1_1'));
});

test('a member that reports its tasks after a lost response gets its assignment again (KAFKA-21255)', () => {
  const application = new Application(2, { 'group.streams.initial.rebalance.delay.ms': '3000' });
  const { memberEpoch } = application.enter({});
  application.clock.advance(3000);
  const lost = application.send({ memberEpoch });
  assert.equal(lost.activeTasks!.length, 2);
  assert.deepEqual(application.send({ memberEpoch, ...OWNS_NOTHING }).activeTasks, lost.activeTasks);
  assert.equal(application.send({ memberEpoch: lost.memberEpoch }).activeTasks, undefined);
});

test('a classic group that became a streams group loads with its offsets after compaction (KAFKA-20254)', () => {
  for (const keepTombstones of [true, false]) {
    const application = new Application(2);
    const offset = { offset: 7, metadata: '', commitTimestamp: 1, topicId: ZERO_UUID };
    const commit = OFFSET_COMMIT.record({ group: 'g', topic: 'input', partition: 0 }, offset);
    const classic = newGroupRecord(new ClassicGroup('g', 'empty'));
    application.run({ records: [classic, commit], reply: undefined });
    application.enter({});
    const { state } = application;
    assert.equal(state.groupState, 'Stable');
    application.compact({ keepTombstones });
    assert.deepEqual(application.state, state);
    assert.equal(application.shard.context.offsets.get('g', 'input', 0)?.offset, 7);
  }
});

test('a deleted group leaves no records, and can then have another topology', () => {
  const application = new Application(1);
  application.enter({});
  application.send({ memberEpoch: -1 });
  const other = { epoch: 0, subtopologies: [subtopology('0', { sourceTopics: ['input'] })] };
  assert.match(application.enter({ topology: other }).errorMessage!, /new application.id/);
  application.run(deleteGroup(application.shard.context, 'g'));
  application.compact({ keepTombstones: false });
  assert.deepEqual(application.log, []);
  assert.equal(application.enter({ topology: other }).errorCode, ErrorCode.NONE);
});

test('a member that does not revoke its tasks is removed, even by a new coordinator', () => {
  const application = new Application(2);
  const memberEpoch = application.enter({ rebalanceTimeoutMs: 1000 }).memberEpoch!;
  application.enter({ memberId: 'b' });
  application.send({ memberEpoch });
  application.restart();
  application.clock.advance(1000);
  assert.deepEqual(
    application.state.members.map(({ memberId }) => memberId),
    ['b'],
  );
  application.clock.advance(45_000);
  assert.equal(application.state.groupState, 'Empty');
});

test('a group loses its tasks while a source topic has more partitions than its internal topics', () => {
  const application = new Application(1);
  const memberEpoch = application.enter({}).memberEpoch!;
  application.growTopic('input');
  const { status, activeTasks } = application.send({ memberEpoch });
  assert.deepEqual([activeTasks, application.state.groupState], [[], 'NotReady']);
  assert.match(status![0]!.statusDetail, /g-repartition has 1 partitions, but needs 2/);
});

test('a repartition topic gets the partition count of the topic that it is joined with', () => {
  const application = new Application(2);
  application.createTopic('wide', 5);
  const subtopologies = [
    subtopology('1', {
      sourceTopics: ['input'],
      repartitionSourceTopics: [internalTopic('joined')],
      stateChangelogTopics: [internalTopic('store')],
      copartitionGroups: [{ sourceTopics: [0], sourceTopicRegex: [], repartitionSourceTopics: [0] }],
    }),
    subtopology('2', { sourceTopics: ['wide'], repartitionSinkTopics: ['joined', 'free'] }),
    subtopology('3', { repartitionSourceTopics: [internalTopic('free')] }),
  ];
  const { reply } = streamsHeartbeat(
    application.streams,
    streamsJoin({ topology: { epoch: 0, subtopologies } }),
    CLIENT,
  );
  assert.deepEqual(
    reply.missingTopics.map(({ name, partitions }) => `${name} ${partitions}`),
    ['joined 2', 'store 2', 'free 5'],
  );
});

test('a topology that is too large or malformed is rejected with the reason, and nothing is stored', () => {
  const application = new Application(1);
  const names = (length: number) => Array.from({ length }, (_, index) => String(index));
  const topicConfigs = [{ key: 'k', value: 'v'.repeat(MAX_TOPOLOGY_BYTES) }];
  const sourceTopics = ['input'];
  const copartitionGroups = [{ sourceTopics: [1], sourceTopicRegex: [], repartitionSourceTopics: [] }];
  for (const [reason, subtopologies] of [
    [/1001 subtopologies/, names(MAX_SUBTOPOLOGIES + 1).map((id) => subtopology(id, { sourceTopics }))],
    [/5001 topics/, [subtopology('0', { sourceTopics: names(MAX_TOPICS + 1) })]],
    [/bytes/, [subtopology('0', { sourceTopics, stateChangelogTopics: [internalTopic('c', { topicConfigs })] })]],
    [
      /50001 tasks/,
      [subtopology('0', { repartitionSourceTopics: [internalTopic('r', { partitions: MAX_TASKS + 1 })] })],
    ],
    [/same id/, [subtopology('0', { sourceTopics }), subtopology('0', { sourceTopics })]],
    [/unknown topic/, [subtopology('0', { sourceTopics, copartitionGroups })]],
  ] as const) {
    const { errorCode, errorMessage } = application.enter({
      topology: { epoch: 0, subtopologies: [...subtopologies] },
    });
    assert.equal(errorCode, ErrorCode.STREAMS_INVALID_TOPOLOGY);
    assert.match(errorMessage!, reason);
  }
  assert.deepEqual(application.log, []);
});

interface Thread {
  readonly processId: string;
  memberEpoch: number;
  tasks: Tasks;
}

/** Threads that do what their last response says. */
class Threads extends Map<string, Thread> {
  beat(application: Application, memberId: string): void {
    const thread = this.get(memberId)!;
    const { memberEpoch, processId } = thread;
    const response =
      memberEpoch === 0
        ? application.enter({ memberId, processId })
        : application.send({ memberId, memberEpoch, ...toTaskLists(thread.tasks) });
    assert.equal(response.errorCode, ErrorCode.NONE);
    thread.memberEpoch = response.memberEpoch!;
    const { activeTasks, standbyTasks } = response;
    if (activeTasks && standbyTasks) thread.tasks = tasksOf({ activeTasks, standbyTasks, warmupTasks: [] });
    const places = [...this.values()].flatMap(({ processId: process, tasks: { active, standby } }) => [
      ...active.keys(),
      ...[...active.keys(), ...standby.keys()].map((task) => `${task} in ${process}`),
    ]);
    assert.equal(new Set(places).size, places.length, 'a task is active once, and once in each process');
  }

  settle(application: Application): void {
    for (let round = 0; round < 5; round++) for (const memberId of this.keys()) this.beat(application, memberId);
    assert.equal(application.state.groupState, 'Stable');
  }

  count(role: keyof Tasks): number[] {
    return Array.from(this.values(), ({ tasks }) => tasks[role].size);
  }
}

test('the tasks of a failed instance go to their standby replicas, and no other task moves (KAFKA-20899)', () => {
  const application = new Application(3, { 'group.streams.num.standby.replicas': '2' });
  const threads = new Threads(['a', 'b', 'c'].map((id) => [id, { processId: id, memberEpoch: 0, tasks: NO_TASKS }]));
  threads.settle(application);
  assert.deepEqual(threads.count('active'), [2, 2, 2]);
  const before = Array.from(threads.values(), ({ tasks }) => tasks);
  application.send({ memberId: 'c', memberEpoch: -1 });
  threads.delete('c');
  threads.settle(application);
  assert.deepEqual(threads.count('active'), [3, 3]);
  for (const [index, { tasks }] of [...threads.values()].entries()) {
    const { active, standby } = before[index]!;
    assert.ok([...active.keys()].every((task) => tasks.active.has(task)));
    assert.ok([...tasks.active.keys()].every((task) => active.has(task) || standby.has(task) || task.startsWith('0_')));
  }
});

for (const seed of [1, 2, 3, 4, 5, 6]) {
  test(`no task has two owners while threads join and leave and the coordinator restarts, seed ${seed}`, () => {
    const { below } = seededRandom(seed);
    const application = new Application(5, { 'group.streams.num.standby.replicas': '1' });
    const threads = new Threads([['first', { processId: '0', memberEpoch: 0, tasks: NO_TASKS }]]);
    threads.beat(application, 'first');
    for (let step = 0; step < 200; step++) {
      const memberId = [...threads.keys()][below(threads.size)]!;
      const action = below(20);
      if (action < 2) {
        threads.set(`m${step}`, { processId: String(below(3)), memberEpoch: 0, tasks: NO_TASKS });
        threads.beat(application, `m${step}`);
      } else if (action < 4 && threads.size > 1) {
        application.send({ memberId, memberEpoch: -1 });
        threads.delete(memberId);
      } else if (action === 4) {
        application.compact({ keepTombstones: below(2) === 0 });
      } else {
        threads.beat(application, memberId);
      }
    }
    threads.settle(application);
    const total = (role: keyof Tasks): number => threads.count(role).reduce((sum, count) => sum + count);
    const processes = new Set(Array.from(threads.values(), ({ processId }) => processId));
    assert.deepEqual([total('active'), total('standby')], [10, processes.size > 1 ? 5 : 0]);
  });
}
