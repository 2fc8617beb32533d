/**
 * Failback: makes this cluster mirror the cluster that took over from it. A topic stops accepting writes (`saving`),
 * the records that exist only on this cluster are copied to another topic, and the leaders truncate them (`cutting`).
 * Each step is persisted and idempotent.
 */

import type { MirrorProblem } from '../../../client/admin/mirror-types.ts';
import { assert } from '../../../common/base/assert.ts';
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { type Offset, partitionName } from '../../../common/base/units.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { MAX_PARALLEL, someOf } from '../../backup/job.ts';
import { MAX_LISTED, type TopicPhase } from '../../config/mirrors.ts';
import { conflict, mirrorAgain } from '../conflicts.ts';
import { SESSIONS_EXPIRE } from '../follow/group-scope.ts';
import { attempt } from '../follow/problems.ts';
import { readSourceTopics } from '../follow/source-topics.ts';
import { sortTopics } from '../follow/topics.ts';
import type { LocalTopic, MirrorJob, TopicChange } from '../parts.ts';
import { type Fork, findFork, requireEndedTransactions } from './forks.ts';
import { activeReaders, groupsOnlyHere, rewindGroups } from './local-groups.ts';
import { saveTails } from './save-tails.ts';
import { lostSchemaIds } from './schema-ids.ts';

/** Topics that take longer to settle continue in a later round. */
const SETTLE_POLLS = 20;
const POLL_MS = 100;

/**
 * In a reverse mirror, failback handles every selected topic that exists on both clusters, until it reaches the
 * `mirroring` phase.
 */
export async function planFailback(job: MirrorJob, { replaceSchemas }: { readonly replaceSchemas?: boolean }) {
  const conflicts: MirrorProblem[] = [];
  const forks = job.mirror.reverse ? await newForks(job, conflicts) : [];
  const cut = forks.filter(({ tails }) => tails.length > 0);
  const schemas = replaceSchemas ? undefined : cut.find(({ topic }) => topic.name === SCHEMAS_TOPIC);
  if (schemas !== undefined) conflicts.push(...(await lostSchemaIds(job, schemas.cuts[0]!.forkAt)));
  const notes = notesOn(cut);
  const groups = await groupsOnlyHere(job, new Set(cut.map(({ topic }) => topic.name)));
  if (groups.length > 0)
    notes.push(
      `The source has no offsets for these groups. They are rewound to the last record that both clusters have, so they may reprocess records: ${groups.join(', ')}`,
    );
  return { tails: cut.flatMap(({ tails }) => tails), conflicts, notes };
}

/** Advances each topic as far as it can currently go. */
export async function advanceFailback(job: MirrorJob): Promise<MirrorProblem[]> {
  const problems: MirrorProblem[] = [];
  if (!job.mirror.reverse || job.mirror.isFinished) return problems;
  // Try every step even if one fails, because the last two do not need the source.
  for (const step of [stopWrites, chooseTruncationPoints, save, beginMirroring]) {
    problems.push(...(await attempt(job, 'failback', () => step(job, problems).then(() => []))));
  }
  return problems;
}

function notesOn(forks: readonly (Fork & { readonly topic: LocalTopic })[]): string[] {
  const names = (applies: (fork: (typeof forks)[number]) => boolean): string[] =>
    forks.filter(applies).map(({ topic }) => topic.name);
  const whole = forks.flatMap(({ topic, cuts }) =>
    cuts.flatMap(({ cutAt, forkAt }, at) =>
      cutAt < forkAt ? [`${partitionName(topic.name, at)} from ${forkAt}`] : [],
    ),
  );
  const notes = {
    'Records that exist only on this cluster are moved to TOPIC.unmirrored-ID, and groups are rewound to the last record that both clusters have':
      names(() => true),
    'Some partitions are saved in full and then mirrored again. Only these offsets are missing on the source': whole,
    [`Transactions that the failover aborted are aborted here too. Up to ${MAX_LISTED} per topic are saved in full`]:
      names(({ origin }) => (origin?.abortedCount ?? 0) > 0),
    'The source may reuse the latest schema IDs for different schemas. Decode saved records with the saved schemas':
      names(({ topic }) => topic.name === SCHEMAS_TOPIC),
  };
  return Object.entries(notes).flatMap(([text, list]) => (list.length > 0 ? [`${text}: ${someOf(list)}`] : []));
}

async function stopWrites(job: MirrorJob, problems: MirrorProblem[]): Promise<void> {
  const { name: mirror, id: mirrorId } = job.mirror;
  const forks = await newForks(job, problems);
  await change(
    job,
    forks.map(({ topic, sourceTopicId }) => ({
      topic,
      state: { mirror, mirrorId, sourceTopicId, phase: 'saving' },
      origin: null,
    })),
  );
}

/** The selected topics that exist on both clusters and that this mirror has not yet taken over. */
async function newForks(job: MirrorJob, problems: MirrorProblem[]) {
  const { mirror, store } = job;
  const { selected } = await sortTopics(job, await readSourceTopics(job));
  const topics = selected
    .flatMap(({ name }) => store.topic(name) ?? [])
    .filter(({ state, origin }) => state?.mirrorId !== mirror.id && origin?.mirrorId !== mirror.id);
  if (topics.length === 0) return [];
  const readers = await activeReaders(job);
  return forEach(job, topics, problems, async (topic) => {
    const { name, state } = topic;
    const exclude = `Exclude the topic with --exclude ${name}`;
    if (state !== undefined) throw conflict(`the topic belongs to mirror ${state.mirror}`, `${exclude}.`);
    // A failover reopens a topic in `saving` without giving it an origin. Its new records must not be truncated.
    if (mirror.switch !== null) {
      throw conflict(
        'a mirror cannot take over more topics after a promotion or failover has started',
        `${exclude}. Another mirror with --reverse can take it over.`,
      );
    }
    const reader = readers.get(name);
    if (reader !== undefined)
      throw conflict(
        `group ${reader} is consuming the topic on this cluster`,
        `Stop the members of ${reader}. ${SESSIONS_EXPIRE}`,
      );
    return { topic, ...(await findFork(job, topic)) };
  });
}

async function chooseTruncationPoints(job: MirrorJob, problems: MirrorProblem[]): Promise<void> {
  const topics = (await settled(job, 'saving')).filter(({ state }) => state!.cutAt === undefined);
  const changes = await forEach(job, topics, problems, async (topic) => {
    await requireEndedTransactions(job, topic);
    const { cuts, sourceTopicId, isTiered, origin } = await findFork(job, topic);
    if (sourceTopicId !== topic.state!.sourceTopicId)
      throw conflict('the topic was recreated on the source', mirrorAgain(topic.name));
    assert(cuts.length === topic.partitions, 'every partition has a truncation offset');
    assert(
      cuts.every(({ cutAt, forkAt }) => cutAt <= forkAt),
      'truncation removes all records that the source does not have',
    );
    const state = {
      ...topic.state!,
      cutAt: cuts.map(({ cutAt }) => cutAt),
      ...(isTiered && { lowestCuts: cuts.map(({ lowest }) => lowest) }),
      ...(origin && { previousSwitchId: origin.switchId, aborted: origin.aborted }),
    };
    return { topic, state };
  });
  await change(job, changes);
}

async function save(job: MirrorJob, problems: MirrorProblem[]): Promise<void> {
  const topics = (await settled(job, 'saving')).filter(({ state }) => state!.cutAt !== undefined);
  await forEach(job, topics, problems, async (topic) => {
    const savedIn = await saveTails(job, topic);
    const savedEpochs =
      job
        .image()
        .topics.byId.get(topic.id)
        ?.partitions.map(({ leaderEpoch }) => leaderEpoch) ?? [];
    const saved = { ...topic, state: { ...topic.state!, savedEpochs, ...(savedIn !== undefined && { savedIn }) } };
    await change(job, [{ topic, state: saved.state }]);
    // Followers can only discover the truncation through an epoch with no records. A follower that fetches in that
    // epoch knows that the records are saved.
    await changeInNewEpoch(job, [{ topic: saved, state: { ...saved.state, phase: 'cutting' } }]);
    if (savedIn !== undefined)
      job.logger.info('Saved unmirrored records before truncating the topic for failback', {
        topic: topic.name,
        savedIn,
      });
  });
}

async function beginMirroring(job: MirrorJob): Promise<void> {
  const topics = await settled(job, 'cutting');
  if (topics.length === 0) return;
  await rewindGroups(job, new Map(topics.map(({ name, ends }) => [name, ends])));
  const changes = topics.map((topic): TopicChange => {
    const { cutAt: _cutAt, lowestCuts: _lowestCuts, aborted: _aborted, ...state } = topic.state!;
    return { topic, state: { ...state, phase: 'mirroring' } };
  });
  // Start a new epoch, because tiered storage uploads and queues cache offsets until the epoch ends.
  await changeInNewEpoch(job, changes);
}

/** Uses two writes, because ZooKeeper might persist only part of a combined write. */
async function changeInNewEpoch(job: MirrorJob, changes: readonly TopicChange[]): Promise<void> {
  await change(
    job,
    changes.map(({ topic }) => ({ topic, beginsEpoch: true })),
  );
  await change(job, changes);
}

async function change({ store, mirror, signal }: MirrorJob, changes: readonly TopicChange[]): Promise<void> {
  signal.throwIfAborted();
  if (changes.length > 0) await store.changeTopics(mirror, changes);
}

/** The topics in this phase whose leaders have all finished the phase's work, with their log end offsets. */
async function settled(job: MirrorJob, phase: TopicPhase): Promise<(LocalTopic & { ends: Offset[] })[]> {
  const topics = job.store.topicsOf(job.mirror).filter(({ state }) => state?.phase === phase);
  if (topics.length === 0) return [];
  for (let polls = 1; ; polls++) {
    const ends = new Map(topics.map(({ id, partitions }) => [id, Array<Offset>(partitions).fill(-1)]));
    for (const report of await job.reports()) {
      const own = ends.get(report.topicId);
      if (own && report.phase === phase && report.isSettled) own[report.partition] = report.endOffset ?? -1;
    }
    const done = topics
      .map((topic) => ({ ...topic, ends: ends.get(topic.id)! }))
      .filter((each) => !each.ends.includes(-1));
    if (done.length === topics.length || polls === SETTLE_POLLS) return done;
    await sleep(job.clock, POLL_MS, { signals: [job.signal] });
    job.signal.throwIfAborted();
  }
}

/** A failure in one topic does not block the others. */
async function forEach<Result>(
  job: MirrorJob,
  topics: readonly LocalTopic[],
  problems: MirrorProblem[],
  work: (topic: LocalTopic) => Promise<Result>,
): Promise<Result[]> {
  const results = await inParallel(topics, { limit: MAX_PARALLEL, signal: job.signal }, async (topic) => {
    const done: Result[] = [];
    const failures = await attempt(job, topic.name, async () => {
      done.push(await work(topic));
      return [];
    });
    problems.push(...failures);
    return done;
  });
  return results.flat();
}
