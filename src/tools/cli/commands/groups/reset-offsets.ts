/** `sluice groups reset-offsets`: prints the new offsets of a group and, with --execute, commits them. */

import { incompleteResult, readablePartitions } from '../../../../client/admin/availability.ts';
import { fromCoordinator } from '../../../../client/admin/coordinators.ts';
import { compareTopicPartitions, listAvailableGroups } from '../../../../client/admin/groups.ts';
import {
  type OffsetTarget,
  type PlannedOffset,
  planOffsetReset,
  type ResettableOffsets,
  resettableOffsets,
} from '../../../../client/admin/reset-offsets.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { wrapInt64 } from '../../../../common/base/bytes/int64.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { partitionName, type TopicPartition } from '../../../../common/base/units.ts';
import { outsideLogWarnings, planReset } from '../../../inspect/plans/groups.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { confirm, type SafetyOptions } from '../../input/approve.ts';
import { noteUnknownName } from '../../input/name-selection.ts';
import { isSelected, parseTopicSelection, selectedPartitions } from '../../input/topic-selection.ts';
import { reportFailures } from '../../output/outcomes.ts';
import { planMessage, printLine, printMessage, printRows, printWarning, reportError } from '../../output/output.ts';
import { parseResetTarget, type ResetTargetOptions } from './reset-target.ts';

export interface ResetOffsetsOptions extends ClientOptions, ResetTargetOptions, SafetyOptions {
  readonly topic: readonly string[];
  readonly allTopics: boolean;
  readonly execute: boolean;
  readonly export: boolean;
}

export async function resetOffsets(group: string, options: ResetOffsetsOptions): Promise<void> {
  const { json } = options;
  if (options.export && options.execute) {
    throw new SluiceError('INVALID_ARGUMENT', 'specify either --export or --execute');
  }
  const target = await parseResetTarget(group, options, systemClock.wallMs());
  if (target.to !== 'listed' && options.topic.length === 0 && !options.allTopics) {
    throw new SluiceError('INVALID_ARGUMENT', 'no topic given: specify one with --topic, or use --all-topics');
  }
  if (target.to === 'listed' && !options.allTopics) checkListedTopics(target.offsets, options.topic);
  await using cluster = await openCluster(options, 'sluice-groups');
  const read = () => resettableOffsets(cluster, group);
  const offsets = await (options.execute ? read() : fromCoordinator(cluster, { kind: 'group', key: group }, read));
  const { committed } = offsets;
  if (committed.length === 0) await noteEmptyGroup(cluster, group, target.to === 'listed' || options.topic.length > 0);
  const selected = await partitionsToReset(cluster, committed, target, options);
  const partitions = await partitionsToPlan(cluster, selected, options);
  const changes = await planOffsetReset(cluster, partitions, { target, committed });
  if (options.export) {
    for (const warning of outsideLogWarnings(changes)) printWarning(warning);
    for (const { topic, partition, next } of changes) printLine(`${topic},${partition},${next}`);
    return;
  }
  // The recheck only looks for conflicts. The offsets that are committed are those that the user saw.
  const makePlan = async (_: boolean, isRecheck = false) => {
    const { exists, isShare, committed: latest } = isRecheck ? await read() : offsets;
    const current = new Map(latest.map((each) => [partitionName(each.topic, each.partition), wrapInt64(each.offset)]));
    const updated = changes.map((each) => ({
      ...each,
      current: current.get(partitionName(each.topic, each.partition)),
    }));
    return planReset(cluster, { group, exists, isShare, target }, updated);
  };
  if (changes.length > 0) await confirm(options, makePlan, 'terminal', 'warn');
  if (options.execute) {
    await commitOffsets(offsets, group, changes, json);
  } else {
    printRows(changeRows(group, changes), { json, columns: COLUMNS });
    if (changes.length > 0) printMessage(planMessage(options));
  }
}

/**
 * A reset may create a group to set where its first consumer starts, so an unknown name gets a note rather than an
 * error.
 */
async function noteEmptyGroup(cluster: Cluster, group: string, namesTopics: boolean): Promise<void> {
  const known = (await listAvailableGroups(cluster)).results.map(({ id }) => id);
  noteUnknownName('group', group, known, namesTopics ? ', so the reset creates it' : ', so there is nothing to reset');
  if (namesTopics || !known.includes(group)) return;
  printMessage(visibleText(`note: group ${group} has no committed offsets, so --all-topics selects nothing.`));
}

/**
 * Kafka's tool ignores --topic when --from-file is given. This command instead refuses to change a partition that
 * --topic does not select.
 */
function checkListedTopics(listed: readonly TopicPartition[], topics: readonly string[]): void {
  const selections = topics.map(parseTopicSelection);
  const other = listed.find((each) => !isSelected(selections, each));
  if (topics.length === 0 || other === undefined) return;
  const message = `--from-file lists ${partitionName(other.topic, other.partition)}, which --topic does not select`;
  throw new SluiceError('INVALID_ARGUMENT', message, { remedy: 'Omit --topic, or remove the row from the file.' });
}

async function partitionsToReset(
  cluster: Cluster,
  committed: readonly TopicPartition[],
  target: OffsetTarget,
  options: ResetOffsetsOptions,
): Promise<TopicPartition[]> {
  if (target.to === 'listed') return target.offsets.map(({ topic, partition }) => ({ topic, partition }));
  const selected = await selectedPartitions(cluster, options.topic.map(parseTopicSelection));
  const all = [...(options.allTopics ? committed : []), ...selected];
  const byName = new Map(all.map(({ topic, partition }) => [partitionName(topic, partition), { topic, partition }]));
  return [...byName.values()].sort(compareTopicPartitions);
}

/**
 * Only a preview may skip unavailable partitions. A partial reset would leave the group at two different points in
 * time.
 */
async function partitionsToPlan(
  cluster: Cluster,
  selected: readonly TopicPartition[],
  options: ResetOffsetsOptions,
): Promise<readonly TopicPartition[]> {
  const { results, unavailable } = await readablePartitions(cluster, selected);
  if (unavailable.length === 0) return selected;
  const error = incompleteResult(unavailable);
  if (options.export) throw error;
  if (options.execute) printMessage(`${error.message}. Waiting; nothing changes until all partitions are available.`);
  else reportError(error);
  return options.execute ? selected : results;
}

const COLUMNS = ['group', 'topic', 'partition', 'currentOffset', 'newOffset'];

function changeRows(group: string, changes: readonly PlannedOffset[]) {
  return changes.map(({ topic, partition, current, next }) => {
    return { group, topic, partition, currentOffset: current ?? null, newOffset: next };
  });
}

async function commitOffsets(
  offsets: ResettableOffsets,
  group: string,
  changes: readonly PlannedOffset[],
  json: boolean,
): Promise<void> {
  const outcomes = await offsets.commit(changes);
  const failed = new Set(outcomes.filter(({ ok }) => !ok).map((each) => partitionName(each.topic, each.partition)));
  const committed = changes.filter(({ topic, partition }) => !failed.has(partitionName(topic, partition)));
  if (committed.length > 0 || json) printRows(changeRows(group, committed), { json, columns: COLUMNS });
  reportFailures(outcomes);
}
