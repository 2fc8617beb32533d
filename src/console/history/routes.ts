/** `GET /api/history` */
import { SluiceError } from '../../base/errors.ts';
import type { Timestamp } from '../../base/units.ts';
import type { Cluster } from '../../client/cluster.ts';
import { describeLogDirs } from '../../protocol/apis/describe-log-dirs.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import { RequestError } from '../api/request-error.ts';
import type { ApiRequest, Route } from '../api/route.ts';
import { CLUSTER, groupSeries, SERIES, topicSeries } from './frames.ts';
import type { History } from './history.ts';

export function historyRoutes(history: Pick<History, 'read'>): readonly Route[] {
  const handle = async (request: ApiRequest): Promise<unknown> => {
    const { query } = request;
    const wanted = query.get('series');
    const series = SERIES.find((each) => each === wanted);
    if (series === undefined) throw invalid(`series=${wanted ?? ''}: use ${SERIES.join(', ')}`);
    const range = { from: timeOf(query, 'from'), to: timeOf(query, 'to') };
    return history.read(await subjectOf(request), series, range);
  };
  return [{ method: 'GET', path: '/api/history', handle }];
}

/** The history contains all topics and groups, so the cluster has to say whether this user may see them. */
async function subjectOf({ query, cluster, admin, signal }: ApiRequest): Promise<string> {
  const [topic, group] = [query.get('topic'), query.get('group')];
  if (topic && group) throw invalid('give a topic or a group');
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

/** The totals include topics that the user may not see, so they require the same permission as DescribeLogDirs. */
async function checkMayDescribe(cluster: Cluster, signal: AbortSignal): Promise<void> {
  const { errorCode, results } = await cluster.call('any', describeLogDirs, { topics: [] }, { signal });
  // Older brokers return no directories instead of an error.
  if (errorCode === ErrorCode.NONE && results.length > 0) return;
  throw new RequestError(403, 'CLUSTER_AUTHORIZATION_FAILED', 'You may not describe the whole cluster.');
}

function timeOf(query: URLSearchParams, name: string): Timestamp | undefined {
  const text = query.get(name);
  if (text === null || text === '') return undefined;
  const time = Number(text);
  if (Number.isSafeInteger(time) && time >= 0) return time;
  throw invalid(`${name}=${text.slice(0, 100)}: give milliseconds since 1970`);
}

function invalid(message: string): SluiceError {
  return new SluiceError('INVALID_ARGUMENT', message);
}
