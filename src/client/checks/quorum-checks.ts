/** Checks whether the cluster has an active controller, and whether each voter follows it. */
import { formatEndpoint } from '../../base/endpoint.ts';
import { formatCounted } from '../../base/quantities.ts';
import type { BrokerId } from '../../base/units.ts';
import { type LedQuorum, type QuorumReplica, type QuorumReport, quorumProblem, spareVoters } from '../admin/quorum.ts';
import type { Findings } from './findings.ts';

const MAJORITY_REMEDY =
  'Start the missing controllers, or repair the network between them. Until then, leaders and topics cannot change. If the disks of a majority are lost: docs/operations.md, "A lost majority".';

/** `controllerId` is the one that brokers give to clients. Returns whether the cluster has an active controller. */
export function checkController(controllerId: BrokerId, report: QuorumReport, findings: Findings): boolean {
  const problem = quorumProblem(report);
  if (problem !== undefined) findings.error('controller', problem, MAJORITY_REMEDY);
  else if (report.kind === 'led') {
    findings.ok('controller', `node ${report.leaderId} is the controller, in epoch ${report.epoch}`);
  } else if (controllerId < 0) {
    const remedy = 'Until there is one, leaders and topics cannot change. sluice cluster describe shows the quorum.';
    findings.error('controller', 'the cluster has no controller', remedy);
  } else if (report.kind === 'unsupported') findings.ok('controller', `broker ${controllerId} is the controller`);
  if (report.kind === 'forbidden') {
    const remedy = 'To check them, allow the operation Describe on the cluster.';
    findings.note('quorum', 'this user may not see the state of the controllers', remedy);
  }
  if (report.kind === 'led') checkVoters(report, findings);
  if (report.kind === 'leaderless') for (const voter of report.voters) noteLeaderless(voter, findings);
  return problem === undefined && (report.kind === 'led' || controllerId >= 0);
}

function checkVoters(quorum: LedQuorum, findings: Findings): void {
  const risk = spareVoters(quorum) === 0 ? ' If one more controller fails, the majority is lost.' : '';
  for (const voter of quorum.voters) {
    const { id, state, lag, lastFetchMs } = voter;
    const lagText = lag === null ? '' : `, lag ${formatCounted(lag, 'record')}`;
    if (state === 'silent') {
      const since = lastFetchMs === null ? 'since the last election' : `for ${Math.round(lastFetchMs / 1000)} s`;
      const message = `${nameOf(voter)} has not fetched the metadata ${since}${lagText}`;
      findings.warning('quorum', message, `Start it, or check the network between the controllers.${risk}`, id);
    } else if (state === 'behind') {
      const remedy = 'If the lag does not fall, see its log, and check that its metadata disk is not full or slow.';
      findings.warning('quorum', `${nameOf(voter)} is behind${lagText}`, remedy, id);
    } else if (state === 'follower') findings.ok('quorum', `${nameOf(voter)} follows${lagText}`, id);
  }
}

function noteLeaderless(voter: QuorumReplica, findings: Findings): void {
  const { id, state, logEndOffset } = voter;
  const text = state === 'waiting' ? `runs, and its metadata ends at offset ${logEndOffset}` : 'has an unknown state';
  findings.note('quorum', `${nameOf(voter)} ${text}`, null, id);
}

function nameOf({ id, host, port }: QuorumReplica): string {
  return host === null || port === null ? `controller ${id}` : `controller ${id} at ${formatEndpoint({ host, port })}`;
}
