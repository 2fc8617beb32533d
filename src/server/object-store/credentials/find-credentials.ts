/**
 * The credential provider chain, in the same order as the AWS CLI. A provider that is configured but fails ends the
 * search.
 */
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { storeMisconfigured, storeUnavailable } from '../object-store.ts';
import { readToken } from './aws-files.ts';
import type { AwsSettings, Profile } from './aws-settings.ts';
import {
  assumeRole,
  type CredentialContext,
  containerCredentials,
  containerUrl,
  instanceCredentials,
  instanceUrl,
  processCredentials,
} from './credential-services.ts';
import type { Credentials } from './sign-request.ts';

const REMEDY =
  'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or attach an IAM role to the machine or pod.';
/** These settings require an interactive login. */
const LOGIN_SETTINGS = ['sso_session', 'sso_start_url', 'login_session'];
const MAX_ROLE_CHAIN = 8;

export async function findCredentials(context: CredentialContext): Promise<Credentials> {
  const { settings } = context;
  const found =
    fromVariables(settings) ??
    (settings.profile().has('role_arn') ? undefined : await fromWebIdentity(context)) ??
    (await fromProfile(context, settings.profileName, 0)) ??
    (await fromContainer(context)) ??
    (await fromInstance(context));
  if (found === undefined) throw storeMisconfigured('found no credentials for the bucket', REMEDY);
  return found;
}

function fromVariables(settings: AwsSettings): Credentials | undefined {
  return keysOf('the environment', (name) => settings.variable(name.toUpperCase()));
}

function keysOf(source: string, setting: (name: string) => string | undefined): Credentials | undefined {
  const [accessKeyId, secretAccessKey] = [setting('aws_access_key_id'), setting('aws_secret_access_key')];
  if (accessKeyId && secretAccessKey)
    return { accessKeyId, secretAccessKey, sessionToken: setting('aws_session_token') };
  if (!accessKeyId && !secretAccessKey) return undefined;
  throw storeMisconfigured(
    `${source} has only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`,
    'Set both or neither.',
  );
}

function fromWebIdentity(context: CredentialContext): Promise<Credentials> | undefined {
  const { settings } = context;
  const file = settings.variable('AWS_WEB_IDENTITY_TOKEN_FILE');
  if (file === undefined) return undefined;
  const role = settings.variable('AWS_ROLE_ARN');
  if (role === undefined)
    throw storeMisconfigured('AWS_WEB_IDENTITY_TOKEN_FILE is set without a role', 'Set AWS_ROLE_ARN.');
  return assumeRole(context, {
    RoleArn: role,
    RoleSessionName: settings.variable('AWS_ROLE_SESSION_NAME'),
    WebIdentityToken: readToken(file, 'the web identity token'),
  });
}

async function fromProfile(context: CredentialContext, name: string, depth: number): Promise<Credentials | undefined> {
  const profile = context.settings.profile(name);
  const keys = keysOf(`the AWS profile ${name}`, (setting) => profile.get(setting));
  // A source profile's keys take precedence over its role, so a profile can be its own source.
  if (keys !== undefined && depth > 0) return keys;
  const reject = (setting: string): Error =>
    storeMisconfigured(
      `the AWS profile ${name} uses ${setting}, which is not supported`,
      `Use another profile with: credential_process = aws configure export-credentials --profile ${name}`,
    );
  if (profile.has('role_arn')) {
    if (profile.has('mfa_serial')) throw reject('mfa_serial');
    return fromRole(context, name, profile, depth);
  }
  const command = profile.get('credential_process');
  if (keys !== undefined || command !== undefined) return keys ?? processCredentials(context, command!);
  const login = LOGIN_SETTINGS.find((setting) => profile.has(setting));
  if (login !== undefined) throw reject(login);
  return undefined;
}

async function fromRole(
  context: CredentialContext,
  name: string,
  profile: Profile,
  depth: number,
): Promise<Credentials> {
  const role = {
    RoleArn: profile.get('role_arn'),
    RoleSessionName: profile.get('role_session_name'),
    DurationSeconds: profile.get('duration_seconds'),
  };
  const file = profile.get('web_identity_token_file');
  if (file !== undefined)
    return assumeRole(context, { ...role, WebIdentityToken: readToken(file, 'the web identity token') });
  const [parent, source] = [profile.get('source_profile'), profile.get('credential_source')];
  let caller: Credentials | undefined;
  if (parent !== undefined && depth < MAX_ROLE_CHAIN) caller = await fromProfile(context, parent, depth + 1);
  else if (source === 'Environment') caller = fromVariables(context.settings);
  else if (source === 'EcsContainer') caller = await fromContainer(context);
  else if (source === 'Ec2InstanceMetadata') caller = await fromInstance(context);
  if (caller !== undefined) return assumeRole(context, { ...role, ExternalId: profile.get('external_id') }, caller);
  throw storeMisconfigured(
    `the AWS profile ${name} has no credentials to assume its role with`,
    'Check its source_profile or credential_source.',
  );
}

function fromContainer(context: CredentialContext): Promise<Credentials> | undefined {
  const url = containerUrl(context.settings);
  return url && containerCredentials(context, url);
}

function fromInstance(context: CredentialContext): Promise<Credentials> | undefined {
  const url = instanceUrl(context.settings);
  if (url === undefined) return undefined;
  return instanceCredentials(context, url).catch((cause: unknown) => {
    const message = `found no credentials for the bucket, including in the instance metadata service: ${messageOf(cause)}`;
    const remedy = `${REMEDY} A container on EC2 needs an instance metadata hop limit of 2.`;
    if (cause instanceof SluiceError && cause.retriable) throw storeUnavailable(message, { remedy, cause });
    throw storeMisconfigured(message, REMEDY, cause);
  });
}
