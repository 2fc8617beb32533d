/** Simulates logs with random steps from a seed, and shortens the list of steps that leads to a failure. */
import { messageOf } from '../../src/common/base/errors.ts';
import { seededRandom } from '../../src/common/base/random.ts';
import type { CrashMode } from '../../src/server/system/files/simulated-disk.test-support.ts';
import { randomStep, runStep, type Step } from './log-steps.ts';
import { LogWorld } from './log-world.ts';

export interface History {
  readonly seed: number;
  readonly steps: readonly Step[];
}

export interface Outcome {
  /** Undefined if the log always matched its model. */
  readonly failure: { readonly step: number; readonly error: Error } | undefined;
  readonly stepsTaken: number;
  readonly crashes: number;
}

const PARTITIONS = 3;
/** The number of attempts to shorten a failing history. */
const MAX_ATTEMPTS = 3000;

export function randomHistory(seed: number, steps: number): History {
  const random = seededRandom(seed);
  return { seed, steps: Array.from({ length: steps }, () => randomStep(random)) };
}

/** With odd seeds, a power loss can keep any subset of the unsynced writes. */
function crashMode(seed: number): CrashMode {
  return seed % 2 === 0 ? 'journal' : 'any';
}

/** With `crashAt`, the power fails during the disk operation with this number, counted from the first step. */
export async function runHistory(
  { seed, steps }: History,
  crashAt?: number,
): Promise<Outcome & { operations: number }> {
  const world = new LogWorld({ seed, mode: crashMode(seed), partitions: PARTITIONS });
  let step = -1;
  try {
    await world.start();
    world.createLogs();
    for (const partition of world.partitions) world.startLeaderEpoch(partition);
    if (crashAt !== undefined) world.disk.crashAt = world.disk.operations + crashAt;
    for (step = 0; step < steps.length; step++) await runStep(world, steps[step]!);
  } catch (error) {
    const failure = { step, error: error instanceof Error ? error : new Error(messageOf(error)) };
    return { failure, stepsTaken: step + 1, crashes: world.crashes, operations: world.disk.operations };
  }
  return { failure: undefined, stepsTaken: steps.length, crashes: world.crashes, operations: world.disk.operations };
}

/** Each crash point runs with several seeds, because they determine which unsynced writes survive. */
const SEEDS_PER_CRASH_POINT = 6;

/** Runs a history repeatedly, with a power loss at each of its disk operations. Returns the number of operations. */
export async function crashAtEveryOperation(steps: readonly Step[]): Promise<number> {
  let maxOperations = 0;
  for (let seed = 0; seed < SEEDS_PER_CRASH_POINT; seed++) {
    const seededSteps = steps.map((step) => ({ ...step, seed: step.seed + 7919 * seed }));
    const { operations } = await runHistory({ seed, steps: seededSteps });
    maxOperations = Math.max(maxOperations, operations);
    for (let crashAt = 1; crashAt <= operations; crashAt++) {
      const { failure } = await runHistory({ seed, steps: seededSteps }, crashAt);
      if (failure === undefined) continue;
      const kinds = seededSteps.map((step) => `${step.kind} ${step.seed}`).join(', ');
      throw new Error(`seed ${seed}, crash at ${crashAt}: ${kinds}`, { cause: failure.error });
    }
  }
  return maxOperations;
}

/** Removes groups of steps, then single ones, as long as the history still fails with the same kind of error. */
export async function shortenHistory(history: History, error: Error): Promise<History> {
  const kind = failureKind(error);
  let steps = history.steps;
  let attempts = 0;
  for (let size = Math.ceil(steps.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = steps.length - size; from >= 0 && attempts < MAX_ATTEMPTS; attempts++) {
      const shorter = [...steps.slice(0, from), ...steps.slice(from + size)];
      const { failure } = await runHistory({ ...history, steps: shorter });
      if (failure !== undefined && failureKind(failure.error) === kind) steps = shorter.slice(0, failure.step + 1);
      from = Math.min(from, steps.length) - size;
    }
  }
  return { ...history, steps };
}

/** Returns the start of the error message without its numbers. */
function failureKind({ message }: Error): string {
  return message.split(':')[0]!.replace(/\d+/g, '');
}

/** Simulates a seed. If it fails, the error contains the shortest failing history and the command that replays it. */
export async function simulate(seed: number, steps: number): Promise<Outcome> {
  const history = randomHistory(seed, steps);
  const outcome = await runHistory(history);
  if (outcome.failure === undefined) return outcome;
  const { step, error } = outcome.failure;
  const shortest = await shortenHistory({ ...history, steps: history.steps.slice(0, step + 1) }, error);
  const why = (await runHistory(shortest)).failure?.error ?? error;
  const lines = [
    `seed ${seed} fails at step ${step}: ${error.message}`,
    `replay it with: npm run simulate -- --seed ${seed} --steps ${step + 1}`,
    `${shortest.steps.length} steps are enough:`,
    ...shortest.steps.map(({ kind, seed: stepSeed }) => `  ${kind} ${stepSeed}`),
    why.stack ?? why.message,
  ];
  throw new Error(lines.join('\n'), { cause: error });
}
