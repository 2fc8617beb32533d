/**
 * `.kafka_cleanshutdown`: the file that a broker writes to a log directory at a clean shutdown. The next startup
 * removes it before it writes anything else.
 */
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { JOURNAL_FILES } from './log-files.ts';

export const CLEAN_SHUTDOWN_FILE = '.kafka_cleanshutdown';
export const NO_BROKER_EPOCH = -1;
const VERSION = 0;

/**
 * Removes the file. Returns what `readCleanShutdown` does. A journal beside it is outdated, and is deleted first: Kafka or a release
 * without a journal has used the directory since.
 */
export function takeCleanShutdown(directory: string, fileSystem: FileSystem): number | undefined {
  const brokerEpoch = readCleanShutdown(directory, fileSystem);
  if (brokerEpoch === undefined) return undefined;
  const journal = JOURNAL_FILES.map((name) => `${directory}/${name}`).filter((path) => fileSystem.exists(path));
  for (const path of journal) fileSystem.remove(path);
  if (journal.length > 0) fileSystem.syncDirectory(directory);
  fileSystem.remove(`${directory}/${CLEAN_SHUTDOWN_FILE}`);
  fileSystem.syncDirectory(directory);
  return brokerEpoch;
}

/** Returns the broker epoch in the file, -1 if it has none, or undefined if there is no file. */
export function readCleanShutdown(directory: string, fileSystem: FileSystem): number | undefined {
  const path = `${directory}/${CLEAN_SHUTDOWN_FILE}`;
  if (!fileSystem.exists(path)) return undefined;
  const text = fileSystem.readFile(path).toString('utf8');
  // Kafka before 3.8 writes an empty file.
  const match = /"brokerEpoch"\s*:\s*(-?\d+)/.exec(text);
  return match === null ? NO_BROKER_EPOCH : Number(match[1]);
}

export function writeCleanShutdown(directory: string, brokerEpoch: number, fileSystem: FileSystem): void {
  const content = JSON.stringify({ version: VERSION, brokerEpoch });
  fileSystem.replaceFile(`${directory}/${CLEAN_SHUTDOWN_FILE}`, Buffer.from(content));
}

export interface LastRegistration {
  readonly epoch: number;
  readonly incarnationId: Uuid;
  readonly logDirs: readonly Uuid[];
}

/** What a log directory recorded at its last shutdown. */
interface StoppedDirectory {
  readonly id: Uuid | undefined;
  readonly isNew: boolean;
  readonly previousBrokerEpoch: number;
}

/**
 * The epoch of the broker's last registration if no log has lost records since then (KIP-966), otherwise -1. A
 * directory that was not part of that registration must have an earlier clean shutdown. A new directory has lost
 * nothing.
 */
export function cleanEpochSince(last: LastRegistration, directories: readonly StoppedDirectory[]): number {
  const old = directories.filter(({ isNew }) => !isNew);
  const isComplete = old.every(({ id, previousBrokerEpoch: epoch }) => {
    if (epoch === NO_BROKER_EPOCH || id === undefined) return false;
    return last.logDirs.includes(id) ? epoch === last.epoch : epoch < last.epoch;
  });
  return isComplete && old.length > 0 ? last.epoch : NO_BROKER_EPOCH;
}
