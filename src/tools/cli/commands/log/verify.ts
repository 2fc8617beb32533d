/** `sluice log verify` */

import { dirname, resolve } from 'node:path';
import { systemClock } from '../../../../common/base/clock.ts';
import { messageOf, SluiceError, systemErrorCode } from '../../../../common/base/errors.ts';
import type { DirectoryLock } from '../../../../common/base/files/file-system.ts';
import { META_PROPERTIES_FILE } from '../../../../server/storage/formats.ts';
import { type Finding, type VerifySummary, verifyDirectory } from '../../../../server/storage/verify/verify.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import { ExitCode } from '../../exit-codes.ts';
import { colours } from '../../output/colours.ts';
import { printLine, printMessage } from '../../output/output.ts';
import { formatBytes, formatCount, formatCounted, startProgress } from '../../output/progress.ts';

export interface VerifyOptions {
  readonly json: boolean;
  readonly force: boolean;
}

const COLOURS = { error: colours.red, warning: colours.yellow, note: colours.dim } as const;
/** No broker can use a data directory that is on a read-only file system. */
const READ_ONLY_ERRORS = new Set(['EROFS', 'EACCES', 'EPERM']);

/** Prints findings as they come, then a summary per directory. Throws DIRECTORY_IN_USE if a broker is running on it. */
export async function verifyDirectories(directories: readonly string[], options: VerifyOptions): Promise<void> {
  for (const given of directories) {
    const directory = resolve(given);
    if (!disk.exists(directory)) throw new SluiceError('FILE_NOT_FOUND', `there is no directory ${given}`);
    assertDirectory(directory, given);
    const lock = options.force ? undefined : lockDataDirectory(directory);
    try {
      const { findings } = await verifyOne(directory, options);
      if (findings.error + findings.warning > 0) process.exitCode = ExitCode.FAILED;
    } finally {
      lock?.release();
    }
  }
}

function assertDirectory(path: string, given: string): void {
  try {
    disk.list(path);
  } catch (error) {
    if (systemErrorCode(error) !== 'ENOTDIR') throw error;
    throw new SluiceError('NOT_A_DIRECTORY', `${given} is a file`, {
      remedy: 'Specify the directory that contains it, or print the file with sluice log dump.',
      cause: error,
    });
  }
}

/** Prevents a broker from starting on the directory. `directory` can be a data directory or a partition in it. */
function lockDataDirectory(directory: string): DirectoryLock | undefined {
  const candidates = [directory, dirname(directory)];
  const dataDirectory = candidates.find((path) => disk.exists(`${path}/${META_PROPERTIES_FILE}`));
  if (dataDirectory === undefined) return undefined;
  try {
    return disk.lock(dataDirectory);
  } catch (error) {
    if (READ_ONLY_ERRORS.has(systemErrorCode(error) ?? '')) return undefined;
    if (!(error instanceof SluiceError)) throw error;
    throw new SluiceError('DIRECTORY_IN_USE', `a running broker is using ${dataDirectory}: ${messageOf(error)}`, {
      remedy: 'Stop the broker, or check a copy. With --force, files that the broker is writing may appear corrupt.',
      cause: error,
    });
  }
}

async function verifyOne(directory: string, { json }: VerifyOptions): Promise<VerifySummary> {
  const startedMs = systemClock.monotonicMs();
  let progress: ReturnType<typeof startProgress> | undefined;
  const summary = await verifyDirectory(
    directory,
    {
      onFinding: (finding) => {
        progress?.end();
        printFinding(finding, json);
      },
      onProgress: ({ partition, doneBytes, totalBytes }) => {
        progress ??= startProgress(totalBytes, systemClock);
        progress.update(doneBytes, () => partition);
      },
    },
    disk,
  );
  progress?.end();
  const seconds = (systemClock.monotonicMs() - startedMs) / 1000;
  const { partlyChecked: _, ...totals } = summary;
  if (json) printLine(JSON.stringify({ type: 'summary', directory, ...totals, seconds }));
  else printMessage(summaryOf(directory, summary, seconds));
  return summary;
}

function printFinding({ severity, path, position, offset, problem, recovery }: Finding, json: boolean): void {
  if (json) {
    printLine(JSON.stringify({ type: 'finding', severity, path, position, offset, problem, recovery }));
    return;
  }
  const location = [
    path,
    position === undefined ? '' : `, byte ${position}`,
    offset === undefined ? '' : `, offset ${offset}`,
  ];
  printLine(`${COLOURS[severity](severity)} ${location.join('')}: ${problem}`);
  printLine(`  ${colours.dim('→')} ${recovery}`);
}

function summaryOf(directory: string, summary: VerifySummary, seconds: number): string {
  const { partitions, partlyChecked, segments, batches, bytes, findings } = summary;
  const { error, warning } = findings;
  const checked = [
    formatCounted(partitions, 'partition'),
    formatCounted(segments, 'segment'),
    `${formatCount(batches)} batch${batches === 1 ? '' : 'es'}`,
    `${formatBytes(bytes)} in ${seconds.toFixed(1)} s`,
  ].join(', ');
  const verdict =
    error + warning === 0
      ? colours.green('no problems')
      : `${formatCounted(error, 'error')}, ${formatCounted(warning, 'warning')}`;
  const rest =
    partlyChecked === 0
      ? ''
      : `, but the latest records of ${formatCounted(partlyChecked, 'partition')} were not checked`;
  return `${directory}: ${verdict}${rest} (${checked})`;
}
