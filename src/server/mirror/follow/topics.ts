/** Creates mirrored topics and adds partitions to them. Never deletes anything. */
import type { MirrorProblem } from '../../../client/admin/mirror-types.ts';
import { createPartitions, createTopics, type NewTopic } from '../../../client/admin/topics.ts';
import { listOffsetsAt } from '../../../client/cluster/list-offsets.ts';
import type { TopicInfo } from '../../../client/cluster/metadata-cache.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { matchesAny } from '../../backup/job.ts';
import { MAX_MIRRORED_PARTITIONS, MIRROR_CONFIG, type MirroredTopic } from '../../config/mirrors.ts';
import type { LocalTopic, MirrorJob } from '../parts.ts';
import { attemptEach, failuresOf, type Problems } from './problems.ts';
import { followedTopics, partitionDifference, type SourceTopics, selectsTopic } from './source-topics.ts';
import { readConfigs, type WantedConfigs } from './topic-configs.ts';

const MAX_METADATA_WAIT_MS = 5000;
const METADATA_POLL_MS = 10;

export async function followTopics(job: MirrorJob, source: SourceTopics, minReplicas: number): Promise<Problems> {
  const { local, signal, store } = job;
  const { missing, conflicts, emptySchemas } = await sortTopics(job, source);
  if (emptySchemas !== undefined && !isCuttingOver(job, SCHEMAS_TOPIC))
    await store.changeTopics(job.mirror, [{ topic: emptySchemas, state: stateOf(job, source.get(SCHEMAS_TOPIC)!) }]);
  const { wanted, denied, failed } = await readConfigs(
    job,
    missing.filter(({ name }) => !isCuttingOver(job, name)),
  );
  const ofNew = await attemptEach(job, [...wanted.keys()], String, async (name) => {
    const found = source.get(name)!;
    const topic = newTopic(job, found, wanted.get(name)!, minReplicas);
    const configs = { ...topic.configs, [MIRROR_CONFIG]: JSON.stringify(stateOf(job, found)) };
    const failures = failuresOf(await createTopics(local, [{ ...topic, configs }], { signal }));
    if (failures.length === 0) await untilKnown(job, found);
    return failures;
  });
  const differing = followedTopics(job, source).filter((topic) => partitionDifference(topic, source).length > 0);
  const ofGrown = await attemptEach(
    job,
    differing,
    ({ name }) => name,
    (topic) => grow(job, topic, source),
  );
  return [...conflicts, ...denied, ...failed, ...ofNew, ...ofGrown];
}

/** Classifies the selected source topics by what already exists under the same name on this cluster. */
export async function sortTopics(job: MirrorJob, source: SourceTopics) {
  const { mirror, store } = job;
  const selected = [...source.values()].filter(({ name }) => selectsTopic(mirror, name));
  const missing: TopicInfo[] = [];
  const conflicts: MirrorProblem[] = [];
  let emptySchemas: LocalTopic | undefined;
  for (const topic of selected) {
    const own = store.topic(topic.name);
    if (own?.state?.mirrorId === mirror.id || own?.origin?.mirrorId === mirror.id) continue;
    if (topic.partitions.length > MAX_MIRRORED_PARTITIONS) conflicts.push(tooManyPartitions(topic.name));
    else if (own === undefined) missing.push(topic);
    else if (mirror.reverse) continue;
    else if (await isEmptySchemas(job, own)) emptySchemas = own;
    else conflicts.push(nameConflict(own));
  }
  return { selected, missing, conflicts, emptySchemas };
}

/** Some services report one replica or none, so this cluster's default replication factor is the minimum. */
export function newTopic(job: MirrorJob, topic: TopicInfo, wanted: WantedConfigs, minReplicas: number): NewTopic {
  const { name, partitions } = topic;
  // Use the smallest count, because a partition has extra replicas during a reassignment.
  const replicas = Math.min(job.image().brokers.size, ...partitions.map((each) => each.replicas.length));
  const followsSource = job.mirror.replicationFactor === null && replicas > minReplicas;
  return {
    name,
    partitions: partitions.length,
    replicationFactor: followsSource ? replicas : (job.mirror.replicationFactor ?? undefined),
    configs: { ...wanted.fallbacks, ...wanted.set },
  };
}

async function grow(job: MirrorJob, topic: LocalTopic, source: SourceTopics): Promise<Problems> {
  const { name } = topic;
  const count = source.get(name)!.partitions.length;
  if (count < topic.partitions || isCuttingOver(job, name)) return partitionDifference(topic, source);
  if (count > MAX_MIRRORED_PARTITIONS) return [tooManyPartitions(name)];
  const failures = failuresOf(await createPartitions(job.local, [{ name, count }], { signal: job.signal }));
  if (failures.length === 0) await untilKnown(job, source.get(name)!);
  return failures;
}

/** Waits for the topic to reach this broker's metadata, which a promotion reads right after a round. */
async function untilKnown({ store, clock, signal }: MirrorJob, { name, partitions }: TopicInfo): Promise<void> {
  const deadlineMs = clock.monotonicMs() + MAX_METADATA_WAIT_MS;
  while ((store.topic(name)?.partitions ?? 0) < partitions.length && clock.monotonicMs() < deadlineMs) {
    signal.throwIfAborted();
    await sleep(clock, METADATA_POLL_MS, { signals: [signal] });
  }
}

function stateOf({ mirror, clock }: MirrorJob, { id }: TopicInfo): MirroredTopic {
  return { mirror: mirror.name, mirrorId: mirror.id, sourceTopicId: id, phase: 'mirroring', createdAt: clock.wallMs() };
}

function isCuttingOver({ mirror: { switch: running } }: MirrorJob, name: string): boolean {
  if (running === null || !['stopping', 'sealing', 'opening'].includes(running.step)) return false;
  return running.topics.length === 0 || name === SCHEMAS_TOPIC || matchesAny(running.topics, name);
}

async function isEmptySchemas({ local, signal }: MirrorJob, { name, state, partitions }: LocalTopic): Promise<boolean> {
  if (name !== SCHEMAS_TOPIC || state !== undefined || partitions !== 1) return false;
  const [end] = await listOffsetsAt(local, [{ topic: name, partition: 0 }], 'latest', { signal });
  return end!.offset === 0;
}

function nameConflict({ name, state }: LocalTopic): MirrorProblem {
  const message = state
    ? `mirror ${state.mirror} is already copying topic ${name}`
    : `topic ${name} already exists on this cluster`;
  const remedy =
    name === SCHEMAS_TOPIC
      ? "Use --from-registry to add the source's schemas to this cluster's registry, or use --no-schemas."
      : 'Exclude the topic with --exclude, or delete it from this cluster. If the source mirrored it from this cluster, use --reverse.';
  return { subject: name, message, remedy };
}

function tooManyPartitions(subject: string): MirrorProblem {
  const message = `a mirrored topic can have at most ${MAX_MIRRORED_PARTITIONS} partitions`;
  return { subject, message, remedy: 'Exclude the topic with --exclude, and migrate it with a backup instead.' };
}
