/** `sluice groups delete-offsets` */

import { shareGroupOffsets } from '../../../../client/admin/groups.ts';
import type { Outcome } from '../../../../client/admin/outcome.ts';
import { findGroup } from '../../../../client/admin/reset-offsets.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { partitionName, type TopicPartition } from '../../../../common/base/units.ts';
import { planOffsetDeletion } from '../../../inspect/plans/groups.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { confirm, type SafetyOptions } from '../../input/approve.ts';
import { isSelected, parseTopicSelection } from '../../input/topic-selection.ts';
import { reportFailures } from '../../output/outcomes.ts';
import { planMessage, printMessage, printRows } from '../../output/output.ts';

interface DeleteOffsetsOptions extends ClientOptions, SafetyOptions {
  readonly topic: readonly string[];
  readonly execute: boolean;
}

const COLUMNS = ['group', 'topic', 'partition', 'currentOffset'];

export async function deleteOffsets(group: string, options: DeleteOffsetsOptions): Promise<void> {
  if (options.topic.length === 0) throw new SluiceError('INVALID_ARGUMENT', 'no topic given: specify one with --topic');
  const selections = options.topic.map(parseTopicSelection);
  await using cluster = await openCluster(options, 'sluice-groups');
  const admin = new Admin(cluster);
  const { type, protocolType, members } = (await findGroup(cluster, group)) ?? {};
  const isShare = type === 'share';
  if (isShare && selections.some(({ partitions }) => partitions !== undefined)) {
    throw new SluiceError(
      'INVALID_ARGUMENT',
      `${group} is a share group, whose offsets can be deleted only for whole topics`,
      {
        remedy: 'Omit the partition list after the topic name.',
      },
    );
  }
  const all = isShare ? await shareGroupOffsets(cluster, group) : await admin.groupOffsets(group);
  const offsets = all.filter((each) => isSelected(selections, each));
  if (offsets.length === 0) {
    throw new SluiceError('NO_OFFSETS', `group ${group} has no committed offsets for ${options.topic.join(', ')}`, {
      remedy: `Run sluice groups describe ${group} to see its committed offsets.`,
    });
  }
  const remove = () => (isShare ? deleteTopicsOf(admin, group, offsets) : admin.deleteGroupOffsets(group, offsets));
  const plan = await planOffsetDeletion(cluster, { id: group, type, protocolType, members }, offsets);
  const makePlan = async (_: boolean, isRecheck = false) =>
    isRecheck ? planOffsetDeletion(cluster, { id: group, type, protocolType, members }, offsets) : plan;
  await confirm(options, makePlan, 'terminal', 'warn');
  const outcomes = options.execute ? await remove() : [];
  const failed = new Set(outcomes.filter(({ ok }) => !ok).map((each) => partitionName(each.topic, each.partition)));
  const rows = plan.targets.filter(({ topic, partition }) => !failed.has(partitionName(topic, partition)));
  if (rows.length > 0 || options.json) printRows(rows, { json: options.json, columns: COLUMNS });
  if (!options.execute) printMessage(planMessage(options));
  reportFailures(outcomes);
}

/** Each partition gets the outcome of its topic. */
async function deleteTopicsOf(
  admin: Admin,
  group: string,
  partitions: readonly TopicPartition[],
): Promise<Outcome<TopicPartition>[]> {
  const outcomes = await admin.deleteShareGroupOffsets(group, [...new Set(partitions.map(({ topic }) => topic))]);
  return outcomes.flatMap((outcome) =>
    partitions.filter(({ topic }) => topic === outcome.name).map((each) => ({ ...each, ...outcome })),
  );
}
