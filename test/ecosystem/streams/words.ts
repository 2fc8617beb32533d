/** Writes the input of WordCount.java, and checks its output. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { string } from '../../../src/client/base/serializers.ts';
import type { Client } from '../../../src/client/public/client.ts';
import { poll } from '../../../src/common/base/until.test-support.ts';
import type { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { waitFor } from '../wait-for.ts';

export const INPUT = 'lines';
export const OUTPUT = 'counts';
export const GROUP = 'word-count';
export const PARTITIONS = 3;
export const WORDS = [
  'stream',
  'table',
  'topic',
  'record',
  'offset',
  'leader',
  'replica',
  'epoch',
  'group',
  'commit',
  'abort',
];
const WORDS_PER_LINE = 4;
const LINE_INTERVAL_MS = 20;
const LINES_PER_CHECK = 100;
const RESULT_TIMEOUT_MS = 120_000;
const POLL_MS = 500;
/** No more lines are written while this many records wait, because a slow machine would need minutes for them at the end. */
const MAX_LAG = 2000;

/** On a slow machine, all instances could otherwise be killed before they have processed anything. */
export async function waitForProgress(client: Client): Promise<void> {
  const admin = client.admin();
  const committed = async (): Promise<bigint> => {
    const offsets = await admin.groupOffsets(GROUP);
    return offsets.reduce((sum, { offset }) => sum + offset, 0n);
  };
  const before = await committed();
  assert.ok((await waitFor(committed, (sum) => sum > before)) > before, 'the application commits');
}

/** Writes random lines until `stop` is called. */
export function writeLines(client: Client, below: (limit: number) => number): { readonly stop: () => Promise<void> } {
  const producer = client.producer({ value: string });
  let isStopped = false;
  const written = (async () => {
    for (let line = 0; !isStopped; line++) {
      const words = Array.from({ length: WORDS_PER_LINE }, () => WORDS[below(WORDS.length)]);
      producer.write({ topic: INPUT, value: words.join(' '), partition: below(PARTITIONS) });
      await sleep(LINE_INTERVAL_MS);
      if (line % LINES_PER_CHECK === 0) while (!isStopped && (await lagOf(client)) > MAX_LAG) await sleep(POLL_MS);
    }
    await producer.flush();
  })();
  const stop = async (): Promise<void> => {
    isStopped = true;
    await written;
  };
  return { stop };
}

/** The records that the application has not processed yet; 0 if the brokers cannot say that now. */
async function lagOf(client: Client): Promise<number> {
  const partitions = await client
    .admin()
    .groupLag(GROUP)
    .catch(() => []);
  return partitions.reduce((sum, { lag }) => sum + (lag ?? 0), 0);
}

/** Reads all committed records of a topic. */
async function readAll(
  command: SluiceCommand,
  topic: string,
): Promise<{ readonly key: string; readonly value: string }[]> {
  const consume = [
    'consume',
    topic,
    '--from-beginning',
    '--exit',
    '--isolation',
    'read_committed',
    '--format',
    '%k=%v\\n',
  ];
  // The transaction of a killed instance stays open until it times out, and hides the records after it.
  const { code, stdout, stderr } = await poll(
    () => command.run(consume),
    (result) => !result.stderr.includes('open transaction'),
    { pauseMs: POLL_MS },
  );
  assert.equal(code, 0, stderr);
  const lines = stdout.split('\n').filter(Boolean);
  return lines.map((line) => {
    const at = line.indexOf('=');
    return { key: line.slice(0, at), value: line.slice(at + 1) };
  });
}

/** The committed counts of each word, in their order. */
async function readCounts(command: SluiceCommand): Promise<Map<string, number[]>> {
  const counts = new Map<string, number[]>();
  for (const { key, value } of await readAll(command, OUTPUT)) {
    if (!counts.has(key)) counts.set(key, []);
    counts.get(key)!.push(Number(value));
  }
  return counts;
}

/** Gives up only if the output has stopped growing. */
export async function waitForCounts(
  command: SluiceCommand,
  isReached: (counts: ReadonlyMap<string, readonly number[]>) => boolean,
): Promise<Map<string, number[]>> {
  let progress = { total: -1, atMs: 0 };
  for (;;) {
    const counts = await readCounts(command);
    const total = [...counts.values()].reduce((sum, { length }) => sum + length, 0);
    if (total > progress.total) progress = { total, atMs: performance.now() };
    if (isReached(counts) || performance.now() > progress.atMs + RESULT_TIMEOUT_MS) return counts;
    await sleep(POLL_MS);
  }
}

export async function expectExactCounts(context: TestContext, command: SluiceCommand): Promise<void> {
  const expected = new Map<string, number>();
  for (const { value } of await readAll(command, INPUT)) {
    for (const word of value.split(' ')) expected.set(word, (expected.get(word) ?? 0) + 1);
  }
  const total = [...expected.values()].reduce((sum, count) => sum + count, 0);
  context.diagnostic(`${total} words in the input`);
  const counts = await waitForCounts(command, (found) =>
    [...expected].every(([word, count]) => (found.get(word)?.length ?? 0) >= count),
  );
  for (const [word, count] of expected) {
    const upToCount = Array.from({ length: count }, (_, index) => index + 1);
    assert.deepEqual(counts.get(word), upToCount, `counts of ${word}`);
  }
  assert.equal(counts.size, expected.size);
}
