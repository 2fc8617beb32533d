/**
 * Finds what exists on the source but is not mirrored. None of it blocks a promotion, so the operator must be told
 * beforehand.
 */

import { describeConfigs } from '../../../client/admin/configs.ts';
import type { MirrorLeftover } from '../../../client/admin/mirror-types.ts';
import { SCHEMAS_TOPIC } from '../../../common/config-names/system-topics.ts';
import { inChunks, matchesAny, someOf } from '../../backup/job.ts';
import { isMirrorConfig } from '../../config/mirrors.ts';
import { SYSTEM_TOPICS } from '../../config/system-topics.ts';
import { topicConfigsOf } from '../../metadata/image.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { MirrorJob } from '../parts.ts';
import { mayHaveMembers } from './group-scope.ts';
import { attempt, hasCode, MAX_PER_REQUEST, type Problems } from './problems.ts';
import { isOfVendor, readSourceTopics, type SourceTopics, selectsTopic } from './source-topics.ts';
import { wantedConfigs } from './topic-configs.ts';
import { findEmptyGroups, forgetAdvice, withSuggestions } from './unknown-names.ts';

const MAX_NAMES = 5000;
const OF_MSK_CONNECT = /^__amazon_msk_connect_/;

/** Rejects if the source is unreachable or is a different cluster. */
export async function findLeftBehind(job: MirrorJob): Promise<MirrorLeftover[]> {
  const source = await readSourceTopics(job);
  const found = leftTopics(job, source);
  const failures = await attempt(job, 'groups', async () => {
    found.push(...(await leftGroups(job)));
    return [];
  });
  const ofConfigs = await attempt(job, 'configs', async () => {
    found.push(...(await leftConfigs(job, source)));
    return [];
  });
  return [...found, ...leftSchemas(job, source), ...leftUsers(job), ...unknown([...failures, ...ofConfigs])];
}

function leftTopics(job: MirrorJob, source: SourceTopics): MirrorLeftover[] {
  const { mirror, store } = job;
  const names = [...source.keys()].filter((name) => {
    if (name === SCHEMAS_TOPIC || SYSTEM_TOPICS.has(name) || selectsTopic(mirror, name)) return false;
    // Skip topics that were excluded after mirroring began, or that another mirror of this source copies.
    const { state, origin } = store.topic(name) ?? {};
    return (state ? store.definition(state.mirror) : origin)?.sourceClusterId !== mirror.sourceClusterId;
  });
  const kinds = [
    ['hold MSK Connect offsets and configs', (name) => OF_MSK_CONNECT.test(name)],
    ['are excluded', (name) => matchesAny(mirror.exclude, name)],
    ['look like vendor-internal topics', isOfVendor],
    ['do not match --topic', () => true],
  ] satisfies [string, (name: string) => boolean][];
  return kinds.flatMap((kind) => {
    const own = names.filter((name) => kinds.find(([, fits]) => fits(name)) === kind);
    const remedy = toMirror(job, `--topic ${own.length === 1 ? own[0] : 'NAME'}`);
    return leftover('topics', `these ${kind[0]}`, own, remedy);
  });
}

async function leftGroups(job: MirrorJob): Promise<MirrorLeftover[]> {
  const { mirror } = job;
  const { groups, empty, problems, failures } = await findEmptyGroups(job, mirror.groups ?? []);
  const ofEmpty = {
    subject: 'groups',
    message: `these were specified with --group, but have no offsets on the source: ${withSuggestions(empty, [...groups.keys()])}`,
    remedy: mirror.isFinished ? 'Check the names.' : `Check the names. ${forgetAdvice(mirror)}`,
    names: empty.toSorted(),
  };
  const found = [...(empty.length > 0 ? [ofEmpty] : []), ...unknown([...problems, ...failures])];
  if (problems.length > 0 || !groups.values().every(mayHaveMembers)) return found;
  const message =
    "the source lists no stopped groups. It may hide them, as Azure Event Hubs does, or the mirror's user may lack Describe permission on them";
  const remedy = mirror.isFinished
    ? 'If a group is missing here, run: sluice groups reset-offsets GROUP --topic TOPIC:PARTITION --to-offset OFFSET --execute'
    : toMirror(job, '--group NAME');
  return [...found, { subject: 'groups', message, remedy, names: [] }];
}

/** Finds configs that are set on a source topic, are not mirrored, and are not set locally. */
async function leftConfigs(job: MirrorJob, source: SourceTopics): Promise<MirrorLeftover[]> {
  const { mirror, signal, image } = job;
  const topics = [...source.keys()].filter((name) => name !== SCHEMAS_TOPIC && selectsTopic(mirror, name));
  const left = new Set<string>();
  for (const chunk of inChunks(topics, MAX_PER_REQUEST)) {
    const resources = chunk.map((name) => ({ type: 'topic' as const, name }));
    const outcomes = await describeConfigs(job.source, resources, { signal }).catch((error: unknown) => {
      if (!hasCode(error, 'UNSUPPORTED_VERSION')) throw error;
      return [];
    });
    await TurnBudget.of(job.clock).map('finding the configs that a mirror leaves', outcomes, (each) => {
      if (!each.ok) return;
      const { set, skipped } = wantedConfigs(each.name, each.entries, mirror.configs);
      const local = topicConfigsOf(image(), each.name);
      for (const { name, source } of each.entries) {
        if (name in set || local.has(name) || isMirrorConfig(name) || name.includes('.throttled.')) continue;
        if (source === 'topic' || skipped.includes(name)) left.add(name);
      }
    });
  }
  const remedy = 'If a topic needs one, run: sluice topics alter TOPIC --config KEY=VALUE';
  return leftover('configs', 'these are set on source topics, but not on this cluster', [...left], remedy);
}

function leftSchemas({ mirror, store }: MirrorJob, source: SourceTopics): MirrorLeftover[] {
  const isShown = source.has(SCHEMAS_TOPIC);
  const isMirrored = mirror.schemas === 'registry' || (isShown && selectsTopic(mirror, SCHEMAS_TOPIC));
  if (isMirrored || store.topic(SCHEMAS_TOPIC)?.state || (!isShown && mirror.schemas === 'none')) return [];
  const message = isShown
    ? `the source has the topic ${SCHEMAS_TOPIC}, which is not copied`
    : `the source lists no ${SCHEMAS_TOPIC} topic, but may have a schema registry`;
  const remedy = mirror.isFinished
    ? 'To copy them, run: sluice schemas import --from URL'
    : `To copy them, run: sluice mirrors alter ${mirror.name} --from-registry URL`;
  return [{ subject: 'schemas', message, remedy, names: [] }];
}

/** A source that does not require authentication has no users. */
function leftUsers({ mirror, login }: MirrorJob): MirrorLeftover[] {
  if (login.sasl === undefined && login.tls?.cert === undefined) return [];
  const message = `users and quotas are not mirrored${mirror.acls ? '' : ', and ACLs are mirrored only with --acls'}`;
  return [
    { subject: 'users', message, remedy: 'Create them on this cluster before you migrate the clients.', names: [] },
  ];
}

function toMirror({ mirror }: MirrorJob, flag: string): string {
  return mirror.isFinished
    ? `To copy one, create another mirror with ${flag}`
    : `To copy one, run: sluice mirrors alter ${mirror.name} ${flag}`;
}

function leftover(subject: string, what: string, all: readonly string[], remedy: string): MirrorLeftover[] {
  if (all.length === 0) return [];
  const names = all.toSorted();
  return [{ subject, message: `${what}: ${someOf(names)}`, remedy, names: names.slice(0, MAX_NAMES) }];
}

function unknown(failures: Problems): MirrorLeftover[] {
  return failures.map((each) => ({ ...each, message: `the check failed: ${each.message}`, names: [] }));
}
