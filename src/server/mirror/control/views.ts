/** Builds the client-facing views of a mirror. Nothing in this file reads the mirror's credentials. */

import type {
  MirrorDescription,
  MirrorPartition,
  MirrorProblem,
  MirrorState,
  MirrorSummary,
  MirrorSwitch,
} from '../../../client/admin/mirror-types.ts';
import { nameOf, partitionsOf } from '../../backup/job.ts';
import { type Cutover, isRunning, MAX_LISTED, type MirrorDefinition } from '../../config/mirrors.ts';
import type { LocalTopic, PartitionReport } from '../parts.ts';
import { idsOf, topicsOfCutover } from './cutover-topics.ts';
import type { Control } from './job.ts';

type Reports = ReadonlyMap<string, PartitionReport>;

const WORST_FIRST: readonly MirrorState[] = ['failed', 'paused', 'waiting', 'switching', 'aligning'];
const MAX_NAMED_PROBLEMS = 5;
const UNKNOWN = {
  state: 'waiting',
  lagRecords: null,
  lagSeconds: null,
  completeAt: null,
  endOffset: null,
  sourceEndOffset: null,
  reason: 'the partition leader has not reported its status',
} as const;

export function textOfProblems(problems: readonly MirrorProblem[]): string {
  const named = problems
    .slice(0, MAX_NAMED_PROBLEMS)
    .map(({ subject, message, remedy }) => `${subject}: ${message}${remedy ? ` (${remedy})` : ''}`);
  return named.join('; ') + (problems.length > named.length ? `; and ${problems.length - named.length} more` : '');
}

function partitionViews(topics: readonly LocalTopic[], reports: Reports): MirrorPartition[] {
  return partitionsOf(topics).map((each) => {
    const { state, lagRecords, lagSeconds, completeAt, endOffset, sourceEndOffset, reason } =
      reports.get(nameOf(each)) ?? UNKNOWN;
    return { ...each, state, lagRecords, lagSeconds, completeAt, endOffset, sourceEndOffset, reason };
  });
}

/** Returns null if any value is unknown or there are no partitions. */
function combine(
  partitions: readonly MirrorPartition[],
  field: 'lagRecords' | 'lagSeconds' | 'completeAt',
  join: (left: number, right: number) => number,
): number | null {
  if (partitions.length === 0) return null;
  return partitions
    .map((each) => each[field])
    .reduce((left, right) => (left === null || right === null ? null : join(left, right)));
}

const add = (left: number, right: number): number => left + right;

function stateOf(mirror: MirrorDefinition, partitions: readonly MirrorPartition[]): MirrorState {
  if (mirror.isFinished) return 'switched';
  if (isRunning(mirror.switch)) return 'switching';
  const states = new Set(partitions.map(({ state }) => state));
  if (mirror.isPaused) states.add('paused');
  return WORST_FIRST.find((state) => states.has(state)) ?? 'mirroring';
}

export function summaryOf({ store }: Control, mirror: MirrorDefinition, reports: Reports): MirrorSummary {
  const { name, from, sourceClusterId } = mirror;
  const topics = store.topicsOf(mirror);
  const partitions = partitionViews(topics, reports);
  return {
    name,
    from,
    sourceClusterId,
    topicCount: topics.length,
    state: stateOf(mirror, partitions),
    lagRecords: combine(partitions, 'lagRecords', add),
    lagSeconds: combine(partitions, 'lagSeconds', Math.max),
    completeAt: combine(partitions, 'completeAt', Math.min),
  };
}

export function descriptionOf(
  control: Control,
  mirror: MirrorDefinition,
  reports: Reports,
): Omit<MirrorDescription, 'followedAt' | 'problems' | 'leftBehind'> {
  const { topics, exclude, groups = [], configs, acls, schemas, maxBytesPerSecond } = mirror;
  const mirrored = control.store.topicsOf(mirror);
  const notes = mirror.isFinished ? [] : control.following.notesOf(mirror);
  return {
    ...summaryOf(control, mirror, reports),
    ...(notes.length > 0 && { notes }),
    topics,
    exclude,
    groups,
    configs,
    acls,
    schemas,
    maxBytesPerSecond,
    partitions: partitionViews(mirrored, reports),
    gaps: mirrored.flatMap(({ name: topic, state }) => state?.gaps?.map((gap) => ({ topic, ...gap })) ?? []),
    savedTails: mirrored.flatMap(({ name: topic, state }) =>
      state?.savedIn && control.store.topic(state.savedIn) ? [{ topic, savedIn: state.savedIn }] : [],
    ),
    lastSwitch: mirror.switch && cutoverOf(control, mirror, mirror.switch, reports),
  };
}

/** The topic's end offsets, missing records and aborted transactions if it were cut over now. */
export function outcomeOf(
  topic: LocalTopic,
  { kind }: Cutover,
  reports: Reports,
): Omit<MirrorSwitch['topics'][number], 'name'> {
  const partitions = partitionViews([topic], reports);
  const missing = partitions.flatMap(({ endOffset, sourceEndOffset }) =>
    endOffset === null || sourceEndOffset === null ? [] : [Math.max(0, sourceEndOffset - endOffset)],
  );
  const { gaps = [], mayLackTombstones, stopped } = topic.state!;
  const isFaithful = gaps.length === 0 && !mayLackTombstones && stopped === undefined;
  const known = [...missing, ...gaps.map(({ from, to }) => to - from)].reduce(add, 0);
  // Report null if unsure, because zero would claim that nothing is missing.
  const atLeast = known === 0 && (missing.length < partitions.length || !isFaithful) ? null : known;
  const aborted = (kind === 'promote' ? [] : partitions).flatMap((each) =>
    (reports.get(nameOf(each))?.openTransactions ?? []).map(({ producerId, firstOffset }) => ({
      partition: each.partition,
      producerId,
      firstOffset,
    })),
  );
  return {
    ends: partitions.map(({ endOffset }) => endOffset ?? -1),
    missingRecords: kind === 'promote' ? 0 : atLeast,
    completeAt: isFaithful ? combine(partitions, 'completeAt', Math.min) : null,
    abortedCount: aborted.length,
    aborted: aborted.slice(0, MAX_LISTED),
  };
}

export function cutoverOf(control: Control, mirror: MirrorDefinition, change: Cutover, reports: Reports): MirrorSwitch {
  const { id, kind, step, refusal } = change;
  const pending = new Set(isRunning(change) ? topicsOfCutover(control, mirror, change) : []);
  const topics = control.store.allTopics().flatMap((topic) => {
    const { name, origin } = topic;
    if (origin === undefined || !idsOf(change).includes(origin.switchId))
      return pending.has(topic) ? [{ name, ...outcomeOf(topic, change, reports) }] : [];
    const { ends, missingRecords, completeAt, abortedCount, aborted } = origin;
    return [{ name, ends, missingRecords, completeAt, abortedCount, aborted }];
  });
  return { id, kind, step, refusal, topics };
}
