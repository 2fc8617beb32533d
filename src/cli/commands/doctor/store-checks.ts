/** Tests the store of tiered storage from this machine, with the credentials of this process. */
import type { Clock } from '../../../base/clock.ts';
import { messageOf, SluiceError } from '../../../base/errors.ts';
import type { Random } from '../../../base/random.ts';
import type { Findings } from '../../../client/checks/findings.ts';
import type { ObjectStore } from '../../../object-store/object-store.ts';
import { type ObjectStoreOptions, openObjectStore } from '../../../object-store/open-object-store.ts';

const CHECK = 'remote-storage';
const PROBE_BYTES = 1024;
const PROBE_RANGE = { position: 100, length: 200 };
/** S3 refuses requests at 15 minutes. */
const MAX_CLOCK_DIFFERENCE_MS = 5 * 60_000;
const STEP_TIMEOUT_MS = 30_000;
const IMPATIENT = { maxAttempts: 2, stallTimeoutMs: 5000 };

export interface StoreCheckOptions extends ObjectStoreOptions {
  readonly url: string;
  readonly write: boolean;
  readonly clock: Clock;
  readonly random: Random;
}

export async function checkStore(options: StoreCheckOptions, findings: Findings): Promise<void> {
  let store: ObjectStore;
  try {
    store = openObjectStore(options.url, { ...IMPATIENT, ...options });
  } catch (error) {
    return findings.error(CHECK, messageOf(error), remedyOf(error));
  }
  try {
    await new StoreCheck(store, options, findings).run();
  } finally {
    store.close();
  }
}

class StoreCheck {
  readonly #store: ObjectStore;
  readonly #options: StoreCheckOptions;
  readonly #findings: Findings;
  /** Most causes make every step fail, and are reported once. */
  readonly #remedies = new Set<string>();
  #isAway = false;

  constructor(store: ObjectStore, options: StoreCheckOptions, findings: Findings) {
    this.#store = store;
    this.#options = options;
    this.#findings = findings;
  }

  async run(): Promise<void> {
    const store = this.#store;
    const key = `sluice-doctor-${this.#options.random.bytes(6).toString('hex')}`;
    const canList = await this.#step('list objects', (signal) => store.list(key, { signal }));
    await this.#step('list unfinished uploads', (signal) => store.listUploads(key, signal));
    if (this.#options.write) return this.#checkWrites(key);
    // Without the right to list, S3 refuses to say that an object is absent.
    if (canList && (await this.#step('look up an object', (signal) => store.head(key, signal)))) {
      this.#findings.note(CHECK, `writing to ${store.location} was not tested`, 'Add --write.');
    }
  }

  async #checkWrites(key: string): Promise<void> {
    const store = this.#store;
    const content = this.#options.random.bytes(PROBE_BYTES);
    if (!(await this.#step('write an object', (signal) => store.put(key, content, { signal })))) return;
    await this.#step('read an object', async (signal) => {
      const { position, length } = PROBE_RANGE;
      const bytes = await store.read(key, PROBE_RANGE, signal);
      if (!bytes.equals(content.subarray(position, position + length)))
        throw new Error('the store returned other bytes');
      const found = await store.head(key, signal);
      if (found?.size !== content.length) throw new Error('the store does not know its size');
      this.#checkClock(found.modifiedMs);
    });
    this.#isAway = false;
    await this.#step(`delete the object ${key}`, (signal) => store.delete(key, signal));
  }

  #checkClock(storeMs: number): void {
    const differenceMs = Math.abs(this.#options.clock.wallMs() - storeMs);
    if (differenceMs <= MAX_CLOCK_DIFFERENCE_MS) return;
    const message = `the clock of this machine differs from that of ${this.#store.location} by ${Math.round(differenceMs / 60_000)} minutes`;
    this.#findings.warning(CHECK, message, 'Synchronize the clocks, with NTP. S3 refuses requests at 15 minutes.');
  }

  async #step(what: string, action: (signal: AbortSignal) => Promise<unknown>): Promise<boolean> {
    if (this.#isAway) return false;
    const signal = AbortSignal.timeout(STEP_TIMEOUT_MS);
    try {
      await action(signal);
      this.#findings.ok(CHECK, `can ${what} in ${this.#store.location}`);
      return true;
    } catch (error) {
      this.#isAway = signal.aborted || (error instanceof SluiceError && error.retriable);
      const remedy = remedyOf(error);
      const reason = signal.aborted ? `no response within ${STEP_TIMEOUT_MS} ms` : messageOf(error);
      if (!this.#remedies.has(remedy))
        this.#findings.error(CHECK, `cannot ${what} in ${this.#store.location}: ${reason}`, remedy);
      this.#remedies.add(remedy);
      return false;
    }
  }
}

function remedyOf(error: unknown): string {
  return (error instanceof SluiceError && error.remedy) || 'Check the store and the network to it.';
}
