/** The plan for redriving dead letters. */

import type { Cluster } from '../../../client/cluster/cluster.ts';
import { deadLetterTopicOf } from '../../../client/queue/admin/dead-letter-topic.ts';
import { type ListedDeadLetter, listDeadLetters } from '../../../client/queue/admin/dead-letters.ts';
import { MAX_LISTED_DEAD_LETTERS } from '../../../client/queue/admin/limits.ts';
import type { RedriveRequest } from '../../../client/queue/admin/redrive.ts';
import { RedriveDestinations } from '../../../client/queue/admin/redrive-destinations.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { readLogRanges } from '../cluster/log-ranges.ts';
import { deadLetterIdOf, shorten } from '../views/queue.ts';
import { readersOf, topicsOf } from './data-loss.ts';
import { nameList } from './name-list.ts';
import type { Plan } from './plan.ts';
import { topicIdentity, UNKNOWN_OFFSET } from './preview.ts';

const MAX_SHOWN_DEAD_LETTERS = 20;
const MAX_SHOWN_REFUSALS = 10;
const RUNS_AGAIN =
  'Each record is appended to its original partition with its attempts reset. Every group that reads the topic receives it.';

export async function planRedrive(cluster: Cluster, request: RedriveRequest): Promise<Plan> {
  const { group, topic: named, from = group, records } = request;
  const topic = named ?? (await deadLetterTopicOf(cluster, from, undefined));
  const destinations = await RedriveDestinations.of(cluster, request);
  const identity = await topicIdentity(cluster, [topic, ...destinations.topics]);
  if (records !== undefined) {
    const consequences = [RUNS_AGAIN, ...(await otherReaders(cluster, group, destinations.topics))];
    const targets = records.map((place) => ({ id: deadLetterIdOf(place) }));
    return {
      action: `send ${formatCounted(records.length, 'dead letter')} to ${group} again`,
      targets,
      consequences,
      identity,
    };
  }
  // Read the end offsets first, so that the redrive covers no dead letter that the list lacks.
  const offsets = await endOffsetsOf(cluster, topic);
  const listed = await listDeadLetters(cluster, from, { topic, limit: MAX_LISTED_DEAD_LETTERS });
  const endOf = previewedEnds(offsets);
  const previewed = listed.letters.filter(({ partition, offset }) => offset < endOf({ topic, partition }));
  const list = await sortOut(previewed, destinations, { from, group });
  const isComplete = !listed.hasMore && listed.unavailable.length === 0;
  const readers = await otherReaders(cluster, group, isComplete ? list.topics : destinations.topics);
  const consequences = [RUNS_AGAIN, ...readers, ...list.refusals];
  const count = `${isComplete ? '' : 'at least '}${formatCounted(list.letters.length, 'dead letter')}`;
  const shown = list.letters.length > MAX_SHOWN_DEAD_LETTERS ? ` (the newest ${MAX_SHOWN_DEAD_LETTERS} are shown)` : '';
  const action = `send ${count} to ${group} again${shown}`;
  const targets = list.letters.slice(0, MAX_SHOWN_DEAD_LETTERS).map((deadLetter) => ({
    id: deadLetterIdOf(deadLetter),
    job: deadLetter.jobId,
    reason: shorten(deadLetter.reason),
  }));
  // Omit `targets`, because an empty list would mean that there is nothing to redrive.
  return {
    action,
    ...((targets.length > 0 || (isComplete && previewed.length === 0)) && { targets }),
    consequences,
    identity,
    offsets,
  };
}

/** Separates the dead letters that will be sent, and their topics, from those that will be refused. */
async function sortOut(
  all: readonly ListedDeadLetter[],
  destinations: RedriveDestinations,
  { from, group }: { readonly from: string; readonly group: string },
) {
  const letters: ListedDeadLetter[] = [];
  const topics = new Set<string>();
  const refused = new Map<string, number>();
  for (const letter of all) {
    // A restored queue has the name of its group.
    const topic = letter.source.topic === from ? group : letter.source.topic;
    const { reason } = (await destinations.refusalOf({ topic, partition: letter.source.partition })) ?? {};
    if (reason !== undefined) refused.set(reason, (refused.get(reason) ?? 0) + 1);
    else {
      topics.add(topic);
      letters.push(letter);
    }
  }
  const refusals = [...refused]
    .slice(0, MAX_SHOWN_REFUSALS)
    .map(([reason, count]) => `This skips ${formatCounted(count, 'dead letter')}: ${reason}.`);
  return { letters, topics, refusals };
}

async function otherReaders(cluster: Cluster, group: string, topics: ReadonlySet<string>): Promise<string[]> {
  if (topics.size === 0) return [];
  const others = (await readersOf(cluster, [...topics])).groups.filter(({ id }) => id !== group);
  return [...topics].flatMap((topic) => {
    const ids = others.filter((other) => topicsOf(other).includes(topic)).map(({ id }) => id);
    return ids.length === 0 ? [] : `Records that return to ${topic} also reach these groups: ${nameList(ids)}.`;
  });
}

async function endOffsetsOf(cluster: Cluster, topic: string): Promise<Plan['offsets']> {
  const [found] = (await cluster.retrying(undefined, () => cluster.fetchMetadata([topic]))).topics;
  const partitions = found?.partitions.map(({ partitionIndex: partition }) => ({ topic, partition })) ?? [];
  const rangeOf = await readLogRanges(cluster, partitions);
  return Object.fromEntries(
    partitions.map((each) => [partitionName(topic, each.partition), rangeOf(each)?.end ?? UNKNOWN_OFFSET]),
  );
}

/** Where a confirmed redrive stops in each partition, so that jobs that have died since the preview stay dead. */
export function previewedEnds(offsets: Plan['offsets']): (partition: TopicPartition) => Offset {
  return ({ topic, partition }) => {
    const end = offsets === undefined ? UNKNOWN_OFFSET : (offsets[partitionName(topic, partition)] ?? 0);
    return end === UNKNOWN_OFFSET ? Number.POSITIVE_INFINITY : end;
  };
}
