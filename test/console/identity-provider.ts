/** A real OpenID provider on the loopback interface, with HTTPS. Everybody can log in under any name. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import Provider, { type Configuration } from 'oidc-provider';
import type { TestAuthority } from '../harness/security/certificates.ts';

export const CLIENT = { id: 'sluice-console', secret: 'SECRET' } as const;
export const TOKEN_LIFETIME_MS = 600_000;
const BROKERS = 'urn:example:brokers';

export interface IdentityProvider extends AsyncDisposable {
  readonly issuer: string;
  /** The public keys, as JSON. */
  readonly keys: string;
  /** What the provider has done, such as `refresh_token` and `revoked`. */
  readonly events: string[];
  /** Apply to later logins. */
  readonly behaviour: { audience: string; hasRefreshTokens: boolean };
  /** Accounts that no longer exist. */
  readonly removed: Set<string>;
  /** Registers the consoles, by their URLs without a slash at the end, and begins to serve. */
  serve(consoles: readonly string[]): void;
}

export async function openIdentityProvider(authority: TestAuthority): Promise<IdentityProvider> {
  authority.certify('provider');
  const [key, cert] = ['key', 'crt'].map((type) => readFileSync(authority.path(`provider.${type}`)));
  const server = createServer({ key, cert }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const usage = { kid: 'one', alg: 'RS256', use: 'sig' };
  const result: IdentityProvider = {
    issuer: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    keys: JSON.stringify({ keys: [{ ...publicKey.export({ format: 'jwk' }), ...usage }] }),
    events: [],
    behaviour: { audience: 'kafka', hasRefreshTokens: true },
    removed: new Set(),
    serve: (consoles) => {
      const jwks = { keys: [{ ...privateKey.export({ format: 'jwk' }), ...usage }] };
      const provider = new Provider(result.issuer, { ...configurationOf(result, consoles), jwks });
      provider.on('grant.success', ({ oidc }) => result.events.push(String(oidc.params?.['grant_type'])));
      provider.on('grant.revoked', () => result.events.push('revoked'));
      const handle = provider.callback();
      server.on('request', (request, response) => {
        void (request.url!.startsWith('/interaction/')
          ? interact(provider, request, response)
          : handle(request, response));
      });
    },
    [Symbol.asyncDispose]: async () => {
      server.close().closeAllConnections();
    },
  };
  return result;
}

/** The provider's own pages would load fonts from the internet. */
function configurationOf({ behaviour, removed }: IdentityProvider, consoles: readonly string[]): Configuration {
  const lifetime = TOKEN_LIFETIME_MS / 1000;
  return {
    clients: [
      {
        client_id: CLIENT.id,
        client_secret: CLIENT.secret,
        grant_types: ['authorization_code', 'refresh_token'],
        redirect_uris: consoles.map((url) => `${url}/oidc/callback`),
        post_logout_redirect_uris: consoles.map((url) => `${url}/`),
      },
    ],
    cookies: { keys: ['only for tests'] },
    pkce: { required: () => true },
    ttl: {
      AccessToken: lifetime,
      IdToken: lifetime,
      RefreshToken: 3600,
      Grant: 3600,
      Session: 3600,
      Interaction: 3600,
    },
    findAccount: (_, id) => (removed.has(id) ? undefined : { accountId: id, claims: () => ({ sub: id }) }),
    issueRefreshToken: () => behaviour.hasRefreshTokens,
    rotateRefreshToken: true,
    renderError: (context, error) => {
      context.body = error;
    },
    features: {
      devInteractions: { enabled: false },
      revocation: { enabled: true },
      rpInitiatedLogout: {
        logoutSource: (context, form) => {
          context.body = `<!doctype html>${form}<button form="op.logoutForm" name="logout" value="yes">Sign out</button>`;
        },
      },
      resourceIndicators: {
        defaultResource: () => BROKERS,
        useGrantedResource: () => true,
        getResourceServerInfo: () => ({ scope: '', audience: behaviour.audience, accessTokenFormat: 'jwt' }),
      },
    },
  };
}

async function interact(provider: Provider, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const accountId = new URL(request.url!, provider.issuer).searchParams.get('name');
  if (accountId === null) {
    response.setHeader('content-type', 'text/html');
    response.end('<!doctype html><form><input name="name" aria-label="Name"><button>Sign in</button></form>');
    return;
  }
  const grant = new provider.Grant({ accountId, clientId: CLIENT.id });
  grant.addOIDCScope('openid');
  await provider.interactionFinished(request, response, {
    login: { accountId },
    consent: { grantId: await grant.save() },
  });
}
