/**
 * Ties a confirmed action to the plan that the user saw. The CLI and the console build the plan again immediately before
 * they act, and refuse if it now applies to something else. See `identity` and `offsets` in plan.ts.
 */
import { createHash } from 'node:crypto';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { stringifyWithBigints } from '../../../common/base/text/json-number.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import type { Identity, Plan, Preview } from './plan.ts';

/** Keeps the confirmation of a plan with thousands of partitions within the console's request size limit. */
const DIGEST_CHARS = 12;

/** In `Plan.offsets`: the partition was unavailable, and the plan said that its number of records is unknown. */
export const UNKNOWN_OFFSET = -1;

export function previewOf({ identity, expected, offsets, refusal }: Plan): Preview {
  return { digests: digestsOf({ ...expected, ...identity }), offsets, isRejected: refusal !== undefined };
}

function digestsOf(identity: Identity = {}): Preview['digests'] {
  const digestOf = (value: unknown): string =>
    createHash('sha256')
      .update(stringifyWithBigints([value]))
      .digest('base64url')
      .slice(0, DIGEST_CHARS);
  return Object.fromEntries(Object.entries(identity).map(([name, value]) => [name, digestOf(value)]));
}

/**
 * Returns an error if `current` applies to something that was replaced or added since the preview, or if it is no longer
 * rejected. Something that is gone, such as a job that has finished, is no conflict: the action reports it and continues
 * with the rest.
 */
export function whyOutdated(preview: Preview, current: Plan, remedy: string): SluiceError | undefined {
  const [name] = Object.entries(digestsOf(current.identity)).find(([key, now]) => preview.digests[key] !== now) ?? [];
  if (name === undefined && !(preview.isRejected && current.refusal === undefined)) return undefined;
  // A preview that was harmless or rejected identifies nothing, so the first difference need not be what has changed.
  const changed = name === undefined || Object.keys(preview.digests).length === 0 ? 'the effect of this action' : name;
  const reason = current.refusal ?? `${changed} is not as previewed`;
  return new SluiceError('PREVIEW_OUTDATED', `${reason}, so nothing was changed`, { remedy });
}

/** Identifies topics by their IDs, which change when a topic is recreated. Omits topics that do not exist. */
export async function topicIdentity(cluster: Cluster, names: readonly string[]): Promise<Identity> {
  const { topics } = await cluster.retrying(undefined, () => cluster.fetchMetadata([...new Set(names)]));
  return Object.fromEntries(
    topics.filter(({ partitions }) => partitions.length > 0).map(({ name, topicId }) => [`topic ${name}`, topicId]),
  );
}

/** Pairs each partition with its previewed offset, and omits partitions that were added after the preview. */
export function withPreviewedOffsets(
  partitions: readonly TopicPartition[],
  offsets: NonNullable<Plan['offsets']>,
): (TopicPartition & { readonly offset: number })[] {
  return partitions.flatMap(({ topic, partition }) => {
    const offset = offsets[partitionName(topic, partition)];
    return offset === undefined ? [] : { topic, partition, offset };
  });
}
