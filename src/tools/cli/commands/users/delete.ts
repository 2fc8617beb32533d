/** `sluice users delete` */

import { Admin } from '../../../../client/admin/admin.ts';
import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import { SCRAM_MECHANISMS } from '../../../../common/security/sasl/scram-keys.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { printRows } from '../../output/output.ts';
import { formatCounted } from '../../output/progress.ts';
import { scramMechanism } from './mechanism.ts';

interface DeleteUserOptions extends ClientOptions, SafetyOptions {
  readonly mechanism?: string;
}

export async function deleteUser(name: string, options: DeleteUserOptions): Promise<void> {
  const mechanisms = options.mechanism === undefined ? SCRAM_MECHANISMS : [scramMechanism(options.mechanism)];
  await using cluster = await openCluster(options, 'sluice-users');
  const admin = new Admin(cluster);
  const makePlan = async () => {
    const users = await admin.listUsers().catch(recoverWith(undefined, 'CLUSTER_AUTHORIZATION_FAILED'));
    // The user who may delete passwords may lack the right to list them.
    const found = mechanisms.filter(
      (each) => users?.some((user) => user.name === name && user.mechanism === each) ?? true,
    );
    if (found.length === 0)
      throw new SluiceError('RESOURCE_NOT_FOUND', `user ${name} has no such password`, {
        remedy: 'sluice users list shows them.',
      });
    return {
      action: `delete ${formatCounted(found.length, 'password')} of user ${name}`,
      targets: found.map((mechanism) => ({ name, mechanism })),
    };
  };
  if (!(await approve(options, makePlan))) return;
  const outcomes = [];
  // A request may name a user only once.
  for (const mechanism of mechanisms) outcomes.push(...(await admin.deleteUsers([{ name, mechanism }])));
  const found = outcomes.filter((outcome) => outcome.ok || outcome.error.code !== 'RESOURCE_NOT_FOUND');
  const rows = allOrThrow(found.length > 0 ? found : outcomes.slice(0, 1)).map(({ mechanism }) => ({
    name,
    mechanism,
    deleted: true,
  }));
  printRows(rows, { json: options.json, columns: ['name', 'mechanism', 'deleted'] });
}
