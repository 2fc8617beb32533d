/**
 * Chooses the slow test files of a commit: those that always run, those of what recent commits changed, and others by rotation.
 * The choice depends only on the commit and its history.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** About as many commits as arrive between two runs. */
const RECENT_COMMITS = 40;
const MAX_GIT_OUTPUT_BYTES = 2 ** 28;
/** Tests with their own step in `.ci/run`, their helpers, and the READMEs of modules. */
const WITHOUT_EFFECT = /\.test(-support)?\.ts$|README\.md$/;

export interface Rules {
  secondsOf(name: string): number;
  /** For the sum of all chosen files. */
  readonly budgetSeconds: number;
  /** The part of the budget that changes cannot take from the rotation. A longer file is a round of its own. */
  readonly roundSeconds: number;
  /** Longer files are never chosen. */
  readonly maxFileSeconds: number;
  readonly always: RegExp;
  readonly testsOfPaths: Readonly<Record<string, RegExp>>;
}

export interface History {
  /** The paths that each recent commit changed, the newest commit first. */
  readonly changes: readonly (readonly string[])[];
  /** Selects the round of the rotation. */
  readonly turn: number;
}

export interface Choice {
  readonly always: readonly string[];
  readonly changed: readonly string[];
  /** The files whose turn it is. */
  readonly round: readonly string[];
  /** Files of the next rounds, for which there is time. */
  readonly extra: readonly string[];
  readonly tooLong: readonly string[];
}

/** test/mirrors/cluster/way-back.test.ts has the name `mirrors/cluster/way-back`. */
export function nameOf(path: string): string {
  return path.replace(/^test\/(.*)\.test\.ts$/, '$1');
}

export function chooseTests(names: readonly string[], { changes, turn }: History, rules: Rules): Choice {
  const always = names.filter((name) => rules.always.test(name));
  const tooLong = names.filter((name) => !always.includes(name) && rules.secondsOf(name) > rules.maxFileSeconds);
  const rounds = roundsOf(
    names.filter((name) => !always.includes(name) && !tooLong.includes(name)),
    rules,
  );
  const [round = [], ...later] = rounds.map((_, index) => rounds[(turn + index) % rounds.length]!);
  let freeSeconds = rules.budgetSeconds - secondsOfAll([...always, ...round], rules);
  const takeIfItFits = (name: string): boolean => {
    if (rules.secondsOf(name) > freeSeconds) return false;
    freeSeconds -= rules.secondsOf(name);
    return true;
  };
  const changed = byRelevance(later.flat(), changes, rules).filter(takeIfItFits);
  const extra = later.flat().filter((name) => !changed.includes(name) && takeIfItFits(name));
  return { always, changed, round, extra, tooLong };
}

export function secondsOfAll(names: readonly string[], rules: Rules): number {
  return names.reduce((sum, name) => sum + rules.secondsOf(name), 0);
}

/** Each file is in one round, so it runs at least once in as many consecutive commits as there are rounds. */
export function roundsOf(names: readonly string[], rules: Rules): string[][] {
  const rounds: string[][] = [];
  for (const name of names.toSorted()) {
    const round = rounds.find((others) => secondsOfAll([...others, name], rules) <= rules.roundSeconds);
    if (round === undefined) rounds.push([name]);
    else round.push(name);
  }
  return rounds;
}

/**
 * The files that test the changes, the most relevant first. A commit divides its weight among its files, so one that changes
 * everything counts little for each. Newer commits weigh more. A commit loses a quarter of its weight with each of its files, so
 * that other commits get files too. Equal files keep their order.
 */
function byRelevance(names: readonly string[], changes: History['changes'], rules: Rules): string[] {
  const commits = changes.map((paths, age) => {
    const tests = new Set(paths.flatMap((path) => testsOf(path, names, rules)));
    return { tests, weight: 1 / (age + 1) / tests.size };
  });
  const commitsOf = (name: string) => commits.filter(({ tests }) => tests.has(name));
  const weightOf = (name: string) => commitsOf(name).reduce((sum, { weight }) => sum + weight, 0);
  const waiting = names.filter((name) => commitsOf(name).length > 0);
  const ordered: string[] = [];
  while (waiting.length > 0) {
    const weights = waiting.map(weightOf);
    const [name] = waiting.splice(weights.indexOf(Math.max(...weights)), 1);
    ordered.push(name!);
    for (const commit of commitsOf(name!)) commit.weight *= 3 / 4;
  }
  return ordered;
}

function testsOf(path: string, names: readonly string[], { testsOfPaths }: Rules): readonly string[] {
  if (WITHOUT_EFFECT.test(path)) return names.filter((name) => name === nameOf(path));
  const [longest] = Object.keys(testsOfPaths)
    .filter((prefix) => path.startsWith(prefix))
    .sort((one, other) => other.length - one.length);
  return longest === undefined ? [] : names.filter((name) => testsOfPaths[longest]!.test(name));
}

/** The turn is the number of commits. A shallow clone or a copy without git cannot count them, so its sources give the turn. */
export function readHistory(root: string): History {
  if (!existsSync(join(root, '.git'))) return { changes: [], turn: digestOfSources(root) };
  const git = (args: readonly string[], input?: string): string =>
    execFileSync('git', args, { cwd: root, input, encoding: 'utf8', maxBuffer: MAX_GIT_OUTPUT_BYTES });
  // These commands ignore the user's preferences. The first commit of a shallow clone has no parent, so it shows no changes.
  const commits = git(['rev-list', '--no-merges', `--max-count=${RECENT_COMMITS}`, 'HEAD']);
  const changes = git(['diff-tree', '--stdin', '-r', '--name-only', '--no-renames'], commits)
    .split(/^[0-9a-f]{40,}$/m)
    .slice(1)
    .map((paths) => paths.trim().split('\n'));
  const isShallow = git(['rev-parse', '--is-shallow-repository']).trim() === 'true';
  return { changes, turn: isShallow ? digestOfSources(root) : Number(git(['rev-list', '--count', 'HEAD'])) };
}

function digestOfSources(root: string): number {
  const hash = createHash('sha256');
  for (const path of readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' }).sort())
    if (path.endsWith('.ts')) hash.update(readFileSync(join(root, 'src', path)));
  return hash.digest().readUInt32BE();
}
