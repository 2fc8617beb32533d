/** V8 flags for a process that runs only a broker. */
import { setFlagsFromString } from 'node:v8';

const FLAGS = [
  // V8 counts the buffers of received requests against the heap limit, which is low for a broker with few live objects. By
  // default it then runs a full collection every ten megabytes received, which takes a third of a busy broker's CPU time.
  // This lets the heap grow to four times the size of its live objects, which is V8's upper bound.
  '--heap-growing-percent=300',
  // A request passes through many small functions. With V8's budgets of 460 and 920 bytes, inlining ends halfway, and a
  // small Produce request takes about a fifth more CPU time.
  '--max-inlined-bytecode-size=900',
  '--max-inlined-bytecode-size-cumulative=3000',
  // Functions up to this size are inlined even when that budget is spent. The default of 27 bytes excludes the accessors of batch
  // headers, which costs another 5%.
  '--max-inlined-bytecode-size-small=100',
];

/**
 * Affects the whole process, so only the CLI calls this, never a broker embedded in another program. Call it after
 * startup, because changing a flag makes V8 reject the code cache of Node's own modules.
 */
export function tuneV8(): void {
  for (const flag of FLAGS) setFlagsFromString(flag);
}
