/** The options of `sluice consume`, and the rules for combining them. */

import type { Isolation } from '../../../../client/cluster/list-offsets.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { invalidArgument, numberList, wholeNumber } from '../../input/arguments.ts';
import { type OffsetRange, parseOffsetRange } from '../../input/offset-range.ts';
import { duration } from '../../input/times.ts';
import type { recordFormatter } from '../../output/record-format.ts';
import type { DecodingOptions } from './decoding.ts';

export interface ConsumeOptions extends DecodingOptions {
  readonly regex: boolean;
  readonly partition: readonly string[];
  readonly offset?: string;
  readonly fromBeginning: boolean;
  readonly max?: string;
  readonly tail?: string;
  readonly exit: boolean;
  readonly idle?: string;
  readonly format: string;
  /** The fields of a CSV report. */
  readonly columns?: string;
  /** Overrides `format`. The caller is then responsible for reporting the record count. */
  readonly formatter?: ReturnType<typeof recordFormatter>;
  readonly unpack: readonly string[];
  readonly output: string;
  readonly isolation: Isolation;
  readonly group?: string;
  readonly groupProtocol: 'classic' | 'consumer';
  readonly instanceId?: string;
  readonly commit: boolean;
  readonly rack?: string;
}

export interface ReadSettings {
  readonly options: ConsumeOptions;
  readonly range: OffsetRange | undefined;
  /** Empty for all partitions. */
  readonly partitions: readonly number[];
  readonly idleMs: number | undefined;
  readonly tail: number | undefined;
}

/** `--tail` keeps its records in memory until it has read all partitions. */
const MAX_TAIL_RECORDS = 100_000;

/** Throws INVALID_ARGUMENT. */
export function readSettingsOf(options: ConsumeOptions): ReadSettings {
  const settings: ReadSettings = {
    options,
    range: parseRange(options),
    partitions: options.partition.flatMap((text) => numberList('--partition', text)),
    idleMs: options.idle === undefined ? undefined : duration('--idle', options.idle),
    tail: parseTail(options),
  };
  if (options.group !== undefined) checkGroupOptions(settings);
  return settings;
}

function parseTail({ tail }: ConsumeOptions): number | undefined {
  if (tail === undefined) return undefined;
  const count = wholeNumber('--tail', tail, 1);
  if (count <= MAX_TAIL_RECORDS) return count;
  throw invalidArgument('--tail', tail, `specify at most ${MAX_TAIL_RECORDS}, or use --offset -${count}: instead`);
}

function parseRange({ offset, fromBeginning }: ConsumeOptions): OffsetRange | undefined {
  if (fromBeginning && offset !== undefined) {
    throw new SluiceError('INVALID_ARGUMENT', 'specify either --offset or --from-beginning');
  }
  if (fromBeginning) return { from: { at: 'start' }, until: undefined };
  return offset === undefined ? undefined : parseOffsetRange(offset, systemClock.wallMs());
}

function checkGroupOptions({ options, partitions, range }: ReadSettings): void {
  if (partitions.length > 0) {
    const message = '--partition cannot be combined with --group, which assigns the partitions';
    throw new SluiceError('INVALID_ARGUMENT', message);
  }
  const from = range?.from.at ?? 'end';
  if (range?.until === undefined && (from === 'start' || from === 'end' || from === 'time')) return;
  throw new SluiceError('INVALID_ARGUMENT', `--offset ${options.offset}: cannot be used with --group`, {
    remedy:
      'Specify start, end or @TIME, which apply to partitions without a committed offset, or use sluice groups reset-offsets.',
  });
}

/** Whether the read stops at an offset, so that it is incomplete if it stops earlier. */
export function hasEndOffset({ options, range, tail }: ReadSettings): boolean {
  return options.exit || tail !== undefined || range?.until !== undefined;
}

/** Whether the output goes to a person who has not asked for raw bytes. */
export function isForReading(options: ConsumeOptions, isTerminal: boolean): boolean {
  const { decode, format } = options;
  const wantsBytes =
    options.json || options.unpack.length > 0 || /^(json|csv)$|\{(hex|base64|json|big32)\}|%R/.test(format);
  return isTerminal && options.output === '-' && !wantsBytes && decode !== false;
}
