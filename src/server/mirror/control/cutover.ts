/** The steps of a promotion or failover. Each step is idempotent, and ends by persisting the next step. */

import { assert } from '../../../common/base/assert.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { nameOf, partitionsOf, someOf } from '../../backup/job.ts';
import type { Cutover, TopicOrigin, TopicPhase } from '../../config/mirrors.ts';
import type { LocalTopic, PartitionReport, TopicChange } from '../parts.ts';
import { byPartition, pauseAfter, Rejection, silentBroker, topicsOfCutover, whyNotNow } from './cutover-topics.ts';
import type { Job } from './job.ts';
import { confirmPromotion, drain } from './promotion.ts';
import { outcomeOf } from './views.ts';

const MAX_REJECTION_LENGTH = 1000;
/** After this timeout, the `sealing` step reports what it is waiting for and restarts. */
const MAX_SEAL_WAIT_MS = 3000;

export async function runStep(job: Job): Promise<void> {
  const { mirror, store } = job;
  const change = mirror.switch!;
  let next: Cutover;
  try {
    next = { ...change, step: await workOn(job, change) };
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    next = { ...change, step: 'refused', refusal: error.message.slice(0, MAX_REJECTION_LENGTH) };
  }
  job.signal.throwIfAborted();
  await store.save(mirror, { switch: next, isFinished: next.step === 'done' && store.topicsOf(mirror).length === 0 });
  job.logger.info('Mirror promotion or failover advanced to the next step', {
    mirror: mirror.name,
    kind: next.kind,
    step: next.step,
    reason: next.refusal ?? undefined,
  });
}

function workOn(job: Job, change: Cutover): Promise<Cutover['step']> {
  if (change.step === 'sealing') return seal(job, change);
  if (change.step === 'opening') return open(job);
  const why = whyNotNow(job, job.mirror, change);
  if (why !== undefined) throw new Rejection(why);
  if (change.kind === 'failover') return stop(job, change);
  const giveUp = (): never => {
    throw new Rejection(
      `timed out in the ${change.step} step. To check the lag, run: sluice mirrors describe ${job.mirror.name}`,
    );
  };
  const leftMs = change.deadline - job.clock.wallMs();
  if (leftMs <= 0) giveUp();
  return withTimeout(job.clock, leftMs, change.step === 'draining' ? catchUp(job, change) : stop(job, change), giveUp);
}

async function catchUp(job: Job, change: Cutover): Promise<Cutover['step']> {
  await continueTopics(job, []);
  await drain(job, change);
  return 'stopping';
}

/** Resumes mirroring for topics that a rejected or superseded cutover had stopped. */
export function continueTopics(job: Job, except: readonly LocalTopic[]): Promise<void> {
  const kept = new Set(except.map(({ id }) => id));
  const changes = inPhase(job, 'stopping')
    .filter(({ id }) => !kept.has(id))
    .map((topic) => {
      const { switchId: _, ...state } = topic.state!;
      return { topic, state: { ...state, phase: 'mirroring' as const } };
    });
  return job.store.changeTopics(job.mirror, changes);
}

async function stop(job: Job, change: Cutover): Promise<Cutover['step']> {
  const selected = topicsOfCutover(job, job.mirror, change);
  await continueTopics(job, selected);
  const changes = selected
    .filter(({ state }) => state!.switchId !== change.id && state!.phase !== 'sealing')
    // A topic in `saving` still has all of its local records and none from the source, so it can be reopened as is.
    .map((topic) => ({
      topic,
      state:
        topic.state!.phase === 'saving' ? null : { ...topic.state!, phase: 'stopping' as const, switchId: change.id },
    }));
  await job.store.changeTopics(job.mirror, changes);
  if (change.kind === 'promote') await confirmPromotion(job, change, inPhase(job, 'stopping'));
  return 'sealing';
}

/**
 * Each topic advances independently, so that a partition with too few replicas does not keep the other topics
 * read-only.
 */
async function seal(job: Job, change: Cutover): Promise<Cutover['step']> {
  const { mirror, store, clock } = job;
  // A broker on an older revision could still accept mirrored offsets for a group that has since advanced locally.
  const silent = await silentBroker(job, mirror);
  if (silent !== undefined) throw waitingFor(`broker ${silent}`);
  const untilMs = clock.monotonicMs() + MAX_SEAL_WAIT_MS;
  for (;;) {
    job.signal.throwIfAborted();
    const [stopped, sealing] = [inPhase(job, 'stopping'), inPhase(job, 'sealing')];
    const reports = byPartition(await job.reports());
    const unsettled = partitionsOf([...stopped, ...sealing]).filter((each) => !reports.get(nameOf(each))?.isSettled);
    if (stopped.length + unsettled.length === 0) return 'opening';
    const waiting = new Set(unsettled.map(({ topic }) => topic));
    if (stopped.some(({ name }) => waiting.has(name))) waiting.add(SCHEMAS_TOPIC);
    const ready = (topics: readonly LocalTopic[]) => topics.filter(({ name }) => !waiting.has(name));
    // All topics become writable together, unless some of them take too long.
    const isLate = clock.monotonicMs() >= untilMs;
    await store.changeTopics(mirror, [
      ...ready(stopped).map((topic) => beginSealing(job, topic, change, reports)),
      ...ready(isLate ? sealing : []).map((topic) => ({ topic, state: null })),
    ]);
    if (isLate && unsettled.length > 0) throw waitingFor(someOf(unsettled.map(nameOf)));
    await pauseAfter(job, reports);
  }
}

function beginSealing(
  { mirror }: Job,
  topic: LocalTopic,
  change: Cutover,
  reports: ReadonlyMap<string, PartitionReport>,
): TopicChange {
  assert(topic.state!.phase === 'stopping', 'transactions are aborted only after mirroring of the topic has stopped');
  const origin: TopicOrigin = {
    topicId: topic.id,
    mirrorId: mirror.id,
    switchId: change.id,
    previousSwitchId: topic.state!.previousSwitchId,
    savedEpochs: topic.state!.savedEpochs,
    kind: change.kind,
    sourceClusterId: mirror.sourceClusterId,
    sourceTopicId: topic.state!.sourceTopicId,
    ...outcomeOf(topic, change, reports),
  };
  return { topic, origin, state: { ...topic.state!, phase: 'sealing' } };
}

function waitingFor(what: string): SluiceError {
  return new SluiceError('REQUEST_TIMED_OUT', `the promotion or failover is waiting for ${what}`);
}

async function open(job: Job): Promise<Cutover['step']> {
  const sealed = inPhase(job, 'sealing');
  if (sealed.length === job.store.topicsOf(job.mirror).length) await job.following.release(job);
  await job.store.changeTopics(
    job.mirror,
    sealed.map((topic) => ({ topic, state: null })),
  );
  return 'done';
}

function inPhase({ store, mirror }: Job, phase: TopicPhase): LocalTopic[] {
  return store.topicsOf(mirror).filter(({ state }) => state?.phase === phase);
}
