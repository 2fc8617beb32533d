import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAclCommand } from './kafka-acls.ts';

const permissionsOf = (line: string): string[] =>
  parseAclCommand(line.split(' ')).entries.map(({ resourceType, operation }) => `${resourceType} ${operation}`);

test('--resource-pattern-type prefixed changes no cluster ACLs, except for IdempotentWrite', () => {
  for (const action of ['--add', '--remove']) {
    const literal = `${action} --allow-principal User:u --topic a --cluster`;
    const prefixed = `${literal} --resource-pattern-type prefixed`;
    assert.deepEqual(permissionsOf(literal), ['topic all', 'cluster all']);
    assert.deepEqual(permissionsOf(prefixed), ['topic all']);
    assert.equal(permissionsOf(`${prefixed} --producer --idempotent`).at(-1), 'cluster idempotentWrite');
  }
});

test('rejects a command that would leave the permissions unchanged', () => {
  assert.throws(() => permissionsOf('--add --deny-principal User:u --cluster --operation Write'), /does not apply/);
  assert.throws(() => permissionsOf('--remove --allow-principal u --topic a'), /needs a type/);
  assert.throws(() => permissionsOf('--remove --cluster --resource-pattern-type prefixed'), /has no effect/);
});
