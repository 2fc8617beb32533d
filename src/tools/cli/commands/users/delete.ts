/** `sluice users delete` */

import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { SCRAM_MECHANISMS } from '../../../../common/security/sasl/scram-keys.ts';
import { currentCredential, hasCredential } from '../../../inspect/plans/cluster-access.ts';
import { planUserDeletion } from '../../../inspect/plans/users.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { printMessage, printRows } from '../../output/output.ts';
import { scramMechanism } from './mechanism.ts';

interface DeleteUserOptions extends ClientOptions, SafetyOptions {
  readonly mechanism?: string;
  readonly deleteAcls: boolean;
}

export async function deleteUser(name: string, options: DeleteUserOptions): Promise<void> {
  const mechanisms = options.mechanism === undefined ? SCRAM_MECHANISMS : [scramMechanism(options.mechanism)];
  await using cluster = await openCluster(options, 'sluice-users');
  const admin = new Admin(cluster);
  const readPlan = () => planUserDeletion(cluster, name, mechanisms, options);
  let plan = options.deleteAcls ? await readPlan() : undefined;
  const makePlan = async (isShown: boolean, isRecheck = false) => {
    plan = await readPlan();
    if (isShown && !isRecheck && !options.deleteAcls && plan.acls.length > 0)
      printMessage("note: to delete the user's ACLs too, add --delete-acls");
    return plan;
  };
  if (!(await approve(options, makePlan, 'terminal', 'warn'))) return;
  // Deleting the password in use closes this command's connections, so that one comes last.
  const isInUse = (mechanism: string): boolean => hasCredential([{ name, mechanism }], currentCredential(cluster));
  const inOrder = [...mechanisms.filter((each) => !isInUse(each)), ...mechanisms.filter(isInUse)];
  const outcomes = [];
  // A request may name a user only once.
  for (const mechanism of inOrder) outcomes.push(...(await admin.deleteUsers([{ name, mechanism }])));
  const found = outcomes.filter((outcome) => outcome.ok || outcome.error.code !== 'RESOURCE_NOT_FOUND');
  const rows = allOrThrow(found.length > 0 ? found : outcomes.slice(0, 1)).map(({ mechanism }) => ({
    name,
    mechanism,
    deleted: true,
  }));
  printRows(rows, { json: options.json, columns: ['name', 'mechanism', 'deleted'] });
  if (options.deleteAcls && plan?.acls.length) allOrThrow(await admin.deleteAcls(plan.acls));
}
