import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../common/base/random.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { PatternType, Permission, ResourceType } from '../../common/security/acl-types.ts';
import { Operation } from '../../common/security/operations.ts';
import { emptyImage } from '../metadata/image.ts';
import { createAcls } from './acls.ts';

test('a request with too many ACLs creates none', () => {
  const creations = Array.from({ length: 10_001 }, (_, index) => ({
    resourceType: ResourceType.topic,
    resourceName: `t${index}`,
    resourcePatternType: PatternType.literal,
    principal: 'User:alice',
    host: '*',
    operation: Operation.read,
    permissionType: Permission.allow,
  }));
  const { records, result } = createAcls(emptyImage('c'), { creations }, { random: seededRandom(1) });
  assert.deepEqual([records.length, result.results[0]!.errorCode], [0, ErrorCode.POLICY_VIOLATION]);
});
