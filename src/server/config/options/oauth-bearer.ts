/** Options of the SASL mechanism OAUTHBEARER. */
import { refused } from '../effect.ts';
import { bool, className, int, list, long, password, string } from '../option.ts';

const OAUTH = { perListener: true } as const;
const PACKAGE = 'org.apache.kafka.common.security.oauthbearer';
const JAVA_TOKENS = (accepted: readonly string[]) =>
  refused({
    accepted: ['', ...accepted.map((name) => `${PACKAGE}.${name}`)],
    why: 'Sluice cannot run Java classes',
    remedy: 'Remove it.',
  });

/** How the broker verifies the tokens of clients. */
const verification = {
  'sasl.oauthbearer.jwks.endpoint.url': string(
    { ...OAUTH, default: null },
    'URL (https, http or file) of the keys that verify tokens.',
  ),
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': long(
    { ...OAUTH, default: 3600000, min: 1 },
    'Interval at which the keys are read again.',
  ),
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms': long(
    { ...OAUTH, default: 100, min: 0 },
    'Pause before the keys are read again after a failure. It doubles with each further one.',
  ),
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms': long(
    { ...OAUTH, default: 10000, min: 0 },
    'Longest pause after a failure.',
  ),
  'sasl.oauthbearer.expected.audience': list(
    { ...OAUTH, default: '', mayBeEmpty: true },
    'Tokens must be for one of these audiences.',
  ),
  'sasl.oauthbearer.expected.issuer': string({ ...OAUTH, default: null }, 'Tokens must have this issuer.'),
  'sasl.oauthbearer.allow.unverified.audience': bool(
    { ...OAUTH, default: false },
    'Accept tokens for any audience if none is expected.',
  ),
  'sasl.oauthbearer.allow.unverified.issuer': bool(
    { ...OAUTH, default: false },
    'Accept tokens of any issuer if none is expected.',
  ),
  'sasl.oauthbearer.clock.skew.seconds': int(
    { ...OAUTH, default: 30, min: 0 },
    'Allowed difference between the clocks of the broker and the identity provider.',
  ),
  'sasl.oauthbearer.sub.claim.name': string({ ...OAUTH, default: 'sub' }, 'Claim with the name of the user.'),
  'sasl.oauthbearer.scope.claim.name': string({ ...OAUTH, default: 'scope' }, 'Claim with the scopes of a token.'),
  'sasl.oauthbearer.jwt.validator.class': className(
    {
      default: `${PACKAGE}.DefaultJwtValidator`,
      effect: JAVA_TOKENS(['DefaultJwtValidator', 'BrokerJwtValidator']),
    },
    'Java class that verifies tokens.',
  ),
} as const;

/** How the broker gets tokens for its connections to other brokers. */
const login = {
  'sasl.oauthbearer.token.endpoint.url': string(
    { ...OAUTH, default: null },
    'URL (https or http) where this broker gets tokens for other brokers, or that of a file with a token.',
  ),
  'sasl.oauthbearer.client.credentials.client.id': string(
    { ...OAUTH, default: null },
    'Client id of this broker at the identity provider.',
  ),
  'sasl.oauthbearer.client.credentials.client.secret': password(OAUTH, 'Secret for the client id.'),
  'sasl.oauthbearer.scope': string({ ...OAUTH, default: null }, 'Scope of the requested tokens.'),
  'sasl.oauthbearer.header.urlencode': bool(
    { ...OAUTH, default: false },
    'Encode client id and secret as RFC 6749 says.',
  ),
  'sasl.oauthbearer.assertion.file': string(
    { ...OAUTH, default: null },
    'File with a signed assertion that replaces the secret.',
  ),
  'sasl.oauthbearer.assertion.private.key.file': string(
    { ...OAUTH, default: null },
    'Private key in PEM format that signs assertions.',
  ),
  'sasl.oauthbearer.assertion.private.key.passphrase': password(OAUTH, 'Password of the private key.'),
  'sasl.oauthbearer.assertion.template.file': string(
    { ...OAUTH, default: null },
    'JSON file with a header and a payload for assertions.',
  ),
  'sasl.oauthbearer.assertion.algorithm': string(
    { ...OAUTH, default: 'RS256', allowed: ['ES256', 'RS256'], ignoreCase: true },
    'Algorithm that signs assertions.',
  ),
  'sasl.oauthbearer.assertion.claim.iss': string(
    { ...OAUTH, default: null },
    'Issuer of assertions. If it is set, this broker signs assertions.',
  ),
  'sasl.oauthbearer.assertion.claim.sub': string({ ...OAUTH, default: null }, 'Subject of assertions.'),
  'sasl.oauthbearer.assertion.claim.aud': string({ ...OAUTH, default: null }, 'Audience of assertions.'),
  'sasl.oauthbearer.assertion.claim.exp.seconds': int(
    { ...OAUTH, default: 300, min: 0, max: 86400 },
    'How long assertions are valid.',
  ),
  'sasl.oauthbearer.assertion.claim.nbf.seconds': int(
    { ...OAUTH, default: 60, min: 0, max: 3600 },
    'How long before their creation assertions are valid.',
  ),
  'sasl.oauthbearer.assertion.claim.jti.include': bool({ ...OAUTH, default: false }, 'Whether assertions have an id.'),
  'sasl.login.connect.timeout.ms': int(
    { ...OAUTH, default: null },
    'Time for the connection to the identity provider. With sasl.login.read.timeout.ms, the time limit for a request.',
  ),
  'sasl.login.read.timeout.ms': int(
    { ...OAUTH, default: null },
    'Time for the response of the identity provider. If neither this nor sasl.login.connect.timeout.ms is set, a request times out after 10 seconds.',
  ),
  'sasl.login.retry.backoff.ms': long(
    { ...OAUTH, default: 100 },
    'Pause before a token is requested again. It doubles with each further retry.',
  ),
  'sasl.login.retry.backoff.max.ms': long({ ...OAUTH, default: 10000 }, 'How long the request is retried.'),
  'sasl.oauthbearer.jwt.retriever.class': className(
    {
      default: `${PACKAGE}.DefaultJwtRetriever`,
      effect: JAVA_TOKENS(['DefaultJwtRetriever', 'ClientCredentialsJwtRetriever', 'FileJwtRetriever']),
    },
    'Java class that requests tokens.',
  ),
} as const;

export const oauthBearerOptions = { ...verification, ...login } as const;
