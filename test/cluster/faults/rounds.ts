/**
 * Runs rounds of random faults from a seed. A round injects some faults, waits, and heals them in random order. After
 * every third round, all replicas must get in sync, the cluster must accept writes despite one more fault, and then
 * recover again.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Random, seededRandom } from '../../../src/common/base/random.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import type { Workload } from '../workload/workload.ts';
import { finishReassignments } from './admin-faults.ts';
import { chooseFault, supportedFaults } from './catalogue.ts';
import type { ActiveFault, FaultWorld } from './fault.ts';

export interface RoundsOptions {
  readonly cluster: Cluster;
  readonly workload: Workload;
  readonly seed: number;
  readonly minutes: number;
  readonly namePatterns?: readonly string[];
  readonly log?: (text: string) => void;
}

export interface RoundsReport {
  readonly faults: ReadonlyMap<string, number>;
  readonly rounds: number;
  /** The longest time from healing the last fault until all replicas were in sync and all clients had caught up. */
  readonly longestRecoveryMs: number;
}

const MAX_FAULTS_PER_ROUND = 3;
const MAX_PAUSE_MS = 3000;
const MAX_FAULT_MS = 12_000;
const MAX_REST_MS = 4000;
const ROUNDS_PER_RECOVERY = 3;
/** The time in which every partition must accept writes if a majority of the brokers is healthy. */
const LIVENESS_TIMEOUT_MS = 45_000;
const IN_SYNC_TIMEOUT_MS = 90_000;

interface NamedFault extends ActiveFault {
  readonly name: string;
}

export async function runRounds(options: RoundsOptions): Promise<RoundsReport> {
  const rounds = new Rounds(options);
  const deadline = performance.now() + options.minutes * 60_000;
  while (performance.now() < deadline) await rounds.round();
  await rounds.recover();
  return rounds.report();
}

class Rounds {
  readonly #options: RoundsOptions;
  readonly #random: Random;
  readonly #context: FaultWorld;
  readonly #faults = new Map<string, number>();
  readonly #kinds;
  #rounds = 0;
  #longestRecoveryMs = 0;
  #activeFaults: NamedFault[] = [];

  constructor(options: RoundsOptions) {
    this.#options = options;
    this.#random = seededRandom(options.seed);
    this.#kinds = supportedFaults(options.cluster, options.namePatterns);
    const { topic } = options.workload.options;
    const { cluster } = options;
    const protectedBrokers = new Set(cluster.soleVoter === undefined ? [] : [cluster.soleVoter]);
    this.#context = {
      cluster,
      topic,
      group: 'readers',
      random: this.#random,
      protectedBrokers,
      faultyBrokers: new Set(),
      reassigned: new Map(),
    };
  }

  async round(): Promise<void> {
    this.#rounds++;
    const count = 1 + this.#random.below(MAX_FAULTS_PER_ROUND);
    for (let fault = 0; fault < count; fault++) {
      await this.#inject();
      await sleep(this.#random.below(MAX_PAUSE_MS));
    }
    await sleep(this.#random.below(MAX_FAULT_MS));
    while (this.#activeFaults.length > 0) await this.#healOne();
    if (this.#rounds % ROUNDS_PER_RECOVERY === 0) await this.#checkLiveness();
    await sleep(this.#random.below(MAX_REST_MS));
    this.#options.workload.assertClientsRunning();
  }

  async #inject(kinds = this.#kinds): Promise<void> {
    if (kinds.length === 0) return;
    const kind = chooseFault(this.#random, kinds);
    const injected = await kind.inject(this.#context);
    if (injected === undefined) return;
    this.#activeFaults.push({ ...injected, name: kind.name });
    this.#faults.set(kind.name, (this.#faults.get(kind.name) ?? 0) + 1);
    this.#log(kind.name, injected.details);
  }

  async #healOne(): Promise<void> {
    const [fault] = this.#activeFaults.splice(this.#random.below(this.#activeFaults.length), 1);
    await fault!.heal();
    this.#log(`healed: ${fault!.name}`, fault!.details);
    await sleep(this.#random.below(MAX_PAUSE_MS));
  }

  /** Checks that the cluster recovers, accepts writes despite one fault, and recovers again. */
  async #checkLiveness(): Promise<void> {
    await this.recover();
    await this.#options.cluster.moveFromZooKeeper();
    await this.#inject(this.#kinds.filter((kind) => kind.allowsWrites(this.#options.cluster)));
    this.#log('waiting for writes despite the fault', {});
    await this.#options.workload.waitForWrites(LIVENESS_TIMEOUT_MS);
    this.#log('all partitions accept writes', {});
    await this.recover();
  }

  /**
   * Heals all faults. Then all replicas must get in sync, every partition must accept writes, every producer must
   * write again, and every reader and group must catch up.
   */
  async recover(): Promise<void> {
    while (this.#activeFaults.length > 0) await this.#healOne();
    const startedAt = performance.now();
    this.#log('all faults healed', {});
    await finishReassignments(this.#context);
    await this.#options.cluster.waitUntilInSync(this.#context.topic, IN_SYNC_TIMEOUT_MS);
    await this.#options.cluster.waitUntilVoting();
    await this.#options.workload.waitForWrites(LIVENESS_TIMEOUT_MS);
    await this.#options.workload.waitForEachProducer(LIVENESS_TIMEOUT_MS);
    await this.#options.workload.waitForTransactions(LIVENESS_TIMEOUT_MS);
    await this.#options.workload.waitForReadersReplacingHung(LIVENESS_TIMEOUT_MS);
    const tookMs = Math.round(performance.now() - startedAt);
    this.#longestRecoveryMs = Math.max(this.#longestRecoveryMs, tookMs);
    this.#log('recovered', { tookMs });
  }

  #log(what: string, details: Readonly<Record<string, unknown>>): void {
    this.#options.workload.recorder.note(what, details);
    this.#options.log?.(`${what} ${JSON.stringify(details)}`);
  }

  report(): RoundsReport {
    return { faults: this.#faults, rounds: this.#rounds, longestRecoveryMs: this.#longestRecoveryMs };
  }
}
