/**
 * Reports records written to the source after a cutover. A mirror only reads from its source, so it cannot prevent
 * these writes.
 */

import { describeConfigs } from '../../../client/admin/configs.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import { listOffsetsAt } from '../../../client/cluster/list-offsets.ts';
import type { FoundOffset } from '../../../client/cluster/offset-request.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { matchesAny, nameOf, partitionsOf } from '../../backup/job.ts';
import { MIRROR_CONFIG, type MirroredTopic, ORIGIN_CONFIG, parseStored } from '../../config/mirrors.ts';
import { attemptEach, type Problems } from '../follow/problems.ts';
import { isSameTopic, readSourceTopics } from '../follow/source-topics.ts';
import type { LocalTopic } from '../parts.ts';
import type { Job } from './job.ts';
import { hasOnlyInternalWrites } from './promotion.ts';

export class LateWrites {
  readonly #job: Job;
  /** For each partition, the offset up to which no producer has written since the cutover. */
  readonly #quietTo = new Map<string, Offset>();
  /** Keyed by topic name. */
  readonly #found = new Map<string, Problems>();

  constructor(job: Job) {
    this.#job = job;
  }

  /** A former source is expected to disappear, so operational errors are ignored and earlier findings are kept. */
  async find(): Promise<Problems> {
    const { store, mirror } = this.#job;
    // Skip `_schemas`: a registry that is still running on the source writes to it on every leader election.
    const switched = store
      .allTopics()
      .filter(({ name, state, origin }) => name !== SCHEMAS_TOPIC && !state && origin?.mirrorId === mirror.id)
      .filter(({ name }) => !matchesAny(mirror.exclude, name));
    try {
      if (switched.length > 0) await this.#look(switched);
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
    }
    return switched.flatMap(({ name }) => this.#found.get(name) ?? []);
  }

  async #look(switched: readonly LocalTopic[]): Promise<void> {
    const job = this.#job;
    const { source, signal } = job;
    const listed = await readSourceTopics(job);
    await attemptEach(job, switched, String, async (topic) => {
      const there = listed.get(topic.name);
      const partitions = isSameTopic(there, topic.origin!.sourceTopicId) ? there!.partitions.length : 0;
      const ends = await listOffsetsAt(source, partitionsOf([{ ...topic, partitions }]), 'latest', { signal });
      this.#found.set(topic.name, await this.#firstLateWrite(topic, ends));
      return [];
    });
  }

  async #firstLateWrite(topic: LocalTopic, ends: readonly FoundOffset[]): Promise<Problems> {
    for (const end of ends) {
      const subject = nameOf(end);
      const copiedTo = topic.origin!.ends[end.partition] ?? 0;
      const from = this.#quietTo.get(subject) ?? copiedTo;
      if (end.offset <= from) continue;
      if (await isMirroredBack(this.#job, topic)) return [];
      if (!(await hasOnlyInternalWrites(this.#job, end, from, end.offset))) {
        const message = `the source has records from offset ${copiedTo} onward that were not mirrored before the cutover`;
        const remedy = `Point the producers at this cluster, and copy any records that you need. ${endOfCheck(this.#job, topic.name)}`;
        return [{ subject, message, remedy }];
      }
      this.#quietTo.set(subject, end.offset);
    }
    return [];
  }
}

/**
 * Explains how to disable the check. A mirror that is still copying other topics cannot be deleted, so it must exclude
 * the topic.
 */
export function endOfCheck({ mirror }: Job, topic: string): string {
  const excluded = [...mirror.exclude, topic].map((each) => `--exclude ${each.includes('*') ? `'${each}'` : each}`);
  const command = mirror.isFinished ? `delete ${mirror.name}` : `alter ${mirror.name} ${excluded.join(' ')}`;
  return `Then disable this check: sluice mirrors ${command}`;
}

export async function isMirroredBack({ source, signal }: Job, { name, id }: LocalTopic): Promise<boolean> {
  const resource = { type: 'topic', name, options: [MIRROR_CONFIG, ORIGIN_CONFIG] } as const;
  const [found] = allOrThrow(await describeConfigs(source, [resource], { signal }));
  return found!.entries.some(({ value }) => parseStored<MirroredTopic>(value)?.sourceTopicId === id);
}
