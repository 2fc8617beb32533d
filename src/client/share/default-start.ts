/**
 * Starts a share group at the earliest offset, unless it has a position or its own `share.auto.offset.reset`. A Sluice
 * coordinator does that when the heartbeats ask for it. Apache Kafka defaults to `latest`, and accepts start offsets only
 * while the group has no members, so this runs before a consumer joins.
 */
import { SluiceError } from '../../common/base/errors.ts';
import { retry } from '../../common/base/scheduling/retry.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { describeConfigs } from '../admin/configs.ts';
import { allOrThrow } from '../admin/outcome.ts';
import { Contact } from '../base/contact.ts';
import { aborted, brokerError, isUnknownTopic } from '../base/errors.ts';
import { isSluice } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { findCoordinator } from '../cluster/find-coordinator.ts';
import { isFinal } from '../cluster/retry-policy.ts';
import { requireShareGroups } from './broker-support.ts';
import { startAtEarliest } from './start-at-earliest.ts';

const OFFSET_RESET = 'share.auto.offset.reset';

export interface ShareSubscription {
  readonly groupId: string;
  readonly topics: readonly string[];
}

/** Retries until it succeeds, and waits until one of the topics exists. Rejects with ABORTED, or with a final error. */
export function setDefaultStart(cluster: Cluster, subscription: ShareSubscription, signal: AbortSignal): Promise<void> {
  const contact = new Contact();
  const rules = {
    ...cluster.dependencies,
    backoff: cluster.loopBackoff,
    shouldRetry: (error: unknown) => !isFinal(error) || isUnknownTopic(error),
    signals: [signal, cluster.closing],
    abortError: aborted,
  };
  const work = retry(rules, () =>
    tryToSetStart(cluster, subscription, signal).catch((error: unknown) => {
      // The heartbeat explains a group of another type, and a cluster without share groups.
      if (hasCode(error, 'GROUP_ID_NOT_FOUND') || hasCode(error, 'UNSUPPORTED_VERSION')) return;
      contact.onFailure(error);
      throw error;
    }),
  );
  cluster.outages?.watchCall(`find the start offsets of group ${subscription.groupId}`, contact, work);
  return work;
}

async function tryToSetStart(cluster: Cluster, { groupId, topics }: ShareSubscription, signal: AbortSignal) {
  const coordinator = await cluster.connection(await findCoordinator(cluster, groupId));
  requireShareGroups(coordinator);
  const existing = (await cluster.fetchMetadata(topics)).topics.filter(
    ({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  );
  if (existing.length === 0) throw brokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${topics.join(', ')}`);
  if (isSluice(coordinator)) return;
  const config = await findOwnConfig(cluster, groupId, signal);
  if (config === 'set') return;
  for (const { name } of existing) {
    if ((await startAtEarliest(cluster, groupId, name!, signal)) && config === 'unknown') {
      cluster.log.warn(
        `share group ${groupId} starts at the earliest offset of topic ${name}. If the group has its own ${OFFSET_RESET}, that config was ignored, because this user lacks the DescribeConfigs permission on the group.`,
      );
    }
  }
}

async function findOwnConfig(
  cluster: Cluster,
  name: string,
  signal: AbortSignal,
): Promise<'set' | 'unset' | 'unknown'> {
  try {
    const request = { type: 'group', name, options: [OFFSET_RESET] } as const;
    const [described] = allOrThrow(await describeConfigs(cluster, [request], { signal }));
    return described!.entries.some(({ source }) => source === 'group') ? 'set' : 'unset';
  } catch (error) {
    if (hasCode(error, 'GROUP_AUTHORIZATION_FAILED')) return 'unknown';
    throw error;
  }
}

function hasCode(error: unknown, code: SluiceError['code']): boolean {
  return error instanceof SluiceError && error.code === code;
}
