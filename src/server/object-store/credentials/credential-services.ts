/**
 * Obtains credentials from STS, the container credentials agent, the instance metadata service or an external process.
 */
import type * as ChildProcess from 'node:child_process';
import type { Clock } from '../../../common/base/clock.ts';
import type { HttpResponse } from '../../../common/base/http-client/http-client.ts';
import { loadPackage } from '../../../common/base/process/load-package.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import { type HttpConnections, parseHttpUrl, type StoreRequest } from '../http-exchange.ts';
import { storeMisconfigured, storeUnavailable } from '../object-store.ts';
import { textOf } from '../xml.ts';
import { readToken } from './aws-files.ts';
import { type AwsSettings, awsHost } from './aws-settings.ts';
import { type Credentials, signRequest } from './sign-request.ts';

export interface CredentialContext {
  readonly settings: AwsSettings;
  readonly region: string;
  /** Used for roles whose settings specify no session name. Defaults to a new name each time. */
  readonly sessionName?: string;
  readonly connections: HttpConnections;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const SERVICE_TIMEOUT_MS = 10_000;
/** Matches the AWS tools. Kept short because outside AWS there is no metadata service to respond. */
const INSTANCE_TIMEOUT_MS = 1000;
const PROCESS_TIMEOUT_MS = 60_000;
const ECS_AGENT = '169.254.170.2';
/** Loopback addresses and the ECS and EKS agents. */
const CONTAINER_HOSTS = /^(localhost|127(\.\d+){3}|\[::1\]|169\.254\.170\.23?|\[fd00:ec2::23\])$/;

/**
 * Calls AssumeRole if there is a `caller`, and otherwise AssumeRoleWithWebIdentity. Undefined parameters are omitted.
 */
export async function assumeRole(
  context: CredentialContext,
  parameters: Readonly<Record<string, string | undefined>>,
  caller?: Credentials,
): Promise<Credentials> {
  const { settings, region, clock } = context;
  const url = parseHttpUrl(
    settings.endpoint('STS') ?? `https://${awsHost('sts', region, settings.hostVariant)}`,
    'the STS endpoint',
  );
  const form = new URLSearchParams({
    Action: caller === undefined ? 'AssumeRoleWithWebIdentity' : 'AssumeRole',
    Version: '2011-06-15',
    RoleSessionName: context.sessionName ?? `sluice-${clock.wallMs()}`,
  });
  for (const [name, value] of Object.entries(parameters)) if (value !== undefined) form.set(name, value);
  const request = {
    url,
    method: 'POST',
    headers: { 'content-type': 'application/x-www-form-urlencoded' },
    body: `${form}`,
  };
  const headers = caller
    ? await signRequest({ ...request, service: 'sts', region }, caller, clock.wallMs())
    : request.headers;
  const source = `STS, for the role ${form.get('RoleArn')},`;
  const text = await ask(context, source, { ...request, headers, body: Buffer.from(request.body) });
  return credentialsOf(source, (name) => textOf(text, name));
}

/** Returns undefined if the environment provides no container credentials. */
export function containerUrl(settings: AwsSettings): URL | undefined {
  const path = settings.variable('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI');
  const text =
    path === undefined ? settings.variable('AWS_CONTAINER_CREDENTIALS_FULL_URI') : `http://${ECS_AGENT}${path}`;
  if (text === undefined) return undefined;
  const url = parseHttpUrl(text, 'the container credentials URI');
  if (url.protocol === 'https:' || CONTAINER_HOSTS.test(url.hostname)) return url;
  throw storeMisconfigured(
    `credentials would be fetched from ${url.host} without TLS`,
    'Use https:// in AWS_CONTAINER_CREDENTIALS_FULL_URI.',
  );
}

export async function containerCredentials(context: CredentialContext, url: URL): Promise<Credentials> {
  const file = context.settings.variable('AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE');
  const authorization = file
    ? readToken(file, "the container's token")
    : context.settings.variable('AWS_CONTAINER_AUTHORIZATION_TOKEN');
  const source = 'the container credentials agent';
  return fromJson(
    source,
    await ask(context, source, { url, method: 'GET', headers: authorization ? { authorization } : {}, isDirect: true }),
  );
}

/** Undefined if the instance metadata service is turned off. */
export function instanceUrl(settings: AwsSettings): URL | undefined {
  if (settings.variable('AWS_EC2_METADATA_DISABLED')?.toLowerCase() === 'true') return undefined;
  const usesIpv6 = settings.setting('ec2_metadata_service_endpoint_mode')?.toLowerCase() === 'ipv6';
  const text =
    settings.setting('ec2_metadata_service_endpoint') ??
    (usesIpv6 ? 'http://[fd00:ec2::254]' : 'http://169.254.169.254');
  return parseHttpUrl(text, 'AWS_EC2_METADATA_SERVICE_ENDPOINT');
}

/** IMDSv2. */
export async function instanceCredentials(context: CredentialContext, base: URL): Promise<Credentials> {
  const source = 'the instance metadata service';
  const send = (method: string, path: string, headers: Record<string, string>): Promise<string> =>
    ask(
      context,
      source,
      { url: new URL(`/latest/${path}`, base), method, headers, isDirect: true },
      INSTANCE_TIMEOUT_MS,
    );
  const token = await send('PUT', 'api/token', { 'x-aws-ec2-metadata-token-ttl-seconds': '60' });
  const headers = { 'x-aws-ec2-metadata-token': token.trim() };
  const roles = 'meta-data/iam/security-credentials/';
  const [role] = (await send('GET', roles, headers)).trim().split('\n');
  return fromJson(source, await send('GET', roles + role, headers));
}

export function processCredentials({ settings, signal }: CredentialContext, command: string): Promise<Credentials> {
  const { exec } = loadPackage('node:child_process') as typeof ChildProcess;
  return new Promise<string>((resolve, reject) => {
    exec(command, { env: settings.env, timeout: PROCESS_TIMEOUT_MS, signal }, (error, output, errors) => {
      if (error === null) return resolve(output);
      // Do not use the error's own message. It includes the command line, which may contain a secret.
      const reason = clipText(errors.trim()) || `it exited with ${error.signal ?? error.code}`;
      reject(
        storeMisconfigured(`credential_process failed: ${reason}`, 'To see why, run the command as the same user.'),
      );
    }).stdin?.end();
  }).then((output) => fromJson('credential_process', output));
}

async function ask(
  { connections, signal }: CredentialContext,
  source: string,
  request: Omit<StoreRequest, 'signal' | 'stallTimeoutMs'>,
  stallTimeoutMs = SERVICE_TIMEOUT_MS,
): Promise<string> {
  const response = await connections.exchange({ ...request, signal, stallTimeoutMs });
  if (response.status !== 200) throw rejection(source, response);
  return response.text;
}

function rejection(source: string, { status, text }: HttpResponse): Error {
  const code = textOf(text, 'Code') ?? '';
  const message = clipText(`${source} responded with ${status} ${code} ${textOf(text, 'Message') ?? ''}`.trim());
  if (status >= 500 || status === 429 || /Throttling|IDPCommunicationError/.test(code))
    return storeUnavailable(message);
  return storeMisconfigured(
    message,
    'Check that the role exists, and that this machine or account is allowed to assume it.',
  );
}

function fromJson(source: string, text: string): Credentials {
  let fields: Record<string, unknown> | null = null;
  try {
    fields = JSON.parse(text);
  } catch {
    // The parser's message quotes the text, which may be secret. `credentialsOf` reports the missing keys.
  }
  return credentialsOf(source, (name) => (typeof fields?.[name] === 'string' ? fields[name] : undefined));
}

function credentialsOf(source: string, field: (name: string) => string | undefined): Credentials {
  const [accessKeyId, secretAccessKey, expiration] = [
    field('AccessKeyId'),
    field('SecretAccessKey'),
    field('Expiration'),
  ];
  const expiresMs = expiration === undefined ? undefined : Date.parse(expiration);
  if (!accessKeyId || !secretAccessKey || Number.isNaN(expiresMs)) {
    throw storeMisconfigured(
      `${source} returned no valid credentials`,
      'It must return AccessKeyId and SecretAccessKey.',
    );
  }
  return { accessKeyId, secretAccessKey, sessionToken: field('SessionToken') ?? field('Token'), expiresMs };
}
