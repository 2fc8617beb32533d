/**
 * A secret in each place where a client or command accepts one appears in no log, error, health check or debug trace.
 * `secrets.test.ts` does the same for each option of a broker.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';
import { codePath } from '../../harness/system/paths.ts';
import { runSuccessfully } from '../../harness/system/program.ts';

const MARK = 'Xk7planted';
const SECRET = `${MARK}+${MARK}`;
const MODULES = 'org.apache.kafka.common.security';

/** Each must be in the output, to show that the failure was reported at all. */
const REPORTS = [
  /^SLUICE \d+: /m,
  /^token function log: .*cannot connect, and keeps trying.*token function threw Error/m,
  /^token function health: .*token function threw Error.*token function threw Error/m,
  /^token endpoint 401: .*invalid_client, rejected \[hidden\]/m,
  /^token endpoint 503 log: .*invalid_client, rejected \[hidden\]/m,
  /^handler health: .*cannot reach https:\/\/\[hidden\]@db\.invalid\/orders\?\[hidden\]/m,
  /^handler log: .*cannot reach/m,
  /^registry password: .*denied access: rejected \[hidden\]/m,
  /^registry headers function: .*headers function threw Error/m,
  /Error when calling eachMessage/,
  /Failed to execute listener/,
  /^finished$/m,
];

test('no failure reveals a secret', async (context) => {
  // Fails with the status in the path, and repeats the credentials both as they were sent and decoded.
  const echo = createServer(({ url, headers: { authorization = '' } }, response) => {
    const decoded = authorization.startsWith('Basic ') ? Buffer.from(authorization.slice(6), 'base64').toString() : '';
    const text = `rejected ${authorization.replace(/^\w+ /, '')} ${decoded} ${encodeURIComponent(decoded)}`;
    response.statusCode = Number(url!.slice(1, 4));
    response.end(JSON.stringify({ error: 'invalid_client', error_description: text, message: text }));
  }).listen(0, '127.0.0.1');
  context.after(() => echo.close());
  await once(echo, 'listening');
  const echoHost = `127.0.0.1:${(echo.address() as AddressInfo).port}`;
  await using broker = await startTestBroker({
    config: {
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,OAUTHBEARER',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config': `${MODULES}.plain.PlainLoginModule required user_shop="${MARK}";`,
      'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config': `${MODULES}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";`,
      'delegation.token.secret.key': SECRET,
    },
  });
  const secured = `127.0.0.1:${broker.ports.get('SASL_PLAINTEXT')}`;

  const program = codePath('test/integration/security/planted-secrets-program.ts');
  const args = [program, SECRET, broker.address, secured, `http://${echoHost}`];
  const environment = { ...process.env, NODE_DEBUG: 'sluice' };
  const { stdout, stderr } = await runSuccessfully(process.execPath, args, { environment, timeoutMs: 120_000 });
  let output = `${stdout}\n${stderr}`;
  for (const report of REPORTS) assert.match(output, report);

  const sasl = { SLUICE_BROKERS: secured, SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT', SLUICE_SASL_MECHANISM: 'PLAIN' };
  const registry = (login: string, path = '') => ['schemas', 'list', '--registry', `http://${login}${echoHost}${path}`];
  const commands: [string[], RegExp, Record<string, string>?][] = [
    ...['/', 'a/', '1/', '?', '#'].map((start): [string[], RegExp] => [
      registry(`localhost:${start}${SECRET}@`),
      /%2F/,
    ]),
    [registry(`shop:${SECRET}@`, '/401'), /denied access/],
    [registry('', '/401'), /denied access/, { SLUICE_REGISTRY_USERNAME: 'shop', SLUICE_REGISTRY_PASSWORD: SECRET }],
    [registry('', '/401'), /denied access/, { SLUICE_REGISTRY_TOKEN: SECRET }],
    [
      ['topics', 'list'],
      /authentication failed/,
      { ...sasl, SLUICE_SASL_USERNAME: 'shop', SLUICE_SASL_PASSWORD: SECRET },
    ],
  ];
  for (const [words, expected, variables = {}] of commands) {
    const result = await new SluiceCommand({ brokers: broker.address }).run(words, { environment: variables });
    assert.match(result.stderr, expected);
    output += result.stdout + result.stderr;
  }

  const forms = [MARK, Buffer.from(`shop:${SECRET}`).toString('base64')];
  const lines = [...output.split('\n'), ...broker.lines.map((line) => JSON.stringify(line))];
  assert.deepEqual(
    lines.filter((line) => forms.some((form) => line.includes(form))),
    [],
  );
});
