/**
 * Validates broker config changes before the controller stores them, because only the broker knows its files and static
 * values. Kafka's clients send such a change directly to the affected broker. For other clients, this broker asks the
 * affected one.
 */
import { messageOf } from '../../../common/base/errors.ts';
import { incrementalAlterConfigs } from '../../../common/protocol/apis/incremental-alter-configs.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Access } from '../../../common/security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../../common/security/acl-types.ts';
import { Operation } from '../../../common/security/operations.ts';
import { ALTER_OPERATION, alterIncrementally, type IncrementalChange } from '../../config/alter.ts';
import { isMirrorConfig } from '../../config/mirrors.ts';
import { isRefused } from '../../connections/nodes/node-connector.ts';
import { brokerConfigsOf, configsOf, RESOURCE_TYPE } from '../../metadata/image.ts';
import type { BrokerServices } from '../services.ts';
import type { CheckedRequest } from './handler.ts';

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
  /** AlterConfigs has no operations: it removes every value that it does not list. */
  readonly configs: readonly {
    readonly name: string;
    readonly value: string | null;
    readonly configOperation?: number;
  }[];
}

const CHECK_TIMEOUT_MS = 5000;

/** Undefined if the request has nothing to check. Otherwise resolves to the resources that pass, and errors for the others. */
export function checkBrokerConfigs(
  services: BrokerServices,
  request: { readonly resources: readonly Resource[] },
  { access, replacesAll }: { readonly access: Access; readonly replacesAll: boolean },
): Promise<CheckedRequest> | undefined {
  if (!request.resources.some(({ resourceType }) => resourceType === RESOURCE_TYPE.BROKER)) return undefined;
  // The controller will reject an unauthorized client, which must not be able to make a broker read files.
  if (!access.has(Operation.alterConfigs, ResourceType.cluster, CLUSTER_NAME)) return undefined;
  const checkedNames = new Set<string>();
  const problems = request.resources.map((resource) => {
    const { resourceType, resourceName } = resource;
    // The controller rejects duplicate resources.
    if (resourceType !== RESOURCE_TYPE.BROKER || checkedNames.has(resourceName)) return undefined;
    checkedNames.add(resourceName);
    const changes = changesOf(services, resource, replacesAll);
    if (resourceName === '' || resourceName === String(services.brokerId))
      return localProblem(services, resourceName, changes);
    return otherProblem(services, resourceName, changes);
  });
  return Promise.all(problems).then((messages) => {
    const resources = request.resources.filter((_, at) => messages[at] === undefined);
    const responses = request.resources.flatMap(({ resourceType, resourceName }, at) => {
      const errorMessage = messages[at];
      return errorMessage === undefined
        ? []
        : [{ resourceType, resourceName, errorCode: ErrorCode.INVALID_REQUEST, errorMessage }];
    });
    return {
      request: resources.length === 0 ? undefined : { ...request, resources },
      denied: responses.length === 0 ? undefined : { responses },
    };
  });
}

function changesOf(
  { quorum }: BrokerServices,
  { resourceName, configs }: Resource,
  replacesAll: boolean,
): IncrementalChange[] {
  const changes = configs.map(({ name, value, configOperation }) => ({
    name,
    value,
    operation: configOperation ?? ALTER_OPERATION.SET,
  }));
  if (!replacesAll) return changes;
  const named = new Set(configs.map(({ name }) => name));
  const removed = [...configsOf(quorum.image(), RESOURCE_TYPE.BROKER, resourceName).keys()].filter(
    (name) => !isMirrorConfig(name) && !named.has(name),
  );
  return [...changes, ...removed.map((name) => ({ name, value: null, operation: ALTER_OPERATION.DELETE }))];
}

async function localProblem(
  services: BrokerServices,
  resourceName: string,
  changes: readonly IncrementalChange[],
): Promise<string | undefined> {
  const stored = brokerConfigsOf(services.quorum.image(), services.brokerId);
  const id = resourceName === '' ? undefined : services.brokerId;
  const values = new Map(id === undefined ? stored.clusterDefault : stored.perBroker);
  const result = alterIncrementally({ kind: 'broker', id, broker: services.config() }, values, changes);
  // Other errors are left to the controller, which reports them in the same way.
  if (!result.ok) return result.error === 'INVALID_REQUEST' ? result.message : undefined;
  for (const { name, value } of result.changes) {
    if (value === null) values.delete(name);
    else values.set(name, value);
  }
  const next = id === undefined ? { ...stored, clusterDefault: values } : { ...stored, perBroker: values };
  return services.dynamicConfigProblem(
    next,
    changes.map(({ name }) => name),
  );
}

/** Changes for a broker that is down are allowed, so that its values can be fixed. It validates them at startup. */
async function otherProblem(
  { quorum, nodes }: BrokerServices,
  resourceName: string,
  changes: readonly IncrementalChange[],
): Promise<string | undefined> {
  const id = Number(resourceName);
  if (String(id) !== resourceName || quorum.image().brokers.get(id)?.fenced !== false) return undefined;
  const configs = changes.map(({ name, value, operation }) => ({ name, value, configOperation: operation }));
  const request = { resources: [{ resourceType: RESOURCE_TYPE.BROKER, resourceName, configs }], validateOnly: true };
  const options = { connectionClass: 'configCheck', timeoutMs: CHECK_TIMEOUT_MS } as const;
  try {
    const [result] = (await nodes.brokers.request(id, incrementalAlterConfigs, request, options)).responses;
    if (result?.errorCode !== ErrorCode.INVALID_REQUEST) return undefined;
    return result.errorMessage ?? 'the broker rejected the change';
  } catch (error) {
    if (isRefused(error)) return undefined;
    return `Broker ${id} cannot check the change: ${messageOf(error)}. Try again, or send the change to that broker.`;
  }
}
