/** Mirrors with files in the forms that vendors give to their users, against brokers on loopback. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it, type TestContext } from 'node:test';
import { rootCertificates } from 'node:tls';
import { inspect } from 'node:util';
import { RegistryClient } from '../../../src/client/schemas/registry-client.ts';
import { Client } from '../../../src/index.ts';
import { startIamGate } from '../../harness/mirror/iam-gate.ts';
import { MirrorSite } from '../../harness/mirror/mirror-site.ts';
import { TestAuthority } from '../../harness/security/certificates.ts';
import { IdentityProvider } from '../../harness/security/identity-provider.ts';

const PASSWORD = 'Zx+9/not=for-anybody';
const KAFKA = 'org.apache.kafka.common.security';
const IAM = 'software.amazon.msk.auth.iam';
const USERS = `${KAFKA}.plain.PlainLoginModule required user_mirror="${PASSWORD}";`;
const ACLS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'connection.failed.authentication.delay.ms': '0',
};

async function startSecured(context: TestContext) {
  const site = new MirrorSite(context);
  const provider = await IdentityProvider.start();
  context.after(() => provider[Symbol.asyncDispose]());
  const authority = new TestAuthority(site.home);
  for (const name of ['broker', 'mirror']) authority.certify(name);
  const path = (file: string): string => authority.path(file);
  const source = await site.start('source', {
    config: {
      ...ACLS,
      ...provider.brokerOptions(),
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0,SSL://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
      'listener.name.sasl_ssl.plain.sasl.jaas.config': USERS,
      'sluice.initial.scram.credentials': [256, 512]
        .map((bits) => `SCRAM-SHA-${bits}=[name=mirror,password="${PASSWORD}"]`)
        .join(';'),
      'connections.max.reauth.ms': '3000',
      'listener.name.ssl.ssl.client.auth': 'required',
      'ssl.principal.mapping.rules': 'RULE:^CN=(.*)$/$1/',
      'ssl.keystore.location': path('broker.p12'),
      'ssl.keystore.password': 'secret',
      'ssl.truststore.location': path('ca.crt'),
    },
  });
  await source.sluice('acls create --user mirror --topic * --operation read --operation describe-configs');
  await source.sluice('acls create --user mirror --group * --operation describe');
  const target = await site.start('target', {
    schemaRegistry: true,
    config: { 'sluice.mirror.token.endpoints': provider.tokenUrl },
  });
  const gate = await startIamGate(source.broker.port, {
    key: readFileSync(path('broker.key')),
    cert: readFileSync(path('broker.crt')),
  });
  context.after(gate.close);
  const at = (listener: string): string => `127.0.0.1:${source.broker.ports.get(listener)}`;
  const trust = `ssl.truststore.type=PEM\nssl.truststore.location=${path('ca.crt')}`;
  const sasl = `bootstrap.servers=${at('SASL_SSL')}\nsecurity.protocol=SASL_SSL`;
  const files = {
    confluent: `${sasl}\n${trust}
      sasl.jaas.config=${KAFKA}.plain.PlainLoginModule required username='mirror' password='${PASSWORD}';
      sasl.mechanism=PLAIN
      client.dns.lookup=use_all_dns_ips
      session.timeout.ms=45000
      acks=all`,
    'confluent-oauth': `${sasl}\n${trust}
      sasl.mechanism=OAUTHBEARER
      sasl.oauthbearer.token.endpoint.url=${provider.tokenUrl}
      sasl.login.callback.handler.class=${KAFKA}.oauthbearer.secured.OAuthBearerLoginCallbackHandler
      sasl.jaas.config= \\
        ${KAFKA}.oauthbearer.OAuthBearerLoginModule required clientId='mirror' scope='kafka' clientSecret='secret' \\
        extension_logicalCluster='lkc-1' extension_identityPoolId='pool-1';`,
    msk: `${sasl}\n${trust}
      sasl.mechanism=SCRAM-SHA-512
      sasl.jaas.config=${KAFKA}.scram.ScramLoginModule required username="mirror" password="${PASSWORD}";`,
    'msk-iam': `bootstrap.servers = ${gate.address}\n${trust}
      security.protocol = SASL_SSL
      sasl.mechanism = AWS_MSK_IAM
      sasl.jaas.config = ${IAM}.IAMLoginModule required awsRegion="eu-west-1";
      sasl.client.callback.handler.class = ${IAM}.IAMClientCallbackHandler
      sasl.username = AKIDEXAMPLE
      sasl.password = ${PASSWORD}`,
    aiven: `bootstrap.servers=${at('SSL')}\n${trust}
      security.protocol=SSL
      ssl.protocol=TLS
      ssl.keystore.type=PKCS12
      ssl.keystore.location=${path('mirror.p12')}
      ssl.keystore.password=secret
      ssl.key.password=secret`,
    'aiven-kcat': `bootstrap.servers=${at('SSL')}
      security.protocol=ssl
      ssl.key.location=${path('mirror.key')}
      ssl.certificate.location=${path('mirror.crt')}
      ssl.ca.location=${path('ca.crt')}`,
    redpanda: `${sasl}
      ssl.ca.location=${path('ca.crt')}
      sasl.mechanisms=SCRAM-SHA-256
      sasl.username=mirror
      sasl.password=${PASSWORD}`,
  };
  const flagFor = (text: string): string => {
    writeFileSync(path('source.properties'), text);
    return `--from-config ${path('source.properties')}`;
  };
  return { site, source, target, provider, gate, files, flagFor, at, path };
}

it('each authentication mechanism can mirror and promote with only consumer permissions', async (context) => {
  const { source, target, gate, files, flagFor } = await startSecured(context);
  const shown: string[] = [];
  for (const [name, text] of Object.entries(files)) {
    await source.create(name, ['a', 'b']);
    await source.commit(name, name, 1);
    shown.push(await target.sluice(`mirrors create ${name} --topic ${name} ${flagFor(text)}`));
    await target.untilValues(name, ['a', 'b']);
    shown.push(await target.sluice(`mirrors describe ${name} --json`));
  }
  await Promise.all(Object.keys(files).map((name) => target.admin.promoteMirror(name, { timeoutMs: 30_000 })));
  for (const name of Object.keys(files)) assert.deepEqual(await target.offsets(name), [`${name}:1`]);
  assert.match(gate.tokens[0]!.searchParams.get('X-Amz-Credential')!, /^AKIDEXAMPLE\/\d+\/eu-west-1\/kafka-cluster/);
  for (const text of [...shown, ...target.lines.map((line) => inspect(line, { depth: null }))])
    assert.doesNotMatch(text, /for-anybody|PRIVATE KEY/);
});

it('invalid credentials are rejected with the cause', async (context) => {
  const { source, target, provider, files, flagFor, at, path } = await startSecured(context);
  await source.create('orders', ['a']);
  writeFileSync(path('cacerts'), rootCertificates.join('\n'));
  for (const [text, cause] of [
    [files.msk.replace(PASSWORD, 'wrong'), /cannot read from the source.*credentials/i],
    [files.msk.replace(/ssl\.truststore.*/g, ''), /cannot read from the source.*certificate/],
    [files.msk.replace('ca.crt', 'cacerts'), /ssl.truststore.location: has too many certificates/],
    [files['confluent-oauth'].replace('/token', '/other'), /sluice.mirror.token.endpoints/],
    [files['confluent-oauth'].replace("'secret'", "'wrong'"), /invalid_client/],
    [`bootstrap.servers=${at('SASL_SSL')}`, /--from-config/],
  ] as const)
    await target.refuses(`mirrors create old ${flagFor(text)}`, cause);
  assert.ok(!provider.requests.includes('/other'));

  await target.sluice(`mirrors create old ${flagFor(files.msk)}`);
  await target.refuses(`mirrors alter old --from ${source.address}`, /Pass the credentials again/);
  await target.refuses(`mirrors alter old ${flagFor(files.msk.replace(PASSWORD, 'wrong'))}`, /credentials/i);
  await target.sluice(`mirrors alter old ${flagFor(files.aiven)}`);
  await source.write('orders', ['b']);
  await target.untilValues('orders', ['a', 'b']);
});

it('a schema registry can be added later without losing the broker credentials', async (context) => {
  const { site, source, target, files, flagFor } = await startSecured(context);
  const url = (await site.start('registry', { schemaRegistry: true })).broker.schemaRegistryUrl!;
  await new RegistryClient({ url }).register('orders-value', {
    schemaType: 'AVRO',
    schema: '"string"',
    references: [],
  });
  await source.create('orders', ['a']);
  await target.sluice(`mirrors create old ${flagFor(files.confluent)}`);
  await source.refuses(`mirrors create new --from ${target.address} --from-registry ${url}`, /has no schema registry/);
  await target.refuses(`mirrors alter old --from-registry ${url}/wrong`, /path in the URL/);
  await target.sluice(`mirrors alter old --from-registry ${url}`);
  await site.eventually(async () => assert.match((await target.read('_schemas')).join(), /orders-value/));
  await source.write('orders', ['b']);
  await target.untilValues('orders', ['a', 'b']);
});

it('listing mirrors requires Describe on the cluster, and all other commands require Alter', async (context) => {
  const site = new MirrorSite(context);
  const source = await site.start('source');
  const audit = join(site.home, 'audit.log');
  const target = await site.start('secured', {
    config: {
      ...ACLS,
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config': USERS,
      'sluice.audit.log': audit,
    },
  });
  await source.create('orders', ['a']);
  const mirror = { name: 'old', from: source.address, acls: true };
  await target.admin.createMirror(mirror);
  await target.untilValues('orders', ['a']);
  await using client = new Client({
    brokers: `127.0.0.1:${target.broker.ports.get('SASL_PLAINTEXT')}`,
    sasl: { mechanism: 'PLAIN', username: 'mirror', password: PASSWORD },
  });
  const admin = client.admin();
  const denied = { code: 'CLUSTER_AUTHORIZATION_FAILED' };
  await assert.rejects(admin.listMirrors(), denied);
  await target.sluice('acls create --user mirror --cluster --operation describe --operation alter-configs');
  await target.sluice('acls create --user mirror --topic * --operation all');
  assert.equal((await admin.describeMirror('old')).topicCount, 1);
  for (const action of ['plan', 'create'] as const) await assert.rejects(admin[`${action}Mirror`](mirror), denied);
  for (const action of ['alter', 'pause', 'resume', 'verify', 'promote', 'failOver', 'delete'] as const)
    await assert.rejects(admin[`${action}Mirror`]('old', {}), denied);
  const outcomes = await admin.alterConfigs([
    { type: 'topic', name: 'orders', remove: ['sluice.mirror'] },
    { type: 'broker', name: '', set: { 'sluice.mirrors.old.definition': '{}' } },
  ]);
  assert.deepEqual(
    outcomes.map(({ ok }) => ok),
    [false, false],
  );
  await target.stop();
  assert.match(readFileSync(audit, 'utf8'), /"SluiceMirrors","outcome":"denied".*"command":"create".*"acls":true/);
});
