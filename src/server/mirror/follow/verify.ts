/**
 * Compares a mirror with its source, first the records and then everything else. Each call works for a few seconds and
 * returns a cursor.
 */

import type { MirrorCalls, MirrorProblem } from '../../../client/admin/mirror-types.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { matchesAny, nameOf } from '../../backup/job.ts';
import { viewsOf } from '../../backup/leader-log.ts';
import { compareLogs } from '../fetch/compare-logs.ts';
import type { LocalTopic, MirrorJob } from '../parts.ts';
import { aclDifferences } from './acls.ts';
import { groupDifferences } from './compare-groups.ts';
import { deletedAtSource } from './deleted-records.ts';
import { groupScope } from './group-scope.ts';
import { groupsAhead } from './groups-ahead.ts';
import { findLeftBehind } from './left-behind.ts';
import { attempt, type Problems } from './problems.ts';
import { type OpenRegistry, planSchemas, schemaConflicts } from './schemas.ts';
import {
  followedTopics,
  isSameTopic,
  partitionDifference,
  readSourceTopics,
  type SourceTopics,
} from './source-topics.ts';
import { configChanges } from './topic-configs.ts';
import { sortTopics } from './topics.ts';

type Request = MirrorCalls['verify'][0];
/**
 * The part of a partition that remains to be compared. The end is fixed, so that comparing a growing log terminates.
 */
type Range = { readonly from: Offset; readonly to: Offset };

const CALL_MS = 5000;
const STEP_BYTES = 8 * 2 ** 20;
const SAMPLE_BYTES = 2 ** 20;
const SAMPLE_RECORDS = 100;
const CURSOR = /^([\w.-]*):(\d{1,10})(?::(\d{1,16}):(\d{1,16}))?$/;
const MIRROR_AGAIN =
  'If the source is correct, back up the topic and delete it from this cluster, so that it is copied again.';

export class Verification {
  readonly #job: MirrorJob;
  readonly #request: Request;
  #batches = 0;
  #rest: Range | undefined;

  constructor(job: MirrorJob, request: Request) {
    this.#job = job;
    this.#request = request;
  }

  async run(openRegistry: OpenRegistry): Promise<MirrorCalls['verify'][1]> {
    const job = this.#job;
    const start = parseCursor(this.#request.cursor);
    const source = await readSourceTopics(job);
    const deadlineMs = job.clock.monotonicMs() + CALL_MS;
    const topics = this.#topics();
    const found: Problems[] = [];
    let partitions = 0;
    const result = (cursor: string | null) => ({
      partitions,
      comparedBatches: this.#batches,
      differences: found.flat(),
      cursor,
    });
    for (const topic of topics.filter((each) => each.name >= start.topic && isComparable(each, source))) {
      const { name } = topic;
      const count = Math.min(topic.partitions, source.get(name)!.partitions.length);
      let rest = name === start.topic ? start.rest : undefined;
      for (let partition = name === start.topic ? start.partition : 0; partition < count;) {
        found.push(await attempt(job, nameOf({ topic: name, partition }), () => this.#step(topic, partition, rest)));
        rest = this.#rest;
        if (rest === undefined) {
          partition++;
          partitions++;
        }
        if (job.clock.monotonicMs() >= deadlineMs)
          return result(`${name}:${partition}${rest ? `:${rest.from}:${rest.to}` : ''}`);
      }
    }
    found.push(
      topics.flatMap((topic) => topicDifferences(topic, source)),
      await this.#settings(source),
    );
    found.push(await attempt(job, 'schemas', () => this.#schemas(openRegistry)));
    found.push(await attempt(job, 'ACLs', () => aclDifferences(job)));
    const aligned = topics.filter((topic) => !isAligning(topic));
    const followed = followedTopics(job, source).filter(({ name }) => this.#isWanted(name));
    const notes = [
      ...(await attempt(job, 'groups', () => groupsAhead(job, followed))),
      ...(await attempt(job, 'deleted records', () => deletedAtSource(job, aligned))),
    ];
    return { ...result(null), ...(notes.length > 0 && { notes }), leftBehind: await findLeftBehind(job) };
  }

  /** Includes topics that have already been cut over. */
  #topics(): LocalTopic[] {
    const { store, mirror, image } = this.#job;
    const topics = [...image().topics.byName.keys()]
      .filter((name) => this.#isWanted(name))
      .sort()
      .flatMap((name) => store.topic(name) ?? [])
      .filter(({ state, origin }) => (state ?? origin)?.mirrorId === mirror.id);
    if (topics.length > 0 || !this.#request.topics?.length) return topics;
    throw new SluiceError(
      'INVALID_REQUEST',
      `no topic in mirror ${mirror.name} matches ${this.#request.topics.join(', ')}`,
    );
  }

  #isWanted(name: string): boolean {
    const { topics = [] } = this.#request;
    return topics.length === 0 || matchesAny(topics, name);
  }

  /** Sets `#rest` if the partition needs another step. */
  async #step({ name, state, origin }: LocalTopic, partition: number, rest: Range | undefined): Promise<Problems> {
    const { source, local, signal } = this.#job;
    const place = { topic: name, partition };
    const subject = nameOf(place);
    this.#rest = undefined;
    // Read the local offsets first, so that the mirror of a growing log never appears to be ahead.
    const own = (await viewsOf({ cluster: local, signal }, [place], CALL_MS))[0]!;
    const theirs = (await viewsOf({ cluster: source, signal }, [place], CALL_MS))[0]!;
    const end = state === undefined || state.phase === 'sealing' ? (origin?.ends[partition] ?? 0) : own.end;
    const problems: MirrorProblem[] = [];
    if (rest === undefined && theirs.end < end)
      problems.push({
        subject,
        message: `the log end offset is ${theirs.end} on the source, but ${end} on this cluster`,
        remedy: null,
      });
    if (rest === undefined && state === undefined && theirs.end > end) {
      const message = `the source has offsets ${end} to ${theirs.end - 1}, which were not mirrored before the cutover`;
      problems.push({ subject, message, remedy: 'Check whether a producer is still writing to the source.' });
    }
    const from = Math.max(own.start, theirs.start, rest?.from ?? 0);
    const to = Math.min(end, theirs.end, rest?.to ?? end);
    if (from >= to) return problems;
    const { full } = this.#request;
    const window = { from, to, maxBytes: full ? STEP_BYTES : SAMPLE_BYTES };
    const { differsAt, batches, next } = await compareLogs({ source: theirs, local: own }, window);
    this.#batches += batches;
    if (differsAt !== undefined)
      problems.push({
        subject,
        message: `the records differ at offset ${differsAt}`,
        remedy: state ? MIRROR_AGAIN : null,
      });
    else if (next <= from) problems.push({ subject, message: `offset ${from} cannot be read`, remedy: 'Try again.' });
    else if (next < to) this.#rest = { from: full ? next : Math.max(next, to - SAMPLE_RECORDS), to };
    return problems;
  }

  async #settings(source: SourceTopics): Promise<Problems> {
    const job = this.#job;
    const remedy = `Changes are synchronized within a minute. If the difference persists, run: sluice mirrors describe ${job.mirror.name}`;
    const { missing, conflicts } = await sortTopics(job, source);
    const absent = [
      ...conflicts,
      ...missing.map(({ name }) => ({ subject: name, message: 'the topic does not exist on this cluster', remedy })),
    ];
    const topics = followedTopics(job, source).filter(({ name }) => this.#isWanted(name));
    const { changes, problems } = await configChanges(job, topics);
    for (const { name, set = {}, remove = [] } of changes)
      problems.push({
        subject: name,
        message: `these configs differ: ${[...Object.keys(set), ...remove].join(', ')}`,
        remedy,
      });
    const ofGroups = await attempt(job, 'groups', async () => groupDifferences(await groupScope(job, topics)));
    return [...absent.filter(({ subject }) => this.#isWanted(subject)), ...problems, ...ofGroups];
  }

  async #schemas(openRegistry: OpenRegistry): Promise<Problems> {
    if (this.#job.mirror.schemas !== 'registry' || this.#job.mirror.isFinished) return [];
    const plan = await planSchemas(this.#job, openRegistry);
    const count =
      plan.versions.length +
      plan.deletions.length +
      plan.outdated.soft.length +
      plan.configs.size +
      plan.outdatedConfigs.length;
    const message = `changes not yet applied on this cluster: ${count}`;
    const missing =
      count === 0 ? [] : [{ subject: 'schemas', message, remedy: 'Schema changes are synchronized within a minute.' }];
    return [...schemaConflicts(plan), ...missing];
  }
}

function parseCursor(cursor: string | null): TopicPartition & { readonly rest: Range | undefined } {
  const [, topic, partition, from, to] = CURSOR.exec(cursor ?? ':0') ?? [];
  if (topic === undefined)
    throw new SluiceError('INVALID_REQUEST', 'the cursor is invalid: it must come from an earlier response');
  return {
    topic,
    partition: Number(partition),
    rest: from === undefined ? undefined : { from: Number(from), to: Number(to) },
  };
}

function isAligning({ state }: LocalTopic): boolean {
  return state?.phase === 'saving' || state?.phase === 'cutting';
}

function isComparable(topic: LocalTopic, source: SourceTopics): boolean {
  return !isAligning(topic) && isSameTopic(source.get(topic.name), (topic.state ?? topic.origin)!.sourceTopicId);
}

function topicDifferences(topic: LocalTopic, source: SourceTopics): Problems {
  const { name: subject, state } = topic;
  if (state === undefined) return [];
  if (isAligning(topic))
    return [{ subject, message: 'the topic is not yet aligned with the source', remedy: 'Try again later.' }];
  if (!isComparable(topic, source))
    return [
      {
        subject,
        message: 'the topic was deleted or recreated on the source, or is no longer visible to the mirror',
        remedy: null,
      },
    ];
  return partitionDifference(topic, source);
}
