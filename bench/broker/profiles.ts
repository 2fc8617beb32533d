/** Profiles the processes of Sluice during the rounds of a load, and prints the functions with the most time of their own. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { join } from 'node:path';
import { codePath } from '../../test/harness/system/paths.ts';
import { endWithThisProcess } from '../../test/harness/system/program.ts';
import type { Nodes } from './nodes.ts';
import { retry } from './retry.ts';

export type ProfileKind = 'v8' | 'perf';

const SHOWN_FUNCTIONS = 40;
const POLL_MS = 50;
const MAX_OUTPUT_BYTES = 100_000_000;

export function profileFlags(kind: ProfileKind | undefined): string[] {
  if (kind === 'v8') return ['--import', codePath('bench/broker/profile-switch.ts')];
  return kind === 'perf' ? ['--perf-basic-prof', '--interpreted-frames-native-stack'] : [];
}

/** Returns a function that ends the profile. The names of its files begin with `path`. */
export function startProfile(kind: ProfileKind, nodes: Nodes, path: string): () => Promise<void> {
  return kind === 'v8' ? startV8(nodes, path) : startPerf(nodes, `${path}.perf`);
}

function startV8({ pids, home }: Nodes, path: string): () => Promise<void> {
  const toggle = (): void => {
    for (const pid of pids) process.kill(pid, 'SIGUSR2');
  };
  toggle();
  return async () => {
    toggle();
    const profiles: Profiler.Profile[] = [];
    for (const [index, pid] of pids.entries()) {
      const written = join(home, `${pid}.cpuprofile`);
      const text = await retry(POLL_MS, () => readFileSync(written, 'utf8'));
      rmSync(written);
      writeFileSync(`${path}-${index + 1}.cpuprofile`, text);
      profiles.push(JSON.parse(text));
    }
    console.log(`${path}-*.cpuprofile, main thread without idle time:\n${ownTimes(profiles)}\n`);
  };
}

function ownTimes(profiles: readonly Profiler.Profile[]): string {
  const hits = new Map<string, number>();
  let total = 0;
  for (const { callFrame, hitCount = 0 } of profiles.flatMap(({ nodes }) => nodes)) {
    if (callFrame.functionName === '(idle)') continue;
    const name = `${callFrame.functionName} ${callFrame.url.split('/').at(-1)}:${callFrame.lineNumber + 1}`;
    hits.set(name, (hits.get(name) ?? 0) + hitCount);
    total += hitCount;
  }
  const largest = [...hits].sort(([, one], [, other]) => other - one).slice(0, SHOWN_FUNCTIONS);
  return largest.map(([name, count]) => `${((100 * count) / total).toFixed(1).padStart(6)} %  ${name}`).join('\n');
}

function startPerf({ pids }: Nodes, path: string): () => Promise<void> {
  const record = ['record', '-q', '-g', '-N', '-e', 'cpu-clock', '-F', '999', '-o', path, '-p', pids.join(',')];
  const perf = spawn('perf', record, { stdio: 'inherit' });
  endWithThisProcess(perf);
  const ended = once(perf, 'exit');
  return async () => {
    perf.kill('SIGINT');
    await ended;
    for (const key of ['dso', 'symbol']) {
      const report = [
        'report',
        '-q',
        '--stdio',
        '--no-children',
        '--no-inline',
        '-g',
        'none',
        '--sort',
        key,
        '-i',
        path,
      ];
      const lines = execFileSync('perf', report, { encoding: 'utf8', maxBuffer: MAX_OUTPUT_BYTES }).split('\n');
      const shown = lines.filter((line) => line.includes('%')).map((line) => line.replace(/[ -]+$/, ''));
      console.log(`${path}, all threads, by ${key}:\n${shown.slice(0, SHOWN_FUNCTIONS).join('\n')}\n`);
    }
  };
}
