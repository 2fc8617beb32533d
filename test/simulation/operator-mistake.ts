/**
 * The course of a mistake of an operator: nodes stop, something is changed, and they start again while clients work. Then
 * either the cluster works with all its data, or a node names a remedy. After the change is undone, everything must be there.
 */
import { SluiceError } from '../../src/base/errors.ts';
import type { Random } from '../../src/base/random.ts';
import { InvariantViolation } from './cluster-invariants.ts';
import type { ClusterRun } from './cluster-run.ts';
import type { SimulatedHost } from './host.ts';
import { shuffled } from './random-choices.ts';

export interface Mistake {
  readonly hosts: readonly SimulatedHost[];
  /** Called for each host while all of them are stopped. Returns the function that undoes the change. */
  readonly change: (host: SimulatedHost) => () => void;
  /** Whether the change takes records from the hosts, and so does undoing it. */
  readonly losesData: boolean;
}

const MAX_START_PAUSE_MS = 1500;
const MIN_MISTAKE_MS = 1500;
const MAX_MISTAKE_MS = 5000;
const MAX_WORK_PAUSE_MS = 600;
/** A node that waits says so after a few seconds. One that waits for its only controller gives up after a minute. */
const OUTCOME_TIMEOUT_MS = 70_000;

export async function makeMistake(run: ClusterRun, random: Random, mistake: Mistake): Promise<void> {
  const { world } = run;
  const { hosts } = mistake;
  const isKilled = (): boolean => random.below(2) === 0;
  await run.stopNodes(hosts, isKilled);
  await letVotersCatchUp(run, mistake);
  if (mistake.losesData) for (const host of hosts) run.hostsWithOtherData.add(host);
  const undos = hosts.map(mistake.change);
  world.trace.remedies.clear();
  await startInAnyOrder(run, random, hosts, { maxPauseMs: MAX_START_PAUSE_MS, isHeld: true });
  await work(run, random, MIN_MISTAKE_MS + random.below(MAX_MISTAKE_MS - MIN_MISTAKE_MS));
  await expectOutcome(run, hosts);
  await run.stopNodes(hosts, isKilled);
  await letVotersCatchUp(run, mistake);
  world.trace.note('--', 'undo the mistake');
  for (const undo of undos) undo();
  await startInAnyOrder(run, random, hosts, { maxPauseMs: MAX_START_PAUSE_MS });
  await run.expectRecovery({ awaitsMove: false });
  run.hostsWithOtherData.clear();
}

/** A voter may get an older directory only if the other voters have all metadata, as docs/operations.md says. */
async function letVotersCatchUp(run: ClusterRun, { hosts, losesData }: Mistake): Promise<void> {
  const { controllers } = run.world;
  const others = controllers.filter((host) => !hosts.includes(host));
  if (!losesData || others.length === controllers.length || others.length <= controllers.length / 2) return;
  const stoppedMs = run.world.clock.monotonicMs();
  await run.expectSoon('the other voters have a leader and all its records', () => {
    // During the move from ZooKeeper, they may have no quorum yet.
    const states = others.flatMap(({ raftState }) => raftState ?? []);
    if (states.length === 0) return true;
    const leader = states.find(({ role }) => role.kind === 'leader');
    if (leader === undefined || run.world.clock.monotonicMs() === stoppedMs) return false;
    return states.every(({ epoch, log }) => epoch === leader.epoch && log.endOffset === leader.log.endOffset);
  });
}

/** Each host must have a remedy for the operator, unless it works. If none has one, the whole cluster must work. */
async function expectOutcome(run: ClusterRun, hosts: readonly SimulatedHost[]): Promise<void> {
  const { world } = run;
  const namesRemedy = ({ name, failure }: SimulatedHost): boolean =>
    failure !== undefined || world.trace.remedies.has(name);
  const isDecided = (): boolean =>
    hosts.every((host) => host.hasStarted || namesRemedy(host)) &&
    (hosts.some(namesRemedy) || run.findUnrecovered({ awaitsMove: false }) === undefined);
  if (!(await world.runUntil(isDecided, OUTCOME_TIMEOUT_MS))) {
    const silent = hosts.find((host) => !host.hasStarted && !namesRemedy(host));
    const problem = silent === undefined ? run.findUnrecovered({ awaitsMove: false }) : `${silent.name} does not start`;
    throw new InvariantViolation(`${problem}, and no remedy is named`);
  }
  for (const host of hosts) expectRemedy(run, host);
}

/** If the node has exited, its error must tell the operator what to do. */
export function expectRemedy({ world }: ClusterRun, { name, failure }: SimulatedHost): void {
  if (failure === undefined) return;
  world.trace.note(name, `refused: ${failure.message}`);
  // The message about an invalid option names the allowed values.
  if (failure instanceof SluiceError && (failure.remedy !== undefined || failure.code === 'INVALID_CONFIG')) return;
  throw new InvariantViolation(`${name} exited without a remedy: ${failure.stack}`);
}

/** With `isHeld`, a node that exits stays down. */
export async function startInAnyOrder(
  run: ClusterRun,
  random: Random,
  hosts: readonly SimulatedHost[],
  { maxPauseMs, isHeld = false }: { readonly maxPauseMs: number; readonly isHeld?: boolean },
): Promise<void> {
  for (const host of shuffled(hosts, random)) {
    run.world.trace.note('--', `start ${host.name}`);
    if (isHeld) host.start();
    else run.startNode(host);
    await run.world.runFor(random.fraction() ** 2 * maxPauseMs);
  }
}

/** Lets clients write, commit offsets and run transactions for a while. */
export async function work({ world, workload }: ClusterRun, random: Random, forMs: number): Promise<void> {
  const untilMs = world.clock.monotonicMs() + forMs;
  while (world.clock.monotonicMs() < untilMs) {
    workload.produce();
    if (random.below(4) === 0) workload.transactions.write();
    if (random.below(4) === 0) workload.commits.commit(workload.topics[0]!.name);
    await world.runFor(random.fraction() * MAX_WORK_PAUSE_MS);
  }
}
