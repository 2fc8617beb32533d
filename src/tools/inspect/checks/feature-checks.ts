/** Collects the problems that a broker reports about its own features. */

import { brokerError } from '../../../client/base/errors.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { ClusterPartition } from '../../../client/public/admin/cluster-state.ts';
import { visibleText } from '../../../common/base/text/visible-text.ts';
import { type BrokerId, partitionName } from '../../../common/base/units.ts';
import { type ReportedProblem, sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Findings, Peer } from './findings.ts';

const FIRST_VERSION = 4;

interface Problem extends ReportedProblem {
  /** What the problem affects. The broker may name fewer than `count`. */
  readonly subjects: readonly string[];
  readonly peers: readonly Peer[];
}

/**
 * Call this after the checks that evaluate a feature's metrics. Their findings are more detailed, so the same problem
 * is not reported again.
 */
export async function checkFeatures(cluster: Cluster, broker: BrokerId, findings: Findings): Promise<void> {
  report(broker, await problemsOf(cluster, broker), findings);
}

/** The names of the partitions that have lost their leader while a replica was being rebuilt. `checkFeatures` reports any failure. */
export async function findInterruptedRebuilds(
  cluster: Cluster,
  brokers: readonly BrokerId[],
  partitions: readonly ClusterPartition[],
): Promise<Set<string>> {
  const leaderless = partitions.filter(({ leader }) => leader < 0);
  const findOn = async (broker: BrokerId): Promise<readonly string[]> => {
    const hosted = leaderless.filter(({ replicas }) => replicas.includes(broker));
    const problems = hosted.length === 0 ? [] : await problemsOf(cluster, broker).catch(() => []);
    const found = problems.find(({ check, isError }) => check === 'replica-rebuild' && isError);
    if (found === undefined) return [];
    const { subjects, count } = found;
    // If the list is cut short, any of them may be affected.
    return subjects.length === count ? subjects : hosted.map(({ topic, partition }) => partitionName(topic, partition));
  };
  return new Set((await Promise.all(brokers.map(findOn))).flat());
}

async function problemsOf(cluster: Cluster, broker: BrokerId): Promise<readonly Problem[]> {
  const connection = await cluster.connection(broker);
  const { versions } = connection;
  if (!versions.serves(sluiceQuery) || versions.choose(sluiceQuery) < FIRST_VERSION) return [];
  const { errorCode, problems } = await connection.request(sluiceQuery, { wantsProblems: true });
  if (errorCode !== ErrorCode.NONE) throw brokerError(errorCode, `broker ${broker}`);
  return (problems ?? []).map(parseProblem);
}

/** The protocol has only the text of `affects`, such as `controller 1 at a:9093, broker 2 at b:9092 and 3 more`. */
function parseProblem(problem: ReportedProblem): Problem {
  const subjects = problem.affects.replace(/ and \d+ more$/, '').split(', ');
  const peers = (problem.check === 'link' ? subjects : []).flatMap((subject) => {
    const [, role, id] = /^(broker|controller) (\d+) at /.exec(subject) ?? [];
    return id === undefined ? [] : { id: Number(id), isController: role === 'controller' };
  });
  return { ...problem, subjects, peers };
}

/** A broker at its connection limit looks hung to a new client, but still responds to other brokers, such as `relay`. */
export async function checkSilentBrokerLimits(
  cluster: Cluster,
  { silent, relay }: { readonly silent: ReadonlySet<BrokerId>; readonly relay: BrokerId },
  findings: Findings,
): Promise<void> {
  const connection = await cluster.connection(relay);
  if (!connection.versions.serves(sluiceQuery)) return;
  for (const broker of silent) {
    const { errorCode, problems } = await connection.request(sluiceQuery, { wantsProblems: true, problemsOf: broker });
    if (errorCode !== ErrorCode.NONE) throw brokerError(errorCode, `broker ${relay}`);
    report(broker, (problems ?? []).filter(({ check }) => check === 'limit').map(parseProblem), findings);
  }
}

function report(broker: BrokerId, problems: readonly Problem[], findings: Findings): void {
  const known = findings.all.filter(
    (each) => (each.broker ?? broker) === broker && (each.severity === 'warning' || each.severity === 'error'),
  );
  for (const { check, isError, summary, affects, reason, remedy, commands: sent, peers } of problems) {
    if (known.some((each) => each.check === check)) continue;
    const message = visibleText(`broker ${broker}: ${summary} (${affects}): ${reason}`);
    const commands = sent.map(({ words, name }) => ({
      verb: words.slice(0, 2).join(' '),
      names: [name],
      options: words.slice(2),
    }));
    const advice = { remedy: visibleText(remedy), commands, details: { peers } };
    findings[isError ? 'error' : 'warning'](check, message, advice, broker);
  }
}
