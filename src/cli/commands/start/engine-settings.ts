/** The settings of V8 for a process that runs only a broker. */
import { setFlagsFromString } from 'node:v8';

/** Lets the heap grow to four times the size of its live objects before a full collection, which is V8's upper bound. */
const GROWTH_PERCENT = 300;
/** V8's default is 3. */
const TICKS_BEFORE_OPTIMIZATION = 20;

/**
 * Affects the whole process, so only the command line calls it, not a broker embedded in another program. Call it after the
 * start: with a changed flag, V8 rejects the code cache of Node's own modules.
 */
export function tuneEngine(): void {
  letHeapGrow();
  optimizeLater();
}

/**
 * Makes full garbage collections rarer. V8 counts the buffers of received requests against the heap limit, which is low
 * for a broker with few live objects. By default it then runs a full collection every ten megabytes received, which takes a
 * third of a busy broker's CPU time, although collections of the young generation free these buffers too.
 */
function letHeapGrow(): void {
  setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
}

/**
 * Node 20 optimizes a function after a few hundred calls. If 1,000 partitions change their leader, the compiler then takes as
 * much CPU time as the change itself, for code that has finished by then. Later releases do not have these flags.
 */
function optimizeLater(): void {
  if (!process.versions.v8.startsWith('11.3.')) return;
  setFlagsFromString(`--ticks-before-optimization=${TICKS_BEFORE_OPTIMIZATION}`);
  setFlagsFromString('--max-bytecode-size-for-early-opt=0');
}
