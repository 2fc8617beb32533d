/** Problems of the cluster and their remedies: the findings of the checks that `sluice doctor` runs. */
import { formatEndpoint } from '../../../../client/bootstrap.ts';
import type { Cluster } from '../../../../client/cluster.ts';
import { checkCluster, checkConnections } from '../../../../server/inspect/checks/check-cluster.ts';
import { Findings } from '../../../../server/inspect/checks/findings.ts';
import type { Problem } from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';

export const problemRoutes: readonly Route[] = [{ method: 'GET', path: '/api/problems', handle: readProblems }];

interface CachedProblems {
  readonly atMs: number;
  readonly problems: Promise<readonly Problem[]>;
}

/** The checks connect to every broker and read the configs of every topic. */
const MAX_AGE_MS = 20_000;
const checked = new WeakMap<Cluster, CachedProblems>();

function readProblems({ cluster, clock }: ApiRequest): Promise<readonly Problem[]> {
  const atMs = clock.monotonicMs();
  const known = checked.get(cluster);
  if (known !== undefined && atMs - known.atMs < MAX_AGE_MS) return known.problems;
  const problems = findProblems(cluster);
  checked.set(cluster, { atMs, problems });
  problems.catch(() => checked.delete(cluster));
  return problems;
}

async function findProblems(cluster: Cluster): Promise<readonly Problem[]> {
  const findings = new Findings(['--brokers', cluster.options.bootstrap.map(formatEndpoint).join(',')]);
  const reachable = await checkConnections(cluster, findings);
  if (reachable !== undefined) await checkCluster(cluster, findings, { reachable });
  return findings.causesFirst
    .flatMap(({ severity, ...finding }) => (severity === 'ok' ? [] : [{ severity, ...finding }]))
    .sort((left, right) => rankOf(left) - rankOf(right));
}

/** A fenced broker is only a warning, but the cause of the errors after it. */
function rankOf({ check, severity }: Problem): number {
  return check === 'broker' ? 0 : ['error', 'warning', 'note'].indexOf(severity);
}
