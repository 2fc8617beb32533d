/** Plans the creation and deletion of ACLs. */

import { type Acl, encodeAcl } from '../../../client/admin/acls.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { nearestName } from '../../../common/base/text/suggest.ts';
import { canMatchHost } from '../../../common/security/acl-hosts.ts';
import { aclNameWarnings, matchesNoTopic } from '../../../common/security/acl-names.ts';
import { WILDCARD } from '../../../common/security/acl-types.ts';
import { creationProblem } from '../../../common/security/acl-validation.ts';
import { listedGroups } from '../cluster/all-groups.ts';
import { readAuthorizerOptions } from '../cluster/authorizer-options.ts';
import { aclsAfter, type Credential, lockoutWarnings, missingAlterPermission } from './cluster-access.ts';
import { idsOf } from './data-loss.ts';
import { whoLosesPermissions } from './lost-permissions.ts';
import type { Plan } from './plan.ts';
import { unmatchedWarnings } from './unmatched-acls.ts';
import { formatAcl, spaceWarnings } from './users.ts';

export interface AclChange {
  readonly created?: readonly Acl[];
  readonly deleted?: readonly Acl[];
}

export async function planAclChange(cluster: Cluster, { created = [], deleted = [] }: AclChange): Promise<Plan> {
  const users = await new Admin(cluster).listUsers().catch(recoverWith([]));
  const acls = await new Admin(cluster).describeAcls().catch((error: unknown) => {
    if (error instanceof SluiceError) return error;
    throw error;
  });
  const names = new Set(created.flatMap(({ principal }) => /^User:(.+)/s.exec(principal)?.[1] ?? []));
  const steps = Object.entries({ create: created, delete: deleted }).filter(([, each]) => each.length > 0);
  return {
    action:
      steps.map(([verb, each]) => `${verb} ${formatCounted(each.length, 'ACL')}`).join(', and ') ||
      'leave the ACLs unchanged',
    targets: steps.flatMap(([change, each]) => each.map((acl) => ({ ...(steps.length > 1 && { change }), ...acl }))),
    warnings: [
      ...(await lockoutWarnings(cluster, users, { createdAcls: created, deletedAcls: deleted })),
      ...(acls instanceof SluiceError
        ? uncheckedWarnings({ created, deleted })
        : await accessWarnings(cluster, { acls, users }, { created, deleted })),
      ...new Set(created.flatMap(unmatchedWarnings)),
      ...new Set(created.flatMap(denyAllWarnings)),
      ...aclNameWarnings(created),
      ...new Set(created.flatMap(starWarnings)),
      ...[...names].flatMap((name) => unknownUserWarnings(name, users)),
    ],
    refusal: (await missingAlterPermission(cluster)) ?? whyInvalid(acls, { created, deleted }),
    identity: Object.fromEntries(deleted.map((acl) => [`the ACL of ${acl.principal} to ${formatAcl(acl)}`, true])),
  };
}

async function accessWarnings(
  cluster: Cluster,
  { acls, users }: { readonly acls: readonly Acl[]; readonly users: readonly Credential[] },
  { created, deleted }: Required<AclChange>,
): Promise<string[]> {
  const covers = (type: Acl['resourceType']) => [...created, ...deleted].some((acl) => acl.resourceType === type);
  const [options, topics, groups] = await Promise.all([
    readAuthorizerOptions(cluster).catch(recoverWith(undefined)),
    covers('topic') ? new Admin(cluster).listTopics().catch(recoverWith([])) : [],
    covers('group') ? listedGroups(cluster).catch(recoverWith([])) : [],
  ]);
  const resources = { topic: topics.flatMap(({ name, internal }) => (internal ? [] : name)), group: idsOf(groups) };
  const state = { acls, options, users: users.map(({ name }) => name), resources };
  return whoLosesPermissions(state, { createdAcls: created, deletedAcls: deleted });
}

function uncheckedWarnings({ created, deleted }: Required<AclChange>): string[] {
  const restricts =
    created.some((acl) => acl.permission === 'deny') || deleted.some((acl) => acl.permission === 'allow');
  return restricts ? ['The ACLs cannot be read, so it is unknown who loses read or write access.'] : [];
}

function denyAllWarnings(acl: Acl): string[] {
  if (acl.permission !== 'deny' || acl.principal !== `User:${WILDCARD}`) return [];
  if (!canMatchHost(acl.host) || matchesNoTopic(acl)) return [];
  return ['Denying User:* blocks every user except super users, even users with an ACL that allows access.'];
}

function whyInvalid(acls: readonly Acl[] | SluiceError, { created, deleted }: Required<AclChange>): string | undefined {
  if (acls instanceof SluiceError) {
    if (acls.code === 'SECURITY_DISABLED') return 'the cluster has no authorizer';
  } else if (created.length === 0 && deleted.length > 0) {
    if (aclsAfter(acls, { deletedAcls: deleted }).length === acls.length) return 'there is no such ACL';
  }
  return created
    .map(encodeAcl)
    .map((codes) => creationProblem({ ...codes, resourcePatternType: codes.patternType }))
    .find((problem) => problem !== undefined);
}

/**
 * Unlike topic names, group IDs and transactional IDs may contain `*`, so such an ACL is valid but probably a mistake.
 */
function starWarnings({ resourceType, resourceName: name }: Acl): string[] {
  if (!['group', 'transactionalId'].includes(resourceType) || name === WILDCARD || !name.endsWith('*')) return [];
  return [
    `The * in "${name}" matches only a literal *. To match all names that begin with "${name.slice(0, -1)}", use a prefixed ACL without the *.`,
  ];
}

/**
 * Users who authenticate with certificates or tokens cannot be listed, so warn only about names that look like typos.
 */
function unknownUserWarnings(name: string, users: readonly Credential[]): string[] {
  const known = users.map((user) => user.name);
  if (name === WILDCARD || known.includes(name)) return [];
  const nearest = name === name.trim() ? nearestName(name, known) : undefined;
  return nearest === undefined ? spaceWarnings(name) : [`There is no SCRAM user ${name}. Did you mean ${nearest}?`];
}
