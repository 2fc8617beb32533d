import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimulatedClock } from '../../common/base/simulated-clock.test-support.ts';
import { type ConnectionQuotaConfig, ConnectionQuotas, type ListenerQuotaConfig } from './connection-quotas.ts';

/** Returns a function that connects to a broker with these limits, and the outcome of each connection. */
function start(config: Partial<ConnectionQuotaConfig>, maxWaiting = 2) {
  const clock = new SimulatedClock();
  const quotas = new ConnectionQuotas(config, { clock });
  const outcomes: Record<string, string> = {};
  const connect = (name: string, { address = '10.0.0.1', listener = 'CLIENTS' } = {}): void => {
    outcomes[name] = 'waits';
    quotas.admit({
      address,
      listener,
      maxWaiting,
      accept: () => {
        outcomes[name] = 'accepted';
      },
      reject: (reason, afterMs) => {
        outcomes[name] = afterMs === undefined ? reason : `${reason}, after ${afterMs} ms`;
      },
    });
  };
  return { quotas, outcomes, connect, clock };
}

const listenerLimit = (maxConnections: number): ListenerQuotaConfig => ({
  maxConnections,
  maxCreationsPerSecond: 1000,
});

test('a connection above max.connections waits until another one closes, the oldest first', () => {
  const { quotas, outcomes, connect } = start({ maxConnections: 1 });
  for (const name of ['first', 'second', 'third']) connect(name);
  assert.deepEqual(outcomes, { first: 'accepted', second: 'waits', third: 'waits' });
  quotas.release('10.0.0.1', 'CLIENTS');
  assert.deepEqual(outcomes, { first: 'accepted', second: 'accepted', third: 'waits' });
  quotas.configure({ maxConnections: 2 });
  assert.equal(outcomes['third'], 'accepted');
  assert.equal(quotas.total, 2);
});

test("a connection is rejected if its listener's wait queue is full", () => {
  const { outcomes, connect } = start({ maxConnections: 0 }, 1);
  connect('first');
  connect('second');
  connect('elsewhere', { listener: 'OTHERS' });
  assert.deepEqual(outcomes, {
    first: 'waits',
    second: 'the broker has reached max.connections=0, and 1 more connections are already waiting',
    elsewhere: 'waits',
  });
});

test('connections that wait for a full listener do not delay those of other listeners', () => {
  const listeners = new Map([['CLIENTS', listenerLimit(1)]]);
  const { quotas, outcomes, connect } = start({ maxConnections: 2, listeners });
  connect('client');
  connect('waiting client');
  connect('other', { listener: 'OTHERS' });
  connect('waiting other', { listener: 'OTHERS' });
  quotas.release('10.0.0.1', 'OTHERS');
  assert.deepEqual(outcomes, {
    client: 'accepted',
    'waiting client': 'waits',
    other: 'accepted',
    'waiting other': 'accepted',
  });
});

test('the inter-broker listener ignores the limit of the broker but has its own limit', () => {
  const { outcomes, connect } = start({
    maxConnections: 1,
    protectedListeners: new Set(['BROKERS']),
    listeners: new Map([['BROKERS', listenerLimit(1)]]),
  });
  connect('client');
  connect('broker', { listener: 'BROKERS' });
  connect('second broker', { listener: 'BROKERS' });
  assert.deepEqual(outcomes, { client: 'accepted', broker: 'accepted', 'second broker': 'waits' });
});

test('a connection above max.connections.per.ip or its override is rejected', () => {
  const { quotas, outcomes, connect } = start({ maxPerAddress: 1, overrides: new Map([['10.0.0.9', 0]]) });
  connect('first');
  connect('second');
  connect('banned', { address: '10.0.0.9' });
  assert.deepEqual(outcomes, {
    first: 'accepted',
    second: 'its address has reached max.connections.per.ip=1',
    banned: 'its address has reached max.connections.per.ip=0',
  });
  assert.equal(quotas.total, 1);
  assert.throws(() => quotas.release('10.0.0.9', 'CLIENTS'), { name: 'AssertionError' });
});

test('if an accepted connection closes immediately, the next one is accepted', () => {
  const quotas = new ConnectionQuotas({ maxConnections: 0 });
  const accepted: number[] = [];
  for (const index of [1, 2, 3]) {
    const connection = { address: '10.0.0.1', listener: 'CLIENTS', maxWaiting: 3 };
    const accept = (): void => {
      accepted.push(index);
      quotas.release(connection.address, connection.listener);
    };
    quotas.admit({ ...connection, accept, reject: assert.fail });
  }
  quotas.configure({ maxConnections: 1 });
  assert.deepEqual(accepted, [1, 2, 3]);
  assert.equal(quotas.total, 0);
});

test("a connection above its address's connection_creation_rate is rejected after a delay", () => {
  const { quotas, outcomes, connect, clock } = start({
    creationsPerAddress: new Map([['10.0.0.9', 2]]),
    creationsPerOtherAddress: 1,
  });
  for (let number = 1; number <= 11; number++) connect(`${number}`);
  const refused = 'its address has exceeded connection_creation_rate=1, after 1000 ms';
  assert.deepEqual([outcomes['10'], outcomes['11']], ['accepted', refused]);
  for (let number = 1; number <= 20; number++) connect('of another address', { address: '10.0.0.9' });
  assert.equal(outcomes['of another address'], 'accepted');
  clock.advance(1000);
  connect('a second later');
  clock.advance(10_000);
  connect('after all windows');
  assert.deepEqual([outcomes['a second later'], outcomes['after all windows']], [refused, 'accepted']);
  quotas.configure({});
  connect('without a quota');
  assert.equal(outcomes['without a quota'], 'accepted');
});
