/**
 * Runs one client with one load, and prints { records, ms, cpuMs } as JSON. clients.ts starts this process. CHECKOUT
 * selects another build of Sluice's clients.
 *
 * usage: load.js CLIENT LOAD BYTES BOOTSTRAP TOPIC SECONDS|RECORDS [CHECKOUT]
 */
import { confluent, kafkajs, sluiceKafkajs } from './kafkajs.ts';
import { cpuMs, type LoadedClient, PRODUCING, type Result } from './loaded-client.ts';
import { platformatic } from './platformatic.ts';
import { sluice } from './sluice.ts';

const CLIENTS: Readonly<Record<string, (bootstrap: string, checkout?: string) => Promise<LoadedClient>>> = {
  sluice,
  'sluice/kafkajs': sluiceKafkajs,
  confluent,
  platformatic,
  kafkajs,
};
/** CPU time, because on a busy machine V8 would not have optimized the client after a second. */
const WARM_UP_CPU_MS = 1000;

/** Calls `send` for so many seconds of CPU time. What it does before is a warm-up and does not count. */
async function produce(send: () => Promise<unknown>, recordsPerCall: number, seconds: number): Promise<Result> {
  while (cpuMs() < WARM_UP_CPU_MS) await send();
  const startedMs = performance.now();
  const startedCpuMs = cpuMs();
  let records = 0;
  while (cpuMs() - startedCpuMs < seconds * 1000) {
    await send();
    records += recordsPerCall;
  }
  return { records, ms: performance.now() - startedMs, cpuMs: cpuMs() - startedCpuMs };
}

const [name, load, bytes, bootstrap, topic, amount, checkout] = process.argv.slice(2) as [
  string,
  string,
  string,
  string,
  string,
  string,
  string?,
];
const client = await CLIENTS[name]!(bootstrap, checkout);
const value = Buffer.alloc(Number(bytes), 'x');
let result: Result;
if (load === 'consume') result = await client.consume(topic, Number(amount));
else {
  const { call, records } = PRODUCING[load as keyof typeof PRODUCING];
  result = await produce(() => call(client, topic, value), records, Number(amount));
}
process.stdout.write(JSON.stringify(result), () => process.exit(0));
