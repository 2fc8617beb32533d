import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { loadBrokerConfig } from '../../../../server/config/load-broker-config.ts';
import { makeTemporaryDirectory } from '../../../../server/system/files/temporary-directory.ts';
import { brokersOfHost } from './brokers-of-host.ts';

const home = makeTemporaryDirectory('sluice-brokers-of-host');
after(() => rmSync(home, { recursive: true, force: true }));

const data = join(home, 'data');

function brokers(options: Readonly<Record<string, string>>, cores = 2) {
  const config = loadBrokerConfig({ overrides: { 'log.dirs': data, ...options } });
  return brokersOfHost(config, cores).map(({ brokerId, dataDirectories, set }) => {
    // The result must also be valid as the configuration of a broker.
    const own = Object.fromEntries(set.map((each) => [each.split('=')[0]!, each.slice(each.indexOf('=') + 1)]));
    const loaded = loadBrokerConfig({ overrides: { ...options, ...own } });
    return { brokerId, dataDirectories, text: (name: string) => loaded.text(name) };
  });
}

describe('the brokers of a host', () => {
  it('have their own ids, ports and directories, and follow the first one if it is the only controller', () => {
    const [first, second, ...more] = brokers({ listeners: 'PLAINTEXT://:9092', 'broker.id': '3' });
    assert.equal(more.length, 0);
    assert.deepEqual([first!.brokerId, second!.brokerId], [3, 1003]);
    assert.deepEqual([first!.dataDirectories, second!.dataDirectories], [[data], [`${data}-1003`]]);
    assert.deepEqual([first!.text('listeners'), second!.text('listeners')], ['PLAINTEXT://:9092', 'PLAINTEXT://:9102']);
    assert.equal(second!.text('controller.quorum.voters'), `3@${hostname()}:9092`);
    for (const each of [first!, second!]) assert.equal(each.text('sluice.one.replica.per.host.enable'), 'true');
  });

  it("inherit the first broker's controller.quorum.voters, but have only the broker role", () => {
    const voters = '1@10.0.0.1:9093,2@10.0.0.2:9093';
    const [first, second] = brokers({
      'node.id': '2',
      listeners: 'PLAINTEXT://10.0.0.2:9092,CONTROLLER://10.0.0.2:9093',
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': voters,
      'process.roles': 'broker,controller',
      'sluice.http.listener': '10.0.0.2:8080',
    });
    assert.equal(first!.text('process.roles'), 'broker,controller');
    assert.equal(second!.text('process.roles'), 'broker');
    assert.equal(second!.text('listeners'), 'PLAINTEXT://10.0.0.2:9102');
    assert.equal(second!.text('controller.quorum.voters'), voters);
    assert.equal(second!.text('sluice.http.listener'), '10.0.0.2:8090');
  });

  it('keep their ports when CPU cores are added, and still start after cores are removed if they have data', () => {
    const options = { listeners: 'PLAINTEXT://:9092,SSL://:9192' };
    const ports = brokers(options, 3).map((each) => each.text('listeners'));
    assert.deepEqual(
      brokers(options, 8)
        .map((each) => each.text('listeners'))
        .slice(0, 3),
      ports,
    );
    assert.equal(new Set(brokers(options, 64).flatMap((each) => each.text('listeners')!.split(','))).size, 128);
    mkdirSync(`${data}-2001`);
    assert.equal(brokers(options, 1).length, 3);
    rmSync(`${data}-2001`, { recursive: true });
    assert.equal(brokers(options, 1).length, 1);
  });

  it('cannot be derived from an unsuitable configuration', () => {
    const rejection = (options: Readonly<Record<string, string>>, message: RegExp) =>
      assert.throws(() => brokers(options), { code: 'INVALID_CONFIG', message });
    rejection({ listeners: 'PLAINTEXT://:0' }, /port 0/);
    rejection({ 'node.id': '1000' }, /node\.id=1000 is too high/);
    if (process.platform !== 'win32') rejection({ 'log.dirs': '/dev' }, /a volume is mounted at \/dev/);
    mkdirSync(`${data}-2`);
    rejection({}, /data-2 belongs to a cluster that was started with --brokers and a number/);
    rmSync(`${data}-2`, { recursive: true });
  });
});
