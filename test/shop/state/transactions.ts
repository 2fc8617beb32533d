/** Transactions over two partitions: consumers with `read_committed` see the committed ones and nothing else. */
import assert from 'node:assert/strict';
import { type Client, json, string } from 'sluice';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { assertRecords, createTopic, type Noted, read, send, write } from './records.ts';
import { allow, DAY_MS, type State, topicPermissions, type Visit } from './state.ts';
import { trim } from './topics.ts';

const BOTH = [{ partition: 0 }, { partition: 1 }];

interface Notes {
  readonly visible: Noted[];
  readonly hidden: Noted[];
}

/** The transactional id is the name of the topic. */
function common(topic: string) {
  return {
    since: '78167f8',
    permissions: [...topicPermissions(topic), allow('writer', 'write', 'transactionalId', topic)],
    options: {
      'transaction.state.log.num.partitions': '2',
      'transaction.max.timeout.ms': String(DAY_MS),
      'transaction.abort.timed.out.transaction.cleanup.interval.ms': '200',
    },
  } as const;
}

export const committedTransactions: State<Notes> = {
  name: 'committed transactions',
  ...common('transfers'),
  async stock(visit) {
    await createTopic(visit, 'transfers', {}, 2);
    return { visible: await commit(visit, 'transfers'), hidden: [] };
  },
  check: (visit, notes) => commitAndRead(visit, 'transfers', notes),
  damage: (visit) => trim(visit, 'transfers', 1n),
};

export const abortedTransactions: State<Notes> = {
  name: 'aborted transactions',
  ...common('refunds'),
  async stock(visit) {
    await createTopic(visit, 'refunds', {}, 2);
    const hidden: Noted[] = [];
    const aborted = producerOf(visit.writer, 'refunds').transaction(async (transaction) => {
      hidden.push(...(await send(transaction, 'refunds', BOTH)));
      throw new Error('cancelled');
    });
    await assert.rejects(aborted, /cancelled/);
    return { visible: await commit(visit, 'refunds'), hidden };
  },
  check: (visit, notes) => commitAndRead(visit, 'refunds', notes),
  damage: (visit, { hidden }) => write(visit, 'refunds', hidden),
};

/** An action that rightly aborts the transaction resets `isOpen`. */
export const openTransaction: State<Notes & { isOpen: boolean }> = {
  name: 'open transaction',
  ...common('checkouts'),
  async stock(visit) {
    await createTopic(visit, 'checkouts', {}, 2);
    return { hidden: await leaveOpen(visit), visible: await write(visit, 'checkouts', BOTH), isOpen: true };
  },
  async check(visit, notes) {
    // The last two records are behind the transaction, and wait for its end.
    if (notes.isOpen) await assertVisible(visit, 'checkouts', notes.visible.slice(0, -2), readBeforeOpenTransaction);
    else await assertVisible(visit, 'checkouts', notes.visible);
    await commitAndRead(visit, 'checkouts', notes);
    notes.hidden.push(...(await leaveOpen(visit)));
    notes.visible.push(...(await write(visit, 'checkouts', BOTH)));
    notes.isOpen = true;
  },
  async damage(visit, { visible }) {
    await visit.site.sluice('transactions terminate checkouts');
    await assertVisible(visit, 'checkouts', visible);
  },
};

function producerOf(client: Client, transactionalId: string) {
  return client.producer({ key: string, value: json(), transactionalId, transactionTimeoutMs: DAY_MS, lingerMs: 0 });
}

function commit({ writer }: Visit, topic: string): Promise<Noted[]> {
  return producerOf(writer, topic).transaction((transaction) => send(transaction, topic, BOTH));
}

/** Its client outlasts the visit, because closing would abort the transaction. */
function leaveOpen({ site }: Visit): Promise<Noted[]> {
  return new Promise((resolve, reject) => {
    producerOf(site.connect('writer'), 'checkouts')
      .transaction(async (transaction) => {
        resolve(await send(transaction, 'checkouts', BOTH));
        await new Promise(() => undefined);
      })
      .catch(reject);
  });
}

async function commitAndRead(visit: Visit, topic: string, { visible, hidden }: Notes): Promise<void> {
  visible.push(...(await commit(visit, topic)));
  await assertVisible(visit, topic, visible);
  assertRecords(await read(visit, topic, { partitions: 2, isolation: 'read_uncommitted' }), [...visible, ...hidden]);
}

/** The markers follow the response to a commit. Only that is waited for: a wrong record fails at once. */
async function assertVisible(visit: Visit, topic: string, visible: readonly Noted[], readAll = read): Promise<void> {
  const ends = BOTH.map(({ partition }) => ({ topic, partition, at: 'latest' as const }));
  await eventually(async () => {
    for (const end of await visit.reader.admin().listOffsets(ends, { isolation: 'read_committed' })) {
      const isStable = visible.every(({ partition, offset }) => partition !== end.partition || offset < end.offset);
      assert.ok(isStable, `the last stable offset of partition ${end.partition} stays at ${end.offset}`);
    }
  }, visit);
  assertRecords(await readAll(visit, topic, { partitions: 2 }), visible);
}

/** `until: 'end'` would wait five seconds for the transaction, after each action. */
async function readBeforeOpenTransaction(visit: Visit, topic: string): Promise<Noted[]> {
  const partitions = BOTH.map(({ partition }) => ({ topic, partition }));
  await using consumer = visit.reader.consumer({ key: string, value: json(), offsetReset: 'earliest', maxWaitMs: 100 });
  consumer.assign(partitions);
  const found: Noted[] = [];
  await Promise.race([
    consumer.run(
      ({ partition, offset, timestamp, key, value }) => void found.push({ partition, offset, timestamp, key, value }),
    ),
    eventually(
      async () =>
        assert.ok(
          partitions.every((each) => consumer.lag(each) === 0),
          'the read has not finished',
        ),
      visit,
    ),
  ]);
  return found;
}
