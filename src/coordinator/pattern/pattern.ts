/**
 * Matches topic names against a regular expression in time linear to the length of the name. All active steps of the
 * automaton advance together without backtracking. Each set of active steps is cached as a state with its transitions,
 * so that most characters cost one lookup.
 */
import { parsePattern } from './parser.ts';
import { compile, type Program } from './program.ts';
import { ALPHABET, type Assertion, isWord } from './syntax.ts';

export { PatternSyntaxError } from './syntax.ts';

/** Maximum number of cached states. When it is reached, the cache is cleared. */
const MAX_STATES = 2000;

/** The kind of character next to a position, which decides word boundaries. */
type Neighbor = 'none' | 'word' | 'other';

interface State {
  /** Active steps in ascending order, before assertions are evaluated. */
  readonly active: readonly number[];
  /** The preceding character. */
  readonly before: Neighbor;
  readonly next: (State | undefined)[];
  accepts: boolean | undefined;
}

export class Pattern {
  readonly #program: Program;
  readonly #states = new Map<string, State>();
  #work = 0;

  /** Throws PatternSyntaxError. */
  constructor(text: string) {
    this.#program = compile(parsePattern(text));
  }

  /** Number of automaton steps evaluated so far, which measures the cost of matching. */
  get work(): number {
    return this.#work;
  }

  /** Whether the pattern matches the whole name. */
  matches(name: string): boolean {
    let state = this.#state([this.#program.start], 'none');
    for (let index = 0; index < name.length; index++) {
      const code = name.charCodeAt(index);
      if (code >= ALPHABET) return false;
      let next = state.next[code];
      if (next === undefined) {
        next = this.#step(state, code);
        state.next[code] = next;
      }
      if (next.active.length === 0) return false;
      state = next;
    }
    this.#work += name.length;
    state.accepts ??= this.#reach(state, 'none').has(0);
    return state.accepts;
  }

  #state(active: readonly number[], before: Neighbor): State {
    const key = `${before} ${active.join()}`;
    let state = this.#states.get(key);
    if (state === undefined) {
      if (this.#states.size >= MAX_STATES) this.#states.clear();
      state = { active, before, next: new Array<State | undefined>(ALPHABET), accepts: undefined };
      this.#states.set(key, state);
    }
    return state;
  }

  #step(state: State, code: number): State {
    const after: Neighbor = isWord(code) ? 'word' : 'other';
    const active = new Set<number>();
    for (const at of this.#reach(state, after)) {
      const step = this.#program.steps[at]!;
      if (step.kind === 'character' && step.set[code] === 1) active.add(step.next);
    }
    return this.#state(
      [...active].sort((left, right) => left - right),
      after,
    );
  }

  /** All steps that can be reached without reading another character. */
  #reach(state: State, after: Neighbor): Set<number> {
    const { steps } = this.#program;
    const reached = new Set<number>();
    const pending = [...state.active];
    for (let at = pending.pop(); at !== undefined; at = pending.pop()) {
      if (reached.has(at)) continue;
      reached.add(at);
      const step = steps[at]!;
      if (step.kind === 'fork') pending.push(...step.next);
      else if (step.kind === 'assertion' && holds(step.assertion, state.before, after)) pending.push(step.next);
    }
    this.#work += reached.size;
    return reached;
  }
}

function holds(assertion: Assertion, before: Neighbor, after: Neighbor): boolean {
  switch (assertion) {
    case 'begin':
      return before === 'none';
    case 'end':
      return after === 'none';
    case 'word boundary':
      return (before === 'word') !== (after === 'word');
    case 'no word boundary':
      return (before === 'word') === (after === 'word');
  }
}
