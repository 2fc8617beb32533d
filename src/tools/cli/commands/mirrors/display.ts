/** Output shared by the mirror commands. Text may come from the source cluster, so it is escaped. */
import type {
  MirrorLeftover,
  MirrorProblem,
  MirrorRange,
  MirrorSwitch,
} from '../../../../client/admin/mirror-types.ts';
import { formatCounted } from '../../../../common/base/text/quantities.ts';
import { visibleText } from '../../../../common/base/text/visible-text.ts';
import { formatTable, printLine } from '../../output/output.ts';

export function printProblems(label: string, problems: readonly MirrorProblem[]): void {
  for (const { subject, message, remedy } of problems) {
    printLine(visibleText(`${label}: ${subject}: ${message}`));
    if (remedy !== null) printLine(`  ${visibleText(remedy)}`);
  }
}

export function printLeftBehind(leftBehind: readonly MirrorLeftover[] = []): void {
  printProblems('left behind', leftBehind);
}

export function printRanges(title: string, ranges: readonly MirrorRange[]): void {
  if (ranges.length === 0) return;
  const rows = ranges.map((each) => ({ ...each, firstOffset: each.from, lastOffset: each.to - 1 }));
  printLine(`${title}\n${formatTable(rows, ['topic', 'partition', 'firstOffset', 'lastOffset'])}`);
}

export function printCutover({ kind, topics, refusal, notes = [], leftBehind }: MirrorSwitch): void {
  if (refusal !== null) printLine(`refused: ${visibleText(refusal)}`);
  if (topics.length === 0) return;
  const rows = topics.map(({ name, ends, missingRecords, completeAt }) => ({
    topic: name,
    partitions: ends.length,
    missingAtLeast: missingRecords ?? 'unknown',
    completeAt: completeAt === null ? 'unknown' : new Date(completeAt).toISOString(),
  }));
  printLine(
    formatTable(rows, ['topic', 'partitions', ...(kind === 'failover' ? ['missingAtLeast', 'completeAt'] : [])]),
  );
  if (kind === 'failover') {
    printLine('Records that the source received after COMPLETE-AT may be missing.');
    printLine(
      'Groups created around that time may also be missing, and would start according to auto.offset.reset. Check "sluice groups list".',
    );
    printLine(
      'Records that the source has deleted may still be here. If the source is reachable, "sluice mirrors verify" lists them.',
    );
  }
  printProblems(kind === 'failover' ? 'warning' : 'note', notes);
  printLeftBehind(leftBehind);
  const count = topics.reduce((sum, each) => sum + each.abortedCount, 0);
  if (count === 0) return;
  const aborted = topics.flatMap(({ name, aborted }) => aborted.map((each) => ({ topic: name, ...each })));
  printLine(
    `The cutover aborts ${formatCounted(count, 'open transaction')}, which may be committed in other partitions:`,
  );
  printLine(formatTable(aborted, ['topic', 'partition', 'producerId', 'firstOffset']));
}
