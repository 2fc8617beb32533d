/** Sluice does not support Node's hardening flags, and its errors say so. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noBrokerReachable } from '../../../src/client/cluster/unreachable.ts';
import { NodeProcesses } from '../../harness/sluice/node-processes.ts';
import { MAIN } from '../../harness/sluice/sluice-process.ts';
import { runProgram } from '../../harness/system/program.ts';

const NO_CODE_GENERATION = '--disallow-code-generation-from-strings';
const PERMISSION = '--permission';

async function errorOf(nodes: NodeProcesses, flags: readonly string[], ...command: string[]) {
  const options = { workingDirectory: nodes.path(1), timeoutMs: 60_000 };
  const { exitCode, stderr } = await runProgram(process.execPath, [...flags, MAIN, ...command, '--json'], options);
  assert.notEqual(exitCode, 0);
  assert.doesNotMatch(String(stderr), /^fatal: /m);
  return JSON.parse(/^\{"error":.*/m.exec(String(stderr))?.[0] ?? assert.fail(String(stderr))).error;
}

test(`a broker and a client name ${NO_CODE_GENERATION}`, async (context) => {
  const nodes = await NodeProcesses.create(context, { count: 1 });
  const ofBroker = await errorOf(nodes, [NO_CODE_GENERATION], 'start', '--config', 'server.properties');
  await nodes.start(1);
  const ofClient = await errorOf(nodes, [NO_CODE_GENERATION], 'topics', 'list', '--brokers', nodes.address(1));
  for (const { code, message } of [ofBroker, ofClient]) {
    assert.equal(code, 'UNSUPPORTED_NODE_FLAG');
    assert.ok(message.includes(NO_CODE_GENERATION), message);
  }
});

test('a broker names the permission flag instead of blaming its disk or its listeners', async (context) => {
  const nodes = await NodeProcesses.create(context, { count: 1 });
  for (const allowed of [[], ['--allow-net', '--allow-worker', '--allow-addons']]) {
    const flags = [PERMISSION, '--allow-fs-read=*', ...allowed];
    const { remedy } = await errorOf(nodes, flags, 'start', '--config', 'server.properties');
    assert.ok(remedy.startsWith(`Remove ${PERMISSION} `), remedy);
  }
});

test('a client says that the permission model denied its connection, and does not retry', () => {
  for (const syscall of ['connect', 'getaddrinfo']) {
    const cause = Object.assign(new Error(`${syscall} ERR_ACCESS_DENIED`), { code: 'ERR_ACCESS_DENIED', syscall });
    const attempt = { endpoint: { host: 'localhost', port: 9092 }, error: new Error('cannot connect', { cause }) };
    const { message, remedy, retriable } = noBrokerReachable([attempt]);
    assert.match(message, /localhost:9092 \(denied by Node's --permission flag\)/);
    assert.match(remedy!, /--allow-net/);
    assert.equal(retriable, false);
  }
});

test('doctor blames the flag instead of the broker', async (context) => {
  const nodes = await NodeProcesses.start(context);
  for (const flags of [[NO_CODE_GENERATION], [PERMISSION, '--allow-fs-read=*']]) {
    const { stdout } = await runProgram(process.execPath, [...flags, MAIN, 'doctor', '--brokers', nodes.address(1)]);
    assert.match(String(stdout), RegExp(`cannot be checked: .*${flags[0]}.*\\n.*${flags[0]}`));
  }
});

test('wait reports the flag instead of waiting for its timeout', async (context) => {
  const nodes = await NodeProcesses.start(context);
  for (const flags of [[NO_CODE_GENERATION], [PERMISSION, '--allow-fs-read=*']]) {
    const { remedy } = await errorOf(nodes, flags, 'wait', '--brokers', nodes.address(1));
    assert.ok(remedy.includes(flags[0]!), remedy);
  }
});
