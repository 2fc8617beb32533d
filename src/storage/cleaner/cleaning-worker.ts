/** Entry point of the compaction thread, which worker-engine.ts starts. */

import { setPriority } from 'node:os';
import { parentPort } from 'node:worker_threads';
import { assert } from '../../base/assert.ts';
import { messageOf } from '../../base/errors.ts';
import { keepInstallationInThread } from '../../base/process/installation.ts';
import type { Offset } from '../../base/units.ts';
import { CorruptRecords } from '../../records/corrupt-records.ts';
import type { AbortedTransaction } from '../producers/transaction-index.ts';
import { BatchOutput } from './batch-output.ts';
import type { PassSummary } from './cleaning-engine.ts';
import { CleaningPass, type PassOptions, type RetainedProducer } from './cleaning-pass.ts';

export type CleaningCall =
  | { readonly step: 'begin'; readonly options: PassOptions }
  | { readonly step: 'index'; readonly bytes: ArrayBuffer; readonly length: number }
  | { readonly step: 'indexedUpTo'; readonly offset: Offset }
  | { readonly step: 'beginFilter'; readonly aborted: readonly AbortedTransaction[] }
  | { readonly step: 'beginGroup'; readonly producers: readonly RetainedProducer[] }
  | {
      readonly step: 'filter';
      readonly bytes: ArrayBuffer;
      readonly length: number;
      /** Memory for the result; undefined to allocate it. */
      readonly output: ArrayBuffer | undefined;
    }
  | { readonly step: 'end' };

/** An `error`, or the result of the step. */
export interface CleaningResult {
  readonly error?: string;
  /** The records caused the error. */
  readonly corrupt?: boolean;
  readonly bytes?: ArrayBuffer;
  readonly full?: boolean;
  readonly latest?: Offset;
  readonly kept?: ArrayBuffer;
  readonly keptBytes?: number;
  readonly transactions?: readonly AbortedTransaction[];
  readonly summary?: PassSummary;
}

const INITIAL_OUTPUT_BYTES = 1024 * 1024;
const noDeadline = (): boolean => false;
let pass: CleaningPass | undefined;

// The first batch that needs a codec loads it.
keepInstallationInThread();

function run(call: CleaningCall): CleaningResult {
  if (call.step === 'begin') {
    pass = new CleaningPass(call.options);
    return {};
  }
  assert(pass !== undefined, 'a compaction begins with the step begin');
  switch (call.step) {
    case 'index':
      pass.index(Buffer.from(call.bytes), 0, call.length, noDeadline);
      return { bytes: call.bytes, full: pass.full, latest: pass.latest };
    case 'indexedUpTo':
      pass.indexedUpTo(call.offset);
      return {};
    case 'beginFilter':
      pass.beginFilter(call.aborted);
      return {};
    case 'beginGroup':
      pass.beginGroup(call.producers);
      return {};
    case 'filter': {
      const output = new BatchOutput(call.output === undefined ? INITIAL_OUTPUT_BYTES : 0);
      if (call.output !== undefined) output.bytes = Buffer.from(call.output);
      pass.filter(Buffer.from(call.bytes), 0, call.length, output, noDeadline);
      const kept = output.bytes.buffer as ArrayBuffer;
      return { bytes: call.bytes, kept, keptBytes: output.length, transactions: pass.takeKeptTransactions() };
    }
    case 'end': {
      const summary = { ...pass.counts, keys: pass.keys };
      pass = undefined;
      return { summary };
    }
  }
}

function runCaught(call: CleaningCall): CleaningResult {
  try {
    return run(call);
  } catch (error) {
    return { error: messageOf(error), corrupt: error instanceof CorruptRecords };
  }
}

/**
 * On a busy processor the thread gets a third of the time of a normal thread. The lowest priority would give it a
 * seventieth: compaction would stop, and a thread that waits for a lock of this one (allocator, V8) would wait as long.
 * `Pacing` limits what compaction uses.
 */
const NICENESS = 5;

// Other systems would change the priority of the whole process.
if (process.platform === 'linux') setPriority(0, NICENESS);

parentPort?.on('message', (call: CleaningCall) => {
  const result = runCaught(call);
  const buffers = [result.bytes, result.kept].filter((buffer) => buffer !== undefined);
  parentPort?.postMessage(result, buffers);
});
