import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  aclsOfPermissions,
  NO_PERMISSIONS,
  nameProblem,
  permissionsBeyond,
  permissionsOfAcls,
  type UserPermissions,
} from './user-permissions.ts';

const permissions = (some: Partial<UserPermissions>): UserPermissions => ({ ...NO_PERMISSIONS, ...some });

test('permissions can be derived back from their ACLs', () => {
  for (const each of [
    permissions({ produceTo: ['a', 'b.*'], consumeFrom: ['c'], inGroup: ['my group'], workOn: ['emails'] }),
    permissions({ consumeFrom: ['*'], inGroup: ['*'] }),
    permissions({ consumeFrom: ['orders', 'payments'], inGroup: ['orders'] }),
    permissions({ consumeFrom: ['orders'], inGroup: ['orders'] }),
    permissions({ consumeFrom: ['orders'], workOn: ['emails'] }),
    permissions({ workOn: ['jobs.*'] }),
  ]) {
    assert.deepEqual(permissionsOfAcls(aclsOfPermissions('User:ann', each), ['emails', 'jobs.pdf']), {
      permissions: each,
      others: [],
    });
  }
});

test('ACLs that do not exactly match a permission are listed as other ACLs', () => {
  const [acl] = aclsOfPermissions('User:ann', { inGroup: ['billing'] });
  const others = [
    { permission: 'deny' },
    { host: '10.0.0.1' },
    { operation: 'all' },
    { resourceType: 'transactionalId', operation: 'write' },
    { resourceName: 'billing*' },
    { resourceName: '*', patternType: 'prefixed' },
    { resourceName: 'a,b' },
    { resourceName: 'a ' },
  ].map((change) => ({ ...acl!, ...change }));
  assert.deepEqual(permissionsOfAcls(others, []), { permissions: NO_PERMISSIONS, others });
});

test('revoking a permission keeps the ACLs that another permission still needs', () => {
  const [before, after] = [
    permissions({ workOn: ['emails'] }),
    permissions({ consumeFrom: ['emails'], inGroup: ['audit'] }),
  ];
  assert.deepEqual(permissionsBeyond(before, after), permissions({ inGroup: ['emails'] }));
  assert.deepEqual(permissionsBeyond(after, before), permissions({ inGroup: ['audit'] }));
});

test('invalid topic names are rejected in permissions', () => {
  for (const name of ['', 'a b', 'a,b', '*.eu', 'a**']) assert.ok(nameProblem('produceTo', name), name);
  for (const name of ['*', 'a.b-c_*']) assert.equal(nameProblem('workOn', name), undefined);
});
