/**
 * Runs a group with random joins, leaves and failures of consumers while its coordinator moves, is killed and loses
 * power, on simulated time.
 */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { atDepth, forEachSeed, freshSeed } from '../../../../common/base/random-tests.test-support.ts';
import { committedOffset, type Restart, SimulatedGroupBroker } from '../simulated-group-broker.test-support.ts';
import { GroupInvariantChecker } from './group-invariant-checker.test-support.ts';
import { PARTITIONS, RandomConsumer, REBALANCE_MS, SESSION_MS } from './random-consumer.test-support.ts';

const STEPS = 250;
const ALL_PARTITIONS = Array.from({ length: PARTITIONS }, (_, at) => at);
const RESTARTS: readonly Restart[] = ['unload', 'kill', 'losePower'];

class GroupRun {
  readonly checker = new GroupInvariantChecker();
  readonly consumers: RandomConsumer[];
  readonly #broker: SimulatedGroupBroker;

  constructor(broker: SimulatedGroupBroker) {
    this.#broker = broker;
    this.consumers = Array.from({ length: 3 + broker.random.below(6) }, (_, at) => {
      const instanceId = broker.random.below(3) === 0 ? `instance-${at}` : null;
      return new RandomConsumer(`c${at}`, instanceId, broker, this.checker);
    });
  }

  async runRandomSteps(): Promise<void> {
    const { random } = this.#broker;
    for (let step = 0; step < STEPS; step++) {
      for (const consumer of this.consumers) if (random.below(3) === 0) consumer.act();
      if (random.below(60) === 0) await this.#broker.restart(RESTARTS[random.below(RESTARTS.length)]!);
      if (random.below(3) > 0) await this.#broker.settle();
      await this.#pass(random.below(20) === 0 ? random.below(20_000) : random.below(1500));
      this.checker.checkUniqueOwners(this.consumers);
      if (random.below(10) === 0) await this.#readCommitted();
    }
  }

  /** Stops the random failures and checks that the group becomes stable, first with all consumers, then without one. */
  async stabilize(): Promise<void> {
    for (const consumer of this.consumers) {
      consumer.canHang = false;
      if (consumer.phase === 'hanging') consumer.wake();
    }
    await this.#broker.reload();
    await this.#checkStable(this.consumers);
    const hanging = this.consumers.find(({ instanceId }) => instanceId === null);
    const others = this.consumers.filter((consumer) => consumer !== hanging);
    hanging?.hang();
    for (const consumer of others) consumer.leave();
    await this.#checkStable(others);
    for (const consumer of others) consumer.commit();
    await this.#broker.settle();
    await this.#readCommitted();
    await this.#broker.reload('losePower');
    await this.#readCommitted();
  }

  async #checkStable(members: readonly RandomConsumer[]): Promise<void> {
    // A dead consumer is removed after its session timeout, and one that does not join is removed after the rebalance
    // timeout. Each timeout may pass twice.
    await this.#pass(3 * (SESSION_MS + REBALANCE_MS));
    this.checker.checkUniqueOwners(this.consumers);
    for (const { phase, name } of members) assert.equal(phase, 'member', `${name} is in the group`);
    const owned = members.flatMap((consumer) => consumer.owned).sort();
    assert.deepEqual(owned, ALL_PARTITIONS, 'every partition has an owner');
    assert.equal(new Set(members.map(({ generation }) => generation)).size, 1, 'all members are in one generation');
    assert.equal(this.checker.pending, 0, 'every request is answered');
  }

  async #pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 500) {
      await this.#broker.advance(Math.min(500, left));
      for (const consumer of this.consumers) if (consumer.phase !== 'outside' || ms > 5000) consumer.tick();
      await this.#broker.settle();
    }
  }

  async #readCommitted(): Promise<void> {
    await this.#broker.settle();
    this.checker.checkCommittedOffset(await committedOffset(this.#broker));
  }
}

const SEEDS = { quick: 3, thorough: 40 };

it('a group has one owner per partition, keeps every commit and becomes stable without failures', async () => {
  let rebalances = 0;
  let ownerships = 0;
  const runOnce = async (seed: number): Promise<void> => {
    const broker = await SimulatedGroupBroker.create({
      seed,
      config: { 'group.initial.rebalance.delay.ms': '1000' },
    });
    const run = new GroupRun(broker);
    await run.runRandomSteps();
    await run.stabilize();
    rebalances += run.checker.rebalances;
    ownerships += run.checker.ownerships;
  };
  await forEachSeed(SEEDS, runOnce, freshSeed);
  const count = atDepth(SEEDS);
  assert.ok(
    rebalances > 4 * count && ownerships > 2 * count,
    `${rebalances} joins and ${ownerships} assignments are too few`,
  );
});
