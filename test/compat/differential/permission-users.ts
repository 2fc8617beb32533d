/**
 * One user for each right, and one for each denied right. A right applies to the resources whose names begin with `a-`, and to
 * the cluster. Users with a denied right may do everything else.
 */
import {
  CLUSTER_NAME,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../../src/common/security/acl-types.ts';
import {
  CLUSTER_OPERATIONS,
  GROUP_OPERATIONS,
  Operation,
  TOPIC_OPERATIONS,
} from '../../../src/common/security/operations.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

const OPERATIONS = {
  topic: TOPIC_OPERATIONS,
  group: GROUP_OPERATIONS,
  cluster: CLUSTER_OPERATIONS,
  transactionalId: [Operation.describe, Operation.write],
  user: [Operation.createTokens, Operation.describeTokens],
} as const;
type Type = keyof typeof OPERATIONS;
const TYPES = Object.keys(OPERATIONS) as Type[];

const PREFIXES = { topic: 'a-', group: 'a-', transactionalId: 'a-', user: 'User:a-' } as const;

export interface UserWithPermissions {
  readonly name: string;
  /** In the format of a CreateAcls request. */
  readonly acls: readonly Body[];
}

function acl(user: string, type: Type, operation: Operation, more: Body): Body {
  return {
    resourceType: ResourceType[type],
    resourceName: type === 'cluster' ? CLUSTER_NAME : PREFIXES[type],
    resourcePatternType: type === 'cluster' ? PatternType.literal : PatternType.prefixed,
    principal: `User:${user}`,
    host: WILDCARD,
    operation,
    permissionType: Permission.allow,
    ...more,
  };
}

function everything(user: string): Body[] {
  return TYPES.map((type) => {
    const resource = type === 'cluster' ? {} : { resourceName: WILDCARD, resourcePatternType: PatternType.literal };
    return acl(user, type, Operation.all, resource);
  });
}

const operationName = (operation: Operation): string =>
  Object.entries(Operation).find(([, code]) => code === operation)![0];

const PERMISSIONS = TYPES.flatMap((type) =>
  OPERATIONS[type].map((operation) => ({ type, operation, name: `${type}-${operationName(operation)}` })),
);

export const NOBODY: UserWithPermissions = { name: 'nobody', acls: [] };

export const USERS: readonly UserWithPermissions[] = [
  NOBODY,
  ...PERMISSIONS.map(({ type, operation, name }) => ({ name, acls: [acl(name, type, operation, {})] })),
  ...PERMISSIONS.map(({ type, operation, name: permission }) => {
    const name = `all-but-${permission}`;
    const denied = acl(name, type, operation, { permissionType: Permission.deny });
    return { name, acls: [...everything(name), denied] };
  }),
  { name: 'everybody', acls: everything('everybody') },
];
