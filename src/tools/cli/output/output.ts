/**
 * Output functions for commands. Data goes to standard output, as a table or as JSON. Everything else (progress,
 * messages and errors) goes to standard error, so that a pipe receives only data.
 */

import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { permissionRemedy } from '../../../common/base/node-flags.ts';
import { requireCompleteWrites } from '../../../common/base/node-internals/complete-writes.ts';
import { stringifyWithBigints } from '../../../common/base/text/json-number.ts';
import { hideUrlCredentials } from '../../../common/base/text/url-credentials.ts';
import { visibleLines, visibleText } from '../../../common/base/text/visible-text.ts';
import { narrowestRemedy } from '../../inspect/narrowest-remedy.ts';
import { ExitCode, exitCodeOf } from '../exit-codes.ts';
import { colours } from './colours.ts';
import { displayWidth } from './display-width.ts';

/** The cells of a table row by column name. */
export type Row = Readonly<Record<string, string | number | bigint | boolean | null>>;

export interface TableOptions {
  readonly json: boolean;
  /** The order of the columns in a table. JSON has all fields of the rows. */
  readonly columns: readonly string[];
}

/** Prints rows as an aligned table, or as a JSON array of objects. */
export function printRows(rows: readonly Row[], options: TableOptions): void {
  if (options.json) printJson(rows);
  else process.stdout.write(formatTable(rows, options.columns));
}

export function printJson(value: unknown): void {
  process.stdout.write(`${stringifyWithBigints(value, 2)}\n`);
}

/** Prints one object of a stream on a line of its own. */
export function printJsonLine(value: unknown): void {
  process.stdout.write(`${stringifyWithBigints(value)}\n`);
}

export function printLine(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Prints a line for the user to standard error. */
export function printMessage(text: string): void {
  process.stderr.write(`${text}\n`);
}

/**
 * Warns about a change that does more harm than the user may expect. The text is escaped because names in it are
 * untrusted.
 */
export function printWarning(text: string): void {
  printMessage(`warning: ${visibleText(text)}`);
}

/** Explains an error that follows. A script that reads errors as JSON gets only the error. */
export function printHint(text: string): void {
  if (!errorsAsJson) printMessage(`note: ${visibleText(text)}`);
}

/** For commands that print a plan, unless --execute is given. */
export function planMessage({ dryRun }: { readonly dryRun: boolean }): string {
  if (process.exitCode !== undefined) return 'Nothing was changed.';
  return `Nothing was changed. ${dryRun ? 'Replace --dry-run with' : 'Add'} --execute to apply the plan.`;
}

/** The closing message of a dry run. It omits the advice after `reportError`, because the real run would fail too. */
export function dryRunMessage(): string {
  const advice = process.exitCode === undefined ? ' Run the command without --dry-run to apply the change.' : '';
  return `Nothing was changed.${advice}`;
}

/** Pads columns to their widest cell and aligns numbers to the right. */
export function formatTable(rows: readonly Row[], columns: readonly string[]): string {
  const cells = rows.map((row) => columns.map((column) => visibleText(String(row[column] ?? '-'))));
  const headings = columns.map(headingOf);
  const widths = headings.map((heading, at) =>
    cells.reduce((max, line) => Math.max(max, displayWidth(line[at]!)), heading.length),
  );
  const isNumber = (cell: unknown): boolean => typeof cell === 'number' || typeof cell === 'bigint';
  const numeric = columns.map((column) => rows.length > 0 && rows.every((row) => isNumber(row[column])));
  const line = (texts: readonly string[]): string =>
    texts
      .map((text, at) =>
        numeric[at] ? text.padStart(widths[at]!) : text + ' '.repeat(widths[at]! - displayWidth(text)),
      )
      .join('  ')
      .trimEnd();
  return `${[line(headings), ...cells.map(line)].join('\n')}\n`;
}

/** `logEndOffset` becomes `LOG-END-OFFSET`. */
function headingOf(column: string): string {
  return column.replace(/([a-z0-9])([A-Z])/g, '$1-$2').toUpperCase();
}

let onClosed: (() => void) | undefined;

/** Sets what happens when the reader of standard output closes it, as `| head` does. Undefined ends the process at once. */
export function onOutputClosed(end: (() => void) | undefined): void {
  onClosed = end;
}

/** Handles errors of standard output. Called once, when the program starts. */
export function watchOutput(): void {
  process.stdout.on('error', endOnOutputError);
  requireCompleteWrites();
}

/** For a command that sees the result of each write, and must finish its work after a failure. */
export function leaveOutputErrorsToWriter(): void {
  process.stdout.off('error', endOnOutputError).on('error', () => undefined);
  // After `2>&1 | head`, the closing message fails too.
  process.stderr.on('error', () => undefined);
}

/** A command that prints without a limit awaits this, so that a slow reader does not fill its memory. */
export async function outputDrained(): Promise<void> {
  if (process.stdout.writableNeedDrain) await new Promise((resolve) => process.stdout.once('drain', resolve));
}

export function endOnOutputError(error: NodeJS.ErrnoException): void {
  if (error.code === 'EPIPE' && onClosed !== undefined) {
    const end = onClosed;
    onClosed = undefined;
    // While `end` stops the command, it may still write.
    process.stdout.write = () => true;
    end();
    return;
  }
  // EPIPE is not an error, because the reader has just closed the pipe. A full disk is one, if the output is a file.
  if (error.code !== 'EPIPE')
    reportError(new SluiceError('OUTPUT_FAILED', `cannot write the output: ${error.message}`));
  process.exit();
}

let errorsAsJson = false;

/** Sets whether `reportError` prints JSON, as commands with --json do. */
export function reportErrorsAsJson(asJson: boolean): void {
  errorsAsJson = asJson;
}

/** Prints an error with its remedy, and sets the exit code of the process. */
export function reportError(thrown: unknown): void {
  // A SuppressedError: closing a resource failed after the actual error.
  const error = thrown instanceof Error && 'suppressed' in thrown ? thrown.suppressed : thrown;
  // Hide credentials, because a URL passed in the wrong place is echoed like any other invalid argument.
  const message = hideUrlCredentials(messageOf(error));
  const advice = permissionRemedy(error) ?? narrowestRemedy(error);
  const remedy = advice ? hideUrlCredentials(advice) : undefined;
  if (errorsAsJson) {
    const [code, retriable] = error instanceof SluiceError ? [error.code, error.retriable] : ['UNEXPECTED', false];
    printMessage(JSON.stringify({ error: { code, message, retriable, remedy: remedy ?? null } }));
  } else {
    printMessage(`${colours.red('error:')} ${visibleLines(message)}`);
    if (remedy !== undefined) printMessage(`${colours.dim('try:')} ${visibleLines(remedy)}`);
  }
  // If errors have different exit codes, the process ends with the general one.
  const code = exitCodeOf(error);
  process.exitCode = process.exitCode === undefined || process.exitCode === code ? code : ExitCode.FAILED;
}
