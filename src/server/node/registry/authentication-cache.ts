/**
 * Caches successful authentications, because HTTP sends the password with every request and verifying it takes
 * milliseconds. Password checks run one at a time, because the threads that derive keys also read and write logs.
 */
import { createHmac } from 'node:crypto';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { Semaphore } from '../../../common/base/scheduling/semaphore.ts';
import type { HttpAuthentication } from '../../broker/authentication/http-credentials.ts';
import { RegistryCode, RegistryError } from '../../registry/errors.ts';

export const MAX_CACHED_AUTHENTICATIONS = 10_000;
const MAX_WAITING_CHECKS = 256;
/** One address must not fill the queue. */
export const MAX_WAITING_CHECKS_PER_ADDRESS = 32;

export class AuthenticationCache {
  readonly #verify: (authorization: string) => Promise<HttpAuthentication>;
  readonly #secret: Buffer;
  /** By a hash of the header, so that no password stays in memory. The oldest comes first. */
  readonly #authentications = new BoundedMap<string, HttpAuthentication>(MAX_CACHED_AUTHENTICATIONS);
  readonly #checks = new Map<string, Promise<HttpAuthentication>>();
  readonly #checksByAddress = new Map<string, number>();
  readonly #passwordChecks = new Semaphore(1);

  constructor(verify: (authorization: string) => Promise<HttpAuthentication>, secret: Buffer) {
    this.#verify = verify;
    this.#secret = secret;
  }

  /** Rejects like `verify`. Throws a RegistryError if too many checks wait. */
  get(authorization: string, address: string): HttpAuthentication | Promise<HttpAuthentication> {
    const key = createHmac('sha256', this.#secret).update(authorization).digest('base64');
    const known = this.#authentications.get(key);
    if (known?.isCurrent() === true) return known;
    this.#authentications.delete(key);
    return this.#checks.get(key) ?? this.#check(key, authorization, address);
  }

  #check(key: string, authorization: string, address: string): Promise<HttpAuthentication> {
    const waiting = this.#checksByAddress.get(address) ?? 0;
    if (waiting >= MAX_WAITING_CHECKS_PER_ADDRESS || this.#checks.size >= MAX_WAITING_CHECKS)
      throw new RegistryError(RegistryCode.busy, 'Too many authentication attempts are in progress. Try again.');
    // A token needs no thread, but it may wait for the keys of its provider.
    const isQueued = !/^bearer /i.test(authorization);
    const verify = async () => this.#verify(authorization);
    const check = (isQueued ? this.#passwordChecks.run(verify) : verify())
      .then((authentication) => this.#remember(key, authentication))
      .finally(() => this.#leave(key, address));
    this.#checks.set(key, check);
    this.#checksByAddress.set(address, waiting + 1);
    return check;
  }

  #remember(key: string, authentication: HttpAuthentication): HttpAuthentication {
    this.#authentications.set(key, authentication);
    return authentication;
  }

  #leave(key: string, address: string): void {
    this.#checks.delete(key);
    const waiting = this.#checksByAddress.get(address)! - 1;
    if (waiting === 0) this.#checksByAddress.delete(address);
    else this.#checksByAddress.set(address, waiting);
  }
}
