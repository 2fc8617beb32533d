import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadBrokerConfig } from '../../../../server/config/load-broker-config.ts';
import { makeTemporaryDirectory } from '../../../../server/system/files/temporary-directory.ts';
import { brokerDirectory, placeBrokerDirectory } from './broker-directory.ts';
import { brokersOfHost } from './brokers-of-host.ts';

test('brokerDirectory ignores trailing slashes, and keeps using a nested directory from an earlier release', (context) => {
  const data = join(makeTemporaryDirectory('broker-directory'), 'data');
  context.after(() => rmSync(join(data, '..'), { recursive: true }));
  const results = () => [...new Set(['', '/', '//', '/.'].map((end) => brokerDirectory(data + end, 1001)))];
  const use = (path: string): void => {
    mkdirSync(path, { recursive: true });
    writeFileSync(join(path, 'meta.properties'), '');
  };
  assert.deepEqual(results(), [`${data}-1001`]);
  use(join(data, '-1001'));
  assert.deepEqual(results(), [join(data, '-1001')]);
  use(`${data}-1001`);
  assert.throws(results, /both contain data for broker 1001/);
});

test('deriving directories for additional brokers fails if log.dirs or metadata.log.dir is a mount point', {
  skip: process.platform === 'win32',
}, () => {
  for (const option of ['log.dirs', 'metadata.log.dir']) {
    const config = loadBrokerConfig({ overrides: { [option]: '/dev/' } });
    assert.throws(() => brokersOfHost(config, 2), /a volume is mounted at \/dev/);
  }
});

test('in a container, an additional broker gets a directory inside the mounted volume', {
  skip: process.platform === 'win32',
}, () => {
  assert.equal(placeBrokerDirectory('/dev', 2, { container: true }), '/dev/-2');
  assert.equal(placeBrokerDirectory('/dev/data', 2, { container: true }), '/dev/data-2');
  assert.throws(() => placeBrokerDirectory('/dev', 2), /a volume is mounted at/);
});
