/** Given the records that a change removes, finds the groups and queues that still need them. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { QUEUE_CONFIG, TAKES_DEAD_LETTERS_CONFIG } from '../../../common/config-names/queues.ts';
import { type GroupOverview, type GroupSurvey, surveyGroups } from '../cluster/all-groups.ts';
import { allowedClusterOperations } from '../cluster/allowed-operations.ts';
import { readLogRanges } from '../cluster/log-ranges.ts';
import { nextRecords } from '../cluster/next-record.ts';
import { redriveOwnerOf } from '../redrive-groups.ts';
import { countedNames, nameList } from './name-list.ts';

export type LossCause = keyof typeof CAUSES;

export interface DataLoss extends TopicPartition {
  readonly cause: LossCause;
  /** The records below this offset are at risk. Default: all records. */
  readonly before?: Offset | undefined;
}

/** The offsets of a partition that a group loses, from `from` (inclusive) to `to` (exclusive). */
interface UnreadRange extends TopicPartition {
  readonly from: Offset;
  readonly to: Offset;
}

interface Cause {
  readonly describe: (groups: string) => string;
  /** `spared`: brokers keep a queue's unfinished jobs. `lost`: the jobs are removed along with their state. */
  readonly jobs?: 'spared' | 'lost';
  /** Whether it also affects groups that have read everything. */
  readonly includesReadRecords?: boolean;
}

/** Each read costs several requests. Further ranges are assumed to hold records. */
const MAX_READS = 500;

const SKIP_TO_END =
  "Sluice's consumer then continues at the oldest record. Other clients with auto.offset.reset=latest skip to the end, even past the remaining records.";

const CAUSES = {
  topicDeletion: { describe: (groups) => `This deletes unread records of ${groups}.`, jobs: 'lost' },
  recordDeletion: { describe: (groups) => `This deletes unread records of ${groups}. ${SKIP_TO_END}`, jobs: 'lost' },
  retention: { describe: (groups) => `This can delete unread records of ${groups}. ${SKIP_TO_END}`, jobs: 'spared' },
  compaction: { describe: (groups) => `Compaction can delete unread records of ${groups}.` },
  schemaDeletion: { describe: (groups) => `Unread records of ${groups} may become impossible to decode.` },
  replicaLoss: {
    describe: (groups) => `This can lose records of ${groups}, both unread records and records already processed.`,
    includesReadRecords: true,
  },
} as const satisfies Record<string, Cause>;

/** Pass the result of `readersOf` as `known` to avoid fetching it twice. */
export async function whoLosesData(
  cluster: Cluster,
  losses: readonly DataLoss[],
  known?: GroupSurvey,
): Promise<string[]> {
  if (losses.length === 0) return [];
  const topics = [...new Set(losses.map(({ topic }) => topic))];
  const [survey, roles] = await Promise.all([known ?? readersOf(cluster, topics), readRoles(cluster, topics)]);
  const groups = survey.groups.filter((group) => redriveOwnerOf(group) === undefined);
  const byCause = Map.groupBy(losses, ({ cause }) => cause);
  const warnings: string[] = [];
  for (const [name, own] of byCause) {
    const cause: Cause = CAUSES[name];
    const losers = await losersOf(cluster, own, { cause, groups, queues: roles.queues });
    if (cause.jobs === 'lost') warnings.push(...lostJobs(groups, roles.queues));
    if (losers.length > 0) warnings.push(cause.describe(countedNames(idsOf(losers), 'group')));
  }
  return [
    ...warnings,
    ...roles.deadLetters.map((name) => `${name} holds dead letters. The lost ones cannot be redriven.`),
    ...(await unknownReaders(cluster, survey)),
  ];
}

/** The groups that are known not to have read all the expired records. `survey` is the result of `readersOf`. */
export async function groupsBehindRetention(
  cluster: Cluster,
  expired: readonly DataLoss[],
  survey: GroupSurvey,
): Promise<string[]> {
  // `before` is missing if the partition is unavailable.
  const losses = expired.filter(({ before }) => before !== undefined);
  const groups = survey.groups
    .filter((group) => redriveOwnerOf(group) === undefined && !group.lacksOffsets)
    // It is unknown how far members have read in a topic for which they commit nothing.
    .map((group) => ({ ...group, members: [] }));
  if (losses.length === 0 || groups.length === 0) return [];
  const { queues } = await readRoles(cluster, [...new Set(losses.map(({ topic }) => topic))]);
  const behind: string[] = [];
  let reads = 0;
  for (const { id, unread } of await losersOf(cluster, losses, { cause: CAUSES.retention, groups, queues })) {
    for (const range of unread) {
      if (++reads <= MAX_READS && (await holdsOnlyMarkers(cluster, range))) continue;
      behind.push(id);
      break;
    }
  }
  return behind;
}

/** A group that has read a whole transaction often commits the offset of its marker. False if the range cannot be read. */
async function holdsOnlyMarkers(cluster: Cluster, range: UnreadRange): Promise<boolean> {
  const found = await nextRecords(cluster, range, range.from).catch(recoverWith(undefined));
  const first = found?.aborted ?? found?.next;
  return found !== undefined && (first === undefined || first.offset >= range.to);
}

async function losersOf(
  cluster: Cluster,
  losses: readonly DataLoss[],
  { cause, groups, queues }: { cause: Cause; groups: readonly GroupOverview[]; queues: readonly string[] },
): Promise<{ id: string; unread: UnreadRange[] }[]> {
  const unreadOf = await unreadRanges(cluster, cause, groups.length === 0 ? [] : losses);
  return groups.flatMap((group) => {
    const isShare = group.type === 'share';
    if (isShare && cause.jobs === 'lost') return [];
    const exposed = topicsOf(group).filter((topic) => !(isShare && cause.jobs === 'spared' && queues.includes(topic)));
    const unread = unreadOf(group, exposed);
    return unread.length === 0 ? [] : { id: group.id, unread };
  });
}

/** Without Describe on the cluster, ListGroups silently omits the groups that the user may not describe. */
async function unknownReaders(cluster: Cluster, { isComplete }: GroupSurvey): Promise<string[]> {
  if (!isComplete) return ['Some groups and queues are unavailable, so it is unknown whether they need the records.'];
  const allowed = await allowedClusterOperations(cluster).catch(recoverWith(undefined));
  return allowed?.includes('describe') === false
    ? ['Groups and queues that you have no permission to describe may also need the records.']
    : [];
}

/** Returns a function that finds the lost records that a group reading the given topics still needs. */
async function unreadRanges(cluster: Cluster, { includesReadRecords }: Cause, losses: readonly DataLoss[]) {
  const rangeOf = await readRanges(cluster, includesReadRecords ? [] : losses);
  const byTopic = Map.groupBy(losses, ({ topic }) => topic);
  return ({ offsets }: GroupOverview, topics: readonly string[]): UnreadRange[] => {
    const committed = new Map(offsets.map(({ topic, partition, offset }) => [partitionName(topic, partition), offset]));
    return topics
      .flatMap((topic) => byTopic.get(topic) ?? [])
      .flatMap((loss) => {
        const { topic, partition, before } = loss;
        const { start, end } = rangeOf?.(loss) ?? { start: 0, end: Number.POSITIVE_INFINITY };
        // Without a committed offset, the group may be anywhere in the partition.
        const from = Math.max(start, committed.get(partitionName(topic, partition)) ?? 0);
        const to = Math.min(end, before ?? end);
        return from < to ? { topic, partition, from, to } : [];
      });
  };
}

/**
 * Deduplicates the partitions, because a request may list each only once. A partition whose range is unknown is assumed
 * to have unread records.
 */
function readRanges(cluster: Cluster, partitions: readonly TopicPartition[]) {
  const distinct = new Map(
    partitions.map(({ topic, partition }) => [partitionName(topic, partition), { topic, partition }]),
  );
  return readLogRanges(cluster, [...distinct.values()]).catch(recoverWith(undefined));
}

/** A queue's group is not visible until its first worker joins, or if the user lacks permission to describe it. */
function lostJobs(groups: readonly GroupOverview[], queueTopics: readonly string[]): string[] {
  const shareGroups = groups.filter(({ type }) => type === 'share');
  const read = new Set(shareGroups.flatMap(topicsOf));
  const queues = [...new Set([...idsOf(shareGroups), ...queueTopics.filter((topic) => !read.has(topic))])];
  if (queues.length === 0) return [];
  return [`The records are the jobs of ${countedNames(queues, 'queue')}. Unfinished jobs never run.`];
}

/** Warns about groups that would skip unread records because a change removes their offsets. */
export async function whoSkipsRecords(
  cluster: Cluster,
  groups: readonly { readonly id: string; readonly offsets: readonly CommittedOffset[] }[],
): Promise<string[]> {
  const rangeOf = await readRanges(
    cluster,
    groups.flatMap(({ offsets }) => offsets),
  );
  const behind = groups.filter(({ offsets }) =>
    offsets.some((each) => each.offset < (rangeOf?.(each)?.end ?? Number.POSITIVE_INFINITY)),
  );
  if (behind.length === 0) return [];
  return [
    `With auto.offset.reset=latest, the default of most clients other than Sluice's, new consumers skip the unread records of ${nameList(idsOf(behind))}.`,
  ];
}

export interface CommittedOffset extends TopicPartition {
  readonly offset: Offset | bigint;
}

/** Returns the groups visible to the user that have an offset or an assignment in any of the topics. */
export async function readersOf(cluster: Cluster, topics: readonly string[]): Promise<GroupSurvey> {
  const wanted = new Set(topics);
  const survey = await surveyGroups(cluster).catch(recoverWith<GroupSurvey>({ groups: [], isComplete: false }));
  return { ...survey, groups: survey.groups.filter((group) => topicsOf(group).some((topic) => wanted.has(topic))) };
}

export function topicsOf({ offsets, members = [] }: GroupOverview): string[] {
  return [...new Set([...offsets, ...members.flatMap(({ assignment }) => assignment)].map(({ topic }) => topic))];
}

export function idsOf(groups: readonly { readonly id: string }[]): string[] {
  return groups.map(({ id }) => id);
}

/** Finds the queue topics and dead-letter topics, omitting topics whose configs the user cannot read. */
async function readRoles(cluster: Cluster, topics: readonly string[]) {
  const options = [QUEUE_CONFIG, TAKES_DEAD_LETTERS_CONFIG];
  const described = await new Admin(cluster)
    .describeConfigs(topics.map((name) => ({ type: 'topic', name, options })))
    .catch(recoverWith([]));
  const topicsWith = (config: string): string[] =>
    described
      .filter((each) => each.ok && each.entries.some(({ name, value }) => name === config && value === 'true'))
      .map(({ name }) => name);
  return { queues: topicsWith(QUEUE_CONFIG), deadLetters: topicsWith(TAKES_DEAD_LETTERS_CONFIG) };
}
