/**
 * A single broker starts while its second log directory is missing. The partitions in that directory stay offline, and
 * the broker does not create them anew elsewhere.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { after, test } from 'node:test';
import { electLeaders } from '../../../src/common/protocol/apis/elect-leaders.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { batchOf, produceTo, readAll } from '../../harness/protocol/partition-io.ts';
import type { TestConnection } from '../../harness/protocol/test-connection.ts';
import { makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

const TOPIC = 'spread';
const PARTITIONS = [0, 1, 2, 3, 4];

const parent = makeTemporaryDirectory('sluice-missing-directory');
after(() => rmSync(parent, { recursive: true, force: true }));

/** Writes one record to each partition, spread over two directories. Returns the partitions in the second one. */
async function fill(dataDirectory: string, second: string): Promise<number[]> {
  const broker = await startTestBroker({ dataDirectory });
  const connection = broker.connect();
  await makeTopic(connection, TOPIC, { partitions: PARTITIONS.length });
  for (const partition of PARTITIONS) {
    assert.equal((await produceTo(connection, { topic: TOPIC, partition }, batchOf([`${partition}`]))).errorCode, 0);
  }
  connection.close();
  await broker.close();
  const inSecond = PARTITIONS.filter((partition) => readdirSync(second).includes(`${TOPIC}-${partition}`));
  assert.ok(inSecond.length > 0 && inSecond.length < PARTITIONS.length);
  return inSecond;
}

const canWrite = async (connection: TestConnection, partition: number): Promise<boolean> =>
  (await produceTo(connection, { topic: TOPIC, partition }, batchOf(['more']))).errorCode === ErrorCode.NONE;

test('partitions are online again once their missing log directory is back', async () => {
  const [first, second, away] = ['a', 'b', 'away'].map((name) => `${parent}/returns/${name}`) as [
    string,
    string,
    string,
  ];
  mkdirSync(`${parent}/returns`);
  const dataDirectory = `${first},${second}`;
  const inSecond = await fill(dataDirectory, second);

  renameSync(second, away);
  let broker = await startTestBroker({ dataDirectory });
  let connection = broker.connect();
  for (const partition of PARTITIONS)
    assert.equal(await canWrite(connection, partition), !inSecond.includes(partition));
  const [line] = broker.lines.filter(({ message }) => message.includes('their log directory is missing'));
  assert.equal(line?.fields['count'], inSecond.length);
  connection.close();
  await broker.close();

  rmSync(second, { recursive: true });
  renameSync(away, second);
  broker = await startTestBroker({ dataDirectory });
  connection = broker.connect();
  for (const partition of PARTITIONS) {
    const expected = inSecond.includes(partition) ? [`${partition}`] : [`${partition}`, 'more'];
    assert.deepEqual(await readAll(connection, { topic: TOPIC, partition }), expected);
    assert.ok(await canWrite(connection, partition));
  }
  connection.close();
  await broker.close();
});

test('an unclean election brings the partitions of a lost log directory back empty', async () => {
  const [first, second] = ['a', 'b'].map((name) => `${parent}/lost/${name}`) as [string, string];
  mkdirSync(`${parent}/lost`);
  const dataDirectory = `${first},${second}`;
  const inSecond = await fill(dataDirectory, second);
  rmSync(second, { recursive: true });
  await using broker = await startTestBroker({ dataDirectory });
  const connection = broker.connect();
  const elect = (electionType: number) =>
    connection.request(electLeaders, 2, {
      electionType,
      topicPartitions: [{ topic: TOPIC, partitions: inSecond }],
      timeoutMs: 1000,
    });
  await elect(0);
  for (const partition of inSecond)
    assert.equal(await canWrite(connection, partition), false, 'after a preferred election');
  await elect(1);
  for (const partition of inSecond) {
    assert.ok(await canWrite(connection, partition));
    assert.deepEqual(await readAll(connection, { topic: TOPIC, partition }), ['more']);
  }
  connection.close();
});
