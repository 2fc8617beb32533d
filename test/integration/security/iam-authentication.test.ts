/** Commands and the console with a mock of MSK. The credentials come only from what each test sets up. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NO_AWS_SETUP } from '../../../src/server/object-store/mock-server.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { targetCluster } from '../../../src/tools/cli/connection/target-cluster.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { startIamGate } from '../../harness/mirror/iam-gate.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const INHERITED = Object.keys(process.env).filter((name) => name.startsWith('AWS_'));
const NO_KEYS = { ...Object.fromEntries(INHERITED.map((name) => [name, ''])), ...NO_AWS_SETUP };
const KEYS = { ...NO_KEYS, AWS_ACCESS_KEY_ID: 'VARIABLE', AWS_SECRET_ACCESS_KEY: 'secret', AWS_REGION: 'us-east-2' };
const DOCUMENTED = blocksOf('guides/security.md', 'Amazon MSK with IAM', 'properties')[0]!;

const withOptions = (options: string): string => DOCUMENTED.replace('required;', `required ${options};`);
/** The access key and the region. */
const signerOf = (token: URL): string => token.searchParams.get('X-Amz-Credential')!.replace(/\/\d+\/([^/]+).*/, ' $1');

async function startMsk(context: TestContext) {
  const home = makeTemporaryDirectory('sluice-iam');
  context.after(() => rmSync(home, { recursive: true, force: true }));
  const authority = new TestAuthority(home);
  authority.certify('broker');
  const broker = await startTestBroker({
    config: { listeners: 'PLAINTEXT://127.0.0.1:0' },
  });
  context.after(() => broker.close());
  const [key, cert] = ['broker.key', 'broker.crt'].map((file) => readFileSync(authority.path(file)));
  const gate = await startIamGate(broker.port, { key, cert });
  context.after(gate.close);
  const ca = authority.path('ca.crt');
  const flagsFor = (properties: string): string[] => {
    const path = join(home, 'client.properties');
    writeFileSync(path, `bootstrap.servers=${gate.address}\nssl.ca.location=${ca}\n${properties}`);
    return ['--command-config', path];
  };
  /** Who has signed the tokens since the last call. */
  const signers = (): string[] => [...new Set(gate.tokens.splice(0).map(signerOf))];
  return { home, ca, address: gate.address, sluice: new SluiceCommand({ configHome: home }), flagsFor, signers };
}

test('commands and the console authenticate with the documented file', async (context) => {
  const { home, sluice, flagsFor, signers } = await startMsk(context);
  const flags = flagsFor(DOCUMENTED);
  await sluice.output(['topics', 'create', 'orders', ...flags], { environment: KEYS });
  assert.deepEqual(signers(), ['VARIABLE us-east-2']);
  const command = sluice.begin(['console', '--port', '0', '--json', ...flags], { ...KEYS, XDG_CACHE_HOME: home });
  const [line] = await once(command.stdout, 'data');
  try {
    assert.match(await (await fetch(`${JSON.parse(String(line)).url}/api/topics`)).text(), /"orders"/);
  } finally {
    command.signal('SIGTERM');
  }
  assert.equal((await command.ended).code, 0);
  assert.deepEqual(signers(), ['VARIABLE us-east-2']);
});

test('the identity in the file takes precedence over environment variables', async (context) => {
  const { home, ca, address, sluice, flagsFor, signers } = await startMsk(context);
  const credentials = join(home, 'credentials');
  writeFileSync(credentials, '[shop]\naws_access_key_id=PROFILE\naws_secret_access_key=secret\n');
  const environment = { ...KEYS, AWS_SHARED_CREDENTIALS_FILE: credentials };
  const handler = 'sasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler';
  for (const [properties, signer] of [
    [withOptions('awsProfileName="shop" awsRegion="eu-west-1"'), 'PROFILE eu-west-1'],
    [`${DOCUMENTED}\nsasl.username=FILE\nsasl.password=secret`, 'FILE us-east-2'],
    [`security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n${handler}`, 'VARIABLE us-east-2'],
  ] as const) {
    await sluice.output(['topics', 'list', ...flagsFor(properties)], { environment });
    assert.deepEqual(signers(), [signer]);
  }
  await sluice.output(['profile', 'create', 'msk', ...flagsFor(withOptions('awsProfileName="shop"'))], { environment });
  await sluice.output(['topics', 'list', '--profile', 'msk'], { environment });
  assert.deepEqual(signers(), ['PROFILE us-east-2']);
  const variables = { ...KEYS, SLUICE_SASL_MECHANISM: 'AWS_MSK_IAM', SLUICE_SSL_CA_LOCATION: ca };
  await new SluiceCommand({ brokers: address }).output(['topics', 'list'], { environment: variables });
  assert.deepEqual(signers(), ['VARIABLE us-east-2']);
});

test("the region is derived from the broker's host name", async () => {
  // This only reads the settings and signs. It opens no connection.
  const brokers = 'b-1.shop.abc.c2.kafka.eu-west-1.amazonaws.com:9098';
  const { sasl } = targetCluster({ brokers }, { ...KEYS, SLUICE_SASL_MECHANISM: 'AWS_MSK_IAM' });
  const token = await (sasl as { token(): Promise<string> }).token();
  assert.equal(signerOf(new URL(Buffer.from(token, 'base64url').toString())), 'VARIABLE eu-west-1');
});

test('an authentication setup error reports its cause, and no token is sent', async (context) => {
  const { sluice, flagsFor, signers } = await startMsk(context);
  const inRegion = withOptions('awsRegion="eu-west-1"');
  for (const [properties, cause] of [
    [DOCUMENTED, /needs awsRegion/],
    [inRegion, /cannot authenticate with IAM: found no credentials.*AWS_PROFILE/s],
    [inRegion.replace('SASL_SSL', 'SASL_PLAINTEXT'), /must be SASL_SSL/],
    [`${inRegion}\nsasl.username=FILE`, /sasl.password: is missing/],
    [withOptions('awsRoleArn="a"'), /awsRoleArn: is not supported.*awsProfileName/s],
    [withOptions('awsRegion="eu-west-1" awsProfileName="none"'), /AWS profile none does not exist/],
  ] as const) {
    const { code, stderr } = await sluice.run(['topics', 'list', ...flagsFor(properties)], { environment: NO_KEYS });
    assert.notEqual(code, 0);
    assert.match(stderr, cause);
  }
  assert.deepEqual(signers(), []);
});
