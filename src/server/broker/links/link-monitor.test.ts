import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SluiceError } from '../../../common/base/errors.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import type { FailureCause } from '../../connections/nodes/connection-setup.ts';
import { LinkMonitor, type LinkMonitorDependencies } from './link-monitor.ts';
import type { Peer } from './peers.ts';

/** Monitors one controller. `after` lets time pass while connections succeed or fail, and returns the reported cause. */
function monitorController(state: Peer['state']) {
  const clock = new SimulatedClock();
  let failure: FailureCause | undefined;
  const connection = { open: false, request: async () => ({}), close: async () => undefined };
  const client = {
    connect: async () => (failure === undefined ? connection : Promise.reject(new Error(failure))),
    problemWith: () => failure && { cause: failure },
  } as unknown as LinkMonitorDependencies['client'];
  const address = { host: 'controller-1', port: 9093, listener: 'CONTROLLER' };
  const peers = (): Peer[] => [{ id: 1, role: 'controller', address, state }];
  const monitor = new LinkMonitor(4, { clock, client, resolver: undefined, peers });
  monitor.start();
  return {
    async after(seconds: number, cause?: FailureCause) {
      failure = cause;
      for (let second = 0; second < seconds; second++) {
        clock.advance(1000);
        await nextTurn();
      }
      return monitor.statuses()[0]?.problem?.cause;
    },
  };
}

test('a link is reported after two failed probes, until a probe succeeds', async () => {
  const link = monitorController('up');
  assert.equal(await link.after(5), undefined);
  assert.equal(await link.after(5, 'refused'), undefined);
  assert.equal(await link.after(5, 'refused'), 'refused');
  assert.equal(await link.after(5), undefined);
});

test('a node that is fenced or shutting down is not reported', async () => {
  assert.equal(await monitorController('down').after(120, 'refused'), undefined);
});

test("a dedicated controller's link is not reported as failed during a one-minute grace period for each restart", async () => {
  const link = monitorController('unknown');
  for (const cause of ['refused', 'closed', 'refused'] as const) {
    await link.after(5);
    assert.equal(await link.after(55, cause), undefined);
  }
  assert.equal(await link.after(10, 'refused'), 'refused');
});

test('a dedicated controller may restart before the first probe of a broker that has just started', async () => {
  const link = monitorController('unknown');
  assert.equal(await link.after(60, 'refused'), undefined);
  assert.equal(await link.after(10, 'refused'), 'refused');
});

test('failures that a restart does not explain get no grace period', async () => {
  for (const cause of ['timeout', 'tls', 'authentication', 'dns'] as const) {
    const link = monitorController('unknown');
    await link.after(5);
    assert.equal(await link.after(10, cause), cause);
  }
});

/** Monitors healthy links to brokers 1 to `count`. Padded probes to the brokers in `broken` fail. */
function monitorBrokers(count: number) {
  const clock = new SimulatedClock();
  const broken = new Set<number>();
  let probes: { id: number; isPadded: boolean; hasReceivedEcho: boolean }[] = [];
  const connect = async ({ port: id }) => ({
    open: true,
    versions: () => sluiceQuery.request.versions,
    close: async () => undefined,
    request: async (_api, { linkProbe }) => {
      probes.push({ id, isPadded: linkProbe !== undefined, hasReceivedEcho: linkProbe?.hasReceivedEcho === true });
      if (linkProbe !== undefined && broken.has(id)) throw new SluiceError('REQUEST_TIMED_OUT', 'no response');
    },
  });
  const client = { connect, problemWith: () => undefined } as unknown as LinkMonitorDependencies['client'];
  const peers = Array.from({ length: count }, (_, index): Peer => {
    const id = index + 1;
    return { id, role: 'broker', address: { host: 'broker', port: id, listener: 'PLAINTEXT' }, state: 'up' };
  });
  const monitor = new LinkMonitor(0, { clock, client, resolver: undefined, peers: () => peers });
  monitor.start();
  return {
    broken,
    reported: () => monitor.statuses().flatMap(({ peer, problem }) => (problem === undefined ? [] : [peer.id])),
    async runRounds(rounds: number) {
      probes = [];
      for (let round = 0; round < rounds; round++) {
        clock.advance(5000);
        await nextTurn();
      }
      return probes;
    },
  };
}

test('each round probes every broker, and pads ten probes to detect MTU problems', async () => {
  for (const count of [10, 99]) {
    const { runRounds } = monitorBrokers(count);
    await runRounds(1);
    const confirmed = new Set<number>();
    for (let round = 0; round < 20; round++) {
      const probes = await runRounds(1);
      assert.equal(probes.length, count);
      assert.equal(probes.filter(({ isPadded }) => isPadded).length, 10);
      for (const { id, hasReceivedEcho } of probes) if (hasReceivedEcho) confirmed.add(id);
    }
    assert.equal(confirmed.size, count);
  }
});

test('an MTU mismatch among 100 brokers is reported within 21 rounds, until padded probes succeed', async () => {
  const { broken, reported, runRounds } = monitorBrokers(99);
  const toBroker = async (rounds: number) => (await runRounds(rounds)).filter(({ id }) => id === 1);
  await runRounds(3);
  broken.add(1);
  // A leader takes `hasReceivedEcho` as proof that this follower can reach it again.
  assert.ok((await toBroker(21)).every(({ hasReceivedEcho }) => !hasReceivedEcho));
  for (let round = 0; round < 5; round++) {
    assert.deepEqual(reported(), [1]);
    await runRounds(1);
  }
  broken.clear();
  assert.deepEqual(
    (await toBroker(2)).map(({ hasReceivedEcho }) => hasReceivedEcho),
    [false, true],
  );
  assert.deepEqual(reported(), []);
});
