/** `sluice topics delete` */

import { Admin } from '../../../../client/admin/admin.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { confirm } from '../../input/approve.ts';
import { printOutcomes } from '../../output/outcomes.ts';

interface DeleteTopicsOptions extends ClientOptions {
  readonly yes: boolean;
  readonly ifExists: boolean;
}

export async function deleteTopics(names: readonly string[], options: DeleteTopicsOptions): Promise<void> {
  await confirm(
    options,
    () => ({ action: `delete ${names.join(', ')} and all records in ${names.length === 1 ? 'it' : 'them'}` }),
    'keyboard',
  );
  await using cluster = await openCluster(options, 'sluice-topics');
  const outcomes = await new Admin(cluster).deleteTopics(names);
  printOutcomes(
    outcomes.filter((each) => each.ok || !(options.ifExists && each.error.code === 'UNKNOWN_TOPIC_OR_PARTITION')),
    { json: options.json, columns: ['name', 'deleted'] },
    ({ name }) => ({ name, deleted: true }),
  );
}
