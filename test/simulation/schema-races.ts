/** Clients register and delete schemas through all brokers of a simulated cluster, while the leader of `_schemas` fails. */
import assert from 'node:assert/strict';
import { SluiceError } from '../../src/common/base/errors.ts';
import type { Random } from '../../src/common/base/random.ts';
import { sleep, withTimeout } from '../../src/common/base/scheduling/waiting.ts';
import { SCHEMAS_TOPIC } from '../../src/common/config-names/system-topics.ts';
import { runJob } from '../../src/server/registry/checker/jobs.ts';
import { createCommands, sendCommand } from '../../src/server/registry/commands.ts';
import type { RegistryState, SchemaVersion } from '../../src/server/registry/store/registry-state.ts';
import type { SchemaStore } from '../../src/server/registry/store/schema-store.ts';
import { contextOf } from '../../src/server/registry/store/subjects.ts';
import type { Layout } from '../harness/cluster/layouts.ts';
import { createCluster } from './cluster-origins.ts';
import { ClusterRun } from './cluster-run.ts';
import { randomClusterStep, runClusterStep, type StepKind } from './cluster-steps.ts';
import type { SimulatedHost } from './host.ts';
import { brokerCount } from './simulate-cluster.ts';

const CONFIG = { 'sluice.schema.registry.enable': 'true', 'sluice.schema.registry.listener': 'none' };
const SUBJECTS = ['a', 'b', ':.eu:a'];
const CLIENTS = 4;
const ROUNDS = 4;
/** A killed broker never responds. */
const CLIENT_TIMEOUT_MS = 3000;
const END_TIMEOUT_MS = 60_000;
const CRASHES: readonly StepKind[] = ['wait', 'kill', 'killAll', 'electPreferred', 'reset'];
/** With these, a broker can lead or follow a former leader without knowing it, and its reads can be old. */
const CUTS: readonly StepKind[] = ['suspend', 'isolate', 'disconnectOneWay', 'slow', 'stop', 'expireSession'];

/** The default loads its code on first use, and simulated time would run on meanwhile. */
const RUNNER = { run: async (job: Parameters<typeof runJob>[0]) => runJob(job), close: () => Promise.resolve() };

export interface RaceOutcome {
  readonly acknowledged: number;
  readonly leaderFaults: number;
}

/** Rejects if an acknowledged version is lost, or if any broker ever has one id for two schemas. */
export async function simulateSchemaRaces(seed: number, layout: Layout): Promise<RaceOutcome> {
  const run = new ClusterRun({ layout, seed, brokers: brokerCount(seed), config: CONFIG });
  try {
    return await new SchemaRaces(run).race();
  } finally {
    run.close();
  }
}

class SchemaRaces {
  readonly #run: ClusterRun;
  readonly #random: Random;
  readonly #hasCuts: boolean;
  /** Every schema that a client or a copy has seen, by context and id. */
  readonly #schemas = new Map<string, string>();
  readonly #kept: Pick<SchemaVersion, 'subject' | 'version' | 'id' | 'schema'>[] = [];
  readonly #removed = new Set<string>();
  readonly #checkedRevisions = new WeakMap<RegistryState, number>();
  #attempts = 0;
  #acknowledged = 0;
  #isRacing = true;

  constructor(run: ClusterRun) {
    const { world } = run;
    const { onServices } = world;
    this.#run = run;
    this.#random = world.randomFor('schemas');
    this.#hasCuts = world.seed % 2 === 0;
    world.onServices = (host, services) => {
      onServices(host, services);
      const { prepare } = createCommands({
        clock: services.clock,
        logger: world.trace.logger({ host: host.name }),
        runner: RUNNER,
      });
      // The pause stands for the process that checks schemas.
      services.registry.coordinator.prepare = async (command, state) => {
        const decide = await prepare(command, state);
        await sleep(services.clock, this.#random.below(10));
        return decide;
      };
    };
  }

  async race(): Promise<RaceOutcome> {
    const run = this.#run;
    const { world } = run;
    await createCluster(run);
    // The workload includes the move from ZooKeeper.
    if (world.layout.nodes === 'migrating') run.startWorkload();
    const { afterEvent } = world;
    world.afterEvent = () => {
      afterEvent();
      for (const host of world.brokers) if (host.hasStarted) this.#checkCopy(host.services!.registry.store.state);
    };
    const clients = Array.from({ length: CLIENTS }, () =>
      this.#runClient().catch((error) => world.unhandled.push(error)),
    );
    let leaderFaults = 0;
    for (let round = 0; round < ROUNDS; round++) {
      const goal = this.#acknowledged + 1 + this.#random.below(8);
      await run.expectSoon('registrations continue', () => this.#acknowledged >= goal);
      if (await this.#failLeader()) leaderFaults++;
      await runClusterStep(run, randomClusterStep(this.#random, this.#hasCuts ? CUTS : CRASHES));
    }
    this.#isRacing = false;
    await world.runUntilSettled(Promise.all(clients), END_TIMEOUT_MS);
    await run.expectCalm();
    await world.runUntilSettled(this.#checkEnd(), END_TIMEOUT_MS);
    return { acknowledged: this.#acknowledged, leaderFaults };
  }

  /** Prefers the moment at which the leader has records that are not committed. */
  async #failLeader(): Promise<boolean> {
    const run = this.#run;
    const replicaOf = (host: SimulatedHost) => host.replica(SCHEMAS_TOPIC, 0);
    const leader = run.pick(this.#random, (host) => host.hasStarted && replicaOf(host)?.isLeader === true);
    if (leader === undefined) return false;
    const replica = replicaOf(leader)!;
    await run.world.runUntil(() => replica.log.nextOffset > replica.highWatermark, 200);
    await run.world.runFor(this.#random.fraction() ** 2 * 5);
    if (!leader.isUp) return false;
    run.world.trace.note('--', `fail ${leader.name}, the leader of ${SCHEMAS_TOPIC}`);
    if (this.#hasCuts && this.#random.below(2) === 0) {
      for (const other of run.othersOf(leader)) run.block(leader.name, other, 500 + this.#random.below(4000));
    } else {
      leader.kill();
      run.restartLater(leader, this.#random.below(1000));
    }
    return true;
  }

  async #runClient(): Promise<void> {
    while (this.#isRacing) {
      await sleep(this.#run.world.clock, 1 + this.#random.below(80));
      const subject = SUBJECTS[this.#random.below(SUBJECTS.length)]!;
      const schema = this.#newSchema();
      const registered = await this.#throughAnyBroker((store) => register(store, subject, schema));
      if (registered === undefined) continue;
      const stored = { subject, schema, ...registered };
      this.#acknowledged++;
      this.#see(stored);
      await this.#throughAnyBroker(async (store) => {
        await store.catchUp();
        if (!this.#hasCuts) assert.equal(store.state.version(subject, stored.version)?.schema, schema, 'a read is old');
      });
      if (this.#random.below(3) > 0) this.#kept.push(stored);
      else {
        await this.#throughAnyBroker(async (store) => {
          for (const permanent of [false, true]) {
            await sendCommand(store, { type: 'deleteVersion', subject, version: stored.version, permanent });
          }
          this.#removed.add(schema);
        });
      }
    }
  }

  /** In canonical form, and compatible with all others. */
  #newSchema(): string {
    const fields = [{ name: `f${this.#attempts++}`, type: 'int', default: 0 }];
    return JSON.stringify({ type: 'record', name: 'R', fields });
  }

  /** Undefined if the outcome is unknown, or the store is not available. */
  async #throughAnyBroker<T>(request: (store: SchemaStore) => Promise<T>): Promise<T | undefined> {
    const { world } = this.#run;
    const host = world.brokers[this.#random.below(world.brokers.length)]!;
    if (!host.hasStarted) return undefined;
    const schemas = host.services!.registry.store;
    const response = host.sleep(0).then(() => request(schemas));
    return withTimeout(world.clock, CLIENT_TIMEOUT_MS, response).catch((error: unknown) => {
      const isExpected =
        error instanceof SluiceError && ['COORDINATOR_NOT_AVAILABLE', 'REQUEST_TIMED_OUT'].includes(error.code);
      if (!isExpected) throw error;
      return undefined;
    });
  }

  #checkCopy(state: RegistryState): void {
    if (this.#checkedRevisions.get(state) === state.revision) return;
    this.#checkedRevisions.set(state, state.revision);
    for (const subject of state.subjects()) for (const version of state.versions(subject)) this.#see(version);
  }

  #see({ subject, id, schema }: Pick<SchemaVersion, 'subject' | 'id' | 'schema'>): void {
    const key = `${contextOf(subject)} ${id}`;
    assert.equal(this.#schemas.get(key) ?? schema, schema, `id ${key} has two schemas`);
    this.#schemas.set(key, schema);
  }

  async #checkEnd(): Promise<void> {
    for (const { name, services } of this.#run.world.brokers) {
      const schemas = services!.registry.store;
      const last = this.#newSchema();
      this.#see({ subject: 'last', schema: last, ...(await register(schemas, 'last', last)) });
      await schemas.catchUp();
      for (const { subject, version, id, schema } of this.#kept) {
        const found = schemas.state.version(subject, version);
        assert.deepEqual([found?.id, found?.schema], [id, schema], `${name} has lost version ${version} of ${subject}`);
      }
      const versions = SUBJECTS.flatMap((subject) => schemas.state.versions(subject));
      assert.ok(!versions.some(({ schema }) => this.#removed.has(schema)), `${name} has a deleted version`);
    }
  }
}

async function register(store: SchemaStore, subject: string, schema: string) {
  const content = { schemaType: 'AVRO', schema, references: [] };
  const registered = await sendCommand(store, { type: 'register', subject, content, normalize: false });
  return registered as Pick<SchemaVersion, 'id' | 'version'>;
}
