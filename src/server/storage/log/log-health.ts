/**
 * Tracks whether a log is usable, and decides how to handle I/O errors. A full disk or running out of file descriptors
 * is transient: the log rejects the request and stays online. After any other error its files and in-memory state may
 * disagree, so the log serves nothing until the broker restarts and recovers it.
 */

import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { ownerRemedy } from '../../system/files/foreign-owner.ts';
import { isSegmentMissing, isTransient, TruncationPending } from '../base/storage-errors.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import { isFullDisk } from '../files/disk-space.ts';
import type { Uses } from './log-context.ts';

/** A full disk rejects every append; one log line per minute is enough. */
const WARNING_INTERVAL_MS = 60_000;
/** Consumers retry a damaged offset many times a second, so repeat a report only after ten minutes. */
const DAMAGE_INTERVAL_MS = 600_000;

type WatchedLog = Uses<'name' | 'partitionDirectory' | 'diskSpace' | 'clock' | 'logger'>;

export class LogHealth {
  readonly #log: WatchedLog;
  readonly #onFailure: (error: Error) => void;
  /** When each distinct corruption was last reported. */
  readonly #reportedMs = new Map<string, number>();
  readonly #deferredSteps: (() => void)[] = [];
  #failure: Error | undefined;
  #isClosed = false;
  #isSuperseded = false;
  /** Set while writes fail with a transient error. */
  #writeErrors: { readonly sinceMs: number; readonly warnedMs: number } | undefined;

  constructor(log: WatchedLog, onFailure: (error: Error) => void) {
    this.#onFailure = onFailure;
    this.#log = log;
  }

  /** The I/O error that took the log offline. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Another log directory holds a durable copy, which is the partition's log now. */
  get isSuperseded(): boolean {
    return this.#isSuperseded;
  }

  /** Whether the log serves appends and reads. */
  get isUsable(): boolean {
    return this.isOnline && this.#deferredSteps.length === 0;
  }

  /** Whether the log is usable, or is only waiting for file descriptors. */
  get isOnline(): boolean {
    return this.#failure === undefined && !this.#isClosed && !this.#isSuperseded;
  }

  /**
   * Runs an idempotent step of a truncation. If file descriptors run out, it and all later steps wait for
   * `runDeferred`.
   */
  runOrDefer(step: () => void): void {
    try {
      if (this.#deferredSteps.push(step) === 1) this.runDeferred();
    } catch (error) {
      if (!isOutOfDescriptors(error)) throw error;
    }
  }

  /** Throws the I/O error. */
  runDeferred(): void {
    try {
      for (const steps = this.#deferredSteps; steps.length > 0 && this.isOnline; steps.shift()) steps[0]!();
    } catch (error) {
      if (!isOutOfDescriptors(error)) this.fail(error, 'truncate the log');
      throw error;
    }
  }

  get unusableReason(): string {
    if (this.isOnline) return 'a truncation is waiting for file descriptors';
    if (this.#isSuperseded) return 'the log has moved to another directory';
    return this.#failure === undefined ? 'the log is closed' : `the log failed: ${this.#failure.message}`;
  }

  /** The error that operations on an unusable log reject with. */
  unusableError(): SluiceError {
    return new SluiceError('STORAGE_FAILED', `${this.#log.name}: ${this.unusableReason}`, {
      remedy:
        ownerRemedy(this.#failure) ??
        'Look for an earlier disk error in the log, replace the disk, and restart the broker.',
      cause: this.#failure,
    });
  }

  /** Handles an I/O error: fails the log unless the error is transient or one segment is missing. Returns a message. */
  noteError(error: unknown, doing: string): string {
    if (isSegmentMissing(error)) this.reportDamage(error.message, { remedy: error.remedy });
    else if (isTransient(error)) {
      if (isFullDisk(error)) this.#log.diskSpace?.noteFull();
      if (!(error instanceof TruncationPending)) this.#warn(error, doing);
    } else this.fail(error, doing);
    return `cannot ${doing}: ${messageOf(error)}`;
  }

  #warn(error: unknown, doing: string): void {
    const nowMs = this.#log.clock.monotonicMs();
    if (this.#writeErrors !== undefined && nowMs - this.#writeErrors.warnedMs < WARNING_INTERVAL_MS) return;
    this.#writeErrors = { sinceMs: this.#writeErrors?.sinceMs ?? nowMs, warnedMs: nowMs };
    this.#log.logger.warn(`Cannot ${doing}`, {
      directory: this.#log.partitionDirectory.path,
      error: messageOf(error),
      remedy: isOutOfDescriptors(error)
        ? 'Raise the open file limit (ulimit -n), or lower max.connections. The operation will be retried.'
        : 'Free space on that disk, or move partitions to other disks. Writes then continue without a restart.',
    });
  }

  /** Call after each successful append. */
  noteWrite(): void {
    if (this.#writeErrors === undefined) return;
    const forMs = Math.round(this.#log.clock.monotonicMs() - this.#writeErrors.sinceMs);
    this.#writeErrors = undefined;
    this.#log.logger.info('The log is writable again', { directory: this.#log.partitionDirectory.path, forMs });
  }

  /** Reports an unreadable part of the log, which stays online. Reports are deduplicated by their text. */
  reportDamage(damage: string, fields?: { readonly remedy: string | undefined }): void {
    const nowMs = this.#log.clock.monotonicMs();
    const reportedMs = this.#reportedMs.get(damage);
    if (reportedMs !== undefined && nowMs - reportedMs < DAMAGE_INTERVAL_MS) return;
    this.#reportedMs.set(damage, nowMs);
    this.#log.logger.error('Cannot read part of a log', { damage, ...fields });
  }

  /** Takes the log offline. Partial writes remain beyond the log end, where recovery truncates them. */
  fail(error: unknown, doing: string): void {
    if (this.#failure !== undefined || this.#isClosed) return;
    this.#failure = error instanceof Error ? error : new Error(messageOf(error));
    this.#log.logger.error(`Failed to ${doing}; the log is offline`, {
      error: messageOf(error),
      remedy: ownerRemedy(error),
    });
    this.#onFailure(this.#failure);
  }

  supersede(): void {
    this.#isSuperseded = true;
  }

  /** Returns false if the log was closed before. */
  close(): boolean {
    if (this.#isClosed) return false;
    this.#isClosed = true;
    return true;
  }
}
