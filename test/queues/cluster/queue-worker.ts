/** A worker that prints each job that it starts and finishes none, so that a test can kill it with jobs in hand. */
import { Client } from '../../../src/index.ts';

const [options, name] = process.argv.slice(2);
const handler = ({ value }: { readonly value: number }): Promise<void> => new Promise(() => console.log(value));
await new Client(JSON.parse(options!)).queue<number>(name!, { setup: false }).process(handler, { concurrency: 5 });
