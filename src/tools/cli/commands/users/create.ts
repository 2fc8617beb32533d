/** `sluice users create` */

import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { planPassword } from '../../../inspect/plans/users.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { readPassword } from '../../input/password-file.ts';
import { printRows } from '../../output/output.ts';
import { scramMechanism } from './mechanism.ts';

interface CreateUserOptions extends ClientOptions, SafetyOptions {
  readonly passwordFile?: string;
  readonly mechanism: string;
}

const RANDOM_PASSWORD_BYTES = 24;

/** Prints a password only if it is a new random one. */
export async function createUser(name: string, options: CreateUserOptions): Promise<void> {
  const mechanism = scramMechanism(options.mechanism);
  const { passwordFile } = options;
  const given = passwordFile === undefined ? undefined : await readPassword(passwordFile);
  const password = given ?? systemRandom.bytes(RANDOM_PASSWORD_BYTES).toString('base64url');
  await using cluster = await openCluster(options, 'sluice-users');
  const plan = await planPassword(cluster, { name, mechanism });
  // A deployment script may set the same password on every run, but a random one locks the user's applications out.
  const hazard = plan.replaces && given === undefined ? `the user ${name} already has a password` : undefined;
  const makePlan = (_: boolean, isRecheck = false) =>
    isRecheck ? planPassword(cluster, { name, mechanism }) : { ...plan, hazard };
  const asking = given === undefined ? 'keyboard' : 'terminal';
  if (!(await approve(options, makePlan, plan.replaces ? asking : 'never', 'warn'))) return;
  allOrThrow(await new Admin(cluster).createUsers([{ name, mechanism, password }]));
  const columns = given === undefined ? ['name', 'mechanism', 'password'] : ['name', 'mechanism'];
  printRows([{ name, mechanism, password: given === undefined ? password : null }], { json: options.json, columns });
}
