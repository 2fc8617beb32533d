import { setFlagsFromString } from 'node:v8';

/** Lets the heap grow to four times the size of its live objects before a full collection, which is V8's upper bound. */
const GROWTH_PERCENT = 300;

/**
 * Makes full garbage collections rarer. V8 counts the buffers of received requests against the heap limit, which is low
 * for a broker with few live objects. By default it then runs a full collection every ten megabytes received, which takes a
 * third of a busy broker's CPU time, although collections of the young generation free these buffers too.
 *
 * Affects the whole process, so only the command line calls it, not a broker embedded in another program. Call it after the
 * start: with a changed flag, V8 rejects the code cache of Node's own modules.
 */
export function letHeapGrow(): void {
  setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
}
