/** Follows "Set up a secure cluster" in docs/guides/deployment.md on one machine, and compares what the commands print. */

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { type RequestOptions, request } from 'node:https';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { it, type TestContext } from 'node:test';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { blocksOf, commandsOf, type ShownCommand } from '../harness/manual/blocks.ts';
import { assertShape } from '../harness/manual/shape.ts';
import { assertRejectsAnonymous, sendRequest } from '../harness/security/rejected-clients.ts';
import { runLines } from '../harness/security/security-guide.ts';
import { NodeProcesses } from '../harness/sluice/node-processes.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { unusedConsecutivePorts } from '../harness/system/ports.ts';

const PAGE = 'guides/deployment.md';
const SECURITY_PAGE = 'guides/security.md';
const stepOf = (heading: string, page = PAGE): ShownCommand[] =>
  commandsOf(blocksOf(page, heading, 'console fragment')[0]!);
const [INIT] = stepOf('1. Generate the configuration and certificates');
const [START] = blocksOf(PAGE, 'Try a secure cluster on one machine');
const LOG_IN = stepOf('3. Connect as the administrator');
const CREATE_USER = stepOf('4. Create a user for each application');
const [CREATE_PROFILE, ...TRY_USER] = stepOf("Test a user's permissions", SECURITY_PAGE);
const [RENEW] = blocksOf('runbooks/security-operations.md', 'Renew a certificate');
const [PROPERTIES] = blocksOf(SECURITY_PAGE, 'Configure clients for TLS and SASL', 'properties');
const PASSWORD = /(?<=^billing +SCRAM-SHA-256 +)\S+$/m;
const hasIpv6 = Object.values(networkInterfaces()).some((each) => each?.some(({ address }) => address === '::1'));

/** Runs the command, and moves the folder of each node to another path. */
async function createCluster(context: TestContext, command: string, ids: readonly number[]) {
  const nodes = await NodeProcesses.create(context);
  const home = nodes.path(0);
  mkdirSync(home);
  const sluice = new SluiceCommand({ cwd: home, configHome: join(home, 'config') });
  const port = await unusedConsecutivePorts(24);
  const printed = await runLines(`${command} --port ${port} --http-port ${port + 3}`, sluice, home);
  const path = (...names: string[]): string => join(home, 'sluice-cluster', ...names);
  for (const id of ids) renameSync(path(`node-${id}`), nodes.path(id));
  assert.equal(START, 'sluice start --config server.properties');
  await nodes.start(...ids);
  return { nodes, sluice, home, port, path, printed };
}

function statusOf(url: string, options: RequestOptions, body?: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const sent = request(url, { ...options, agent: false }, (response) => resolve(response.resume().statusCode));
    sent.on('error', reject).end(body);
  });
}

it('three nodes start from the generated files, admit only authorized clients, and survive a restart', async (context) => {
  const ids = [1, 2, 3];
  const local = (text: string): string => text.replaceAll(/10\.0\.0\.\d/g, '127.0.0.1');
  const { nodes, sluice, home, port, path, printed } = await createCluster(context, local(INIT!.command), ids);
  const address = (id: number, offset = 0): string => `127.0.0.1:${port + 10 * (id - 1) + offset}`;
  const withAddresses = (text: string): string =>
    text.replaceAll(/10\.0\.0\.(\d):9092/g, (_, id) => address(Number(id)));
  const asShown = (text: string): string =>
    ids
      .reduce((shown, id) => shown.replaceAll(address(id), `10.0.0.${id}:9092`), text)
      .replaceAll(/\S+(?=.sluice-cluster)/g, '/home/you')
      .replaceAll('\\', '/')
      .replace(PASSWORD, PASSWORD.exec(CREATE_USER[0]!.output)![0]);
  const follow = async ({ command, output }: ShownCommand): Promise<string> => {
    const [, input = '', words] = /^(?:echo (\w+) \| )?sluice (.*)$/.exec(withAddresses(command))!;
    const { code, stdout, stderr } = await sluice.run(words!.split(' '), { input: `${input}\n` });
    assert.equal(code !== 0, output.startsWith('error: '), `${command}\n${stderr}`);
    assertShape(asShown(stdout + stderr), output);
    return stdout;
  };
  assertShape(asShown(printed), INIT!.output);
  let answers = '';
  for (const command of [...LOG_IN, ...CREATE_USER]) answers += await follow(command);
  const [password] = PASSWORD.exec(answers)!;
  writeFileSync(join(home, 'billing.password'), `${password}\n`);
  await follow(CREATE_PROFILE!);
  const properties = withAddresses(PROPERTIES!).replace('PASSWORD', password);
  const authority = path('admin', 'ca.pem').replaceAll('\\', '/');
  writeFileSync(join(home, 'client.properties'), properties.replace('ca.pem', authority));
  // Each broker learns of the user and its rights a moment later.
  for (const id of ids) {
    const doctor = `doctor -v --command-config client.properties --topic orders --group billing --brokers ${address(id)}`;
    await eventually(
      async () => {
        const { stdout } = await sluice.run(doctor.split(' '));
        assert.match(stdout, /may read and write topic orders[\s\S]*may use the group billing/);
      },
      { timeoutMs: 4900 },
    );
  }
  for (const command of TRY_USER) await follow(command);
  await eventually(
    async () => {
      const { findings } = await sluice.json<{ findings: Record<string, string>[] }>('doctor', ['doctor']);
      const ofMachine = ['disk', 'descriptors', 'memory', 'native', 'node-end-of-life'];
      assert.deepEqual(
        findings.filter(({ severity, check }) => severity !== 'ok' && !ofMachine.includes(check!)),
        [],
      );
    },
    { timeoutMs: 1900 },
  );

  const asUser = async (user: string, secret: string, words: string) => {
    const environment = {
      SLUICE_BROKERS: address(1),
      SLUICE_SSL_TRUSTSTORE_LOCATION: path('admin', 'ca.pem'),
      SLUICE_SASL_USERNAME: user,
      SLUICE_SASL_PASSWORD: secret,
    };
    return sluice.run(words.split(' '), { input: 'lamp\n', environment });
  };
  assert.equal((await asUser('billing', password, 'produce orders')).code, 0);
  // This is the name in the certificates of the nodes.
  const [user] = await sluice.json<{ password: string }[]>('users create', ['users', 'create', 'CN=broker']);
  for (const words of ['produce orders', 'topics create other', 'users list']) {
    await eventually(
      async () => {
        assert.match((await asUser('CN=broker', user!.password, words)).stderr, /AUTHORIZATION_FAILED|not authorized/i);
      },
      { timeoutMs: 1900 },
    );
  }

  await runLines(local(RENEW!), sluice, home);
  const ca = readFileSync(path('admin', 'ca.pem'));
  const certified = (file: string) => ({ ca, cert: readFileSync(file), key: readFileSync(file) });
  for (const id of ids) {
    for (const offset of [0, 1, 2]) {
      await assertRejectsAnonymous(address(id, offset), { ca });
      await assert.rejects(sendRequest(address(id, offset), { tls: certified(path('authority', 'client.pem')) }));
    }
    await sendRequest(address(id, 2), { tls: certified(nodes.path(1, 'broker.pem')) });
    const origin = `https://${address(id, 3)}`;
    for (const page of ['/metrics', '/api/topics']) assert.equal(await statusOf(origin + page, { ca }), 401);
    const [, token] = /metrics\.token=(.*)/.exec(readFileSync(nodes.path(id, 'server.properties'), 'utf8'))!;
    assert.equal(await statusOf(`${origin}/metrics`, { ca, headers: { authorization: `Bearer ${token}` } }), 200);
    const login = JSON.stringify({ user: 'admin', password: readFileSync(path('admin', 'password'), 'utf8').trim() });
    const headers = { origin, 'content-type': 'application/json' };
    assert.equal(await statusOf(`${origin}/api/session`, { ca, method: 'POST', headers }, login), 200);
  }

  await nodes.kill(...ids);
  renameSync(path('authority', 'broker.pem'), nodes.path(1, 'broker.pem'));
  await nodes.start(...ids);
  const admin = ['--brokers', address(1), '--command-config', path('admin', 'client.properties')];
  assert.equal(await sluice.output(['consume', 'orders', '-o', 'start', '--max', '1', ...admin]), 'lamp\n');
});

it('a single node starts from the generated files, with IPv6 if available', async (context) => {
  const { sluice, home } = await createCluster(context, `sluice cluster init${hasIpv6 ? ' --host ::1' : ''}`, [1]);
  for (const { command } of [...LOG_IN, ...CREATE_USER]) await runLines(command, sluice, home);
  await sluice.output(['doctor']);
});
