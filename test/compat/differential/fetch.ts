/** Fetch: byte limits, waiting, leader epochs and sessions. */
import { deleteRecords } from '../../../src/common/protocol/apis/delete-records.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import type { BrokerClient, BrokerPair, Responses } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';
import {
  batchOf,
  compareFetch,
  compareProduce,
  type FetchSpec,
  fetchBody,
  NEWEST_FETCH,
  NOW_MS,
  produceBody,
} from './requests.ts';

async function everyVersion(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'fetched', partitions: 3 });
  for (const count of [1, 5, 2]) await compareProduce(pair, 'setup', { topic: 'fetched', records: batchOf(count) });
  await compareProduce(pair, 'setup', { topic: 'fetched', partition: 1, records: batchOf(3) });
  for (let version = 4; version <= NEWEST_FETCH; version++) {
    const compare = (description: string, spec: FetchSpec) => compareFetch(pair, description, { ...spec, version });
    const from = (offset: number, partition = 0) => ({ partitions: [{ topic: 'fetched', partition, offset }] });
    for (const offset of [0, 1, 3, 6, 7, 8]) await compare(`from ${offset}`, from(offset));
    for (const offset of [9, 100, -1, -2, -5]) await compare(`out of range, ${offset}`, from(offset));
    await compare('an empty partition', from(0, 2));
    await compare('beyond an empty partition', from(1, 2));
    await compare('unknown partition', from(0, 9));
    await compare('negative partition', from(0, -1));
    await compare('unknown topic', { partitions: [{ topic: 'fetched-none' }] });
    await compare('several partitions', {
      partitions: [{ topic: 'fetched' }, { topic: 'fetched', partition: 1 }, { topic: 'fetched-none' }],
    });
    await compare('read committed', { ...from(0), isolationLevel: 1 });
    await compare('unknown isolation level', { ...from(0), isolationLevel: 7 });
    await compare('no partitions', { partitions: [] });
  }
}

async function byteLimits(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'limited', partitions: 3 });
  const batchWithValue = (bytes: number): Buffer =>
    buildBatch({ records: [{ key: null, value: Buffer.alloc(bytes, 'x'), timestamp: NOW_MS }] });
  for (const partition of [0, 1, 2]) {
    for (const bytes of [1000, 2000, 500])
      await compareProduce(pair, 'setup', { topic: 'limited', partition, records: batchWithValue(bytes) });
  }
  const allPartitions = (maxBytes: number) => [0, 1, 2].map((partition) => ({ topic: 'limited', partition, maxBytes }));
  for (const maxBytes of [0, 1, 500, 1080, 3000, 4000, 5000, 2 ** 31 - 1, -1]) {
    await compareFetch(
      pair,
      `at most ${maxBytes} bytes in total`,
      { partitions: allPartitions(2 ** 20), maxBytes },
      { select: recordSizes },
    );
    await compareFetch(
      pair,
      `at most ${maxBytes} bytes per partition`,
      { partitions: allPartitions(maxBytes) },
      { select: recordSizes },
    );
    await compareFetch(
      pair,
      `at most ${maxBytes} bytes per partition, 1500 in total`,
      { partitions: allPartitions(maxBytes), maxBytes: 1500 },
      { select: recordSizes },
    );
    await compareFetch(
      pair,
      `at most ${maxBytes} bytes in total, version 4`,
      { partitions: allPartitions(2 ** 20), maxBytes, version: 4 },
      { select: recordSizes },
    );
  }
  await compareFetch(
    pair,
    'a limit below the size of the second batch',
    { partitions: [{ topic: 'limited', offset: 1, maxBytes: 10 }] },
    { select: recordSizes },
  );
  const outOfRange = { topic: 'limited', partition: 0, offset: 99 };
  await compareFetch(
    pair,
    'one partition with an error, one with records',
    { partitions: [outOfRange, { topic: 'limited', partition: 1 }], maxBytes: 1 },
    { select: recordSizes },
  );
}

/** Replaces the records by their size, which also shows whether the last batch is incomplete. */
function recordSizes({ responses, ...rest }: Body): unknown {
  return {
    ...rest,
    responses: (responses as Body[]).map((topic) => ({
      ...topic,
      partitions: (topic['partitions'] as Body[]).map(({ records, ...partition }) => ({
        ...partition,
        records: records === null ? 'null' : (records as Buffer).length,
      })),
    })),
  };
}

/** If a response takes most of this time, the broker has waited for more bytes. A slow machine must not take that long. */
const MAX_WAIT_MS = 5000;

/** Compares the number of bytes in the response, and whether the broker waited before it responded. */
async function compareWaiting(
  pair: BrokerPair,
  description: string,
  spec: FetchSpec,
  duringRequest?: () => Promise<void>,
): Promise<void> {
  const fetchOnce = async (broker: BrokerClient): Promise<{ readonly waited: boolean; readonly bytes: number }> => {
    const connection = broker.connection.clone();
    const startedMs = performance.now();
    const response = await connection.send(fetch, NEWEST_FETCH, fetchBody(broker, { maxWaitMs: MAX_WAIT_MS, ...spec }));
    const waited = performance.now() - startedMs > MAX_WAIT_MS * 0.8;
    connection.close();
    const topics = response.kind === 'response' ? ((recordSizes(response.body) as Body)['responses'] as Body[]) : [];
    const bytes = topics
      .flatMap((topic) => topic['partitions'] as Body[])
      .reduce((sum, { records }) => sum + (typeof records === 'number' ? records : 0), 0);
    return { waited, bytes };
  };
  const [kafka, sluice] = await Promise.all([fetchOnce(pair.kafka), fetchOnce(pair.sluice), duringRequest?.()]);
  pair.compareValues(description, kafka, sluice);
}

async function waiting(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'awaited', partitions: 2 });
  await compareProduce(pair, 'setup', { topic: 'awaited', records: batchOf(2) });
  const end = { topic: 'awaited', offset: 2 };
  const specs: Readonly<Record<string, FetchSpec>> = {
    'no new records': { partitions: [end], minBytes: 1 },
    'min bytes 0': { partitions: [end], minBytes: 0 },
    'enough records': { partitions: [{ topic: 'awaited' }], minBytes: 1 },
    'not enough records': { partitions: [{ topic: 'awaited' }], minBytes: 100_000 },
    'min bytes above max bytes': { partitions: [{ topic: 'awaited' }], minBytes: 1000, maxBytes: 50 },
    'min bytes above the partition limit': { partitions: [{ topic: 'awaited', maxBytes: 50 }], minBytes: 1000 },
    'out of range': { partitions: [{ topic: 'awaited', offset: 99 }], minBytes: 1 },
    'unknown topic': { partitions: [{ topic: 'awaited-none' }], minBytes: 1 },
    'no partitions': { partitions: [], minBytes: 1 },
    'max wait 0': { partitions: [end], minBytes: 1, maxWaitMs: 0 },
    'negative max wait': { partitions: [end], minBytes: 1, maxWaitMs: -1 },
  };
  // Most of these requests wait, so they run at the same time.
  await Promise.all(Object.entries(specs).map(([description, spec]) => compareWaiting(pair, description, spec)));
  const produceLater = async (): Promise<void> => {
    await new Promise((resolve) => setTimeout(resolve, 60));
    const produceTo = async (broker: BrokerClient): Promise<void> => {
      const connection = broker.connection.clone();
      await connection.request(produce, 13, produceBody(broker, { topic: 'awaited', records: batchOf(2) }));
      connection.close();
    };
    await Promise.all(pair.brokers.map(produceTo));
  };
  await compareWaiting(pair, 'a record arrives', { partitions: [end], minBytes: 1 }, produceLater);
  const tooFewBytes = { partitions: [{ topic: 'awaited', offset: 4 }], minBytes: 10_000 };
  await compareWaiting(pair, 'too few bytes arrive', tooFewBytes, produceLater);
  const partitions = [
    { topic: 'awaited', offset: 6 },
    { topic: 'awaited', partition: 1 },
  ];
  await compareWaiting(pair, 'enough bytes arrive', { partitions, minBytes: 60 }, produceLater);
}

async function epochs(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'epochal' });
  await compareProduce(pair, 'setup', { topic: 'epochal', records: batchOf(4) });
  for (const version of [9, 12, 13, NEWEST_FETCH]) {
    for (const currentLeaderEpoch of [-1, 0, 1, -5, 100]) {
      await compareFetch(pair, `current epoch ${currentLeaderEpoch}`, {
        version,
        partitions: [{ topic: 'epochal', currentLeaderEpoch }],
      });
    }
  }
  for (const version of [12, 13, NEWEST_FETCH]) {
    for (const lastFetchedEpoch of [-1, 0, 1, 5, -3]) {
      for (const offset of [0, 2, 4, 5]) {
        await compareFetch(pair, `last epoch ${lastFetchedEpoch} at ${offset}`, {
          version,
          partitions: [{ topic: 'epochal', offset, lastFetchedEpoch }],
        });
      }
    }
  }
}

async function afterDeletion(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'shortened' });
  for (const count of [3, 3, 3]) await compareProduce(pair, 'setup', { topic: 'shortened', records: batchOf(count) });
  await pair.compare('delete before 4', deleteRecords, 2, {
    topics: [{ name: 'shortened', partitions: [{ partitionIndex: 0, offset: 4 }] }],
    timeoutMs: 1000,
  });
  for (const offset of [0, 3, 4, 5, 9, 10])
    await compareFetch(pair, `from ${offset}`, { partitions: [{ topic: 'shortened', offset }] });
  await compareFetch(pair, 'from 0, version 4', { partitions: [{ topic: 'shortened', offset: 0 }], version: 4 });
  await compareProduce(pair, 'produce after the deletion', { topic: 'shortened', records: batchOf(1) });
}

async function sessions(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'session-a', partitions: 3 }, { name: 'session-b' });
  await compareProduce(pair, 'setup', { topic: 'session-a', records: batchOf(2) });
  for (const version of [7, 12, 13, NEWEST_FETCH]) {
    await useSession(pair, version);
    await closeSessions(pair, version);
  }
}

type CompareInSession = (description: string, spec: FetchSpec & { readonly version?: number }) => Promise<Responses>;

/** Compares requests within a fetch session. `useSessionOf` selects the session that a response has opened. */
function sessionClient(
  pair: BrokerPair,
  version: number,
): { readonly compare: CompareInSession; readonly useSessionOf: (responses: Responses) => void } {
  let sessionIds: Readonly<Record<BrokerClient['name'], number>> = { kafka: 0, sluice: 0 };
  const sessionIdOf = (responses: Responses, name: BrokerClient['name']): number => {
    const response = responses[name];
    return response.kind === 'response' ? Number(response.body['sessionId']) : 0;
  };
  return {
    compare: (description, spec) => {
      const { version: requestVersion = version, ...rest } = spec;
      return pair.compare(description, fetch, requestVersion, (broker) =>
        fetchBody(broker, { sessionId: sessionIds[broker.name], ...rest }),
      );
    },
    useSessionOf: (responses) => {
      sessionIds = { kafka: sessionIdOf(responses, 'kafka'), sluice: sessionIdOf(responses, 'sluice') };
    },
  };
}

const position = (partition: number, offset = 0, topic = 'session-a') => ({ topic, partition, offset });

async function useSession(pair: BrokerPair, version: number): Promise<void> {
  const { compare, useSessionOf } = sessionClient(pair, version);
  const end = await endOffset(pair, 'session-a');
  const opened = await compare('open a session', {
    sessionId: 0,
    sessionEpoch: 0,
    partitions: [position(0, end), position(1), position(0, 0, 'session-b')],
  });
  useSessionOf(opened);
  await compare('no new records', { sessionEpoch: 1, partitions: [] });
  await compareProduce(pair, 'setup', { topic: 'session-a', partition: 1, records: batchOf(1) });
  await compare('new records in one partition', { sessionEpoch: 2, partitions: [] });
  await compare('the same records again, because the offset is the same', { sessionEpoch: 3, partitions: [] });
  await compare('an offset out of range', { sessionEpoch: 4, partitions: [position(1, 99_999)] });
  await compare('the offset is still out of range', { sessionEpoch: 5, partitions: [] });
  await compare('a valid offset again', { sessionEpoch: 6, partitions: [position(1, 0)] });
  await compare('one more partition', { sessionEpoch: 7, partitions: [position(2)] });
  await compare('an unknown partition', { sessionEpoch: 8, partitions: [position(7)] });
  await compare('the partition is still unknown', { sessionEpoch: 9, partitions: [] });
  await compare('forget partitions', {
    sessionEpoch: 10,
    partitions: [],
    forgotten: [{ topic: 'session-a', partitions: [1, 7] }],
  });
  await compare('forget an unknown partition', {
    sessionEpoch: 11,
    partitions: [],
    forgotten: [{ topic: 'session-a', partitions: [55] }],
  });
  await compare('an unknown topic', { sessionEpoch: 12, partitions: [{ topic: 'session-none' }] });
  await compare('the topic is still unknown', { sessionEpoch: 13, partitions: [] });
  await compare('forget the unknown topic', {
    sessionEpoch: 14,
    partitions: [],
    forgotten: [{ topic: 'session-none', partitions: [0] }],
  });
  await compare('an old session epoch', { sessionEpoch: 3, partitions: [] });
  await compare('a future session epoch', { sessionEpoch: 99, partitions: [] });
  await compare('the next session epoch', { sessionEpoch: 15, partitions: [] });
  const other = { version: version < 13 ? 13 : 12 };
  await compare('topic names instead of ids or the reverse', { ...other, sessionEpoch: 16, partitions: [] });
  await compare('open a new session instead', { sessionEpoch: 0, partitions: [position(1)] });
  await compare('the old session is closed', { sessionEpoch: 16, partitions: [] });
}

async function closeSessions(pair: BrokerPair, version: number): Promise<void> {
  const { compare, useSessionOf } = sessionClient(pair, version);
  await compare('unknown session', { sessionId: 123_456, sessionEpoch: 1, partitions: [] });
  await compare('session id 0 and epoch 1', { sessionId: 0, sessionEpoch: 1, partitions: [] });
  await compare('a negative epoch', { sessionId: 0, sessionEpoch: -2, partitions: [position(1)] });
  const opened = await compare('open a session', { sessionId: 0, sessionEpoch: 0, partitions: [position(1)] });
  useSessionOf(opened);
  await compare('forget all partitions', {
    sessionEpoch: 1,
    partitions: [],
    forgotten: [{ topic: 'session-a', partitions: [1] }],
  });
  await compare('a session without partitions', { sessionEpoch: 2, partitions: [] });
  const openedAgain = await compare('open another session', {
    sessionId: 0,
    sessionEpoch: 0,
    partitions: [position(1)],
  });
  useSessionOf(openedAgain);
  await compare('close', { sessionEpoch: -1, partitions: [position(1)] });
  await compare('a closed session', { sessionEpoch: 1, partitions: [] });
  await compare('close an unknown session', { sessionId: 77, sessionEpoch: -1, partitions: [] });
  await compare('open a session without partitions', { sessionId: 0, sessionEpoch: 0, partitions: [] });
}

async function endOffset(pair: BrokerPair, topic: string): Promise<number> {
  const body = await pair.kafka.connection.request(
    fetch,
    NEWEST_FETCH,
    fetchBody(pair.kafka, { partitions: [{ topic }] }),
  );
  const [response] = body['responses'] as { partitions: { highWatermark: number }[] }[];
  return response!.partitions[0]!.highWatermark;
}

export const fetchScenarios: Scenarios = {
  'Fetch in every version': everyVersion,
  'Fetch with byte limits': byteLimits,
  'Fetch with min bytes and max wait': waiting,
  'Fetch with leader epochs': epochs,
  'Fetch after DeleteRecords': afterDeletion,
  'Fetch sessions': sessions,
};
