import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import {
  commitRequest,
  committedOffset,
  SimulatedGroupBroker,
} from '../../coordinator/group/simulated-group-broker.test-support.ts';
import { StateLimit } from '../../system/state-limits.ts';
import { admitsToGroup, groupBytes } from './group-memory.ts';
import { OffsetEviction } from './offset-eviction.ts';

const DAY_MS = 86_400_000;
/** The limit holds this many groups. */
const CAPACITY = 40;
const named = (prefix: string, from: number, to: number) =>
  Array.from({ length: to - from }, (_, index) => `${prefix}${String(from + index).padStart(2, '0')}`);

async function start() {
  const broker = await SimulatedGroupBroker.create();
  const { clock, coordinator: groups } = broker;
  const commit = (groupId: string) => broker.immediately(groups.commitOffsets(commitRequest(1, { groupId }), 9));
  const { context } = groups.states()[0];
  const ids = () => Array.from(context.groups.values(), ({ groupId }) => groupId).sort();
  await commit('old00');
  const limit = new StateLimit(CAPACITY * groupBytes(context, 'old00'), { clock, logger: silentLogger });
  limit.recountWith(() =>
    ids()
      .map((id) => groupBytes(context, id))
      .values(),
  );
  const warnings = [];
  const logger = { ...silentLogger, warn: (_, fields) => warnings.push(fields), error: assert.fail };
  const services = { clock, groups, logger, config: () => broker.config, stateLimits: { groups: limit } };
  const eviction = new OffsetEviction(services);
  /** Creates groups a minute apart, as requests do. Returns the rejected ones. */
  const create = async (names: string[]) => {
    const rejected = [];
    for (const name of names) {
      await broker.advance(60_000);
      if (admitsToGroup(services, name, 900)) await commit(name);
      else rejected.push(name);
      await broker.settle();
    }
    return rejected;
  };
  return { broker, eviction, commit, create, ids, warnings };
}

test('stale offsets stay while groups use less than half of their limit', async () => {
  const { broker, eviction, create, ids, warnings } = await start();
  await create(named('old', 1, 18));
  await broker.advance(8 * DAY_MS);
  await eviction.inspect();
  await broker.settle();
  assert.deepEqual([ids(), warnings], [named('old', 0, 18), []]);
  assert.equal(await committedOffset(broker, 'old00'), 1);
});

test('stale groups make room for new ones, oldest first, and the broker logs it', async () => {
  const { broker, commit, create, ids, warnings } = await start();
  await create(named('old', 1, 18));
  await broker.advance(8 * DAY_MS);
  await commit('old01');
  assert.deepEqual(await create(named('new', 0, 3)), []);
  const left = ids().filter((id) => id.startsWith('old'));
  assert.ok(left.length < 18 && left.length >= 14, left.join());
  assert.deepEqual(left, ['old01', ...named('old', 19 - left.length, 18)]);
  assert.match(warnings[0].oldest, /^old00, old02/);
  assert.deepEqual(await create(named('new', 3, 28)), []);
  assert.deepEqual(ids(), [...named('new', 0, 28), 'old01']);
  await broker.reload('kill');
  assert.equal(await committedOffset(broker, 'old00'), -1);
});

test('groups that were loaded above half of the limit are evicted without a request', async () => {
  const { broker, eviction, commit, ids } = await start();
  for (const id of named('old', 1, 35)) await commit(id);
  await broker.advance(6 * DAY_MS);
  await eviction.inspect();
  await broker.settle();
  assert.equal(ids().length, 35);
  await broker.advance(2 * DAY_MS);
  await eviction.inspect();
  await broker.settle();
  assert.equal(ids().length, 18);
});
