import assert from 'node:assert/strict';
import { type LookupFunction, Socket } from 'node:net';
import { test } from 'node:test';
import { SimulatedClock } from '../base/simulated-clock.test-support.ts';
import { HostConnector } from './host-connector.ts';

/** A host with these addresses, and the outcome of connecting to it. */
function setUp(addresses: readonly string[]) {
  const clock = new SimulatedClock();
  const opened = new Map<string, Socket>();
  const outcome: (string | Error)[] = [];
  const lookup: LookupFunction = (_, __, done) =>
    done(
      null,
      addresses.map((address) => ({ address, family: address.includes(':') ? 6 : 4 })),
    );
  const open = (address: string): Socket => {
    const socket = new Socket();
    opened.set(address, socket);
    return socket;
  };
  const connector = new HostConnector(
    { host: 'kafka.example', open, lookup, clock },
    {
      onConnect: (socket) => outcome.push([...opened].find(([, each]) => each === socket)![0]),
      onFailure: (error) => outcome.push(error),
    },
  );
  return { clock, opened, outcome, connector };
}

test('a slow address can still connect while the next one is tried', () => {
  const { clock, opened, outcome } = setUp(['10.0.0.1', '10.0.0.2']);
  assert.deepEqual([...opened.keys()], ['10.0.0.1']);
  clock.advance(400);
  assert.deepEqual([...opened.keys()], ['10.0.0.1', '10.0.0.2']);
  opened.get('10.0.0.1')!.emit('connect');
  assert.deepEqual(outcome, ['10.0.0.1']);
  assert.equal(opened.get('10.0.0.1')!.destroyed, false);
  assert.equal(opened.get('10.0.0.2')!.destroyed, true);
});

test('tries the next address immediately after a refused connection, and reports all failures', () => {
  const { opened, outcome } = setUp(['::1', '::2', '10.0.0.1']);
  for (const address of ['::1', '10.0.0.1', '::2']) {
    assert.equal([...opened.keys()].at(-1), address);
    const rejection = Object.assign(new Error(`connect ECONNREFUSED ${address}`), { code: 'ECONNREFUSED' });
    opened.get(address)!.emit('error', rejection);
  }
  const [error] = outcome as [Error & { code?: string }];
  assert.equal(outcome.length, 1);
  assert.equal(error.code, 'ECONNREFUSED');
  assert.equal(error.message, 'connect ECONNREFUSED ::1, connect ECONNREFUSED 10.0.0.1, connect ECONNREFUSED ::2');
});

test('a cancelled connector does not call its listener', () => {
  const { clock, opened, outcome, connector } = setUp(['10.0.0.1', '10.0.0.2']);
  connector.cancel();
  clock.advance(1000);
  assert.equal(opened.get('10.0.0.1')!.destroyed, true);
  assert.deepEqual([[...opened.keys()], outcome], [['10.0.0.1'], []]);
});
