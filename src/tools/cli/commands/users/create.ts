/** `sluice users create` */

import { Admin } from '../../../../client/admin/admin.ts';
import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { messageOf, recoverWith } from '../../../../common/base/errors.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { readPassword } from '../../input/password-file.ts';
import { printMessage, printRows } from '../../output/output.ts';
import { scramMechanism } from './mechanism.ts';

interface CreateUserOptions extends ClientOptions {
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
  const admin = new Admin(cluster);
  allOrThrow(await admin.createUsers([{ name, mechanism, password }]));
  const columns = given === undefined ? ['name', 'mechanism', 'password'] : ['name', 'mechanism'];
  printRows([{ name, mechanism, password: given === undefined ? password : null }], { json: options.json, columns });
  // The user who may change passwords may lack the right to list them.
  const users = await admin
    .listUsers()
    .catch(recoverWith([], 'CLUSTER_AUTHORIZATION_FAILED'))
    .catch((error: unknown) => {
      printMessage(`Cannot check whether this user still has a password for another mechanism: ${messageOf(error)}`);
      return [];
    });
  for (const other of users) {
    if (other.name !== name || other.mechanism === mechanism) continue;
    printMessage(
      `The password of this user for ${other.mechanism} has not changed and still works. ` +
        `Change or delete it with --mechanism ${other.mechanism}.`,
    );
  }
}
