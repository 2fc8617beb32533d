import assert from 'node:assert/strict';
import { createHash, createHmac } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import type { MirrorLogin } from '../../../client/admin/mirror-types.ts';
import { systemDependencies } from '../../../client/cluster/dependencies.ts';
import { ScriptedBroker } from '../../../client/cluster/scripted-broker.test-support.ts';
import { systemClock } from '../../../common/base/clock.ts';
import { saslAuthenticate } from '../../../common/protocol/apis/sasl-authenticate.ts';
import { saslHandshake } from '../../../common/protocol/apis/sasl-handshake.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { CredentialCache } from '../../object-store/credentials/credential-cache.ts';
import { lastingCredentials, mskToken, ownCredentials } from '../../object-store/credentials/msk-tokens.ts';
import { NO_AWS_SETUP, startMockServer } from '../../object-store/mock-server.test-support.ts';
import { openSource } from './open-source.ts';

const IAM = { mechanism: 'AWS_MSK_IAM', region: 'eu-west-1' } as const;
const KEYS = { accessKeyId: 'AKIDEXAMPLE', secretAccessKey: 'right/secret', sessionToken: 'a+b/c=' };

const urlOf = (token: string): URL => new URL(Buffer.from(token, 'base64url').toString());
const tokenIn = (fields: readonly string[]): string => fields[1]!.replace('auth=Bearer ', '');

/** An implementation of Signature Version 4 that is independent of the signing library. */
function isSigned({ searchParams: query }: URL): boolean {
  const hash = (text: string): string => createHash('sha256').update(text).digest('hex');
  const date = query.get('X-Amz-Date')!;
  const scope = [date.slice(0, 8), IAM.region, 'kafka-cluster', 'aws4_request'];
  const covered = [...query].filter(([name]) => name !== 'X-Amz-Signature' && name !== 'User-Agent');
  const sorted = covered.map((pair) => pair.map(encodeURIComponent).join('=')).sort();
  const request = ['GET', '/', sorted.join('&'), 'host:kafka.eu-west-1.amazonaws.com', '', 'host', hash('')].join('\n');
  let key: Buffer = Buffer.from(`AWS4${KEYS.secretAccessKey}`);
  for (const part of [...scope, ['AWS4-HMAC-SHA256', date, scope.join('/'), hash(request)].join('\n')])
    key = createHmac('sha256', key).update(part).digest();
  return (
    query.get('X-Amz-Credential') === [KEYS.accessKeyId, ...scope].join('/') &&
    query.get('X-Amz-Signature') === key.toString('hex')
  );
}

async function startSource(context: TestContext, accepts = (fields: string[]) => isSigned(urlOf(tokenIn(fields)))) {
  const broker = await ScriptedBroker.start();
  context.after(() => broker.stop());
  const logins: string[][] = [];
  broker.serve(saslHandshake, () => ({ errorCode: ErrorCode.NONE, mechanisms: ['OAUTHBEARER'] }));
  broker.serve(saslAuthenticate, ({ authBytes }) => {
    const fields = authBytes.toString().split('\x01');
    logins.push(fields);
    return {
      errorCode: accepts(fields) ? ErrorCode.NONE : ErrorCode.SASL_AUTHENTICATION_FAILED,
      errorMessage: null,
      authBytes: Buffer.alloc(0),
    };
  });
  const logIn = async (login: MirrorLogin, tokenEndpoints: string[] = []): Promise<void> => {
    await using source = openSource(`127.0.0.1:${broker.port}`, login, systemDependencies, {
      tokenEndpoints,
      env: NO_AWS_SETUP,
    });
    await source.fetchMetadata([]);
  };
  return { logins, logIn };
}

test('a mock MSK cluster accepts only a token signed with the correct key', async (context) => {
  const { logins, logIn } = await startSource(context);
  await logIn({ sasl: { ...IAM, ...KEYS } });
  const query = urlOf(tokenIn(logins[0]!)).searchParams;
  assert.deepEqual(
    ['Action', 'X-Amz-Expires', 'X-Amz-Security-Token'].map((name) => query.get(name)),
    ['kafka-cluster:Connect', '900', KEYS.sessionToken],
  );
  await assert.rejects(logIn({ sasl: { ...IAM, ...KEYS, secretAccessKey: 'wrong' } }), {
    code: 'AUTHENTICATION_FAILED',
  });
});

test("the broker's own AWS credentials require verified TLS and an MSK host", async (context) => {
  const { logins, logIn } = await startSource(context);
  for (const tls of [undefined, { ca: 'another' }, { checksHostName: false }])
    await assert.rejects(logIn({ tls, sasl: IAM }), /require TLS with the default CAs/);
  await assert.rejects(logIn({ tls: {}, sasl: IAM }), /only be used with Amazon MSK/);
  await assert.rejects(
    logIn({ tls: {}, sasl: { ...IAM, accessKeyId: 'half' } }),
    /both an access key ID and a secret access key/,
  );
  assert.deepEqual(logins, []);
});

test('a token for a container role expires with its credentials', async (context) => {
  const Expiration = '2100-01-01T00:00:00Z';
  const role = { AccessKeyId: KEYS.accessKeyId, SecretAccessKey: KEYS.secretAccessKey, Token: 'session', Expiration };
  const agent = await startMockServer(context, (_, response) => response.end(JSON.stringify(role)));
  const env = { ...NO_AWS_SETUP, AWS_CONTAINER_CREDENTIALS_FULL_URI: agent };
  const search = { env, clock: systemClock, signal: () => context.signal, user: 'mirror' } as const;
  const credentials = await ownCredentials(IAM.region, search).get();
  const url = urlOf(await mskToken(IAM.region, credentials, Date.parse(Expiration) - 60_000));
  assert.ok(isSigned(url));
  assert.equal(url.searchParams.get('X-Amz-Expires'), '60');
});

test('authentication does not use credentials that are about to expire', async () => {
  let nowMs = 0;
  const clock = { ...systemClock, wallMs: () => nowMs };
  const cache = new CredentialCache(async () => ({ ...KEYS, expiresMs: nowMs + 900_000 }), clock);
  await lastingCredentials(cache, clock);
  nowMs = 880_000;
  assert.equal((await lastingCredentials(cache, clock)).expiresMs, 1_780_000);
});

test("OAUTHBEARER sends the provider's token with the extensions", async (context) => {
  const { logins, logIn } = await startSource(context, () => true);
  const tokenEndpoint = await startMockServer(context, (_, response) =>
    response.end('{"access_token":"abc","expires_in":600}'),
  );
  await logIn(
    {
      sasl: {
        mechanism: 'OAUTHBEARER',
        tokenEndpoint,
        clientId: 'a',
        clientSecret: 'b',
        extensions: { logicalCluster: 'c' },
      },
    },
    [tokenEndpoint],
  );
  assert.deepEqual(logins[0]!.slice(1, 3), ['auth=Bearer abc', 'logicalCluster=c']);
});

test('the error for malformed credentials does not reveal secrets', async (context) => {
  const { logIn } = await startSource(context);
  for (const login of [
    '4711',
    { registry: 'user:4711' },
    { sasl: { mechanism: 'PLAIN', username: 'a', password: 4711 } },
  ])
    await assert.rejects(
      logIn(login as never),
      ({ message }: Error) => /must be/.test(message) && !message.includes('4711'),
    );
});
