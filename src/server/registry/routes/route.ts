/** What a route declares, and what it gets of a request. */

import type { Clock } from '../../../common/base/clock.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import type { Operation } from '../../../common/security/operations.ts';
import type { Params, RoutePattern } from '../../http/router.ts';
import type { SchemaChecker } from '../checker/schema-checker.ts';
import { RegistryCode, RegistryError } from '../errors.ts';
import type { Scope } from '../operations/settings.ts';
import { type RegistryAccess, type Right, titleOf } from '../rights.ts';
import type { OtherFields, RegistryState } from '../store/registry-state.ts';
import type { SchemaStore } from '../store/schema-store.ts';

export interface Route extends RoutePattern {
  /** Null if every user may use the route. */
  readonly right: Right | null;
  /** Another operation on the subject that is enough for some requests. */
  readonly lesserRight?: { readonly operation: Operation; readonly isEnoughFor: (call: Call) => boolean };
  /** The path names a subject, not a context, and an alias stands for its target. */
  readonly isOfSubject?: true;
  /** The route answers from the copy as it is. All others run after the copy has caught up with the leader. */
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
  /** Whether the client has the right of the route on a subject. */
  readonly allowed: (subject: string) => boolean;
  /** Of a path that begins with `/contexts/NAME`. */
  readonly context: string | undefined;
  /** What the path names. */
  readonly scope: Scope;
  /** The same for routes with `isOfSubject`. */
  readonly subject: string;
  readonly params: Params;
  readonly query: URLSearchParams;
  readonly body: OtherFields;
}

export function checkRight(access: RegistryAccess, operation: Operation, scope: Scope): void {
  if (access.allows(operation, scope ?? undefined)) return;
  const target = scope === null ? 'the registry' : `Subject: ${clipText(scope)}`;
  const acl = access.aclFor?.(operation, scope ?? undefined);
  const remedy = acl === undefined ? '' : `. It needs ${acl}.`;
  throw new RegistryError(
    RegistryCode.forbidden,
    `User is denied operation ${titleOf(operation)} on ${target}${remedy}`,
  );
}
