import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Field, Fields } from '../../../common/protocol/schema.ts';
import { type Access, FULL_ACCESS } from '../../../common/security/access.ts';
import { ResourceType } from '../../../common/security/acl-types.ts';
import { Operation } from '../../../common/security/operations.ts';
import type { BrokerServices } from '../services.ts';
import { checkPermissions, merge } from './check-permissions.ts';
import type { Handler } from './handler.ts';
import { createHandlers } from './handlers.ts';
import {
  onCluster,
  onGroup,
  onGroups,
  onTopics,
  onTransactionalId,
  onTransactionalIds,
  type RequiredPermission,
  type RequiredPermissions,
} from './required-permissions.ts';

/** Creating the handlers does not call the services, so stubs are enough. */
const services = { clock: systemClock, quorum: {}, accessControl: {} } as unknown as BrokerServices;
const handlers = createHandlers(services);
const named = (name: string): Handler => handlers.find(({ api }) => api.name === name)!;
const context = (access: Access) => ({
  access,
  topicName: (id: string) => (id === `${'A'.repeat(21)}Q` ? 'known' : undefined),
});

/** Allows everything but the given pairs of operation and resource name. */
function except(...denied: [Operation, string][]): Access {
  const allows = (operation: Operation, _: number, name: string): boolean =>
    !denied.some(([each, from]) => each === operation && from === name);
  return { allows, has: allows, allowsSome: () => true };
}

describe('declared permissions', () => {
  it('refer to arrays and fields that exist in the request', () => {
    for (const { api, permissions } of handlers) {
      if (typeof permissions === 'string') continue;
      for (const { items, name, resourceType } of permissions) {
        if (resourceType === ResourceType.cluster) continue;
        const array: Field | undefined = items === undefined ? undefined : api.request.fields[items];
        assert.equal(array?.kind, items === undefined ? undefined : 'array', `${api.name}.${items}`);
        const fields: Fields | undefined = items === undefined ? api.request.fields : array?.element?.fields;
        const isNamedById =
          resourceType === ResourceType.topic && name === undefined && fields?.['topicId'] !== undefined;
        if (fields !== undefined && !isNamedById)
          assert.ok(fields[name ?? 'name'] !== undefined, `${api.name}: ${name ?? 'name'}`);
      }
    }
  });

  it("match Kafka's ACL table for the APIs that write records, offsets or ACLs, or delete data", () => {
    const { alter, create, delete: remove, read, write } = Operation;
    const { cluster, group, topic, transactionalId } = ResourceType;
    const expected = {
      Produce: { [transactionalId]: write, [topic]: write },
      OffsetCommit: { [group]: read, [topic]: read },
      OffsetDelete: { [group]: remove, [topic]: read },
      AddOffsetsToTxn: { [transactionalId]: write, [group]: read },
      TxnOffsetCommit: { [transactionalId]: write, [group]: read, [topic]: read },
      EndTxn: { [transactionalId]: write },
      JoinGroup: { [group]: read },
      LeaveGroup: { [group]: read },
      DeleteGroups: { [group]: remove },
      DeleteRecords: { [topic]: remove },
      CreateTopics: { [topic]: create },
      CreatePartitions: { [topic]: alter },
      CreateAcls: { [cluster]: alter },
      DeleteAcls: { [cluster]: alter },
      AlterUserScramCredentials: { [cluster]: alter },
    };
    for (const [name, operations] of Object.entries(expected)) {
      const declared = (named(name).permissions as readonly RequiredPermission[]).map((permission) => [
        permission.resourceType,
        permission.operation,
      ]);
      assert.deepEqual(Object.fromEntries(declared), operations, name);
    }
  });

  it('are needed for every API but those that clients use to connect and to send metrics', () => {
    const free = handlers.filter(({ permissions }) => permissions === 'none').map(({ api }) => api.name);
    const connecting = ['ApiVersions', 'DescribeCluster', 'SaslAuthenticate', 'SaslHandshake'];
    assert.deepEqual(free.sort(), [...connecting, 'GetTelemetrySubscriptions', 'PushTelemetry'].sort());
    const early = handlers.filter(({ traits }) => traits.beforeAuthentication === true).map(({ api }) => api.name);
    assert.deepEqual(early.sort(), ['ApiVersions', 'SaslAuthenticate', 'SaslHandshake']);
    for (const { api, permissions, traits } of handlers) {
      if (traits.interBroker !== true) continue;
      assert.ok(typeof permissions !== 'string' && permissions[0]!.operation === Operation.clusterAction, api.name);
    }
  });
});

describe('a client request', () => {
  const topic = (name: string) => ({ name, partitions: [{ partitionIndex: 0, timestamp: 0, currentLeaderEpoch: -1 }] });

  it('is handled without its unauthorized items, which get an error', () => {
    const request = { replicaId: -1, isolationLevel: 0, topics: [topic('a'), topic('b')], timeoutMs: 0 };
    const checked = checkPermissions(named('ListOffsets'), request, 8, context(except([Operation.describe, 'a'])));
    assert.deepEqual((checked.request as typeof request).topics, [topic('b')]);
    const { topics } = checked.denied as { topics: { name: string; partitions: { errorCode: number }[] }[] };
    assert.deepEqual([topics.length, topics[0]!.name, topics[0]!.partitions[0]!.errorCode], [1, 'a', 29]);
    assert.equal(checkPermissions(named('ListOffsets'), request, 8, context(FULL_ACCESS)).request, request);
  });

  it('skips the handler if all its items are denied, because an empty list can mean all items', () => {
    const request = { groups: ['g'], includeAuthorizedOperations: false };
    const { request: left, denied } = checkPermissions(
      named('DescribeGroups'),
      request,
      5,
      context(except([Operation.describe, 'g'])),
    );
    assert.equal(left, undefined);
    assert.equal((denied as { groups: { errorCode: number }[] }).groups[0]!.errorCode, 30);
  });

  it('fails as a whole without permission on the cluster, its group or its transactional ID', () => {
    const errorOf = (name: string, version: number, request: object, access: Access): unknown => {
      const { request: left, denied } = checkPermissions(named(name), request, version, context(access));
      assert.equal(left, undefined);
      return denied!['errorCode'];
    };
    assert.equal(errorOf('Heartbeat', 4, { groupId: 'g' }, except([Operation.read, 'g'])), 30);
    assert.equal(errorOf('EndTxn', 3, { transactionalId: 't' }, except([Operation.write, 't'])), 53);
    assert.equal(errorOf('AllocateProducerIds', 0, {}, except([Operation.clusterAction, 'kafka-cluster'])), 31);
    const heartbeat = { groupId: 'g', subscribedTopicNames: ['a', 'b'] };
    assert.equal(errorOf('ConsumerGroupHeartbeat', 0, heartbeat, except([Operation.describe, 'b'])), 29);
  });

  it('needs no topic permission if a cluster permission covers the operation, or if the topic ID is unknown', () => {
    const topics = [{ name: 'new' }];
    const create = named('CreateTopics');
    assert.ok(checkPermissions(create, { topics }, 7, context(except([Operation.create, 'new']))).denied === undefined);
    const neither = except([Operation.create, 'new'], [Operation.create, 'kafka-cluster']);
    assert.ok(checkPermissions(create, { topics }, 7, context(neither)).request === undefined);
    const byId = (topicId: string) => ({ groupId: 'g', topics: [{ name: '', topicId, partitions: [] }] });
    const denied = context(except([Operation.read, 'known']));
    assert.ok(checkPermissions(named('OffsetCommit'), byId(`${'A'.repeat(21)}Q`), 10, denied).request === undefined);
    assert.ok(checkPermissions(named('OffsetCommit'), byId(`${'B'.repeat(21)}Q`), 10, denied).denied === undefined);
  });

  it('for configs needs permission on each topic and group, and on the cluster for brokers', () => {
    const resources = [
      { resourceType: 2, resourceName: 't' },
      { resourceType: 4, resourceName: '1' },
      { resourceType: 32, resourceName: 'g' },
    ].map((resource) => ({ ...resource, configurationKeys: null }));
    const permission = Operation.describeConfigs;
    const access = except([permission, 't'], [permission, 'kafka-cluster'], [permission, 'g']);
    const { denied } = checkPermissions(named('DescribeConfigs'), { resources }, 4, context(access));
    const results = (denied as { results: { resourceName: string; errorCode: number }[] }).results;
    assert.deepEqual(results.map(({ resourceName, errorCode }) => [resourceName, errorCode]).sort(), [
      ['1', 31],
      ['g', 30],
      ['t', 29],
    ]);
  });
});

describe('a permission', () => {
  const { read, write } = Operation;
  const KNOWN_ID = `${'A'.repeat(21)}Q`;
  /** Uses an API whose response has an error code both at the top and for each partition. */
  const check = (permissions: RequiredPermissions, request: object, access: Access) =>
    checkPermissions({ api: named('OffsetDelete').api, permissions }, request, 0, context(access));
  const topics = (...names: string[]) => names.map((name) => ({ name, partitions: [{ partitionIndex: 0 }] }));
  const deniedTopics = (...names: string[]) =>
    names.map((name) => ({
      name,
      partitions: [{ partitionIndex: 0, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }],
    }));

  /** The resources that are checked, each as its type and name. */
  function checkedResources(permissions: RequiredPermissions, request: object): string[] {
    const checked: string[] = [];
    const allows = (_: Operation, type: ResourceType, name: string) => checked.push(`${type} ${name}`) > 0;
    assert.deepEqual(check(permissions, request, { ...FULL_ACCESS, allows }), { request, denied: undefined });
    return checked;
  }

  it('is checked on the resources that its declaration names', () => {
    const request = { groupId: 'g', transactionalId: 't', ids: ['a'], items: [{ name: 'n', topic: 'x' }], none: null };
    const never = { appliesTo: () => false };
    const cases: [RequiredPermissions, string[]][] = [
      ['none', []],
      ['checked by the handler', []],
      [[onCluster(read, { appliesTo: ({ groupId }) => groupId === 'g' })], ['4 kafka-cluster']],
      [[onCluster(read, never), onTransactionalId(read, never), onTopics(read, 'none')], []],
      [
        [onGroup(read), onGroups(read, 'ids')],
        ['3 g', '3 a'],
      ],
      [
        [onTransactionalId(read), onTransactionalIds(read, 'ids')],
        ['5 t', '5 a'],
      ],
      [
        [onTopics(read, 'items'), onTopics(read, 'items', 'topic')],
        ['2 n', '2 x'],
      ],
    ];
    for (const [permissions, expected] of cases) assert.deepEqual(checkedResources(permissions, request), expected);
  });

  it('is resolved by topic ID if the item has one, and otherwise by resource name', () => {
    const items = [KNOWN_ID, ZERO_UUID, undefined].map((topicId, index) => ({ name: `n${index}`, topicId }));
    const request = { items: [...items, { name: null }] };
    assert.deepEqual(checkedResources([onTopics(read, 'items')], request), ['2 known', '2 n1', '2 n2']);
    assert.deepEqual(checkedResources([onGroups(read, 'items')], request), ['3 n0', '3 n1', '3 n2']);
  });

  it('that is denied for some items fails only those items, even with several required permissions', () => {
    const permissions = [onTopics(read, 'topics'), onTopics(write, 'topics')];
    const access = except([read, 'a'], [read, 'b'], [write, 'b'], [write, 'c']);
    const { request, denied } = check(permissions, { groupId: 'g', topics: topics('a', 'b', 'c', 'd') }, access);
    assert.deepEqual(request, { groupId: 'g', topics: topics('d') });
    assert.deepEqual([denied!['errorCode'], denied!['topics']], [ErrorCode.NONE, deniedTopics('c', 'a', 'b')]);
  });

  it('that is needed for all items fails the whole request, with an error for each item if the API has no top-level error code', () => {
    const permissions = [onTopics(read, 'topics', undefined, { all: true })];
    const [request, access] = [{ topics: topics('a', 'b') }, except([read, 'a'])];
    const whole = check(permissions, request, access);
    assert.deepEqual([whole.request, whole.denied!['errorCode']], [undefined, ErrorCode.TOPIC_AUTHORIZATION_FAILED]);
    const { denied } = checkPermissions({ api: named('OffsetCommit').api, permissions }, request, 8, context(access));
    assert.equal((denied!['topics'] as unknown[]).length, 2);
  });

  it('denial appends the denied items to the response, and leaves its other fields unchanged', () => {
    const response = { errorCode: 0, topics: ['a'], brokers: [1], groups: null };
    const denied = { errorCode: 29, topics: ['b'], brokers: null, groups: ['g'] };
    assert.deepEqual(merge(response, denied), { ...response, topics: ['a', 'b'] });
  });
});
