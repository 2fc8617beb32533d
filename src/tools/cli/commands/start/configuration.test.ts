import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { disk } from '../../../../server/system/files/disk.ts';
import { loadConfiguration } from './configuration.ts';

test('a data directory that only a shell would expand is rejected with the cause', () => {
  for (const [options, message] of [
    [{ set: ['log.dirs="/data"'] }, /^log\.dirs: "\/data" would be created as .*quotes are not removed$/],
    [{ set: ["log.dir='/data'"] }, /^log\.dir: .*quotes/],
    [{ set: ['log.dirs=/data, ~/more'] }, /~ is not expanded/],
    [{ set: ['metadata.log.dir=$HOME/metadata'] }, /variables are not expanded/],
    [{ set: [], dataDir: '~/data' }, /^--data-dir: /],
  ])
    assert.throws(() => loadConfiguration(options), { code: 'INVALID_CONFIG', message });
});

test('such a directory is used if it exists', (context) => {
  context.mock.method(disk, 'exists', (path) => path === resolve('~/data'));
  assert.deepEqual(loadConfiguration({ set: ['log.dirs=~/data,/$a'] }).get('log.dirs'), [
    resolve('~/data'),
    resolve('/$a'),
  ]);
});
