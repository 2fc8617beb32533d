/** Problems of the cluster and their remedies: the findings of the checks that `sluice doctor` runs. */

import { describeQuorum } from '../../../../client/admin/quorum.ts';
import { formatEndpoint } from '../../../../client/base/bootstrap.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { availableBrokers } from '../../../../client/public/admin/cluster-state.ts';
import { recoverWith } from '../../../../common/base/errors.ts';
import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import { checkCluster, checkConnections } from '../../../inspect/checks/check-cluster.ts';
import { targetOptions } from '../../../inspect/checks/command-text.ts';
import { Findings } from '../../../inspect/checks/findings.ts';
import type { Problem } from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';
import { healthKeyOf } from '../snapshot/cluster-snapshot.ts';

export const problemRoutes: readonly Route[] = [{ method: 'GET', path: '/api/problems', handle: readProblems }];

interface CachedProblems {
  readonly atMs: number;
  readonly healthKey: string;
  readonly problems: Promise<readonly Problem[]>;
}

/**
 * Results are cached because the checks connect to every broker and read every topic's configs. A change in cluster
 * health invalidates the cache early.
 */
const MAX_AGE_MS = 20_000;
/** A quorum that has a leader responds well within this time. */
const MAX_QUORUM_WAIT_MS = 1000;
const checked = new WeakMap<Cluster, CachedProblems>();

async function readProblems(request: ApiRequest): Promise<readonly Problem[]> {
  const { cluster, clock } = request;
  // Ignore errors here, because the checks will report why the cluster is not responding.
  const reading = readHealthKey(request).catch(recoverWith(''));
  const healthKey = await withTimeout(clock, cluster.patienceMs, reading, () => '');
  const atMs = clock.monotonicMs();
  const known = checked.get(cluster);
  if (known?.healthKey === healthKey && atMs - known.atMs < MAX_AGE_MS) {
    request.noteReadAt?.(known.atMs);
    return known.problems;
  }
  const problems = findProblems(cluster);
  checked.set(cluster, { atMs, healthKey, problems });
  problems.catch(() => checked.delete(cluster));
  return problems;
}

/** Adds the quorum state, which the overview shows but snapshots do not include. */
async function readHealthKey({ cluster, snapshots }: ApiRequest): Promise<string> {
  const snapshot = await snapshots.read();
  const brokers = availableBrokers(snapshot.cluster).filter((id) => !snapshot.silent.has(id));
  const reading = describeQuorum(cluster, brokers);
  const quorum = await withTimeout(cluster.dependencies.clock, MAX_QUORUM_WAIT_MS, reading, () => undefined);
  const voters = quorum?.kind === 'led' ? quorum.voters.map(({ state }) => state) : quorum?.kind;
  return `${healthKeyOf(snapshot)} ${voters}`;
}

async function findProblems(cluster: Cluster): Promise<readonly Problem[]> {
  const findings = createFindings(cluster);
  const reachable = await checkConnections(cluster, findings);
  if (reachable !== undefined) await checkCluster(cluster, findings, { reachable });
  return problemsOf(findings);
}

/** The suggested commands use the same connection options as the commands in the console's dialogs. */
export function createFindings({ clusterId, options: { bootstrap, connection } }: Cluster): Findings {
  const isSecured = Boolean(connection.tls) || connection.sasl !== undefined;
  return new Findings(
    targetOptions({ id: clusterId ?? null, bootstrap: bootstrap.map(formatEndpoint).join(), isSecured }),
  );
}

export function problemsOf(findings: Findings): Problem[] {
  return findings.causesFirst
    .flatMap(({ severity, details: _, ...finding }) => (severity === 'ok' ? [] : [{ severity, ...finding }]))
    .sort((left, right) => rankOf(left) - rankOf(right));
}

/** Broker findings sort first: a fenced broker is only a warning, but it causes the errors that follow. */
function rankOf({ check, severity }: Problem): number {
  return check === 'broker' ? 0 : ['error', 'warning', 'note'].indexOf(severity);
}
