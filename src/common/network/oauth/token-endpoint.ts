/** Gets tokens from the token endpoint of an identity provider, with the client credentials grant (RFC 6749). */

import type { Clock } from '../../base/clock.ts';
import { messageOf, SluiceError } from '../../base/errors.ts';
import { retry } from '../../base/scheduling/retry.ts';
import { hideSecrets } from '../../base/text/hide-secrets.ts';
import { shownUrl } from '../../base/text/url-credentials.ts';
import { expiryOf } from '../../security/oauth/json-web-token.ts';
import { IssuerError } from '../sasl-login.ts';
import type { HttpResponse, SendHttpRequest } from './http-request.ts';
import { type ExpiringToken, LastValidToken } from './last-valid-token.ts';

/** How the client proves its identity. */
export type ClientProof = { readonly secret: string } | { readonly assertion: () => Promise<string> };

export interface TokenEndpointOptions {
  readonly url: URL;
  /** Can be undefined with an assertion. */
  readonly clientId: string | undefined;
  readonly proof: ClientProof;
  readonly scope?: string | undefined;
  /** Encodes id and secret as RFC 6749 says, which some identity providers do not expect. Default false. */
  readonly encodesCredentials?: boolean;
  /** Default 10000. */
  readonly timeoutMs?: number;
  /** The initial retry backoff, which doubles with each retry. Default 100. */
  readonly retryBackoffMs?: number;
  /** How long to retry. Default 10000. */
  readonly retryBackoffMaxMs?: number;
  /** Trusted certificates. Default: those of Node. */
  readonly ca?: readonly string[] | undefined;
}

export interface TokenEndpointDependencies {
  readonly clock: Clock;
  readonly send: SendHttpRequest;
}

interface TokenRequest {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** Each form in which an error response could echo the proof. */
  readonly secrets: readonly string[];
}

const TIMEOUT_MS = 10_000;
const RETRY_BACKOFF_MS = 100;
const RETRY_BACKOFF_MAX_MS = 10_000;
/** A token is replaced after this part of its lifetime (`sasl.login.refresh.window.factor`). */
const REFRESH_WINDOW_FACTOR = 0.8;
const ASSERTION_TYPE = 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer';
/** These fields describe an error. The first two are from RFC 6749, 5.2, and the others from Okta. */
const ERROR_FIELDS = ['error', 'error_description', 'errorCode', 'errorSummary'];
const MAX_DETAIL_CHARS = 1000;
const ENCODING_HINT =
  ' (some providers, such as Keycloak, need the client ID and secret URL-encoded: set sasl.urlEncode in the client library or sasl.oauthbearer.header.urlencode in a properties file, or encode them yourself)';

export class TokenEndpoint {
  readonly #options: TokenEndpointOptions;
  readonly #dependencies: TokenEndpointDependencies;
  #cachedToken: { readonly token: string; readonly useUntilMs: number } | undefined;
  #request: Promise<ExpiringToken<string>> | undefined;
  readonly #lastValid: LastValidToken<string>;

  constructor(options: TokenEndpointOptions, dependencies: TokenEndpointDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#lastValid = new LastValidToken(dependencies.clock);
  }

  /** All connections share a token while it is fresh. Rejects with SluiceError AUTHENTICATION_FAILED. */
  token(): Promise<string> {
    if (this.#cachedToken !== undefined && this.#dependencies.clock.wallMs() < this.#cachedToken.useUntilMs) {
      return Promise.resolve(this.#cachedToken.token);
    }
    this.#request ??= this.#getWithRetries().finally(() => {
      this.#request = undefined;
    });
    return this.#lastValid.unlessRefreshed(this.#request);
  }

  #getWithRetries(): Promise<ExpiringToken<string>> {
    const { clock } = this.#dependencies;
    const { retryBackoffMs = RETRY_BACKOFF_MS, retryBackoffMaxMs = RETRY_BACKOFF_MAX_MS } = this.#options;
    const backoff = { firstMs: retryBackoffMs, maxMs: retryBackoffMaxMs };
    const shouldRetry = (error: unknown) => !(error instanceof SluiceError) || error.retriable;
    return retry({ clock, backoff, timeoutMs: retryBackoffMaxMs, shouldRetry }, () => this.#get());
  }

  async #get(): Promise<ExpiringToken<string>> {
    const { url, ca, timeoutMs = TIMEOUT_MS } = this.#options;
    const { clock, send } = this.#dependencies;
    const startedMs = clock.wallMs();
    const { secrets, ...message } = await this.#message();
    const response = await send({ url, timeoutMs, ca, ...message }).catch((error: unknown) => {
      throw this.#failure(messageOf(error), true);
    });
    const { token, expiresInSeconds } = this.#parse(response, secrets);
    const lifetimeMs = expiresInSeconds === undefined ? (expiryOf(token) ?? 0) - startedMs : expiresInSeconds * 1000;
    this.#cachedToken = { token, useUntilMs: startedMs + REFRESH_WINDOW_FACTOR * lifetimeMs };
    return { token, expiresAtMs: startedMs + lifetimeMs };
  }

  async #message(): Promise<TokenRequest> {
    const { clientId, proof, scope, encodesCredentials = false } = this.#options;
    const body = new URLSearchParams({ grant_type: 'client_credentials', ...(scope ? { scope } : {}) });
    const headers = { 'content-type': 'application/x-www-form-urlencoded', 'cache-control': 'no-cache' };
    if ('secret' in proof) {
      const encode = (text: string): string => (encodesCredentials ? formEncode(text) : text);
      const credentials = Buffer.from(`${encode(clientId ?? '')}:${encode(proof.secret)}`).toString('base64');
      const secrets = [proof.secret, formEncode(proof.secret), proof.secret.replaceAll('+', ' '), credentials];
      return { headers: { ...headers, authorization: `Basic ${credentials}` }, body: body.toString(), secrets };
    }
    body.set('client_assertion_type', ASSERTION_TYPE);
    const assertion = await proof.assertion();
    body.set('client_assertion', assertion);
    if (clientId !== undefined) body.set('client_id', clientId);
    return { headers, body: body.toString(), secrets: [assertion] };
  }

  #parse(
    { status, body }: HttpResponse,
    secrets: readonly string[],
  ): { readonly token: string; readonly expiresInSeconds: number | undefined } {
    const values = parseObject(body);
    const token = values['access_token'] ?? values['id_token'];
    if (status >= 200 && status < 300 && typeof token === 'string' && token.trim() !== '') {
      const { expires_in: expiresIn } = values;
      return { token: token.trim(), expiresInSeconds: typeof expiresIn === 'number' ? expiresIn : undefined };
    }
    if (status >= 200 && status < 300) throw this.#failure('the response contains no token', false);
    const details = ERROR_FIELDS.map((name) => values[name])
      .filter((text) => typeof text === 'string')
      .map((text) => hideSecrets(text, secrets).slice(0, MAX_DETAIL_CHARS));
    const hint = (status === 400 || status === 401) && this.#mayNeedEncoding() ? ENCODING_HINT : '';
    throw this.#failure([`status ${status}`, ...details].join(', ') + hint, status >= 500 || status === 429);
  }

  /** Whether a provider that decodes the credentials reads other ones than were sent. */
  #mayNeedEncoding(): boolean {
    const { clientId = '', proof, encodesCredentials } = this.#options;
    return !encodesCredentials && 'secret' in proof && (/[+%:]/.test(clientId) || /[+%]/.test(proof.secret));
  }

  #failure(reason: string, retriable: boolean): SluiceError {
    return new IssuerError('AUTHENTICATION_FAILED', `no token from ${shownUrl(this.#options.url)}: ${reason}`, {
      retriable,
      remedy: 'Check the token endpoint URL, the client ID and the client secret.',
    });
  }
}

function formEncode(text: string): string {
  return new URLSearchParams([['', text]]).toString().slice(1);
}

function parseObject(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
  } catch {
    return {};
  }
}
