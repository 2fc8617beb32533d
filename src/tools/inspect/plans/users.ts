/** Plans for SCRAM user changes. A user who can change passwords may still lack permission to list users. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { SCRAM_MECHANISMS } from '../../../common/security/sasl/scram-keys.ts';
import {
  type Credential,
  currentCredential,
  hasCredential,
  lockoutWarnings,
  missingAlterPermission,
} from './cluster-access.ts';
import type { Plan } from './plan.ts';

export interface PasswordPlan extends Plan {
  /** Whether the user is known to have a password for this mechanism. */
  readonly replaces: boolean;
}

/** Creates a user, or changes its password. */
export async function planPassword(cluster: Cluster, credential: Credential): Promise<PasswordPlan> {
  const { name, mechanism } = credential;
  const users = await new Admin(cluster).listUsers().catch(recoverWith(undefined));
  const existing = users?.filter((user) => user.name === name);
  const replaces = hasCredential(existing ?? [], credential);
  const warnings = existing?.map(({ mechanism: each }) =>
    each === mechanism
      ? `The user ${name} exists, so this replaces its password for ${each}. Applications that use another password can no longer authenticate, but their open connections keep working. To cut those off, delete the user first and then create it again, which keeps its ACLs.`
      : `The password of ${name} for ${each} does not change, and still works.`,
  ) ?? [
    `It is unknown whether the user ${name} exists. If it does, this replaces its password, and its open connections keep working unless you delete the user first.`,
  ];
  if (hasCredential([credential], currentCredential(cluster)))
    warnings.push(
      `You are authenticated as ${name} with the old password. Keep the new one, or you lock yourself out.`,
    );
  const change =
    replaces || existing === undefined
      ? `replace the password of the user ${name}`
      : `give the user ${name} a password`;
  return {
    action: existing?.length === 0 ? `create the user ${name}` : change,
    targets: [{ name, mechanism }],
    warnings: [...spaceWarnings(name), ...warnings],
    refusal: await missingAlterPermission(cluster),
    replaces,
  };
}

export async function planUserDeletion(cluster: Cluster, name: string, mechanisms: readonly string[]): Promise<Plan> {
  const admin = new Admin(cluster);
  const users = await admin.listUsers().catch(recoverWith(undefined));
  const existing = SCRAM_MECHANISMS.map((mechanism) => ({ name, mechanism })).filter(
    (credential) => users === undefined || hasCredential(users, credential),
  );
  const deletedCredentials = existing.filter(({ mechanism }) => mechanisms.includes(mechanism));
  if (deletedCredentials.length === 0) {
    throw new SluiceError('RESOURCE_NOT_FOUND', `user ${name} has no such password`, {
      remedy: 'Run sluice users list to see the users and their mechanisms.',
    });
  }
  const kept = existing.find((credential) => !deletedCredentials.includes(credential));
  const warnings = await lockoutWarnings(cluster, users ?? [], { deletedCredentials });
  const acls = kept === undefined ? await admin.describeAcls({ principal: `User:${name}` }).catch(recoverWith([])) : [];
  if (acls.length > 0)
    warnings.push(
      `This leaves ${formatCounted(acls.length, 'ACL')} for ${name} in place, which a new user with the same name would inherit.`,
    );
  return {
    action: `delete ${formatCounted(deletedCredentials.length, 'password')} of user ${name}`,
    targets: deletedCredentials,
    consequences: [
      `Applications can no longer authenticate as ${name} with ${deletedCredentials.map(({ mechanism }) => mechanism).join(' or ')}, and those that did are disconnected.`,
      ...(kept === undefined || users === undefined ? [] : [`The password for ${kept.mechanism} still works.`]),
    ],
    warnings,
    refusal: await missingAlterPermission(cluster),
  };
}

export function spaceWarnings(user: string): string[] {
  if (user === user.trim()) return [];
  return [`The name "${user}" begins or ends with a space, so it is a different user from "${user.trim()}".`];
}
