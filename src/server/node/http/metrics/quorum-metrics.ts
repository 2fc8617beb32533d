/** The metrics of the metadata quorum. */

import type { BrokerServices } from '../../../broker/services.ts';
import { type Family, family, type Metric, single } from '../../../http/metrics/exposition.ts';
import { latestEpoch } from '../../../metadata/quorums/raft/log-summary.ts';
import { latestVoters } from '../../../metadata/quorums/raft/quorum-history.ts';
import type { RaftState } from '../../../metadata/quorums/raft/raft-state.ts';
import { controllerProblemOf, ledQuorum } from '../health.ts';
import { METRICS } from './catalogue.ts';

export function quorumFamilies(services: Pick<BrokerServices, 'quorum' | 'brokerId'>): Family[] {
  const { quorum, brokerId } = services;
  const state = quorum.peers?.()?.state;
  // With ZooKeeper, there are no samples of these.
  const states = state === undefined ? [] : [state];
  const ofState = (metric: Metric, read: (each: RaftState) => number): Family =>
    family(metric, states, (each) => [[], read(each)]);
  const led = ledQuorum(services);
  const voters = led?.voters ?? [];
  return [
    single(METRICS.quorumAvailable, controllerProblemOf(services) === undefined ? 1 : 0),
    family(METRICS.raftState, states, (each) => [[stateName(each, brokerId)], 1]),
    // A follower remembers a leader that is gone until another one is elected.
    ofState(METRICS.raftLeader, ({ leader }) => (quorum.controllerProblem === undefined ? (leader?.id ?? -1) : -1)),
    ofState(METRICS.raftVote, ({ vote }) => vote?.id ?? -1),
    ofState(METRICS.raftEpoch, ({ epoch }) => epoch),
    ofState(METRICS.raftHighWatermark, ({ highWatermark }) => highWatermark),
    ofState(METRICS.raftEndOffset, ({ log }) => log.endOffset),
    ofState(METRICS.raftEndEpoch, ({ log }) => latestEpoch(log)),
    ofState(METRICS.raftVoters, ({ history }) => latestVoters(history).length),
    family(METRICS.raftObservers, led === undefined ? [] : [led], ({ observers }) => [[], observers.length]),
    family(METRICS.voterUp, voters, ({ id, state: each }) => [[id], each === 'silent' ? 0 : 1]),
    family(
      METRICS.voterLag,
      voters.filter(({ lag }) => lag !== null),
      ({ id, lag }) => [[id], lag!],
    ),
  ];
}

/** Kafka's names of the states. */
function stateName({ role, vote, history }: RaftState, nodeId: number): string {
  if (role.kind === 'follower' && !latestVoters(history).some(({ id }) => id === nodeId)) return 'observer';
  if (role.kind === 'resigned') return 'unattached';
  const namesVote = role.kind === 'unattached' || role.kind === 'prospective';
  return namesVote && vote !== undefined ? `${role.kind}-voted` : role.kind;
}
