/** One HTTP request and its response, without retries. */
import type * as Http from 'node:http';
import type * as Https from 'node:https';
import type { Clock } from '../base/clock.ts';
import { messageOf, type SluiceError, systemErrorCode } from '../base/errors.ts';
import { loadPackage } from '../base/process/load-package.ts';
import { onAbort } from '../base/scheduling/waiting.ts';
import { storeMisconfigured, storeUnavailable } from './object-store.ts';

export interface HttpRequest {
  readonly url: URL;
  readonly method: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: Uint8Array | undefined;
  /** Takes the body of a successful response. What it or its result throws ends the request. */
  readonly receive?: ((response: ResponseHead) => (chunk: Buffer) => void) | undefined;
  /** Whether the server may refuse the request before the body is sent (`Expect: 100-continue`). */
  readonly asksFirst?: boolean;
  /** How long no byte may be sent or received. */
  readonly stallTimeoutMs: number;
  readonly signal: AbortSignal;
}

export interface ResponseHead {
  readonly status: number;
  readonly headers: Http.IncomingHttpHeaders;
}

export interface HttpResponse extends ResponseHead {
  /** Empty if `receive` took the body. */
  readonly text: string;
}

/** A page of 1,000 keys with 1,024 bytes each fits, also if they are escaped. */
const MAX_TEXT_BYTES = 8 * 1024 * 1024;
/** A body is written in pieces, to see its progress and to encrypt little at a time. */
const WRITE_BYTES = 512 * 1024;
const MAX_CONNECTIONS = 128;
/** S3 closes idle connections after 20 seconds. */
const IDLE_TIMEOUT_MS = 15_000;
/** Several checks in a row must see no progress, so that a pause of this process is not taken for a stall. */
const STALL_CHECKS = 4;
/** As in AWS's tools. Some servers ignore the question. */
const CONTINUE_TIMEOUT_MS = 1000;
/** Node gives each address of a host only 250 ms, which is too little for another continent. */
const CONNECT_ATTEMPT_MS = 2000;

export class HttpConnections {
  readonly #clock: Clock;
  readonly #authorities: Buffer | undefined;
  readonly #agents = new Map<string, Http.Agent>();

  /** `authorities` replace the certificates that Node trusts. */
  constructor(clock: Clock, authorities?: Buffer) {
    this.#clock = clock;
    this.#authorities = authorities;
  }

  /** Resolves with the response, whatever its status, once its body is whole. Follows no redirect. */
  exchange({
    url,
    method,
    headers,
    body,
    receive,
    asksFirst,
    stallTimeoutMs,
    signal,
  }: HttpRequest): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const length = body === undefined ? {} : { 'content-length': body.length };
      const agent = this.#agentOf(url);
      const request = moduleOf(url).request(url, {
        method,
        headers: { 'user-agent': 'sluice', ...headers, ...length, ...(asksFirst && { expect: '100-continue' }) },
        agent,
      });
      let idleChecks = 0;
      let hasFailed = false;
      const progress = (): void => {
        idleChecks = 0;
      };
      const fail = (error: unknown): void => {
        hasFailed = true;
        release();
        request.destroy();
        reject(error);
      };
      const timer = this.#clock.every(stallTimeoutMs / STALL_CHECKS, () => {
        if (++idleChecks <= STALL_CHECKS) return;
        fail(storeUnavailable(`${url.origin} did not respond for ${stallTimeoutMs} ms`, { remedy: ADDRESS_REMEDY }));
      });
      const detach = onAbort(signal, () => fail(signal.reason));
      const release = (): void => {
        timer.cancel();
        detach();
      };
      request.on('error', (error) => fail(connectionFailure(url, error)));
      request.on('response', (response) => {
        progress();
        const head = { status: response.statusCode ?? 0, headers: response.headers };
        const text = new TextBody(url);
        response.on('error', (cause) => fail(storeUnavailable(`${url.origin} cut its response short`, { cause })));
        let take = text.add;
        try {
          if (receive !== undefined && head.status < 300) take = receive(head);
        } catch (error) {
          return fail(error);
        }
        response.on('data', (chunk: Buffer) => {
          progress();
          try {
            if (!hasFailed) take(chunk);
          } catch (error) {
            fail(error);
          }
        });
        response.on('end', () => {
          release();
          // A store may refuse a request before it has read the body.
          if (!request.writableEnded) request.destroy();
          resolve({ ...head, text: text.toString() });
        });
      });
      const write = (): void => writeBody(request, body ?? new Uint8Array(), progress);
      if (asksFirst) whenAllowed(request, this.#clock, write);
      else write();
    });
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }

  #agentOf(url: URL): Http.Agent {
    const options = {
      keepAlive: true,
      maxSockets: MAX_CONNECTIONS,
      timeout: IDLE_TIMEOUT_MS,
      ca: this.#authorities,
      autoSelectFamilyAttemptTimeout: CONNECT_ATTEMPT_MS,
    };
    const agent = this.#agents.get(url.protocol) ?? new (moduleOf(url).Agent)(options);
    this.#agents.set(url.protocol, agent);
    return agent;
  }
}

/** Loaded by the first request, because most brokers send none. */
function moduleOf(url: URL): typeof Https {
  return loadPackage(url.protocol === 'https:' ? 'node:https' : 'node:http') as typeof Https;
}

function whenAllowed(request: Http.ClientRequest, clock: Clock, write: () => void): void {
  const start = (): void => {
    cancel();
    write();
  };
  const timer = clock.after(CONTINUE_TIMEOUT_MS, start);
  const cancel = (): void => {
    timer.cancel();
    request.off('continue', start);
  };
  request.on('continue', start).on('response', cancel).on('close', cancel);
}

function writeBody(request: Http.ClientRequest, rest: Uint8Array, onProgress: () => void): void {
  if (rest.length <= WRITE_BYTES) {
    request.end(rest.length === 0 ? undefined : rest);
    return;
  }
  request.write(rest.subarray(0, WRITE_BYTES), (error) => {
    if (error || request.destroyed) return;
    onProgress();
    writeBody(request, rest.subarray(WRITE_BYTES), onProgress);
  });
}

class TextBody {
  readonly #url: URL;
  readonly #chunks: Buffer[] = [];
  #bytes = 0;

  constructor(url: URL) {
    this.#url = url;
  }

  readonly add = (chunk: Buffer): void => {
    this.#bytes += chunk.length;
    if (this.#bytes > MAX_TEXT_BYTES)
      throw storeUnavailable(`${this.#url.origin} sent more than ${MAX_TEXT_BYTES} bytes`);
    this.#chunks.push(chunk);
  };

  toString(): string {
    return Buffer.concat(this.#chunks).toString();
  }
}

export const ADDRESS_REMEDY = 'Check the address of the endpoint, and that this machine can reach it.';

function connectionFailure(url: URL, cause: unknown): SluiceError {
  const code = systemErrorCode(cause) ?? '';
  const message = `the connection to ${url.origin} failed: ${messageOf(cause).split('\n')[0] || code}`;
  if (/CERT_HAS_EXPIRED|CERT_NOT_YET_VALID/.test(code))
    return storeMisconfigured(message, "Renew the store's certificate, or correct the clock of this machine.", cause);
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return storeMisconfigured(message, "Use a host name of the store's certificate in the endpoint.", cause);
  if (/CERT|SELF_SIGNED|UNABLE_TO_VERIFY/.test(code)) {
    const remedy = "Set AWS_CA_BUNDLE to the file of the authority that has signed the store's certificate.";
    return storeMisconfigured(message, remedy, cause);
  }
  if (/wrong.version.number|packet.length.too.long/i.test(message)) {
    return storeMisconfigured(
      `${url.origin} does not speak TLS`,
      'Check the port, or start the address with http://.',
      cause,
    );
  }
  return storeUnavailable(message, { cause, remedy: ADDRESS_REMEDY });
}

/** `source` names the option or variable, for the message. */
export function parseHttpUrl(text: string, source: string): URL {
  const url = /^https?:\/\//i.test(text) && URL.canParse(text) ? new URL(text) : undefined;
  if (url !== undefined && url.username === '' && url.password === '') return url;
  throw storeMisconfigured(
    `${source} is not a valid address`,
    'Write https://host:port or http://host:port, without a user.',
  );
}
