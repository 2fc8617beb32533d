/** Converts a user's permissions to and from text, for the user form and the user list. */
import {
  nameProblem,
  PERMISSION_NAMES,
  type UserPermission,
  type UserPermissions,
} from '../../../../common/security/user-permissions.ts';
import { plural } from './format.ts';

/** The ACLs of this principal apply to every user. */
export const ALL_USERS = 'User:*';

const VERBS: Readonly<Record<UserPermission, string>> = {
  produceTo: 'produce to',
  consumeFrom: 'consume from',
  inGroup: 'use group',
  workOn: 'work on',
};

export function namesIn(text: string): string[] {
  return text
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');
}

export function fieldFault(permission: UserPermission, text: string): string | undefined {
  const wrong = namesIn(text).find((name) => nameProblem(permission, name) !== undefined);
  return wrong && `"${wrong}": ${nameProblem(permission, wrong)}.`;
}

/** Empty for a user without ACLs. */
export function permissionLines(permissions: UserPermissions, otherAcls: number): string[] {
  const given = PERMISSION_NAMES.filter((permission) => permissions[permission].length > 0);
  const parts = given.map((permission) => `${VERBS[permission]} ${permissions[permission].join(', ')}`);
  if (otherAcls > 0) parts.push(plural(otherAcls, parts.length > 0 ? 'other ACL' : 'ACL'));
  return parts;
}
