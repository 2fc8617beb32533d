/**
 * An ACL-based authorizer, the counterpart of Kafka's StandardAuthorizer. A matching DENY takes precedence over any
 * ALLOW, and super users are allowed everything.
 */
import type { AccessControlEntryRecord } from '../protocol/state/metadata-records.ts';
import { matchesHost } from './acl-hosts.ts';
import { PatternType, Permission, type ResourceType, WILDCARD } from './acl-types.ts';
import { Operation } from './operations.ts';
import type { Principal } from './principal.ts';
import { spellingsOf } from './tls/earlier-names.ts';

type Acl = Readonly<AccessControlEntryRecord>;

export interface AclAuthorizerOptions {
  /** Principals in ACL syntax, for example `User:admin`. */
  readonly superUsers: ReadonlySet<string>;
  /** Whether everybody may use a resource that has no ACLs (`allow.everyone.if.no.acl.found`). */
  readonly allowsWithoutAcl: boolean;
}

/** The principal and client host of a request. */
export interface Requester {
  readonly principal: Principal;
  readonly host: string;
}

export interface Decision {
  readonly isAllowed: boolean;
  /** The deciding ACL, or the reason why no ACL applied. */
  readonly reason: Acl | 'super user' | 'no ACL for the resource' | 'no matching ACL';
}

/** Allowing any of these operations implies Describe. */
const IMPLY_DESCRIBE: ReadonlySet<number> = new Set([
  Operation.read,
  Operation.write,
  Operation.delete,
  Operation.alter,
]);
const ANY_USER = 'User:*';

export class AclAuthorizer {
  readonly #options: AclAuthorizerOptions;
  /** By resource type and name. Includes the wildcard. */
  readonly #literal = new Map<string, Acl[]>();
  /** By resource type and prefix. */
  readonly #prefixed = new Map<string, Acl[]>();
  /** The distinct prefix lengths for each resource type. */
  readonly #prefixLengths = new Map<number, Set<number>>();

  constructor(acls: Iterable<Acl>, options: AclAuthorizerOptions) {
    this.#options = options;
    for (const acl of acls) this.#add(acl);
  }

  #add(acl: Acl): void {
    const { resourceType, resourceName, patternType } = acl;
    const isPrefixed = patternType === PatternType.prefixed;
    const index = isPrefixed ? this.#prefixed : this.#literal;
    const key = keyOf(resourceType, resourceName);
    index.getOrInsert(key, []).push(acl);
    if (!isPrefixed) return;
    this.#prefixLengths.getOrInsertComputed(resourceType, () => new Set()).add(resourceName.length);
  }

  decide(requester: Requester, operation: Operation, resourceType: ResourceType, resourceName: string): Decision {
    if (this.#isSuperUser(requester)) return { isAllowed: true, reason: 'super user' };
    let allowing: Acl | undefined;
    let hasAcls = false;
    const principals = principalTexts(requester.principal);
    for (const acls of this.#aclsFor(resourceType, resourceName)) {
      hasAcls = true;
      for (const acl of acls) {
        if (acl.principal !== ANY_USER && !principals.includes(acl.principal)) continue;
        if (!covers(acl, operation) || !matchesHost(acl.host, requester.host)) continue;
        if (acl.permissionType === Permission.deny) return { isAllowed: false, reason: acl };
        allowing ??= acl;
      }
    }
    if (allowing !== undefined) return { isAllowed: true, reason: allowing };
    if (hasAcls) return { isAllowed: false, reason: 'no matching ACL' };
    return { isAllowed: this.#options.allowsWithoutAcl, reason: 'no ACL for the resource' };
  }

  /** Whether the operation is allowed on at least one resource of the type, which need not exist. */
  allowsSome(requester: Requester, operation: Operation, resourceType: ResourceType): boolean {
    if (this.#isSuperUser(requester)) return true;
    // No ACL has this name, so only wildcard ACLs and `allowsWithoutAcl` decide.
    if (this.decide(requester, operation, resourceType, '\0').isAllowed) return true;
    const prefix = keyOf(resourceType, '');
    for (const index of [this.#literal, this.#prefixed]) {
      for (const [key, acls] of index) {
        if (!key.startsWith(prefix) || acls[0]!.resourceName === WILDCARD) continue;
        if (this.decide(requester, operation, resourceType, acls[0]!.resourceName).isAllowed) return true;
      }
    }
    return false;
  }

  #isSuperUser({ principal }: Requester): boolean {
    return principalTexts(principal).some((text) => this.#options.superUsers.has(text));
  }

  *#aclsFor(resourceType: number, name: string): Generator<readonly Acl[]> {
    const wildcard = this.#literal.get(keyOf(resourceType, WILDCARD));
    if (wildcard !== undefined) yield wildcard;
    const literal = name === WILDCARD ? undefined : this.#literal.get(keyOf(resourceType, name));
    if (literal !== undefined) yield literal;
    for (const length of this.#prefixLengths.get(resourceType) ?? []) {
      if (length > name.length) continue;
      const prefixed = this.#prefixed.get(keyOf(resourceType, name.slice(0, length)));
      if (prefixed !== undefined) yield prefixed;
    }
  }
}

function keyOf(resourceType: number, name: string): string {
  return `${resourceType} ${name}`;
}

function principalTexts({ type, name }: Principal): string[] {
  return spellingsOf(name).map((spelling) => `${type}:${spelling}`);
}

function covers({ operation, permissionType }: Acl, requested: Operation): boolean {
  if (operation === Operation.all || operation === requested) return true;
  if (permissionType === Permission.deny) return false;
  if (requested === Operation.describe) return IMPLY_DESCRIBE.has(operation);
  return requested === Operation.describeConfigs && operation === Operation.alterConfigs;
}
