/** Sends SluiceDefineQueue. */
import { sleep, withTimeout } from '../../common/base/scheduling/waiting.ts';
import { sluiceDefineQueue } from '../../common/protocol/apis/sluice-define-queue.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Encodable } from '../../common/protocol/schema.ts';
import { withController } from '../admin/with-controller.ts';
import { brokerError } from '../base/errors.ts';
import type { BrokerConnection } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';

export type QueueDefinition = Encodable<typeof sluiceDefineQueue.request>;

interface Checked {
  readonly whyNot: string | null;
  readonly isCurrent: boolean;
  readonly deadLetterPrefix: string;
  readonly movableTimeMs: number;
  readonly needsConversion: boolean;
}

/** How long setup waits for an individual broker, which may be down. */
export const BROKER_TIMEOUT_MS = 3000;
const POLL_MS = 20;

/** Validates the definition on any one broker, without making changes. */
export function checkQueue(cluster: Cluster, definition: QueueDefinition, signal: AbortSignal): Promise<Checked> {
  return cluster.retrying(signal, async () => send(await cluster.connection('any'), definition, true));
}

/** Describes a topic as it is: `whyNot` is null if it is a queue. */
export function checkTopic(cluster: Cluster, topic: string, signal = cluster.closing): Promise<Checked> {
  return checkQueue(cluster, { topic, creates: false, adopts: false, topicConfigs: [], groupConfigs: [] }, signal);
}

/** Resolves to null once the brokers have the queue, or to the reason why the topic cannot be a queue. */
export async function defineQueue(
  cluster: Cluster,
  definition: QueueDefinition,
  signal: AbortSignal,
): Promise<string | null> {
  const { whyNot } = await withController(cluster, { signal }, (connection) => send(connection, definition, false));
  if (whyNot !== null) return whyNot;
  await cluster.retrying(signal, () => cluster.fetchMetadata([]));
  await untilEveryBroker(cluster, signal, async (connection) => (await send(connection, definition, true)).isCurrent);
  return null;
}

async function send(
  connection: BrokerConnection,
  definition: QueueDefinition,
  validateOnly: boolean,
): Promise<Checked> {
  if (!connection.versions.serves(sluiceDefineQueue)) {
    return {
      whyNot: 'a broker runs Apache Kafka or an older Sluice release',
      isCurrent: false,
      deadLetterPrefix: '',
      movableTimeMs: -1,
      needsConversion: false,
    };
  }
  const response = await connection.request(sluiceDefineQueue, { ...definition, validateOnly });
  if (response.errorCode === ErrorCode.NONE) return response;
  throw brokerError(response.errorCode, `topic ${definition.topic}`, response.errorMessage);
}

/**
 * Waits for a change to propagate. A leader that has not seen it would skip the first jobs or deliver a job too early.
 */
export async function untilEveryBroker(
  cluster: Cluster,
  signal: AbortSignal,
  isCurrent: (connection: BrokerConnection) => Promise<boolean>,
): Promise<void> {
  const { clock } = cluster.dependencies;
  const deadlineMs = clock.monotonicMs() + BROKER_TIMEOUT_MS;
  const polls = cluster.brokers.map(async ({ id }) => {
    while (clock.monotonicMs() < deadlineMs && !signal.aborted) {
      if (await isCurrent(await cluster.connection(id))) return;
      await sleep(clock, POLL_MS);
    }
  });
  await withTimeout(clock, BROKER_TIMEOUT_MS, Promise.allSettled(polls));
}
