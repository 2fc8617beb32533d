/** Reports the consumer groups that have dead letters which nobody has redriven or skipped. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { forGroups } from '../../../client/queue/admin/queues.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { visibleText } from '../../../common/base/text/visible-text.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { listedGroups } from '../cluster/all-groups.ts';
import { type PendingDeadLetters, readPendingDeadLetters, redriveOwnersIn } from '../views/dead-letters.ts';
import type { Findings } from './findings.ts';

const CHECK = 'pending-dead-letters';
const REMEDY =
  'Fix the cause, then redrive, repair or skip them as docs/guides/dead-letters.md describes. This command lists them with their errors.';

/** `brokers` lists the reachable brokers. A group that was deleted can still have dead letters. */
export async function checkPendingDeadLetters(
  cluster: Cluster,
  brokers: readonly BrokerId[],
  findings: Findings,
): Promise<void> {
  const groups = new Map((await listedGroups(cluster, brokers)).map((group) => [group.id, group]));
  const owners = redriveOwnersIn([...groups.values()]);
  const read = async (id: string) => ({
    id,
    topics: await readPendingDeadLetters(cluster, groups.get(id) ?? { id }, owners),
  });
  for (const { id, topics } of await forGroups([...owners], [], read)) reportPendingDeadLetters(id, topics, findings);
}

export function reportPendingDeadLetters(
  group: string,
  topics: readonly PendingDeadLetters[],
  findings: Findings,
): void {
  for (const { topic, pending, isExact } of topics) {
    if (pending === null) {
      const message = `the dead letters of group ${group} cannot be counted, because ${topic} is unavailable`;
      findings.note(CHECK, visibleText(message), null);
      continue;
    }
    const count = `${isExact ? '' : 'up to '}${formatCounted(pending, 'pending dead letter')}`;
    findings.warning(CHECK, visibleText(`group ${group} has ${count} in ${topic}`), {
      remedy: REMEDY,
      commands: [{ verb: 'groups dead-letters', names: [group], options: ['--topic', topic] }],
    });
  }
}
