/** Creates and deletes ACLs. */

import type { Random } from '../../common/base/random.ts';
import { newUuid } from '../../common/base/uuid.ts';
import type { CreateAclsRequest, CreateAclsResponse } from '../../common/protocol/apis/create-acls.ts';
import type { DeleteAclsRequest, DeleteAclsResponse } from '../../common/protocol/apis/delete-acls.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { filterProblem, matchesFilter } from '../../common/security/acl-filter.ts';
import { creationProblem } from '../../common/security/acl-validation.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { supports } from '../metadata/metadata-version.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import type { AccessControlEntry } from '../metadata/security-image.ts';
import { type ApiError, levelTooLow } from './api-error.ts';
import type { Decision } from './pending-image.ts';

/** Kafka's limit on the number of records in one operation. */
const MAX_RECORDS = 10_000;
/** Higher than `MAX_RECORDS` because filters may overlap. */
const MAX_MATCHES = 10 * MAX_RECORDS;

export function createAcls(
  image: MetadataImage,
  { creations }: CreateAclsRequest,
  { random }: { readonly random: Random },
): Decision<CreateAclsResponse> {
  const existing = new Set([...image.security.acls.values()].map(contentOf));
  const records: MetadataRecord[] = [];
  const results = creations.map((creation) => {
    const problem = creationProblem(creation);
    if (problem !== undefined) return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem };
    if (creation.host.includes('/') && !supports(image, 'subnetAcls')) return levelTooLow('A subnet ACL', 'subnetAcls');
    const { resourcePatternType: patternType, ...rest } = creation;
    const entry = { ...rest, patternType, id: newUuid(random) };
    const content = contentOf(entry);
    if (!existing.has(content)) records.push(newRecord('accessControlEntry', entry));
    existing.add(content);
    // For this API and DescribeAcls, Kafka sends an empty string if there is no error.
    return { errorCode: ErrorCode.NONE, errorMessage: '' };
  });
  if (records.length > MAX_RECORDS) {
    const error = {
      errorCode: ErrorCode.POLICY_VIOLATION,
      errorMessage: `A request can create at most ${MAX_RECORDS} ACLs.`,
    };
    return { records: [], result: createAclsErrorResponse({ creations }, error) };
  }
  return { records, result: { results } };
}

export function createAclsErrorResponse({ creations }: CreateAclsRequest, error: ApiError): CreateAclsResponse {
  return { results: creations.map(() => error) };
}

/** A key for detecting duplicate ACLs: every field except the ID. */
function contentOf(entry: AccessControlEntry): string {
  const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = entry;
  return JSON.stringify([resourceType, patternType, operation, permissionType, resourceName, principal, host]);
}

export function deleteAcls({ security }: MetadataImage, { filters }: DeleteAclsRequest): Decision<DeleteAclsResponse> {
  const reject = (errorMessage: string): Decision<DeleteAclsResponse> => ({
    records: [],
    result: deleteAclsErrorResponse({ filters }, { errorCode: ErrorCode.INVALID_REQUEST, errorMessage }),
  });
  // Each filter is compared with all ACLs, and the response repeats an ACL for each filter that matches it.
  if (filters.length > MAX_RECORDS)
    return reject(`Cannot apply more than ${MAX_RECORDS} filters in a single delete operation.`);
  const all = [...security.acls.values()];
  let matches = 0;
  const deleted = new Set<string>();
  const filterResults = filters.map((filter) => {
    const problem = filterProblem(filter);
    if (problem !== undefined) {
      return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem, matchingAcls: [] };
    }
    const matching = matches > MAX_MATCHES ? [] : all.filter((entry) => matchesFilter(entry, filter));
    matches += matching.length;
    for (const { id } of matching) deleted.add(id);
    const matchingAcls = matching.map(({ id: _, ...entry }) => {
      return { errorCode: ErrorCode.NONE, errorMessage: null, ...entry };
    });
    return { errorCode: ErrorCode.NONE, errorMessage: null, matchingAcls };
  });
  if (deleted.size > MAX_RECORDS || matches > MAX_MATCHES) {
    return reject(`Cannot remove more than ${MAX_RECORDS} ACLs in a single delete operation.`);
  }
  const records = [...deleted].map((id) => newRecord('removeAccessControlEntry', { id }));
  return { records, result: { filterResults } };
}

export function deleteAclsErrorResponse({ filters }: DeleteAclsRequest, error: ApiError): DeleteAclsResponse {
  return { filterResults: filters.map(() => ({ ...error, matchingAcls: [] })) };
}
