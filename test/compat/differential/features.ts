/** UpdateFeatures, and the consumer group protocol of KIP-848 at each level of `group.version`. */
import { apiVersions } from '../../../src/common/protocol/apis/api-versions.ts';
import { consumerGroupHeartbeat } from '../../../src/common/protocol/apis/consumer-group-heartbeat.ts';
import { updateFeatures } from '../../../src/common/protocol/apis/update-features.ts';
import { METADATA_VERSION_LEVEL } from '../../../src/server/metadata/records.ts';
import type { BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

const CLIENT = { clientSoftwareName: 'a-client', clientSoftwareVersion: '1.0' };
const UPGRADE = 1;
const SAFE_DOWNGRADE = 2;
const UNSAFE_DOWNGRADE = 3;

interface Update {
  readonly level: number;
  readonly feature?: string;
  readonly upgradeType?: number;
  readonly allowDowngrade?: boolean;
}

function updateRequest(updates: readonly Update[], more: Body = {}): Body {
  const featureUpdates = updates.map(({ level, feature = 'group.version', ...options }) => ({
    feature,
    maxVersionLevel: level,
    allowDowngrade: options.allowDowngrade ?? false,
    upgradeType: options.upgradeType ?? UPGRADE,
  }));
  return { timeoutMs: 10_000, featureUpdates, ...more };
}

/** Waits until `group.version` has this level, and compares how a member can join. */
async function compareGroupsAtLevel(pair: BrokerPair, level: number): Promise<void> {
  const finalized = (body: Body): number => {
    const features = body['finalizedFeatures'] as { name: string; maxVersionLevel: number }[];
    return features.find(({ name }) => name === 'group.version')?.maxVersionLevel ?? 0;
  };
  await pair.waitUntil(apiVersions, 4, CLIENT, (body) => finalized(body) === level);
  const supported = (body: Body): unknown =>
    (body['supportedFeatures'] as { name: string }[]).filter(({ name }) => name === 'group.version');
  for (const version of [3, 4]) {
    await pair.compare(`supported features at level ${level}`, apiVersions, version, CLIENT, { select: supported });
  }
  const join = {
    groupId: 'features',
    memberId: 'AAAAAAAAAAAAAAAAAAAAAA',
    memberEpoch: 0,
    rebalanceTimeoutMs: 10_000,
    subscribedTopicNames: ['features'],
    topicPartitions: [],
  };
  const select = ({ errorCode }: Body): Body => ({ errorCode });
  await pair.compare(`a member at level ${level}`, consumerGroupHeartbeat, 0, join, { select });
}

async function changeLevels(pair: BrokerPair): Promise<void> {
  const compare = (description: string, ...updates: Update[]) =>
    pair.compareAllVersions(description, updateFeatures, updateRequest(updates));
  await compareGroupsAtLevel(pair, 1);
  await compare('the same level', { level: 1 });
  await compare('a downgrade marked as an upgrade', { level: 0 });
  await compare('a downgrade with allowDowngrade', { level: 0, allowDowngrade: true });
  const validateOnly = updateRequest([{ level: 0, upgradeType: SAFE_DOWNGRADE }], { validateOnly: true });
  await pair.compareAllVersions('a downgrade with validateOnly', updateFeatures, validateOnly, { from: 1 });
  await compareGroupsAtLevel(pair, 1);
  for (const upgradeType of [SAFE_DOWNGRADE, UNSAFE_DOWNGRADE]) {
    const downgrade = updateRequest([{ level: 0, upgradeType }]);
    await pair.compare(`downgrade ${upgradeType}`, updateFeatures, 1, downgrade);
    await compareGroupsAtLevel(pair, 0);
    await pair.compare(`downgrade ${upgradeType} to the same level`, updateFeatures, 2, downgrade);
    await pair.compare(
      `downgrade ${upgradeType} to a higher level`,
      updateFeatures,
      2,
      updateRequest([{ level: 1, upgradeType }]),
    );
    await pair.compare('upgrade', updateFeatures, 2, updateRequest([{ level: 1 }]));
    await compareGroupsAtLevel(pair, 1);
  }
}

async function invalidUpdates(pair: BrokerPair): Promise<void> {
  const compare = (description: string, ...updates: Update[]) =>
    pair.compareAllVersions(description, updateFeatures, updateRequest(updates));
  await compare('no updates');
  await compare('too high', { level: 2 });
  await compare('below 0', { level: -1 });
  await compare('an unknown feature', { feature: 'no.such.version', level: 1 });
  await compare('an unknown feature at 0', { feature: 'no.such.version', level: 0 });
  await compare('no feature', { feature: '', level: 1 });
  await compare('the current metadata version', { feature: 'metadata.version', level: METADATA_VERSION_LEVEL });
  await compare('a metadata version that is too high', { feature: 'metadata.version', level: 99 });
  await compare('metadata version 0', { feature: 'metadata.version', level: 0 });
  await compare('one known, one unknown feature', { level: 1 }, { feature: 'no.such.version', level: 1 });
  for (const upgradeType of [0, 4, -1, 127]) {
    const body = updateRequest([{ level: 1, upgradeType }]);
    await pair.compareAllVersions(`upgrade type ${upgradeType}`, updateFeatures, body, { from: 1 });
  }
  for (const upgradeType of [SAFE_DOWNGRADE, UNSAFE_DOWNGRADE]) {
    const body = updateRequest([{ feature: 'metadata.version', level: 25, upgradeType }]);
    await pair.compareAllVersions(`downgrade ${upgradeType} of the metadata version`, updateFeatures, body, {
      from: 1,
    });
  }
}

export const featureScenarios: Scenarios = {
  'UpdateFeatures changes group.version, on which new consumer groups depend': changeLevels,
  'UpdateFeatures with invalid updates': invalidUpdates,
};
