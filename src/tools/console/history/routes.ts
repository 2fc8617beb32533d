/** `GET /api/history` */

import type { Cluster } from '../../../client/cluster/cluster.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { describeLogDirs } from '../../../common/protocol/apis/describe-log-dirs.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { RequestError } from '../../../server/http/request-error.ts';
import { choiceParameter, numberParameter } from '../../../server/http/validation.ts';
import type { ApiRequest, Route } from '../api/route.ts';
import { readVisibility } from '../api/views/visibility.ts';
import { CLUSTER, groupSeries, readSeries, SERIES, topicSeries } from './frames.ts';
import type { HistoryReader } from './history.ts';
import { type LagTotal, sourcesOf } from './series-sources.ts';

export function historyRoutes(history: HistoryReader): readonly Route[] {
  const handle = async (request: ApiRequest): Promise<unknown> => {
    const { query } = request;
    const series = choiceParameter(query, 'series', [...SERIES, 'bytesRead']);
    const range = { from: numberParameter(query, 'from'), to: numberParameter(query, 'to') };
    const subject = await subjectOf(request);
    if (subject !== CLUSTER && (series === 'lag' || series === 'lagSeconds')) {
      const group = query.get('group');
      await checkSeesAll(request, history, group ? { group } : { topic: query.get('topic')! });
    }
    if (series === 'bytesRead') return history.read(readSeries(subject), 'bytes', range);
    return history.read(subject, series, range);
  };
  return [{ method: 'GET', path: '/api/history', handle }];
}

/**
 * The history covers all topics and groups, so ask the cluster whether this user is authorized to see the requested
 * one.
 */
async function subjectOf({ query, cluster, admin, signal }: ApiRequest): Promise<string> {
  const [topic, group] = [query.get('topic'), query.get('group')];
  if (topic && group) throw new SluiceError('INVALID_ARGUMENT', 'specify either a topic or a group, not both');
  if (topic) {
    await cluster.topic(topic, { signal });
    return topicSeries(topic);
  }
  if (!group) {
    await checkMayDescribe(cluster, signal);
    return CLUSTER;
  }
  await admin.groupOffsets(group, { signal });
  return groupSeries(group);
}

/** A stored total cannot be split, so it is served only to a user who sees everything that the sampler adds up. */
async function checkSeesAll(request: ApiRequest, history: HistoryReader, total: LagTotal): Promise<void> {
  const kind = 'group' in total ? 'topics' : 'groups';
  // For most administrators, this saves listing the sources twice.
  const { seesAll = [] } = (await readVisibility(request).catch(recoverWith(undefined))) ?? {};
  if (seesAll.includes(kind)) return;
  // The sampler's list comes first, so that a source that is added in between does not seem hidden.
  const sampled = new Set(await history.sourcesOf(total));
  if (sampled.isSubsetOf(new Set(await sourcesOf(request.cluster, total)))) return;
  throw new RequestError(
    403,
    'HIDDEN_RESOURCES',
    `This chart includes ${kind} that you are not authorized to describe.`,
  );
}

/** The totals include topics that the user may not see, so they require the same permission as DescribeLogDirs. */
async function checkMayDescribe(cluster: Cluster, signal: AbortSignal): Promise<void> {
  const { errorCode, results } = await cluster.call('any', describeLogDirs, { topics: [] }, { signal });
  // Older brokers return no directories instead of an error.
  if (errorCode === ErrorCode.NONE && results.length > 0) return;
  throw new RequestError(403, 'CLUSTER_AUTHORIZATION_FAILED', 'You are not authorized to describe the cluster.');
}
