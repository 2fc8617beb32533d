/** Transactions: list, details, abort. */

import { fromBrokers, isUnavailable } from '../../../../client/admin/availability.ts';
import * as transactions from '../../../../client/admin/transactions.ts';
import { text, wholeNumber } from '../../../../client/base/arguments.ts';
import { silentBrokers } from '../../../../client/cluster/silent-brokers.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { describeTransactions } from '../../../../common/protocol/apis/describe-transactions.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { invalidRequest } from '../../../../server/http/request-error.ts';
import { checkedBody } from '../../../../server/http/validation.ts';
import type { Plan } from '../../../inspect/plans/plan.ts';
import { planHangingAbort, planTermination } from '../../../inspect/plans/transactions.ts';
import { readTransaction } from '../../../inspect/views/transaction.ts';
import type {
  AbortHangingRequest,
  Done,
  HangingTransaction,
  TransactionDetails,
  TransactionSummary,
} from '../api-types.ts';
import { READS_TOPIC } from '../missing-permission.ts';
import { previewIn } from '../plan-routes.ts';
import type { ApiRequest, Route } from '../route.ts';

export const transactionRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/transactions', handle: listTransactions },
  { method: 'GET', path: '/api/transactions/:id', handle: describeTransaction },
  {
    method: 'POST',
    path: '/api/transactions/:id/abort',
    plan: planAbort,
    handle: abortTransaction,
  },
  { method: 'GET', path: '/api/hanging-transactions', needs: READS_TOPIC, handle: findHanging },
  {
    method: 'POST',
    path: '/api/hanging-transactions/abort',
    plan: ({ cluster, body }) => planHangingAbort(cluster, hangingIn(body)),
    handle: abortHanging,
  },
];

const IDLE_STATES = ['Empty', 'CompleteCommit', 'CompleteAbort', 'Dead'];
const MAX_DESCRIBED_PER_BROKER = 1000;

async function listTransactions({ cluster }: ApiRequest): Promise<TransactionSummary[]> {
  const listed = (await transactions.listAvailableTransactions(cluster)).results;
  const open = Map.groupBy(
    listed.filter(({ state }) => !IDLE_STATES.includes(state)),
    ({ coordinator }) => coordinator,
  );
  const { results } = await fromBrokers(cluster, [...open.keys()], async (broker, signal) => {
    const transactionalIds = open
      .get(broker)!
      .slice(0, MAX_DESCRIBED_PER_BROKER)
      .map((each) => each.transactionalId);
    return (await cluster.call(broker, describeTransactions, { transactionalIds }, { signal })).transactionStates;
  });
  const described = new Map(
    results.filter(({ errorCode }) => errorCode === ErrorCode.NONE).map((each) => [each.transactionalId, each]),
  );
  return listed.map((each) => {
    const found = described.get(each.transactionalId);
    const state = found?.transactionState ?? each.state;
    if (found === undefined || IDLE_STATES.includes(state)) return { ...each, state, startedAt: null, topics: [] };
    const topics = found.topics.map(({ topic }) => topic).sort();
    return {
      ...each,
      state,
      startedAt: found.transactionStartTimeMs < 0 ? null : found.transactionStartTimeMs,
      topics,
    };
  });
}

function describeTransaction({ cluster, params }: ApiRequest): Promise<TransactionDetails> {
  return readTransaction(cluster, params['id']!);
}

/** Unlike `sluice transactions terminate`, the console does not offer to fence an idle producer. */
async function planAbort({ cluster, params }: ApiRequest): Promise<Plan> {
  const plan = await planTermination(cluster, params['id']!);
  return { ...plan, refusal: plan.whyNoAbort };
}

async function abortTransaction(request: ApiRequest): Promise<Done> {
  const { cluster, params } = request;
  const refusal = previewIn(request) && (await planAbort(request)).refusal;
  if (refusal !== undefined) throw new SluiceError('INVALID_TXN_STATE', `${refusal}, so nothing was changed`);
  await transactions.terminateTransaction(cluster, params['id']!);
  return {};
}

/** A broker blocks other clients while it handles a DescribeProducers request, so keep each request small. */
const MAX_PARTITIONS_PER_REQUEST = 1000;

async function findHanging({ admin, cluster, signal }: ApiRequest): Promise<HangingTransaction[]> {
  const topics = await admin.listTopics({ signal });
  const silent = await silentBrokers(
    cluster,
    cluster.brokers.map(({ id }) => id),
  );
  const partitions = topics.flatMap(({ name: topic, partitions: list }) =>
    list.filter((each) => !isUnavailable(each, silent)).map(({ partition }) => ({ topic, partition })),
  );
  const found: HangingTransaction[] = [];
  for (let from = 0; from < partitions.length; from += MAX_PARTITIONS_PER_REQUEST) {
    const batch = partitions.slice(from, from + MAX_PARTITIONS_PER_REQUEST);
    for (const { topic, partition, producer } of await transactions.findHangingTransactions(cluster, batch, {
      signal,
    })) {
      const { transactionStart, producerId, producerEpoch, lastTimestamp: lastRecordAt } = producer;
      found.push({ topic, partition, startOffset: String(transactionStart), producerId, producerEpoch, lastRecordAt });
    }
  }
  return found;
}

function hangingIn(body: unknown) {
  const checks = { topic: text, partition: wholeNumber(0), startOffset: text };
  const { topic, partition, ...given } = checkedBody<AbortHangingRequest>(body, checks, {});
  const startOffset = Number(given.startOffset || Number.NaN);
  if (!Number.isSafeInteger(startOffset) || startOffset < 0)
    throw invalidRequest('startOffset must be a non-negative integer');
  return { topic, partition, startOffset };
}

async function abortHanging({ cluster, body }: ApiRequest): Promise<Done> {
  const { topic, partition, startOffset } = hangingIn(body);
  await transactions.abortTransaction(cluster, { topic, partition }, startOffset);
  return {};
}
