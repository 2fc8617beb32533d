/** Determines whether the brokers would reject a change, without applying it. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { isOutage } from '../../../client/cluster/silent-brokers.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { deniedTopics, mayReadGroup } from '../cluster/allowed-operations.ts';
import { nameList } from './name-list.ts';
import type { Plan } from './plan.ts';

/**
 * Returns the reason that `validation` failed, if it did. Outage errors are rethrown because they say nothing about the
 * change.
 */
export async function rejectionOf(validation: Promise<unknown>): Promise<string | undefined> {
  try {
    await validation;
    return undefined;
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    // An unknown topic is normally retriable, but here it means that the change is invalid.
    const isVerdict = error.code === 'UNKNOWN_TOPIC_OR_PARTITION';
    if (!isVerdict && (isOutage(error) || error.code === 'REGISTRY_UNREACHABLE')) throw error;
    return error.message.replace(/\.$/, '');
  }
}

/** Adds the brokers' verdict to a plan. `validate` sends the change with `validateOnly`. */
export async function validated(plan: Plan, validate: () => Promise<unknown>): Promise<Plan> {
  return { ...plan, refusal: plan.refusal ?? (await rejectionOf(validate())) };
}

/** Returns a `refusal` if the user may write to none of the topics. */
export async function missingWrite(cluster: Cluster, topics: readonly string[]): Promise<string | undefined> {
  if (topics.length === 0) return undefined;
  const denied = await deniedTopics(cluster, topics, 'write').catch(recoverWith([]));
  return denied.length < topics.length ? undefined : `you lack the Write permission on ${nameList(denied)}`;
}

/** Returns a `refusal` if the user may not commit the group's offsets. */
export async function missingRead(cluster: Cluster, id: string): Promise<string | undefined> {
  const isAllowed = await mayReadGroup(cluster, id).catch(recoverWith(true));
  return isAllowed ? undefined : `you lack the Read permission on group ${id}`;
}

/** Adds rejections to a plan whose parts the brokers accept or reject independently. */
export function withRejectedParts<P extends Plan>(
  plan: P,
  reasons: readonly string[],
  { isAll }: { readonly isAll: boolean },
): P {
  if (plan.refusal !== undefined || reasons.length === 0) return plan;
  if (isAll) return { ...plan, refusal: reasons.join(', and ') };
  const rejected = reasons.map((reason) => `The brokers will reject part of this change: ${reason}.`);
  return { ...plan, warnings: [...rejected, ...(plan.warnings ?? [])], failsInPart: true };
}
