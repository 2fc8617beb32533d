/** Finds out whether ACLs may hide anything from the user. */
import type { Acl } from '../../../../client/admin/acls.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { recoverWith } from '../../../../common/base/errors.ts';
import { WILDCARD } from '../../../../common/security/acl-types.ts';
import { allowedClusterOperations } from '../../../inspect/cluster/allowed-operations.ts';
import { readAuthorizerOptions } from '../../../inspect/cluster/authorizer-options.ts';
import { currentCredential } from '../../../inspect/plans/cluster-access.ts';
import type { ResourceKind, Visibility } from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';

export const visibilityRoutes: readonly Route[] = [{ method: 'GET', path: '/api/visibility', handle: readVisibility }];

const RESOURCE_TYPES: Readonly<Record<ResourceKind, Acl['resourceType']>> = {
  topics: 'topic',
  groups: 'group',
  transactions: 'transactionalId',
};
const KINDS = Object.keys(RESOURCE_TYPES) as ResourceKind[];
const ANY_USER = 'User:*';
const IMPLY_DESCRIBE: readonly Acl['operation'][] = ['all', 'describe', 'read', 'write', 'delete', 'alter'];

export async function readVisibility({ cluster, admin }: ApiRequest): Promise<Visibility> {
  // Check first, because a denied request would appear as "Access denied" in the broker's log.
  const mayDescribeCluster = (await allowedClusterOperations(cluster)).includes('describe');
  if (!mayDescribeCluster) return { seesAll: [], mayDescribeCluster };
  const principal = principalOf(cluster);
  const options = await readAuthorizerOptions(cluster).catch(recoverWith(undefined));
  if (principal !== undefined && options?.superUsers.has(principal)) return { seesAll: KINDS, mayDescribeCluster };
  const acls = await admin.describeAcls().catch(recoverWith(undefined, 'SECURITY_DISABLED'));
  if (acls === undefined) return { seesAll: KINDS, mayDescribeCluster };
  const seesAll = KINDS.filter((kind) => {
    const ofKind = acls.filter(({ resourceType }) => resourceType === RESOURCE_TYPES[kind]);
    return ofKind.length === 0 ? options?.allowsWithoutAcl === true : allowDescribingAll(ofKind, principal);
  });
  return { seesAll, mayDescribeCluster };
}

/** Undefined for certificates and tokens, from which only the brokers can derive it. */
function principalOf(cluster: Cluster): string | undefined {
  const { tls, sasl } = cluster.options.connection;
  const name = !tls && sasl === undefined ? 'ANONYMOUS' : currentCredential(cluster)?.name;
  return name === undefined ? undefined : `User:${name}`;
}

/** For the ACLs of one resource type. A denial counts if it may apply, and a grant only if it certainly does. */
export function allowDescribingAll(acls: readonly Acl[], principal: string | undefined): boolean {
  const isOwn = (acl: Acl): boolean => acl.principal === ANY_USER || acl.principal === principal;
  const mayDeny = (acl: Acl): boolean =>
    acl.permission === 'deny' && ['all', 'describe'].includes(acl.operation) && (principal === undefined || isOwn(acl));
  const grantsAll = (acl: Acl): boolean =>
    acl.permission === 'allow' &&
    IMPLY_DESCRIBE.includes(acl.operation) &&
    isOwn(acl) &&
    acl.host === WILDCARD &&
    acl.patternType === 'literal' &&
    acl.resourceName === WILDCARD;
  return acls.some(grantsAll) && !acls.some(mayDeny);
}
