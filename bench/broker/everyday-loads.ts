/** Four librdkafka producers and a consumer at a constant rate on three nodes: warm, cold, secured, and with a sync for each write. */
import { measureSyncMs } from '../harness/fsync-time.ts';
import { compileProgram, runMeasured } from '../harness/native-program.ts';
import { deleteTopic } from '../harness/new-topic.ts';
import { cpuPer, type Figure, type Load, p99, type Size, type Window } from './load.ts';
import { MINIMAL_REPLICATION, sendToReplicas } from './minimal-replication/reference.ts';
import { type Nodes, startNodes } from './nodes.ts';
import { admitUser, userProperties } from './security.ts';

const PARTITIONS = 48;
const RECORD_BYTES = 500;
const EVERYDAY_RATE = 500;
const SECURED_RATE = 5000;
/** Leaves three Kafka nodes on two slow cores enough CPU time for their JIT compilers, which `EVERYDAY_RATE` does not. */
const LIGHT_RATE = 200;
/** Compilers count calls, so a higher rate at first shortens the warm-up. */
const PRIMING = { rate: 2000, seconds: 5 };
/** Loads that need more CPU time measure it as precisely in shorter windows. */
const SHORT_WINDOW_SHARE = 0.7;
/** In windows of the everyday load, which have 6 s. */
const COLD_WINDOWS = { first: 5, later: 3 };

const FIGURES: readonly Figure[] = [
  cpuPer('record'),
  { name: 'median end-to-end latency, ms', better: 'lower', of: ({ p50Ms }) => p50Ms! },
  p99('p99 end-to-end latency'),
];

export const everyday: Load = {
  name: 'everyday',
  title: 'three nodes, three replicas, 48 partitions: four idempotent producers, 500 records/s of 500 B, one consumer',
  topology: 'three nodes',
  unit: 'record',
  figures: FIGURES,
  warmUp: { flatWindows: 4, maxSeconds: 240, minJvmSeconds: 120, maxShareOfCores: 0.75 },
  isComparedWithKafka: true,
  references: [
    { server: MINIMAL_REPLICATION, run: (server, size) => sendToReplicas(server, EVERYDAY_RATE, size.everydaySeconds) },
  ],
  prime: (nodes) => send(nodes, PRIMING),
  run: (nodes, size) => send(nodes, { rate: EVERYDAY_RATE, seconds: size.everydaySeconds }),
};

export const light: Load = {
  name: 'light',
  title: everyday.title.replace(`${EVERYDAY_RATE} records/s`, `${LIGHT_RATE} records/s`),
  topology: 'three nodes',
  unit: 'record',
  figures: FIGURES,
  warmUp: { flatWindows: 5, maxSeconds: 480, minJvmSeconds: 240, maxShareOfCores: 0.5 },
  isComparedWithKafka: true,
  isOptional: true,
  prime: (nodes) => send(nodes, { ...PRIMING, seconds: 4 * PRIMING.seconds }),
  run: (nodes, size) => send(nodes, { rate: LIGHT_RATE, seconds: 2 * size.everydaySeconds }),
};

export const cold: Load = {
  name: 'cold',
  title: 'the first 30 s of the steady-state workload on new nodes',
  topology: 'three nodes',
  unit: 'record',
  figures: FIGURES,
  isComparedWithKafka: false,
  maxRounds: 1,
  // The everyday load has warmed these nodes.
  baseline: {
    label: 'Sluice later',
    run: (nodes, size) => send(nodes, { rate: EVERYDAY_RATE, seconds: COLD_WINDOWS.later * size.everydaySeconds }),
  },
  async run({ product }, size) {
    const nodes = await startNodes(product, 'three nodes');
    try {
      await nodes.waitUntilServing();
      return await send(nodes, { rate: EVERYDAY_RATE, seconds: COLD_WINDOWS.first * size.everydaySeconds });
    } finally {
      await nodes.remove();
    }
  },
};

export const secured: Load = {
  name: 'secured',
  title: 'the steady-state workload at 5,000 records/s with TLS, SASL, ACLs and quotas',
  topology: 'three secured nodes',
  unit: 'record',
  figures: FIGURES,
  warmUp: { flatWindows: 2, maxSeconds: 30 },
  isComparedWithKafka: false,
  baseline: {
    label: 'Sluice without them',
    topology: 'three nodes',
    run: (nodes, size) => send(nodes, atSecuredRate(size)),
  },
  // The topic is created later, so a broker that leads one of its partitions also has the ACLs.
  prepare: ({ port }) => admitUser(port),
  run: (nodes, size) => send(nodes, { ...atSecuredRate(size), properties: userProperties(nodes.home) }),
};

export const flushed: Load = withFlushes('flushed', EVERYDAY_RATE, SHORT_WINDOW_SHARE);
export const lightFlushed: Load = { ...withFlushes('light-flushed', LIGHT_RATE, 1), isOptional: true };

function withFlushes(name: string, rate: number, windowShare: number): Load {
  return {
    name,
    title: `the steady-state workload at ${rate} records/s with flush.messages=1`,
    topology: 'three nodes',
    unit: 'record',
    figures: [...FIGURES, { name: 'raw fsync latency, ms', better: 'lower', of: ({ syncMs }) => syncMs! }],
    // The same load without flushes has warmed the nodes.
    warmUp: { flatWindows: 2, maxSeconds: 60 },
    isComparedWithKafka: true,
    prepare: (nodes) => nodes.topic(name, PARTITIONS, { 'flush.messages': '1' }),
    async run(nodes, size) {
      const window = await send(nodes, { topic: name, rate, seconds: windowShare * size.everydaySeconds });
      return { ...window, syncMs: measureSyncMs(nodes.home) };
    },
    cleanUp: ({ port }) => deleteTopic(port, name),
  };
}

interface Sending {
  /** Records per second. */
  readonly rate: number;
  readonly seconds: number;
  readonly topic?: string;
  readonly properties?: readonly string[];
}

function atSecuredRate({ count, everydaySeconds }: Size): Sending {
  return { rate: Math.max(EVERYDAY_RATE, SECURED_RATE * count), seconds: SHORT_WINDOW_SHARE * everydaySeconds };
}

async function send(nodes: Nodes, { rate, seconds, topic = 'everyday', properties = [] }: Sending): Promise<Window> {
  await nodes.topic(topic, PARTITIONS);
  const program = await compileProgram('everyday', ['-lrdkafka', '-lpthread']);
  const parameters = [nodes.bootstrap, topic, PARTITIONS, RECORD_BYTES, rate, seconds, ...properties];
  const { numbers, cpu } = await runMeasured(program, parameters, nodes.pids);
  return { count: numbers[0]!, seconds: numbers[1]!, p50Ms: numbers[2]! / 1000, p99Ms: numbers[3]! / 1000, cpu };
}
