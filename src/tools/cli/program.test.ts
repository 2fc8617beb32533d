import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createProgram } from './program.ts';

test('a usage error does not print excess arguments', (context) => {
  const write = context.mock.method(process.stderr, 'write', () => true);
  const parse = () => createProgram('1.0.0').parse(['users', 'create', 'alice', 'SEC\nRET'], { from: 'user' });
  assert.throws(parse, { code: 'commander.excessArguments' });
  write.mock.restore();
  assert.equal(
    write.mock.calls.map((call) => call.arguments[0]).join(''),
    "error: too many arguments for 'create'. Expected 1 argument but got 2.\ntry: sluice users create --help\n",
  );
});
