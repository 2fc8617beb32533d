/**
 * The process of the comparison's load `node-client`. It keeps its clients warm between the rounds. For each message, which is a
 * `RoundsRequest`, it responds with the ratios to the faster of the other clients, by "LOAD BYTES".
 *
 * usage: rounds-process.js BOOTSTRAP TOPIC_PREFIX RECORDS
 */
import { Client } from '../../src/index.ts';
import { confluent } from './kafkajs.ts';
import { platformatic } from './platformatic.ts';
import { sluice } from './sluice.ts';
import { CLIENT_LOAD_NAMES, prepareTurn, RECORD_BYTES, speedRatio, type Turn, takeTurns } from './turns.ts';

export type RoundsRequest = 'warm up' | { readonly producing: number; readonly consuming: number };

const [bootstrap, prefix, records] = process.argv.slice(2) as [string, string, string];
const admin = new Client({ brokers: bootstrap });
const clients = new Map([
  ['sluice', await sluice(bootstrap)],
  ['confluent', await confluent(bootstrap)],
  ['platformatic', await platformatic(bootstrap)],
]);
const turns: { readonly name: string; readonly isConsuming: boolean; readonly turn: Turn }[] = [];
for (const load of CLIENT_LOAD_NAMES) {
  for (const bytes of RECORD_BYTES) {
    const turn = await prepareTurn(admin, {
      load,
      bytes,
      topic: `${prefix}${load}-${bytes}`,
      records: Number(records),
    });
    turns.push({ name: `${load} ${bytes}`, isConsuming: load === 'consume', turn });
  }
}

process.on('message', async (request: RoundsRequest) => {
  const ratios: Record<string, number> = {};
  for (const { name, isConsuming, turn } of turns) {
    const rounds = request === 'warm up' ? turn.warmUpRounds : request[isConsuming ? 'consuming' : 'producing'];
    const costs = await takeTurns(clients, turn, rounds);
    ratios[name] = Math.min(speedRatio(costs, 'sluice', 'confluent'), speedRatio(costs, 'sluice', 'platformatic'));
  }
  process.send!(ratios);
});
process.on('disconnect', () => process.exit(0));
process.send!({});
