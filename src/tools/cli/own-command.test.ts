import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { ownCommand } from './own-command.ts';

test('returns the command with which the user started this process', () => {
  assert.equal(ownCommand('/usr/local/bin/sluice', '/home/me'), 'sluice');
  assert.equal(
    ownCommand('/home/me/app/node_modules/.bin/sluice', '/home/me/app'),
    join('node_modules', '.bin', 'sluice'),
  );
  assert.equal(
    ownCommand('/home/me/sluice/dist/bundle/cli/main.js', '/home/me/sluice'),
    'node dist/bundle/cli/main.js',
  );
});
