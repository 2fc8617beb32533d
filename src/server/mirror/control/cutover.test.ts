import assert from 'node:assert/strict';
import { it } from 'node:test';
import { systemClock as clock } from '../../../common/base/clock.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { ALTER_OPERATION, alterIncrementally, alterWholly } from '../../config/alter.ts';
import { type Cutover, MIRROR_CONFIG, MIRROR_FEATURE, type MirrorDefinition } from '../../config/mirrors.ts';
import { after, config, imageOf, partitionOf, TOPIC } from '../../controller/image.test-support.ts';
import { alterMirror, checkMirroredTopic } from '../../controller/mirrors.ts';
import { brokerConfigsOf, type MetadataImage, topicConfigsOf } from '../../metadata/image.ts';
import { storedDefaults } from '../../metadata/mirrors.ts';
import { policyCheck, topicPolicy } from '../../state/topic-policy.ts';
import { readCall } from './call-bodies.ts';
import { continueTopics, runStep } from './cutover.ts';
import { success } from './frames.ts';
import type { Job } from './job.ts';
import { Store } from './store.ts';

const LOGIN = { sasl: { mechanism: 'PLAIN', username: 'u', password: 'hush' } } as const;
const STATE = { mirror: 'old', mirrorId: 'id', sourceTopicId: ZERO_UUID, phase: 'mirroring' } as const;
const FAILOVER: Cutover = { id: 's', kind: 'failover', topics: [], step: 'stopping', deadline: 0, refusal: null };
const REPORT = {
  topic: TOPIC,
  partition: 0,
  isSettled: true,
  endOffset: 7,
  sourceEndOffset: 9,
  completeAt: 1,
  openTransactions: [{ producerId: 3, firstOffset: 5 }],
};

/** Uses the real controller logic and a leader that is always settled. There is no source cluster. */
async function mirrored(features = [MIRROR_FEATURE]) {
  const first = imageOf({ brokers: [1], partitions: [{ replicas: [1] }] });
  const image: MetadataImage = { ...first, brokers: new Map([[1, { ...first.brokers.get(1)!, features }]]) };
  const site = { image, writesUntilLoss: Infinity };
  const { signal } = new AbortController();
  const store = new Store({
    clock,
    image: () => site.image,
    stopping: signal,
    writer: 'w',
    askController: async (request) => {
      const { records, result } = alterMirror(site.image, request);
      site.image = after(site.image, records);
      if (site.writesUntilLoss-- === 0) throw new Error('the response is lost');
      return { ...success(Buffer.alloc(0)), ...result };
    },
  });
  const mirror = () => store.definition('old')!;
  await store.save({ name: 'old', id: 'id', revision: 0, switch: null } as MirrorDefinition, {}, LOGIN);
  await store.changeTopics(mirror(), [{ topic: store.topic(TOPIC)!, state: STATE }]);
  const parts = {
    store,
    clock,
    signal,
    logger: { info: () => undefined },
    peers: { askAll: async () => [] },
    following: { release: async () => undefined },
  };
  const job = () =>
    ({ ...parts, mirror: mirror(), image: () => site.image, reports: async () => [REPORT] }) as unknown as Job;
  return {
    site,
    store,
    mirror,
    job,
    refusal: () => topicPolicy(TOPIC, topicConfigsOf(site.image, TOPIC)).writeRejection,
  };
}

it('a failover reaches the same result no matter which of its writes is interrupted', async () => {
  for (let lost = 0; lost < 6; lost++) {
    const { site, store, mirror, job, refusal } = await mirrored();
    assert.match(refusal()!.message, /sluice mirrors promote old/);
    await store.save(mirror(), { switch: FAILOVER });
    site.writesUntilLoss = lost;
    while (mirror().switch!.step !== 'done')
      await runStep(job()).catch((error) => assert.match(error.message, /is lost/));
    const { ends, missingRecords, aborted } = store.topic(TOPIC)!.origin!;
    assert.deepEqual([ends, missingRecords, aborted], [[7], 2, [{ partition: 0, producerId: 3, firstOffset: 5 }]]);
    assert.deepEqual([refusal(), mirror().isFinished, store.login('old')], [undefined, true, LOGIN]);
    assert.ok(site.writesUntilLoss < 0);
  }
});

it('a failover does not report a topic with an offset gap as complete', async () => {
  const { store, mirror, job } = await mirrored();
  const gaps = [{ partition: 0, from: 1, to: 4 }];
  await store.changeTopics(mirror(), [{ topic: store.topic(TOPIC)!, state: { ...STATE, gaps } }]);
  await store.save(mirror(), { switch: FAILOVER });
  while (mirror().switch!.step !== 'done') await runStep(job());
  const { missingRecords, completeAt } = store.topic(TOPIC)!.origin!;
  assert.deepEqual([missingRecords, completeAt], [5, null]);
});

it('a promotion that times out is rejected, and its topics resume mirroring', async () => {
  const { store, mirror, job } = await mirrored();
  await store.save(mirror(), { switch: { ...FAILOVER, kind: 'promote' } });
  await store.changeTopics(mirror(), [
    { topic: store.topic(TOPIC)!, state: { ...STATE, phase: 'stopping', switchId: 's' } },
  ]);
  await runStep(job());
  assert.equal(mirror().switch!.step, 'refused');
  await continueTopics(job(), []);
  assert.deepEqual(store.topic(TOPIC)!.state, STATE);
});

it('a change based on a stale revision or state has no effect', async () => {
  const { site, store, mirror } = await mirrored();
  const [former, topic, { leaderEpoch }] = [mirror(), store.topic(TOPIC)!, partitionOf(site.image)];
  await store.save(former, {});
  assert.equal(store.topic(TOPIC), topic);
  await assert.rejects(store.changeTopics(former, [{ topic, state: null }]), { code: 'INVALID_UPDATE_VERSION' });
  await store.changeTopics(mirror(), [{ topic, state: { ...STATE, phase: 'saving' }, beginsEpoch: true }]);
  assert.equal(partitionOf(site.image).leaderEpoch, leaderEpoch + 1);
  await assert.rejects(store.changeTopics(mirror(), [{ topic, state: null }]), { code: 'INVALID_UPDATE_VERSION' });
  await assert.rejects(store.remove(mirror()), /still mirrors orders/);
});

it('mirrors require brokers that support them, and new topics cannot be added during a cutover', async () => {
  await assert.rejects(mirrored([]), /broker 1 is Apache Kafka/);
  const { site, store, mirror } = await mirrored();
  const check = (state: object) =>
    checkMirroredTopic(site.image, [{ name: MIRROR_CONFIG, value: JSON.stringify(state) }], 1);
  assert.equal(check(STATE), undefined);
  assert.match(check({ ...STATE, mirrorId: 'other' })!.errorMessage, /only a running mirror/);
  await store.save(mirror(), { switch: FAILOVER });
  assert.match(check(STATE)!.errorMessage, /has a failover or cutover in progress/);
});

it('the config APIs neither expose nor modify a mirror', async () => {
  const { image } = (await mirrored()).site;
  assert.doesNotMatch([...brokerConfigsOf(image, 1).clusterDefault].join(), /mirrors|hush/);
  const topic = { kind: 'topic', broker: config, policyProblem: policyCheck(TOPIC) } as const;
  const brokers = { kind: 'broker', id: undefined, broker: config } as const;
  for (const [target, current, name] of [
    [topic, topicConfigsOf(image, TOPIC), MIRROR_CONFIG],
    [brokers, storedDefaults(image), 'sluice.mirrors.old.secret'],
  ] as const) {
    assert.equal(
      alterIncrementally(target, current, [{ name, value: null, operation: ALTER_OPERATION.DELETE }]).ok,
      false,
    );
    const replaced = alterWholly(target, current, []);
    assert.ok(replaced.ok && replaced.changes.every((change) => !change.name.includes('mirror')));
  }
});

it('the error for an invalid request does not echo its values', () => {
  for (const body of [
    '{"login": hush',
    '{"name":"a","from":"u:hush@h:1"}',
    '{"name":"a","from":"h:1","login":"hush"}',
  ]) {
    assert.throws(() => readCall('plan', Buffer.from(body)), { code: 'INVALID_REQUEST', message: /^(?!.*hush)/ });
  }
});
