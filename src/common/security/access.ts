/** What the client of a request may do. */

import { BoundedMap } from '../base/collections/bounded-map.ts';
import type { AclAuthorizer, Requester } from './acl-authorizer.ts';
import { CLUSTER_NAME, ResourceType } from './acl-types.ts';
import { CLUSTER_OPERATIONS, Operation, operationBits } from './operations.ts';

export interface Access {
  /** Checks a permission that the request needs. A denial is reported, so that the log explains the client's error. */
  allows(operation: Operation, resourceType: ResourceType, resourceName: string): boolean;
  /** Like `allows`, but reports no denial. Use it to filter a response, or if another permission is enough too. */
  has(operation: Operation, resourceType: ResourceType, resourceName: string): boolean;
  /** Whether the operation is allowed on at least one resource of the type. */
  allowsSome(operation: Operation, resourceType: ResourceType): boolean;
}

/** Without access control, and for the broker's own requests. */
export const FULL_ACCESS: Access = { allows: () => true, has: () => true, allowsSome: () => true };

/** Returns those of `operations` that the client may perform, as a bit set for a response. */
export function allowedBits(
  access: Access,
  operations: readonly Operation[],
  resourceType: ResourceType,
  resourceName: string,
): number {
  return operationBits(operations.filter((operation) => access.has(operation, resourceType, resourceName)));
}

/** The allowed operations on the cluster. They are visible only to those who may describe it. */
export function clusterBits(access: Access): number {
  if (!access.has(Operation.describe, ResourceType.cluster, CLUSTER_NAME)) return 0;
  return allowedBits(access, CLUSTER_OPERATIONS, ResourceType.cluster, CLUSTER_NAME);
}

/** A permission that a client needed and does not have. */
export interface Denial {
  readonly operation: Operation;
  readonly resourceType: ResourceType;
  readonly resourceName: string;
}

const MAX_REMEMBERED_NAMES = 1000;
/** The longest name of a topic. A longer name comes from the client alone, and could have 32 KiB or more. */
const MAX_REMEMBERED_NAME_LENGTH = 249;

/** Remembers the decisions for one client, because it repeats the same few operations with every request. */
export class AclAccess implements Access {
  readonly authorizer: AclAuthorizer;
  readonly #requester: Requester;
  readonly #onDenied: (denial: Denial) => void;
  /** By name, then by operation and resource type. A key of all three would be a new string for each request. */
  readonly #decisions = new BoundedMap<string, Map<number, boolean>>(MAX_REMEMBERED_NAMES);

  constructor(authorizer: AclAuthorizer, requester: Requester, onDenied: (denial: Denial) => void) {
    this.authorizer = authorizer;
    this.#requester = requester;
    this.#onDenied = onDenied;
  }

  allows(operation: Operation, resourceType: ResourceType, resourceName: string): boolean {
    const isAllowed = this.has(operation, resourceType, resourceName);
    if (!isAllowed) this.#onDenied({ operation, resourceType, resourceName });
    return isAllowed;
  }

  has(operation: Operation, resourceType: ResourceType, resourceName: string): boolean {
    const key = (operation << 8) | resourceType;
    const known = this.#decisions.get(resourceName)?.get(key);
    if (known !== undefined) return known;
    const { isAllowed } = this.authorizer.decide(this.#requester, operation, resourceType, resourceName);
    if (resourceName.length > MAX_REMEMBERED_NAME_LENGTH) return isAllowed;
    this.#decisions.set(resourceName, (this.#decisions.get(resourceName) ?? new Map()).set(key, isAllowed));
    return isAllowed;
  }

  allowsSome(operation: Operation, resourceType: ResourceType): boolean {
    return this.authorizer.allowsSome(this.#requester, operation, resourceType);
  }
}
