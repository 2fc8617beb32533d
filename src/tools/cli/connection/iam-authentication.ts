/**
 * Supports the settings of the AWS library for MSK IAM authentication. Commands, the console and mirror sources all
 * accept them.
 */
import { parseBootstrapServers } from '../../../client/base/bootstrap.ts';
import { systemClock } from '../../../common/base/clock.ts';
import type { Environment } from '../../../server/config/config-providers.ts';
import { mskRegionOf } from '../../../server/object-store/credentials/msk-hosts.ts';
import { type ClientProperties, invalidSetting } from './client-settings.ts';

export const AWS_MSK_IAM = 'AWS_MSK_IAM';

const CLASSES = 'software.amazon.msk.auth.iam.';
const HANDLERS = ['sasl.client.callback.handler.class', 'sasl.login.callback.handler.class'];
/** The library's other options select a different identity. */
const OPTIONS = ['awsRegion', 'awsDebugCreds', 'awsMaxRetries', 'awsMaxBackOffTimeMs'];
const PROFILE_OPTION = 'awsProfileName';

export interface IamSettings {
  readonly region: string;
  readonly accessKeyId?: string;
  readonly secretAccessKey?: string;
}

interface IamContext {
  readonly origin: string;
  readonly brokers: string | undefined;
  /** The options in `sasl.jaas.config`. */
  readonly jaas: ClientProperties;
}

/** A callback handler from the AWS library implies IAM, even if the mechanism is OAUTHBEARER. */
export function withIamMechanism(written: ClientProperties): ClientProperties {
  const handlers = HANDLERS.filter((name) => written.get(name)?.startsWith(CLASSES));
  if (handlers.length === 0) return written;
  const others = [...written].filter(([name]) => !handlers.includes(name) && name !== 'sasl.mechanisms');
  return new Map([...others, ['sasl.mechanism', AWS_MSK_IAM]]);
}

/**
 * Returns a function that creates a token for each authentication, using the AWS credentials of the user running the
 * command.
 */
export function iamTokenSource(
  properties: ClientProperties,
  context: IamContext,
  environment: Environment,
): () => Promise<string> {
  const jaas = new Map(context.jaas);
  const profile = jaas.get(PROFILE_OPTION);
  jaas.delete(PROFILE_OPTION);
  const { region, accessKeyId, secretAccessKey } = iamSettings(
    properties,
    { ...context, jaas },
    {
      defaultRegion: environment['AWS_REGION'] || environment['AWS_DEFAULT_REGION'],
      unsupported: `is not supported; put the identity in an AWS profile and select it with ${PROFILE_OPTION}`,
    },
  );
  if ((accessKeyId === undefined) !== (secretAccessKey === undefined))
    throw invalidSetting(context.origin, accessKeyId ? 'sasl.password' : 'sasl.username', 'is missing');
  const keys = accessKeyId && secretAccessKey ? { accessKeyId, secretAccessKey } : undefined;
  // As in the AWS library, a profile named in the file overrides credentials in environment variables.
  const noIdentity = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '', AWS_WEB_IDENTITY_TOKEN_FILE: '' };
  const env = profile ? { ...environment, ...noIdentity, AWS_PROFILE: profile } : environment;
  const { signal } = new AbortController();
  let source: (() => Promise<string>) | undefined;
  return async () => {
    const { mskTokenSource } = await import('../../../server/object-store/credentials/msk-tokens.ts');
    source ??= mskTokenSource(region, keys, { env, clock: systemClock, signal: () => signal, user: 'command' });
    return source();
  };
}

/** `unsupported` is the error text for an option that would select a different identity. */
export function iamSettings(
  properties: ClientProperties,
  { origin, brokers, jaas }: IamContext,
  { defaultRegion, unsupported }: { readonly defaultRegion?: string | undefined; readonly unsupported: string },
): IamSettings {
  if (properties.get('security.protocol')?.toUpperCase() !== 'SASL_SSL')
    throw invalidSetting(origin, 'security.protocol', 'must be SASL_SSL for IAM');
  for (const name of jaas.keys()) if (!OPTIONS.includes(name)) throw invalidSetting(origin, name, unsupported);
  const host = brokers === undefined ? 'the address' : parseBootstrapServers(brokers)[0]!.host;
  const region = jaas.get('awsRegion') ?? mskRegionOf(host) ?? defaultRegion;
  if (!region)
    throw invalidSetting(
      origin,
      'sasl.jaas.config',
      `needs awsRegion="...", because ${host} does not include a region`,
    );
  const [accessKeyId, secretAccessKey] = [properties.get('sasl.username'), properties.get('sasl.password')];
  return { region, ...(accessKeyId && { accessKeyId }), ...(secretAccessKey && { secretAccessKey }) };
}
