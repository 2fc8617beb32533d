/** `sluice mirrors list`, `describe` and `verify` */

import { Admin } from '../../../../client/admin/admin.ts';
import type { MirrorProgress, MirrorSummary } from '../../../../client/admin/mirror-types.ts';
import { formatBytes, formatCount, formatCounted } from '../../../../common/base/text/quantities.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { ExitCode } from '../../exit-codes.ts';
import { NameSelection, type SelectionOptions } from '../../input/name-selection.ts';
import { formatTable, printJson, printLine } from '../../output/output.ts';
import { printProblems, printRanges, printSwitch } from './display.ts';

const PROGRESS = ['state', 'lagRecords', 'lagSeconds'];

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
  const { topics, exclude, maxBytesPerSecond, followedAt, lastSwitch } = mirror;
  printLine(formatSummaries([mirror]));
  printLine(
    visibleText(
      `Topics:    ${topics.join(', ') || 'all'}${exclude.length > 0 ? `, except ${exclude.join(', ')}` : ''}`,
    ),
  );
  printLine(`Schemas:   ${mirror.schemas}\nACLs:      ${mirror.acls ? 'copied' : 'not copied'}`);
  printLine(`Throttle:  ${maxBytesPerSecond === null ? 'none' : `${formatBytes(maxBytesPerSecond)}/s`}`);
  printLine(`Followed:  ${followedAt === null ? '-' : new Date(followedAt).toISOString()}\n`);
  const rows = mirror.partitions.map((each) => ({ ...each, ...progressCells(each) }));
  if (rows.length > 0)
    printLine(formatTable(rows, ['topic', 'partition', 'endOffset', 'sourceEndOffset', ...PROGRESS, 'reason']));
  printRanges('Deleted at the source before they were copied:', mirror.gaps);
  for (const { topic, savedIn } of mirror.savedTails)
    printLine(`The records that were cut from ${topic} are in ${savedIn}.`);
  printProblems('problem', mirror.problems);
  if (lastSwitch === null) return;
  printLine(`Last switch: ${lastSwitch.kind}, ${lastSwitch.step}`);
  printSwitch(lastSwitch);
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
