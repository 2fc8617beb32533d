/** The mirror coordinator, which does all mirroring work that partition leaders do not do themselves. */

import type { MirrorDescription, MirrorLeftover, MirrorProblem } from '../../../client/admin/mirror-types.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId, Timestamp } from '../../../common/base/units.ts';
import { isRunning, type MirrorDefinition } from '../../config/mirrors.ts';
import { mirrorNames, whyNoMirrors } from '../../metadata/mirrors.ts';
import { failureOf, type Problem, type ProblemKind } from '../../system/problem.ts';
import { findLeftBehind } from '../follow/left-behind.ts';
import type { LocalTopic } from '../parts.ts';
import { advanceFailback } from '../reverse/failback.ts';
import { continueTopics, runStep } from './cutover.ts';
import { type Control, type Job, openJob } from './job.ts';
import { LateCommits } from './late-commits.ts';
import { LateWrites } from './late-writes.ts';
import { mirroringBrokers } from './peers.ts';

const FOLLOW_MS = 5000;
const RETRY_MS = 500;
const RATE_MS = 1000;
const SLOW_STEP_MS = 10_000;
const LATE_WRITES_MS = 10_000;
const LEFT_BEHIND_MS = 30_000;

const NOT_FOLLOWING: ProblemKind = {
  check: 'mirror-follow',
  severity: 'warning',
  summary: 'A mirror cannot synchronize some topics, groups, schemas or ACLs',
  remedy: 'The brokers keep retrying. Run "sluice mirrors describe" for details.',
};
const SLOW_CUTOVER: ProblemKind = {
  check: 'mirror-switch',
  severity: 'error',
  summary: 'A mirror promotion or failover is stalled',
  remedy: 'Start the brokers that are down. Each partition needs a leader and enough in-sync replicas.',
};
const LATE_WRITES: ProblemKind = {
  check: 'mirror-late-writes',
  severity: 'error',
  summary: 'The former source cluster has records that were not mirrored',
  remedy: 'Point the producers at this cluster, and copy any records that you need.',
};
const LATE_COMMITS: ProblemKind = {
  check: 'mirror-late-commits',
  severity: 'warning',
  summary: 'A consumer is still reading from the former source cluster',
  remedy: 'Stop the consumer on the source cluster. To disable this check, run: sluice mirrors delete NAME',
};
const OTHER_BROKERS: ProblemKind = {
  check: 'mirror-brokers',
  severity: 'error',
  summary: 'Mirroring has stopped because a broker cannot keep mirrored topics read-only',
  remedy: 'Upgrade that broker, or stop and unregister it.',
};
const FORGOTTEN_CUTOVER: ProblemKind = {
  check: 'mirror-older-metadata',
  severity: 'error',
  summary: 'A mirror is paused because the cluster metadata predates its last promotion or failover',
  remedy:
    'Fail over only the topics that were already promoted or failed over. If other topics remain, resume the mirror.',
};

interface Task {
  readonly kind: ProblemKind;
  readonly delayMs?: number;
  pauseMs(): number;
  work(): Promise<readonly MirrorProblem[]>;
}

interface Run {
  readonly job: Job;
  readonly beganMs: number;
  /** The problems that each task found on its last run. */
  readonly problems: Map<Task, readonly MirrorProblem[]>;
  followedAt: Timestamp | null;
  /** The latest result. Undefined until the source has responded. */
  leftBehind: readonly MirrorLeftover[] | undefined;
}

/**
 * Runs each mirror's background tasks: metadata sync, promotion, failover, failback and the checks after a cutover.
 *
 * Only the first of `mirroringBrokers` is active, and another broker can take over at any time. Tasks are tied to one
 * revision of a mirror and restart when the revision changes. A new coordinator writes a new revision before it changes
 * anything else, which fences its predecessor.
 */
export class Coordinator {
  readonly #control: Control;
  readonly #runs = new Map<string, Run>();

  constructor(control: Control) {
    this.#control = control;
  }

  onMetadataUpdate(): void {
    const { brokerId, image, store, clock, stopping } = this.#control;
    const names = mirroringBrokers(image())[0] === brokerId && !stopping.aborted ? mirrorNames(image()) : [];
    for (const name of new Set([...this.#runs.keys(), ...names])) {
      const mirror = names.includes(name) ? store.definition(name) : undefined;
      const former = this.#runs.get(name);
      if (former?.job.mirror === mirror) continue;
      former?.job.end();
      this.#runs.delete(name);
      if (mirror === undefined) continue;
      const followedAt = former?.followedAt ?? null;
      const run: Run = {
        job: openJob(this.#control, mirror),
        beganMs: clock.monotonicMs(),
        problems: new Map(),
        followedAt,
        leftBehind: former?.job.mirror.id === mirror.id ? former.leftBehind : undefined,
      };
      this.#runs.set(name, run);
      // Deferred, because the controller must not be called while it is publishing a metadata image.
      clock.afterTurn(() => {
        for (const task of tasksOf(run)) void repeat(run, task);
      });
    }
  }

  statusOf({ name }: MirrorDefinition): Pick<MirrorDescription, 'followedAt' | 'problems' | 'leftBehind'> {
    const run = this.#runs.get(name);
    const problems = (run ? problemsOf(run) : []).map(({ kind, subject, failure }) => ({
      subject,
      message: failure.message,
      remedy: failure.remedy ?? (kind === NOT_FOLLOWING ? null : kind.remedy),
    }));
    return { followedAt: run?.followedAt ?? null, problems, ...(run?.leftBehind && { leftBehind: run.leftBehind }) };
  }

  *problems(): Iterable<Problem> {
    for (const [name, run] of this.#runs) {
      const commands = [{ words: ['mirrors', 'describe'], name }];
      for (const problem of problemsOf(run)) yield { ...problem, fields: { mirror: name }, commands };
    }
  }
}

function problemsOf({ job: { mirror, image, clock }, beganMs, problems }: Run): Problem[] {
  const why = mirror.isFinished ? undefined : whyNoMirrors(image());
  if (why !== undefined) return [{ kind: OTHER_BROKERS, subject: `mirror ${mirror.name}`, failure: { message: why } }];
  if (mirror.hasForgottenSwitch && !mirror.isFinished && !isRunning(mirror.switch)) {
    const failure = {
      message: "the cluster metadata predates the mirror's last promotion or failover",
      remedy: `For each topic that was already promoted or failed over, run: sluice mirrors failover ${mirror.name} --topic TOPIC. If other topics remain, then run: sluice mirrors resume ${mirror.name}`,
    };
    return [{ kind: FORGOTTEN_CUTOVER, subject: `mirror ${mirror.name}`, failure }];
  }
  const isSlow = clock.monotonicMs() - beganMs >= SLOW_STEP_MS;
  return [...problems]
    .filter(([{ kind }]) => kind !== SLOW_CUTOVER || isSlow)
    .flatMap(([{ kind }, found]) =>
      found.map(({ subject, message, remedy }) => ({
        kind,
        subject,
        failure: { message, remedy: remedy ?? undefined },
      })),
    );
}

function* tasksOf(run: Run): Generator<Task> {
  const { job } = run;
  const { mirror, store } = job;
  const isCuttingOver = isRunning(mirror.switch);
  const every = (pauseMs: number, work: () => Promise<void>): Task => ({
    kind: isCuttingOver ? SLOW_CUTOVER : NOT_FOLLOWING,
    pauseMs: () => pauseMs,
    work: () => work().then(() => []),
  });
  const lateWrites = new LateWrites(job);
  if (!isCuttingOver) yield { kind: LATE_WRITES, pauseMs: () => LATE_WRITES_MS, work: () => lateWrites.find() };
  const lateCommits = new LateCommits(job);
  if (!isCuttingOver) yield { kind: LATE_COMMITS, pauseMs: () => LATE_WRITES_MS, work: () => lateCommits.find() };
  if (!isCuttingOver && (!mirror.isPaused || mirror.isFinished))
    yield every(LEFT_BEHIND_MS, () => updateLeftBehind(run));
  if (mirror.isFinished) return;
  if (!store.isOwn(mirror)) return yield every(RETRY_MS, () => store.save(mirror, {}));
  if (mirror.maxBytesPerSecond !== null) yield every(RATE_MS, rateSharing(job));
  if (isCuttingOver) yield every(RETRY_MS, () => runStep(job));
  const mayMirror = (): boolean => !mirror.isPaused && whyNoMirrors(job.image()) === undefined;
  const isMirroring = ({ state }: LocalTopic): boolean => state?.phase === 'mirroring';
  const follow = async () => {
    if (!isCuttingOver) await continueTopics(job, []);
    if (!mayMirror() || (isCuttingOver && !store.topicsOf(mirror).some(isMirroring))) return [];
    const problems = await job.following.follow(job);
    run.followedAt = job.clock.wallMs();
    return problems;
  };
  yield { kind: NOT_FOLLOWING, delayMs: isCuttingOver ? FOLLOW_MS : 0, pauseMs: () => FOLLOW_MS, work: follow };
  if (!mirror.reverse || isCuttingOver) return;
  yield {
    kind: NOT_FOLLOWING,
    pauseMs: () => (store.topicsOf(mirror).every(isMirroring) ? FOLLOW_MS : RETRY_MS),
    work: async () => (mayMirror() ? advanceFailback(job) : []),
  };
}

/**
 * Ignores operational errors: sync rounds already report an unreachable source, and a former source is expected to
 * disappear.
 */
async function updateLeftBehind(run: Run): Promise<void> {
  try {
    run.leftBehind = await findLeftBehind(run.job);
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
  }
}

async function repeat({ job, problems }: Run, task: Task): Promise<void> {
  const pause = (ms: number) => sleep(job.clock, ms, { signals: [job.signal], keepsProcessAlive: false });
  if (task.delayMs) await pause(task.delayMs);
  while (!job.signal.aborted) {
    try {
      problems.set(task, await task.work());
    } catch (error) {
      const { message, remedy = null } = failureOf(error);
      const isOutdated = error instanceof SluiceError && error.code === 'INVALID_UPDATE_VERSION';
      if (!isOutdated) problems.set(task, [{ subject: `mirror ${job.mirror.name}`, message, remedy }]);
    }
    await pause(task.pauseMs());
  }
}

/** Divides the mirror's throttle among the brokers that have records to copy. */
function rateSharing({ peers, mirror }: Job): () => Promise<void> {
  const copied = new Map<BrokerId, number>();
  let shares = 0;
  return async () => {
    const leaders = (await peers.askAll(mirror, shares)).filter(({ reports }) => reports?.length !== 0);
    shares = 0;
    for (const { brokerId, reports } of leaders) {
      const bytes = reports?.reduce((sum, { copiedBytes }) => sum + copiedBytes, 0) ?? 0;
      if (reports === undefined || bytes !== copied.get(brokerId) || reports.some(({ isThrottled }) => isThrottled))
        shares++;
      copied.set(brokerId, bytes);
    }
    shares ||= leaders.length;
  };
}
