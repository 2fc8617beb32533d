/** `sluice mirrors list`, `describe` and `verify` */

import type {
  MirrorDescription,
  MirrorPartition,
  MirrorProgress,
  MirrorSummary,
} from '../../../../client/admin/mirror-types.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { formatBytes, formatCount, formatCounted } from '../../../../common/base/text/quantities.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { ExitCode } from '../../exit-codes.ts';
import { NameSelection, type SelectionOptions } from '../../input/name-selection.ts';
import { formatTable, printJson, printLine } from '../../output/output.ts';
import { printCutover, printLeftBehind, printProblems, printRanges } from './display.ts';

const PROGRESS = ['state', 'lagRecords', 'lagSeconds'];
/** The mirror of a busy partition always lags slightly. */
const MAX_HEALTHY_LAG_SECONDS = 5;
const MAX_ROWS = 20;

export async function listMirrors(names: readonly string[], options: ClientOptions & SelectionOptions): Promise<void> {
  const selection = new NameSelection('mirror', names, options);
  await using cluster = await openCluster(options, 'sluice-mirrors');
  const mirrors = selection.filter(await new Admin(cluster).listMirrors(), ({ name }) => name);
  if (options.json) printJson(mirrors);
  else printLine(formatSummaries(mirrors).trimEnd());
}

export async function describeMirror(name: string, options: ClientOptions): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-mirrors');
  const mirror = await new Admin(cluster).describeMirror(name);
  if (options.json) return printJson(mirror);
  printLine(formatSummaries([mirror]));
  printSettings(mirror);
  printPartitions(mirror);
  printRanges('Deleted at the source before they were copied:', mirror.gaps);
  for (const { topic, savedIn } of mirror.savedTails)
    printLine(`The records that were truncated from ${topic} are in ${savedIn}.`);
  printProblems('problem', mirror.problems);
  printProblems('note', mirror.notes ?? []);
  printLeftBehind(mirror.leftBehind);
  const { lastSwitch } = mirror;
  if (lastSwitch === null) return;
  printLine(`Last cutover: ${lastSwitch.kind}, ${lastSwitch.step}`);
  printCutover(lastSwitch);
}

function printSettings(mirror: MirrorDescription): void {
  const { topics, exclude, groups = [], configs = {}, maxBytesPerSecond, followedAt } = mirror;
  const copies = [...new Set(mirror.partitions.map(({ topic }) => topic))];
  const more = copies.length > MAX_ROWS ? ` and ${formatCount(copies.length - MAX_ROWS)} more` : '';
  const lines = {
    Topics: `${topics.join(', ') || 'all'}${exclude.length > 0 ? `, except ${exclude.join(', ')}` : ''}`,
    Copies: `${copies.slice(0, MAX_ROWS).join(', ')}${more}`,
    Groups: groups.length === 0 ? '' : `those that the source lists, and ${groups.join(', ')}`,
    Configs: Object.entries(configs)
      .map(([key, value]) => `${key}=${value}`)
      .join(', '),
    Schemas: mirror.schemas,
    ACLs: mirror.acls ? 'copied' : 'not copied',
    Throttle: maxBytesPerSecond === null ? 'none' : `${formatBytes(maxBytesPerSecond)}/s`,
    Followed: followedAt === null ? '-' : new Date(followedAt).toISOString(),
  };
  for (const [label, text] of Object.entries(lines))
    if (text !== '') printLine(visibleText(`${label}:`.padEnd(11) + text));
  printLine('');
}

/** Prints only the partitions that need attention: failed ones first, then by descending lag. */
function printPartitions({ partitions }: MirrorDescription): void {
  if (partitions.length === 0) return;
  const isFailed = ({ state }: MirrorPartition): number => Number(state === 'failed');
  const paused = partitions.filter(({ state }) => state === 'paused').length;
  const unhealthy = partitions
    .filter((each) => each.state !== 'paused' && !isUpToDate(each))
    .sort((left, right) => isFailed(right) - isFailed(left) || (right.lagRecords ?? 0) - (left.lagRecords ?? 0));
  const rows = unhealthy.slice(0, MAX_ROWS).map((each) => ({ ...each, ...progressCells(each) }));
  if (rows.length > 0)
    printLine(formatTable(rows, ['topic', 'partition', 'endOffset', 'sourceEndOffset', ...PROGRESS, 'reason']));
  const counts = Object.entries({
    'up to date': partitions.length - paused - unhealthy.length,
    paused,
    'behind or stopped': unhealthy.length,
  }).flatMap(([label, count]) => (count === 0 ? [] : [`${formatCount(count)} ${label}`]));
  printLine(`Partitions: ${counts.join(', ')}. --json lists all of them.`);
  if (unhealthy.some(isFailed)) printLine('Run "sluice doctor" for commands that fix the failed partitions.');
}

function isUpToDate({ state, reason, lagRecords, lagSeconds }: MirrorPartition): boolean {
  return (
    state === 'mirroring' && reason === null && (lagRecords === 0 || (lagSeconds ?? Infinity) < MAX_HEALTHY_LAG_SECONDS)
  );
}

export async function verifyMirror(
  name: string,
  options: ClientOptions & { readonly topic: readonly string[]; readonly full: boolean },
): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-mirrors');
  const result = await new Admin(cluster).verifyMirror(name, { topics: options.topic, full: options.full });
  const { partitions, comparedBatches, differences } = result;
  if (differences.length > 0) process.exitCode = ExitCode.FAILED;
  if (options.json) return printJson(result);
  printProblems('note', result.notes ?? []);
  printLeftBehind(result.leftBehind);
  printProblems('difference', differences);
  const found = `${formatCounted(differences.length, 'difference')} in ${formatCounted(partitions, 'partition')}`;
  printLine(`${found}; batches compared: ${formatCount(comparedBatches)}`);
}

function formatSummaries(mirrors: readonly MirrorSummary[]): string {
  const rows = mirrors.map((each) => ({
    name: each.name,
    from: each.from,
    topics: each.topicCount,
    ...progressCells(each),
  }));
  return formatTable(rows, ['name', 'from', 'topics', ...PROGRESS]);
}

function progressCells({ state, lagRecords, lagSeconds }: MirrorProgress) {
  return { state, lagRecords, lagSeconds: lagSeconds === null ? null : Math.round(lagSeconds) };
}
