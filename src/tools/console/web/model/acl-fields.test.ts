import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Acl } from '../../api/api-types.ts';
import { operationText, ruleText } from './acl-fields.ts';

const acl: Acl = {
  principal: 'User:alice',
  permission: 'allow',
  operation: 'read',
  host: '*',
  resourceType: 'topic',
  patternType: 'literal',
  resourceName: 'orders',
};

test('the text of an ACL names its operation and resource', () => {
  assert.equal(ruleText(acl), 'read on topic orders');
  assert.equal(ruleText({ ...acl, resourceName: '*' }), 'read on all topics');
  assert.equal(ruleText({ ...acl, patternType: 'prefixed', resourceName: 'or' }), 'read on topics that begin with or');
  assert.equal(ruleText({ ...acl, resourceType: 'cluster', resourceName: 'kafka-cluster' }), 'read on cluster');
  assert.equal(ruleText({ ...acl, resourceType: 'later' }), 'read on later orders');
  assert.equal(ruleText({ ...acl, operation: 'all' }), 'everything on topic orders');
  assert.equal(operationText('describeConfigs'), 'describe configs');
});
