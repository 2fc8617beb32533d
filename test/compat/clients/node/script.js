/**
 * The common part of the Node programs. Reads a script from stdin, runs its operations, and writes the results to stdout.
 * Records are in files, whose format test/harness/clients/records.ts describes.
 */
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';

const decodeBase64 = (string) => (string === null ? null : Buffer.from(string, 'base64'));

/** Returns { partition, key, value, headers: [[name, value]], timestamp } for each record. The timestamp may be undefined. */
export function readRecords(file) {
  return readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const { p, k, v, h, t } = JSON.parse(line);
      const headers = h.map(([name, value]) => [name, decodeBase64(value)]);
      return { partition: p, key: decodeBase64(k), value: decodeBase64(v), headers, timestamp: t };
    });
}

const encodeBase64 = (bytes) => bytes?.toString('base64') ?? null;

/** Collects the records of a `consume` operation, for which the client joins a new group. */
export class ConsumedRecords {
  groupId = `consume-${randomUUID()}`;
  #lines = [];
  #expectedCount;

  constructor({ partitions }) {
    this.#expectedCount = partitions.reduce((sum, { count }) => sum + count, 0);
  }

  get isComplete() {
    return this.#lines.length >= this.#expectedCount;
  }

  /** Each header is [name, value], where the value may be null. */
  add({ partition, offset, timestamp, key, value, headers }) {
    const h = headers.map(([name, each]) => [String(name), encodeBase64(each)]);
    const line = {
      p: partition,
      o: Number(offset),
      t: Number(timestamp),
      k: encodeBase64(key),
      v: encodeBase64(value),
      h,
    };
    this.#lines.push(`${JSON.stringify(line)}\n`);
  }

  write(file) {
    writeFileSync(file, this.#lines.join(''));
    return [];
  }
}

/** Runs each operation with the handler of the same name. `nameOf` returns the name of an error in the Kafka protocol. */
export async function runScript(connect, nameOf) {
  const script = JSON.parse(await text(process.stdin));
  const client = await connect(script);
  const results = [];
  for (const operation of script.operations) {
    try {
      results.push({ ok: await client.handlers[operation.op](operation) });
    } catch (error) {
      results.push({ error: nameOf(error), message: String(error.stack ?? error) });
    }
  }
  await client.close();
  process.stdout.write(JSON.stringify(results));
}
