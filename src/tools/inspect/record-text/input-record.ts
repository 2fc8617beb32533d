import type { ProducerRecord } from '../../../client/producer/producer-record.ts';
import { SluiceError } from '../../../common/base/errors.ts';

/** The parts of a record that come from the input of `produce`. Options supply the others. */
export type InputRecord = Pick<ProducerRecord, 'key' | 'value'> &
  Partial<Pick<ProducerRecord, 'topic' | 'partition' | 'headers' | 'timestamp'>>;

/** Creates the error for input that does not match the selected format. */
export function badInput(message: string, remedy = 'Correct the input, or change the format options.'): SluiceError {
  return new SluiceError('BAD_INPUT', message, { remedy });
}

/** In seconds, this range means 2001 to 2286. In milliseconds, it means early 1970. */
export function seemsInSeconds(timestamp: number): boolean {
  return timestamp >= 1e9 && timestamp <= 1e10;
}

/** Throws BAD_INPUT for a number that is probably in seconds. */
export function checkMilliseconds(timestamp: number, terms: InputTerms): void {
  if (!seemsInSeconds(timestamp)) return;
  const [asMs, asSeconds] = [timestamp, timestamp * 1000].map((ms) => new Date(ms).toISOString());
  throw badInput(
    `the timestamp ${timestamp} seems to be in seconds: as milliseconds, it means ${asMs}`,
    `Write it in ISO 8601, as in ${asSeconds}, or ${terms.seconds}.`,
  );
}

/** A line of input, or a CSV row, which can span several. */
export interface InputRow {
  /** The first line is 1. */
  readonly line: number;
  /** Throws if the row is invalid. */
  readonly read: () => InputRecord;
}

/** Gives an error of the reader its place among the rows. */
export function failedRow(line: number, error: unknown): InputRow {
  return {
    line,
    read: () => {
      throw error;
    },
  };
}

/** How remedies name the settings, which are options in the CLI and fields in the console. */
export interface InputTerms {
  /** A whole sentence. The others are parts of one. */
  readonly encoding: string;
  readonly utf16: string;
  readonly lines: string;
  readonly records: string;
  readonly objects: string;
  readonly keyColumn: string;
  readonly columns: string;
  readonly separator: string;
  readonly seconds: string;
}

export const CLI_TERMS: InputTerms = {
  encoding: 'Specify the encoding, as in --encoding windows-1252.',
  utf16: 'add --encoding utf-16le',
  lines: 'omit --format json',
  records: 'add --rows records',
  objects: 'add --rows objects',
  keyColumn: '--key-column',
  columns: '--columns',
  separator: '--separator',
  seconds: 'read seconds with %T{s} in a --format template',
};
