/** Plans for SCRAM user changes. A user who can change passwords may still lack permission to list users. */

import type { Acl } from '../../../client/admin/acls.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { WILDCARD } from '../../../common/security/acl-types.ts';
import { SCRAM_MECHANISMS } from '../../../common/security/sasl/scram-keys.ts';
import {
  type Credential,
  currentCredential,
  hasCredential,
  lockoutWarnings,
  missingAlterPermission,
} from './cluster-access.ts';
import { countedNames } from './name-list.ts';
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
      ? `The user ${name} exists, so this replaces its password for ${each}. Applications that use another password can no longer authenticate, but this revokes nothing: open connections and delegation tokens keep working. Deleting the user closes its connections and revokes its tokens, so if the password has leaked, delete the user and create it again, which keeps its ACLs.`
      : `The password of ${name} for ${each} does not change, and still works.`,
  ) ?? [
    `It is unknown whether the user ${name} exists. If it does, this replaces its password, but its open connections keep working. Deleting the user closes its connections.`,
  ];
  if (hasCredential([credential], currentCredential(cluster)))
    warnings.push(
      `You are authenticated as ${name} with the old password. Keep the new one, or you lock yourself out.`,
    );
  const inherited = existing?.length === 0 ? await aclsOf(cluster, name).catch(recoverWith([])) : [];
  if (inherited.length > 0) warnings.push(`The new user ${name} inherits ${countedAcls(inherited)}.`);
  const isReplacement = replaces || existing === undefined;
  const change = isReplacement ? `replace the password of the user ${name}` : `give the user ${name} a password`;
  return {
    action: existing?.length === 0 ? `create the user ${name}` : change,
    targets: [{ name, mechanism }],
    consequences: isReplacement ? [`Web console sessions that ${name} began with the old password end.`] : [],
    warnings: [...spaceWarnings(name), ...warnings],
    refusal: await missingAlterPermission(cluster),
    replaces,
    identity: { [`user ${name}`]: [existing, inherited.map(formatAcl).sort()] },
  };
}

export interface UserDeletionPlan extends Plan {
  /** The ACLs that a new user with this name would inherit. Empty if the user keeps a password. */
  readonly acls: readonly Acl[];
}

export async function planUserDeletion(
  cluster: Cluster,
  name: string,
  mechanisms: readonly string[],
  { deleteAcls = false }: { readonly deleteAcls?: boolean | undefined } = {},
): Promise<UserDeletionPlan> {
  const users = await new Admin(cluster).listUsers().catch(recoverWith(undefined));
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
  const reading = kept === undefined ? aclsOf(cluster, name) : Promise.resolve([]);
  const acls = await reading.catch(deleteAcls ? recoverWith([], 'SECURITY_DISABLED') : recoverWith([]));
  const deletedAcls = deleteAcls ? acls : [];
  // Deleting the password closes the connections that would delete the ACLs, and the reverse order can revoke Alter.
  if (deletedAcls.length > 0 && hasCredential(deletedCredentials, currentCredential(cluster))) {
    throw new SluiceError('INVALID_ARGUMENT', 'you cannot delete your own password and ACLs together', {
      remedy: 'Authenticate as another user.',
    });
  }
  const warnings = await lockoutWarnings(cluster, users ?? [], { deletedCredentials, deletedAcls });
  if (acls.length > 0)
    warnings.push(
      deleteAcls
        ? `This also deletes ${countedAcls(acls)}. That affects every client that authenticates as ${name}, even without a password.`
        : `This leaves ${formatCounted(acls.length, 'ACL')} for ${name} in place, which a new user with the same name would inherit.`,
    );
  return {
    action: `delete ${formatCounted(deletedCredentials.length, 'password')} of user ${name}`,
    targets: deletedCredentials,
    consequences: [
      `Applications can no longer authenticate as ${name} with ${deletedCredentials.map(({ mechanism }) => mechanism).join(' or ')}, and those that did are disconnected.`,
      ...(kept === undefined ? [`Any delegation tokens of ${name} are revoked.`] : []),
      ...(kept === undefined || users === undefined ? [] : [`The password for ${kept.mechanism} still works.`]),
    ],
    warnings,
    refusal: await missingAlterPermission(cluster),
    acls,
    identity: { [`user ${name}`]: [users?.filter((user) => user.name === name), deletedAcls.map(formatAcl).sort()] },
  };
}

/** The ACLs of `User:*` belong to all users, not to a user of that name. */
async function aclsOf(cluster: Cluster, name: string): Promise<Acl[]> {
  return name === WILDCARD ? [] : new Admin(cluster).describeAcls({ principal: `User:${name}` });
}

function countedAcls(acls: readonly Acl[]): string {
  return countedNames(acls.map(formatAcl).sort(), 'ACL');
}

/** `allow write on topic orders` */
export function formatAcl({ permission, operation, resourceType, patternType, resourceName, host }: Acl): string {
  const resource = `${resourceType} ${patternType === 'prefixed' ? 'prefix ' : ''}${resourceName}`;
  return `${permission} ${operation} on ${resource}${host === WILDCARD ? '' : ` from ${host}`}`;
}

export function spaceWarnings(user: string): string[] {
  if (user === user.trim()) return [];
  return [`The name "${user}" begins or ends with a space, so it is a different user from "${user.trim()}".`];
}
