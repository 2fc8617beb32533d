/** `sluice test-cluster`: the variables, the exit code and the signals of its command, its run without one, and what it leaves behind. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { ended, SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { MAIN } from '../../harness/sluice/sluice-process.ts';
import { unusedConsecutivePorts } from '../../harness/system/ports.ts';
import { endWithThisProcess } from '../../harness/system/program.ts';

const home = makeTemporaryDirectory('sluice-test-cluster');
const sluice = new SluiceCommand({ configHome: home });
after(() => rmSync(home, { recursive: true }));

let runs = 0;

/** `result` checks that the temporary directory is empty again. */
function start(args: readonly string[], environment: Record<string, string> = {}) {
  const temporary = join(home, `run-${runs++}`);
  mkdirSync(temporary);
  const child = sluice.start(['test-cluster', ...args], { ...environment, TMPDIR: temporary });
  endWithThisProcess(child);
  let stdout = '';
  child.stdout!.on('data', (chunk) => (stdout += chunk));
  const result = Promise.all([ended(child), text(child.stderr!), once(child, 'close')]).then(([code, stderr]) => {
    assert.deepEqual(readdirSync(temporary), []);
    return { code, stdout, stderr };
  });
  return { child, result };
}

const node = (code: string): string[] => ['--', process.execPath, '-e', code, '--'];

test('the command gets its arguments and standard input, and its exit code is returned', async () => {
  const echo =
    'console.log(process.argv.slice(1).join("|")); process.stdin.pipe(process.stdout); process.exitCode = 42';
  const { child, result } = start([...node(echo), '--help', '--brokers', '$HOME *']);
  child.stdin!.end('input');
  assert.deepEqual(await result, { code: 42, stdout: '--help|--brokers|$HOME *\ninput', stderr: '' });
});

test('the curl command in the manual moves a leader, and prints the new one', async () => {
  const [curl] = blocksOf('guides/pytest-and-junit.md', 'HTTP control API');
  const twice = `${curl} && echo && ${curl}`;
  const { code, stdout, stderr } = await start(['--brokers', '2', '--topic', 'orders', '--', 'sh', '-c', twice]).result;
  assert.equal(code, 0, stderr);
  assert.deepEqual(stdout.trim().split(/\s+/).sort(), ['1', '2']);
});

test('a signal reaches the command, which can still use the cluster', async () => {
  const program = `
    for (const signal of ['SIGINT', 'SIGHUP']) process.on(signal, async () => {
      const headers = { authorization: 'Bearer ' + process.env.SLUICE_TEST_TOKEN, 'content-type': 'application/json' };
      console.log(signal, (await fetch(process.env.SLUICE_TEST_URL + '/reset', { method: 'POST', headers })).status);
    });
    process.stdin.resume();
    console.log('ready');`;
  const { child, result } = start(node(program));
  for (const signal of ['SIGINT', 'SIGHUP', 'SIGTERM'] as const) {
    await once(child.stdout!, 'data');
    child.kill(signal);
  }
  assert.deepEqual(await result, { code: 143, stdout: 'ready\nSIGINT 200\nSIGHUP 200\n', stderr: '' });
});

test('a signal during startup leaves nothing behind', async () => {
  const { child, result } = start(['--brokers', '5', '--log-level', 'info', ...node('process.stdin.resume()')]);
  await once(child.stderr!, 'readable');
  child.kill('SIGTERM');
  assert.equal((await result).code, 143);
});

test('without a command, test-cluster prints one line of JSON and runs until it receives a signal', async () => {
  const { child, result } = start(['--topic', 'orders', '--schema-registry']);
  child.stdin!.end();
  const [line] = await once(createInterface(child.stdout!), 'line');
  const { bootstrapServers, schemaRegistryUrl, controlUrl, controlToken, clientSettings } = JSON.parse(line);
  assert.equal(clientSettings.java['bootstrap.servers'], bootstrapServers);
  assert.match(await sluice.output(['topics', 'list', '--brokers', bootstrapServers]), /orders/);
  assert.deepEqual(await (await fetch(`${schemaRegistryUrl}/subjects`)).json(), []);
  const headers = { authorization: `Bearer ${controlToken}`, 'content-type': 'application/json' };
  assert.equal(await (await fetch(`${controlUrl}/reset`, { method: 'POST', headers })).json(), null);
  child.kill('SIGTERM');
  assert.deepEqual(await result, { code: 0, stdout: `${line}\n`, stderr: '' });
});

for (const ending of ['exit', 'kill -9 $$']) {
  test(`without a command, test-cluster removes its data and exits when its parent ends with "${ending}"`, async () => {
    const temporary = join(home, `run-${runs++}`);
    mkdirSync(temporary);
    const script = `"$@" test-cluster --brokers 3 & read line; ${ending}`;
    const parent = spawn('sh', ['-c', script, 'sh', process.execPath, MAIN], {
      env: { ...process.env, TMPDIR: temporary },
    });
    endWithThisProcess(parent);
    await once(parent.stdout, 'data');
    assert.notDeepEqual(readdirSync(temporary), []);
    parent.stdin.end('\n');
    // The cluster keeps this pipe open until it ends.
    assert.equal(await text(parent.stderr), '');
    assert.deepEqual(readdirSync(temporary), []);
  });
}

test('without a command, test-cluster exits if its output pipes are closed', async () => {
  const child = sluice.start(['test-cluster', '--log-level', 'info']);
  endWithThisProcess(child);
  child.stdout!.destroy();
  child.stderr!.destroy();
  assert.equal(await ended(child), 0);
});

test('brokers listen on consecutive ports from --port, and a port conflict gives a clear error', async () => {
  const port = await unusedConsecutivePorts(2);
  const { child, result } = start(['--brokers', '2', '--port', String(port)]);
  const [line] = await Promise.race([
    once(createInterface(child.stdout!), 'line'),
    result.then(({ stderr }) => assert.fail(stderr)),
  ]);
  const second = await start(['--port', String(port), '--', 'true']).result;
  child.kill('SIGTERM');
  await result;
  assert.equal(JSON.parse(line).bootstrapServers, `127.0.0.1:${port},127.0.0.1:${port + 1}`);
  assert.match(second.stderr, new RegExp(`${port}.*in use`));
  assert.equal(second.code, 1);
});

test('an unrunnable command and invalid options give clear errors', async () => {
  writeFileSync(join(home, 'script'), '');
  for (const [args, code, message] of [
    [['--', 'pytest -x'], 127, /there is no command "pytest -x"\ntry: Check its name and PATH/],
    [['--', join(home, 'script')], 126, /cannot run: .*EACCES\ntry: Make the file executable/],
    [['--port', '65536'], 2, /--port.*65536/],
    [['--brokers', '21', 'true'], 2, /brokers must be a whole number from 1 to 20/],
    [['--topic', 'orders:many', 'true'], 2, /--topic orders.*many/],
    [
      ['--user', 'alice:secret', 'true'],
      2,
      /^error: --user needs a name and a password\ntry: Use the format NAME=PASSWORD.\n$/,
    ],
    [['--set', 'num.partitions=many', 'true'], 1, /num\.partitions/],
  ] as const) {
    const result = await start(args).result;
    assert.match(result.stderr, message);
    assert.equal(result.code, code, result.stderr);
  }
});

test('nested sluice commands use the secured cluster and its registry, regardless of profiles and environment variables', async () => {
  await sluice.output(['profile', 'create', 'production', '--brokers', '127.0.0.1:1', '--use']);
  const elsewhere = {
    SLUICE_PROFILE: 'production',
    SLUICE_BROKERS: '127.0.0.1:1',
    SLUICE_REGISTRY: 'http://127.0.0.1:1',
    SLUICE_SASL_PASSWORD: 'of-production',
  };
  const script = `
    sluice() { "${process.execPath}" "${MAIN}" "$@"; }
    sluice topics list --json && sluice schemas list --json
    echo "registry $SLUICE_TEST_REGISTRY password $SLUICE_SASL_PASSWORD."
    sluice topics delete orders --profile production`;
  const secured = ['--brokers', '3', '--tls', '--user', 'alice=pä\\"s=s', '--schema-registry'];
  const topics = ['--topic', 'orders:6', '--topic', 'refunds', '--set', 'num.partitions=2'];
  const { code, stdout, stderr } = await start([...secured, ...topics, '--', 'sh', '-c', script], elsewhere).result;
  assert.match(stdout, /"orders".*?"partitions": ?6.*"refunds".*?"partitions": ?2/s, stderr);
  assert.match(stdout, /\[\]\nregistry https?:\/\/localhost:\d+ password \.\n$/, stderr);
  assert.match(
    stderr,
    /^error: --profile production would connect to a cluster other than the one started by sluice test-cluster/,
  );
  assert.equal(code, 2);
});
