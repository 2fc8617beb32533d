/** Why the jobs of a partition wait. */
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import type { Problem, ProblemKind } from '../../system/problem.ts';

export const NO_STATE: ProblemKind = {
  check: 'queue-state',
  severity: 'error',
  summary: 'Queues deliver nothing, because their state cannot be read or stored',
  remedy: 'Bring back the leaders and in-sync replicas of __share_group_state. The broker tries again.',
};
export const NO_RECORDS: ProblemKind = {
  check: 'queue-records',
  severity: 'error',
  summary: 'Queues cannot read their records',
  remedy: 'Check the disk with "sluice log verify", and the object store with "sluice tier status".',
};
export const DEAD_LETTERS: ProblemKind = {
  check: 'dead-letters',
  severity: 'error',
  summary: 'Dead letters wait',
  remedy: 'Remove this cause. No dead letter is lost, but the queue stops when too many wait.',
  hasRemedyInMessage: true,
};
export const NO_PERMITS: ProblemKind = {
  check: 'queue-rate',
  severity: 'error',
  summary: 'Queues with a rate limit deliver nothing, because the leader of their partition 0 does not respond',
  remedy: 'Bring back that leader, or remove the rate limit.',
};
export const AT_LIMIT: ProblemKind = {
  check: 'queue-limit',
  severity: 'warning',
  summary: 'Workers are idle although jobs wait',
  remedy: 'Raise share.partition.max.record.locks of the group, or lower the concurrency of its workers.',
};

export function problemOf(
  kind: ProblemKind,
  group: string,
  { topic, partition }: TopicPartition,
  message: string,
): Problem {
  const subject = `${partitionName(topic, partition)} of ${group}`;
  return { kind, subject, failure: { message }, fields: { group, topic, partition } };
}
