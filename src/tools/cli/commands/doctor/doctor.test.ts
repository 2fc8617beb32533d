import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { BrokerVersions } from '../../../../client/cluster/api-versions.ts';
import { ScriptedBroker, UNRESOLVABLE_HOST } from '../../../../client/cluster/scripted-broker.test-support.ts';
import type { ClusterPartition, ClusterState } from '../../../../client/public/admin/cluster-state.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { createAuthority } from '../../../../common/security/tls/certificate-authority.ts';
import { checkCertificates } from '../../../inspect/checks/certificate-checks.ts';
import { checkClock } from '../../../inspect/checks/clock-checks.ts';
import { checkBrokers, checkDisks, checkPartitions, checkVersions } from '../../../inspect/checks/cluster-checks.ts';
import { checkAdvertisedListeners, checkBootstrapServers, Prober } from '../../../inspect/checks/connection-checks.ts';
import { Findings } from '../../../inspect/checks/findings.ts';
import { checkMachine, type Machine } from './machine-checks.ts';

const GIB = 2 ** 30;
const machine: Machine = {
  nodeVersion: '26.4.0',
  isNode: true,
  date: '2029-04-30',
  platform: 'linux',
  hasLibc: true,
  usesPermissionModel: false,
  hasIsal: true,
  descriptors: 65_536,
  memory: { free: GIB, total: 4 * GIB },
};

/** Returns the severity and check of each finding that is not ok, and asserts that problems have a remedy. */
function problems(look: (findings: Findings) => void): string[] {
  const findings = new Findings();
  look(findings);
  for (const { severity, remedy, check } of findings.all) {
    if (severity === 'warning' || severity === 'error') assert.ok(remedy, `${check} has a remedy`);
  }
  return findings.all.filter(({ severity }) => severity !== 'ok').map(({ severity, check }) => `${severity} ${check}`);
}

describe('machine checks', () => {
  it('find a Node version past its end of life, a missing koffi and a low file limit', () => {
    const found = (change: Partial<Machine>) =>
      problems((findings) => checkMachine({ ...machine, ...change }, findings));
    assert.deepEqual(found({}), []);
    const date = '2029-05-01';
    assert.deepEqual(found({ date }), ['note node-end-of-life']);
    for (const other of [{ nodeVersion: '99.0.0' }, { isNode: false }]) assert.deepEqual(found({ ...other, date }), []);
    assert.deepEqual(found({ hasLibc: false }), ['warning native']);
    assert.deepEqual(found({ hasLibc: false, platform: 'darwin' }), ['note native']);
    assert.deepEqual(found({ hasIsal: false }), ['note checksums']);
    assert.deepEqual(found({ descriptors: 1024 }), ['warning descriptors']);
    assert.deepEqual(found({ descriptors: undefined }), []);
    const memory = { free: GIB / 8, total: 4 * GIB };
    assert.deepEqual([found({ memory }), found({ memory, platform: 'darwin' })], [['note memory'], []]);
  });

  it('do not advise installing koffi if the permission model blocks it', () => {
    const findings = new Findings();
    checkMachine({ ...machine, hasLibc: false, usesPermissionModel: true }, findings);
    assert.match(findings.all.find(({ check }) => check === 'native')!.remedy!, /without --permission/);
  });
});

describe('clock checks', () => {
  it('allow for the round trip of the request', () => {
    const found = (timestamp: number) =>
      problems((findings) => checkClock({ broker: 1, timestamp, sentMs: 1_000_000, roundTripMs: 50 }, findings));
    assert.deepEqual(found(1_000_000), []);
    assert.deepEqual(found(1_001_040), []);
    assert.deepEqual(found(1_001_060), ['warning clock']);
    assert.deepEqual(found(998_990), ['warning clock']);
    assert.deepEqual(found(999_010), []);
    assert.deepEqual(found(1_000_000 + 2 * 3_600_000), ['error clock']);
  });
});

describe('certificate checks', () => {
  it('find a client certificate that has expired or expires soon', async () => {
    const [dayMs, nowMs] = [86_400_000, Date.now()];
    const found = async (days: number, ageDays = 50): Promise<string[]> => {
      const validity = { fromMs: nowMs - ageDays * dayMs, untilMs: nowMs + days * dayMs };
      const { certificate, key } = createAuthority({ name: 'alice', validity }, systemRandom);
      const connection = { clientId: 'doctor', requestTimeoutMs: 1000, tls: { cert: key + certificate } };
      const findings = new Findings();
      await checkCertificates([], connection, nowMs, findings);
      assert.match(findings.all[0]!.message, /the certificate of this client \(CN=alice\)/);
      return findings.all.map(({ severity }) => severity);
    };
    assert.deepEqual(await found(90), ['ok']);
    assert.deepEqual(await found(20), ['warning']);
    assert.deepEqual(await found(-1), ['error']);
    assert.deepEqual(await found(1, 1), ['ok'], 'a short-lived one in the middle of its time');
  });
});

function partition(change: Partial<ClusterPartition>): ClusterPartition {
  const whole = { topic: 't', partition: 0, replicas: [1, 2, 3], leader: 1, inSync: [1, 2, 3] };
  return { ...whole, internal: false, bytes: 0, ...change };
}

function stateWith(partitions: readonly ClusterPartition[], change: Partial<ClusterState> = {}): ClusterState {
  const brokers = [1, 2, 3].map((id) => ({ id, host: 'h', port: id, rack: null, fenced: false }));
  return { clusterId: 'c', controllerId: 1, brokers, partitions, ...change };
}

describe('cluster checks', () => {
  const found = (change: Partial<ClusterPartition>, minIsr = 2) =>
    problems((findings) => {
      checkPartitions(stateWith([partition(change)]), new Map([['t', minIsr]]), findings);
    });

  it('find partitions that are unavailable, not writable or at risk', () => {
    assert.deepEqual(found({}), []);
    assert.deepEqual(found({ leader: -1, inSync: [] }), ['error leaders']);
    assert.deepEqual(found({ inSync: [1, 2] }), ['warning replicas']);
    assert.deepEqual(found({ inSync: [1] }), ['error min-in-sync', 'warning replicas']);
    assert.deepEqual(found({ replicas: [1], inSync: [1] }, 1), ['warning safety']);
    assert.deepEqual(
      found({ replicas: [1], inSync: [1] }, 2),
      ['warning safety'],
      'brokers require no more replicas than exist',
    );
    assert.deepEqual(found({}, 1), ['note safety']);
  });

  it('find topics with fewer replicas than a new topic would get', () => {
    const check = (replicas: number[], brokerCount: number, placement = {}) =>
      problems((findings) => {
        const state = stateWith([partition({ replicas, inSync: replicas })]);
        const some = { ...state, brokers: state.brokers.slice(0, brokerCount) };
        const given = { defaultFactor: undefined, isOnePerHost: false, ...placement };
        checkPartitions(some, new Map([['t', 2]]), findings, undefined, given);
      });
    assert.deepEqual([check([1], 1), check([1, 2], 2), check([1, 2, 3], 3)], [[], [], []]);
    assert.deepEqual([check([1], 2), check([1, 2], 3)], [['note safety'], ['note safety']]);
    assert.deepEqual(check([1], 3), ['warning safety']);
    assert.deepEqual(check([1, 2], 3, { defaultFactor: 2 }), []);
    assert.deepEqual(check([1], 3, { isOnePerHost: true }), [], 'all brokers are on one host');
  });

  it('find missing and fenced brokers', () => {
    const fenced = [1, 2].map((id) => ({ id, host: 'h', port: id, rack: null, fenced: id === 2 }));
    const state = stateWith([partition({})], { brokers: fenced });
    assert.deepEqual(
      problems((findings) => checkBrokers(state, findings)),
      ['warning broker', 'warning broker'],
    );
    assert.deepEqual(
      problems((findings) => checkBrokers(stateWith([partition({})]), findings)),
      [],
    );
  });

  it('find full and offline disks', () => {
    const directory = {
      broker: 1,
      path: '/d',
      totalBytes: 100 * GIB,
      usableBytes: 50 * GIB,
      cordoned: false,
      replicas: [],
    };
    const disks = (change: Partial<typeof directory>) =>
      problems((findings) => checkDisks([{ ...directory, ...change, ok: true }], findings));
    assert.deepEqual(disks({}), []);
    assert.deepEqual(disks({ usableBytes: 9 * GIB }), ['warning disk']);
    assert.deepEqual(disks({ usableBytes: GIB / 2 }), ['error disk']);
    assert.deepEqual(disks({ totalBytes: 2 * GIB, usableBytes: GIB }), [], 'a small disk can be half full');
    assert.deepEqual(disks({ totalBytes: -1, usableBytes: -1 }), [], 'some brokers do not report the size');
    const error = new SluiceError('KAFKA_STORAGE_ERROR', 'offline');
    assert.deepEqual(
      problems((findings) => checkDisks([{ ...directory, ok: false, error }], findings)),
      ['error disk'],
    );
  });

  it('find different API versions', () => {
    const speaks = (to: number) => ({ versions: new BrokerVersions(new Map([[0, { from: 0, to }]]), []) });
    assert.deepEqual(
      problems((findings) =>
        checkVersions(
          new Map([
            [1, speaks(3)],
            [2, speaks(3)],
          ]),
          findings,
        ),
      ),
      [],
    );
    assert.deepEqual(
      problems((findings) =>
        checkVersions(
          new Map([
            [1, speaks(3)],
            [2, speaks(4)],
          ]),
          findings,
        ),
      ),
      ['warning versions'],
    );
  });
});

describe('connection checks', () => {
  const options = { clientId: 'doctor', connectTimeoutMs: 10_000, requestTimeoutMs: 10_000 };

  it('report why a bootstrap server is unreachable', async () => {
    const broker = await ScriptedBroker.start();
    const findings = new Findings();
    try {
      const given = [
        { host: '127.0.0.1', port: broker.port },
        { host: '127.0.0.1', port: 1 },
        { host: UNRESOLVABLE_HOST, port: 9092 },
      ];
      const metadata = await checkBootstrapServers(given, new Prober(options), findings);
      assert.equal(metadata?.clusterId, 'scripted');
      assert.deepEqual(
        findings.all.map(({ severity }) => severity),
        ['ok', 'warning', 'warning'],
      );
      assert.match(findings.all[1]!.message, /127\.0\.0\.1:1 refuses connections/);
      assert.match(findings.all[2]!.message, /n\.invalid:9092 has a host name that does not resolve/);
      assert.equal(await checkBootstrapServers(given.slice(1, 2), new Prober(options), findings), undefined);
      assert.equal(findings.all.at(-1)!.severity, 'error');
      assert.match(findings.all.at(-1)!.remedy!, /sluice start --port 1/);
    } finally {
      await broker.stop();
    }
  });

  it('connect to the advertised listeners', async () => {
    const [one, two] = [await ScriptedBroker.start(1), await ScriptedBroker.start(2)];
    one.peers = [one, two];
    two.peers = [one, two];
    try {
      const endpoint = { host: '127.0.0.1', port: one.port };
      const metadata = (await checkBootstrapServers([endpoint], new Prober(options), new Findings()))!;
      const both = new Findings();
      assert.deepEqual(
        [...(await checkAdvertisedListeners(metadata, [endpoint], new Prober(options), both)).keys()].sort(),
        [1, 2],
      );
      assert.deepEqual(both.count('ok'), 2);
      await two.stop();
      const alone = new Findings();
      const elsewhere = [{ host: 'brokers.example', port: 9092 }];
      assert.deepEqual(
        [...(await checkAdvertisedListeners(metadata, elsewhere, new Prober(options), alone)).keys()],
        [1],
      );
      const byBroker = new Map(alone.all.map((finding) => [finding.broker, finding]));
      assert.equal(byBroker.get(1)!.severity, 'warning', 'clients on other machines cannot reach a loopback address');
      assert.equal(byBroker.get(2)!.severity, 'error');
      assert.match(byBroker.get(2)!.message, /broker 2 advertises 127\.0\.0\.1:\d+, which refuses/);
      assert.match(byBroker.get(2)!.remedy!, /advertised\.listeners/);
    } finally {
      await one.stop();
    }
  });
});
