/** The plan for redriving or skipping dead letters. */

import type { Cluster } from '../../../client/cluster/cluster.ts';
import { deadLetterTopicOf } from '../../../client/queue/admin/dead-letter-topic.ts';
import { extentsOf, type ListedDeadLetter, listDeadLetters } from '../../../client/queue/admin/dead-letters.ts';
import { MAX_LISTED_DEAD_LETTERS } from '../../../client/queue/admin/limits.ts';
import { alreadyHandled, type RedriveGuards } from '../../../client/queue/admin/redrive.ts';
import { RedriveDestinations } from '../../../client/queue/admin/redrive-destinations.ts';
import { redriveGroupOf } from '../../../client/queue/admin/redrive-progress.ts';
import type { DeadLetterPosition, RedriveRequest } from '../../../client/queue/admin/redrive-request.ts';
import type { SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { readLogRanges } from '../cluster/log-ranges.ts';
import { deadLetterIdOf, shorten } from '../views/queue.ts';
import { readersOf, topicsOf } from './data-loss.ts';
import { nameList } from './name-list.ts';
import type { Plan } from './plan.ts';
import { topicIdentity, UNKNOWN_OFFSET } from './preview.ts';
import { missingRead, missingWrite } from './rejections.ts';

interface RedrivePlan extends Plan {
  /** With `onlyPending`, the selected dead letters that were already handled. */
  readonly errors: readonly SluiceError[];
}

type Request = RedriveRequest & { readonly topic: string };

const MAX_SHOWN_DEAD_LETTERS = 20;
const MAX_SHOWN_REFUSALS = 10;
const RUNS_AGAIN =
  'Each record is appended to its original partition with its attempts reset. Every group that reads the topic receives it.';
const SKIPS =
  'Nothing is sent. Each dead letter stays in its topic but is no longer pending, so a redrive sends it only if it is selected.';

export async function planRedrive(
  cluster: Cluster,
  request: RedriveRequest,
  { onlyPending = false }: Pick<RedriveGuards, 'onlyPending'> = {},
): Promise<RedrivePlan> {
  const { group, topic: named, from = group, records, skip } = request;
  const topic = named ?? (await deadLetterTopicOf(cluster, from, undefined));
  if (records === undefined) return { ...(await planAll(cluster, { ...request, topic })), errors: [] };
  const { results: extents } = await extentsOf(cluster, from, topic);
  const isHandled = ({ partition, offset }: DeadLetterPosition) =>
    extents.some((each) => each.partition === partition && each.progress.has(Number(offset)));
  const handled = records.filter(isHandled);
  const chosen = skip || onlyPending ? records.filter((each) => !isHandled(each)) : records;
  const destinations = skip ? new Set<string>() : (await RedriveDestinations.of(cluster, request)).topics;
  const warnings = handled.map(
    (each) => `Dead letter ${deadLetterIdOf(each)} was already sent again or skipped. It is sent anyway.`,
  );
  return {
    action: actionOf(request, formatCounted(records.length, 'dead letter')),
    targets: chosen.map((place) => ({ id: deadLetterIdOf(place) })),
    consequences: skip ? [SKIPS] : [RUNS_AGAIN, ...(await otherReaders(cluster, group, destinations))],
    warnings: chosen === records ? warnings : [],
    refusal: await missingPermission(cluster, from, destinations),
    errors: onlyPending ? handled.map(alreadyHandled) : [],
    identity: await topicIdentity(cluster, [topic, ...destinations]),
  };
}

async function planAll(cluster: Cluster, request: Request): Promise<Plan> {
  const { group, topic, from = group, skip } = request;
  const destinations = await RedriveDestinations.of(cluster, request);
  const identity = await topicIdentity(cluster, [topic, ...destinations.topics]);
  // Read the end offsets first, so that the redrive covers no dead letter that the list lacks.
  const offsets = await endOffsetsOf(cluster, topic);
  const listed = await listDeadLetters(cluster, from, { topic, limit: MAX_LISTED_DEAD_LETTERS });
  const endOf = previewedEnds(offsets);
  const previewed = listed.letters.filter(({ partition, offset }) => offset < endOf({ topic, partition }));
  const { allowed, topics, refused } = await sortOut(previewed, destinations, { from, group });
  const isComplete = !listed.hasMore && listed.unavailable.length === 0;
  const refusals = [...Map.groupBy(refused.values(), (reason) => reason)]
    .slice(0, MAX_SHOWN_REFUSALS)
    .map(([reason, { length }]) => {
      const count = formatCounted(length, 'dead letter');
      return `${skip ? `This skips ${count}` : `This leaves ${count} pending`}: ${reason}.`;
    });
  const reached = isComplete ? topics : destinations.topics;
  const effects = skip ? [SKIPS] : [RUNS_AGAIN, ...(await otherReaders(cluster, group, reached))];
  const letters = skip ? [...refused.keys()] : allowed;
  const count = `${isComplete ? '' : 'at least '}${formatCounted(letters.length, 'dead letter')}`;
  const shown = letters.length > MAX_SHOWN_DEAD_LETTERS ? ` (the newest ${MAX_SHOWN_DEAD_LETTERS} are shown)` : '';
  const targets = letters.slice(0, MAX_SHOWN_DEAD_LETTERS).map((deadLetter) => ({
    id: deadLetterIdOf(deadLetter),
    job: deadLetter.jobId,
    reason: shorten(deadLetter.reason),
  }));
  // Omit `targets`, because an empty list would mean that there is nothing to redrive.
  return {
    action: `${actionOf(request, count)}${shown}`,
    ...((targets.length > 0 || (isComplete && refused.size === 0)) && { targets }),
    consequences: [...effects, ...refusals],
    refusal: await missingPermission(cluster, from, skip ? [] : reached),
    identity,
    offsets,
  };
}

async function missingPermission(cluster: Cluster, from: string, destinations: Iterable<string>) {
  return (await missingWrite(cluster, [...destinations])) ?? missingRead(cluster, redriveGroupOf(from));
}

function actionOf({ group, skip }: RedriveRequest, count: string): string {
  return skip ? `skip ${count} of ${group}` : `send ${count} to ${group} again`;
}

/** Separates the dead letters that can be sent, and their topics, from those that are refused, and why. */
async function sortOut(
  all: readonly ListedDeadLetter[],
  destinations: RedriveDestinations,
  { from, group }: { readonly from: string; readonly group: string },
) {
  const allowed: ListedDeadLetter[] = [];
  const topics = new Set<string>();
  const refused = new Map<ListedDeadLetter, string>();
  for (const letter of all) {
    // A restored queue has the name of its group.
    const topic = letter.source.topic === from ? group : letter.source.topic;
    const reason = await destinations.refusalOf({ topic, partition: letter.source.partition });
    if (reason !== undefined) refused.set(letter, reason);
    else {
      topics.add(topic);
      allowed.push(letter);
    }
  }
  return { allowed, topics, refused };
}

/** Names the other groups that receive records which `group` sends again. */
export async function otherReaders(cluster: Cluster, group: string, topics: ReadonlySet<string>): Promise<string[]> {
  if (topics.size === 0) return [];
  const others = (await readersOf(cluster, [...topics])).groups.filter(({ id }) => id !== group);
  const reached = [...topics].flatMap((topic) => {
    const ids = others.filter((other) => topicsOf(other).includes(topic)).map(({ id }) => id);
    return ids.length === 0 ? [] : `Records that return to ${topic} also reach these groups: ${nameList(ids)}.`;
  });
  const recipe = `To process them in ${group} alone, see "Repair one group only" in docs/guides/dead-letters.md.`;
  return reached.length === 0 ? [] : [...reached, recipe];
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
