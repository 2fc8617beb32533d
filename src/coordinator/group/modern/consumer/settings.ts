/** Determines the settings of a consumer group from the broker configs and the configs of the group. */
import { assert } from '../../../../base/assert.ts';
import type { BrokerConfig } from '../../../../config/broker-config.ts';
import { groupConfigValue } from '../../../../config/group-config.ts';
import type { Assignor } from '../../assignors/assignor.ts';
import { rangeAssignor } from '../../assignors/range.ts';
import { uniformAssignor } from '../../assignors/uniform.ts';
import type { ConsumerGroupSettings } from './context.ts';

/** Assignors by their names in `group.consumer.assignors`. */
const ASSIGNORS: Readonly<Record<string, Assignor>> = {
  uniform: uniformAssignor,
  range: rangeAssignor,
  'org.apache.kafka.coordinator.group.assignor.UniformAssignor': uniformAssignor,
  'org.apache.kafka.coordinator.group.assignor.RangeAssignor': rangeAssignor,
};

/** Returns the named assignors without duplicates. */
export function assignorsOf(names: readonly string[]): readonly Assignor[] {
  return [
    ...new Set(
      names.map((name) => {
        const assignor = ASSIGNORS[name];
        assert(assignor !== undefined, 'group.consumer.assignors was validated');
        return assignor;
      }),
    ),
  ];
}

/** Settings of a group with the given configs of its own. */
export function consumerGroupSettings(broker: BrokerConfig, own: ReadonlyMap<string, string>): ConsumerGroupSettings {
  const policy = broker.get('group.consumer.migration.policy').toLowerCase();
  return {
    sessionTimeoutMs: groupConfigValue(broker, own, 'consumer.session.timeout.ms'),
    heartbeatIntervalMs: groupConfigValue(broker, own, 'consumer.heartbeat.interval.ms'),
    assignmentIntervalMs: groupConfigValue(broker, own, 'consumer.assignment.interval.ms'),
    maxMembers: broker.get('group.consumer.max.size'),
    assignors: assignorsOf(broker.get('group.consumer.assignors')),
    patternRefreshMs: broker.get('group.consumer.regex.refresh.interval.ms'),
    allowsUpgrade: policy === 'bidirectional' || policy === 'upgrade',
    allowsDowngrade: policy === 'bidirectional' || policy === 'downgrade',
  };
}
