/** Implements the SluiceMirrors actions. A client may retry any action, even against a different coordinator. */

import { isDeepStrictEqual } from 'node:util';
import type {
  MirrorCalls,
  MirrorChange,
  MirrorLogin,
  MirrorPlan,
  MirrorSwitch,
  NewMirror,
} from '../../../client/admin/mirror-types.ts';
import { addsToMirror } from '../../../client/admin/mirrors.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { SluiceMirrorsRequest, SluiceMirrorsResponse } from '../../../common/protocol/apis/sluice-mirrors.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { type Cutover, hasSecret, isRunning, type MirrorDefinition } from '../../config/mirrors.ts';
import { mirrorNames, whyNoMirrors } from '../../metadata/mirrors.ts';
import { failureOf } from '../../system/problem.ts';
import { deletedAtSource } from '../follow/deleted-records.ts';
import { groupsAhead } from '../follow/groups-ahead.ts';
import { findLeftBehind } from '../follow/left-behind.ts';
import { selectsTopic } from '../follow/source-topics.ts';
import { findEmptyGroups } from '../follow/unknown-names.ts';
import { planFailback } from '../reverse/failback.ts';
import { notesOfChange, withAdditions } from './additions.ts';
import { type Call, readCall } from './call-bodies.ts';
import type { Coordinator } from './coordinator.ts';
import { byPartition, idsOf, Rejection, silentBroker, topicsOfCutover, whyNoCutover } from './cutover-topics.ts';
import { failure, success } from './frames.ts';
import { type Control, type Job, openJob } from './job.ts';
import { liveSourceNotes } from './live-source.ts';
import { mirroringBrokers } from './peers.ts';
import { quietEnds } from './promotion.ts';
import { cutoverOf, descriptionOf, summaryOf, textOfProblems } from './views.ts';

const DEFAULT_CUTOVER_MS = 300_000;
const CONTACT_MS = 8000;
/** An unreachable source must not delay a change that does not depend on it. */
const CHECK_NAMES_MS = 3000;
const MAX_CONNECT_RETRIES = 2;
const MAX_JOB_MS = 25_000;
/** Limits how many commands can connect to a source concurrently. */
const MAX_JOBS = 8;
const MAX_REPLACED = 16;
const MAX_MESSAGE_LENGTH = 4000;
/**
 * Only these codes are passed through. Any other error may come from the source, and a client must not attribute it to
 * this cluster.
 */
const ERROR_CODES = new Map<string, ErrorCode>([
  ['RESOURCE_NOT_FOUND', ErrorCode.RESOURCE_NOT_FOUND],
  ['DUPLICATE_RESOURCE', ErrorCode.DUPLICATE_RESOURCE],
  ['POLICY_VIOLATION', ErrorCode.POLICY_VIOLATION],
  ['COORDINATOR_NOT_AVAILABLE', ErrorCode.COORDINATOR_NOT_AVAILABLE],
  ['INVALID_UPDATE_VERSION', ErrorCode.COORDINATOR_NOT_AVAILABLE],
]);

const NO_CREDENTIALS_REMEDY =
  'Check the address. If the source requires TLS or authentication, pass the settings with --from-config.';

const rejected = (why: string): SluiceError => new SluiceError('POLICY_VIOLATION', why);

export class Commands {
  readonly #control: Control;
  readonly #coordinator: Coordinator;
  /** Notes that are added to the plan of a mirror that has credentials. */
  readonly #credentialNotes: readonly string[];
  #jobs = 0;

  constructor(control: Control, coordinator: Coordinator, credentialNotes: readonly string[]) {
    this.#control = control;
    this.#coordinator = coordinator;
    this.#credentialNotes = credentialNotes;
  }

  async respond({ action, body }: SluiceMirrorsRequest): Promise<SluiceMirrorsResponse> {
    const { image, brokerId, stopping } = this.#control;
    const coordinator = mirroringBrokers(image())[0] ?? -1;
    if (coordinator !== brokerId)
      return { ...failure(ErrorCode.NOT_COORDINATOR, 'this broker is not the mirror coordinator'), coordinator };
    try {
      const call = readCall(action, body);
      const isCutover = call.action === 'promote' || call.action === 'failover';
      const isRepeated = isCutover && this.#find(call.body.name).switch?.id === call.body.id;
      const result = await this.#run(call);
      return { ...success(Buffer.from(JSON.stringify(result ?? null))), coordinator, isRepeated };
    } catch (error) {
      const { message, remedy } = failureOf(error);
      const known =
        error instanceof SluiceError
          ? (ERROR_CODES.get(error.code) ?? ErrorCode.INVALID_REQUEST)
          : ErrorCode.UNKNOWN_SERVER_ERROR;
      const text = (remedy ? `${message}. ${remedy}` : message).slice(0, MAX_MESSAGE_LENGTH);
      return { ...failure(stopping.aborted ? ErrorCode.COORDINATOR_NOT_AVAILABLE : known, text), coordinator };
    }
  }

  async #run({ action, body }: Call): Promise<unknown> {
    const control = this.#control;
    switch (action) {
      case 'plan':
        return this.#plan(body, 'plan');
      case 'create':
        return this.#create(body);
      case 'list': {
        const mirrors = mirrorNames(control.image())
          .sort()
          .flatMap((name) => control.store.definition(name) ?? []);
        return Promise.all(mirrors.map(async (mirror) => summaryOf(control, mirror, await this.#reports(mirror))));
      }
      case 'describe': {
        const reports = await this.#reports(this.#find(body.name));
        const mirror = this.#find(body.name);
        return { ...descriptionOf(control, mirror, reports), ...this.#coordinator.statusOf(mirror) };
      }
      case 'alter':
        return this.#alter(this.#find(body.name), body);
      case 'pause':
        return this.#save(withoutCutover(this.#findActive(body.name)), { isPaused: true });
      case 'resume':
        return this.#resume(withoutCutover(this.#findActive(body.name)));
      case 'verify':
        return this.#withJob(this.#find(body.name), undefined, (job) => control.following.verify(job, body));
      case 'promote':
        return this.#withNotes(this.#find(body.name), await this.#cutover(action, body));
      case 'failover':
        return this.#withLiveSource(this.#find(body.name), await this.#cutover(action, body));
      case 'delete':
        return this.#delete(withoutCutover(this.#find(body.name)));
    }
  }

  #find(name: string): MirrorDefinition {
    const mirror = this.#control.store.definition(name);
    if (mirror === undefined) throw new SluiceError('RESOURCE_NOT_FOUND', `mirror ${name} does not exist`);
    return mirror;
  }

  #findActive(name: string): MirrorDefinition {
    const mirror = this.#find(name);
    if (mirror.isFinished) throw rejected(`all topics of mirror ${name} have already been promoted or failed over`);
    return mirror;
  }

  async #reports(mirror: MirrorDefinition) {
    return byPartition(mirror.isFinished ? [] : await this.#control.peers.reports({ ...mirror, revision: 0 }));
  }

  /** When this resolves, every reachable broker has applied the change. */
  async #save(mirror: MirrorDefinition, change: Partial<MirrorDefinition>, login?: MirrorLogin): Promise<void> {
    if (login !== undefined && hasSecret(login)) await this.#control.store.keepLogPrivate(mirror, { dryRun: false });
    await this.#control.store.save(mirror, change, login);
    await this.#control.peers.askAll(this.#find(mirror.name));
  }

  async #withJob<Result>(
    mirror: MirrorDefinition,
    login: MirrorLogin | undefined,
    work: (job: Job) => Promise<Result>,
  ): Promise<Result> {
    if (this.#jobs >= MAX_JOBS)
      throw new SluiceError('COORDINATOR_NOT_AVAILABLE', 'too many mirror commands are running concurrently');
    const job = openJob(this.#control, mirror, login);
    this.#jobs++;
    try {
      return await withTimeout(job.clock, MAX_JOB_MS, work(job), (): never => {
        throw new SluiceError(
          'REQUEST_TIMED_OUT',
          `timed out waiting for the source ${mirror.from} or for a broker in this cluster`,
        );
      });
    } finally {
      this.#jobs--;
      job.end();
    }
  }

  #clusterIdOf(mirror: MirrorDefinition, login: MirrorLogin): Promise<string> {
    return this.#withJob(mirror, login, async ({ source, signal }) => {
      const limits = { signal, timeoutMs: CONTACT_MS, connectRetries: MAX_CONNECT_RETRIES };
      const { clusterId } = await source
        .retrying(limits, () => source.fetchMetadata([]))
        .catch((error: unknown) => {
          throw new SluiceError(
            'INVALID_REQUEST',
            `broker ${this.#control.brokerId} cannot read from the source cluster: ${failureOf(error).message}`,
            { remedy: (login.tls ?? login.sasl) ? failureOf(error).remedy : NO_CREDENTIALS_REMEDY },
          );
        });
      if (!clusterId) throw rejected(`${mirror.from} did not report a cluster ID`);
      if (clusterId === this.#control.image().clusterId)
        throw rejected(`${mirror.from} has the same cluster ID as this cluster`);
      return clusterId;
    });
  }

  async #plan(wanted: NewMirror, id: string): Promise<MirrorPlan> {
    const { store, image, following } = this.#control;
    const { name, login = {} } = wanted;
    if ((store.definition(name)?.id ?? id) !== id)
      throw new SluiceError('DUPLICATE_RESOURCE', `mirror ${name} already exists`);
    const why = whyNoMirrors(image());
    if (why !== undefined) throw rejected(why);
    const draft = draftOf(wanted, id);
    if (hasSecret(login)) await store.keepLogPrivate(draft, { dryRun: true });
    const sourceClusterId = await this.#clusterIdOf(draft, login);
    return this.#withJob({ ...draft, sourceClusterId }, login, async (job) => {
      const plan = await following.plan(job);
      const back = draft.reverse ? await planFailback(job, wanted) : { tails: [], conflicts: [], notes: [] };
      const notes = [...plan.notes, ...back.notes, ...(hasSecret(login) ? this.#credentialNotes : [])];
      const conflicts = [...plan.conflicts, ...back.conflicts];
      return { ...plan, sourceClusterId, tails: back.tails, conflicts, notes, leftBehind: await findLeftBehind(job) };
    });
  }

  async #create(wanted: MirrorCalls['create'][0]): Promise<MirrorPlan> {
    const plan = await this.#plan(wanted, wanted.id);
    // This is a retry of a request that succeeded, but whose response was lost.
    if (this.#control.store.definition(wanted.name)?.id === wanted.id) return { ...plan, conflicts: [] };
    const problems = [...plan.missingRights, ...plan.conflicts];
    if (problems.length > 0) throw rejected(textOfProblems(problems));
    const { sourceClusterId, schemas } = plan;
    await this.#save(draftOf(wanted, wanted.id), { sourceClusterId, schemas }, wanted.login ?? {});
    return plan;
  }

  async #alter(mirror: MirrorDefinition, change: MirrorCalls['alter'][0]): Promise<MirrorCalls['alter'][1]> {
    const { from = mirror.from, maxBytesPerSecond = mirror.maxBytesPerSecond } = change;
    // The brokers and the registry have separate addresses, so changing the credentials for one keeps those for the
    // other.
    const { registry: storedRegistry, ...stored } = this.#control.store.login(mirror.name);
    const { registry, ...given } = change.login ?? {};
    const isKept = change.login === undefined || (registry !== undefined && Object.keys(given).length === 0);
    if (from !== mirror.from && isKept && hasSecret(stored)) {
      throw new SluiceError(
        'INVALID_REQUEST',
        'stored credentials are never sent to a new address. Pass the credentials again with --from-config',
      );
    }
    const login = { ...(isKept ? stored : given), registry: registry ?? storedRegistry };
    if (from !== mirror.from || !isKept) {
      const clusterId = await this.#clusterIdOf({ ...mirror, from }, login);
      if (clusterId !== mirror.sourceClusterId)
        throw rejected(
          `${from} belongs to a different cluster: its cluster ID is ${clusterId}, but the source's is ${mirror.sourceClusterId}`,
        );
    }
    const schemas = registry === undefined ? mirror.schemas : 'registry';
    if (schemas !== mirror.schemas) withoutCutover(this.#findActive(mirror.name));
    if (schemas !== mirror.schemas || !isDeepStrictEqual(login.registry, storedRegistry))
      await this.#checkRegistry({ ...mirror, from, schemas }, login);
    const groups = change.forgetsEmptyGroups
      ? await this.#groupsWithOffsets({ ...mirror, from }, login)
      : mirror.groups;
    const selection = withAdditions({ ...mirror, groups: groups ?? [] }, change);
    if (addsToMirror(change)) await this.#checkAdditions({ ...mirror, ...selection, from }, change, login);
    await this.#save(mirror, { ...selection, from, maxBytesPerSecond, schemas }, change.login && login);
    const notes = await this.#withJob({ ...mirror, from, revision: 0 }, login, (job) =>
      withTimeout(job.clock, CHECK_NAMES_MS, notesOfChange(job, change)),
    ).catch(() => undefined);
    return { notes: notes ?? ['The source did not respond, so the names were not checked'] };
  }

  async #groupsWithOffsets(mirror: MirrorDefinition, login: MirrorLogin): Promise<readonly string[]> {
    const { groups = [] } = withoutCutover(this.#findActive(mirror.name));
    const { empty } = await this.#withJob(mirror, login, (job) => findEmptyGroups(job, groups));
    return groups.filter((id) => !empty.includes(id));
  }

  /** Runs the same checks as `create`, but only on the additions. */
  async #checkAdditions(next: MirrorDefinition, change: MirrorChange, login: MirrorLogin): Promise<void> {
    const { store, image } = this.#control;
    const mirror = withoutCutover(this.#findActive(next.name));
    const { addTopics: topics = [], addGroups: groups = [] } = change;
    const existing = [...image().topics.byName.keys()].find((name) => {
      const { state, origin } = store.topic(name)!;
      return selectsTopic(next, name) && !selectsTopic(mirror, name) && (state ?? origin)?.mirrorId !== mirror.id;
    });
    // Failback would truncate the existing topic without asking for confirmation.
    if (mirror.reverse && existing !== undefined)
      throw rejected(
        `topic ${existing} already exists on this cluster. To fail it back, create another mirror: sluice mirrors create NAME --reverse`,
      );
    const exclude = topics.length === 0 ? ['*'] : next.exclude;
    const added = { ...next, revision: 0, topics, exclude, groups, schemas: 'none' as const, acls: false };
    const plan = await this.#withJob(added, login, (job) => job.following.plan(job));
    const problems = [...plan.missingRights, ...plan.conflicts];
    if (problems.length > 0) throw rejected(textOfProblems(problems));
  }

  async #checkRegistry(mirror: MirrorDefinition, login: MirrorLogin): Promise<void> {
    const onlySchemas = { ...mirror, revision: 0, exclude: ['*'], acls: false };
    const plan = await this.#withJob(onlySchemas, login, (job) => job.following.plan(job));
    const problems = [...plan.missingRights, ...plan.conflicts].filter(({ subject }) => subject === 'schemas');
    if (problems.length > 0) throw rejected(textOfProblems(problems));
  }

  async #resume(mirror: MirrorDefinition): Promise<void> {
    const { store } = this.#control;
    const cutting = store.topicsOf(mirror).find(({ state }) => state?.phase === 'cutting');
    if (mirror.hasForgottenSwitch && cutting !== undefined) {
      const remedy = `sluice mirrors failover ${mirror.name} --topic ${cutting.name}`;
      throw new SluiceError(
        'POLICY_VIOLATION',
        `${cutting.name} would lose the records written since the last promotion or failover. First run: ${remedy}`,
      );
    }
    const changes = store.topicsOf(mirror).flatMap((topic) => {
      const { stopped, ...state } = topic.state!;
      return stopped === undefined ? [] : [{ topic, state }];
    });
    await store.changeTopics(mirror, changes);
    await this.#save(mirror, { isPaused: false, hasForgottenSwitch: false });
  }

  async #delete(mirror: MirrorDefinition): Promise<void> {
    const { store, following } = this.#control;
    const [topic] = store.topicsOf(mirror);
    if (topic !== undefined) {
      throw rejected(
        `some topics, such as ${topic.name}, are still mirrored. Promote them, fail them over, or pause the mirror and delete them`,
      );
    }
    if (mirror.schemas !== 'registry' || mirror.isFinished) return store.remove(mirror);
    // Pause first, or the next sync round could make the registry read-only again.
    await store.save(mirror, { isPaused: true });
    const paused = this.#find(mirror.name);
    await this.#withJob(paused, undefined, (job) => following.release(job));
    await store.remove(paused);
  }

  async #cutover(kind: Cutover['kind'], request: MirrorCalls['promote'][0]): Promise<MirrorSwitch> {
    const control = this.#control;
    const { name, id, topics = [], migratedGroups, timeoutMs = DEFAULT_CUTOVER_MS } = request;
    if (this.#find(name).switch?.id === id) return this.#progressOf(this.#find(name));
    const earlier = this.#earlierCutover(this.#find(name), kind, id);
    if (earlier !== undefined) return earlier;
    const mirror = this.#findActive(name);
    if (kind === 'promote') withoutCutover(mirror);
    const step = kind === 'promote' ? 'draining' : 'stopping';
    const deadline = control.clock.wallMs() + timeoutMs;
    const replaced = isRunning(mirror.switch) ? idsOf(mirror.switch!).slice(0, MAX_REPLACED) : [];
    const change: Cutover = { id, kind, topics, migratedGroups, step, deadline, refusal: null, replaced };
    const refusal =
      whyNoCutover(control, mirror, change) ??
      (request.dryRun && kind === 'promote' ? await this.#rehearse(mirror, change) : undefined);
    if (refusal !== undefined) return { id, kind, step: 'refused', refusal, topics: [] };
    if (!request.dryRun) await control.store.save(mirror, { switch: change });
    return {
      ...cutoverOf(control, mirror, change, await this.#reports(mirror)),
      step: request.dryRun ? 'planned' : step,
    };
  }

  /** Adds warnings to a promotion's result. A failed check must not hide the fact that the promotion succeeded. */
  async #withNotes(mirror: MirrorDefinition, view: MirrorSwitch): Promise<MirrorSwitch> {
    if (view.step !== 'done' && view.step !== 'planned') return view;
    const topics = view.topics.flatMap(({ name }) => this.#control.store.topic(name) ?? []);
    const ask = <Result>(find: (job: Job) => Promise<Result>): Promise<Result> =>
      this.#withJob({ ...mirror, revision: 0 }, undefined, (job) =>
        withTimeout(job.clock, CONTACT_MS, find(job), (): never => {
          throw new SluiceError('REQUEST_TIMED_OUT', 'timed out waiting for a broker');
        }),
      );
    const unknown = (what: string, error: unknown) => ({
      subject: `mirror ${mirror.name}`,
      message: `${what}: ${failureOf(error).message}`,
      remedy: `Run sluice mirrors verify ${mirror.name}.`,
    });
    const [ahead, deleted, leftBehind] = await Promise.all([
      ask((job) => groupsAhead(job, topics)).catch((error: unknown) => [
        unknown('cannot check whether groups are ahead of the source', error),
      ]),
      ask((job) => deletedAtSource(job, topics)).catch((error: unknown) => [
        unknown('cannot check for records that were deleted on the source', error),
      ]),
      ask(findLeftBehind).catch((error: unknown) => [{ ...unknown('the check failed', error), names: [] }]),
    ]);
    const notes = [...ahead, ...deleted];
    return { ...view, ...(notes.length > 0 && { notes }), leftBehind };
  }

  async #withLiveSource(mirror: MirrorDefinition, view: MirrorSwitch): Promise<MirrorSwitch> {
    if (view.step !== 'done' && view.step !== 'planned') return view;
    const topics = view.topics.flatMap(({ name }) => this.#control.store.topic(name) ?? []);
    // An unreachable source is normal during a failover.
    const ofSource = await this.#withJob(mirror, undefined, (job) => liveSourceNotes(job, topics)).catch(() => []);
    const notes = [...ofSource, ...this.#control.following.notesOf(mirror)];
    return notes.length > 0 ? { ...view, notes: [...(view.notes ?? []), ...notes] } : view;
  }

  /** Returns the result of an earlier cutover, so that a client that is still polling does not start it again. */
  #earlierCutover(mirror: MirrorDefinition, kind: Cutover['kind'], id: string): MirrorSwitch | undefined {
    if (mirror.switch?.replaced?.includes(id)) {
      const refusal = `superseded by a later failover. To see its progress, run: sluice mirrors describe ${mirror.name}`;
      return { id, kind, step: 'refused', refusal, topics: [] };
    }
    const ended: Cutover = { id, kind, topics: [], step: 'done', deadline: 0, refusal: null };
    const view = cutoverOf(this.#control, mirror, ended, new Map());
    return view.topics.length > 0 ? view : undefined;
  }

  async #rehearse(mirror: MirrorDefinition, change: Cutover): Promise<string | undefined> {
    try {
      await this.#withJob(mirror, undefined, (job) =>
        quietEnds(job, change, topicsOfCutover(job, mirror, change), { isRehearsal: true }),
      );
      return undefined;
    } catch (error) {
      if (error instanceof Rejection) return error.message;
      throw error;
    }
  }

  async #progressOf(mirror: MirrorDefinition): Promise<MirrorSwitch> {
    const view = cutoverOf(this.#control, mirror, mirror.switch!, await this.#reports(mirror));
    if (view.step !== 'done') return view;
    // A leader accepts writes only after it has seen that the cutover is complete.
    return (await silentBroker(this.#control, mirror)) === undefined ? view : { ...view, step: 'opening' };
  }
}

function withoutCutover(mirror: MirrorDefinition): MirrorDefinition {
  if (!isRunning(mirror.switch)) return mirror;
  const kind = mirror.switch?.kind === 'promote' ? 'promotion' : 'failover';
  throw rejected(`a ${kind} is in progress. To see its status, run: sluice mirrors describe ${mirror.name}`);
}

function draftOf(wanted: NewMirror, id: string): MirrorDefinition {
  const { name, from, topics = [], exclude = [], acls = false, configs = {}, reverse = false } = wanted;
  const schemas = wanted.login?.registry === undefined ? 'topic' : 'registry';
  return {
    name,
    id,
    revision: 0,
    from,
    sourceClusterId: '',
    topics,
    exclude,
    groups: wanted.groups ?? [],
    acls,
    schemas: wanted.schemas === false ? 'none' : schemas,
    configs,
    replicationFactor: wanted.replicationFactor ?? null,
    maxBytesPerSecond: wanted.maxBytesPerSecond ?? null,
    reverse,
    isPaused: false,
    isFinished: false,
    switch: null,
  };
}
