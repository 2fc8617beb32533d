/**
 * Finds who loses read or write access in an ACL change, by running the brokers' authorizer on the old and new ACLs.
 */
import type { Acl } from '../../../client/admin/acls.ts';
import type { AclAuthorizer, AclAuthorizerOptions } from '../../../common/security/acl-authorizer.ts';
import { canMatchHost } from '../../../common/security/acl-hosts.ts';
import { matchesNoTopic } from '../../../common/security/acl-names.ts';
import { CLUSTER_NAME, ResourceType, WILDCARD } from '../../../common/security/acl-types.ts';
import { Operation } from '../../../common/security/operations.ts';
import { type AccessChange, aclsAfter, authorizerOf } from './cluster-access.ts';
import { countedNames, nameList } from './name-list.ts';
import { canMatchPrincipal } from './unmatched-acls.ts';

export interface Permissions {
  readonly acls: readonly Acl[];
  /** Undefined if the authorizer options cannot be read. */
  readonly options: AclAuthorizerOptions | undefined;
  /** SCRAM users. Other principals are known only from ACLs. */
  readonly users: readonly string[];
  /** The names of existing resources. */
  readonly resources: Partial<Record<Acl['resourceType'], readonly string[]>>;
}

/** Clients look up a topic or a coordinator first, so denying Describe blocks them too. */
const ACTIVITIES = [
  { type: 'topic', needs: ['write', 'describe'], verb: 'write to', noun: 'topic' },
  { type: 'topic', needs: ['read', 'describe'], verb: 'read', noun: 'topic' },
  { type: 'group', needs: ['read', 'describe'], verb: 'read as a member of', noun: 'group' },
  { type: 'transactionalId', needs: ['write', 'describe'], verb: 'write with', noun: 'transactional ID' },
  { type: 'cluster', needs: ['clusterAction'], verb: 'replicate as a broker of', noun: 'cluster' },
] as const;

const EVERYONE = `User:${WILDCARD}`;
const MAX_CHECKS = 200_000;
const MAX_WARNINGS = 20;

export function whoLosesPermissions(state: Permissions, change: AccessChange): string[] {
  const { acls, options, users } = state;
  const changed = [...(change.createdAcls ?? []), ...(change.deletedAcls ?? [])];
  const all = [...acls, ...changed];
  const authorizers = [authorizerOf(acls, options), authorizerOf(aclsAfter(acls, change), options)] as const;
  // Adding the first ACL to an open resource locks out everyone that the ACL does not name.
  const affectsAll = options?.allowsWithoutAcl === true || changed.some(({ principal }) => principal === EVERYONE);
  const known = [...users.map((name) => `User:${name}`), ...all.map(({ principal }) => principal), EVERYONE];
  // A principal that is allowed something may be real despite its look, such as the CN of a wildcard certificate.
  const allowed = new Set(acls.filter(({ permission }) => permission === 'allow').map(({ principal }) => principal));
  const principals = [...new Set(affectsAll ? known : changed.map(({ principal }) => principal))].filter(
    (principal) => allowed.has(principal) || canMatchPrincipal(principal),
  );
  const losers = new Map<string, string[]>();
  let checks = 0;
  for (const principal of principals) {
    // A client does not know which source address the brokers see. The wildcard represents every address that no ACL
    // names.
    const own = all.filter((acl) => acl.principal === principal || acl.principal === EVERYONE);
    const hosts = [...new Set([WILDCARD, ...own.map(({ host }) => host)])].filter(canMatchHost);
    for (const activity of ACTIVITIES) {
      const names = namesToCheck(state, changed, activity.type);
      checks += (names.length + all.length) * hosts.length;
      if (checks > MAX_CHECKS) return [...sentences(losers, options), 'There are too many ACLs to check all users.'];
      const loss = lossOf(authorizers, { principal, hosts, names }, activity);
      if (loss !== undefined) losers.getOrInsert(loss, []).push(principal);
    }
  }
  return sentences(losers, options);
}

/** Describes the access that a principal loses, for example `write to 1 topic (orders)`. */
function lossOf(
  [before, after]: readonly [AclAuthorizer, AclAuthorizer],
  { principal, hosts, names }: { principal: string; hosts: readonly string[]; names: readonly string[] },
  { type, needs, verb, noun }: (typeof ACTIVITIES)[number],
): string | undefined {
  const at = principal.indexOf(':');
  const who = { type: principal.slice(0, at), name: principal.slice(at + 1), tokenAuthenticated: false };
  const allows = (authorizer: AclAuthorizer, name: string, host: string): boolean =>
    needs.every((need) => {
      const requester = { principal: who, host: host.split('/')[0]! };
      return authorizer.decide(requester, Operation[need], ResourceType[type], name).isAllowed;
    });
  const lost = names.filter((name) => hosts.some((host) => allows(before, name, host) && !allows(after, name, host)));
  if (lost.length === 0) return undefined;
  const isPartial = lost.every((name) => hosts.some((host) => allows(after, name, host)));
  const what = type === 'cluster' ? 'the cluster' : countedNames(lost, noun);
  return `${verb} ${what}${isPartial ? ' from some addresses' : ''}`;
}

/**
 * Returns the existing resources that the change covers. A pattern that matches none represents resources created
 * later.
 */
function namesToCheck({ acls, resources }: Permissions, changed: readonly Acl[], type: Acl['resourceType']): string[] {
  const patterns = changed.filter(({ resourceType }) => resourceType === type);
  if (patterns.length === 0) return [];
  if (type === 'cluster') return [CLUSTER_NAME];
  const existing = resources[type] ?? [];
  const future = [...acls, ...patterns]
    .filter((acl) => acl.resourceType === type && !matchesNoTopic(acl) && !existing.some((name) => covers(acl, name)))
    .map(({ patternType, resourceName }) => (patternType === 'prefixed' ? `${resourceName}*` : resourceName));
  return [...new Set([...existing, ...future])].filter((name) => patterns.some((acl) => covers(acl, name))).sort();
}

function covers({ patternType, resourceName }: Acl, name: string): boolean {
  return patternType === 'prefixed'
    ? name.startsWith(resourceName)
    : resourceName === WILDCARD || resourceName === name;
}

function sentences(losers: ReadonlyMap<string, readonly string[]>, options: Permissions['options']): string[] {
  const exception = options === undefined ? ', except for super users' : '';
  const all = [...losers].map(([loss, principals]) => {
    const names = principals.filter((each) => each !== EVERYONE);
    const others = names.length === 0 ? 'Users without their own ACLs' : `${nameList(names)} and other users`;
    return `${principals.includes(EVERYONE) ? others : nameList(names)} can no longer ${loss}${exception}.`;
  });
  return all.length > MAX_WARNINGS ? [...all.slice(0, MAX_WARNINGS), 'More users lose access too.'] : all;
}
