/** The switch and the fallback that take effect when a process loads Sluice. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { codePath } from '../../harness/system/paths.ts';

const load = (path: string): string => `await import(${JSON.stringify(pathToFileURL(codePath(path)))})`;

function run(program: string, variables: NodeJS.ProcessEnv = {}) {
  const options = { env: { ...process.env, ...variables }, timeout: 120_000 };
  return promisify(execFile)(process.execPath, ['--eval', `(async () => { ${program} })()`], options);
}

/** Prints the shortcuts that sockets have taken while records went to a broker and back. */
const ROUND_TRIPS = `
  const { mock } = require('node:test');
  const { Socket } = require('node:net');
  const { descriptorOf } = ${load('src/common/base/node-internals/socket-descriptor.ts')};
  const { DirectTlsWriter } = ${load('src/common/base/node-internals/tls-internals.ts')};
  const { startBroker } = ${load('src/testing/embedded.ts')};
  const directWrites = mock.method(DirectTlsWriter.prototype, 'write').mock;
  const taken = { descriptor: false, plainReads: true, tlsReads: true };
  let tls;
  const { emit } = Socket.prototype;
  Socket.prototype.emit = function (event, ...rest) {
    if (event === 'connect') taken.descriptor ||= descriptorOf(this) >= 0;
    // The first message of a handshake is read from the plain socket.
    if (event === 'data' && this.remotePort && Boolean(this.encrypted) === tls) taken[this.encrypted ? 'tlsReads' : 'plainReads'] = false;
    return emit.call(this, event, ...rest);
  };
  const values = ['small', require('node:crypto').randomBytes(400_000).toString('hex')];
  for (tls of [false, true]) {
    const broker = await startBroker({ tls, topics: { orders: 1 } });
    await broker.produce('orders', values.map((value) => ({ value })));
    require('node:assert').deepStrictEqual((await broker.records('orders')).map(({ value }) => value), values);
    await broker.close();
  }
  console.log(JSON.stringify({ ...taken, tlsWrites: directWrites.callCount() > 0 }));
`;

for (const isOn of [true, false]) {
  test(`records make a round trip through a broker ${isOn ? 'with all socket fast paths' : 'with SLUICE_NO_SHORTCUTS=1'}`, async () => {
    const { stdout } = await run(ROUND_TRIPS, { SLUICE_NO_SHORTCUTS: isOn ? undefined : '1' });
    const descriptor = isOn && process.platform !== 'win32';
    assert.deepEqual(JSON.parse(stdout), { descriptor, plainReads: isOn, tlsReads: isOn, tlsWrites: isOn });
  });
}

test('Sluice uses real timers under fake timers, or else loads with a warning', async () => {
  const program = `
    require('node:timers').setTimeout = Object.assign(() => console.log('fake'), { clock: {} });
    require('node:module').syncBuiltinESMExports();
    (${load('src/common/base/real-timers.ts')}).setTimeout(() => console.log('real'), 1);
  `;
  assert.equal((await run(program)).stdout, 'real\n');
  const hidden = await run(
    `require('node:net').Socket.prototype.setTimeout = function () { return this; }; ${program}`,
  );
  assert.equal(hidden.stdout, 'fake\n');
  assert.match(hidden.stderr, /Import it before enabling them/);
});
