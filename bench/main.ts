/**
 * Runs the benchmark suite. The default, `broker`, compares Sluice and Apache Kafka: rounds of both alternate on the same
 * machine with the same load generators, and the result is the ratio of the medians. Each other name is a program in this
 * folder. Tables are printed, and with --out also written to a directory as NAME.md and NAME.json, with plots and a
 * report.md of all tables. Without --out, `broker` also prints its samples as JSON.
 *
 * usage: npm run bench -- [--suite broker,limit,zero-copy,disk-access,brokers,cores,scaling|all] [--out DIRECTORY] [--smoke]
 *                         [--peer kafka|none] [--peer-alone] [--rounds N] [--only NAME,...]   (these for `broker`)
 */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { KAFKA_VERSION, kafkaClassPath } from '../test/harness/kafka/kafka-jars.ts';
import { findConsumer, findDrain } from './generators.ts';
import { FULL, SMOKE, type System } from './measurement-context.ts';
import { MEASURES, runSystem } from './measures.ts';
import { bars } from './plot.ts';
import { markdownTable, type Row, type Sample, summarize } from './report.ts';
import { machine, writeResults } from './results.ts';

const COMPARISON = 'broker';
const SUITES = [COMPARISON, 'limit', 'zero-copy', 'disk-access', 'brokers', 'cores', 'scaling'] as const;

interface Options {
  readonly suites: readonly string[];
  readonly out: string | undefined;
  readonly peer: 'kafka' | 'none';
  readonly peerAlone: boolean;
  readonly rounds: number;
  readonly smoke: boolean;
  readonly only: readonly string[];
}

function parse(): Options {
  const { values } = parseArgs({
    options: {
      suite: { type: 'string', default: COMPARISON },
      out: { type: 'string' },
      peer: { type: 'string', default: 'kafka' },
      'peer-alone': { type: 'boolean', default: false },
      rounds: { type: 'string' },
      smoke: { type: 'boolean', default: false },
      only: { type: 'string', default: '' },
    },
  });
  const { peer, smoke, out } = values;
  if (peer !== 'kafka' && peer !== 'none') throw new Error(`--peer ${peer}: must be kafka or none`);
  const rounds = Number(values.rounds ?? (smoke ? 1 : 3));
  if (!Number.isInteger(rounds) || rounds < 1)
    throw new Error(`--rounds ${values.rounds}: must be a whole number of at least 1`);
  const only = values.only === '' ? [] : values.only.split(',');
  const unknown = only.find((name) => !MEASURES.some((measure) => measure.name === name));
  if (unknown !== undefined)
    throw new Error(`--only ${unknown}: must be one of ${MEASURES.map(({ name }) => name).join(', ')}`);
  const suites = values.suite === 'all' ? SUITES : values.suite.split(',');
  const unknownSuite = suites.find((name) => !SUITES.some((suite) => suite === name));
  if (unknownSuite !== undefined)
    throw new Error(`--suite ${unknownSuite}: must be all or some of ${SUITES.join(', ')}`);
  return { suites, out, peer, peerAlone: values['peer-alone'], rounds, smoke, only };
}

async function compare(options: Options): Promise<void> {
  const classPath = await kafkaClassPath();
  if (classPath.value === undefined) throw new Error(`the load generator needs Apache Kafka: ${classPath.reason}`);
  const consumer = await findConsumer();
  const drain = await findDrain();
  const systems: System[] = [
    ...(options.peerAlone ? [] : ['sluice' as const]),
    ...(options.peer === 'kafka' ? ['kafka' as const] : []),
  ];
  const samples: Sample[] = [];
  for (let round = 0; round < options.rounds; round++) {
    // The machine is cooler for the system that runs first, so the order alternates.
    const order = round % 2 === 0 ? systems : systems.toReversed();
    for (const system of order) {
      console.error(`round ${round + 1} of ${options.rounds}: ${system}`);
      const size = options.smoke ? SMOKE : FULL;
      const setup = { system, round, size, only: options.only, classPath: classPath.value, consumer, drain };
      samples.push(...(await runSystem(setup)));
    }
  }
  const rows = summarize(samples);
  const title = `Sluice${options.peer === 'kafka' ? ` and Apache Kafka ${KAFKA_VERSION}` : ''}, ${options.rounds} rounds`;
  const names = { sluice: 'Sluice', ...(options.peer === 'kafka' && { kafka: 'Apache Kafka' }) };
  const json = { machine: machine(), rounds: options.rounds, smoke: options.smoke, rows, samples };
  const plots: Record<string, string> = systems.length === 2 ? { 'broker-ratios.svg': ratios(rows) } : {};
  writeResults({ name: COMPARISON, title, markdown: markdownTable(rows, names), json, plots }, options.out);
  if (options.out === undefined) console.log(JSON.stringify(json));
}

/** Plots how many times better Sluice is, whether higher or lower values are better. */
function ratios(rows: readonly Row[]): string {
  const found = rows.flatMap(({ measure, better, ratios: { sluice } }) =>
    sluice === undefined ? [] : [{ name: measure, value: better === 'higher' ? sluice : 1 / sluice }],
  );
  return bars({ title: 'Sluice over Apache Kafka: how many times better', bars: found });
}

/** Runs another program of the suite. Each has its own process, so that none is slowed by the heap of an earlier one. */
function runProgram(name: string, { smoke, out }: Options): Promise<void> {
  const program = join(import.meta.dirname, `${name}${import.meta.filename.slice(-3)}`);
  const flags = [...(smoke ? ['--smoke'] : []), ...(out === undefined ? [] : ['--out', out])];
  const child = spawn(process.execPath, [...process.execArgv, program, ...flags], { stdio: 'inherit' });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code, signal) => {
      if (code === 0) resolve();
      else reject(new Error(`benchmark ${name} failed with ${code ?? signal}`));
    });
  });
}

function writeReport(directory: string): void {
  const parts = SUITES.map((name) => join(directory, `${name}.md`)).filter((path) => existsSync(path));
  const text = parts.map((path) => readFileSync(path, 'utf8')).join('\n');
  writeFileSync(join(directory, 'report.md'), `# Benchmark results\n\n${text}`);
}

async function main(): Promise<void> {
  const options = parse();
  for (const suite of options.suites) {
    console.error(`=== ${suite}`);
    if (suite === COMPARISON) await compare(options);
    else await runProgram(suite, options);
  }
  if (options.out !== undefined) writeReport(options.out);
}

await main();
