/** Sends requests to a schema registry, handling failover between its URLs, authentication and error translation. */

import { type Clock, systemClock } from '../../common/base/clock.ts';
import { messageOf, SluiceError, systemErrorCode } from '../../common/base/errors.ts';
import { HttpFailure, type HttpResponse, sharedHttpClient } from '../../common/base/http-client/http-client.ts';
import { systemRandom } from '../../common/base/random.ts';
import { retry } from '../../common/base/scheduling/retry.ts';
import { onAbort, withTimeout } from '../../common/base/scheduling/waiting.ts';
import { unlessAborted } from '../base/abort.ts';
import { aborted, mayRetry } from '../base/errors.ts';
import { withPrivateErrors } from '../base/private-errors.ts';
import { malformedResponse, responseError } from './registry-errors.ts';
import {
  type RegistryAddress,
  type RegistryAuth,
  type RegistryOptions,
  registryAddresses,
} from './registry-options.ts';

export type HttpMethod = 'GET' | 'POST' | 'PUT' | 'DELETE';

export interface ConnectionSettings {
  /** Cancels all requests and retries with ABORTED. */
  readonly signal?: AbortSignal;
  /** Gives up as soon as every URL has refused the connection. Meant for interactive use. */
  readonly failsFast?: boolean;
  /**
   * Rediscovers the URLs after all of them have failed. Set for the built-in registry, which is reached without a
   * proxy.
   */
  readonly findAgain?: () => Promise<RegistryOptions | undefined>;
  readonly clock?: Clock;
}

/** Large enough for a list of half a million subjects. */
const MAX_RESPONSE_BYTES = 32 * 1024 * 1024;
const BACKOFF = { firstMs: 100, maxMs: 1000 };
const CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json';
const HEADERS = {
  accept: `${CONTENT_TYPE}, application/json`,
  // Without this header, Confluent's registry omits newer fields such as the GUID.
  'confluent-accept-unknown-properties': 'true',
};
const NOBODY_THERE = new Set(['ECONNREFUSED', 'ENOTFOUND', 'EHOSTUNREACH', 'ENETUNREACH', 'EADDRNOTAVAIL']);
/** These are not retried, because a retry would hit the same certificate or protocol mismatch. */
const TLS_FAILURE = /CERT|^ERR_(SSL|TLS|OSSL)_|^UNABLE_TO_|^EPROTO$/;

export class RegistryConnection {
  #addresses: readonly RegistryAddress[];
  readonly #options: RegistryOptions;
  readonly #settings: ConnectionSettings;
  readonly #clock: Clock;
  /** The index of the address that responded most recently. */
  #preferred = 0;

  /** Throws INVALID_OPTION. */
  constructor(options: RegistryOptions, settings: ConnectionSettings = {}) {
    this.#addresses = registryAddresses(options);
    this.#options = options;
    this.#settings = settings;
    this.#clock = settings.clock ?? systemClock;
  }

  get urls(): string[] {
    return this.#addresses.map(({ url }) => url);
  }

  /** Resolves to the parsed response body. Retries while the registry is unavailable, until the operation times out. */
  async request(method: HttpMethod, path: string, body?: unknown): Promise<unknown> {
    const { signal, failsFast = false } = this.#settings;
    const { operationTimeoutMs = 60_000, requestTimeoutMs = 10_000 } = this.#options;
    const deadlineMs = this.#clock.monotonicMs() + operationTimeoutMs;
    const leftMs = (): number => deadlineMs - this.#clock.monotonicMs();
    const text = body === undefined ? undefined : JSON.stringify(body);
    let failures: unknown[] = [];
    const shouldRetry = (error: unknown) => mayRetry(error) && !(failsFast && failures.every(isNobodyThere));
    const rules = { clock: this.#clock, random: systemRandom, backoff: BACKOFF, timeoutMs: operationTimeoutMs };
    return retry({ ...rules, shouldRetry, signals: [signal], abortError: aborted }, async (round) => {
      if (round > 0) await this.#findAgain(leftMs());
      const addresses = this.#addresses;
      const count = addresses.length;
      failures = [];
      for (let tried = 0, first = this.#preferred; tried < count; tried++) {
        if (signal?.aborted) throw aborted(signal);
        const at = (first + tried) % count;
        // Limit each attempt, so that a hung registry leaves time to try the others.
        const timeoutMs = Math.ceil(Math.min(requestTimeoutMs, Math.max(1, leftMs()) / Math.min(2, count - tried)));
        try {
          const result = await this.#attempt(addresses[at]!, { method, path, text, timeoutMs });
          this.#preferred = at;
          return result;
        } catch (error) {
          if (!mayRetry(error) || leftMs() <= 0) throw error;
          failures.push(error);
        }
      }
      throw failures[0];
    });
  }

  async #findAgain(timeoutMs: number): Promise<void> {
    const { findAgain, signal } = this.#settings;
    if (findAgain === undefined) return;
    const found = await withTimeout(this.#clock, timeoutMs, unlessAborted(findAgain(), [signal])).catch(
      () => undefined,
    );
    if (found !== undefined) this.#addresses = registryAddresses(found);
  }

  async #attempt({ url, auth }: RegistryAddress, request: Attempt): Promise<unknown> {
    const { signal } = this.#settings;
    const stop = new AbortController();
    const timer = this.#clock.after(request.timeoutMs, () => stop.abort());
    const detach = signal && onAbort(signal, () => stop.abort());
    let response: HttpResponse;
    let credentials: Readonly<Record<string, string>>;
    try {
      credentials = await unlessAborted(this.#credentialHeaders(auth), [stop.signal]);
      const headers = {
        ...HEADERS,
        ...(request.text !== undefined && { 'content-type': CONTENT_TYPE }),
        ...credentials,
      };
      const base = new URL(url);
      response = await sharedHttpClient.send({
        url: base,
        path: base.pathname.replace(/\/$/, '') + request.path,
        method: request.method,
        headers,
        body: request.text,
        tls: this.#options.tls,
        isDirect: this.#settings.findAgain !== undefined,
        maxTextBytes: MAX_RESPONSE_BYTES,
        signal: stop.signal,
      });
    } catch (cause) {
      if (signal?.aborted) throw aborted(signal);
      if (stop.signal.aborted) throw unreachable(url, new Error(`no response within ${request.timeoutMs} ms`));
      if (cause instanceof HttpFailure && cause.kind === 'too-large')
        throw malformedResponse(url, `it exceeds ${MAX_RESPONSE_BYTES} bytes`);
      throw cause instanceof SluiceError ? cause : unreachable(url, cause);
    } finally {
      timer.cancel();
      detach?.();
    }
    const parsed = parsedBody(response.text);
    if (response.status >= 300) {
      const password = auth !== undefined && 'password' in auth ? auth.password : undefined;
      throw responseError(url, response.status, parsed, [password, ...Object.values(credentials).map(String)]);
    }
    if (parsed === undefined && response.status !== 204) throw malformedResponse(url, 'it is not JSON');
    return parsed;
  }

  async #credentialHeaders(auth: RegistryAuth | undefined): Promise<Record<string, string>> {
    return {
      ...(auth !== undefined && { authorization: await authorization(auth) }),
      ...(await withPrivateErrors('the headers function', () => this.#options.headers?.())),
    };
  }
}

interface Attempt {
  readonly method: HttpMethod;
  readonly path: string;
  readonly text: string | undefined;
  readonly timeoutMs: number;
}

async function authorization(auth: RegistryAuth): Promise<string> {
  if ('token' in auth) {
    const token = () => (typeof auth.token === 'string' ? auth.token : auth.token());
    return `Bearer ${await withPrivateErrors('the token function', token)}`;
  }
  return `Basic ${Buffer.from(`${auth.username}:${auth.password}`).toString('base64')}`;
}

function parsedBody(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return undefined;
  }
}

function unreachable(url: string, cause: unknown): SluiceError {
  const code = systemErrorCode(cause) ?? '';
  const isTls = TLS_FAILURE.test(code);
  const reason = messageOf(cause).trim() || code;
  return new SluiceError('REGISTRY_UNREACHABLE', `cannot reach the registry at ${url}: ${reason}`, {
    cause,
    retriable: !isTls,
    remedy: isTls
      ? 'Check that the registry uses https, and that its certificate authority is trusted.'
      : 'Check the URL, including whether it should use https, and that the registry is running.',
  });
}

function isNobodyThere(error: unknown): boolean {
  return NOBODY_THERE.has(systemErrorCode((error as Error).cause) ?? '');
}
