/**
 * Sends requests of every API to Apache Kafka 4.4 and Sluice as users with different rights, and compares the responses.
 * differential/permission-users.ts and differential/permission-requests.ts list the users and the requests.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { addPartitionsToTxn } from '../../src/common/protocol/apis/add-partitions-to-txn.ts';
import { alterShareGroupOffsets } from '../../src/common/protocol/apis/alter-share-group-offsets.ts';
import { apiVersions } from '../../src/common/protocol/apis/api-versions.ts';
import { consumerGroupHeartbeat } from '../../src/common/protocol/apis/consumer-group-heartbeat.ts';
import { createAcls } from '../../src/common/protocol/apis/create-acls.ts';
import { describeAcls } from '../../src/common/protocol/apis/describe-acls.ts';
import { findCoordinator } from '../../src/common/protocol/apis/find-coordinator.ts';
import { initProducerId } from '../../src/common/protocol/apis/init-producer-id.ts';
import { offsetCommit } from '../../src/common/protocol/apis/offset-commit.ts';
import type { Api } from '../../src/common/protocol/schema.ts';
import { type BrokerClient, BrokerPair } from '../harness/differential/broker-pair.ts';
import { findKnownDifference } from '../harness/differential/known-differences.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { declaredSchemas } from '../harness/protocol/declared-schemas.ts';
import type { Body } from '../harness/protocol/test-connection.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';
import {
  CONSUMER_GROUPS,
  GROUPS,
  OLD_GROUPS,
  OLD_TOPICS,
  offsetsOf,
  type PermissionsRequest,
  REQUESTS,
  SHARE_GROUPS,
  TOPICS,
  TRANSACTIONS,
} from './differential/permission-requests.ts';
import { NOBODY, USERS } from './differential/permission-users.ts';
import { startOffsets, waitForState } from './differential/share-groups.ts';
import { loadShareCoordinators } from './differential/share-state.ts';

const PASSWORD = 'secret';
const ADMIN = 'admin';
const PLAIN_USERS = [ADMIN, ...USERS.map(({ name }) => name)].map((name) => `user_${name}="${PASSWORD}"`).join(' ');
const SETTINGS = {
  'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'listener.name.plaintext.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username="${ADMIN}" password="${PASSWORD}" ${PLAIN_USERS};`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  // Kafka's broker connects to its controller without authentication.
  'super.users': `User:${ADMIN};User:ANONYMOUS`,
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
};
/** Before authentication or for it. The responses do not depend on rights. */
const WITHOUT_PERMISSIONS = new Set(['SaslHandshake', 'SaslAuthenticate', 'ApiVersions']);
/** delegation-tokens.test.ts compares them. */
const TOKENS = ['Create', 'Renew', 'Expire', 'Describe'].map((verb) => `${verb}DelegationToken`);
const MAX_PRINTED_DIFFERENCES = 20;

const classPath = await kafkaClassPath();
const apis = new Map((await declaredSchemas()).apis.map((api) => [api.name, api]));
let admin: BrokerPair;
let users: ReadonlyMap<string, BrokerPair>;

before(async () => {
  if (classPath.value === undefined) return;
  const credentials = { username: ADMIN, password: PASSWORD };
  admin = await BrokerPair.start(classPath.value, { settings: SETTINGS, credentials });
  users = new Map(USERS.map(({ name }) => [name, admin.as({ username: name, password: PASSWORD })]));
  await createResources();
  await createPermissions();
});

after(async () => {
  for (const user of users?.values() ?? []) user.disconnect();
  await admin?.stop();
});

const hasSucceeded = ({ errorCode }: Body): boolean => errorCode === 0;

async function createResources(): Promise<void> {
  await admin.createTopics(...[...TOPICS, ...OLD_TOPICS].map((name) => ({ name })));
  for (const keyType of [0, 1]) await admin.waitUntil(findCoordinator, 3, { key: 'k', keyType }, hasSucceeded);
  await loadShareCoordinators(admin);
  for (const groupId of [...GROUPS, ...OLD_GROUPS]) {
    const commit = (broker: BrokerClient): Body => offsetsOf(groupId, TOPICS, targetFor(broker, ADMIN));
    await admin.waitUntil(offsetCommit, 9, commit, (body) =>
      (body['topics'] as { partitions: Body[] }[]).every(({ partitions }) => partitions.every(hasSucceeded)),
    );
  }
  for (const groupId of CONSUMER_GROUPS) {
    const member = { groupId, memberId: 'AAAAAAAAAAAAAAAAAAAAAA', memberEpoch: 0, rebalanceTimeoutMs: 60_000 };
    const body = { ...member, subscribedTopicNames: TOPICS, topicPartitions: [] };
    await admin.waitUntil(consumerGroupHeartbeat, 1, body, hasSucceeded);
  }
  for (const groupId of SHARE_GROUPS) {
    const offsets = startOffsets(groupId, Object.fromEntries(TOPICS.map((name) => [name, { 0: -1 }])));
    await admin.sendToBoth(alterShareGroupOffsets, 0, offsets);
    await waitForState(admin, groupId, TOPICS.length);
  }
  for (const transactionalId of TRANSACTIONS) {
    const producers = new Map<string, Body>();
    const init = { transactionalId, transactionTimeoutMs: 600_000 };
    await admin.waitUntil(initProducerId, 4, init, hasSucceeded);
    const { kafka, sluice } = await admin.sendToBoth(initProducerId, 4, init);
    for (const [name, response] of Object.entries({ kafka, sluice })) {
      if (response.kind === 'response') producers.set(name, response.body);
    }
    const v3AndBelowTopics = TOPICS.map((name) => ({ name, partitions: [0] }));
    await admin.sendToBoth(addPartitionsToTxn, 3, ({ name }) => ({
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producers.get(name)!['producerId'],
      v3AndBelowProducerEpoch: producers.get(name)!['producerEpoch'],
      v3AndBelowTopics,
    }));
  }
}

async function createPermissions(): Promise<void> {
  const creations = USERS.flatMap(({ acls }) => acls);
  await admin.sendToBoth(createAcls, 3, { creations });
  const all = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
  const filter = { ...all, resourceNameFilter: null, principalFilter: null, hostFilter: null };
  await admin.waitUntil(describeAcls, 3, filter, (body) => {
    const count = (body['resources'] as { acls: unknown[] }[]).reduce((sum, { acls }) => sum + acls.length, 0);
    return count === creations.length;
  });
}

function targetFor({ topicIds }: BrokerClient, user: string) {
  // 22 characters, the last of which has only four significant bits.
  const unknownId = (name: string): string => `${name.replace('-', '_').padEnd(21, 'x')}A`;
  return { user, topicId: (name: string) => topicIds.get(name) ?? unknownId(name) };
}

const GENERATED = new Set(['producerId', 'producerEpoch', 'transactionStartTimeMs']);

/** Replaces the values that brokers generate, and sorts lists of names. */
function withoutGenerated(value: unknown): unknown {
  if (Array.isArray(value)) return typeof value[0] === 'string' ? value.toSorted() : value.map(withoutGenerated);
  if (value === null || typeof value !== 'object' || Buffer.isBuffer(value)) return value;
  const entries = Object.entries(value).map(([name, inner]) => {
    return [name, GENERATED.has(name) && Number(inner) >= 0 ? 0 : withoutGenerated(inner)];
  });
  return Object.fromEntries(entries);
}

async function compareAs(user: string, request: PermissionsRequest, api: Api, version: number): Promise<string> {
  const body = (broker: BrokerClient): Body => request.body(targetFor(broker, user));
  const select = (response: Body): unknown => withoutGenerated(request.select?.(response) ?? response);
  const { kafka } = await users.get(user)!.compare(user, api, version, body, { select });
  return JSON.stringify(kafka.kind === 'response' ? select(kafka.body) : kafka.kind);
}

// The table also has APIs that Sluice may serve later.
for (const request of REQUESTS.filter(({ api }) => apis.has(api))) {
  const { api: name, about, needsNoRight = false } = request;
  test(`${name}${about === undefined ? '' : `, ${about}`}`, async (context) => {
    if (requireToolchain(context, classPath) === undefined) return;
    const api = apis.get(name)!;
    const { from = api.request.versions.from, to = api.request.versions.to } = request;
    for (let version = from; version < to; version++) await compareAs(NOBODY.name, request, api, version);
    const responses = new Set<string>();
    for (const user of USERS) responses.add(await compareAs(user.name, request, api, to));
    const differences = [...users.values()].flatMap((pair) => pair.differences.splice(0));
    const unexpected = differences.filter((difference) => findKnownDifference(difference) === undefined);
    assert.equal(unexpected.length, 0, format(unexpected));
    assert.equal(responses.size === 1, needsNoRight, 'all users get the same response');
  });
}

test('every Sluice and Kafka API has an authorization test case', async (context) => {
  if (requireToolchain(context, classPath) === undefined) return;
  const { kafka, sluice } = await admin.sendToBoth(apiVersions, 4, {
    clientSoftwareName: 'a',
    clientSoftwareVersion: '1',
  });
  const [inKafka, inSluice] = [kafka, sluice].map((response) => {
    const keys = response.kind === 'response' ? (response.body['apiKeys'] as { apiKey: number }[]) : [];
    return new Set(keys.map(({ apiKey }) => apiKey));
  });
  const tested = new Set([...WITHOUT_PERMISSIONS, ...TOKENS, ...REQUESTS.map(({ api }) => api)]);
  const missing = [...apis.values()].filter(
    ({ key, name }) => inKafka!.has(key) && inSluice!.has(key) && !tested.has(name),
  );
  assert.deepEqual(
    missing.map(({ name }) => name),
    [],
  );
});

/** Lists each difference once, with the users that it concerns. */
function format(differences: readonly BrokerPair['differences'][number][]): string {
  const found = new Map<string, Set<string>>();
  for (const { request, path, kafka, sluice } of differences) {
    const [user, api] = request.split(': ');
    const text = `${api} | ${path}\n  kafka  ${kafka}\n  sluice ${sluice}`;
    found.set(text, (found.get(text) ?? new Set()).add(user!));
  }
  const lines = [...found].map(([text, names]) => `${text}\n  for ${[...names].join(', ')}`);
  return `${found.size} unexpected differences\n${lines.slice(0, MAX_PRINTED_DIFFERENCES).join('\n')}`;
}
