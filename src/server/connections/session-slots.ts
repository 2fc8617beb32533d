/** Stores typed values for the lifetime of a connection. Only the module that defines a key can access its value. */

/** Created once by the module that owns the value: `const PRINCIPAL = sessionKey<Principal>('principal')`. */
export interface SessionKey<T> {
  readonly name: string;
  readonly index: number;
  /** Exists only for the type. */
  readonly holds?: T;
}

let keyCount = 0;

export function sessionKey<T>(name: string): SessionKey<T> {
  return { name, index: keyCount++ };
}

export class SessionSlots {
  readonly #values: unknown[] = new Array(keyCount).fill(undefined);

  get<T>(key: SessionKey<T>): T | undefined {
    return this.#values[key.index] as T | undefined;
  }

  set<T>(key: SessionKey<T>, value: T): void {
    this.#values[key.index] = value;
  }

  delete(key: SessionKey<unknown>): void {
    this.#values[key.index] = undefined;
  }
}
