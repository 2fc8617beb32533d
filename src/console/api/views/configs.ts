/** Configs of topics, brokers and groups, with the source of each value. */

import { allOrThrow } from '../../../client/admin/outcome.ts';
import { listOf, mapOf, text } from '../../../client/arguments.ts';
import { invalidRequest, RequestError } from '../../../http/request-error.ts';
import { checkedBody } from '../../../http/validation.ts';
import type { ChangeConfigsRequest, ConfigEntry, ConfigResourceType, Done } from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';

const TYPES: readonly string[] = ['topic', 'broker', 'group'] satisfies ConfigResourceType[];

export const configRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/configs/:type/:name', handle: describeConfigs },
  { method: 'PATCH', path: '/api/configs/:type/:name', handle: changeConfigs },
];

function resourceOf({ params }: ApiRequest): { readonly type: ConfigResourceType; readonly name: string } {
  const { type, name } = params;
  if (!TYPES.includes(type!))
    throw new RequestError(404, 'NOT_FOUND', `There are only configs of ${TYPES.join(', ')}.`);
  // Requests for a broker go to the broker with this number.
  if (type === 'broker' && !/^\d{0,10}$/.test(name!)) {
    throw new RequestError(404, 'BROKER_NOT_AVAILABLE', `There is no broker ${name}.`);
  }
  return { type: type as ConfigResourceType, name: name! };
}

async function describeConfigs(request: ApiRequest): Promise<ConfigEntry[]> {
  const settings = { synonyms: true, documentation: true };
  const [described] = allOrThrow(await request.admin.describeConfigs([resourceOf(request)], settings));
  return described!.entries
    .map((entry) => ({
      name: entry.name,
      value: entry.value,
      source: entry.source,
      isDefault: entry.source === 'default',
      isReadOnly: entry.readOnly,
      isSensitive: entry.sensitive,
      type: entry.type,
      documentation: entry.documentation,
      synonyms: entry.synonyms,
    }))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

async function changeConfigs(request: ApiRequest): Promise<Done> {
  const checks = { set: mapOf(text), reset: listOf(text) };
  const { set = {}, reset: remove = [] } = checkedBody<ChangeConfigsRequest>(request.body, {}, checks);
  if (Object.keys(set).length + remove.length === 0) throw invalidRequest('give set or reset');
  const both = remove.find((name) => Object.hasOwn(set, name));
  if (both !== undefined) throw invalidRequest(`${both} is in both set and reset`);
  allOrThrow(await request.admin.alterConfigs([{ ...resourceOf(request), set, remove }]));
  return {};
}
