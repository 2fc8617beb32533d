/** `sluice perf`: benchmarks with the output format of Kafka's own tools. */
import type { Command } from 'commander';
import { addClientOptions } from '../../connection/connection-options.ts';
import { acksOption, addBatchOptions } from '../../input/producer-options.ts';
import { lazy } from '../lazy-action.ts';

const PRODUCE_HELP = `
The last line of the output has the format of kafka-producer-perf-test. The latency of a record is the time from when --rate
makes it due until its acknowledgement, so a broker that stalls adds to the latency of all records that wait for it.`;

const CONSUME_HELP = '\nThe last two lines of the output have the format of kafka-consumer-perf-test.';

const LATENCY_HELP = `
Sends the next record only after a consumer has received the previous one. The last two lines of the output have the format of
kafka-e2e-latency.`;

export function addPerfCommand(program: Command): void {
  const perf = program.command('perf').description('measure throughput and latency');
  const produce = addClientOptions(perf.command('produce').argument('<topic>'))
    .description('measure how fast a producer can send records')
    .option('-n, --records <count>', 'number of records (default: 1000000, or no limit with --duration)')
    .option('--duration <duration>', 'stop after this time, such as 30s')
    .option('-s, --size <bytes>', 'size of each value, which is random text', '1024')
    .option('--payloads <file>', 'use the lines of this file as values instead')
    .option('--keys <count>', 'number of different keys (default: records have no key)')
    .option('--rate <count>', 'records per second (default: as many as possible)');
  addBatchOptions(produce)
    .option('-p, --partition <number>', 'send all records to this partition')
    .addHelpText('after', PRODUCE_HELP)
    .action(lazy(async () => (await import('./produce.ts')).perfProduce));
  addClientOptions(perf.command('consume').argument('<topic>'))
    .description('measure how fast a consumer can read records')
    .option('-n, --records <count>', 'number of records (default: all up to the current end)')
    .option('-o, --offset <offset>', 'where to start (see consume --help)', 'start')
    .option('--idle <duration>', 'stop if no record arrives for this time', '10s')
    .option('-g, --group <group>', 'read as a member of this consumer group')
    .addHelpText('after', CONSUME_HELP)
    .action(lazy(async () => (await import('./consume.ts')).perfConsume));
  addClientOptions(perf.command('latency').argument('<topic>'))
    .description('measure the time from sending a record until a consumer receives it')
    .option('-n, --records <count>', 'number of records', '10000')
    .option('-s, --size <bytes>', 'size of each value', '100')
    .option('--rate <count>', 'records per second (default: as many as possible)')
    .addOption(acksOption())
    .addHelpText('after', LATENCY_HELP)
    .action(lazy(async () => (await import('./latency.ts')).perfLatency));
}
