/**
 * Derives the number of tasks and the partition counts of internal topics from those of the source topics. The counts
 * are the same as Kafka's, because either kind of coordinator must accept the topics that the other one has created.
 */
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import { type RequestError, requestError } from '../request-error.ts';
import { type Status, someOf, status } from './status.ts';
import { type InternalTopic, type Subtopology, sourcesOf } from './subtopology.ts';

/** The assignment of one member must fit into a record, even if it has all tasks. */
export const MAX_TASKS = 50_000;

export interface TopicPlan {
  /** Why no tasks can be assigned. Undefined if all topics are correct. */
  readonly problem: Status | undefined;
  /** By subtopology id. Empty if there is a problem. */
  readonly taskCounts: ReadonlyMap<string, number>;
  /** Partition counts of the internal topics. Empty if there is a problem. */
  readonly partitionCounts: ReadonlyMap<string, number>;
  /** Internal topics that must be created, with their partition counts. */
  readonly missing: readonly InternalTopic[];
}

/** Undefined if it is not known. */
type CountOf = (topic: string) => number | undefined;

/** Fails for a topology that cannot work with any set of internal topics. */
export function planTopics(subtopologies: readonly Subtopology[], existing: CountOf): TopicPlan | RequestError {
  const absent = new Set(subtopologies.flatMap((each) => each.sourceTopics.filter((name) => !existing(name))));
  if (absent.size > 0) {
    return blocked(status('MISSING_SOURCE_TOPICS', `These source topics do not exist: ${someOf([...absent].sort())}.`));
  }
  const planned = planRepartitionTopics(subtopologies, existing);
  if (!(planned instanceof Map)) return planned;
  const countOf = (topic: string): number => existing(topic) ?? planned.get(topic)!;
  const mismatch = copartition(subtopologies, planned, countOf);
  if (mismatch !== undefined) return blocked(status('INCORRECTLY_PARTITIONED_TOPICS', mismatch));

  const taskCounts = new Map<string, number>();
  const internal = new Map<string, InternalTopic>();
  for (const subtopology of subtopologies) {
    const tasks = largest(sourcesOf(subtopology).map(countOf));
    if (tasks === 0) return invalid(`Subtopology ${subtopology.subtopologyId} has no source topic.`);
    taskCounts.set(subtopology.subtopologyId, tasks);
    for (const topic of subtopology.repartitionSourceTopics) {
      internal.set(topic.name, { ...topic, partitions: topic.partitions || planned.get(topic.name)! });
    }
    for (const topic of subtopology.stateChangelogTopics) internal.set(topic.name, { ...topic, partitions: tasks });
  }
  const total = taskCounts.values().reduce((sum, count) => sum + count, 0);
  if (total > MAX_TASKS) return invalid(`The topology has ${total} tasks. The maximum is ${MAX_TASKS}.`);
  const partitionCounts = new Map(Array.from(internal, ([name, { partitions }]) => [name, partitions]));
  return (
    checkInternalTopics([...internal.values()], existing) ?? {
      problem: undefined,
      taskCounts,
      partitionCounts,
      missing: [],
    }
  );
}

/**
 * A repartition topic without an explicit partition count gets the largest count among the sources of its first writer.
 */
function planRepartitionTopics(
  subtopologies: readonly Subtopology[],
  existing: CountOf,
): Map<string, number> | RequestError {
  const topics = subtopologies.flatMap(({ repartitionSourceTopics }) => repartitionSourceTopics);
  const planned = new Map(
    topics.filter(({ partitions }) => partitions !== 0).map((each) => [each.name, each.partitions]),
  );
  for (let waiting = subtopologies; waiting.length > 0;) {
    const stillWaiting = waiting.filter(({ sourceTopics, repartitionSourceTopics, repartitionSinkTopics }) => {
      const open = repartitionSinkTopics.filter((name) => !planned.has(name));
      const count = largest([
        ...sourceTopics.map(existing),
        ...repartitionSourceTopics.map(({ name }) => planned.get(name)),
      ]);
      if (count === 0) return open.length > 0;
      for (const name of open) planned.set(name, count);
      return false;
    });
    if (stillWaiting.length === waiting.length) {
      return invalid('The partition counts of repartition topics depend only on each other.');
    }
    waiting = stillWaiting;
  }
  const unwritten = topics.find(({ name }) => !planned.has(name));
  return unwritten === undefined ? planned : invalid(`No subtopology writes to repartition topic ${unwritten.name}.`);
}

/** Topics that are joined need the same partition count. Changes `planned`, or returns why that is not enough. */
function copartition(
  subtopologies: readonly Subtopology[],
  planned: Map<string, number>,
  countOf: (topic: string) => number,
): string | undefined {
  for (const { copartitionGroups, sourceTopics, repartitionSourceTopics } of subtopologies) {
    for (const group of copartitionGroups) {
      const internal = group.repartitionSourceTopics.map((index) => repartitionSourceTopics[index]!);
      const fixed = [
        ...group.sourceTopics.map((index) => sourceTopics[index]!),
        ...internal.filter(({ partitions }) => partitions !== 0).map(({ name }) => name),
      ];
      if (new Set(fixed.map(countOf)).size > 1) {
        const counts = fixed.map((name) => `${name} (${countOf(name)})`);
        return `These topics are joined and need the same number of partitions: ${someOf(counts)}.`;
      }
      const count = largest((fixed.length > 0 ? fixed : internal.map(({ name }) => name)).map(countOf));
      for (const { name } of internal) planned.set(name, count);
    }
  }
  return undefined;
}

function checkInternalTopics(topics: readonly InternalTopic[], existing: CountOf): TopicPlan | undefined {
  const wrong = topics.find(({ name, partitions }) => (existing(name) ?? partitions) !== partitions);
  if (wrong !== undefined) {
    const detail = `Internal topic ${wrong.name} has ${existing(wrong.name)} partitions, but needs ${wrong.partitions}.`;
    return blocked(status('INCORRECTLY_PARTITIONED_TOPICS', detail));
  }
  const missing = topics.filter(({ name }) => existing(name) === undefined);
  if (missing.length === 0) return undefined;
  const names = someOf(missing.map(({ name }) => name));
  return blocked(status('MISSING_INTERNAL_TOPICS', `These internal topics do not exist yet: ${names}.`), missing);
}

function largest(counts: readonly (number | undefined)[]): number {
  return counts.reduce<number>((most, count) => Math.max(most, count ?? 0), 0);
}

function blocked(problem: Status, missing: readonly InternalTopic[] = []): TopicPlan {
  return { problem, taskCounts: new Map(), partitionCounts: new Map(), missing };
}

function invalid(message: string): RequestError {
  return requestError(ErrorCode.STREAMS_INVALID_TOPOLOGY, message);
}
