/**
 * Displays the groups demo. On a terminal, it redraws a table with the latest events below it. Otherwise, it prints one
 * line per event and a periodic summary of the groups.
 */
import type { Clock } from '../../../../common/base/clock.ts';
import { colours } from '../../output/colours.ts';
import { displayWidth, truncateToWidth } from '../../output/display-width.ts';
import { formatCount } from '../../output/progress.ts';
import { PARTITIONS } from './file-round-trip.ts';
import type { GroupStatus } from './group-monitor.ts';

export interface DemoStatus {
  readonly sent: number;
  readonly perSecond: number;
  readonly groups: readonly GroupStatus[];
}

const MAX_EVENTS = 7;
const SUMMARY_INTERVAL_MS = 2000;
const BAR_WIDTH = 10;
const FULL_BAR_LAG = 1000;
const [HIDE_CURSOR, SHOW_CURSOR, CLEAR_BELOW] = ['\u001b[?25l', '\u001b[?25h', '\u001b[0J'];

export interface Output {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

export class DemoDisplay {
  readonly #output: Output;
  readonly #clock: Clock;
  readonly #startedMs: number;
  readonly #events: string[] = [];
  #status: DemoStatus = { sent: 0, perSecond: 0, groups: [] };
  #drawnLines = 0;
  #summaryMs: number;

  constructor(output: Output, clock: Clock) {
    this.#output = output;
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
    this.#summaryMs = this.#startedMs;
    if (output.isTTY) output.write(HIDE_CURSOR);
  }

  /** Shows an event. */
  log(event: string): void {
    const seconds = (this.#clock.monotonicMs() - this.#startedMs) / 1000;
    const line = `${colours.dim(`${seconds.toFixed(1).padStart(5)} s`)}  ${event}`;
    if (!this.#output.isTTY) {
      this.#output.write(`${line}\n`);
      return;
    }
    this.#events.push(line);
    if (this.#events.length > MAX_EVENTS) this.#events.shift();
    this.#draw();
  }

  update(status: DemoStatus): void {
    this.#status = status;
    if (this.#output.isTTY) {
      this.#draw();
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#summaryMs < SUMMARY_INTERVAL_MS) return;
    this.#summaryMs = nowMs;
    this.#output.write(`         ${colours.dim(summaryLine(status))}\n`);
  }

  #draw(): void {
    const lines = [...groupTable(this.#status), '', ...this.#events];
    const width = this.#output.columns ?? 80;
    const back = this.#drawnLines > 0 ? `\u001b[${this.#drawnLines}A\r` : '';
    this.#output.write(`${back}${CLEAR_BELOW}${lines.map((line) => clip(line, width)).join('\n')}\n`);
    this.#drawnLines = lines.length;
  }

  /** Leaves the last table on the screen. */
  end(): void {
    if (this.#output.isTTY) this.#output.write(SHOW_CURSOR);
  }
}

/** `12,345 sent; workers: worker-1 0,1,2 | worker-2 3,4,5, lag 12; audit: ...` */
export function summaryLine({ sent, groups }: DemoStatus): string {
  const summaries = groups.map(({ group, partitions }) => {
    const owners = new Map<string, number[]>();
    for (const [partition, { owner }] of partitions.entries()) {
      const name = owner ?? 'none';
      owners.set(name, [...(owners.get(name) ?? []), partition]);
    }
    const parts = [...owners].sort().map(([owner, list]) => `${owner} ${list.join(',')}`);
    const lag = partitions.reduce((sum, each) => sum + (each.lag ?? Number.NaN), 0);
    return `${group}: ${parts.join(' | ')}, lag ${Number.isNaN(lag) ? 'unknown' : formatCount(lag)}`;
  });
  return `${formatCount(sent)} sent; ${summaries.join('; ')}`;
}

const OWNER_WIDTH = 11;
const LAG_WIDTH = 8;

/** A row for each partition and columns for each group. */
export function groupTable({ sent, perSecond, groups }: DemoStatus): string[] {
  const cell = (group: GroupStatus, partition: number): string => {
    const { owner, lag } = group.partitions[partition] ?? {};
    const name = (owner ?? 'none').padEnd(OWNER_WIDTH);
    const count = (lag === undefined ? '-' : formatCount(lag)).padStart(LAG_WIDTH);
    return `${owner === undefined ? colours.red(name) : name}${count} ${barOf(lag ?? 0)}`;
  };
  const column = OWNER_WIDTH + LAG_WIDTH + 1 + BAR_WIDTH;
  const heading = groups.map(({ group, state }) => colours.bold(`${group} (${state})`.padEnd(column)));
  const names = groups.map(() =>
    colours.dim(`${'OWNER'.padEnd(OWNER_WIDTH)}${'LAG'.padStart(LAG_WIDTH)}`.padEnd(column)),
  );
  const rows = Array.from({ length: PARTITIONS }, (_, partition) =>
    [String(partition).padStart(9), ...groups.map((group) => cell(group, partition))].join('  '),
  );
  return [
    `  ${formatCount(sent)} lines sent${perSecond > 0 ? `, ${formatCount(perSecond)} per second` : ''}`,
    '',
    [' '.repeat(9), ...heading].join('  ').trimEnd(),
    [colours.dim('PARTITION'), ...names].join('  '),
    ...rows,
  ];
}

function barOf(lag: number): string {
  const filled = Math.min(BAR_WIDTH, Math.ceil((lag / FULL_BAR_LAG) * BAR_WIDTH));
  const colour = filled > BAR_WIDTH / 2 ? colours.red : filled > 2 ? colours.yellow : colours.green;
  return colour('▇'.repeat(filled)) + ' '.repeat(BAR_WIDTH - filled);
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: colours begin with an escape character.
const COLOUR = /(\u001b\[[0-9;]*m)/;

/** Truncates a line to the terminal width, because a wrapped line would break redrawing. Color codes have no width. */
function clip(line: string, width: number): string {
  let room = width;
  const cut = (text: string): string => {
    const kept = truncateToWidth(text, room);
    room = kept === text ? room - displayWidth(text) : 0;
    return kept;
  };
  return line
    .split(COLOUR)
    .map((part, index) => (index % 2 === 0 ? cut(part) : part))
    .join('');
}
