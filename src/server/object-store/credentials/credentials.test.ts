import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { HttpConnections } from '../http-exchange.ts';
import { NO_AWS_SETUP, startMockServer } from '../mock-server.test-support.ts';
import { readAuthorities, readToken } from './aws-files.ts';
import { AwsSettings, awsHost, type Environment } from './aws-settings.ts';
import { CredentialCache } from './credential-cache.ts';
import { containerUrl } from './credential-services.ts';
import { findCredentials } from './find-credentials.ts';

const directory = makeTemporaryDirectory('sluice-aws');
after(() => rmSync(directory, { recursive: true }));
const EXPIRATION = '2099-01-01T00:00:00Z';

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

function json(id: string): string {
  return JSON.stringify({ AccessKeyId: id, SecretAccessKey: 's', Token: 't', Expiration: EXPIRATION });
}

/**
 * One mock serves as STS, the container agent and the metadata service. Each key ID that it returns identifies the
 * request.
 */
async function setUp(context: TestContext) {
  const address = await startMockServer(context, ({ method, url = '', headers }, response, body) => {
    const form = new URLSearchParams(body);
    if (form.get('RoleArn') === 'denied')
      return response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
    if (method === 'POST') {
      const caller = form.get('WebIdentityToken') ?? /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1];
      const id = `<AccessKeyId>${form.get('RoleArn')}-by-${caller}</AccessKeyId>`;
      return response.end(`${id}<SecretAccessKey>s</SecretAccessKey><Expiration>${EXPIRATION}</Expiration>`);
    }
    if (url === '/container') return response.end(json(`container-${headers.authorization}`));
    if (method === 'PUT') return response.end('session');
    if (headers['x-aws-ec2-metadata-token'] !== 'session') return response.writeHead(401).end();
    return response.end(url.endsWith('/security-credentials/') ? 'node\n' : json(`instance-${url.split('/').at(-1)}`));
  });
  const connections = new HttpConnections(systemClock);
  context.after(() => connections.close());
  const mocks = { ...NO_AWS_SETUP, AWS_ENDPOINT_URL_STS: address, AWS_EC2_METADATA_SERVICE_ENDPOINT: address };
  const { signal } = new AbortController();
  const find = (env: Environment) =>
    findCredentials({
      settings: new AwsSettings({ ...mocks, ...env }),
      region: 'eu-west-1',
      connections,
      clock: systemClock,
      signal,
    });
  return { address, find };
}

test('credential providers are tried in the same order as in the AWS tools', async (context) => {
  const { address, find } = await setUp(context);
  await assert.rejects(find({}), /found no credentials/);
  const env: Record<string, string> = {};
  for (const [id, more] of [
    ['instance-node', { AWS_EC2_METADATA_DISABLED: 'false' }],
    [
      'container-pod',
      {
        AWS_CONTAINER_CREDENTIALS_FULL_URI: `${address}/container`,
        AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file('pod', 'pod\n'),
      },
    ],
    [
      'config',
      { AWS_CONFIG_FILE: file('config', '[default]\r\naws_access_key_id=config\r\naws_secret_access_key=s\r\n') },
    ],
    [
      'shared',
      {
        AWS_SHARED_CREDENTIALS_FILE: file(
          'shared',
          '# keys\n[default]\n  aws_access_key_id = shared ; new\n  aws_secret_access_key = s\n',
        ),
      },
    ],
    ['web-by-jwt', { AWS_WEB_IDENTITY_TOKEN_FILE: file('jwt', 'jwt'), AWS_ROLE_ARN: 'web' }],
    ['variable', { AWS_ACCESS_KEY_ID: 'variable', AWS_SECRET_ACCESS_KEY: 's' }],
  ] as const) {
    assert.equal((await find(Object.assign(env, more))).accessKeyId, id);
  }
  const { sessionToken, expiresMs } = await find({ AWS_EC2_METADATA_DISABLED: 'false' });
  assert.deepEqual([sessionToken, expiresMs], ['t', Date.parse(EXPIRATION)]);
});

test('profiles can run credential processes and assume roles, and errors identify the problem', async (context) => {
  const { find } = await setUp(context);
  const print = `${process.platform === 'win32' ? 'type' : 'cat'} "${file('output', json('program'))}"`;
  const profiles = {
    program: `credential_process = ${print}`,
    first: 'role_arn = one\nsource_profile = program',
    second: 'role_arn = two\nsource_profile = first',
    own: 'role_arn = own\nsource_profile = own\naws_access_key_id = key\naws_secret_access_key = s',
    circle: 'role_arn = one\nsource_profile = circle',
    denied: 'role_arn = denied\nsource_profile = program',
    broken: 'credential_process = echo no session >&2 && exit 1',
    sso: 'sso_session = company',
    mfa: 'mfa_serial = phone\naws_access_key_id = plain\naws_secret_access_key = s',
    helped: `sso_session = company\ncredential_process = ${process.platform === 'win32' ? 'cd . &' : 'true ;'} ${print}`,
    half: 'aws_access_key_id = key',
  };
  const text = Object.entries(profiles).map(([name, lines]) => `[profile ${name}]\n${lines}\n`);
  const env = { AWS_CONFIG_FILE: file('profiles', text.join('')), PATH: process.env.PATH };
  const idOf = async (name: string) => (await find({ ...env, AWS_PROFILE: name })).accessKeyId;
  assert.deepEqual([await idOf('second'), await idOf('own')], ['two-by-one-by-program', 'own-by-key']);
  assert.deepEqual([await idOf('mfa'), await idOf('helped')], ['plain', 'program']);
  for (const [name, message] of [
    ['circle', /no credentials to assume/],
    ['denied', /403 AccessDenied/],
    ['broken', /failed: no session/],
    ['sso', /sso_session, which is not supported/],
    ['half', /only one of/],
    ['typo', /AWS profile typo does not exist/],
  ] as const) {
    await assert.rejects(idOf(name), { code: 'OBJECT_STORE_MISCONFIGURED', message });
  }
});

test('a profile supplies the region, endpoint and addressing style', () => {
  const text =
    '[default]\ns3 =\n  addressing_style = path\nregion = a\nservices = own\n[services own]\ns3 =\n  endpoint_url = b\n';
  const settings = new AwsSettings({ ...NO_AWS_SETUP, AWS_CONFIG_FILE: file('nested', text), AWS_REGION: '' });
  assert.deepEqual(
    [settings.region, settings.endpoint('S3'), settings.profile().get('s3.addressing_style')],
    ['a', 'b', 'path'],
  );
});

test('a container credentials agent on another host requires TLS', () => {
  const settings = new AwsSettings({ AWS_CONTAINER_CREDENTIALS_FULL_URI: 'http://agent.invalid/' });
  assert.throws(() => containerUrl(settings), /without TLS/);
});

test('credentials are refreshed early, and stay in use while their provider is unavailable', async () => {
  const clock = new SimulatedClock();
  let [calls, isAway] = [0, false];
  const cache = new CredentialCache(async () => {
    calls++;
    if (isAway) throw new Error('away');
    return { accessKeyId: `key-${calls}`, secretAccessKey: 's', expiresMs: clock.wallMs() + 60 * 60_000 };
  }, clock);
  const idsAfter = async (minutes: number): Promise<string> => {
    clock.advance(minutes * 60_000);
    const found = await Promise.all([cache.get(), cache.get()]);
    await new Promise(setImmediate);
    return `${found[0].accessKeyId} after ${calls}`;
  };
  assert.deepEqual(
    [await idsAfter(0), await idsAfter(49), await idsAfter(2)],
    ['key-1 after 1', 'key-1 after 1', 'key-1 after 2'],
  );
  isAway = true;
  assert.equal(await idsAfter(55), 'key-2 after 3');
  await assert.rejects(idsAfter(5), /away/);
});

test('profile and token files are parsed regardless of encoding and formatting variations', async (context) => {
  const { find } = await setUp(context);
  const text = '[profile  "a b"]# old\nAWS_ACCESS_KEY_ID: key\naws_secret_access_key = #a=b;c\n';
  const config = file('stale', '[profile a b]\naws_session_token = stale\n');
  const latin = Buffer.from(`# für Köln\n${text}`, 'latin1');
  for (const content of [text, latin, text.replaceAll('\n', '\r'), Buffer.from(`\ufeff${text}`, 'utf16le')]) {
    const env = { AWS_CONFIG_FILE: config, AWS_SHARED_CREDENTIALS_FILE: file('typed', content), AWS_PROFILE: 'a b' };
    assert.deepEqual(await find(env), { accessKeyId: 'key', secretAccessKey: '#a=b;c', sessionToken: undefined });
  }
  assert.equal(readToken(file('wide', Buffer.from('\ufeffa.b\r\n', 'utf16le')), 'a token'), 'a.b');
  for (const content of ['', 'secret\nsecret'])
    assert.throws(() => readToken(file('bad', content), 'a token'), /bad does not contain a token$/);
  const unmarked = file('unmarked', Buffer.from('a.b', 'utf16le'));
  for (const read of [() => readToken(unmarked, 'a token'), () => readAuthorities(unmarked)])
    assert.throws(read, /unmarked: line 1 .* UTF-16 without a byte-order mark/);
  assert.throws(() => readAuthorities(file('key', '-----BEGIN PRIVATE KEY-----')), /contains no certificate/);
});

test('AWS host names depend on the partition, FIPS and dual-stack settings', () => {
  for (const [region, variables, s3, sts] of [
    ['cn-north-1', [], 's3.R.amazonaws.com.cn', 'sts.R.amazonaws.com.cn'],
    ['eusc-de-east-1', [], 's3.R.amazonaws.eu', 'sts.R.amazonaws.eu'],
    ['us-gov-west-1', ['FIPS'], 's3-fips.R.amazonaws.com', 'sts.R.amazonaws.com'],
    ['us-east-2', ['FIPS', 'DUALSTACK'], 's3-fips.dualstack.R.amazonaws.com', 'sts-fips.R.api.aws'],
  ] as const) {
    const env = Object.fromEntries(variables.map((name) => [`AWS_USE_${name}_ENDPOINT`, 'true']));
    const { hostVariant } = new AwsSettings({ ...NO_AWS_SETUP, ...env });
    const hosts = (['s3', 'sts'] as const).map((each) => awsHost(each, region, hostVariant).replace(region, 'R'));
    assert.deepEqual(hosts, [s3, sts]);
  }
});
