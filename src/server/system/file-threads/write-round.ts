/**
 * One round of write jobs in shared memory. The event loop fills in the jobs and reads the results, and the write
 * thread executes them.
 */
import { ftruncateSync, utimesSync, writeSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { getSystemErrorName } from 'node:util';
import type { Preallocate } from './preallocate.ts';
import { type FileJob, type JobResult, MAX_ROUND_JOBS } from './write-thread.ts';

export const Counter = {
  /** The number of jobs submitted to and finished by the thread since it started. */
  submitted: 0,
  finished: 1,
  /** Whether a pending message carries a new shared buffer for the data. */
  hasNewMemory: 2,
  /** Where the thread begins in this round. The event loop has done the earlier jobs. */
  firstIndex: 3,
  hasStarted: 4,
} as const;
const COUNTER_BYTES = 24;
const Kind = { write: 0, append: 1, probe: 2 } as const;
const Field = { kind: 0, fd: 1, at: 2, length: 3, position: 4, errno: 5, isTorn: 6, durationMs: 7 } as const;
const FIELDS = 8;
const EIO = -5;

export class WriteRound {
  readonly table: SharedArrayBuffer;
  readonly counters: Int32Array;
  bytes: Buffer = Buffer.alloc(0);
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
    const fields = this.#fields;
    let at = 0;
    for (const [index, job] of jobs.entries()) {
      const row = index * FIELDS;
      fields[row + Field.kind] = job.kind === 'write' && job.isAppend ? Kind.append : Kind[job.kind];
      if (job.kind !== 'probe') fields[row + Field.fd] = job.file.fd;
      if (job.kind !== 'write') continue;
      fields[row + Field.at] = at;
      fields[row + Field.length] = job.bytes.length;
      fields[row + Field.position] = job.position;
      // `fill` uses memcpy. `set` and `copy` are up to ten times slower, because V8 writes shared memory with atomic operations.
      if (job.bytes.length > 0) this.bytes.fill(job.bytes, at, at + job.bytes.length);
      at += job.bytes.length;
    }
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
      const at = fields[row + Field.at]!;
      const length = fields[row + Field.length]!;
      const position = fields[row + Field.position]!;
      if (kind === Kind.append) this.preallocate?.(fd, position, length);
      for (let done = 0; done < length; ) done += writeSync(fd, this.bytes, at + done, length - done, position + done);
    }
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

function probe(directory: string): void {
  const now = new Date();
  utimesSync(directory, now, now);
}

function systemError(errno: number): Error {
  const code = getSystemErrorName(errno);
  return Object.assign(new Error(`${code}: disk write failed`), { code, errno });
}
