/**
 * V8 flags affect the whole process, so only the CLI sets them, never a broker or a client embedded in another program. Set
 * them after startup, because changing a flag makes V8 reject the code cache of Node's own modules.
 */
import { setFlagsFromString } from 'node:v8';

const INLINING_FLAGS = [
  // A request passes through many small functions. With V8's budgets of 460 and 920 bytes, inlining ends halfway, and a
  // small Produce request takes about a fifth more CPU time.
  '--max-inlined-bytecode-size=900',
  '--max-inlined-bytecode-size-cumulative=3000',
  // Functions up to this size are inlined even when that budget is spent. The default of 27 bytes excludes the accessors of batch
  // headers, which costs another 5%.
  '--max-inlined-bytecode-size-small=100',
];

export function tuneV8ForBroker(): void {
  allowHeapGrowth();
  for (const flag of INLINING_FLAGS) setFlagsFromString(flag);
}

/**
 * V8 counts received buffers against the heap limit, which is low for a process with few live objects. By default it then
 * runs a full collection every 10 to 30 MB received, which takes a third of the CPU time of a busy broker or of `consume`.
 * This lets the heap grow to four times the size of its live objects, which is V8's upper bound.
 */
export function allowHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=300');
}
