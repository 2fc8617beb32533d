/** A progress bar on standard error. Prints nothing if that is not a terminal. */
import type { Clock } from '../../../common/base/clock.ts';
import { colours } from './colours.ts';

export { formatBytes, formatCount, formatCounted } from '../../../common/base/text/quantities.ts';

export interface Progress {
  /** Shows a text after the bar. Cheap enough for every batch, because `describe` runs only when the line is redrawn. */
  update(done: number, describe: () => string): void;
  /** Removes the line. */
  end(): void;
}

const BAR_WIDTH = 24;
const DEFAULT_COLUMNS = 80;
const REDRAW_MS = 100;
const CLEAR_LINE = '\r\u001b[2K';

/** `total` has the same unit as `done` of `update`. Without it there is no bar, only the text. */
export function startProgress(total: number | undefined, clock: Clock): Progress {
  const { stderr } = process;
  if (!stderr.isTTY) return { update: () => undefined, end: () => undefined };
  let drawnMs = Number.NEGATIVE_INFINITY;
  return {
    update: (done, describe) => {
      const nowMs = clock.monotonicMs();
      if (nowMs - drawnMs < REDRAW_MS) return;
      drawnMs = nowMs;
      const columns = stderr.columns || DEFAULT_COLUMNS;
      stderr.write(CLEAR_LINE + progressLine(done, total, { text: describe(), columns }));
    },
    end: () => {
      stderr.write(CLEAR_LINE);
    },
  };
}

/**
 * Keeps the line narrower than the terminal, because a wrapped line cannot be overwritten. The bar shrinks before the
 * text does.
 */
export function progressLine(
  done: number,
  total: number | undefined,
  { text, columns }: { readonly text: string; readonly columns: number },
): string {
  // Some terminals wrap after a character in the last column.
  const room = columns - 1;
  if (total === undefined || total === 0) return text.slice(0, room);
  const ratio = Math.min(1, done / total);
  const percent = `${String(Math.floor(ratio * 100)).padStart(3)} %  `;
  const width = Math.max(0, Math.min(BAR_WIDTH, room - percent.length - text.length - 1));
  const filled = Math.round(ratio * width);
  const bar = colours.green('━'.repeat(filled)) + colours.dim('━'.repeat(width - filled));
  return `${width === 0 ? '' : `${bar} `}${(percent + text).slice(0, room)}`;
}
