/** Plans a new mirror: what it would copy, and what prevents its creation. Changes nothing on either cluster. */

import { describeAcls } from '../../../client/admin/acls.ts';
import { fromBrokers } from '../../../client/admin/availability.ts';
import { describeLogDirectories } from '../../../client/admin/brokers.ts';
import { groupOffsets } from '../../../client/admin/groups.ts';
import type { MirrorPlan, MirrorProblem } from '../../../client/admin/mirror-types.ts';
import { createTopics } from '../../../client/admin/topics.ts';
import type { TopicInfo } from '../../../client/cluster/metadata-cache.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { wholeBatchBytes } from '../../../common/records/bounds.ts';
import { matchesAny, nameOf, someOf } from '../../backup/job.ts';
import { fetchBatches, viewsOf } from '../../backup/leader-log.ts';
import { mirrorNames } from '../../metadata/mirrors.ts';
import type { MirrorJob } from '../parts.ts';
import { readAcls } from './acls.ts';
import { groupsOf, isShareGroup, mayHaveMembers, titleOf } from './group-scope.ts';
import { attempt, attemptEach, failuresOf, hasCode, isDenied, type Problems, problemOf } from './problems.ts';
import { type OpenRegistry, planSchemas, schemaConflicts } from './schemas.ts';
import { readGroupConfigs, readProgress } from './share-groups.ts';
import { readSourceTopics, type SourceTopics } from './source-topics.ts';
import { missingPermission, readConfigs } from './topic-configs.ts';
import { newTopic, sortTopics } from './topics.ts';
import { unknownTopics } from './unknown-names.ts';

const SAMPLE_BYTES = 64 * 1024;
const SAMPLE_RECORDS = 100;
const MEASURE_TIMEOUT_MS = 5000;

export class Planner {
  readonly #job: MirrorJob;
  readonly #missingRights: MirrorProblem[] = [];
  readonly #notes = [
    "Topics and groups that the mirror's user is not authorized to describe on the source are not visible, and are not copied.",
  ];

  constructor(job: MirrorJob) {
    this.#job = job;
  }

  async plan(openRegistry: OpenRegistry, minReplicas: number): Promise<MirrorPlan> {
    const job = this.#job;
    const source = await readSourceTopics(job);
    const { selected, missing, conflicts } = await sortTopics(job, source);
    await this.#checkPatterns(source);
    const { wanted, denied, failed } = await readConfigs(job, selected);
    const hidden = [...wanted].filter(([, { fallbacks }]) => Object.keys(fallbacks).length > 0).map(([name]) => name);
    this.#note(
      'The source does not expose the retention configs of these topics. Until you set them on this cluster, the mirrored topics keep records for a week longer than the source',
      hidden,
    );
    this.#note(
      'These topics are compacted or use delayed delivery, so they cannot use tiered storage and stay on local disks',
      [...wanted].filter(([, { isUntiered }]) => isUntiered).map(([name]) => name),
    );
    const created = missing.map(({ name }) => name).filter((name) => wanted.has(name));
    const rejected = await attemptEach(job, created, String, async (name) => {
      const topic = newTopic(job, source.get(name)!, wanted.get(name)!, minReplicas);
      return failuresOf(await createTopics(job.local, [topic], { signal: job.signal, validateOnly: true }));
    });
    const ofSettings = created.some((name) => name !== SCHEMAS_TOPIC) ? [] : await this.#checkSettings();
    const ofSchemas = await attempt(job, 'schemas', () => this.#checkSchemas(openRegistry));
    const ofAcls = await attempt(job, 'ACLs', () => this.#checkAcls());
    const topics = await this.#measure(selected);
    const groups = await this.#countGroups(new Set(selected.map(({ name }) => name)));
    return {
      sourceClusterId: job.source.clusterId ?? '',
      topics,
      groups,
      schemas: job.mirror.schemas,
      tails: [],
      missingRights: [...this.#missingRights, ...denied],
      conflicts: [...conflicts, ...failed, ...rejected, ...ofSettings, ...ofSchemas, ...ofAcls],
      notes: this.#notes,
    };
  }

  /**
   * Validates the configs and replication factor with a placeholder topic, because they must also work for future
   * topics.
   */
  async #checkSettings(): Promise<Problems> {
    const { mirror, local, signal } = this.#job;
    const { configs, replicationFactor } = mirror;
    if (Object.keys(configs).length === 0 && replicationFactor === null) return [];
    const topic = {
      name: `of-mirror-${mirror.name}`,
      partitions: 1,
      replicationFactor: replicationFactor ?? undefined,
      configs,
    };
    const failures = failuresOf(await createTopics(local, [topic], { signal, validateOnly: true }));
    return failures.map((failure) => ({ ...failure, subject: 'new topics' }));
  }

  /** The source reports an authorization failure only for a topic that is requested by name. */
  async #checkPatterns(visible: SourceTopics): Promise<void> {
    const { source, signal, mirror } = this.#job;
    const names = [...visible.keys()];
    const unmatched = mirror.topics.filter((pattern) => !names.some((name) => matchesAny([pattern], name)));
    this.#notes.push(...unknownTopics(mirror, names));
    const exact = unmatched.filter((pattern) => !pattern.includes('*'));
    if (exact.length === 0) return;
    for (const { name, errorCode } of (await source.retrying(signal, () => source.fetchMetadata(exact))).topics)
      if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        this.#missingRights.push(missingPermission(name!, 'Read'));
  }

  async #measure(selected: readonly TopicInfo[]): Promise<MirrorPlan['topics']> {
    const job = this.#job;
    const sizes = await partitionSizes(job);
    const measured = new Map<string, { records: number; estimatedBytes: number | null }>();
    const failures = await attemptEach(
      job,
      selected,
      ({ name }) => name,
      async (topic) => {
        try {
          measured.set(topic.name, await measureTopic(job, topic, sizes));
        } catch (error) {
          if (!isDenied(error)) throw error;
          this.#missingRights.push(missingPermission(topic.name, 'Read'));
        }
        return [];
      },
    );
    this.#note(
      'Some topics cannot currently be read, and are not counted',
      failures.map(({ message }) => message),
    );
    return selected
      .map(({ name, partitions }) => ({
        name,
        partitions: partitions.length,
        records: 0,
        estimatedBytes: null,
        ...measured.get(name),
      }))
      .sort((left, right) => (left.name < right.name ? -1 : 1));
  }

  async #countGroups(topics: ReadonlySet<string>): Promise<number> {
    const job = this.#job;
    const copied: string[] = [];
    const inexact: string[] = [];
    const hidden: string[] = [];
    const failures = await attempt(job, 'groups', async () => {
      const [source, local] = await Promise.all([groupsOf(job, job.source), groupsOf(job, job.local)]);
      const ofGroups = await attemptEach(job, [...source.groups.values()], titleOf, async (group) => {
        const { id } = group;
        try {
          const shared = isShareGroup(group) ? await readProgress({ job, topics }, job.source, id) : undefined;
          const positions = shared?.progress ?? (await groupOffsets(job.source, id, { signal: job.signal }));
          if (!positions.some(({ topic }) => topics.has(topic))) return [];
          copied.push(id);
          if (shared?.isExact === false) inexact.push(id);
          if (shared !== undefined && (await readGroupConfigs(job, id)) === undefined) hidden.push(id);
        } catch (error) {
          if (!isDenied(error)) throw error;
          this.#lacks('Describe', titleOf(group));
        }
        return [];
      });
      this.#note(
        'These groups have members on this cluster, and are not synchronized',
        copied.filter((id) => mayHaveMembers(local.groups.get(id))),
      );
      return [...source.problems, ...ofGroups];
    });
    this.#note(
      'Some groups cannot be read, which prevents a promotion',
      failures.map(({ message }) => message),
    );
    this.#note(
      'Without ClusterAction permission, the source does not expose which individual records these share groups have completed. Let them finish all records before a promotion',
      inexact,
    );
    this.#note(
      'Without DescribeConfigs permission on these share groups, their configs are not copied. Set the configs on this cluster before a promotion',
      hidden,
    );
    return copied.length;
  }

  async #checkSchemas(openRegistry: OpenRegistry): Promise<Problems> {
    const { mirror, store, image } = this.#job;
    if (mirror.schemas !== 'registry') return [];
    const importing = mirrorNames(image())
      .flatMap((name) => store.definition(name) ?? [])
      .find(({ schemas, isFinished }) => schemas === 'registry' && !isFinished);
    const other = store.topic(SCHEMAS_TOPIC)?.state?.mirror ?? importing?.name;
    if (other !== undefined)
      return [
        { subject: 'schemas', message: `mirror ${other} is already copying schemas`, remedy: 'Use --no-schemas.' },
      ];
    this.#notes.push("This cluster's schema registry is read-only until the last topic is promoted or failed over.");
    try {
      return schemaConflicts(await planSchemas(this.#job, openRegistry));
    } catch (error) {
      if (!(error instanceof SluiceError) || error.code !== 'REGISTRY_ACCESS_DENIED') throw error;
      this.#missingRights.push(problemOf('schemas', error));
      return [];
    }
  }

  async #checkAcls(): Promise<Problems> {
    const { mirror, source, local, signal } = this.#job;
    if (!mirror.acls) return [];
    try {
      if ((await readAcls(source, signal)).length === 0) this.#notes.push('The source lists no ACLs.');
      else await describeAcls(local, { resourceType: 'cluster' }, { signal });
      this.#notes.push(
        'Users and cluster-level ACLs are not copied. Copied wildcard and prefixed ACLs also apply to local topics.',
      );
    } catch (error) {
      const conflict = (message: string): Problems => [{ subject: 'ACLs', message, remedy: 'Mirror without --acls.' }];
      if (hasCode(error, 'UNSUPPORTED_VERSION')) return conflict('the source does not support DescribeAcls');
      if (hasCode(error, 'SECURITY_DISABLED')) return conflict('this cluster has no authorizer');
      if (!isDenied(error)) throw error;
      this.#lacks('Describe', 'the cluster');
    }
    return [];
  }

  #lacks(operation: string, subject: string): void {
    const message = `the mirror's user lacks ${operation} permission on ${subject}`;
    this.#missingRights.push({ subject, message, remedy: 'Grant the permission on the source cluster.' });
  }

  #note(text: string, names: readonly string[]): void {
    if (names.length > 0) this.#notes.push(`${text}: ${someOf([...new Set(names)].sort())}`);
  }
}

/** Empty if the user lacks Describe permission on the cluster, or the service has no log directories. */
async function partitionSizes(job: MirrorJob): Promise<Map<string, number>> {
  const { source } = job;
  const sizes = new Map<string, number>();
  await attempt(job, 'sizes', async () => {
    const { results } = await fromBrokers(
      source,
      source.brokers.map(({ id }) => id),
      (id, signal) => describeLogDirectories(source, { brokers: [id], signal }),
    );
    for (const each of results.flatMap(({ replicas }) => replicas))
      sizes.set(nameOf(each), Math.max(each.bytes, sizes.get(nameOf(each)) ?? 0));
    return [];
  });
  return sizes;
}

/** Fetching the sample also verifies that the user has Read permission. */
async function measureTopic(
  { source, signal }: MirrorJob,
  { name: topic, id, partitions }: TopicInfo,
  sizes: ReadonlyMap<string, number>,
) {
  const all = partitions.map(({ partition }) => ({ topic, partition }));
  const logs = await viewsOf({ cluster: source, signal }, all, MEASURE_TIMEOUT_MS);
  const counts = logs.map(({ start, end }) => Math.max(0, end - start));
  const records = counts.reduce((sum, count) => sum + count, 0);
  const largest = counts.indexOf(Math.max(...counts));
  const fetchOffset = logs[largest]!.end - Math.min(counts[largest]!, SAMPLE_RECORDS);
  const { records: sample } = await fetchBatches(
    { cluster: source, signal },
    { ...all[largest]!, topicId: id, endOffset: 0 },
    { fetchOffset, maxBytes: SAMPLE_BYTES },
  );
  const stored = all.reduce((sum, each) => sum + (sizes.get(nameOf(each)) ?? Number.NaN), 0);
  if (records === 0 || stored > 0) return { records, estimatedBytes: records === 0 ? 0 : stored };
  const estimate = Math.round(records * bytesPerOffset(sample ?? Buffer.alloc(0)));
  return { records, estimatedBytes: Number.isFinite(estimate) ? estimate : null };
}

function bytesPerOffset(sample: Buffer): number {
  let at = 0;
  let offsets = 0;
  for (let size = wholeBatchBytes(sample, 0); size > 0; size = wholeBatchBytes(sample, at)) {
    offsets = batch.lastOffset(sample, at) + 1 - batch.baseOffset(sample, 0);
    at += size;
  }
  return at / offsets;
}
