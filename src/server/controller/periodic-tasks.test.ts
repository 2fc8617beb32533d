import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SluiceError } from '../../common/base/errors.ts';
import { type Logger, silentLogger } from '../../common/base/logging/logger.ts';
import { seededRandom } from '../../common/base/random.ts';
import { SimulatedClock } from '../../common/base/simulated-clock.test-support.ts';
import { MOVE_ACTION } from '../../common/protocol/apis/sluice-move.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { userPrincipal } from '../../common/security/principal.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { loadBrokerConfig } from '../config/load-broker-config.ts';
import { isActiveBroker, type MetadataImage } from '../metadata/image.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import { newRecord } from '../metadata/records.ts';
import { Controller } from './controller.ts';
import { after, directoryOfBroker, type ImageSpec, imageOf, partitionOf, TOPIC_ID } from './image.test-support.ts';
import { partitionRecords } from './new-partitions.ts';

/** A quorum in memory. It commits at once unless `isSlow` is set, or rejects every write while `isFailing` is set. */
class MemoryQuorum {
  current: MetadataImage;
  isFailing = false;
  isSlow = false;

  constructor(image: MetadataImage) {
    this.current = image;
  }

  readonly image = (): MetadataImage => this.current;
  readonly isActiveController = (): boolean => true;
  readonly controllerId = (): number => 1;

  readonly append: MetadataQuorum['append'] = async (records) => {
    if (this.isFailing) throw new SluiceError('METADATA_WRITE_FAILED', 'no');
    if (this.isSlow) await undefined;
    this.current = after(this.current, records);
    return this.current.offset;
  };
}

interface World {
  readonly clock: SimulatedClock;
  readonly quorum: MemoryQuorum;
  readonly controller: Controller;
  pass(ms: number): Promise<void>;
  beat(brokerId: number, offset?: number, wantShutDown?: boolean): ReturnType<Controller['brokerHeartbeat']>;
}

const SESSION = { 'broker.session.timeout.ms': '3000' };

function worldOf(
  spec: ImageSpec,
  overrides: Record<string, string> = SESSION,
  requiresHeartbeats = true,
  logger: Logger = silentLogger,
): World {
  const clock = new SimulatedClock();
  const quorum = new MemoryQuorum(imageOf(spec));
  const config: BrokerConfig = loadBrokerConfig({ overrides });
  const controller = new Controller(
    { config: () => config, requiresHeartbeats: () => requiresHeartbeats },
    { quorum: quorum as unknown as MetadataQuorum, clock, random: seededRandom(1), logger },
  );
  const pass = async (ms: number): Promise<void> => {
    // Advances in steps, so that the work of one timer completes before the next one fires.
    for (let step = 0; step < 10; step++) {
      clock.advance(ms / 10);
      for (let turn = 0; turn < 20; turn++) await Promise.resolve();
    }
  };
  const beat: World['beat'] = (brokerId, offset = 1000, wantShutDown = false) =>
    controller.brokerHeartbeat({
      brokerId,
      brokerEpoch: quorum.current.brokers.get(brokerId)!.epoch,
      currentMetadataOffset: offset,
      wantFence: false,
      wantShutDown,
      offlineLogDirs: [],
      cordonedLogDirs: null,
      replicationFactors: [],
    });
  return { clock, quorum, controller, pass, beat };
}

const THREE: ImageSpec = { brokers: [1, 2, 3], partitions: [{ replicas: [2, 3, 1] }] };

test('a broker that misses heartbeats for a session timeout is fenced, unless it is the controller', async () => {
  const { controller, quorum, pass, beat } = worldOf(THREE);
  controller.roleChanged(true);
  for (let second = 0; second < 4; second++) {
    await pass(1000);
    await beat(3);
  }
  assert.deepEqual(
    [1, 2, 3].map((id) => isActiveBroker(quorum.current, id)),
    [true, false, true],
  );
  assert.equal(partitionOf(quorum.current).leader, 3);
  controller.close();
});

test('a new controller gives each broker a full session timeout', async () => {
  const { controller, quorum, pass } = worldOf(THREE);
  await pass(60_000);
  controller.roleChanged(true);
  await pass(2900);
  assert.equal(isActiveBroker(quorum.current, 2), true);
  await pass(1000);
  assert.equal(isActiveBroker(quorum.current, 2), false);
  controller.close();
});

test('the balancer cannot move leadership to an unresponsive broker whose session has not expired', async () => {
  const { controller, quorum, pass, beat } = worldOf(THREE, { 'broker.session.timeout.ms': '60000' });
  const leaderAfterMove = async (): Promise<number> => {
    const { partitionEpoch } = partitionOf(quorum.current);
    const move = { topicId: TOPIC_ID, partition: 0, partitionEpoch, action: MOVE_ACTION.LEAD, from: 2, to: 3 };
    await controller.applyBalancerMoves({ brokerId: 1, brokerEpoch: 10, moves: [{ ...move, bytesInPerSecond: 0 }] });
    return partitionOf(quorum.current).leader;
  };
  controller.roleChanged(true);
  assert.equal(await leaderAfterMove(), 2, 'a new controller has heard from nobody');
  await beat(3);
  await pass(2100);
  assert.equal(await leaderAfterMove(), 2);
  await beat(3);
  assert.equal(await leaderAfterMove(), 3);
});

test('a former controller fences no broker', async () => {
  const { controller, quorum, pass } = worldOf(THREE);
  controller.roleChanged(true);
  controller.roleChanged(false);
  await pass(60_000);
  assert.equal(isActiveBroker(quorum.current, 2), true);
});

test('brokers without heartbeats are not fenced if ZooKeeper reports live brokers', async () => {
  const { controller, quorum, pass } = worldOf(THREE, SESSION, false);
  controller.roleChanged(true);
  await pass(60_000);
  assert.equal(isActiveBroker(quorum.current, 2), true);
  controller.close();
});

test('a controller that was suspended extends all sessions', async () => {
  const { controller, quorum, clock, pass, beat } = worldOf(THREE);
  let stalledMs = 0;
  const monotonicMs = clock.monotonicMs.bind(clock);
  clock.monotonicMs = () => monotonicMs() + stalledMs;
  controller.roleChanged(true);
  await pass(500);
  await Promise.all([beat(2), beat(3)]);
  stalledMs = 20_000;
  await pass(1000);
  assert.equal(isActiveBroker(quorum.current, 2), true);
  await pass(3000);
  assert.equal(isActiveBroker(quorum.current, 2), false, 'silence after that counts');
  controller.close();
});

test('a fenced broker is unfenced when a heartbeat says that it has caught up', async () => {
  const { controller, quorum, beat } = worldOf(THREE);
  controller.roleChanged(true);
  await controller.fenceDeadBroker({ brokerId: 2, brokerEpoch: 20 });
  assert.deepEqual([partitionOf(quorum.current).leader, partitionOf(quorum.current).isr], [3, [3, 1]]);
  assert.equal((await beat(2)).isFenced, false);
  assert.equal(isActiveBroker(quorum.current, 2), true);
  await controller.fenceDeadBroker({ brokerId: 2, brokerEpoch: 19 }).then(
    () => assert.fail('word of an earlier life must not fence'),
    () => undefined,
  );
  controller.close();
});

const registration = (brokerId: number, incarnation: number) => ({
  brokerId,
  clusterId: 'cluster',
  incarnationId: directoryOfBroker(brokerId, incarnation),
  listeners: [],
  features: [],
  rack: null,
  isMigratingZkBroker: false,
  logDirs: [directoryOfBroker(brokerId)],
  previousBrokerEpoch: -1,
});

test('a broker registers, catches up, serves, hands over leadership and shuts down', async () => {
  const { controller, quorum, beat, pass } = worldOf({ brokers: [1, 2], partitions: [{ replicas: [2, 1] }] });
  controller.roleChanged(true);
  const { brokerEpoch, errorCode } = await controller.brokerRegistration(registration(3, 1));
  assert.equal(errorCode, 0);
  const behind = await beat(3, quorum.current.offset - 1);
  assert.deepEqual([behind.isCaughtUp, behind.isFenced], [false, true]);
  assert.equal((await beat(3, quorum.current.offset)).isFenced, false);
  const stopping = await beat(2, quorum.current.offset, true);
  assert.equal(stopping.shouldShutDown, false);
  assert.equal(partitionOf(quorum.current).leader, 1);
  assert.equal((await beat(2, 0, true)).shouldShutDown, false, 'broker 3 does not know yet');
  controller.recordMetadataOffset({ brokerId: 3, brokerEpoch: brokerEpoch ?? -1 }, quorum.current.offset);
  assert.equal((await beat(2, 0, true)).shouldShutDown, true);
  assert.equal(quorum.current.brokers.get(2)!.fenced, true);
  await pass(100);
  controller.close();
});

test('while a broker has a session, another one with its id is rejected unless it has the same log directory', async () => {
  const { controller, beat, pass } = worldOf(THREE);
  controller.roleChanged(true);
  await beat(2);
  const otherBroker = { ...registration(2, 5), logDirs: [directoryOfBroker(2, 5)] };
  assert.equal((await controller.brokerRegistration(otherBroker)).errorCode, 101);
  assert.equal((await controller.brokerRegistration(registration(2, 6))).errorCode, 0);
  await pass(4000);
  assert.equal((await controller.brokerRegistration(otherBroker)).errorCode, 0);
  controller.close();
});

test('a new controller elects leaders for partitions without one', async () => {
  const { controller, quorum, pass } = worldOf({ brokers: [1, 2], partitions: [{ replicas: [2, 1], leader: -1 }] });
  controller.roleChanged(true);
  await pass(1);
  assert.equal(partitionOf(quorum.current).leader, 2);
  controller.close();
});

test('preferred leaders are restored periodically', async () => {
  const overrides = { ...SESSION, 'leader.imbalance.check.interval.seconds': '2' };
  const partitions = [{ replicas: [1, 2], isr: [2, 1], leader: 2 }];
  const { controller, quorum, pass } = worldOf({ brokers: [1, 2], partitions }, overrides);
  controller.roleChanged(true);
  await pass(1900);
  assert.equal(partitionOf(quorum.current).leader, 2);
  await pass(200);
  assert.equal(partitionOf(quorum.current).leader, 1);
  controller.close();
});

test('live brokers are registered even if the first write fails', async () => {
  const { controller, quorum, pass } = worldOf(THREE, SESSION, false);
  controller.roleChanged(true);
  quorum.isFailing = true;
  const live = [1, 3].map((brokerId) => ({
    registration: { ...registration(brokerId, 99), endpoints: [], unfenced: true },
    brokerEpoch: brokerId * 10,
  }));
  controller.syncLiveBrokers(live);
  await pass(100);
  assert.equal(isActiveBroker(quorum.current, 2), true);
  quorum.isFailing = false;
  await pass(1000);
  assert.equal(isActiveBroker(quorum.current, 2), false);
  controller.close();
});

test('missing replicas of the offsets topic are added when a broker joins, but not after an operator has removed them', async () => {
  const { controller, quorum, pass } = worldOf({ brokers: [1, 2] }, {}, false);
  const name = '__consumer_offsets';
  const replicas = () => quorum.current.topics.byName.get(name)!.partitions[0]!.replicas;
  quorum.current = after(quorum.current, [
    newRecord('topic', { name, topicId: TOPIC_ID }),
    ...partitionRecords(quorum.current, TOPIC_ID, 0, [[1]]),
  ]);
  controller.roleChanged(true);
  await pass(1000);
  assert.deepEqual([...replicas()].sort(), [1, 2]);
  const topics = [{ name, partitions: [{ partitionIndex: 0, replicas: [1] }] }];
  await controller.alterPartitionReassignments({ topics, timeoutMs: 1000, allowReplicationFactorChange: true });
  await pass(5000);
  assert.deepEqual(replicas(), [1]);
  controller.close();
});

test('a failure that recurs on every retry is logged once a minute', async () => {
  const warnings: string[] = [];
  const logger: Logger = { ...silentLogger, warn: (message) => void warnings.push(message) };
  const { clock, quorum, controller, beat } = worldOf(THREE, SESSION, false, logger);
  quorum.isFailing = true;
  const retry = async (ms: number): Promise<void> => {
    for (const endMs = clock.monotonicMs() + ms; clock.monotonicMs() < endMs; clock.advance(50)) {
      await beat(2, 1000, true);
    }
  };
  controller.roleChanged(true);
  controller.syncLiveBrokers([]);
  await retry(55_000);
  assert.deepEqual(warnings.sort(), ['Cannot change the cluster metadata', 'Cannot register or fence brokers']);
  warnings.length = 0;
  await retry(10_000);
  assert.equal(warnings.filter((message) => message === 'Cannot change the cluster metadata').length, 1);
  controller.close();
});

test("no token is created while its owner's last credential is being deleted", async () => {
  const { controller, quorum } = worldOf(THREE, { 'delegation.token.secret.key': 'k' }, false);
  controller.roleChanged(true);
  const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1 };
  const create = async (name: string) =>
    (await controller.createDelegationToken(request, { owner: userPrincipal(name), requester: userPrincipal(name) }))
      .errorCode;
  const credential = { name: 'alice', mechanism: 1 };
  const secret = { iterations: 4096, salt: Buffer.alloc(16), saltedPassword: Buffer.alloc(32) };
  await controller.alterScramCredentials({ deletions: [], upsertions: [{ ...credential, ...secret }] });
  assert.equal(await create('alice'), ErrorCode.NONE);
  quorum.isSlow = true;
  const deletion = controller.alterScramCredentials({ deletions: [credential], upsertions: [] });
  const errorCodes = await Promise.all([create('alice'), create('with-certificate')]);
  await deletion;
  assert.deepEqual(errorCodes, [ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, ErrorCode.NONE]);
  const owners = [...quorum.current.security.delegationTokens.values()].map(({ owner }) => owner);
  assert.deepEqual(owners, ['User:with-certificate']);
  controller.close();
});

test('expired delegation tokens are deleted', async () => {
  const config = { 'delegation.token.secret.key': 'k', 'delegation.token.expiry.check.interval.ms': '1000' };
  const { controller, quorum, pass } = worldOf(THREE, config, false);
  controller.roleChanged(true);
  const alice = userPrincipal('alice');
  const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: 1500 };
  await controller.createDelegationToken(request, { owner: alice, requester: alice });
  await pass(1000);
  assert.equal(quorum.current.security.delegationTokens.size, 1);
  await pass(1000);
  assert.equal(quorum.current.security.delegationTokens.size, 0);
  controller.close();
});
