/**
 * Holds back V8's optimizing compiler during a large change of the metadata. Node 20 optimizes a function after a few hundred
 * calls. If 1,000 partitions change their leader, the compiler takes as much CPU time as the change itself, for code that has
 * finished by then. The pause is short, because a new broker serves records slowly until its code is optimized.
 */
import { setFlagsFromString } from 'node:v8';

const MIN_CHANGES = 200;
const PAUSE_MS = 1000;
/** Functions that stay hot are still optimized. */
const PAUSED = '--ticks-before-optimization=20 --max-bytecode-size-for-early-opt=0';
const DEFAULTS = '--ticks-before-optimization=3 --max-bytecode-size-for-early-opt=81';

let isAllowed = false;
let isPaused = false;

/**
 * Affects the whole process, so only the command line calls it, not a broker embedded in another program. Later releases of Node
 * do not have the flags.
 */
export function allowOptimizerPauses(): void {
  isAllowed = process.versions.v8.startsWith('11.3.');
}

/** Call it before `count` partitions or metadata records are processed. Does nothing if they are few. */
export function pauseOptimizerFor(count: number): void {
  if (!isAllowed || isPaused || count < MIN_CHANGES) return;
  isPaused = true;
  setFlagsFromString(PAUSED);
  setTimeout(() => {
    isPaused = false;
    setFlagsFromString(DEFAULTS);
  }, PAUSE_MS).unref();
}
