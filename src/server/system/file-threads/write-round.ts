/**
 * One round of write jobs in shared memory. The event loop fills in the jobs and reads the results, and the write
 * thread executes them.
 */

import { ftruncateSync, utimesSync, writevSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { getSystemErrorName } from 'node:util';
import { assert } from '../../../common/base/assert.ts';
import { copyBytes } from '../../../common/base/bytes/copy-bytes.ts';
import type { Preallocate } from './preallocate.ts';
import { type FileJob, type JobResult, MAX_JOB_PARTS, MAX_ROUND_JOBS, totalBytes } from './write-thread.ts';

export const Counter = {
  /** The number of jobs submitted to and finished by the thread since it started. */
  submitted: 0,
  finished: 1,
  /** Whether a pending message carries new `RoundMemory`. */
  hasNewMemory: 2,
  /** Where the thread begins in this round. The event loop has done the earlier jobs. */
  firstIndex: 3,
  hasStarted: 4,
} as const;
const COUNTER_BYTES = 24;
const Kind = { write: 0, append: 1, probe: 2 } as const;
const Field = { kind: 0, fd: 1, position: 2, errno: 3, isTorn: 4, durationMs: 5, partCount: 6, parts: 7 } as const;
const PartField = { isShared: 0, at: 1, length: 2 } as const;
const PART_FIELDS = 3;
const FIELDS = Field.parts + MAX_JOB_PARTS * PART_FIELDS;
const MIN_COPIES_BYTES = 2 ** 20;
const EIO = -5;

/** Where the parts of the jobs are. */
export interface RoundMemory {
  readonly copies: SharedArrayBuffer;
  /** The `sharedMemory` of the first job that had any. */
  readonly frames: SharedArrayBuffer | undefined;
}

export class WriteRound {
  readonly table: SharedArrayBuffer;
  readonly counters: Int32Array;
  /** Replaced as a whole when it changes. */
  memory: RoundMemory = { copies: new SharedArrayBuffer(0), frames: undefined };
  /** Set only in the writer thread. */
  preallocate: Preallocate | undefined;
  readonly #directory: string;
  readonly #fields: Float64Array;

  constructor(directory: string, table = new SharedArrayBuffer(COUNTER_BYTES + MAX_ROUND_JOBS * FIELDS * 8)) {
    this.#directory = directory;
    this.table = table;
    this.counters = new Int32Array(table, 0, COUNTER_BYTES / 4);
    this.#fields = new Float64Array(table, COUNTER_BYTES);
  }

  fill(jobs: readonly FileJob[]): void {
    this.#reserve(jobs);
    const fields = this.#fields;
    const copies = Buffer.from(this.memory.copies);
    let copiedBytes = 0;
    for (const [index, job] of jobs.entries()) {
      const row = index * FIELDS;
      fields[row + Field.kind] = job.kind === 'write' && job.isAppend ? Kind.append : Kind[job.kind];
      if (job.kind !== 'write') continue;
      assert(job.parts.length <= MAX_JOB_PARTS, 'the parts of a job fit into its row');
      fields[row + Field.fd] = job.file.fd;
      fields[row + Field.position] = job.position;
      fields[row + Field.partCount] = job.parts.length;
      let cell = row + Field.parts;
      for (const part of job.parts) {
        const isShared = this.#isShared(part);
        fields[cell + PartField.isShared] = Number(isShared);
        fields[cell + PartField.at] = isShared ? part.byteOffset : copiedBytes;
        fields[cell + PartField.length] = part.length;
        cell += PART_FIELDS;
        if (isShared) continue;
        copyBytes(part, copies, copiedBytes);
        copiedBytes += part.length;
      }
    }
  }

  #isShared(part: Uint8Array): boolean {
    return this.memory.frames !== undefined && part.buffer === this.memory.frames;
  }

  #reserve(jobs: readonly FileJob[]): void {
    let bytes = 0;
    for (const job of jobs) {
      if (job.kind !== 'write') continue;
      if (this.memory.frames === undefined && job.sharedMemory !== undefined)
        this.memory = { ...this.memory, frames: job.sharedMemory };
      for (const part of job.parts) if (!this.#isShared(part)) bytes += part.length;
    }
    const { byteLength } = this.memory.copies;
    if (bytes <= byteLength) return;
    this.memory = { ...this.memory, copies: new SharedArrayBuffer(Math.max(MIN_COPIES_BYTES, 2 * byteLength, bytes)) };
  }

  /** Executes a job and returns its duration. */
  perform(index: number): number {
    const fields = this.#fields;
    const row = index * FIELDS;
    const startedMs = performance.now();
    fields[row + Field.errno] = fields[row + Field.isTorn] = 0;
    try {
      this.#call(row);
    } catch (error) {
      fields[row + Field.errno] = (error as NodeJS.ErrnoException).errno ?? EIO;
      try {
        if (fields[row + Field.kind] === Kind.append)
          ftruncateSync(fields[row + Field.fd]!, fields[row + Field.position]);
      } catch {
        fields[row + Field.isTorn] = 1;
      }
    }
    fields[row + Field.durationMs] = performance.now() - startedMs;
    return fields[row + Field.durationMs]!;
  }

  #call(row: number): void {
    const fields = this.#fields;
    const kind = fields[row + Field.kind];
    const fd = fields[row + Field.fd]!;
    if (kind === Kind.probe) probe(this.#directory);
    else {
      const parts = this.#partsOf(row);
      const position = fields[row + Field.position]!;
      if (kind === Kind.append) this.preallocate?.(fd, position, totalBytes(parts));
      writeFully(fd, parts, position);
    }
  }

  #partsOf(row: number): Uint8Array[] {
    const fields = this.#fields;
    const parts: Uint8Array[] = [];
    for (let cell = row + Field.parts; parts.length < fields[row + Field.partCount]!; cell += PART_FIELDS) {
      const memory = fields[cell + PartField.isShared] === 1 ? this.memory.frames! : this.memory.copies;
      parts.push(new Uint8Array(memory, fields[cell + PartField.at], fields[cell + PartField.length]));
    }
    return parts;
  }

  resultOf(index: number): JobResult {
    const row = index * FIELDS;
    const errno = this.#fields[row + Field.errno]!;
    return {
      error: errno === 0 ? undefined : systemError(errno),
      isTorn: this.#fields[row + Field.isTorn] === 1,
      durationMs: this.#fields[row + Field.durationMs]!,
    };
  }
}

/** Consumes `parts`. */
function writeFully(fd: number, parts: Uint8Array[], position: number): void {
  for (let at = position; parts.length > 0;) {
    let written = writevSync(fd, parts, at);
    at += written;
    while (parts.length > 0 && written >= parts[0]!.length) written -= parts.shift()!.length;
    if (written > 0) parts[0] = parts[0]!.subarray(written);
  }
}

function probe(directory: string): void {
  const now = new Date();
  utimesSync(directory, now, now);
}

function systemError(errno: number): Error {
  const code = getSystemErrorName(errno);
  return Object.assign(new Error(`${code}: disk write failed`), { code, errno });
}
