/** DescribeAcls (29), CreateAcls (30) and DeleteAcls (31), versions 1-3. Without access control, they fail as in Kafka. */
import { createAcls } from '../../../../common/protocol/apis/create-acls.ts';
import { deleteAcls } from '../../../../common/protocol/apis/delete-acls.ts';
import {
  type DescribeAclsRequest,
  type DescribeAclsResponse,
  describeAcls,
} from '../../../../common/protocol/apis/describe-acls.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { filterProblem, matchesFilter } from '../../../../common/security/acl-filter.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

const DISABLED = { errorCode: ErrorCode.SECURITY_DISABLED, errorMessage: 'No authorizer is configured on the broker.' };

export const handleDescribeAcls = ({ accessControl, quorum }: BrokerServices) =>
  handler(describeAcls, [onCluster(Operation.describe)], (request): DescribeAclsResponse => {
    if (accessControl.authorizer === undefined) return { ...DISABLED, resources: [] };
    const errorMessage = filterProblem(request);
    if (errorMessage !== undefined) return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage, resources: [] };
    return { errorCode: ErrorCode.NONE, errorMessage: '', resources: resourcesOf(quorum.image(), request) };
  });

type Resource = DescribeAclsResponse['resources'][number];

/** Groups the matching ACLs by resource. */
function resourcesOf({ security }: MetadataImage, filter: DescribeAclsRequest): Resource[] {
  const resources = new Map<string, Resource & { readonly acls: Resource['acls'][number][] }>();
  for (const entry of security.acls.values()) {
    if (!matchesFilter(entry, filter)) continue;
    const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = entry;
    const key = `${resourceType} ${patternType} ${resourceName}`;
    const resource = resources.get(key) ?? { resourceType, resourceName, patternType, acls: [] };
    resources.set(key, resource);
    resource.acls.push({ principal, host, operation, permissionType });
  }
  return [...resources.values()];
}

export const handleCreateAcls = ({ accessControl, controller }: BrokerServices) =>
  handler(
    createAcls,
    [onCluster(Operation.alter)],
    (request) =>
      accessControl.authorizer === undefined
        ? { results: request.creations.map(() => DISABLED) }
        : controller.createAcls(request),
    { forController: true },
  );

export const handleDeleteAcls = ({ accessControl, controller }: BrokerServices) =>
  handler(
    deleteAcls,
    [onCluster(Operation.alter)],
    (request) =>
      accessControl.authorizer === undefined
        ? { filterResults: request.filters.map(() => ({ ...DISABLED, matchingAcls: [] })) }
        : controller.deleteAcls(request),
    { forController: true },
  );
