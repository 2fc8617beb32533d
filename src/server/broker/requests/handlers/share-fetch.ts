/**
 * ShareFetch (78), versions 1-2: opens and changes share sessions, acknowledges records, and acquires others. Version 2 adds
 * the exact limit (KIP-1206) and renewal (KIP-1222).
 */
import { QueueLimit } from '../../../../common/protocol/apis/queue-tags.ts';
import {
  type ShareFetchRequest,
  type ShareFetchResponse,
  shareFetch,
} from '../../../../common/protocol/apis/share-fetch.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { type ShareError, shareError } from '../../../queues/group-partition/acknowledgement-batches.ts';
import type { Member } from '../../../queues/group-partition/group-partition.ts';
import { type FetchTarget, ShareFetch } from '../../../queues/group-partition/share-fetch.ts';
import { NO_DEADLINE } from '../../../system/scheduling/deadlines.ts';
import { keptClientId } from '../../quotas/client-quotas.ts';
import type { BrokerServices } from '../../services.ts';
import { principalOf } from '../connection-principal.ts';
import { handler, type RequestContext } from '../handler.ts';
import {
  checkMember,
  hasAcknowledgements,
  isError,
  messageFor,
  rejection,
  type ShareMember,
  ShareRequest,
} from '../share-requests.ts';
import { CLOSING_EPOCH, OPENING_EPOCH, type SessionPartition, type ShareSession } from '../share-sessions.ts';

const AcquireMode = { wholeBatches: 0, exact: 1 } as const;
const NO_RECORDS = Buffer.alloc(0);

interface Target extends FetchTarget {
  readonly entry: SessionPartition;
}

export const handleShareFetch = (services: BrokerServices) =>
  handler(
    shareFetch,
    'checked by the handler',
    (request, context) => {
      const member = checkMember(services, request, context);
      if (isError(member)) return rejection(member);
      const session = checkRequest(request) ?? sessionOf(services, member, request, context);
      if (!isError(session)) return serve(services, session, request, context);
      // Delay the error, because clients retry immediately.
      const waits = session.errorCode === ErrorCode.SHARE_SESSION_LIMIT_REACHED;
      return waits ? waitIdly(services, request, context).then(() => rejection(session)) : rejection(session);
    },
    {
      partitionsOf: ({ topics }) =>
        topics.flatMap(({ topicId, partitions }) => {
          const topic = services.topics.topicName(topicId) ?? '';
          return partitions.map(({ partitionIndex }) => ({ topic, partition: partitionIndex }));
        }),
    },
  );

function checkRequest(request: ShareFetchRequest): ShareError | undefined {
  const { isRenewAck, maxBytes, minBytes, maxRecords, maxWaitMs, shareAcquireMode, shareSessionEpoch } = request;
  const invalid = (message: string) => shareError(ErrorCode.INVALID_REQUEST, message);
  if (isRenewAck && (maxBytes !== 0 || minBytes !== 0 || maxRecords !== 0 || maxWaitMs !== 0)) {
    return invalid('With IsRenewAck, MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0.');
  }
  if (shareAcquireMode !== AcquireMode.wholeBatches && shareAcquireMode !== AcquireMode.exact) {
    return invalid(`ShareAcquireMode must be 0 or 1, not ${shareAcquireMode}.`);
  }
  if (shareSessionEpoch === OPENING_EPOCH && hasAcknowledgements(request)) {
    return invalid('A request that opens a share session cannot acknowledge records.');
  }
  return undefined;
}

/** Each partition that the request names joins the session, even if it only carries acknowledgements. */
function sessionOf(
  { queues, clientQuotas }: BrokerServices,
  { groupId, memberId }: ShareMember,
  { shareSessionEpoch: epoch, topics, forgottenTopicsData, keepsLocks }: ShareFetchRequest,
  { connection, header }: RequestContext,
): ShareSession | ShareError {
  const quotas = () => {
    const client = { user: principalOf(connection).name, clientId: keptClientId(header.clientId) };
    return { quota: clientQuotas.writeQuotaOf(client), readQuota: clientQuotas.readQuotaOf(client) };
  };
  const session =
    epoch === OPENING_EPOCH
      ? queues.sessions.open(groupId, memberId, connection, keepsLocks, quotas())
      : queues.sessions.resume(groupId, memberId, epoch, connection);
  if (isError(session) || epoch === CLOSING_EPOCH) return session;
  for (const { topicId, partitions } of topics) {
    for (const { partitionIndex } of partitions) {
      const error = queues.sessions.add(session, topicId, partitionIndex);
      if (error === undefined) continue;
      queues.sessions.close(session, 'closed');
      return error;
    }
  }
  for (const { topicId, partitions } of epoch === OPENING_EPOCH ? [] : forgottenTopicsData) {
    for (const partition of partitions) queues.sessions.forget(session, topicId, partition);
  }
  return session;
}

function waitIdly({ queues }: BrokerServices, request: ShareFetchRequest, context: RequestContext): Promise<void> {
  return new Promise((resolve) => {
    const expire = (): void => {
      stopListening();
      queues.sessions.deadlines.remove(wait);
      resolve();
    };
    const wait = { deadlineIndex: NO_DEADLINE, expire };
    const stopListening = context.cancellation.onCancel(expire);
    queues.sessions.deadlines.addAfter(wait, request.maxWaitMs);
  });
}

function serve(
  services: BrokerServices,
  session: ShareSession,
  request: ShareFetchRequest,
  context: RequestContext,
): ShareFetchResponse | Promise<ShareFetchResponse> {
  const served = new ShareRequest(services, session, context);
  const waits = served.claim(request).concat(served.acknowledge(request));
  const isClosing = request.shareSessionEpoch === CLOSING_EPOCH;
  if (isClosing) services.queues.sessions.close(session, 'closed');
  const targets = isClosing || request.isRenewAck ? [] : targetsOf(served, session);
  if (targets.length > 0 && request.maxRecords > 0 && request.maxBytes > 0) {
    const fetch = createFetch(services, targets, { request, context, member: session.member });
    const waiting = fetch.start();
    if (waiting !== undefined) {
      session.fetches.add(fetch);
      waits.push(waiting.then(() => void session.fetches.delete(fetch)));
    }
  }
  const respond = () => responseOf(services, served, targets);
  return waits.length === 0 ? respond() : Promise.all(waits).then(respond);
}

/** Each request starts at a different partition, because the first ones can exhaust its limits. */
function targetsOf(served: ShareRequest, session: ShareSession): Target[] {
  const targets: Target[] = [];
  for (const entry of session.partitions.values()) {
    const found = served.find(entry.topicId, entry.partition, entry.shared);
    if (isError(found)) {
      served.resultOf(entry.topicId, entry.partition).fetchError = found;
      entry.mustReport = true;
      continue;
    }
    if (found !== entry.shared) found.verify();
    entry.shared = found;
    targets.push({ entry, shared: found, acquired: undefined, error: undefined });
  }
  const first = (session.epoch - 1) % Math.max(1, targets.length);
  return first === 0 ? targets : targets.slice(first).concat(targets.slice(0, first));
}

function createFetch(
  { config, queues }: BrokerServices,
  targets: readonly Target[],
  { request, context, member }: { request: ShareFetchRequest; context: RequestContext; member: Member },
): ShareFetch {
  const { maxRecords, batchSize, maxWaitMs } = request;
  const quotaBytes = context.usage?.maxFetchBytes ?? Number.POSITIVE_INFINITY;
  const maxBytes = Math.max(1, Math.min(request.maxBytes, config().get('fetch.max.bytes'), quotaBytes));
  const isExact = request.shareAcquireMode === AcquireMode.exact;
  return new ShareFetch(
    targets,
    { member, maxRecords, maxBytes, isEmpty: true, takesSuspect: false, holdsSuspect: false, isExact, batchSize },
    {
      minBytes: Math.min(request.minBytes, maxBytes),
      maxWaitMs,
      cancellation: context.cancellation,
      deadlines: queues.sessions.deadlines,
    },
  );
}

function responseOf(
  { replicas }: BrokerServices,
  served: ShareRequest,
  targets: readonly Target[],
): ShareFetchResponse {
  for (const { entry, shared, acquired, error } of targets) {
    const hasLimit = (shared.queue?.limit ?? QueueLimit.none) !== QueueLimit.none;
    if (acquired === undefined && error === undefined && !hasLimit && !entry.mustReport) continue;
    const result = served.resultOf(entry.topicId, entry.partition);
    // The member retries a failed claim, which releases these jobs.
    const isUnclaimed = result.fetchError !== undefined && shared.queue !== undefined;
    result.queue = shared.queue;
    result.fetchError ??= error;
    entry.mustReport = error !== undefined || hasLimit;
    acquired?.onSent?.();
    if (acquired === undefined || isUnclaimed) continue;
    result.acquired = acquired;
    const { topic, traffic } = shared.source;
    replicas.statistics.topic(topic).bytesOut += acquired.records.length;
    traffic.bytesOut += acquired.records.length;
    traffic.requests++;
  }
  return served.response((result, currentLeader) => {
    const { partitionIndex, fetchError, acknowledgeError, acquired } = result;
    return {
      partitionIndex,
      errorCode: fetchError?.errorCode ?? ErrorCode.NONE,
      errorMessage: messageFor(fetchError),
      acknowledgeErrorCode: acknowledgeError?.errorCode ?? ErrorCode.NONE,
      acknowledgeErrorMessage: messageFor(acknowledgeError),
      currentLeader,
      records: acquired?.records ?? NO_RECORDS,
      acquiredRecords: acquired?.ranges ?? [],
      queue: served.queueStatusOf(result),
    };
  });
}
