/** Authorizes a request against its client's permissions. */
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import type { Access } from '../../../common/security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../../common/security/acl-types.ts';
import { RESOURCE_TYPE } from '../../metadata/config-resource.ts';
import { errorResponse } from './error-response.ts';
import type { CheckedRequest, Handler } from './handler.ts';
import { deniedError, type RequiredPermission, type RequiredPermissions } from './required-permissions.ts';

type Values = Readonly<Record<string, unknown>>;
type TopicNames = (id: Uuid) => string | undefined;

export function checkPermissions(
  { api, permissions }: Pick<Handler, 'api' | 'permissions'>,
  request: unknown,
  version: number,
  { access, topicName }: { readonly access: Access; readonly topicName: TopicNames },
): CheckedRequest {
  if (typeof permissions === 'string') return { request, denied: undefined };
  let remaining = request as Values;
  let denied: Values | undefined;
  for (const permission of permissions) {
    const { items: field, operation } = permission;
    const items = itemsToCheck(permission, remaining, access);
    const rejected = new Map<ResourceType, unknown[]>();
    const allowed = items.filter((item) => {
      const resource = resourceOf(permission, item, topicName);
      if (resource === undefined || access.allows(operation, resource.type, resource.name)) return true;
      if (!rejected.has(resource.type)) rejected.set(resource.type, []);
      rejected.get(resource.type)!.push(item);
      return false;
    });
    for (const [type, some] of rejected) {
      const isWhole = field === undefined || permission.all === true;
      const failed = isWhole ? remaining : { ...remaining, [field]: some };
      denied = merge(errorResponse(api, version, failed, deniedError(type), { onlyItems: !isWhole }), denied);
      if (isWhole) return { request: undefined, denied };
    }
    if (rejected.size > 0 && allowed.length === 0) return { request: undefined, denied };
    if (rejected.size > 0) remaining = { ...remaining, [field!]: allowed };
  }
  return { request: remaining, denied };
}

/** Whether `checkPermissions` would deny nothing. It reports no denials, so that they are not logged twice. */
export function hasAllPermissions(
  permissions: RequiredPermissions,
  request: unknown,
  access: Access,
  topicName: TopicNames,
): boolean {
  if (typeof permissions === 'string') return true;
  for (const permission of permissions) {
    for (const item of itemsToCheck(permission, request as Values, access)) {
      const resource = resourceOf(permission, item, topicName);
      if (resource !== undefined && !access.has(permission.operation, resource.type, resource.name)) return false;
    }
  }
  return true;
}

/** The parts of the request that each name a resource on which the client needs the permission. */
function itemsToCheck(
  { items, orOnCluster, appliesTo }: RequiredPermission,
  request: Values,
  access: Access,
): readonly unknown[] {
  if (appliesTo?.(request) === false) return [];
  if (orOnCluster !== undefined && access.has(orOnCluster, ResourceType.cluster, CLUSTER_NAME)) return [];
  return items === undefined ? [request] : ((request[items] ?? []) as readonly unknown[]);
}

interface Resource {
  readonly type: ResourceType;
  readonly name: string;
}

const CLUSTER: Resource = { type: ResourceType.cluster, name: CLUSTER_NAME };

/** Undefined if there is nothing to check: the field is null, or the topic id is unknown. */
function resourceOf(
  { resourceType, name: field }: RequiredPermission,
  item: unknown,
  topicName: TopicNames,
): Resource | undefined {
  if (resourceType === ResourceType.cluster) return CLUSTER;
  const values = typeof item === 'string' ? { name: item } : (item as Values);
  const value = values[field ?? 'name'];
  if (resourceType === 'config resource') {
    const type = CONFIG_RESOURCES.get(Number(values['resourceType']));
    return type === undefined ? CLUSTER : { type, name: String(value) };
  }
  const { topicId } = values;
  const usesId = resourceType === ResourceType.topic && typeof topicId === 'string' && topicId !== ZERO_UUID;
  const name = usesId ? topicName(topicId) : value;
  return typeof name === 'string' ? { type: resourceType, name } : undefined;
}

const CONFIG_RESOURCES: ReadonlyMap<number, ResourceType> = new Map([
  [RESOURCE_TYPE.TOPIC, ResourceType.topic],
  [RESOURCE_TYPE.GROUP, ResourceType.group],
]);

/** Adds the items of the second response to the first. All other fields are those of the first. */
export function merge(response: Values, added: Values | undefined): Values {
  if (added === undefined) return response;
  const merged = Object.entries(response).map(([name, value]) => {
    const more = added[name];
    return [name, Array.isArray(value) && Array.isArray(more) ? [...value, ...more] : value];
  });
  return Object.fromEntries(merged);
}
