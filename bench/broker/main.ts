/**
 * Compares Sluice with Apache Kafka, NATS JetStream and minimal reference servers in one run.
 *
 * usage: npm run bench -- [broker] [OPTION]...
 *   --out DIRECTORY       also write the tables, JSON results and charts to this directory
 *   --smoke               only check that everything runs
 *   --only NAME,...       run only these workloads; a name may end in *
 *   --defaults            compare the defaults: Sluice with fsync, and Kafka without
 *   --published           run only the workloads of the comparison in docs/reference/performance.md, with --defaults
 *   --rounds N            number of rounds per workload
 *   --peer kafka|none     `none` skips Apache Kafka, NATS and MinIO
 *   --node PATH           Node executable for Sluice and the minimal Node server
 *   --quick               run only Sluice, with short measurements and a short warm-up; --limits adds the minimal servers
 *   --against CHECKOUT    alternate with Sluice from another built checkout
 *   --isal                let Sluice use ISA-L if it is installed
 *   --profile v8|perf     profile Sluice during the rounds
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type ComparisonOptions, compare, LOADS, PUBLISHED } from './comparison.ts';
import { FULL, QUICK, SMOKE } from './load.ts';

function parse(): ComparisonOptions {
  const { values } = parseArgs({
    options: {
      out: { type: 'string' },
      smoke: { type: 'boolean', default: false },
      only: { type: 'string' },
      defaults: { type: 'boolean', default: false },
      published: { type: 'boolean', default: false },
      rounds: { type: 'string' },
      peer: { type: 'string' },
      node: { type: 'string', default: process.execPath },
      quick: { type: 'boolean', default: false },
      limits: { type: 'boolean', default: false },
      against: { type: 'string' },
      profile: { type: 'string' },
    },
  });
  const { smoke, quick, out, node, profile, peer = quick ? 'none' : 'kafka' } = values;
  if (peer !== 'kafka' && peer !== 'none') throw new Error(`--peer ${peer}: must be kafka or none`);
  if (profile !== undefined && profile !== 'v8' && profile !== 'perf')
    throw new Error(`--profile ${profile}: must be v8 or perf`);
  const rounds = Number(values.rounds ?? (smoke ? 1 : 3));
  if (!Number.isInteger(rounds) || rounds < 1)
    throw new Error(`--rounds ${values.rounds}: must be a whole number of at least 1`);
  const only = values.only?.split(',').flatMap(loadsNamed) ?? (values.published ? PUBLISHED : undefined);
  const size = quick ? QUICK : FULL;
  return {
    out,
    only,
    rounds,
    node,
    profile,
    size: smoke ? SMOKE : size,
    hasPeers: peer === 'kafka',
    comparesDefaults: values.defaults || values.published,
    hasLimits: !quick || values.limits,
    against: values.against === undefined ? undefined : resolve(values.against),
  };
}

function loadsNamed(pattern: string): string[] {
  const names = LOADS.map(({ name }) => name);
  const found = names.filter((name) =>
    pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
  );
  if (found.length === 0) throw new Error(`--only ${pattern}: must be one of ${names.join(', ')}`);
  return found;
}

// Ends the servers, too.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));
await compare(parse());
