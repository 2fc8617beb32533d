/** Plans for mirror changes. The brokers compute the details, and these functions describe them. */
import type { MirrorPlan, MirrorSwitch, NewMirror } from '../../../client/admin/mirror-types.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { Admin } from '../../../client/public/admin/admin.ts';
import type { Plan } from './plan.ts';
import { topicIdentity } from './preview.ts';

/** Configs that can make a mirror topic delete records independently of the source. */
export const DELETES_RECORDS = /^(retention\.(ms|bytes)|cleanup\.policy)$/;

export async function planMirrorCreation(
  cluster: Cluster,
  { name, reverse }: NewMirror,
  { topics }: MirrorPlan,
): Promise<Plan> {
  if (!reverse) return { action: `create the mirror ${name}` };
  return {
    action: 'make these topics read-only, and move the records that the source lacks to other topics',
    identity: await topicIdentity(
      cluster,
      topics.map((topic) => topic.name),
    ),
  };
}

/** `configs` lists the names of the configs that are set or reset. */
export async function planMirrorChange(
  admin: Admin,
  name: string,
  verb: string,
  configs: readonly string[],
): Promise<Plan> {
  const { from, state, topicCount, sourceClusterId, topics } = await admin.describeMirror(name);
  const deleting = configs.filter((config) => DELETES_RECORDS.test(config));
  const effect =
    deleting.length > 0 ? `, which lets its topics delete records according to ${deleting.join(' and ')}` : '';
  return {
    action: `${verb} the mirror ${name}${effect}`,
    targets: [{ name, from, state, topics: topicCount }],
    identity: { [`mirror ${name}`]: [sourceClusterId, topics] },
  };
}

/** An empty `topics` selects all of the mirror's topics. */
export function planMirrorCutover(name: string, topics: readonly string[], dryRun: MirrorSwitch): Plan {
  const loss = dryRun.kind === 'failover' ? ', without the records that only the source has' : '';
  return {
    action: `stop mirroring ${topics.join(', ') || `all topics of ${name}`} permanently${loss}`,
    targets: dryRun.topics.map(({ name: topic, missingRecords }) => ({ topic, missingRecords })),
    consequences: dryRun.leftBehind?.map(({ subject, message }) => `left behind: ${subject}: ${message}`) ?? [],
    warnings:
      dryRun.notes?.map(
        ({ subject, message, remedy }) => `${subject}: ${message}${remedy === null ? '' : `. ${remedy}`}`,
      ) ?? [],
    refusal: dryRun.refusal ?? undefined,
    identity: Object.fromEntries(dryRun.topics.map((topic) => [`topic ${topic.name}`, true])),
  };
}
