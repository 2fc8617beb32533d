/** `sluice groups list` */

import { listAvailableGroups } from '../../../../client/admin/groups.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { recoverWith } from '../../../../common/base/errors.ts';
import { lagInRecords } from '../../../../common/base/units.ts';
import { allGroups } from '../../../inspect/cluster/all-groups.ts';
import { allOffsets } from '../../../inspect/cluster/all-offsets.ts';
import { redriveOwnerOf } from '../../../inspect/redrive-groups.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { choiceOf } from '../../input/arguments.ts';
import { NameSelection, type SelectionOptions } from '../../input/name-selection.ts';
import { reportMissing } from '../../output/outcomes.ts';
import { printRows } from '../../output/output.ts';

interface ListGroupsOptions extends ClientOptions, SelectionOptions {
  readonly state: readonly string[];
  readonly type: readonly string[];
}

/** The states of all group types. */
const STATES = [
  'Empty',
  'PreparingRebalance',
  'CompletingRebalance',
  'Stable',
  'Dead',
  'Assigning',
  'Reconciling',
  'NotReady',
];
const TYPES = ['classic', 'consumer', 'share', 'streams'];

export async function listGroups(names: readonly string[], options: ListGroupsOptions): Promise<void> {
  const selection = new NameSelection('group', names, options);
  for (const state of options.state) choiceOf('--state', state, STATES);
  for (const type of options.type) choiceOf('--type', type, TYPES);
  await using cluster = await openCluster(options, 'sluice-groups');
  const [listed, lags] = await Promise.all([
    listAvailableGroups(cluster, { states: options.state, types: options.type }),
    // Listing must work even without the permissions and leaders that computing lag requires.
    readLags(cluster).catch(recoverWith(undefined)),
  ]);
  const rows = selection
    .filter(reportMissing(listed), ({ id }) => id)
    .map(({ id: group, type, state, protocolType }) => ({
      group,
      type,
      state,
      protocolType,
      lag: lags?.get(group) ?? null,
    }));
  // An empty cell would shift the lag into a different column for `awk`.
  const shown = options.json ? rows : rows.map((row) => ({ ...row, protocolType: row.protocolType || null }));
  printRows(shown, { json: options.json, columns: ['group', 'type', 'state', 'protocolType', 'lag'] });
}

/**
 * Sums each group's lag over its committed offsets. Omits redrive groups, and groups that have no offsets or for which a log
 * end offset is unknown.
 */
async function readLags(cluster: Cluster): Promise<Map<string, number>> {
  const [groups, topics] = await Promise.all([allGroups(cluster), new Admin(cluster).listTopics()]);
  const read = new Set(groups.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)));
  const ends = await allOffsets(
    cluster,
    topics.filter(({ name }) => read.has(name)),
    'latest',
  );
  const sums = new Map<string, number>();
  for (const group of groups) {
    const { id, offsets, lacksOffsets } = group;
    if (lacksOffsets || redriveOwnerOf(group) !== undefined) continue;
    // Committed offsets may remain after their topic was deleted.
    const existing = offsets.filter(({ topic, partition }) => partition < (ends.get(topic)?.length ?? 0));
    const lags = existing.flatMap(({ topic, partition, offset, lag }) => {
      const end = ends.get(topic)![partition];
      return lag ?? (end === undefined ? [] : lagInRecords(offset, end.offset));
    });
    if (lags.length > 0 && lags.length === existing.length)
      sums.set(
        id,
        lags.reduce((sum, lag) => sum + lag),
      );
  }
  return sums;
}
