import { assert } from '../../../common/base/assert.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { Log } from '../log/log.ts';
import type { LogDirectory } from './log-directory.ts';
import type { UnopenedLog } from './unopened-log.ts';

export type LogState =
  | { readonly kind: 'absent' }
  | { readonly kind: 'unopened'; readonly directory: LogDirectory; readonly log: UnopenedLog }
  /** The log may be offline. A move replaces both fields. */
  | { readonly kind: 'open'; readonly directory: LogDirectory; readonly log: Log }
  /** The log was removed, but its directory could not be renamed yet. */
  | { readonly kind: 'leftover'; readonly retryRename: () => void };
type StateOf<Kind> = Extract<LogState, { kind: Kind }>;

interface Notes {
  /** From the checkpoint at startup. */
  highWatermark?: Offset | undefined;
  /** Why the log has failed, or could not be loaded or created, although its directory works. */
  failure?: unknown;
  /** Where the partition's next log is created. */
  preferred?: LogDirectory | undefined;
}

type Entry = Notes & { state: LogState };

export const ABSENT: LogState = { kind: 'absent' };

const TRANSITIONS: Readonly<Record<LogState['kind'], readonly LogState['kind'][]>> = {
  absent: ['unopened', 'open', 'leftover'],
  unopened: ['open', 'absent'],
  open: ['open', 'absent'],
  leftover: ['absent'],
};

/**
 * The lifecycle of each partition's log on this broker, by partition name. An absent log without notes has no entry. Each directory
 * has an index of its open and unopened logs, which only `enter` changes.
 */
export class LogEntries {
  readonly #entries = new Map<string, Entry>();

  /** Open logs come in the order in which they were opened. */
  get all(): ReadonlyMap<string, Readonly<Entry>> {
    return this.#entries;
  }

  /** Undefined if the log is in another state. */
  in<Kind extends LogState['kind']>(kind: Kind, name: string): StateOf<Kind> | undefined {
    const state = this.#entries.get(name)?.state;
    return state?.kind === kind ? (state as StateOf<Kind>) : undefined;
  }

  enter(name: string, state: LogState, notes: Notes = {}): void {
    const entry = this.#entries.get(name) ?? { state: ABSENT };
    const former = entry.state;
    assert(TRANSITIONS[former.kind].includes(state.kind), `a log can go from ${former.kind} to ${state.kind}`);
    if (former.kind === 'open') former.directory.removeLog(former.log);
    if (former.kind === 'unopened') former.directory.removeUnopened(name);
    if (state.kind === 'open') state.directory.addLog(state.log);
    if (state.kind === 'unopened') state.directory.addUnopened(name, state.log);
    if (former.kind !== state.kind) this.#entries.delete(name);
    this.#entries.set(name, Object.assign(entry, { state }));
    this.note(name, notes);
  }

  /** For shutdown. The directories keep their indexes, so that a late checkpoint write loses no entry. */
  forgetOpen(): void {
    for (const entry of this.#entries.values()) if (entry.state.kind === 'open') entry.state = ABSENT;
  }

  note(name: string, notes: Notes): void {
    const entry = this.#entries.getOrInsertComputed(name, (): Entry => ({ state: ABSENT }));
    const { state, highWatermark, failure, preferred } = Object.assign(entry, notes);
    if (state === ABSENT && (highWatermark ?? failure ?? preferred) === undefined) this.#entries.delete(name);
  }
}
