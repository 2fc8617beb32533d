import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import { UNFLUSHED } from '../../storage/base/log-config.test-support.ts';
import { compactOnce } from '../../storage/cleaner/compaction.test-support.ts';
import { partitionsByTopic } from './partitions-by-topic.ts';
import {
  DELETE_TEST_TOPIC,
  newLeader,
  SimulatedTransactionBroker,
  TEST_TOPIC,
} from './simulated-coordinator.test-support.ts';
import type { ProducerEpoch } from './transaction.ts';

const COMMIT = { committed: true, clientVersion: 2 };
const ABORT = { committed: false, clientVersion: 2 };

/** Broker, partitions and result of every marker. */
const sent = ({ requests }: SimulatedTransactionBroker): string[] =>
  requests.flatMap(({ broker, markers }) =>
    markers.map(({ transactionResult, topics }) => {
      return `${broker} ${topics[0]!.partitionIndexes.join()} ${transactionResult ? 'commit' : 'abort'}`;
    }),
  );

/** InitProducerId from a new instance, or from the `expected` producer, which wants to bump its epoch. */
const init = (broker: SimulatedTransactionBroker, expected: ProducerEpoch | undefined) =>
  broker.immediately(broker.coordinator.initProducer('t', { timeoutMs: 60_000, expected }));

describe('the transaction coordinator', () => {
  it('answers when the decision is committed, and then sends markers to the leaders', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const producer = await broker.begin('t', 0, 1);
    const end = broker.coordinator.endTransaction('t', producer, COMMIT);
    const sentBeforeAnswer = end.then(() => sent(broker).length);
    const next = await broker.immediately(end);
    assert.deepEqual(next, { ...producer, producerEpoch: producer.producerEpoch + 1 });
    assert.equal(await sentBeforeAnswer, 0);
    assert.deepEqual(sent(broker), ['1 0 commit', '2 1 commit']);
    assert.equal(await broker.status('t'), 'CompleteCommit');
    assert.deepEqual(await broker.immediately(broker.coordinator.endTransaction('t', producer, COMMIT)), next);
  });

  for (const [options, isFlushed] of [
    [{ committed: false, clientVersion: 1 }, true],
    [{ committed: true, clientVersion: 1 }, false],
    [ABORT, false],
  ]) {
    it(`${isFlushed ? 'fsyncs' : 'does not fsync'} the only replica before it acknowledges ${JSON.stringify(options)}`, async () => {
      const broker = await SimulatedTransactionBroker.create();
      const { log } = broker.partition;
      log.setConfig({ ...log.config, ...UNFLUSHED });
      const producer = await broker.begin('t', 0);
      const decisionOffset = log.endOffset;
      const end = broker.coordinator.endTransaction('t', producer, options);
      const outcome = end.then(({ errorCode }) => [errorCode, log.recoveryPoint > decisionOffset]);
      assert.deepEqual(await broker.immediately(outcome), [ErrorCode.NONE, isFlushed]);
    });
  }

  it('delays an abort until the markers of the preceding commit are written', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const producer = await broker.begin('t', 0);
    broker.answer = () => ErrorCode.NOT_LEADER_OR_FOLLOWER;
    const next = await broker.immediately(broker.coordinator.endTransaction('t', producer, COMMIT));
    const abort = broker.coordinator.endTransaction('t', next, ABORT);
    await broker.advance(200);
    broker.answer = () => ErrorCode.NONE;
    await broker.advance(300);
    assert.deepEqual(await abort, { ...next, producerEpoch: next.producerEpoch + 1 });
    assert.equal(await broker.status('t'), 'CompleteAbort');
  });

  it('completes a transaction after a crash between the decision and the markers', async () => {
    for (const options of [COMMIT, ABORT]) {
      const broker = await SimulatedTransactionBroker.create();
      const producer = await broker.begin('t', 0, 1);
      broker.answer = () => undefined;
      await broker.immediately(broker.coordinator.endTransaction('t', producer, options));
      assert.equal(await broker.status('t'), options.committed ? 'PrepareCommit' : 'PrepareAbort');
      broker.answer = () => ErrorCode.NONE;
      broker.requests.length = 0;
      await broker.elect();
      const result = options.committed ? 'commit' : 'abort';
      assert.deepEqual(sent(broker), [`1 0 ${result}`, `2 1 ${result}`]);
      assert.equal(await broker.status('t'), options.committed ? 'CompleteCommit' : 'CompleteAbort');
    }
  });

  it('does not fence a producer that has missed its new epoch from the previous coordinator', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const producer = await broker.begin('t', 0);
    const afterCommit = await broker.immediately(broker.coordinator.endTransaction('t', producer, COMMIT));
    await broker.elect();
    assert.deepEqual(await init(broker, producer), afterCommit);
    const afterInit = await init(broker, afterCommit);
    await broker.elect();
    assert.deepEqual(await init(broker, afterCommit), afterInit);
  });

  it('keeps a replaced producer fenced after an election', async () => {
    const broker = await SimulatedTransactionBroker.create();
    for (const start of [() => init(broker, undefined), () => broker.begin('t', 0)]) {
      const producer = await start();
      await init(broker, undefined);
      await broker.elect();
      assert.equal((await init(broker, producer)).errorCode, ErrorCode.PRODUCER_FENCED);
    }
  });

  it('loads open and ending transactions from a compacted log', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const { log } = broker.partition;
    const { coordinator } = broker;
    // Compaction removes the records of these earlier transactions.
    for (const id of ['open', 'committing', 'aborting'])
      await broker.immediately(coordinator.endTransaction(id, await broker.begin(id, 1), ABORT));
    const producer = await broker.begin('open', 0);
    broker.answer = () => undefined;
    await broker.immediately(coordinator.endTransaction('committing', await broker.begin('committing', 0), COMMIT));
    await broker.immediately(coordinator.endTransaction('aborting', await broker.begin('aborting', 1), ABORT));
    const loaded = async (): Promise<unknown> => {
      await broker.elect();
      return broker.immediately(broker.coordinator.list(() => true));
    };
    const before = await loaded();
    log.maintenance.roll();
    const compaction = await broker.immediately(compactOnce(log, broker.clock));
    assert.deepEqual([compaction?.recordsKept, compaction?.upTo], [3, log.endOffset]);
    assert.deepEqual(await loaded(), before);
    broker.answer = () => ErrorCode.NONE;
    broker.requests.length = 0;
    await broker.elect();
    assert.deepEqual(sent(broker).toSorted(), ['1 0 commit', '2 1 abort']);
    const { errorCode } = await broker.immediately(broker.coordinator.endTransaction('open', producer, COMMIT));
    assert.equal(errorCode, ErrorCode.NONE);
    assert.equal(sent(broker).at(-1), '1 0 commit');
  });

  it('waits for partitions without a leader and on a full disk, and skips deleted ones', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const producer = await broker.begin('t', 0, 2);
    broker.answer = () => ErrorCode.KAFKA_STORAGE_ERROR;
    await broker.immediately(broker.coordinator.endTransaction('t', producer, COMMIT));
    await broker.advance(1000);
    assert.equal(await broker.status('t'), 'PrepareCommit');
    assert.ok(sent(broker).every((each) => each === '1 0 commit') && sent(broker).length > 3);
    broker.answer = () => ErrorCode.NONE;
    await broker.advance(200);
    assert.equal(await broker.status('t'), 'PrepareCommit');
    broker.change([newLeader(2, 2)]);
    await broker.advance(200);
    assert.equal(sent(broker).at(-1), '2 2 commit');
    assert.equal(await broker.status('t'), 'CompleteCommit');

    const another = await broker.begin('u', 2);
    broker.answer = () => ErrorCode.NOT_LEADER_OR_FOLLOWER;
    await broker.immediately(broker.coordinator.endTransaction('u', another, COMMIT));
    broker.change([DELETE_TEST_TOPIC]);
    await broker.advance(200);
    assert.equal(await broker.status('u'), 'CompleteCommit');
  });

  it('writes its leader epoch into markers, so that partitions can reject those of an earlier coordinator', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const producer = await broker.begin('t', 0);
    broker.answer = () => undefined;
    await broker.immediately(broker.coordinator.endTransaction('t', producer, COMMIT));
    await broker.elect();
    const epochs = broker.requests.flatMap(({ markers }) => markers.map(({ coordinatorEpoch }) => coordinatorEpoch));
    assert.deepEqual(epochs, [1, 2]);
  });

  it('neither reports a decision nor sends its markers before the decision is committed', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const { coordinator } = broker;
    const producer = await broker.begin('t', 0);
    broker.setInSyncReplicas([1, 2]);
    let responses = 0;
    const ended = coordinator.endTransaction('t', producer, COMMIT);
    const described = coordinator.describe('t');
    for (const each of [ended, described, coordinator.list(() => true), coordinator.verifyPartitions('t', producer)]) {
      void each.then(() => responses++);
    }
    await broker.advance(500);
    assert.deepEqual([responses, sent(broker)], [2, []]);
    assert.equal(await broker.status('t'), 'Ongoing');
    assert.deepEqual(await coordinator.list(() => true), [await described]);
    broker.setInSyncReplicas([1]);
    await broker.settle();
    assert.deepEqual([responses, sent(broker)], [4, ['1 0 commit']]);
  });

  it('completes a transaction even if the PrepareCommit write times out and the first CompleteCommit write is rejected', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const [producer, other] = [await broker.begin('t', 0), await broker.begin('other', 0)];
    const { coordinator, partition } = broker;
    broker.setInSyncReplicas([1, 2]);
    void coordinator.endTransaction('t', producer, COMMIT);
    await broker.advance(6000);
    const verify = await broker.immediately(coordinator.verifyPartitions('other', other));
    assert.equal(verify(TEST_TOPIC, 0), ErrorCode.NONE);
    partition.update({ ...partition.state, partitionEpoch: partition.state.partitionEpoch + 1, inSyncReplicas: [1] });
    partition.commits.setMinInSyncReplicas(2);
    await broker.advance(1000);
    assert.deepEqual([sent(broker), await broker.status('t')], [['1 0 commit'], 'PrepareCommit']);
    partition.commits.setMinInSyncReplicas(1);
    await broker.advance(300);
    assert.equal(await broker.status('t'), 'CompleteCommit');
  });

  it('stops when it is fenced by a later coordinator', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const producer = await broker.begin('t', 0);
    broker.answer = () => ErrorCode.TRANSACTION_COORDINATOR_FENCED;
    await broker.immediately(broker.coordinator.endTransaction('t', producer, COMMIT));
    await broker.advance(1000);
    assert.equal(sent(broker).length, 1);
  });

  it('lets a request wait without a busy loop while a later coordinator completes the transaction', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const producer = await broker.begin('t', 0);
    broker.answer = () => ErrorCode.TRANSACTION_COORDINATOR_FENCED;
    await broker.immediately(broker.coordinator.endTransaction('t', producer, COMMIT));
    let reads = 0;
    broker.clock.monotonicMs = () => {
      // A loop of microtasks would never end in simulated time.
      if (++reads > 10_000) throw new Error('the coordinator repeats the request in a busy loop');
      return SimulatedClock.prototype.monotonicMs.call(broker.clock);
    };
    const reply = broker.coordinator.initProducer('t', { timeoutMs: 60_000, expected: undefined });
    await broker.advance(1500);
    assert.equal(errorName((await reply).errorCode), 'CONCURRENT_TRANSACTIONS');
  });

  it('aborts the open transaction of a producer that is replaced, and fences it', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const zombie = await broker.begin('t', 0);
    const options = { timeoutMs: 60_000, expected: undefined };
    const successor = await broker.immediately(broker.coordinator.initProducer('t', options));
    assert.equal(successor.errorCode, ErrorCode.NONE);
    assert.ok(successor.producerEpoch > zombie.producerEpoch);
    assert.deepEqual(sent(broker), ['1 0 abort']);
    const refused = await broker.immediately(broker.coordinator.endTransaction('t', zombie, COMMIT));
    assert.equal(errorName(refused.errorCode), 'PRODUCER_FENCED');
  });

  for (const history of ['done nothing', 'bumped its epoch', 'committed', 'begun a transaction'] as const) {
    it(`does not let a replaced producer that has ${history} regain an epoch or commit`, async () => {
      const broker = await SimulatedTransactionBroker.create();
      const end = (producer: ProducerEpoch) =>
        broker.immediately(broker.coordinator.endTransaction('t', producer, COMMIT));
      const isNew = history === 'done nothing' || history === 'bumped its epoch';
      const first = await (isNew ? init(broker, undefined) : broker.begin('t', 0));
      const zombies = [first];
      if (history === 'bumped its epoch') zombies.push(await init(broker, first));
      if (history === 'committed') zombies.push(await end(first));
      const successor = await init(broker, undefined);
      for (const zombie of zombies) assert.equal(errorName((await init(broker, zombie)).errorCode), 'PRODUCER_FENCED');
      const partitions = partitionsByTopic([{ topic: TEST_TOPIC, partitions: [1] }]);
      const add = (producer: ProducerEpoch) =>
        broker.immediately(broker.coordinator.addPartitions('t', producer, partitions, 2));
      assert.equal(errorName(await add(successor)), 'NONE');
      for (const zombie of zombies) {
        const errors = [await add(zombie), (await end(zombie)).errorCode];
        assert.deepEqual(errors.map(errorName), ['PRODUCER_FENCED', 'PRODUCER_FENCED']);
      }
      assert.equal(errorName((await end(successor)).errorCode), 'NONE');
    });
  }

  it('returns the same epoch when a producer retries an epoch bump', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const first = await init(broker, undefined);
    const bumped = await init(broker, first);
    assert.deepEqual(bumped, { ...first, producerEpoch: first.producerEpoch + 1 });
    assert.deepEqual(await init(broker, first), bumped);
    await init(broker, bumped);
    assert.equal(errorName((await init(broker, first)).errorCode), 'PRODUCER_FENCED');
  });

  it('lets a producer continue after its transaction has timed out', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const producer = await broker.begin('t', 0);
    await broker.advance(71_000);
    assert.deepEqual(await init(broker, producer), { ...producer, producerEpoch: producer.producerEpoch + 1 });
  });

  it('aborts transactions after their timeout, and expires unused transactional ids', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const producer = await broker.begin('t', 0);
    await broker.advance(50_000);
    assert.equal(await broker.status('t'), 'Ongoing');
    await broker.advance(21_000);
    assert.equal(await broker.status('t'), 'CompleteAbort');
    const late = await broker.immediately(broker.coordinator.endTransaction('t', producer, COMMIT));
    assert.notEqual(late.errorCode, ErrorCode.NONE);
    broker.clock.advance(3_600_000);
    await broker.settle();
    broker.clock.advance(600_000);
    await broker.settle();
    assert.equal(await broker.status('t'), undefined);
    await broker.elect();
    assert.equal(await broker.status('t'), undefined);
  });

  it('aborts a transaction after its timeout although the clock was set back', async () => {
    const broker = await SimulatedTransactionBroker.create();
    await broker.begin('t', 0);
    broker.clock.jumpWall(-3_600_000);
    await broker.advance(59_000);
    assert.equal(await broker.status('t'), 'Ongoing');
    await broker.advance(25_000);
    assert.equal(await broker.status('t'), 'CompleteAbort');
  });

  it('sends the markers of transactions that end together in few requests', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const ids = Array.from({ length: 3000 }, (_, index) => `t${index}`);
    const producers = await Promise.all(ids.map((id) => broker.begin(id, 0)));
    const ended = ids.map((id, index) => broker.coordinator.endTransaction(id, producers[index]!, COMMIT));
    const results = await broker.immediately(Promise.all(ended));
    assert.ok(results.every(({ errorCode }) => errorCode === ErrorCode.NONE));
    assert.equal(sent(broker).length, ids.length);
    assert.ok(broker.requests.length < 10, `${broker.requests.length} requests`);
    const open = await broker.immediately(broker.coordinator.list(({ status }) => status !== 'CompleteCommit'));
    assert.deepEqual(open, []);
  });

  it('verifies only partitions that were added to the transaction, and fences a wrong producer epoch', async () => {
    const broker = await SimulatedTransactionBroker.create();
    const producer = await broker.begin('t', 0);
    const errorOf = await broker.immediately(broker.coordinator.verifyPartitions('t', producer));
    assert.deepEqual(
      [0, 1].map((partition) => errorName(errorOf(TEST_TOPIC, partition))),
      ['NONE', 'TRANSACTION_ABORTABLE'],
    );
    const other = { ...producer, producerEpoch: 9 };
    const refused = await broker.immediately(broker.coordinator.verifyPartitions('t', other));
    assert.equal(errorName(refused(TEST_TOPIC, 0)), 'PRODUCER_FENCED');
  });
});
