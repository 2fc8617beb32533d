/**
 * Compiles an expression to a nondeterministic automaton with numbered steps. Its size is limited, which also limits
 * the cost of matching one character.
 */
import { type Assertion, type CharacterSet, type Expression, PatternSyntaxError } from './syntax.ts';

/** Maximum number of steps. A short pattern such as `(a{1000}){1000}` would need far more. */
export const MAX_STEPS = 10_000;
/** Maximum number of subexpressions after repeats are expanded. Empty ones take time, but add no steps. */
const MAX_EXPRESSIONS = 20 * MAX_STEPS;

export type Step =
  | { readonly kind: 'character'; readonly set: CharacterSet; next: number }
  | { readonly kind: 'assertion'; readonly assertion: Assertion; next: number }
  | { readonly kind: 'fork'; readonly next: number[] }
  | { readonly kind: 'match' };

export interface Program {
  readonly steps: readonly Step[];
  readonly start: number;
}

interface Output {
  readonly steps: Step[];
  expressions: number;
}

/** Throws PatternSyntaxError if the automaton is too large. */
export function compile(expression: Expression): Program {
  const steps: Step[] = [{ kind: 'match' }];
  const start = emit({ steps, expressions: 0 }, expression, 0);
  return { steps, start };
}

function push({ steps }: Output, step: Step): number {
  if (steps.length >= MAX_STEPS) throw new PatternSyntaxError('expression too large');
  steps.push(step);
  return steps.length - 1;
}

/** Adds the steps for `expression`, which continue at step `next`. Returns the first of them. */
function emit(output: Output, expression: Expression, next: number): number {
  if (++output.expressions > MAX_EXPRESSIONS) throw new PatternSyntaxError('expression too large');
  switch (expression.kind) {
    case 'empty':
      return next;
    case 'set':
      return push(output, { kind: 'character', set: expression.set, next });
    case 'assertion':
      return push(output, { kind: 'assertion', assertion: expression.assertion, next });
    case 'sequence':
      return expression.parts.reduceRight((after, part) => emit(output, part, after), next);
    case 'choice':
      return push(output, { kind: 'fork', next: expression.branches.map((branch) => emit(output, branch, next)) });
    case 'repeat':
      return emitRepeat(output, expression, next);
  }
}

function emitRepeat(output: Output, repeat: Extract<Expression, { kind: 'repeat' }>, next: number): number {
  const { inner, min, max } = repeat;
  // The repetition of an empty expression is empty.
  if (inner.kind === 'empty') return next;
  let start = next;
  if (max === undefined) {
    const fork: { kind: 'fork'; next: number[] } = { kind: 'fork', next: [next] };
    start = push(output, fork);
    fork.next.push(emit(output, inner, start));
  } else {
    for (let optional = min; optional < max; optional++) {
      start = push(output, { kind: 'fork', next: [next, emit(output, inner, start)] });
    }
  }
  for (let times = 0; times < min; times++) start = emit(output, inner, start);
  return start;
}
