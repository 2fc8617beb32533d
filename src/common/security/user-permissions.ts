/**
 * Common application permissions and the ACLs that grant them. The CLI and the console frontend share this file, so it
 * has no imports.
 */

/** The operation that each permission allows, by resource type. */
export const USER_PERMISSIONS = {
  produceTo: { topic: 'write' },
  consumeFrom: { topic: 'read' },
  inGroup: { group: 'read' },
  // A queue's share group is named after its topic.
  workOn: { topic: 'read', group: 'read' },
} as const;

export type UserPermission = keyof typeof USER_PERMISSIONS;
export const PERMISSION_NAMES = Object.keys(USER_PERMISSIONS) as readonly UserPermission[];

/**
 * The resource names for each permission. `*` matches all names, and `orders.*` matches names that start with
 * `orders.`.
 */
export type UserPermissions = Readonly<Record<UserPermission, readonly string[]>>;

export const NO_PERMISSIONS: UserPermissions = { produceTo: [], consumeFrom: [], inGroup: [], workOn: [] };

interface AnyAcl {
  readonly principal: string;
  readonly permission: string;
  readonly operation: string;
  readonly resourceType: string;
  readonly patternType: string;
  readonly resourceName: string;
  readonly host: string;
}

export interface PermissionAcl extends AnyAcl {
  readonly permission: 'allow';
  readonly operation: 'read' | 'write';
  readonly resourceType: 'topic' | 'group';
  readonly patternType: 'literal' | 'prefixed';
}

/** Each ACL appears once, even if two permissions require it. */
export function aclsOfPermissions(principal: string, permissions: Partial<UserPermissions>): PermissionAcl[] {
  const acls = PERMISSION_NAMES.flatMap((permission) =>
    (permissions[permission] ?? []).flatMap((name) => {
      const isPrefix = name.length > 1 && name.endsWith('*');
      return Object.entries(USER_PERMISSIONS[permission]).map(
        ([type, operation]): PermissionAcl => ({
          principal,
          permission: 'allow',
          operation,
          resourceType: type as PermissionAcl['resourceType'],
          patternType: isPrefix ? 'prefixed' : 'literal',
          resourceName: isPrefix ? name.slice(0, -1) : name,
          host: '*',
        }),
      );
    }),
  );
  return [...new Map(acls.map((acl) => [keyOf(acl), acl])).values()];
}

/**
 * Derives the permissions from one principal's ACLs. `others` are the ACLs that match no permission, such as DENY or
 * host-specific ACLs. A consumer whose group is named after its topic has the same ACLs as a worker, so only the
 * cluster's `queueNames` tell them apart.
 */
export function permissionsOfAcls<Acl extends AnyAcl>(
  acls: readonly Acl[],
  queueNames: readonly string[],
): { permissions: UserPermissions; others: Acl[] } {
  const namesOf = (permission: UserPermission): string[] =>
    acls
      .filter((acl) => isPartOf(permission, acl))
      .map(nameOf)
      .sort();
  const [topics, groups] = [namesOf('consumeFrom'), namesOf('inGroup')];
  const groupSet = new Set(groups);
  const isQueue = (name: string): boolean =>
    name.endsWith('*') ? queueNames.some((queue) => queue.startsWith(name.slice(0, -1))) : queueNames.includes(name);
  const queues = new Set(topics.filter((name) => name !== '*' && groupSet.has(name) && isQueue(name)));
  return {
    permissions: {
      produceTo: namesOf('produceTo'),
      consumeFrom: topics.filter((name) => !queues.has(name)),
      inGroup: groups.filter((name) => !queues.has(name)),
      workOn: [...queues],
    },
    others: acls.filter((acl) => !PERMISSION_NAMES.some((permission) => isPartOf(permission, acl))),
  };
}

/** Returns the permissions whose ACLs are in `permissions` but not in `other`. */
export function permissionsBeyond(permissions: UserPermissions, other: UserPermissions): UserPermissions {
  const known = new Set(aclsOfPermissions('', other).map(keyOf));
  const missing = (some: Partial<UserPermissions>) =>
    aclsOfPermissions('', some).filter((acl) => !known.has(keyOf(acl)));
  const beyond: Record<UserPermission, string[]> = { produceTo: [], consumeFrom: [], inGroup: [], workOn: [] };
  for (const permission of PERMISSION_NAMES) {
    for (const name of permissions[permission]) {
      const acls = missing({ [permission]: [name] });
      // If only half of `workOn` is missing, that half is a permission of its own.
      const smallest = PERMISSION_NAMES.find((each) => acls.every((acl) => isPartOf(each, acl))) ?? permission;
      if (acls.length > 0) beyond[smallest].push(name);
    }
  }
  return beyond;
}

export function hasPermissions(permissions: Partial<UserPermissions>): boolean {
  return PERMISSION_NAMES.some((permission) => (permissions[permission] ?? []).length > 0);
}

/** Returns why the name is invalid for this permission, or undefined if it is valid. */
export function nameProblem(permission: UserPermission, name: string): string | undefined {
  if (name === '') return 'a name cannot be empty';
  if (name.slice(0, -1).includes('*')) return 'only the last character can be *';
  if (!('topic' in USER_PERMISSIONS[permission]) || /^[\w.-]*\*?$/.test(name)) return undefined;
  return 'topic and queue names can only contain letters, digits, dots, dashes and underscores';
}

function isPartOf(permission: UserPermission, acl: AnyAcl): boolean {
  const name = nameOf(acl);
  // Such a name cannot be represented in a comma-separated list.
  if (nameProblem(permission, name) !== undefined || name.includes(',') || name !== name.trim()) return false;
  return aclsOfPermissions(acl.principal, { [permission]: [name] }).some((each) => keyOf(each) === keyOf(acl));
}

function nameOf({ patternType, resourceName }: AnyAcl): string {
  return patternType === 'prefixed' ? `${resourceName}*` : resourceName;
}

function keyOf({ permission, operation, resourceType, patternType, resourceName, host }: AnyAcl): string {
  return JSON.stringify([permission, operation, resourceType, patternType, resourceName, host]);
}
