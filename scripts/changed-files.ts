import { execFileSync, spawnSync } from 'node:child_process';

/** Keeps the command line below the limit of the Windows shell. */
const MAX_LENGTH = 7000;

/**
 * Biome's arguments for the files that a script covers. With `--changed`, those are the files that differ from the point where
 * the branch left `main`, including uncommitted and untracked ones. Biome's own `--changed` misses those two kinds.
 */
export function biomeTargets(args: readonly string[]): string {
  const unknown = args.find((arg) => arg !== '--changed');
  if (unknown !== undefined) {
    console.error(`unknown argument ${unknown}: the only option is --changed`);
    process.exit(2);
  }
  if (args.length === 0) return '.';
  const git = (...words: string[]) => execFileSync('git', [...words, '-z'], { encoding: 'utf8' }).split('\0');
  const base = ['main', 'origin/main'].find((name) => spawnSync('git', ['rev-parse', '--verify', name]).status === 0);
  if (base === undefined) return '.';
  const paths = [
    ...git('diff', '--name-only', '--diff-filter=d', '--merge-base', base),
    ...git('ls-files', '--others', '--exclude-standard'),
  ].filter((path) => path !== '');
  // Biome checks everything if it gets no path, and fails if it ignores all that it gets.
  const targets = ['package.json', ...paths].map((path) => `./${path}`).join(' ');
  const needsAll = paths.some((path) => path === 'biome.json' || /[^\w./-]/.test(path));
  return needsAll || targets.length > MAX_LENGTH ? '.' : targets;
}
