import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../common/config-names/system-topics.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import {
  type ClientProtocol,
  type TransactionalWrite,
  TransactionVerifier,
  type TransactionVerifierDependencies,
  type Verification,
} from './transaction-verifier.ts';

const V2: ClientProtocol = { addsPartitions: true, knowsAbortable: true };
const V1: ClientProtocol = { addsPartitions: false, knowsAbortable: true };
const V0: ClientProtocol = { addsPartitions: false, knowsAbortable: false };
const PRODUCER = { producerId: 7, producerEpoch: 3 };
const [LOCAL, REMOTE] = [0, 2];

/** What a partition answers when a verification begins. */
const STATES = {
  new: { guard: {} },
  open: { guard: undefined },
  fenced: { ok: false, errorCode: ErrorCode.INVALID_PRODUCER_EPOCH, message: 'the epoch is too old' },
};

/** A write to a partition such as `a-0`. */
function write(name: string, state: keyof typeof STATES = 'new', overrides: object = {}): TransactionalWrite {
  const [topic, partition] = name.split('-');
  const target = {
    topic,
    partition: Number(partition),
    wouldAddProducer: () => false,
    beginVerification: () => STATES[state],
    ...overrides,
  };
  return { ...PRODUCER, baseSequence: 4, target } as unknown as TransactionalWrite;
}

function outcomeOf(verification: Verification): string {
  if (verification === undefined) return 'unchecked';
  if (!('guard' in verification)) return errorName(verification.errorCode);
  return verification.guard === undefined ? 'open' : 'verified';
}

interface Setup {
  /** The leaders of `__transaction_state`, whose partition 1 has the transactional id. Null if there is no such topic. */
  readonly leaders?: readonly number[] | null;
  readonly isEnabled?: boolean;
  readonly hasMemory?: boolean;
  /** The answer of the local coordinator. */
  readonly answer?: (partition?: number) => ErrorCode;
  /** The response of a remote coordinator. */
  readonly respond?: () => Promise<unknown>;
}

function setUp({ leaders = [REMOTE, LOCAL], isEnabled = true, hasMemory = true, ...coordinators }: Setup = {}) {
  const { answer = () => ErrorCode.NONE, respond } = coordinators;
  const clock = new SimulatedClock();
  const calls: unknown[][] = [];
  const config = new Map<string, unknown>([
    ['transaction.partition.verification.enable', isEnabled],
    ['add.partitions.to.txn.retry.backoff.ms', 20],
    ['add.partitions.to.txn.retry.backoff.max.ms', 60],
  ]);
  const topic = leaders && { partitions: leaders.map((leader) => ({ leader })) };
  const dependencies = {
    clock,
    config: () => config,
    image: () => ({ topics: { byName: new Map(topic && [[TRANSACTION_STATE_TOPIC, topic]]) } }),
    producerMemory: { tryTake: () => hasMemory },
    coordinator: {
      partitionFor: () => 1,
      isRecovering: () => false,
      addPartitions: async (...call: unknown[]) => {
        calls.push(['add', ...call]);
        return answer();
      },
      verifyPartitions: async (...call: unknown[]) => {
        calls.push(['verify', ...call]);
        return (_: string, partition: number) => answer(partition);
      },
    },
    brokers: {
      request: (broker: number, { name }: { name: string }, ...rest: unknown[]) => {
        calls.push([name, broker, ...rest]);
        return respond!();
      },
    },
  } as unknown as TransactionVerifierDependencies;
  const verifier = new TransactionVerifier({ brokerId: LOCAL }, dependencies);
  /** Returns the outcome of each write. Time passes only for backoffs. */
  const verify = async (protocol: ClientProtocol, ...writes: TransactionalWrite[]): Promise<string[]> => {
    const result = verifier.verify('t', writes, protocol);
    do await nextTurn();
    while (clock.fireNext(1000));
    return (await result).map(outcomeOf);
  };
  return { verifier, verify, calls, clock };
}

describe('a transactional write', () => {
  it('with transaction version 2 implicitly adds new partitions to the transaction', async () => {
    const { verify, calls } = setUp();
    const outcomes = await verify(V2, write('a-0', 'open'), write('a-1'), write('a-2', 'fenced'), write('b-0'));
    assert.deepEqual(outcomes, ['open', 'verified', 'INVALID_PRODUCER_EPOCH', 'verified']);
    const added = new Map(Object.entries({ a: new Set([1]), b: new Set([0]) }));
    assert.deepEqual(calls, [['add', 't', PRODUCER, added, 2]]);
  });

  it('from an older client is rejected only for partitions that were not added to the transaction', async () => {
    const answer = (partition?: number) => (partition === 1 ? ErrorCode.NONE : ErrorCode.TRANSACTION_ABORTABLE);
    const { verify, calls } = setUp({ answer });
    const outcomes = await verify(V1, write('a-0', 'open'), write('a-1'), write('a-2'));
    assert.deepEqual(outcomes, ['open', 'verified', 'TRANSACTION_ABORTABLE']);
    assert.deepEqual(calls, [['verify', 't', PRODUCER]]);
  });

  it('is verified synchronously, without the coordinator, once the transaction is open', () => {
    const { verifier, calls } = setUp();
    const writes = [write('a-0', 'open'), write('a-1', 'open')];
    assert.deepEqual(verifier.verify('t', writes, V2), [STATES.open, STATES.open]);
    assert.deepEqual(verifier.verifyOpen(writes, V2), [STATES.open, STATES.open]);
    assert.deepEqual(calls, []);
  });

  it('takes the slow path if any partition is new to the transaction, has fenced the producer or has no state for it', () => {
    const unknown = write('a-1', 'open', { wouldAddProducer: () => true });
    for (const other of [write('a-1'), write('a-1', 'fenced'), unknown]) {
      assert.equal(setUp().verifier.verifyOpen([write('a-0', 'open'), other], V2), undefined);
    }
  });

  it('passes the producer, base sequence and epoch bump support to beginVerification', (t) => {
    const beginVerification = t.mock.fn(() => STATES.open);
    const writes = [write('a-0', 'open', { beginVerification })];
    setUp().verifier.verify('t', writes, V2);
    setUp().verifier.verifyOpen(writes, V1);
    assert.deepEqual(
      beginVerification.mock.calls.map((call) => call.arguments),
      [true, false].map((supportsEpochBump) => [{ ...PRODUCER, baseSequence: 4, supportsEpochBump }]),
    );
  });

  it('is rejected as a whole if it mixes producer ids or epochs', async () => {
    for (const other of [{ producerId: 8 }, { producerEpoch: 4 }]) {
      const { verifier, verify } = setUp({ isEnabled: false });
      const writes = [write('a-0', 'open'), { ...write('a-1', 'open'), ...other }];
      assert.deepEqual(await verify(V1, ...writes), ['INVALID_PRODUCER_ID_MAPPING', 'INVALID_PRODUCER_ID_MAPPING']);
      assert.equal(verifier.verifyOpen(writes, V1), undefined);
    }
  });

  it('is not checked if verification is disabled, unless it has to add its partition', async () => {
    const { verifier, verify } = setUp({ isEnabled: false });
    assert.deepEqual(await verify(V1, write('a-0')), ['unchecked']);
    assert.deepEqual(verifier.verifyOpen([write('a-0')], V1), [undefined]);
    assert.deepEqual(await verify(V2, write('a-0')), ['verified']);
  });

  it('gets a retriable error if the broker has no memory for another producer', async () => {
    const { verify, calls } = setUp({ hasMemory: false });
    assert.deepEqual(await verify(V2, write('a-0', 'new', { wouldAddProducer: () => true })), ['NOT_ENOUGH_REPLICAS']);
    assert.deepEqual(calls, []);
  });
});

describe('a coordinator error', () => {
  it('is translated into one that the producer understands', async () => {
    const cases = [
      ['COORDINATOR_LOAD_IN_PROGRESS', V2, 'NOT_ENOUGH_REPLICAS'],
      ['NOT_COORDINATOR', V1, 'NOT_ENOUGH_REPLICAS'],
      ['CONCURRENT_TRANSACTIONS', V1, 'NOT_ENOUGH_REPLICAS'],
      ['CONCURRENT_TRANSACTIONS', V2, 'CONCURRENT_TRANSACTIONS'],
      ['PRODUCER_FENCED', V2, 'INVALID_PRODUCER_EPOCH'],
      ['TRANSACTION_ABORTABLE', V0, 'INVALID_TXN_STATE'],
      ['INVALID_PRODUCER_ID_MAPPING', V0, 'INVALID_PRODUCER_ID_MAPPING'],
    ] as const;
    for (const [error, protocol, expected] of cases) {
      assert.deepEqual(await setUp({ answer: () => ErrorCode[error] }).verify(protocol, write('a-0')), [expected]);
    }
  });

  it('is retriable if the transactional id has no coordinator', async () => {
    for (const leaders of [null, [LOCAL], [LOCAL, -1]]) {
      const { verify, calls } = setUp({ leaders });
      assert.deepEqual([await verify(V2, write('a-0')), calls], [['NOT_ENOUGH_REPLICAS'], []]);
    }
  });

  it('is retried with a backoff while the previous transaction completes, up to the configured time', async () => {
    for (const [busyMs, outcome, elapsedMs] of [
      [0, 'verified', 0],
      [30, 'verified', 40],
      [500, 'NOT_ENOUGH_REPLICAS', 60],
    ] as const) {
      const isBusy = (partition?: number): boolean => partition === 1 && clock.monotonicMs() < busyMs;
      const { verify, clock } = setUp({
        answer: (partition) => (isBusy(partition) ? ErrorCode.CONCURRENT_TRANSACTIONS : ErrorCode.NONE),
      });
      assert.deepEqual(await verify(V1, write('a-0'), write('a-1')), ['verified', outcome]);
      assert.equal(clock.monotonicMs(), elapsedMs);
    }
  });
});

describe('a coordinator on another broker', () => {
  const remote = (respond: () => Promise<unknown>) => setUp({ leaders: [LOCAL, REMOTE], respond });
  const topicResult = (name: string, ...errorCodes: ErrorCode[]) => ({
    name,
    resultsByPartition: errorCodes.map((partitionErrorCode, partitionIndex) => ({
      partitionIndex,
      partitionErrorCode,
    })),
  });

  it('receives AddPartitionsToTxn, with verifyOnly for older clients', async () => {
    for (const protocol of [V1, V2]) {
      const { verify, calls } = remote(async () => ({ errorCode: 0, resultsByTransaction: [] }));
      await verify(protocol, write('a-0'), write('a-1'));
      const topics = [{ name: 'a', partitions: [0, 1] }];
      const transactions = [{ transactionalId: 't', ...PRODUCER, verifyOnly: protocol === V1, topics }];
      const request = { transactions, v3AndBelowTransactionalId: '', v3AndBelowTopics: [] };
      assert.deepEqual(calls, [['AddPartitionsToTxn', REMOTE, request, { connectionClass: 'verification' }]]);
    }
  });

  it('returns a result per partition, and an omitted partition fails with UNKNOWN_SERVER_ERROR', async () => {
    const topicResults = [
      topicResult('a', ErrorCode.NONE, ErrorCode.TRANSACTION_ABORTABLE),
      topicResult('b', ErrorCode.PRODUCER_FENCED),
    ];
    const { verify } = remote(async () => ({ errorCode: 0, resultsByTransaction: [{ topicResults }] }));
    assert.deepEqual(await verify(V1, ...['a-0', 'a-1', 'b-0', 'b-1', 'c-0'].map((name) => write(name))), [
      'verified',
      'TRANSACTION_ABORTABLE',
      'INVALID_PRODUCER_EPOCH',
      'UNKNOWN_SERVER_ERROR',
      'UNKNOWN_SERVER_ERROR',
    ]);
  });

  it('fails all partitions if it is unreachable or rejects the request', async () => {
    const unreachable = remote(() => Promise.reject(new Error('the connection is closed')));
    assert.deepEqual(await unreachable.verify(V2, write('a-0')), ['NOT_ENOUGH_REPLICAS']);
    const rejecting = remote(async () => ({ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED }));
    assert.deepEqual(await rejecting.verify(V2, write('a-0')), ['CLUSTER_AUTHORIZATION_FAILED']);
  });
});
