import assert from 'node:assert/strict';
import { it } from 'node:test';
import { FULL_ACCESS } from '../../../common/security/access.ts';
import { Operation } from '../../../common/security/operations.ts';
import { checkPermission } from '../../registry/routes/route.ts';
import { subjectAccess } from './subject-access.ts';

it('names the ACL that a denied user lacks', () => {
  const access = subjectAccess({ ...FULL_ACCESS, allows: () => false });
  for (const [operation, scope, message] of [
    [
      Operation.write,
      'my-orders',
      /^User is denied operation Write on Subject: my-orders\. It needs Write on the topic my\.$/,
    ],
    [Operation.read, 'my-orders-value', /It needs Describe on the topic my-orders\.$/],
    [Operation.alterConfigs, ':.test:', /It needs AlterConfigs on the cluster\.$/],
    [Operation.describeConfigs, null, /It needs DescribeConfigs on the cluster\.$/],
  ] as const) {
    assert.throws(() => checkPermission(access, operation, scope), { code: 40301, message });
  }
});
