/** Checks that the leaders of queues can write their dead letters and deliver their delayed records, and that dead letters are kept. */
import { formatPartitions } from '../../../client/admin/availability.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { Admin } from '../../../client/public/admin/admin.ts';
import { type CountedPartition, countPartitions, sharePartitionsOf } from '../../../client/queue/admin/queue-counts.ts';
import { forGroups } from '../../../client/queue/admin/queues.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { visibleText } from '../../../common/base/text/visible-text.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { TAKES_DEAD_LETTERS_CONFIG } from '../../../common/config-names/queues.ts';
import { listedGroups } from '../cluster/all-groups.ts';
import type { Command } from './command-text.ts';
import type { Findings } from './findings.ts';
import { expiresByTime } from './retention-checks.ts';

/** The partitions of all share groups that `brokers` coordinate. */
export async function countAllQueues(cluster: Cluster, brokers: readonly BrokerId[]): Promise<CountedPartition[]> {
  const groups = (await listedGroups(cluster, brokers)).filter(({ type }) => type === 'share');
  const partitions = await forGroups(groups, [], ({ id }) => sharePartitionsOf(cluster, id));
  return countPartitions(cluster, partitions.flat(), { wantsFailures: false });
}

/** `brokers` lists the reachable brokers. Other checks report unavailable ones. */
export async function checkQueues(cluster: Cluster, brokers: readonly BrokerId[], findings: Findings): Promise<void> {
  const counted = await countAllQueues(cluster, brokers);
  const unwritten = counted.filter(({ counts }) => counts?.deadLetterProblem);
  for (const id of new Set(unwritten.map(({ groupId }) => groupId))) {
    const own = unwritten.filter(({ groupId }) => groupId === id).map(({ counts }) => counts!);
    const count = formatCounted(
      own.reduce((sum, { archiving }) => sum + archiving, 0),
      'dead letter',
    );
    const message = `queue ${id} has ${count} that cannot be written, and will stop if too many accumulate`;
    findings.error('dead-letters', visibleText(message), visibleText(own[0]!.deadLetterProblem!));
  }
  const late = counted.filter(({ counts }) => counts?.delayProblem);
  if (late.length === 0) return;
  const distinct = new Map(late.map((each) => [`${each.topic} ${each.partition}`, each]));
  findings.warning(
    'delayed-records',
    `delayed records of ${formatPartitions([...distinct.values()])} cannot be delivered: ${late[0]!.counts!.delayProblem}`,
    'Fix these partitions first. The leader keeps the records and retries.',
  );
}

const MAX_NAMED_TOPICS = 5;

/** Retention deletes dead letters whether or not anyone has handled them. */
export async function checkDeadLetterRetention(
  admin: Admin,
  topics: readonly string[],
  findings: Findings,
): Promise<void> {
  const options = [TAKES_DEAD_LETTERS_CONFIG, 'cleanup.policy', 'retention.ms'];
  const described = await admin.describeConfigs(topics.map((name) => ({ type: 'topic', name, options })));
  const expiring = described.flatMap((each) => {
    const configs = new Map(each.ok ? each.entries.map(({ name, value }) => [name, value]) : []);
    return configs.get(TAKES_DEAD_LETTERS_CONFIG) === 'true' && expiresByTime(configs) ? [each.name] : [];
  });
  if (expiring.length === 0) return;
  const named = expiring.sort().slice(0, MAX_NAMED_TOPICS);
  const more =
    expiring.length > named.length ? ` and ${formatCounted(expiring.length - named.length, 'other topic')}` : '';
  const keep = (name: string): Command => ({
    verb: 'config alter',
    names: ['topic', name],
    options: ['--set', 'retention.ms=-1'],
  });
  findings.note(
    'dead-letter-retention',
    `retention deletes dead letters in ${named.join(', ')}${more}, even if nobody has handled them`,
    {
      remedy: 'To keep dead jobs until someone handles them, remove the time limit.',
      commands: named.map(keep),
      details: { jsonCommands: expiring.map((name) => findings.formatCommand(keep(name))) },
    },
  );
}
