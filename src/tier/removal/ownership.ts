/**
 * Records in the store which brokers use it, and finds out if a clone of their disks does too. A clone has the same ids, but each
 * start of a broker has a new incarnation id. So a claim that names one of this broker's directories, and is from none of its
 * earlier starts, shows two clusters. Neither can tell which is the original, so both stop removing until a person decides.
 *
 * No write is conditional: each start writes a key of its own before it lists, so of two brokers at least one sees the other.
 */
import { SluiceError } from '../../base/errors.ts';
import { sleep } from '../../base/scheduling/waiting.ts';
import type { Timestamp } from '../../base/units.ts';
import { listObjects, type ObjectInfo } from '../../object-store/object-store.ts';
import type { TierContext } from '../tier-context.ts';
import { soleSinceMs } from './kept-objects.ts';
import { readTwice } from './read-twice.ts';

interface Claim {
  /** Also those of replaced disks, because a clone may be older than their replacement. */
  readonly directoryIds: readonly string[];
  readonly place: string;
  /** How often the broker looks for other claims. */
  readonly intervalMs: number;
  readonly removesFromMs: Timestamp;
}

export type OwnershipContext = Pick<
  TierContext,
  'brokerId' | 'store' | 'identity' | 'controller' | 'clock' | 'logger' | 'config' | 'image' | 'signal'
>;

export const OWNERS_FOLDER = 'sluice-owners/';
/** A clone of a running broker looks like its next start. The original has this many of its intervals to object. */
const INTERVALS_TO_OBJECT = 4;
/** A broker at another place may be a clone whose original is stopped. */
const WAIT_AFTER_MOVE_MS = 24 * 3_600_000;
const MAX_INTERVAL_MS = 3_600_000;
const MAX_DIRECTORY_IDS = 256;
const MAX_CLAIM_BYTES = 65_536;

export class Ownership {
  readonly #context: OwnershipContext;
  #claim: Claim | undefined;
  /** By the monotonic clock. */
  #objectionsEndMs = 0;
  #isSettled = false;
  #rivalKey: string | undefined;
  /** Why the last check has failed. */
  #error: unknown;
  #checking: Promise<void> | undefined;
  #isAsked = false;

  constructor(context: OwnershipContext) {
    this.#context = context;
  }

  /** An object that shows the other cluster. */
  get rivalKey(): string | undefined {
    return this.#rivalKey;
  }

  /** Whether this cluster may overwrite objects. Throws the store's error if that is unknown. */
  isOwner(): boolean {
    if (this.#error !== undefined) throw this.#error;
    return this.#isSettled;
  }

  mayRemove(): boolean {
    return this.isOwner() && this.#context.clock.wallMs() >= this.#claim!.removesFromMs;
  }

  /** Defined on the day after a move, while this broker may be a clone whose original is stopped. */
  movedAtMs(): Timestamp | undefined {
    const fromMs = this.#claim?.removesFromMs ?? 0;
    return fromMs > this.#context.clock.wallMs() ? fromMs - WAIT_AFTER_MOVE_MS : undefined;
  }

  /** Rejects while that is unknown. */
  async isShared(): Promise<boolean> {
    this.#isAsked = true;
    await this.check();
    if (this.isOwner()) return false;
    if (this.#rivalKey !== undefined) return true;
    const message = `the broker is still checking that no clone uses ${this.#context.store.location}`;
    throw new SluiceError('OBJECT_STORE_UNAVAILABLE', message, { retriable: true });
  }

  /** Resolves when the broker stops. A cluster that only reads from the store writes no claim. */
  async run(writesToStore: () => boolean): Promise<void> {
    const { clock, signal } = this.#context;
    for (;;) {
      await sleep(clock, this.#intervalMs(), { signals: [signal], keepsProcessAlive: false });
      if (signal.aborted) return;
      if (this.#isAsked || writesToStore()) await this.check();
    }
  }

  /** Never rejects. */
  check(): Promise<void> {
    this.#checking ??= this.#compareClaims()
      .catch((error: unknown) => error)
      .then((error) => {
        this.#error = error;
        this.#checking = undefined;
      });
    return this.#checking;
  }

  async #compareClaims(): Promise<void> {
    const { store, clock, controller, signal } = this.#context;
    const hasWaited = clock.monotonicMs() >= this.#objectionsEndMs;
    const ownKey = this.#keys()[0]!;
    let { valid, all } = await this.#list();
    const isNew = this.#claim === undefined || !valid.includes(ownKey);
    if (isNew) {
      await this.#writeClaim(valid, all);
      ({ valid, all } = await this.#list());
    }
    const disputeKey = `${this.#prefix()}disputed`;
    const rival = await this.#findRival(valid);
    const isDisputed = valid.includes(disputeKey);
    const isUnopposed = isNew ? this.#objectionsEndMs === 0 : hasWaited;
    this.#isSettled = rival === undefined && !isDisputed && isUnopposed;
    if (rival !== undefined && !isDisputed) {
      // A broker that has hung and was replaced sees its successor.
      if (!(await controller.isRegistered())) return;
      await store.put(disputeKey, Buffer.from(JSON.stringify([ownKey, rival])), { signal });
    }
    this.#rivalKey = rival ?? (isDisputed ? disputeKey : undefined);
    if (!this.#isSettled) return;
    const isObsolete = (key: string) => key !== ownKey && (this.#keys().includes(key) || !valid.includes(key));
    for (const key of all) if (this.#isOfThisId(key) && isObsolete(key)) await store.delete(key, signal);
  }

  /** `sluice tier take-ownership` ends all earlier claims and disputes. Running brokers then write theirs again. */
  async #list(): Promise<{ valid: string[]; all: string[] }> {
    const { store, signal } = this.#context;
    const objects: ObjectInfo[] = [];
    for await (const object of listObjects(store, this.#prefix(), signal)) objects.push(object);
    const sinceMs = await soleSinceMs(store, signal);
    const valid = objects.filter(({ modifiedMs }) => modifiedMs > sinceMs);
    return { valid: valid.map(({ key }) => key), all: objects.map(({ key }) => key) };
  }

  async #writeClaim(valid: readonly string[], all: readonly string[]): Promise<void> {
    const { store, clock, identity, signal } = this.#context;
    this.#isSettled = false;
    this.#claim = undefined;
    const lastKey = this.#keys().find((key) => all.includes(key));
    const last = lastKey === undefined ? undefined : await this.#read(lastKey);
    const { directoryIds, place } = identity();
    const claim: Claim = {
      directoryIds: [...new Set([...directoryIds, ...(last?.directoryIds ?? [])])].slice(0, MAX_DIRECTORY_IDS),
      place,
      intervalMs: this.#intervalMs(),
      removesFromMs: last !== undefined && valid.includes(lastKey!) ? this.#removesFromMs(last, place) : 0,
    };
    await store.put(this.#keys()[0]!, Buffer.from(JSON.stringify(claim)), { signal });
    this.#claim = claim;
    const waitMs = INTERVALS_TO_OBJECT * Math.min(Math.max(claim.intervalMs, last?.intervalMs ?? 0), MAX_INTERVAL_MS);
    this.#objectionsEndMs = all.some((key) => this.#isOfThisId(key)) ? clock.monotonicMs() + waitMs : 0;
  }

  /** Another move does not prolong the wait, or a broker that gets a new address with each start might never remove anything. */
  #removesFromMs(last: Claim, place: string): Timestamp {
    const { clock, logger, store } = this.#context;
    const latestMs = clock.wallMs() + WAIT_AFTER_MOVE_MS;
    if (last.removesFromMs > clock.wallMs()) return Math.min(last.removesFromMs, latestMs);
    if (last.place === place) return 0;
    logger.warn('The broker has moved or is a clone, so it removes no objects for a day', {
      from: last.place,
      to: place,
      remedy: `Give a clone a copy of the objects at another URL. After a move, wait, or run: sluice tier take-ownership ${store.location}`,
    });
    return latestMs;
  }

  /** A claim without a common directory is from a cluster that was only given the same id. It has other topics. */
  async #findRival(keys: readonly string[]): Promise<string | undefined> {
    const { directoryIds } = this.#context.identity();
    for (const key of keys) {
      if (!this.#isOfThisId(key) || this.#keys().includes(key)) continue;
      if ((await this.#read(key))?.directoryIds.some((id) => directoryIds.includes(id))) return key;
    }
    return undefined;
  }

  /** Undefined if it is gone or damaged. */
  async #read(key: string): Promise<Claim | undefined> {
    const { store, signal } = this.#context;
    const text = await readTwice(key, async () => (await store.get(key, MAX_CLAIM_BYTES, signal)).toString());
    return text === undefined ? undefined : parseClaim(text);
  }

  /** Of this start and the earlier ones. */
  #keys(): string[] {
    const { brokerId, identity } = this.#context;
    return identity().incarnationIds.map((id) => `${this.#prefix()}${brokerId}.${id}`);
  }

  #isOfThisId(key: string): boolean {
    return key.startsWith(`${this.#prefix()}${this.#context.brokerId}.`);
  }

  #prefix(): string {
    return `${OWNERS_FOLDER}${this.#context.image().clusterId.replace(/[^\w-]/g, '_')}.`;
  }

  #intervalMs(): number {
    return this.#context.config().get('remote.log.manager.task.interval.ms');
  }
}

function parseClaim(text: string): Claim | undefined {
  try {
    const { directoryIds, place, intervalMs, removesFromMs } = JSON.parse(text);
    const isValid =
      Array.isArray(directoryIds) && typeof place === 'string' && [intervalMs, removesFromMs].every(Number.isFinite);
    return isValid ? { directoryIds, place, intervalMs, removesFromMs } : undefined;
  } catch {
    return undefined;
  }
}
