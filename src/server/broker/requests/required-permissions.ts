/** The permissions that a client needs before the broker handles its request. Each handler declares them as data. */
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { ResourceType } from '../../../common/security/acl-types.ts';
import type { Operation } from '../../../common/security/operations.ts';

export interface RequiredPermission {
  readonly operation: Operation;
  /** `config resource`: a topic, a group, or the cluster for everything else. */
  readonly resourceType: ResourceType | 'config resource';
  /**
   * The request's array field that has one resource per item. Unauthorized items get an error, and the rest are
   * handled. Without `items`, the permission applies to the whole request.
   */
  readonly items?: string;
  /**
   * The field with the name of the resource; default `name`. A null value is not checked. If the item is a string, it
   * is the name itself.
   */
  readonly name?: string;
  /** The whole request fails if any item is unauthorized. */
  readonly all?: boolean;
  /** A cluster operation that is accepted in place of this permission. */
  readonly orOnCluster?: Operation;
  /** Default: every request needs the permission. */
  readonly appliesTo?: (request: Readonly<Record<string, unknown>>) => boolean;
}

/** `checked by the handler`: the handler uses `context.access`, because the response depends on it. */
export type RequiredPermissions = readonly RequiredPermission[] | 'none' | 'checked by the handler';

type Options = Pick<RequiredPermission, 'orOnCluster' | 'all' | 'appliesTo'>;

export function onCluster(operation: Operation, options: Options = {}): RequiredPermission {
  return { operation, resourceType: ResourceType.cluster, ...options };
}

export function onGroup(operation: Operation): RequiredPermission {
  return { operation, resourceType: ResourceType.group, name: 'groupId' };
}

export function onTransactionalId(
  operation: Operation,
  options: Pick<RequiredPermission, 'appliesTo'> = {},
): RequiredPermission {
  return { operation, resourceType: ResourceType.transactionalId, name: 'transactionalId', ...options };
}

export function onTopics(
  operation: Operation,
  items: string,
  name?: string,
  options: Options = {},
): RequiredPermission {
  return { operation, resourceType: ResourceType.topic, items, ...(name === undefined ? {} : { name }), ...options };
}

export function onGroups(operation: Operation, items: string): RequiredPermission {
  return { operation, resourceType: ResourceType.group, items };
}

export function onTransactionalIds(operation: Operation, items: string): RequiredPermission {
  return { operation, resourceType: ResourceType.transactionalId, items };
}

/** For each resource whose configs a request reads or changes. */
export function onConfigs(operation: Operation): RequiredPermission {
  return { operation, resourceType: 'config resource', items: 'resources', name: 'resourceName' };
}

const DENIED: Readonly<Record<ResourceType, ErrorCode>> = {
  [ResourceType.topic]: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  [ResourceType.group]: ErrorCode.GROUP_AUTHORIZATION_FAILED,
  [ResourceType.cluster]: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  [ResourceType.transactionalId]: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  [ResourceType.delegationToken]: ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
  [ResourceType.user]: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
};

/** The authorization error for this resource type. */
export function deniedError(resourceType: ResourceType): ErrorCode {
  return DENIED[resourceType];
}
