/** Runs the checks of a cluster that `sluice doctor` prints and the web console shows. */

import { describeQuorum } from '../../../client/admin/quorum.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { isOutage } from '../../../client/cluster/silent-brokers.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import {
  availableBrokers,
  type ClusterPartition,
  type ClusterState,
  readClusterState,
} from '../../../client/public/admin/cluster-state.ts';
import { messageOf, recoverWith, SluiceError } from '../../../common/base/errors.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC, userTopicsFirst } from '../../../common/config-names/system-topics.ts';
import { readMinIsr } from '../cluster/min-isr.ts';
import { readAddingReplicas } from '../cluster/replica-status.ts';
import type { GroupProgress } from '../lag/falling-behind.ts';
import {
  checkAclNames,
  checkClusterPermissions,
  checkOpenListeners,
  checkUsedResources,
  type UsedResources,
} from './access-checks.ts';
import { linkCauses } from './causes.ts';
import { checkCertificates } from './certificate-checks.ts';
import { checkOffsetTimestamps } from './clock-checks.ts';
import {
  checkBrokerOptions,
  checkBrokers,
  checkDisks,
  checkPartitions,
  checkReassignments,
  checkVersions,
} from './cluster-checks.ts';
import { checkAdvertisedListeners, checkBootstrapServers, Prober } from './connection-checks.ts';
import { checkPendingDeadLetters } from './dead-letter-checks.ts';
import { checkFeatures, checkSilentBrokerLimits, findInterruptedRebuilds } from './feature-checks.ts';
import type { Finding, Findings } from './findings.ts';
import { checkGroups, checkLagTrends } from './group-checks.ts';
import { checkMirrors } from './mirror-checks.ts';
import { checkDeadLetterRetention, checkQueues } from './queue-checks.ts';
import { checkController, checkObservers } from './quorum-checks.ts';
import { checkSchemasTopic } from './registry-checks.ts';
import { readReplicaPlacement } from './replication-checks.ts';
import { checkRestores } from './restore-checks.ts';
import { checkFutureTimestamps } from './retention-checks.ts';
import { checkTier } from './tier-checks.ts';
import { checkHangingTransactions } from './transaction-checks.ts';

/** Returns the brokers that clients can reach, or undefined if no address responds. */
export async function checkConnections(
  cluster: Cluster,
  findings: Findings,
): Promise<ReadonlySet<BrokerId> | undefined> {
  const { bootstrap, connection } = cluster.options;
  // Each probe also authenticates, so allow it twice as long.
  const limitMs = 2 * cluster.patienceMs;
  const prober = new Prober({ ...connection, requestTimeoutMs: Math.min(connection.requestTimeoutMs, limitMs) });
  const metadata = await checkBootstrapServers(bootstrap, prober, findings);
  const brokers = metadata && (await checkAdvertisedListeners(metadata, bootstrap, prober, findings));
  const endpoints = [...bootstrap, ...(metadata?.brokers ?? [])].filter((endpoint) => !prober.hangs(endpoint));
  await checkCertificates(endpoints, connection, cluster.dependencies.clock.wallMs(), findings);
  if (brokers === undefined) {
    if (!findings.all.some(({ check }) => check === 'authentication')) await explainRejection(cluster, findings);
    return undefined;
  }
  checkVersions(brokers, findings);
  return new Set(brokers.keys());
}

/**
 * A broker that is not serving clients still describes the quorum, which proves that the address and credentials are
 * correct.
 */
async function explainRejection(cluster: Cluster, findings: Findings): Promise<void> {
  const report = await describeQuorum(cluster, ['any']);
  if (report.kind === 'unsupported' || (report.kind === 'leaderless' && !report.isReported)) return;
  const remedy =
    'The broker may be recovering its logs, disconnected from the cluster, or out of disk space. Check its log and /health/ready.';
  findings.error(
    'bootstrap',
    'a broker is running at one of these addresses, but is not currently serving clients',
    remedy,
  );
  if (report.kind === 'leaderless') checkController(-1, report, findings);
}

/** `name` is the value of `check` in the findings. */
export type Check = readonly [name: string, run: () => Promise<void>];

export interface CheckedCluster {
  readonly admin: Admin;
  readonly state: ClusterState;
  /** The brokers that respond. */
  readonly brokers: readonly BrokerId[];
  readonly topics: readonly string[];
}

export interface ClusterCheckOptions {
  /** The brokers that clients can reach, as `checkConnections` returns them. */
  readonly reachable: ReadonlySet<BrokerId>;
  readonly used?: UsedResources;
  /** How long a group may stay at the same offset before it is reported as stuck. */
  readonly stuckAfterMs?: number;
  /** For a caller that checks only once: how long it may wait to see whether lag grows, instead of comparing with earlier checks. */
  readonly lagSamplingMs?: number;
  /** Checks to run last. */
  readonly moreChecks?: (cluster: CheckedCluster) => readonly Check[];
}

/** Runs the remaining checks, after `checkConnections` has reached the cluster. */
export async function checkCluster(
  cluster: Cluster,
  findings: Findings,
  {
    reachable,
    used = { topic: [], group: [] },
    stuckAfterMs,
    lagSamplingMs,
    moreChecks = () => [],
  }: ClusterCheckOptions,
): Promise<void> {
  const admin = new Admin(cluster);
  let state: ClusterState;
  try {
    state = await readClusterState(admin, { sizes: false });
  } catch (error) {
    const remedy = 'Fix the problems above first.';
    findings.error('cluster', `cannot read the cluster metadata: ${messageOf(error)}`, remedy);
    return;
  }
  state = { ...state, partitions: userTopicsFirst(state.partitions, ({ topic }) => topic) };
  // The connection checks have already reported unreachable brokers, and requests to them would only time out.
  const brokers = availableBrokers(state).filter((id) => reachable.has(id));
  const quorum = await describeQuorum(cluster, brokers);
  const hasController = checkController(state.controllerId, quorum, findings);
  const nodes = { registered: state.brokers.map(({ id }) => id), reachable: brokers };
  // If no advertised address is reachable from this client, that is no evidence that the brokers are down.
  const silent = new Set(brokers.length === 0 ? [] : availableBrokers(state).filter((id) => !reachable.has(id)));
  const outage = { silent, isFrozen: !hasController };
  checkBrokers(state, findings, outage);
  const topics = [...new Set(state.partitions.map(({ topic }) => topic))];
  const withAdding = await readAddingReplicas(cluster, hasController ? state.partitions : []);
  state = { ...state, partitions: state.partitions.map((each) => withAdding(each.topic, each)) };
  let blocked: readonly ClusterPartition[] = [];
  const checkReplicas = async (): Promise<void> => {
    // Leaders can be checked without configs.
    const minIsr = await readMinIsr(admin, topics).catch(recoverWith(new Map<string, number>(), 'UNSUPPORTED_VERSION'));
    const interruptedRebuilds = await findInterruptedRebuilds(cluster, brokers, state.partitions);
    // The check of this broker's settings reports a failure to read them.
    const placement =
      brokers.length === 0 ? undefined : await readReplicaPlacement(admin, brokers[0]!).catch(() => undefined);
    blocked = checkPartitions(state, minIsr, findings, { ...outage, interruptedRebuilds }, placement);
  };
  const mayCommit = (): boolean => !blocked.some(({ topic }) => topic === OFFSETS_TOPIC);
  let progress: GroupProgress | undefined;
  const checkProgress = async (): Promise<void> => {
    // While commits are failing, offsets do not advance even if the consumers are healthy.
    if (mayCommit()) progress = await checkGroups(cluster, { brokers, stuckAfterMs }, findings);
  };
  const checks: Check[] = [
    ['quorum', async () => (quorum.kind === 'led' ? checkObservers(admin, quorum, nodes, findings) : undefined)],
    ['rights', () => checkClusterPermissions(cluster, findings)],
    ['rights', () => checkUsedResources(cluster, used, findings)],
    ['partitions', checkReplicas],
    ...brokers.flatMap((id): Check[] => [
      ['disk', async () => checkDisks(await admin.describeLogDirectories({ brokers: [id] }), findings)],
      ['settings', () => checkBrokerOptions(admin, id, findings)],
      ['open-listener', () => checkOpenListeners(admin, id, findings)],
    ]),
    ['clock', () => checkOffsetTimestamps(admin, brokers, cluster.dependencies.clock, findings)],
  ];
  if (brokers.length > 0) {
    checks.push(['acl-name', () => checkAclNames(cluster, findings)]);
    checks.push(['restore', () => checkRestores(admin, topics, findings)]);
    checks.push(['future-timestamp', () => checkFutureTimestamps(cluster, { admin, topics }, findings)]);
    checks.push(['stuck-group', checkProgress]);
    if (topics.includes(TRANSACTION_STATE_TOPIC) && silent.size === 0)
      checks.push(['hanging-transaction', () => checkHangingTransactions(cluster, topics, findings)]);
    checks.push(['dead-letters', () => checkQueues(cluster, brokers, findings)]);
    checks.push(['pending-dead-letters', () => checkPendingDeadLetters(cluster, brokers, findings)]);
    checks.push(['dead-letter-retention', () => checkDeadLetterRetention(admin, topics, findings)]);
    checks.push(['schemas', () => checkSchemasTopic(admin, { state, brokers }, findings)]);
    checks.push(['tier-uploads', () => checkTier(cluster, brokers, findings)]);
    // The mirror coordinator queries every leader, so this check needs all brokers to respond.
    if (silent.size === 0) checks.push(['mirrors', () => checkMirrors(cluster, findings)]);
    else checks.push(['limit', () => checkSilentBrokerLimits(cluster, { silent, relay: brokers[0]! }, findings)]);
    for (const id of brokers) checks.push(['features', () => checkFeatures(cluster, id, findings)]);
  }
  // Only the controller lists reassignments, and a throttle can only be removed while all brokers respond.
  if (hasController && silent.size === 0 && reachable.has(state.controllerId)) {
    checks.push(['throttle', () => checkReassignments(admin, brokers, findings)]);
  }
  checks.push(...moreChecks({ admin, state, brokers, topics }));
  const unanswered = await runChecks(checks, findings);
  if (progress !== undefined) await checkLagTrends(cluster, progress, { lagSamplingMs, stuckAfterMs }, findings);
  const voters = 'voters' in quorum ? quorum.voters.map(({ id }) => id) : [];
  linkCauses(findings, { state, bootstrap: cluster.options.bootstrap, silent, voters, blocked, unanswered });
}

/** Returns the findings of the checks that failed because a broker did not respond. */
async function runChecks(checks: readonly Check[], findings: Findings): Promise<Finding[]> {
  const unanswered: Finding[] = [];
  const notOffered = new Set<string>();
  for (const [name, run] of checks) {
    await run().catch((error: unknown) => {
      // The permission check has already reported this.
      if (error instanceof SluiceError && error.code === 'CLUSTER_AUTHORIZATION_FAILED') return;
      if (error instanceof SluiceError && error.code === 'UNSUPPORTED_VERSION') {
        notOffered.add(name);
        return;
      }
      const remedy = 'Run the command again. If it fails again, check the broker logs.';
      findings.warning(name, `the check "${name}" failed: ${messageOf(error)}`, remedy);
      if (isOutage(error)) unanswered.push(findings.all.at(-1)!);
    });
  }
  if (notOffered.size > 0) {
    const message = `these checks were skipped because they need APIs that are not offered by this cluster: ${[...notOffered].join(', ')}`;
    findings.note('not-offered', message, null);
  }
  return unanswered;
}
