/** Builds a token source for a client or broker from Kafka's OAuth options. */
import { fileURLToPath } from 'node:url';
import { messageOf, SluiceError } from '../../base/errors.ts';
import type { FileSystem } from '../../base/files/file-system.ts';
import { parseUrl } from '../../base/text/url-credentials.ts';
import { signAssertion } from '../../security/oauth/client-assertion.ts';
import { createUnsecuredToken, prefixed } from '../../security/oauth/unsecured-tokens.ts';
import type { BearerToken } from '../../security/sasl/oauthbearer.ts';
import { readTrustStore, splitCertificates } from '../../security/tls/stores.ts';
import type { TokenSource } from './bearer-login.ts';
import { type ClientProof, TokenEndpoint, type TokenEndpointDependencies } from './token-endpoint.ts';

export interface TokenSettings {
  /** The value of an option, such as `sasl.oauthbearer.token.endpoint.url`. */
  readonly option: (name: TokenOption) => string | undefined;
  /** The options in `sasl.jaas.config`. */
  readonly jaas: ReadonlyMap<string, string>;
}

export const TOKEN_OPTIONS = [
  'sasl.oauthbearer.token.endpoint.url',
  'sasl.oauthbearer.client.credentials.client.id',
  'sasl.oauthbearer.client.credentials.client.secret',
  'sasl.oauthbearer.scope',
  'sasl.oauthbearer.header.urlencode',
  'sasl.oauthbearer.assertion.algorithm',
  'sasl.oauthbearer.assertion.claim.aud',
  'sasl.oauthbearer.assertion.claim.exp.seconds',
  'sasl.oauthbearer.assertion.claim.iss',
  'sasl.oauthbearer.assertion.claim.jti.include',
  'sasl.oauthbearer.assertion.claim.nbf.seconds',
  'sasl.oauthbearer.assertion.claim.sub',
  'sasl.oauthbearer.assertion.file',
  'sasl.oauthbearer.assertion.private.key.file',
  'sasl.oauthbearer.assertion.private.key.passphrase',
  'sasl.oauthbearer.assertion.template.file',
  'sasl.login.connect.timeout.ms',
  'sasl.login.read.timeout.ms',
  'sasl.login.retry.backoff.ms',
  'sasl.login.retry.backoff.max.ms',
] as const;
export type TokenOption = (typeof TOKEN_OPTIONS)[number];

export interface TokenSettingsDependencies extends TokenEndpointDependencies {
  readonly fileSystem: Pick<FileSystem, 'readFile'>;
}

/** Throws SluiceError INVALID_CONFIG or KEY_STORE_UNREADABLE. */
export function tokenSourceOf(settings: TokenSettings, dependencies: TokenSettingsDependencies): TokenSource {
  const { option, jaas } = settings;
  const text = option('sasl.oauthbearer.token.endpoint.url');
  if (text === undefined) {
    if (jaas.keys().some((name) => name.startsWith('unsecuredLogin'))) {
      return () => createUnsecuredToken(jaas, dependencies);
    }
    throw invalid('sasl.oauthbearer.token.endpoint.url: is missing');
  }
  const url = httpOrFileUrl('sasl.oauthbearer.token.endpoint.url', text);
  const extensions = prefixed(jaas, 'extension_', (value) => value);
  const withExtensions = (value: string): BearerToken => ({ value, extensions });
  if (url.protocol === 'file:') {
    const path = fileURLToPath(url);
    return () => withExtensions(readText(path, dependencies).trim());
  }
  const endpoint = createEndpoint(url, settings, dependencies);
  return async () => withExtensions(await endpoint.token());
}

/** Parses a URL. Throws SluiceError INVALID_CONFIG unless it is one of http, https or file. */
export function httpOrFileUrl(name: string, text: string): URL {
  const url = parseUrl(text);
  if (url !== undefined && ['http:', 'https:', 'file:'].includes(url.protocol)) return url;
  throw invalid(`${name}: must be an http, https or file URL`);
}

function createEndpoint(url: URL, settings: TokenSettings, dependencies: TokenSettingsDependencies): TokenEndpoint {
  const { option, jaas } = settings;
  const timeouts = [option('sasl.login.connect.timeout.ms'), option('sasl.login.read.timeout.ms')].map(Number);
  const timeoutMs = timeouts.filter((each) => each > 0).reduce((sum, each) => sum + each, 0);
  const options = {
    url,
    clientId: option('sasl.oauthbearer.client.credentials.client.id') ?? jaas.get('clientId'),
    proof: proofOf(settings, dependencies),
    scope: option('sasl.oauthbearer.scope') ?? jaas.get('scope'),
    encodesCredentials: option('sasl.oauthbearer.header.urlencode') === 'true',
    ...(timeoutMs > 0 ? { timeoutMs } : {}),
    retryBackoffMs: Number(option('sasl.login.retry.backoff.ms') ?? 100),
    retryBackoffMaxMs: Number(option('sasl.login.retry.backoff.max.ms') ?? 10_000),
    ca: trustedCertificates(jaas, dependencies),
  };
  if (options.clientId === undefined && 'secret' in options.proof) throw missing('id', 'clientId');
  return new TokenEndpoint(options, dependencies);
}

/** As in Kafka, an assertion takes precedence over a secret, and an assertion file over one that is signed here. */
function proofOf(settings: TokenSettings, dependencies: TokenSettingsDependencies): ClientProof {
  const { option, jaas } = settings;
  const secret = option('sasl.oauthbearer.client.credentials.client.secret') ?? jaas.get('clientSecret');
  const file = option('sasl.oauthbearer.assertion.file');
  const issuer = option('sasl.oauthbearer.assertion.claim.iss');
  if (file !== undefined) return { assertion: async () => readText(file, dependencies).trim() };
  if (issuer !== undefined) return { assertion: assertionSigner(issuer, settings, dependencies) };
  if (secret === undefined) throw missing('secret', 'clientSecret');
  return { secret };
}

function assertionSigner(
  issuer: string,
  { option }: TokenSettings,
  dependencies: TokenSettingsDependencies,
): () => Promise<string> {
  const keyFile = option('sasl.oauthbearer.assertion.private.key.file');
  if (keyFile === undefined) throw invalid('sasl.oauthbearer.assertion.private.key.file: is missing');
  const templateFile = option('sasl.oauthbearer.assertion.template.file');
  const options = {
    algorithm: option('sasl.oauthbearer.assertion.algorithm') ?? 'RS256',
    passphrase: option('sasl.oauthbearer.assertion.private.key.passphrase'),
    claims: {
      iss: issuer,
      sub: option('sasl.oauthbearer.assertion.claim.sub'),
      aud: option('sasl.oauthbearer.assertion.claim.aud'),
    },
    validSeconds: {
      before: Number(option('sasl.oauthbearer.assertion.claim.nbf.seconds') ?? 60),
      after: Number(option('sasl.oauthbearer.assertion.claim.exp.seconds') ?? 300),
    },
    hasId: option('sasl.oauthbearer.assertion.claim.jti.include') === 'true',
  };
  return async () => {
    // The files are read again for each assertion, because they can change.
    const privateKey = readText(keyFile, dependencies);
    const text = templateFile === undefined ? undefined : readText(templateFile, dependencies);
    try {
      const template = text === undefined ? undefined : JSON.parse(text);
      return await signAssertion({ ...options, privateKey, template }, dependencies.clock.wallMs());
    } catch (cause) {
      const message = `cannot sign the client assertion: ${messageOf(cause)}`;
      throw new SluiceError('AUTHENTICATION_FAILED', message, { cause, retriable: true });
    }
  };
}

export function trustedCertificates(
  jaas: ReadonlyMap<string, string>,
  { fileSystem }: Pick<TokenSettingsDependencies, 'fileSystem'>,
): readonly string[] | undefined {
  const certificates = jaas.get('ssl.truststore.certificates');
  if (certificates !== undefined) return splitCertificates(certificates);
  const path = jaas.get('ssl.truststore.location');
  if (path === undefined) return undefined;
  return readTrustStore({ path, content: fileSystem.readFile(path), password: jaas.get('ssl.truststore.password') });
}

function readText(path: string, { fileSystem }: TokenSettingsDependencies): string {
  try {
    return fileSystem.readFile(path).toString();
  } catch (cause) {
    throw new SluiceError('AUTHENTICATION_FAILED', `cannot read ${path}: ${messageOf(cause)}`, { cause });
  }
}

function missing(what: 'id' | 'secret', jaasName: string): SluiceError {
  return invalid(
    `sasl.oauthbearer.client.credentials.client.${what}: is missing, and so is ${jaasName} in sasl.jaas.config`,
  );
}

function invalid(message: string): SluiceError {
  return new SluiceError('INVALID_CONFIG', message);
}
