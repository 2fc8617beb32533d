/** Finds the separator of a CSV file in its first rows. Until it is known, a quoted cell can begin after any separator. */

/** Spreadsheets choose the separator based on the system locale. On a tie, the one that is rarest in text wins. */
const SEPARATORS = ['\t', ';', ','];
/** Text often contains it, so it separates only a header that has none of the others. */
const PIPE = '|';
/** Only the beginning of a longer row counts. */
export const MAX_EXAMINED_CHARACTERS = 16 * 1024;
/** The last one may lack its closing quote. */
const QUOTED_CELLS = /(?<=^|[,;\t|])(?:"[^"]*(?:"|$))+/g;

/** The most frequent separator outside of quotes. */
export function separatorOf(row: string): string | undefined {
  const start = row.slice(0, MAX_EXAMINED_CHARACTERS);
  const betweenPipes = start.replace(/(?<=^|\|)(?:"[^"]*")+/g, '');
  if (!/[,;\t]/.test(betweenPipes)) return betweenPipes.includes(PIPE) ? PIPE : undefined;
  const bare = start.replace(/(?<=^|[,;\t])(?:"[^"]*")+/g, '');
  const counts = SEPARATORS.map((separator) => bare.split(separator).length - 1);
  const most = Math.max(...counts);
  return most === 0 ? undefined : SEPARATORS[counts.indexOf(most)];
}

/** The separators that split the row into several cells, each with the number of cells. */
export function cellCounts(row: string): Map<string, number> {
  const bare = row.slice(0, MAX_EXAMINED_CHARACTERS).replace(QUOTED_CELLS, '');
  const counts = [...SEPARATORS, PIPE].map((separator) => [separator, bare.split(separator).length] as const);
  return new Map(counts.filter(([, count]) => count > 1));
}

export function endsInQuotedCell(line: string): boolean {
  const last = line.match(QUOTED_CELLS)?.at(-1) ?? '';
  return last.split('"').length % 2 === 0;
}
