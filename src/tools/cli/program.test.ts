import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createProgram } from './program.ts';

for (const [argument, expected] of [
  ['SEC\nRET', "too many arguments for 'create'. Expected 1 argument but got 2."],
  ["--passphrase=SEC'RET", "unknown option '--passphrase'"],
  ['-zSECRET', "unknown option '-z'"],
  ['--passphrase', "unknown option '--passphrase'"],
]) {
  test(`a usage error prints no value for ${JSON.stringify(argument)}`, (context) => {
    const write = context.mock.method(process.stderr, 'write', () => true);
    assert.throws(() => createProgram('1.0.0').parse(['users', 'create', 'alice', argument], { from: 'user' }));
    write.mock.restore();
    const printed = write.mock.calls.map((call) => call.arguments[0]).join('');
    assert.equal(printed, `error: ${expected}\ntry: sluice users create --help\n`);
  });
}
