/** Formats a plan for the CLI and the console. */
import { partitionName } from '../../common/base/units.ts';
import type { BalancerReport } from '../../common/protocol/apis/sluice-query.ts';
import type { BalancerReassignment } from '../metadata/balancer-reassignments.ts';
import type { BrokerState, Load, Move } from './cluster-model.ts';
import type { Plan } from './plan.ts';

type ReportedMove = BalancerReport['moves'][number];

export function reportedBrokers({ brokers }: Plan): BalancerReport['brokers'] {
  return brokers.map(({ state, now, planned }) => ({
    broker: state.id,
    state: stateName(state),
    now: reportedLoad(now),
    planned: reportedLoad(planned),
  }));
}

/**
 * The running reassignments, followed by the rest of the plan. `started` returns the move that this balancer started
 * for a partition.
 */
export function reportedMoves(
  running: readonly BalancerReassignment[],
  started: (partition: string) => Move | undefined,
  planned: readonly Move[],
): ReportedMove[] {
  const copies = running.map(({ topic, partition, from, to }): ReportedMove => {
    const move = started(partitionName(topic, partition));
    const reason = move?.reason ?? 'started by a previous balancer';
    return { topic, partition, kind: 'copy', from, to, bytes: move?.partition.bytes ?? 0, running: true, reason };
  });
  const rest = planned
    .filter((move) => started(move.partition.name) !== move)
    .map(({ partition: { topic, partition, bytes = 0 }, kind, from, to, reason }): ReportedMove => {
      return { topic, partition, kind, from, to, bytes: kind === 'copy' ? bytes : 0, running: false, reason };
    });
  return [...copies, ...rest];
}

function stateName({ awayMs, disks, isExcluded }: BrokerState): string {
  if (awayMs !== undefined) return 'away';
  if (isExcluded) return 'excluded';
  return disks === undefined ? 'unknown' : 'up';
}

function reportedLoad({ stored, traffic, requests }: Load) {
  const whole = (value: number): number => Math.max(0, Math.round(value));
  return { storedBytes: whole(stored), bytesPerSecond: whole(traffic), requestsPerSecond: whole(requests) };
}
