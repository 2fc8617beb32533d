/** Checks that consumer groups move on, and says how to get a stuck one going. */

import type { Cluster } from '../../../client/cluster.ts';
import { visibleText } from '../../../common/base/text/visible-text.ts';
import { type BrokerId, type Offset, partitionName } from '../../../common/base/units.ts';
import { allGroups } from '../cluster/all-groups.ts';
import { allOffsets } from '../cluster/all-offsets.ts';
import { MAX_PREVIEW_BYTES, type RecordPreview } from '../cluster/next-record.ts';
import { type StuckPartition, stuckPartitions } from '../lag/stuck-groups.ts';
import type { Advice, Findings } from './findings.ts';

/** `brokers` are those that respond. */
export async function checkGroups(
  cluster: Cluster,
  { brokers, stuckAfterMs }: { readonly brokers: readonly BrokerId[]; readonly stuckAfterMs: number | undefined },
  findings: Findings,
): Promise<void> {
  const groups = (await allGroups(cluster, brokers)).filter(({ members = [] }) => members.length > 0);
  const names = new Set(groups.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)));
  const ends = await allOffsets(
    cluster,
    [...names].flatMap((name) => cluster.lastKnownTopic(name) ?? []),
    'latest',
  );
  const stuck = await stuckPartitions(cluster, groups, {
    endOf: ({ topic, partition }) => ends.get(topic)?.[partition]?.offset,
    stuckAfterMs,
  });
  for (const each of stuck) reportStuck(each, findings);
}

export function reportStuck(stuck: StuckPartition, findings: Findings): void {
  const { message, advice } = explainStuck(stuck);
  findings.warning('stuck-group', visibleText(message), advice);
}

interface Explanation {
  readonly message: string;
  readonly advice: Advice;
}

export function explainStuck(stuck: StuckPartition): Explanation {
  const { message, advice } = explainNext(stuck);
  const { aborted } = stuck;
  if (aborted === undefined) return { message, advice };
  const before = `Consumers with read_uncommitted first get aborted records, from offset ${aborted.offset}`;
  const remedy = 'If the consumer has read_uncommitted, skip only the aborted records with the first command.';
  return {
    message: `${message}. ${before}: ${formatRecord(aborted.record)}`,
    advice: {
      remedy: `${remedy} Otherwise the second one applies. ${advice.remedy}`,
      commands: [skipCommand(stuck, aborted.offset), ...advice.commands],
    },
  };
}

function skipCommand({ group, topic, partition }: StuckPartition, offset: Offset): Advice['commands'][number] {
  return {
    words: ['groups', 'skip', '--topic', `${topic}:${partition}`, '--offset', `${offset}`, '--execute'],
    name: group,
  };
}

function explainNext(stuck: StuckPartition): Explanation {
  const { group, topic, partition, seconds, at } = stuck;
  const time = seconds < 120 ? `${seconds} s` : `${Math.floor(seconds / 60)} min`;
  const where = `group ${group} has been stuck for ${time} at offset ${at.offset} of ${partitionName(topic, partition)}`;
  const skip = skipCommand(stuck, at.offset);
  const howToSkip = 'run this command and stop all consumers of the group until it has ended.';
  switch (at.cause) {
    case 'record': {
      const remedy = `See the log of the consumer: it may fail on this record or one shortly after it. To skip this record, ${howToSkip}`;
      return { message: `${where}: ${formatRecord(at.record)}`, advice: { remedy, commands: [skip] } };
    }
    case 'damage': {
      const remedy = `To skip the batch with its records up to offset ${at.next - 1}, ${howToSkip}`;
      return { message: `${where}: the batch is damaged`, advice: { remedy, commands: [skip] } };
    }
    case 'unreadable': {
      const remedy =
        'See the log of the consumer. A user who may read the topic sees the record here, and can skip it.';
      return { message: where, advice: { remedy, commands: [] } };
    }
    case 'transaction': {
      const { transactionalId: name } = at;
      const waits = 'Consumers with read_committed wait until it ends, and skipping does not help.';
      const message = `${where}, where an open transaction${name === undefined ? '' : ` of ${name}`} begins`;
      if (name === undefined) {
        const find = { words: ['transactions', 'find-hanging', '--topic', `${topic}:${partition}`, '--min-age', '0s'] };
        return {
          message,
          advice: { remedy: `${waits} This command shows whether no coordinator will end it.`, commands: [find] },
        };
      }
      const remedy = `${waits} Repair its producer, or abort the transaction and fence the producer with this command.`;
      return { message, advice: { remedy, commands: [{ words: ['transactions', 'terminate'], name }] } };
    }
  }
}

export function formatRecord({ key, value, valueBytes }: RecordPreview): string {
  const rest = valueBytes > MAX_PREVIEW_BYTES ? ` (the first ${MAX_PREVIEW_BYTES} of ${valueBytes} bytes)` : '';
  return `key ${JSON.stringify(key)}, value ${JSON.stringify(value)}${rest}`;
}
