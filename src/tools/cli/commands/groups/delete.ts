/** `sluice groups delete` */

import { listAvailableGroups } from '../../../../client/admin/groups.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { planGroupDeletion } from '../../../inspect/plans/groups.ts';
import { redriveOwnerOf } from '../../../inspect/redrive-groups.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { NameSelection, type SelectionOptions } from '../../input/name-selection.ts';
import { printOutcomes, reportMissing } from '../../output/outcomes.ts';
import { reportError } from '../../output/output.ts';

type DeleteGroupsOptions = ClientOptions & SafetyOptions & SelectionOptions;

export async function deleteGroups(given: readonly string[], options: DeleteGroupsOptions): Promise<void> {
  const selection = new NameSelection('group', given, options);
  await using cluster = await openCluster(options, 'sluice-groups');
  let names = given;
  if (options.regex) {
    const listed = reportMissing(await listAvailableGroups(cluster));
    const own = listed.filter((group) => redriveOwnerOf(group) === undefined).map(({ id }) => id);
    names = selection.require(own, 'GROUP_ID_NOT_FOUND');
  }
  const makePlan = async (isShown: boolean) => {
    const plan = await planGroupDeletion(cluster, names);
    if (!isShown) return plan;
    for (const error of plan.errors) reportError(error);
    // Delete only the groups that the user saw in the plan.
    names = plan.targets.map(({ group }) => group);
    return plan;
  };
  if (!(await approve(options, makePlan, 'terminal', 'warn'))) return;
  const outcomes = await new Admin(cluster).deleteGroups(names);
  printOutcomes(outcomes, { json: options.json, columns: ['group', 'deleted'] }, ({ id }) => {
    return { group: id, deleted: true };
  });
}
