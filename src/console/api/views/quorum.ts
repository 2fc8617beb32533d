/** The controllers, for the overview. */
import { availableBrokers } from '../../../client/admin/cluster-state.ts';
import { describeQuorum, quorumProblem } from '../../../client/admin/quorum.ts';
import type { Quorum } from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';

export const quorumRoutes: readonly Route[] = [{ method: 'GET', path: '/api/quorum', handle: readQuorum }];

async function readQuorum({ cluster, admin }: ApiRequest): Promise<Quorum> {
  const report = await describeQuorum(cluster, availableBrokers(await admin.describeCluster()));
  return { problem: quorumProblem(report) ?? null, voters: 'voters' in report ? report.voters : [] };
}
