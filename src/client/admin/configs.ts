/** Describes and changes the configs of topics, brokers, groups and other resources. */

import { SluiceError } from '../../common/base/errors.ts';
import { describeConfigs as describeApi } from '../../common/protocol/apis/describe-configs.ts';
import { incrementalAlterConfigs } from '../../common/protocol/apis/incremental-alter-configs.ts';
import { listConfigResources as listApi } from '../../common/protocol/apis/list-config-resources.ts';
import { metadata } from '../../common/protocol/apis/metadata.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { brokerError } from '../base/errors.ts';
import type { BrokerConnection } from '../cluster/broker-connection.ts';
import type { Cluster, Destination } from '../cluster/cluster.ts';
import { type Outcome, throwIfNotController, toOutcome } from './outcome.ts';
import type { CallSettings, ChangeSettings } from './topics.ts';

/** The config resource types and their protocol codes. */
export const RESOURCE_TYPES = { topic: 2, broker: 4, 'broker-logger': 8, 'client-metrics': 16, group: 32 } as const;
export type ResourceType = keyof typeof RESOURCE_TYPES;

export interface ConfigResource {
  readonly type: ResourceType;
  /** The topic or group name, or the broker ID. An empty name selects the cluster-wide broker defaults. */
  readonly name: string;
}

const SOURCES = [
  'unknown',
  'topic',
  'broker',
  'all brokers',
  'file',
  'default',
  'broker logger',
  'client metrics',
  'group',
] as const;
/** Where the value is set. */
export type ConfigSource = (typeof SOURCES)[number];

const VALUE_TYPES = [
  'unknown',
  'boolean',
  'string',
  'int',
  'short',
  'long',
  'double',
  'list',
  'class',
  'password',
] as const;

export interface ConfigEntry {
  readonly name: string;
  /** Null if the value is sensitive or not set. */
  readonly value: string | null;
  readonly source: ConfigSource;
  readonly readOnly: boolean;
  readonly sensitive: boolean;
  readonly type: (typeof VALUE_TYPES)[number];
  readonly documentation: string | null;
  /** All settings that could determine the value, in order of precedence. */
  readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: ConfigSource }[];
}

export interface DescribeConfigsSettings extends CallSettings {
  readonly synonyms?: boolean;
  /** Whether to include each config's documentation. Not available before Kafka 2.6. */
  readonly documentation?: boolean;
}

export type ConfigDescription = ConfigResource & { readonly entries: readonly ConfigEntry[] };

export interface ConfigsRequest extends ConfigResource {
  /** Names of the configs to return. Default: all. */
  readonly options?: readonly string[];
}

/** Returns the configs in the order of the requests. */
export async function describeConfigs(
  cluster: Cluster,
  resources: readonly ConfigsRequest[],
  settings: DescribeConfigsSettings = {},
): Promise<Outcome<ConfigDescription>[]> {
  const groups = byDestination(resources);
  const described = await Promise.all(
    [...groups].map(async ([destination, group]) => {
      const body = {
        resources: group.map(({ type, name, options }) => ({
          resourceType: RESOURCE_TYPES[type],
          resourceName: name,
          configurationKeys: options ?? null,
        })),
        includeSynonyms: settings.synonyms ?? false,
      };
      return cluster.retrying(settings.signal, async () => {
        const connection = await connectionTo(cluster, destination);
        const includeDocumentation =
          settings.documentation === true && connection.versions.choose(describeApi) >= describeApi.since.documentation;
        return (await connection.request(describeApi, { ...body, includeDocumentation })).results;
      });
    }),
  );
  const results = new Map(described.flat().map((each) => [`${each.resourceType} ${each.resourceName}`, each]));
  return resources.map(({ type, name }) => {
    const result = results.get(`${RESOURCE_TYPES[type]} ${name}`);
    const entries = result?.configs.map((each) => ({
      name: each.name,
      value: each.value,
      source: sourceOf(each.configSource),
      readOnly: each.readOnly,
      sensitive: each.isSensitive,
      type: VALUE_TYPES[each.configType] ?? 'unknown',
      documentation: each.documentation,
      synonyms: each.synonyms.map((synonym) => ({ ...synonym, source: sourceOf(synonym.source) })),
    }));
    const code = result?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
    return toOutcome({ type, name, entries: entries ?? [] }, titleOf({ type, name }), code, result?.errorMessage);
  });
}

export interface ConfigChange extends ConfigResource {
  readonly set?: Readonly<Record<string, string>>;
  /** Configs to reset to their defaults. */
  readonly remove?: readonly string[];
  /** Values to add to list-valued configs. */
  readonly append?: Readonly<Record<string, string>>;
  /** Values to remove from list-valued configs. */
  readonly subtract?: Readonly<Record<string, string>>;
}

const OPERATIONS = { set: 0, remove: 1, append: 2, subtract: 3 } as const;

/** Alters configs incrementally, leaving the others unchanged. Returns the outcomes in the order of `changes`. */
export async function alterConfigs(
  cluster: Cluster,
  changes: readonly ConfigChange[],
  settings: ChangeSettings = {},
): Promise<Outcome<ConfigResource>[]> {
  const altered = await Promise.all(
    [...byDestination(changes)].map(([destination, group]) =>
      cluster.retrying(settings.signal, async () => {
        const connection = await connectionTo(cluster, destination === 'any' ? 'controller' : destination);
        const response = await connection.request(incrementalAlterConfigs, {
          resources: group.map((change) => ({
            resourceType: RESOURCE_TYPES[change.type],
            resourceName: change.name,
            configs: operations(change),
          })),
          validateOnly: settings.validateOnly ?? false,
        });
        throwIfNotController(response.responses.map(({ errorCode }) => errorCode));
        return response.responses;
      }),
    ),
  );
  const responses = new Map(altered.flat().map((each) => [`${each.resourceType} ${each.resourceName}`, each]));
  return changes.map(({ type, name }) => {
    const response = responses.get(`${RESOURCE_TYPES[type]} ${name}`);
    const code = response?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
    return toOutcome({ type, name }, titleOf({ type, name }), code, response?.errorMessage);
  });
}

function operations({ set, remove, append, subtract }: ConfigChange) {
  const entry =
    (configOperation: number) =>
    ([name, value]: [string, string]) => ({ name, configOperation, value });
  return [
    ...Object.entries(set ?? {}).map(entry(OPERATIONS.set)),
    ...(remove ?? []).map((name) => ({ name, configOperation: OPERATIONS.remove, value: null })),
    ...Object.entries(append ?? {}).map(entry(OPERATIONS.append)),
    ...Object.entries(subtract ?? {}).map(entry(OPERATIONS.subtract)),
  ];
}

/** Lists config resources. Before Kafka 4.1, only client metrics subscriptions can be listed. */
export async function listConfigResources(
  cluster: Cluster,
  types: readonly ResourceType[] = [],
  settings: CallSettings = {},
): Promise<ConfigResource[]> {
  const resourceTypes = types.map((type) => RESOURCE_TYPES[type]);
  const isMetricsOnly = types.length > 0 && types.every((type) => type === 'client-metrics');
  const response = await cluster.retrying(settings.signal, async () => {
    const connection = await cluster.connection('any');
    const hasTypes = connection.versions.choose(listApi) > 0;
    if (!hasTypes && !isMetricsOnly) {
      throw new SluiceError('UNSUPPORTED_VERSION', 'the broker can only list client metrics configs', {
        remedy: 'Upgrade the broker to Kafka 4.1 or later, or list only client metrics.',
      });
    }
    return connection.request(listApi, { resourceTypes: hasTypes ? resourceTypes : [] });
  });
  if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, 'listing configurations');
  const names = new Map<number, ResourceType>();
  for (const [name, number] of Object.entries(RESOURCE_TYPES)) names.set(number, name as ResourceType);
  return response.configResources.flatMap(({ resourceType, resourceName }) => {
    const type = names.get(resourceType);
    return type === undefined ? [] : [{ type, name: resourceName }];
  });
}

/** Whether the bootstrap server is a controller listener (KIP-919), which serves configs but advertises no brokers. */
export async function isAtController(cluster: Cluster): Promise<boolean> {
  return cluster.brokers.length === 0 && !(await cluster.connection('any')).versions.ranges.has(metadata.key);
}

async function connectionTo(cluster: Cluster, destination: Destination): Promise<BrokerConnection> {
  return cluster.connection(destination === 'any' || (await isAtController(cluster)) ? 'any' : destination);
}

/** How error messages name a resource. */
function titleOf({ type, name }: ConfigResource): string {
  return type === 'broker' && name === '' ? 'all brokers' : `${type} ${name}`;
}

function sourceOf(number: number): ConfigSource {
  return SOURCES[number] ?? 'unknown';
}

/** Broker configs and log levels must be requested from the broker itself. Any broker can serve other resources. */
function byDestination<R extends ConfigResource>(resources: readonly R[]): Map<Destination, R[]> {
  const groups = new Map<Destination, R[]>();
  for (const resource of resources) {
    const own = (resource.type === 'broker' || resource.type === 'broker-logger') && resource.name !== '';
    const destination = own ? Number(resource.name) : 'any';
    groups.getOrInsert(destination, []).push(resource);
  }
  return groups;
}
