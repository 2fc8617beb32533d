/** Configs of topics, brokers and groups, with the source of each value. */

import type { ConfigChange, ConfigResource } from '../../../../client/admin/configs.ts';
import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { listOf, mapOf, text } from '../../../../client/base/arguments.ts';
import { unlessSilent } from '../../../../client/cluster/silent-brokers.ts';
import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import { sluiceQuery } from '../../../../common/protocol/apis/sluice-query.ts';
import { whyWithoutEffect } from '../../../../server/config/without-effect.ts';
import { invalidRequest, RequestError } from '../../../../server/http/request-error.ts';
import { checkedBody } from '../../../../server/http/validation.ts';
import { checkNoLockout, planConfigChange } from '../../../inspect/plans/configs.ts';
import { validated } from '../../../inspect/plans/rejections.ts';
import type { ChangeConfigsRequest, ConfigEntry, ConfigResourceType, Done } from '../api-types.ts';
import { READS_CONFIGS } from '../missing-permission.ts';
import type { ApiRequest, Route } from '../route.ts';

const TYPES: readonly string[] = ['topic', 'broker', 'group'] satisfies ConfigResourceType[];

const MAX_CONNECT_WAIT_MS = 1000;

export const configRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/configs/:type/:name', needs: READS_CONFIGS, handle: describeConfigs },
  {
    method: 'PATCH',
    path: '/api/configs/:type/:name',
    plan: async (request) => {
      const plan = await planConfigChange(request.cluster, changeOf(request));
      return validated(plan, () => changeConfigs(request, { validateOnly: true }));
    },
    handle: changeConfigs,
  },
];

function resourceOf({ params }: ApiRequest): { readonly type: ConfigResourceType; readonly name: string } {
  const { type, name } = params;
  if (!TYPES.includes(type!))
    throw new RequestError(404, 'NOT_FOUND', `The resource type must be one of ${TYPES.join(', ')}.`);
  // Broker config requests are routed by broker id, so the name must be numeric.
  if (type === 'broker' && !/^\d{0,10}$/.test(name!)) {
    throw new RequestError(404, 'BROKER_NOT_AVAILABLE', `There is no broker ${name}.`);
  }
  return { type: type as ConfigResourceType, name: name! };
}

async function describeConfigs(request: ApiRequest): Promise<ConfigEntry[]> {
  const resource = resourceOf(request);
  const describe = (signal?: AbortSignal) =>
    request.admin.describeConfigs([resource], { synonyms: true, documentation: true, signal });
  const isOfOneBroker = resource.type === 'broker' && resource.name !== '';
  const [described] = allOrThrow(
    await (isOfOneBroker ? unlessSilent(request.cluster, Number(resource.name), describe) : describe()),
  );
  const isSluice = await isServedBySluice(request, resource);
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
      withoutEffect: (isSluice ? whyWithoutEffect(resource.type, entry.name) : undefined) ?? null,
      synonyms: entry.synonyms,
    }))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

/** In a mixed cluster, topic and group configs that Sluice ignores still take effect on the Apache Kafka brokers. */
async function isServedBySluice({ cluster }: ApiRequest, { type, name }: ConfigResource): Promise<boolean> {
  await cluster.retrying(undefined, () => cluster.fetchMetadata([]));
  const ids = type === 'broker' && name !== '' ? [Number(name)] : cluster.brokers.map(({ id }) => id);
  // Brokers that do not answer soon must not hold up the page.
  const answers: boolean[] = [];
  const asked = Promise.allSettled(
    ids.map(async (id) => answers.push((await cluster.connection(id)).versions.serves(sluiceQuery))),
  );
  await withTimeout(cluster.dependencies.clock, MAX_CONNECT_WAIT_MS, asked);
  return answers.length > 0 && !answers.includes(false);
}

async function changeConfigs(request: ApiRequest, { validateOnly = false } = {}): Promise<Done> {
  const change = changeOf(request);
  checkNoLockout(change);
  allOrThrow(await request.admin.alterConfigs([change], { validateOnly }));
  return {};
}

function changeOf(request: ApiRequest): ConfigChange {
  const checks = { set: mapOf(text), reset: listOf(text) };
  const { set = {}, reset: remove = [] } = checkedBody<ChangeConfigsRequest>(request.body, {}, checks);
  if (Object.keys(set).length + remove.length === 0) throw invalidRequest('set or reset is required');
  const both = remove.find((name) => Object.hasOwn(set, name));
  if (both !== undefined) throw invalidRequest(`${both} is in both set and reset`);
  return { ...resourceOf(request), set, remove };
}
