/** The declaration of a route, and the request data that its handler receives. */

import type { Clock } from '../../../common/base/clock.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import type { Operation } from '../../../common/security/operations.ts';
import type { Params, RoutePattern } from '../../http/router.ts';
import type { SchemaChecker } from '../checker/schema-checker.ts';
import { RegistryCode, RegistryError } from '../errors.ts';
import type { Scope } from '../operations/settings.ts';
import { type RegistryAccess, type RegistryPermission, titleOf } from '../permissions.ts';
import type { OtherFields, RegistryState } from '../store/registry-state.ts';
import type { SchemaStore } from '../store/schema-store.ts';

export interface Route extends RoutePattern {
  /** Null if every user may use the route. */
  readonly permission: RegistryPermission | null;
  /** An alternative operation on the subject that suffices for some requests. */
  readonly lesserPermission?: { readonly operation: Operation; readonly isEnoughFor: (call: Call) => boolean };
  /** The path names a subject rather than a context, and an alias is resolved to its target. */
  readonly isOfSubject?: true;
  /** The route is served from the cache as is. All other routes run after the cache has caught up with the leader. */
  readonly skipsCatchUp?: true;
  /** Returns the body of the response. */
  readonly handle: (call: Call) => unknown;
}

export interface Call {
  readonly store: SchemaStore;
  readonly state: RegistryState;
  readonly checker: SchemaChecker;
  readonly clusterId: () => string;
  readonly clock: Clock;
  readonly access: RegistryAccess;
  /** Whether the client has the route's permission on a subject. */
  readonly allowed: (subject: string) => boolean;
  /** Set if the path begins with `/contexts/NAME`. */
  readonly context: string | undefined;
  /** The subject, context or global scope that the path refers to. */
  readonly scope: Scope;
  /** Equal to `scope`, for routes with `isOfSubject`. */
  readonly subject: string;
  readonly params: Params;
  readonly query: URLSearchParams;
  readonly body: OtherFields;
}

export function checkPermission(access: RegistryAccess, operation: Operation, scope: Scope): void {
  if (access.allows(operation, scope ?? undefined)) return;
  const target = scope === null ? 'the registry' : `Subject: ${clipText(scope)}`;
  const acl = access.aclFor?.(operation, scope ?? undefined);
  const remedy = acl === undefined ? '' : `. It needs ${acl}.`;
  throw new RegistryError(
    RegistryCode.forbidden,
    `User is denied operation ${titleOf(operation)} on ${target}${remedy}`,
  );
}
