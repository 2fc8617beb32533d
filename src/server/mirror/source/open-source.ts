/** Connects to a mirror's source using the stored credentials. */

import type { ConnectionOptions } from 'node:tls';
import type { MirrorLogin } from '../../../client/admin/mirror-types.ts';
import { checked } from '../../../client/base/arguments.ts';
import { type SaslCredentials, tokenSource } from '../../../client/base/credentials.ts';
import { Cluster } from '../../../client/cluster/cluster.ts';
import type { ClientDependencies } from '../../../client/cluster/dependencies.ts';
import { mirrorLogin } from '../../../client/public/admin/mirror-arguments.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { shownUrl } from '../../../common/base/text/url-credentials.ts';
import type { Environment } from '../../config/config-providers.ts';
import { mskRegionOf } from '../../object-store/credentials/msk-hosts.ts';
import { mskTokenSource } from '../../object-store/credentials/msk-tokens.ts';

const KEYS_REMEDY =
  'Use an access key: set sasl.username to the access key ID and sasl.password to the secret access key.';

interface BrokerSettings {
  /** sluice.mirror.token.endpoints */
  readonly tokenEndpoints: readonly string[];
  readonly env?: Environment;
}

/** Connects lazily. If the credentials are unusable, throws a SluiceError that contains no secrets. */
export function openSource(
  from: string,
  login: MirrorLogin,
  dependencies: ClientDependencies,
  { tokenEndpoints, env = process.env }: BrokerSettings,
): Cluster {
  const { tls, sasl } = checked('login', login, mirrorLogin);
  const open = (credentials: SaslCredentials | undefined, connect = dependencies.connect): Cluster =>
    new Cluster(
      {
        bootstrapServers: from,
        clientId: 'sluice-mirror',
        pushMetrics: false,
        tracing: false,
        ...(tls && { tls: tlsOptions(tls) }),
        ...(credentials && { sasl: credentials }),
      },
      { ...dependencies, connect },
    );
  if (sasl?.mechanism === 'OAUTHBEARER') {
    const token = tokenSource(sasl);
    checkEndpoint(new URL(sasl.tokenEndpoint), tokenEndpoints);
    return open({ mechanism: 'OAUTHBEARER', token });
  }
  if (sasl?.mechanism !== 'AWS_MSK_IAM') return open(sasl);

  const { region, accessKeyId, secretAccessKey, sessionToken } = sasl;
  const search = { env, clock: dependencies.clock, signal: () => cluster.closing, user: 'mirror' } as const;
  if (accessKeyId && secretAccessKey) {
    const keys = { accessKeyId, secretAccessKey, sessionToken };
    return open({ mechanism: 'OAUTHBEARER', token: mskTokenSource(region, keys, search) });
  }
  if (accessKeyId || secretAccessKey || sessionToken)
    throw rejection('an access key requires both an access key ID and a secret access key');
  // A token is valid for any cluster in the region, so a token for the broker's own role must only be sent to AWS.
  if (!tls || tls.ca || tls.checksHostName === false)
    throw rejection(
      "the brokers' own AWS credentials require TLS with the default CAs (no truststore) and host name verification",
    );
  const token = mskTokenSource(region, undefined, search);
  const cluster: Cluster = open({ mechanism: 'OAUTHBEARER', token }, async (options) => {
    if (mskRegionOf(options.host) === region) return dependencies.connect(options);
    throw rejection(
      `the brokers' own AWS credentials can only be used with Amazon MSK in ${region}, not with ${options.host}`,
    );
  });
  return cluster;
}

/**
 * Enforces the allowlist. A broker may reach services that the mirror's creator cannot, and it forwards their tokens to
 * the source.
 */
function checkEndpoint(url: URL, allowed: readonly string[]): void {
  if (allowed.some((each) => URL.canParse(each) && new URL(each).href === url.href)) return;
  throw new SluiceError('POLICY_VIOLATION', `mirrors are not allowed to request tokens from ${shownUrl(url)}`, {
    remedy: 'Add the full URL to sluice.mirror.token.endpoints on every broker, and restart the brokers.',
  });
}

function tlsOptions({ ca, cert, key, passphrase, checksHostName }: NonNullable<MirrorLogin['tls']>): ConnectionOptions {
  return {
    rejectUnauthorized: true,
    ...(ca && { ca, allowPartialTrustChain: true }),
    ...(cert && { cert }),
    ...(key && { key }),
    ...(passphrase && { passphrase }),
    ...(checksHostName === false && { checkServerIdentity: () => undefined }),
  };
}

function rejection(message: string): SluiceError {
  return new SluiceError('INVALID_OPTION', message, { remedy: KEYS_REMEDY });
}
