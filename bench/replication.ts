/**
 * Compares clusters of three brokers with replication factor 3, acks=all and min.insync.replicas=2: Sluice on a Raft quorum
 * (`sluice`), as started by `start --brokers 3` (`sluice-one-voter`), with ZooKeeper (`sluice-zookeeper`), and Apache Kafka
 * (`kafka`). Rounds alternate on the same machine with the same load. Prints a table and all samples as JSON.
 *
 * usage: node dist/bench/replication.js [--systems sluice,sluice-one-voter,kafka] [--rounds 3] [--only NAME,...] [--smoke]
 *                                       [--kills N] [--partitions N] [--transactions]
 *
 * All replicas share one disk, which can limit all systems alike. TMPDIR=/dev/shm avoids that.
 * --kills N kills N leaders of each system instead, and measures how long writes are interrupted. --partitions N
 * adds partitions for that, whose leaders must change too, and --transactions adds transactional clients.
 */
import { cpus, totalmem } from 'node:os';
import { parseArgs } from 'node:util';
import { SYSTEM_NAMES, type SystemName } from '../test/harness/cluster/system.ts';
import { KAFKA_VERSION, kafkaClassPath } from '../test/harness/kafka/kafka-jars.ts';
import { type FailoverOptions, failoverGaps } from './failover-gaps.ts';
import { FULL, MEASURES, measureRound, type ReplicatedSize, SMOKE } from './replicated-measures.ts';
import { markdownTable, quantile, type Sample, summarize } from './report.ts';

const LABELS: Readonly<Record<SystemName, string>> = {
  sluice: 'Sluice, Raft quorum',
  'sluice-one-voter': 'Sluice, one voter',
  'sluice-zookeeper': 'Sluice, ZooKeeper',
  kafka: `Apache Kafka ${KAFKA_VERSION}`,
};
const GAP = 'kill -9 of a leader: longest gap in acknowledged writes';

interface Options extends FailoverOptions {
  readonly systems: readonly SystemName[];
  readonly rounds: number;
  readonly only: readonly string[];
  readonly size: ReplicatedSize;
}

function parse(): Options {
  const { values } = parseArgs({
    options: {
      systems: { type: 'string', default: SYSTEM_NAMES.join(',') },
      rounds: { type: 'string' },
      only: { type: 'string', default: '' },
      smoke: { type: 'boolean', default: false },
      partitions: { type: 'string', default: '6' },
      transactions: { type: 'boolean', default: false },
      kills: { type: 'string', default: '0' },
    },
  });
  const systems = values.systems.split(',').map((wanted) => {
    const found = SYSTEM_NAMES.find((name) => name === wanted);
    if (found === undefined) throw new Error(`--systems ${wanted}: must be one of ${SYSTEM_NAMES.join(', ')}`);
    return found;
  });
  const rounds = Number(values.rounds ?? (values.smoke ? 1 : 3));
  if (!Number.isInteger(rounds) || rounds < 1)
    throw new Error(`--rounds ${values.rounds}: must be a whole number of at least 1`);
  const kills = Number(values.kills);
  if (!Number.isInteger(kills) || kills < 0) throw new Error(`--kills ${values.kills}: must be a whole number`);
  const partitions = Number(values.partitions);
  if (!Number.isInteger(partitions)) throw new Error(`--partitions ${values.partitions}: must be a whole number`);
  const only = values.only === '' ? [] : values.only.split(',');
  const unknown = only.find((name) => !MEASURES.some((measure) => measure.name === name));
  if (unknown !== undefined)
    throw new Error(`--only ${unknown}: must be one of ${MEASURES.map(({ name }) => name).join(', ')}`);
  return {
    systems,
    rounds,
    only,
    size: values.smoke ? SMOKE : FULL,
    kills,
    partitions,
    hasTransactions: values.transactions,
  };
}

async function killRound(system: SystemName, round: number, options: FailoverOptions): Promise<Sample[]> {
  const gaps = await failoverGaps(system, options);
  return gaps.map(({ gapMs, wasController }) => {
    const measure = wasController ? `${GAP}, if it is the active controller` : GAP;
    return { system, round, measure, unit: 'ms', better: 'lower', value: gapMs };
  });
}

/** Percentiles, which the table does not show. */
function describeGaps(samples: readonly Sample[], systems: readonly SystemName[]): string {
  const lines = systems.map((name) => {
    const gaps = samples.filter(({ system }) => system === name).map(({ value }) => value);
    const at = (share: number): string => quantile(gaps, share).toFixed(0);
    return `${LABELS[name]}: p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, max ${at(1)} ms, of ${gaps.length} kills`;
  });
  return lines.join('\n');
}

async function main(): Promise<void> {
  const { systems, rounds, only, size, kills, ...failover } = parse();
  const classPath = await kafkaClassPath();
  if (classPath.value === undefined) throw new Error(`the load generator needs Apache Kafka: ${classPath.reason}`);
  const samples: Sample[] = [];
  for (let round = 0; round < rounds; round++) {
    // The machine is cooler for the system that runs first, so the order alternates.
    const order = round % 2 === 0 ? systems : systems.toReversed();
    for (const system of order) {
      console.error(`round ${round + 1} of ${rounds}: ${system}`);
      const share = Math.floor(kills / rounds) + (round < kills % rounds ? 1 : 0);
      if (kills > 0) samples.push(...(await killRound(system, round, { ...failover, kills: share })));
      else samples.push(...(await measureRound({ system, round, size, only, classPath: classPath.value })));
    }
  }
  const machine = `${cpus().length} cores, ${Math.round(totalmem() / 2 ** 30)} GiB, Node ${process.version}`;
  const rows = summarize(samples);
  console.log(`Three brokers, three replicas, acks=all; ${rounds} rounds, ${machine}\n`);
  console.log(markdownTable(rows, Object.fromEntries(systems.map((name) => [name, LABELS[name]]))));
  if (kills > 0) console.log(`\n${describeGaps(samples, systems)}`);
  console.log(`\n${JSON.stringify({ machine, rounds, rows, samples })}`);
}

await main();
