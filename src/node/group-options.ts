/** The options of the group coordinator, from the broker configuration. */
import type { BrokerConfig } from '../config/broker-config.ts';
import type { GroupCoordinatorOptions } from '../coordinator/group/group-coordinator.ts';
import type { ConsumerGroupSettings } from '../coordinator/group/modern/consumer/context.ts';
import { consumerGroupSettings } from '../coordinator/group/modern/consumer/settings.ts';
import type { GroupSettings } from '../coordinator/group/settings.ts';

const MINUTE_MS = 60_000;

export function groupCoordinatorOptions(config: () => BrokerConfig): Omit<GroupCoordinatorOptions, 'brokerId'> {
  let groupSettings: { readonly config: BrokerConfig; readonly settings: GroupSettings } | undefined;
  /** For groups without their own configs, which are most. */
  let defaultConsumerSettings: { readonly config: BrokerConfig; readonly settings: ConsumerGroupSettings } | undefined;
  return {
    settings: () => {
      const current = config();
      // Every request needs these settings, while the configuration rarely changes.
      if (groupSettings?.config !== current) groupSettings = { config: current, settings: settingsOf(current) };
      return groupSettings.settings;
    },
    consumerSettings: (overrides) => {
      const current = config();
      if (overrides.size > 0) return consumerGroupSettings(current, overrides);
      if (defaultConsumerSettings?.config !== current) {
        defaultConsumerSettings = { config: current, settings: consumerGroupSettings(current, overrides) };
      }
      return defaultConsumerSettings.settings;
    },
    partitions: () => config().get('offsets.topic.num.partitions'),
    codec: () => config().get('offsets.topic.compression.codec'),
    loadChunkBytes: () => config().get('offsets.load.buffer.size'),
    commitTimeoutMs: () => config().get('offsets.commit.timeout.ms'),
  };
}

function settingsOf(config: BrokerConfig): GroupSettings {
  return {
    minSessionTimeoutMs: config.get('group.min.session.timeout.ms'),
    maxSessionTimeoutMs: config.get('group.max.session.timeout.ms'),
    initialRebalanceDelayMs: config.get('group.initial.rebalance.delay.ms'),
    maxMembers: config.get('group.max.size'),
    offsetMetadataMaxLength: config.get('offset.metadata.max.bytes'),
    offsetsRetentionMs: config.get('offsets.retention.minutes') * MINUTE_MS,
    offsetsRetentionCheckMs: config.get('offsets.retention.check.interval.ms'),
  };
}
