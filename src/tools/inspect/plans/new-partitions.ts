/** The plan for adding partitions to a topic. */
import { allOrThrow } from '../../../client/admin/outcome.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { readLogRanges } from '../cluster/log-ranges.ts';
import { wordsOf } from './config-transitions.ts';
import type { Plan } from './plan.ts';
import { topicIdentity } from './preview.ts';
import { validated } from './rejections.ts';

const CONSEQUENCES = [
  "Keys may then map to different partitions, so consumers may read a key's new records before its older ones.",
  'Consumers with auto.offset.reset=latest can miss the first records of a new partition.',
  'The partition count cannot be reduced later.',
];
const STALE_VALUES =
  "A moved key's old value stays in its old partition, where no later value or tombstone replaces it, so readers can get outdated values and deleted keys.";

/** `newPolicy` is a `cleanup.policy` that the same command sets. The plan has warnings only if the change is harmful. */
export async function planNewPartitions(
  cluster: Cluster,
  { name, count }: { readonly name: string; readonly count: number },
  newPolicy?: string,
): Promise<Plan> {
  const admin = new Admin(cluster);
  const plan = await validated(
    {
      action: `give topic ${name} ${formatCounted(count, 'partition')}`,
      consequences: CONSEQUENCES,
      identity: await topicIdentity(cluster, [name]),
    },
    () => admin.createPartitions([{ name, count }], { validateOnly: true }).then(allOrThrow),
  );
  if (plan.refusal !== undefined) return plan;
  const policy = newPolicy ?? (await cleanupPolicyOf(admin, name));
  if (policy !== undefined && !wordsOf(policy).includes('compact')) return plan;
  if (await isEmpty(cluster, name).catch(recoverWith(false))) return plan;
  if (policy === undefined) {
    const unknown = `The cleanup.policy of ${name} cannot be read. If the topic is compacted, keys move to other partitions.`;
    return { ...plan, warnings: [`${unknown} ${STALE_VALUES}`] };
  }
  return {
    ...plan,
    warnings: [`Topic ${name} is compacted and has records, and keys move to other partitions. ${STALE_VALUES}`],
    hazard: `topic ${name} is compacted, and keys move to other partitions`,
    identity: { ...plan.identity, [`the effect on topic ${name}`]: true },
  };
}

/** Undefined if the user may not read it. */
async function cleanupPolicyOf(admin: Admin, name: string): Promise<string | undefined> {
  const [described] = await admin.describeConfigs([{ type: 'topic', name, options: ['cleanup.policy'] }]);
  return described?.ok ? (described.entries[0]?.value ?? '') : undefined;
}

/** An unavailable partition may have records. */
async function isEmpty(cluster: Cluster, topic: string): Promise<boolean> {
  const [described] = allOrThrow(await new Admin(cluster).describeTopics([topic]));
  const partitions = described!.partitions.map(({ partition }) => ({ topic, partition }));
  const rangeOf = await readLogRanges(cluster, partitions);
  return partitions.map(rangeOf).every((range) => range !== undefined && range.start === range.end);
}
