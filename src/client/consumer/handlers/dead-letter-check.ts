/** Finds mistakes in the dead-letter setup at startup. Otherwise, they would show only at the first poison record or outage. */

import { describeConfigs } from '../../../common/protocol/apis/describe-configs.ts';
import { metadata } from '../../../common/protocol/apis/metadata.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { Operation } from '../../../common/security/operations.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { ErrorHandlingOptions } from './run-options.ts';

/** The bit for WRITE in `topicAuthorizedOperations`, and the value of that field if the broker omits it. */
const WRITE = 1 << Operation.write;
const UNKNOWN_OPERATIONS = -(2 ** 31);
const BROKER_RESOURCE = 4;
const AUTO_CREATE = 'auto.create.topics.enable';

/** By consumer, because an application may call `run` again after each error. */
const loggedWarnings = new WeakMap<object, Set<string>>();

/** Changes nothing in the cluster, and never rejects. */
export async function warnOfDeadLetterSetup(
  { cluster, consumer }: { readonly cluster: Cluster; readonly consumer: object },
  { deadLetterTopic: topic, classifyError, retries }: ErrorHandlingOptions<never>,
  signal: AbortSignal,
): Promise<void> {
  if (topic === undefined) return;
  const logged = loggedWarnings.get(consumer) ?? new Set();
  loggedWarnings.set(consumer, logged);
  const warnOnce = (message: string): void => {
    if (!logged.has(message)) cluster.log.warn(message);
    logged.add(message);
  };
  if (!classifyError && retries !== Infinity)
    warnOnce(`without classifyError, an outage that exhausts the retries sends good records to ${topic}`);
  const problem = await cluster
    .retrying({ signal, timeoutMs: Infinity }, () => findProblem(cluster, topic))
    // The consumer reports connection problems itself.
    .catch(() => undefined);
  if (problem !== undefined)
    warnOnce(`the dead-letter topic ${topic} ${problem}, so a poison record would stop the consumer`);
}

async function findProblem(cluster: Cluster, name: string): Promise<string | undefined> {
  const connection = await cluster.connection('any');
  const { topics, brokers } = await connection.request(metadata, {
    topics: [{ name }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: connection.versions.choose(metadata) >= metadata.since.authorizedOperations,
  });
  const { errorCode, topicAuthorizedOperations: operations = UNKNOWN_OPERATIONS } = topics[0] ?? {};
  if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
    const autoCreate = await autoCreateSetting(cluster, brokers[0]!.nodeId).catch(() => undefined);
    if (autoCreate === 'true') return undefined;
    return `does not exist and ${autoCreate === 'false' ? 'is not' : 'may not be'} created automatically`;
  }
  const isReadOnly = errorCode === ErrorCode.NONE && operations !== UNKNOWN_OPERATIONS && (operations & WRITE) === 0;
  return isReadOnly || errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED
    ? 'requires the Write permission, which this client lacks'
    : undefined;
}

/** Undefined if the client may not read the broker's configuration. */
async function autoCreateSetting(cluster: Cluster, broker: number): Promise<string | undefined> {
  const resources = [{ resourceType: BROKER_RESOURCE, resourceName: String(broker), configurationKeys: [AUTO_CREATE] }];
  const { results } = await (await cluster.connection(broker)).request(describeConfigs, { resources });
  return results[0]?.configs.find(({ name }) => name === AUTO_CREATE)?.value ?? undefined;
}
