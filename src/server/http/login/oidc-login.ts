/** OpenID Connect login, using the authorization code flow with PKCE, state and nonce. Loaded lazily on first use. */

import { createHmac } from 'node:crypto';
import * as openid from 'openid-client';
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import { hideSecrets } from '../../../common/base/text/hide-secrets.ts';
import { sendHttpRequest } from '../../../common/network/oauth/http-request.ts';
import { expiryOf } from '../../../common/security/oauth/json-web-token.ts';
import { isSameSecret } from '../../../common/security/sasl/exchange.ts';
import { secureContextOptions } from '../../../common/security/tls/tls-options.ts';
import { RequestError } from '../request-error.ts';
import type { OidcSettings } from '../settings.ts';
import { clientAuthentication, promptsForConsent, standardBody } from './provider-quirks.ts';

/** Stored in a browser cookie while the user is at the provider, so that unfinished logins use no server memory. */
interface Attempt {
  readonly id: string;
  readonly startedMs: number;
  readonly redirectUri: string;
  /** The view to open afterwards. */
  readonly view: string;
}

type TokenResponse = openid.TokenEndpointResponse & openid.TokenEndpointResponseHelpers;

const MAX_ATTEMPT_MS = 10 * 60_000;
const PROVIDER_TIMEOUT_MS = 10_000;
const DISCOVERY_MAX_AGE_MS = 60 * 60_000;
const MAX_REASON_LENGTH = 300;

export class OidcLogin {
  readonly #settings: OidcSettings;
  readonly #clock: Clock;
  readonly #random: Random;
  /** Signs the cookie, and derives the state, nonce and code verifier from the attempt's id. */
  readonly #key: Buffer;
  #discovery: { readonly configuration: Promise<openid.Configuration>; readonly startedMs: number } | undefined;

  constructor(settings: OidcSettings, { clock, random }: { readonly clock: Clock; readonly random: Random }) {
    this.#settings = settings;
    this.#clock = clock;
    this.#random = random;
    this.#key = random.bytes(32);
  }

  /** Returns the authorization URL and the cookie to set. */
  async begin(redirectUri: string, view: string): Promise<{ readonly url: string; readonly cookie: string }> {
    const id = this.#random.bytes(16).toString('base64url');
    const attempt: Attempt = { id, startedMs: this.#clock.monotonicMs(), redirectUri, view };
    const text = Buffer.from(JSON.stringify(attempt)).toString('base64url');
    const configuration = await this.#configuration();
    const url = openid.buildAuthorizationUrl(configuration, {
      redirect_uri: redirectUri,
      scope: this.#settings.scope,
      state: this.#derive('state', id),
      nonce: this.#derive('nonce', id),
      code_challenge: await openid.calculatePKCECodeChallenge(this.#derive('verifier', id)),
      code_challenge_method: 'S256',
      ...(promptsForConsent(this.#settings, configuration.serverMetadata()) ? { prompt: 'consent' } : {}),
      ...this.#resource(),
    });
    return { url: url.href, cookie: `${text}.${this.#derive('cookie', text)}` };
  }

  /** Returns undefined unless `query` answers a login that this browser recently started at this console. */
  attemptOf(cookie: string | undefined, query: URLSearchParams): Attempt | undefined {
    const [text = '', signature = ''] = (cookie ?? '').split('.');
    if (!isSameSecret(signature, this.#derive('cookie', text))) return undefined;
    const attempt: Attempt = JSON.parse(Buffer.from(text, 'base64url').toString());
    const isRecent = this.#clock.monotonicMs() - attempt.startedMs <= MAX_ATTEMPT_MS;
    return isRecent && isSameSecret(query.get('state') ?? '', this.#derive('state', attempt.id)) ? attempt : undefined;
  }

  /** Exchanges the code for tokens. Rejects with a RequestError. */
  async finish({ id, redirectUri }: Attempt, query: URLSearchParams): Promise<ProviderTokens> {
    const configuration = await this.#configuration();
    const checks = {
      expectedState: this.#derive('state', id),
      expectedNonce: this.#derive('nonce', id),
      pkceCodeVerifier: this.#derive('verifier', id),
      idTokenExpected: true,
    };
    const url = new URL(`${redirectUri}?${query}`);
    const response = await openid
      .authorizationCodeGrant(configuration, url, checks, this.#resource())
      .catch((error: unknown) => {
        throw new RequestError(
          401,
          'LOGIN_FAILED',
          `The login at the identity provider failed: ${reasonOf(error, this.#settings)}`,
        );
      });
    return new ProviderTokens(response, { configuration, parameters: this.#resource(), clock: this.#clock });
  }

  #derive(purpose: string, text: string): string {
    return createHmac('sha256', this.#key).update(`${purpose} ${text}`).digest('base64url');
  }

  #resource(): Record<string, string> {
    const { resource } = this.#settings;
    return resource === undefined ? {} : { resource };
  }

  #configuration(): Promise<openid.Configuration> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#discovery === undefined || nowMs - this.#discovery.startedMs > DISCOVERY_MAX_AGE_MS) {
      const configuration = discover(this.#settings).catch((error: unknown) => {
        this.#discovery = undefined;
        const message = `OpenID Connect discovery failed for ${this.#settings.issuer}: ${reasonOf(error, this.#settings)}`;
        throw new RequestError(
          502,
          'PROVIDER_FAILED',
          message,
          'Check sluice.console.oidc.issuer.url and the truststore.',
        );
      });
      this.#discovery = { configuration, startedMs: nowMs };
    }
    return this.#discovery.configuration;
  }
}

async function discover(settings: OidcSettings): Promise<openid.Configuration> {
  const { issuer, clientId, tls } = settings;
  const ca = tls === undefined ? undefined : (secureContextOptions(tls).ca as string[]);
  // Unlike fetch, this supports a custom truststore and limits the response size.
  const send: openid.CustomFetch = async (url, { body, headers }) => {
    const request = { url: new URL(url), headers, ca, timeoutMs: PROVIDER_TIMEOUT_MS };
    const response = await sendHttpRequest(body == null ? request : { ...request, body: String(body) });
    const init = { status: response.status, headers: { 'content-type': 'application/json' } };
    return new Response(response.body === '' ? null : standardBody(response), init);
  };
  const url = new URL(issuer);
  const execute = [
    openid.enableNonRepudiationChecks,
    ...(url.protocol === 'http:' ? [openid.allowInsecureRequests] : []),
  ];
  return openid.discovery(url, clientId, undefined, clientAuthentication(settings), {
    execute,
    [openid.customFetch]: send,
  });
}

/** Formats an error without including any token or secret. */
function reasonOf(error: unknown, { clientId, clientSecret }: OidcSettings): string {
  const { error: code, error_description: description, cause } = (error ?? {}) as Record<string, unknown>;
  const parts =
    typeof code === 'string' ? [code, description] : [messageOf(error), cause instanceof Error && cause.message];
  const text = parts.filter((part) => typeof part === 'string').join(': ');
  if (clientSecret === undefined) return hideSecrets(text).slice(0, MAX_REASON_LENGTH);
  const sent = [clientSecret, encodeURIComponent(clientSecret)];
  const headers = sent.map((secret) => Buffer.from(`${clientId}:${secret}`).toString('base64'));
  return hideSecrets(text, [...sent, ...headers]).slice(0, MAX_REASON_LENGTH);
}

interface Provider {
  readonly configuration: openid.Configuration;
  readonly parameters: Record<string, string>;
  readonly clock: Clock;
}

/** The tokens of one session. They never leave the console, except for the access token, which goes to the brokers. */
export class ProviderTokens {
  readonly #provider: Provider;
  #accessToken = '';
  #refreshToken: string | undefined;
  #idToken: string | undefined;
  #refreshMs = 0;
  #expiresMs = 0;
  #refreshing: Promise<void> | undefined;

  constructor(response: TokenResponse, provider: Provider) {
    this.#provider = provider;
    this.#take(response);
  }

  /** Returns a valid access token. Rejects with SluiceError AUTHENTICATION_FAILED if there is none any more. */
  async accessToken(): Promise<string> {
    const { clock } = this.#provider;
    if (this.#refreshToken !== undefined && clock.monotonicMs() >= this.#refreshMs) {
      // Share one refresh between concurrent callers, because a refresh token may be single-use.
      this.#refreshing ??= this.#refresh(this.#refreshToken).finally(() => {
        this.#refreshing = undefined;
      });
      await this.#refreshing;
    }
    if (clock.monotonicMs() < this.#expiresMs) return this.#accessToken;
    throw new SluiceError('AUTHENTICATION_FAILED', 'the session with the identity provider has expired');
  }

  async #refresh(refreshToken: string): Promise<void> {
    const { configuration, parameters, clock } = this.#provider;
    try {
      this.#take(await openid.refreshTokenGrant(configuration, refreshToken, parameters));
    } catch (error) {
      if (error instanceof openid.ResponseBodyError && error.error === 'invalid_grant') this.#forget();
      // The access token stays valid while the provider is down.
      else this.#refreshMs = Math.min(this.#expiresMs, clock.monotonicMs() + PROVIDER_TIMEOUT_MS);
    }
  }

  #take(response: TokenResponse): void {
    const { clock } = this.#provider;
    this.#accessToken = response.access_token;
    this.#refreshToken = response.refresh_token ?? this.#refreshToken;
    this.#idToken = response.id_token ?? this.#idToken;
    const claimedMs = (expiryOf(response.access_token) ?? Number.POSITIVE_INFINITY) - clock.wallMs();
    const lifetimeMs = response.expires_in === undefined ? claimedMs : response.expires_in * 1000;
    this.#expiresMs = clock.monotonicMs() + lifetimeMs;
    // Refresh early, because connections are replaced before their token expires and need a newer token by then.
    this.#refreshMs = clock.monotonicMs() + lifetimeMs / 2;
  }

  #forget(): void {
    this.#refreshToken = undefined;
    this.#expiresMs = Number.NEGATIVE_INFINITY;
  }

  /** Revokes the refresh token. Returns the page that logs the user out at the provider, if it has one. */
  async logOut(returnUri: string): Promise<string | undefined> {
    await this.#refreshing;
    const { configuration } = this.#provider;
    const { revocation_endpoint: revocation, end_session_endpoint: endSession } = configuration.serverMetadata();
    const refreshToken = this.#refreshToken;
    this.#forget();
    // A failed revocation is ignored, because only this console had the token and it has just forgotten it.
    if (revocation !== undefined && refreshToken !== undefined)
      await openid.tokenRevocation(configuration, refreshToken).catch(() => undefined);
    if (endSession === undefined) return undefined;
    const parameters = { post_logout_redirect_uri: returnUri, id_token_hint: this.#idToken! };
    return openid.buildEndSessionUrl(configuration, parameters).href;
  }
}
