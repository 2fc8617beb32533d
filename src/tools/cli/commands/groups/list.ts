/** `sluice groups list` */

import { listAvailableGroups } from '../../../../client/admin/groups.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { choiceOf } from '../../input/arguments.ts';
import { reportMissing } from '../../output/outcomes.ts';
import { printRows } from '../../output/output.ts';

interface ListGroupsOptions extends ClientOptions {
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

export async function listGroups(options: ListGroupsOptions): Promise<void> {
  for (const state of options.state) choiceOf('--state', state, STATES);
  for (const type of options.type) choiceOf('--type', type, TYPES);
  await using cluster = await openCluster(options, 'sluice-groups');
  const groups = reportMissing(await listAvailableGroups(cluster, { states: options.state, types: options.type }));
  const rows = groups.map(({ id: group, type, state, protocolType }) => ({ group, type, state, protocolType }));
  printRows(rows, { json: options.json, columns: ['group', 'type', 'state', 'protocolType'] });
}
