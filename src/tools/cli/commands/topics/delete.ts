/** `sluice topics delete` */

import { Admin } from '../../../../client/public/admin/admin.ts';
import { recoverWith } from '../../../../common/base/errors.ts';
import { planTopicDeletion, systemTopicWarnings } from '../../../inspect/plans/topics.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { NameSelection, PATTERN_HINT, type SelectionOptions } from '../../input/name-selection.ts';
import { printOutcomes } from '../../output/outcomes.ts';
import { printMessage, reportError } from '../../output/output.ts';
import { matchingTopics } from './matching-topics.ts';

interface DeleteTopicsOptions extends ClientOptions, SafetyOptions, SelectionOptions {
  readonly ifExists: boolean;
}

const UNKNOWN = 'UNKNOWN_TOPIC_OR_PARTITION';

export async function deleteTopics(given: readonly string[], options: DeleteTopicsOptions): Promise<void> {
  const selection = new NameSelection('topic', given, options);
  await using cluster = await openCluster(options, 'sluice-topics');
  const admin = new Admin(cluster);
  let names = given;
  if (options.regex) names = await matchingTopics(admin, selection, { mayMatchNothing: options.ifExists });
  else if (given.some((name) => name.includes('*'))) printMessage(`note: ${PATTERN_HINT}`);
  const makePlan = async (isShown: boolean) => {
    if (!isShown) {
      const withoutRequests = { action: 'delete topics', warnings: systemTopicWarnings(names) };
      return planTopicDeletion(cluster, names).catch(recoverWith(withoutRequests));
    }
    const plan = await planTopicDeletion(cluster, names);
    if (!options.ifExists) for (const error of plan.errors) reportError(error);
    // Delete only the topics that the user saw in the plan.
    names = plan.targets.map(({ name }) => name);
    return plan;
  };
  if (!(await approve(options, makePlan, options.regex ? 'always' : 'keyboard', 'warn'))) return;
  const outcomes = names.length === 0 ? [] : await admin.deleteTopics(names);
  printOutcomes(
    outcomes.filter((each) => each.ok || !(options.ifExists && each.error.code === UNKNOWN)),
    { json: options.json, columns: ['name', 'deleted'] },
    ({ name }) => ({ name, deleted: true }),
  );
}
