/**
 * Compares Sluice and Apache Kafka over TLS: Kafka's producer and kcat, with 1 KB records, in alternating rounds. Both brokers use
 * the same certificate and TLS 1.3.
 *
 * usage: node dist/bench/tls.js [--rounds 3] [--records 500000]
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { makeTemporaryDirectory } from '../src/base/temporary-directory.ts';
import { startApacheKafka } from '../test/harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../test/harness/kafka/kafka-jars.ts';
import { TestAuthority } from '../test/harness/security/certificates.ts';
import { startSluice } from '../test/harness/sluice/sluice-process.ts';
import { unusedPorts } from '../test/harness/system/ports.ts';
import { produce, readWithKcat } from './generators.ts';
import { createTopic } from './new-topic.ts';
import { cpuSeconds } from './process-usage.ts';
import { machine, median, table } from './results.ts';

const SYSTEMS = ['sluice', 'kafka'] as const;
type System = (typeof SYSTEMS)[number];
const RECORD_BYTES = 1000;
const PARTITIONS = 4;
const READS = 3;

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '3' }, records: { type: 'string', default: '500000' } },
});
const records = Number(values.records);
const megabytes = (records * RECORD_BYTES) / 1e6;
const home = makeTemporaryDirectory('sluice-bench-tls');
mkdirSync(home, { recursive: true });
const authority = new TestAuthority(home);
authority.certify('broker');
const { value: classPath, reason } = await kafkaClassPath();
if (classPath === undefined) throw new Error(reason);

async function start(system: System) {
  const [port, securePort, controllerPort] = (await unusedPorts(3)) as [number, number, number];
  const listeners = `PLAINTEXT://localhost:${port},SSL://localhost:${securePort}`;
  const settings = {
    listeners: system === 'kafka' ? `${listeners},CONTROLLER://127.0.0.1:${controllerPort}` : listeners,
    'advertised.listeners': listeners,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT',
    'ssl.keystore.type': 'PKCS12',
    'ssl.keystore.location': join(home, 'broker.p12'),
    'ssl.keystore.password': 'secret',
  };
  const broker =
    system === 'sluice'
      ? await startSluice({ port, settings })
      : await startApacheKafka({ port, controllerPort, settings, classPath: classPath!, flags: 'benchmark' });
  return { broker, bootstrap: `localhost:${securePort}` };
}

/** Returns the results of one round by name. */
async function measure(system: System): Promise<Record<string, number>> {
  const { broker, bootstrap } = await start(system);
  try {
    const topic = 'tls';
    await createTopic(broker.port, { name: topic, partitions: PARTITIONS });
    const pid = broker.child.pid!;
    const warmUpRecords = records / 10;
    const properties = ['security.protocol=SSL', 'ssl.truststore.type=PEM', `ssl.truststore.location=${home}/ca.crt`];
    let before = cpuSeconds(pid);
    const load = { classPath: classPath!, bootstrap, topic, records, warmUpRecords, recordBytes: RECORD_BYTES };
    const { recordsPerSecond } = await produce({ ...load, acks: 'all', batched: true, properties });
    const produceCpu = cpuSeconds(pid) - before;
    const bytes = (records + warmUpRecords) * RECORD_BYTES;
    const options = ['-X', 'security.protocol=ssl', '-X', `ssl.ca.location=${home}/ca.crt`];
    const rates: number[] = [];
    before = cpuSeconds(pid);
    for (let read = 0; read < READS; read++)
      rates.push((await readWithKcat({ bootstrap, topic, bytes }, options)) ?? 0);
    const fetchCpu = cpuSeconds(pid) - before;
    return {
      'produce, MB/s': (recordsPerSecond * RECORD_BYTES) / 1e6,
      'broker CPU to produce, s/GB': produceCpu / (bytes / 1e9),
      'kcat reads, MB/s': median(rates) / 1e6,
      'broker CPU to fetch, s/GB': fetchCpu / ((READS * bytes) / 1e9),
    };
  } finally {
    await broker.remove();
  }
}

const results: Record<System, Record<string, number>[]> = { sluice: [], kafka: [] };
for (let round = 0; round < Number(values.rounds); round++) {
  for (const system of round % 2 === 0 ? SYSTEMS : SYSTEMS.toReversed()) {
    const result = await measure(system);
    console.error(`round ${round + 1}, ${system}: ${JSON.stringify(result)}`);
    results[system].push(result);
  }
}
const rows = Object.keys(results.sluice[0]!).map((name) => {
  const [sluice, kafka] = SYSTEMS.map((system) => median(results[system].map((result) => result[name]!))) as [
    number,
    number,
  ];
  return [name, sluice.toFixed(1), kafka.toFixed(1), (sluice / kafka).toFixed(2)];
});
console.log(`${machine()}, ${megabytes} MB a round\n\n${table(['over TLS', 'Sluice', 'Apache Kafka', 'ratio'], rows)}`);
