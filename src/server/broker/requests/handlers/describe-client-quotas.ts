/** DescribeClientQuotas (48), versions 0-1: the quotas of entities that match a filter. */

import {
  type DescribeClientQuotasRequest,
  type DescribeClientQuotasResponse,
  describeClientQuotas,
} from '../../../../common/protocol/apis/describe-client-quotas.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { EntityType } from '../../../../common/security/quotas/quota-names.ts';
import type { ApiError } from '../../../controller/api-error.ts';
import type { ClientQuota } from '../../../metadata/security-image.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

type Component = DescribeClientQuotasRequest['components'][number];
type Entity = ClientQuota['entity'];

/** How a component of the filter compares the name of an entity. */
const Match = { exact: 0, default: 1, any: 2 } as const;

export const handleDescribeClientQuotas = ({ quorum }: BrokerServices) =>
  handler(describeClientQuotas, [onCluster(Operation.describeConfigs)], (request) =>
    describe(quorum.image().security.clientQuotas.values(), request),
  );

export function describe(
  quotas: Iterable<ClientQuota>,
  { components, strict }: DescribeClientQuotasRequest,
): DescribeClientQuotasResponse {
  const problem = problemOf(components);
  if (problem !== undefined) return { ...problem, entries: null };
  const entries = new Map<string, { readonly entity: Entity; readonly values: { key: string; value: number }[] }>();
  for (const { entity, key, value } of quotas) {
    if (!components.every((component) => matches(entity, component))) continue;
    if (strict && entity.length !== components.length) continue;
    const id = JSON.stringify(entity.map(({ entityType, entityName }) => [entityType, entityName]).sort());
    const entry = entries.get(id);
    if (entry === undefined) entries.set(id, { entity, values: [{ key, value }] });
    else entry.values.push({ key, value });
  }
  return { errorCode: ErrorCode.NONE, errorMessage: '', entries: [...entries.values()] };
}

function matches(entity: Entity, { entityType, matchType, match }: Component): boolean {
  const part = entity.find((each) => each.entityType === entityType);
  return part !== undefined && (matchType === Match.any || part.entityName === match);
}

function problemOf(components: readonly Component[]): ApiError | undefined {
  const seen = new Set<string>();
  for (const component of components) {
    const problem = componentProblem(component, seen);
    if (problem !== undefined) return problem;
    seen.add(component.entityType);
  }
  if (!seen.has(EntityType.ip) || seen.size === 1) return undefined;
  return invalid('An IP address cannot be combined with a user or client id.');
}

function componentProblem(
  { entityType, matchType, match }: Component,
  seen: ReadonlySet<string>,
): ApiError | undefined {
  if (entityType === '') return invalid('Invalid empty entity type.');
  if (seen.has(entityType)) return invalid(`Entity type ${entityType} cannot appear more than once in the filter.`);
  if (!ENTITY_TYPES.has(entityType)) {
    return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage: `Unsupported entity type ${entityType}` };
  }
  if (matchType !== Match.exact && matchType !== Match.default && matchType !== Match.any) {
    return invalid(`Unknown match type ${matchType}`);
  }
  if (matchType === Match.exact && match === null) return invalid('An exact match needs a name.');
  if (matchType !== Match.exact && match !== null) return invalid(`Match type ${matchType} must have no name.`);
  return undefined;
}

const ENTITY_TYPES: ReadonlySet<string> = new Set(Object.values(EntityType));

function invalid(errorMessage: string): ApiError {
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
}
