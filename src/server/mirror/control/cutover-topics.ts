/** Selects the topics of a promotion or failover, and polls their leaders for status. */

import { SluiceError } from '../../../common/base/errors.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { type BrokerId, partitionName } from '../../../common/base/units.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { matchesAny, nameOf, partitionsOf } from '../../backup/job.ts';
import { type Cutover, isRunning, type MirrorDefinition } from '../../config/mirrors.ts';
import { NO_LEADER } from '../../metadata/image.ts';
import { whyNoMirrors } from '../../metadata/mirrors.ts';
import type { LocalTopic, MirrorContext, MirrorJob, PartitionReport } from '../parts.ts';
import type { Control } from './job.ts';

const POLL_MS = 100;
/** Reports on many partitions are expensive to build and parse, so poll less often. */
const POLL_MS_PER_REPORT = 0.1;

/** Rejects a promotion or failover that has not yet reached the `sealing` step. */
export class Rejection extends Error {}

export function isInCutover({ topics }: Cutover, name: string): boolean {
  return topics.length === 0 || matchesAny(topics, name);
}

/** The cutover's ID, followed by the IDs of the cutovers that it superseded. */
export function idsOf({ id, replaced = [] }: Cutover): string[] {
  return [id, ...replaced];
}

/**
 * `_schemas` cuts over with the last topic, or both clusters would assign the same schema IDs. Topics that a superseded
 * cutover has started sealing are always included, because they cannot resume mirroring.
 */
export function topicsOfCutover(
  { store }: MirrorContext,
  mirror: MirrorDefinition,
  change: Cutover,
): readonly LocalTopic[] {
  const all = store.topicsOf(mirror);
  const others = all.filter(({ name }) => name !== SCHEMAS_TOPIC);
  const selected = others.filter(({ name, state }) => isInCutover(change, name) || state?.phase === 'sealing');
  return selected.length === others.length ? all : selected;
}

export function byPartition(reports: readonly PartitionReport[]): ReadonlyMap<string, PartitionReport> {
  return new Map(reports.map((report) => [nameOf(report), report]));
}

/** Returns the reason why the cutover cannot start, judging by the metadata alone. */
export function whyNoCutover(context: Control, mirror: MirrorDefinition, change: Cutover): string | undefined {
  const image = context.image();
  const topics = topicsOfCutover(context, mirror, change);
  // The command can be retried while it is running, even if some of its topics are already writable.
  const known = [
    ...topics,
    ...context.store.allTopics().filter(({ origin }) => origin && idsOf(change).includes(origin.switchId)),
  ];
  const unmatched = change.topics.find((pattern) => !known.some(({ name }) => matchesAny([pattern], name)));
  if (unmatched === SCHEMAS_TOPIC)
    return `${SCHEMAS_TOPIC} cannot be selected on its own, because it is cut over with the last topic`;
  if (unmatched !== undefined) return `no mirrored topic matches ${unmatched}`;
  if (topics.length === 0 && change.kind === 'failover' && !isRunning(mirror.switch))
    return `no topics are being mirrored. To find the cause, run: sluice mirrors describe ${mirror.name}`;
  for (const { name, state } of topics) {
    if (state?.phase === 'sealing') continue;
    const leaderless = image.topics.byName.get(name)!.partitions.findIndex(({ leader }) => leader === NO_LEADER);
    if (leaderless >= 0)
      return `${partitionName(name, leaderless)} has no leader. Start its brokers, or select other topics`;
  }
  return whyNotNow(context, mirror, change);
}

/** The subset of reasons that also abort a cutover in progress. */
export function whyNotNow(context: MirrorContext, mirror: MirrorDefinition, change: Cutover): string | undefined {
  const isPlanned = change.kind === 'promote';
  const aligning = topicsOfCutover(context, mirror, change).find(
    ({ state }) =>
      (state?.phase === 'cutting' && !mirror.hasForgottenSwitch) || (isPlanned && state?.phase === 'saving'),
  );
  if (aligning !== undefined)
    return `${aligning.name} is still being aligned with the source. Wait, or select other topics`;
  if (!isPlanned) return undefined;
  return mirror.isPaused
    ? `the mirror is paused. Run: sluice mirrors resume ${mirror.name}`
    : whyNoMirrors(context.image());
}

/**
 * Polls the leaders until `isReady` is true for every partition of the topics. `isReady` sees every report, so it can
 * throw to abort the wait.
 */
export async function reportsWhen(
  job: MirrorJob,
  topics: readonly LocalTopic[],
  isReady: (report: PartitionReport) => boolean,
): Promise<ReadonlyMap<string, PartitionReport>> {
  const names = partitionsOf(topics).map(nameOf);
  for (;;) {
    job.signal.throwIfAborted();
    const reports = byPartition(await job.reports());
    const changed = topics.find(
      ({ name, id, partitions }) =>
        job.store.topic(name)?.id !== id || job.store.topic(name)?.partitions !== partitions,
    );
    // This error makes the coordinator restart the step.
    if (changed !== undefined)
      throw new SluiceError(
        'INVALID_UPDATE_VERSION',
        `topic ${changed.name} was modified during the promotion or failover`,
      );
    if (names.filter((name) => reports.has(name) && isReady(reports.get(name)!)).length === names.length)
      return reports;
    await pauseAfter(job, reports);
  }
}

export function pauseAfter({ clock, signal }: MirrorJob, reports: ReadonlyMap<string, PartitionReport>): Promise<void> {
  return sleep(clock, POLL_MS + reports.size * POLL_MS_PER_REPORT, { signals: [signal] });
}

/** Returns an unfenced broker that has not confirmed this revision, if there is one. */
export async function silentBroker({ peers }: Control, mirror: MirrorDefinition): Promise<BrokerId | undefined> {
  return (await peers.askAll(mirror)).find(({ reports }) => reports === undefined)?.brokerId;
}
