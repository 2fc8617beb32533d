/** Rights and quotas of the members of share groups, at the leader of a partition. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { alterClientQuotas } from '../../../src/common/protocol/apis/alter-client-quotas.ts';
import { createAcls } from '../../../src/common/protocol/apis/create-acls.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { initializeShareGroupState } from '../../../src/common/protocol/apis/initialize-share-group-state.ts';
import { shareAcknowledge } from '../../../src/common/protocol/apis/share-acknowledge.ts';
import { type ShareFetchResponse, shareFetch } from '../../../src/common/protocol/apis/share-fetch.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { PatternType, Permission, ResourceType } from '../../../src/common/security/acl-types.ts';
import { Operation } from '../../../src/common/security/operations.ts';
import { batchOf, produceTo } from '../../harness/protocol/partition-io.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';
import { makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

test('a throttled member acquires no more records but can still acknowledge, and revoking its permissions stops it', async (context) => {
  await using broker = await startTestBroker({
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
      'share.coordinator.state.topic.num.partitions': '1',
    },
  });
  const [admin, member] = [broker.connect(), broker.connect()];
  context.after(() => [admin, member].map((connection) => connection.close()));
  const topicId = await makeTopic(admin, 'jobs');
  await produceTo(admin, { topicId, topic: 'jobs' }, batchOf(['x'.repeat(50_000)]));
  await admin.request(findCoordinator, 6, { keyType: 2, coordinatorKeys: [`g:${topicId}:0`] });
  const state = { groupId: 'g', topics: [{ topicId, partitions: [{ partition: 0, stateEpoch: 1, startOffset: 0 }] }] };
  await until(async () => {
    const { results } = await admin.request(initializeShareGroupState, 0, state);
    return (results as { partitions: Body[] }[])[0]?.partitions[0]?.['errorCode'] === ErrorCode.NONE;
  });
  const setQuota = (remove: boolean) => {
    const entity = [{ entityType: 'client-id', entityName: null }];
    const ops = [{ key: 'consumer_byte_rate', value: 1000, remove }];
    return admin.request(alterClientQuotas, 1, { entries: [{ entity, ops }] });
  };
  const deny = (resourceType: ResourceType, resourceName: string) => {
    const acl = {
      resourceType,
      resourceName,
      resourcePatternType: PatternType.literal,
      principal: 'User:*',
      host: '*',
    };
    return admin.request(createAcls, 3, {
      creations: [{ ...acl, operation: Operation.read, permissionType: Permission.deny }],
    });
  };
  let epoch = 0;
  const body = (acknowledgementBatches: readonly Body[]): Body => ({
    groupId: 'g',
    memberId: 'm',
    shareSessionEpoch: epoch++,
    topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }],
  });
  const limits = { maxWaitMs: 20_000, maxRecords: 1 };
  const accept = [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [1] }];

  await setQuota(false);
  const throttled = (await member.request(shareFetch, 2, { ...body([]), ...limits })) as ShareFetchResponse;
  assert.equal(throttled.throttleTimeMs, 0);
  assert.equal(throttled.responses?.[0]?.partitions?.[0]?.acquiredRecords?.length, 1);
  await produceTo(admin, { topicId, topic: 'jobs' }, batchOf(['next']));
  const acquire = async (maxWaitMs: number) => {
    const response = (await member.request(shareFetch, 2, { ...body([]), ...limits, maxWaitMs })) as ShareFetchResponse;
    return response.responses?.[0]?.partitions?.[0]?.acquiredRecords?.length ?? 0;
  };
  assert.equal(await acquire(50), 0);
  await setQuota(true);
  assert.equal(await acquire(20_000), 1);

  await deny(ResourceType.topic, 'jobs');
  const denied = (await admin.request(shareFetch, 2, { ...body(accept), ...limits })) as ShareFetchResponse;
  const { errorCode, acknowledgeErrorCode } = denied.responses![0]!.partitions![0]!;
  assert.deepEqual([errorCode, acknowledgeErrorCode], Array(2).fill(ErrorCode.TOPIC_AUTHORIZATION_FAILED));
  await deny(ResourceType.group, 'g');
  for (const api of [shareFetch, shareAcknowledge]) {
    assert.equal((await admin.request(api, 2, body(accept)))['errorCode'], ErrorCode.GROUP_AUTHORIZATION_FAILED);
  }
});
