import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandsOf, createProgram, pathOf } from '../src/tools/cli/program.ts';
import { JSON_OUTPUT, mismatch, type Shape } from './json-output.ts';

const SHAPE: Shape = { name: 'string', size: 'number?', key: 'text', list: [{ on: 'boolean' }], 'more?': 'object' };

test('mismatch returns undefined for a value of the declared shape', () => {
  const bare = { name: 'a', size: null, key: null, list: [] };
  assert.equal(mismatch(bare, SHAPE), undefined);
  assert.equal(mismatch({ ...bare, size: 1, key: 'k', list: [{ on: true }], more: { any: 1 } }, SHAPE), undefined);
  assert.equal(mismatch({ ...bare, key: { base64: 'AA==' } }, SHAPE), undefined);
});

test('mismatch names the field that differs', () => {
  const bare = { name: 'a', size: null, key: null, list: [] };
  for (const [found, where] of [
    [null, '$ is not an object'],
    [[], '$ is not an object'],
    [{ ...bare, name: undefined }, '$.name is not of type string'],
    [{ ...bare, size: 'x' }, '$.size is not of type number?'],
    [{ ...bare, key: { base64: 1 } }, '$.key is not of type text'],
    [{ ...bare, list: {} }, '$.list is not an array'],
    [{ ...bare, list: [{ on: true }, { on: 1 }] }, '$.list[1].on is not of type boolean'],
    [{ ...bare, other: 1 }, '$.other is not declared'],
    [{ ...bare, more: [] }, '$.more is not of type object'],
  ] as const) {
    assert.equal(mismatch(found, SHAPE), where);
  }
});

test('every command with --json has a declared output, and vice versa', () => {
  const commands = new Map(
    commandsOf(createProgram('0'))
      .filter((command) => command.options.some(({ long }) => long === '--json'))
      .map((command) => [pathOf(command).replace('sluice ', ''), command]),
  );
  const missing = [...commands.keys()].filter((name) => JSON_OUTPUT[name] === undefined);
  assert.deepEqual(missing, []);
  for (const name of Object.keys(JSON_OUTPUT)) {
    const [path, flag] = name.split(' --') as [string, string | undefined];
    const command = commands.get(path);
    assert.ok(command !== undefined, `there is no command ${path} with --json`);
    if (flag !== undefined)
      assert.ok(
        command.options.some(({ long }) => long === `--${flag}`),
        name,
      );
  }
});
