import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import type { ClassicAssignment, ClassicAssignor, JoinedMember } from './assignor.ts';
import { rangeAssignor } from './range.ts';
import { roundRobinAssignor } from './round-robin.ts';
import { cooperativeStickyAssignor, readPrevious, stickyAssignor, writePrevious } from './sticky.ts';

const ALL: readonly ClassicAssignor[] = [rangeAssignor, roundRobinAssignor, stickyAssignor, cooperativeStickyAssignor];

function member(memberId: string, topics: readonly string[], more: Partial<JoinedMember> = {}): JoinedMember {
  return { memberId, instanceId: null, topics, owned: [], generation: -1, userData: null, rack: null, ...more };
}

function partitionNames(assignment: ClassicAssignment): Record<string, string[]> {
  return Object.fromEntries(
    [...assignment].map(([id, own]) => [id, own.map(({ topic, partition }) => partitionName(topic, partition)).sort()]),
  );
}

/** A member that rejoins with the partitions that it was assigned. */
function rejoin(
  one: JoinedMember,
  assignor: ClassicAssignor,
  partitions: readonly TopicPartition[],
  generation: number,
) {
  const userData = assignor.userData({ partitions, generation });
  return { ...one, owned: assignor.cooperative ? partitions : [], generation, userData };
}

/** Rebalances until no member has to revoke partitions, as a group does. */
function settle(assignor: ClassicAssignor, members: readonly JoinedMember[], topics: ReadonlyMap<string, number>) {
  let joined = members;
  let generation = 10;
  for (let round = 0; round < 3; round++) {
    const assignment = assignor.assign(joined, topics);
    joined = joined.map((one) => rejoin(one, assignor, assignment.get(one.memberId)!, generation));
    generation++;
    if (round === 2) return { assignment, joined };
  }
  throw new Error('unreachable');
}

test('range assigns consecutive partitions, one more to the first members, and static members come first', () => {
  const members = [member('b', ['t', 'u']), member('a', ['t']), member('z', ['t', 'u'], { instanceId: 'i' })];
  assert.deepEqual(
    partitionNames(
      rangeAssignor.assign(
        members,
        new Map([
          ['t', 4],
          ['u', 3],
        ]),
      ),
    ),
    {
      z: ['t-0', 't-1', 'u-0', 'u-1'],
      a: ['t-2'],
      b: ['t-3', 'u-2'],
    },
  );
});

test('roundrobin continues over all topics and skips members that do not subscribe', () => {
  const members = [member('a', ['t', 'u']), member('b', ['t'])];
  assert.deepEqual(
    partitionNames(
      roundRobinAssignor.assign(
        members,
        new Map([
          ['t', 3],
          ['u', 2],
        ]),
      ),
    ),
    {
      a: ['t-0', 't-2', 'u-0', 'u-1'],
      b: ['t-1'],
    },
  );
});

test('decodes sticky user data with or without a generation, and ignores other data', () => {
  const previous = {
    partitions: [
      { topic: 'tä', partition: 3 },
      { topic: 'tä', partition: 1 },
    ],
    generation: 7,
  };
  const bytes = writePrevious(previous);
  assert.equal(bytes.toString('hex'), '00000001000374c3a400000002000000030000000100000007');
  assert.deepEqual(readPrevious(bytes), previous);
  assert.deepEqual(readPrevious(bytes.subarray(0, -4)), { ...previous, generation: -1 });
  assert.equal(readPrevious(Buffer.from('0000000500', 'hex')), undefined);
});

test('cooperative-sticky assigns a partition to another member only after its owner has revoked it', () => {
  const topics = new Map([['t', 4]]);
  const all = [0, 1, 2, 3].map((partition) => ({ topic: 't', partition }));
  const old = member('old', ['t'], { owned: all, generation: 1 });
  const joining = [old, member('new', ['t'])];
  assert.deepEqual(partitionNames(cooperativeStickyAssignor.assign(joining, topics)), { old: ['t-0', 't-1'], new: [] });
  const after = [{ ...old, owned: all.slice(0, 2), generation: 2 }, member('new', ['t'], { generation: 2 })];
  assert.deepEqual(partitionNames(cooperativeStickyAssignor.assign(after, topics)), {
    old: ['t-0', 't-1'],
    new: ['t-2', 't-3'],
  });
});

test('cooperative-sticky resolves conflicting owned partitions by generation, and withholds the partition on a tie', () => {
  const own = [{ topic: 't', partition: 0 }];
  const topics = new Map([['t', 2]]);
  const early = member('a', ['t'], { owned: own, generation: 3 });
  const late = member('b', ['t'], { owned: own, generation: 4 });
  assert.deepEqual(partitionNames(cooperativeStickyAssignor.assign([early, late], topics)), { a: ['t-1'], b: [] });
  const same = partitionNames(cooperativeStickyAssignor.assign([early, { ...late, generation: 3 }], topics));
  assert.ok(!Object.values(same).flat().includes('t-0'), JSON.stringify(same));
});

const groups = fc.record({
  counts: fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 4 }),
  wants: fc.array(fc.array(fc.integer({ min: 0, max: 3 }), { maxLength: 4 }), { minLength: 1, maxLength: 6 }),
  alike: fc.boolean(),
});

for (const assignor of ALL) {
  test(`${assignor.name} assigns every partition to exactly one subscriber`, async () => {
    await fc.assert(
      fc.property(groups, ({ counts, wants, alike }) => {
        const topics = new Map(counts.map((count, index) => [`t${index}`, count]));
        const members = wants.map((want, index) =>
          member(
            `m${index}`,
            [...new Set(alike ? wants[0]! : want)].map((each) => `t${each}`),
          ),
        );
        const { assignment } = settle(assignor, members, topics);
        const given = new Set<string>();
        for (const { memberId, topics: wanted } of members) {
          for (const { topic, partition } of assignment.get(memberId)!) {
            assert.ok(wanted.includes(topic));
            assert.ok(!given.has(partitionName(topic, partition)));
            given.add(partitionName(topic, partition));
          }
        }
        const wanted = new Set(members.flatMap((each) => each.topics));
        const expected = [...topics].reduce((sum, [topic, count]) => sum + (wanted.has(topic) ? count : 0), 0);
        assert.equal(given.size, expected);
      }),
    );
  });
}

for (const assignor of [stickyAssignor, cooperativeStickyAssignor]) {
  test(`${assignor.name} is balanced, and moves only as many partitions as necessary`, async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 30 }),
        fc.integer({ min: 1, max: 6 }),
        fc.boolean(),
        (count, size, leaves) => {
          const topics = new Map([['t', count]]);
          const members = Array.from({ length: size + 1 }, (_, index) => member(`m${index}`, ['t']));
          const first = settle(assignor, leaves ? members : members.slice(1), topics);
          const same = assignor.assign(first.joined, topics);
          assert.deepEqual(partitionNames(same), partitionNames(first.assignment));
          const changed = leaves ? first.joined.slice(1) : [...first.joined, members[0]!];
          const second = settle(assignor, changed, topics).assignment;
          const sizes = [...second.values()].map((own) => own.length);
          assert.ok(Math.max(...sizes) - Math.min(...sizes) <= 1);
          const before = partitionNames(first.assignment);
          const kept = Object.entries(partitionNames(second)).reduce(
            (sum, [id, own]) => sum + own.filter((name) => before[id]?.includes(name)).length,
            0,
          );
          const must = leaves ? count - first.assignment.get('m0')!.length : count - second.get('m0')!.length;
          assert.equal(kept, must);
        },
      ),
    );
  });
}

test('with different subscriptions, no single move would improve the balance', () => {
  const topics = new Map([
    ['t0', 3],
    ['t1', 6],
  ]);
  const members = [member('a', ['t0', 't1']), member('b', ['t1']), member('c', ['t0'])];
  for (const assignor of [stickyAssignor, cooperativeStickyAssignor]) {
    const { assignment } = settle(assignor, members, topics);
    for (const own of assignment.values()) {
      for (const { topic } of own) {
        const others = members.filter((each) => each.topics.includes(topic));
        const least = Math.min(...others.map(({ memberId }) => assignment.get(memberId)!.length));
        assert.ok(own.length - least < 2, JSON.stringify(partitionNames(assignment)));
      }
    }
  }
});

test('members get partitions with a replica in their rack, as long as the assignment stays balanced', () => {
  const members = [member('a', ['t', 'u'], { rack: 'east' }), member('b', ['t', 'u'], { rack: 'west' })];
  const topics = new Map([
    ['t', 4],
    ['u', 4],
  ]);
  const near = (rack: string) => new Set([rack]);
  const partitions = [near('west'), near('west'), near('east'), near('west')];
  const racks = new Map([
    ['t', partitions],
    ['u', partitions],
  ]);
  for (const assignor of [rangeAssignor, stickyAssignor, cooperativeStickyAssignor]) {
    const assignment = assignor.assign(members, topics, racks);
    const isEast = ({ partition }: TopicPartition): boolean => partition === 2;
    assert.equal(assignment.get('a')!.filter(isEast).length, 2, assignor.name);
    assert.deepEqual(
      [...assignment.values()].map(({ length }) => length),
      [4, 4],
      assignor.name,
    );
  }
  // Topics with the same subscribers and number of partitions are split the same way.
  const numbers = (topic: string) =>
    rangeAssignor
      .assign(members, topics, racks)
      .get('a')!
      .filter((each) => each.topic === topic)
      .map((each) => each.partition);
  assert.deepEqual(numbers('t'), numbers('u'));
});
