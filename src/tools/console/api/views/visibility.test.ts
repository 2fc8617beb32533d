import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Acl } from '../../../../client/admin/acls.ts';
import { allowDescribingAll } from './visibility.ts';

const GRANT: Acl = {
  principal: 'User:ann',
  permission: 'allow',
  operation: 'read',
  resourceType: 'topic',
  patternType: 'literal',
  resourceName: '*',
  host: '*',
};
const DENIAL: Acl = { ...GRANT, permission: 'deny', operation: 'describe', resourceName: 'payroll', host: '10.0.0.1' };

test('only a wildcard grant for every host shows a user everything', () => {
  for (const principal of ['User:ann', 'User:*']) assert.ok(allowDescribingAll([{ ...GRANT, principal }], 'User:ann'));
  const narrower: Partial<Acl>[] = [
    { principal: 'User:bob' },
    { resourceName: 'orders' },
    { patternType: 'prefixed' },
    { host: '10.0.0.1' },
    { operation: 'describeConfigs' },
  ];
  for (const change of narrower) assert.ok(!allowDescribingAll([{ ...GRANT, ...change }], 'User:ann'));
});

test('a denial of Describe hides something, unless it is known to be for someone else', () => {
  const [everyone, ofBob] = [
    { ...GRANT, principal: 'User:*' },
    { ...DENIAL, principal: 'User:bob' },
  ];
  assert.ok(!allowDescribingAll([GRANT, DENIAL], 'User:ann'));
  assert.ok(allowDescribingAll([GRANT, { ...DENIAL, operation: 'read' }], 'User:ann'));
  assert.ok(allowDescribingAll([everyone, ofBob], 'User:ann'));
  assert.ok(!allowDescribingAll([everyone, ofBob], undefined));
});
