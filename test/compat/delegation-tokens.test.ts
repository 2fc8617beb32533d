/** Sends requests for delegation tokens to Apache Kafka 4.4 and Sluice as several users, and compares the responses. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { createAcls } from '../../src/common/protocol/apis/create-acls.ts';
import { createDelegationToken } from '../../src/common/protocol/apis/create-delegation-token.ts';
import { describeAcls } from '../../src/common/protocol/apis/describe-acls.ts';
import { describeDelegationToken } from '../../src/common/protocol/apis/describe-delegation-token.ts';
import { expireDelegationToken } from '../../src/common/protocol/apis/expire-delegation-token.ts';
import { renewDelegationToken } from '../../src/common/protocol/apis/renew-delegation-token.ts';
import { PatternType, Permission, ResourceType } from '../../src/common/security/acl-types.ts';
import { Operation } from '../../src/common/security/operations.ts';
import { type BrokerClient, BrokerPair, type CompareOptions } from '../harness/differential/broker-pair.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import type { Body } from '../harness/protocol/test-connection.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const USERS = ['admin', 'alice', 'bob', 'carol', 'dave'] as const;
const PASSWORD = 'secret';
const PASSWORDS = USERS.map((name) => `user_${name}="${PASSWORD}"`).join(' ');
const JAAS = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${PASSWORD}" ${PASSWORDS};`;
const SETTINGS = {
  // Kafka refuses tokens if its broker and its controller have a connection without authentication.
  'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  'listener.name.plaintext.plain.sasl.jaas.config': JAAS,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin',
  'delegation.token.secret.key': 'key-of-all-brokers',
};
const KAFKA_SETTINGS = { 'listener.name.controller.plain.sasl.jaas.config': JAAS };
const HOUR_MS = 3_600_000;

const classPath = await kafkaClassPath();
let admin: BrokerPair | undefined;
const pairs: BrokerPair[] = [];

after(async () => {
  for (const pair of pairs) pair.disconnect();
  await admin?.stop();
});

const principal = (name: string) => ({ principalType: 'User', principalName: name });

/** Keeps the lifetimes of tokens, to an hour, in place of their times, and whether there are an id and an HMAC. */
function comparable(token: Body): Body {
  const { tokenId, hmac, ...rest } = token;
  const entries = Object.entries(rest).map(([name, value]) => {
    const isTime = /Timestamp/.test(name) && Number(value) > 0;
    return [name, isTime ? Math.round((Number(value) - Date.now()) / HOUR_MS) : value];
  });
  const sizes = { id: String(tokenId ?? '').length, hmac: (hmac as Buffer | undefined)?.length };
  return { ...Object.fromEntries(entries), ...sizes };
}

function comparableList({ tokens, ...rest }: Body): Body {
  // Kafka's broker learns of the last token with a delay. There are earlier ones that look the same.
  const shown = new Set((tokens as Body[]).map((token) => JSON.stringify(comparable(token))));
  return { ...rest, tokens: [...shown].sort() };
}

async function letDaveUseTokensOfAlice(brokers: BrokerPair): Promise<void> {
  const rule = { principal: 'User:dave', host: '*', permissionType: Permission.allow, resourceType: ResourceType.user };
  const creations = [Operation.createTokens, Operation.describeTokens].map((operation) => {
    return { ...rule, operation, resourceName: 'User:alice', resourcePatternType: PatternType.literal };
  });
  await brokers.sendToBoth(createAcls, 3, { creations });
  const filter = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
  const anyAcl = { ...filter, resourceNameFilter: null, principalFilter: null, hostFilter: null };
  await brokers.waitUntil(describeAcls, 3, anyAcl, ({ resources }) => (resources as Body[]).length > 0);
}

test('users create, describe, renew and expire tokens as with Kafka', async (context) => {
  const path = requireToolchain(context, classPath);
  if (path === undefined) return;
  const credentials = { username: 'admin', password: PASSWORD };
  admin = await BrokerPair.start(path, { settings: SETTINGS, kafkaSettings: KAFKA_SETTINGS, credentials });
  const as = (username: (typeof USERS)[number]): BrokerPair => {
    const pair = admin!.as({ username, password: PASSWORD });
    pairs.push(pair);
    return pair;
  };
  const [alice, bob, carol, dave] = [as('alice'), as('bob'), as('carol'), as('dave')];
  await letDaveUseTokensOfAlice(admin);

  const token = { renewers: [principal('bob')], maxLifetimeMs: -1 };
  const whole: CompareOptions = { select: comparable };
  const created = await alice.compare('the first token', createDelegationToken, 3, token, whole);
  await alice.compareAllVersions('a new token', createDelegationToken, token, whole);
  await alice.compare('a short one', createDelegationToken, 3, { ...token, maxLifetimeMs: 5 * HOUR_MS }, whole);
  const group = [{ principalType: 'Group', principalName: 'g' }];
  await alice.compare('a group as renewer', createDelegationToken, 3, { ...token, renewers: group }, whole);
  const forAlice = { ...token, ownerPrincipalType: 'User', ownerPrincipalName: 'alice' };
  await carol.compare('for another user', createDelegationToken, 3, forAlice, whole);
  await dave.compare('for another user with the right', createDelegationToken, 3, forAlice, whole);

  for (const [name, pair] of Object.entries({ admin, alice, bob, carol, dave })) {
    for (const owners of [null, [], [principal('alice')], [principal('bob')], [principal('nobody')]]) {
      const description = `${name} wants tokens of ${JSON.stringify(owners)}`;
      const options = { select: comparableList, retry: true };
      await pair.compareAllVersions(description, describeDelegationToken, { owners }, options);
    }
  }

  const hmacOf = ({ name }: BrokerClient): Buffer => {
    const response = created[name];
    assert.ok(response.kind === 'response');
    return response.body['hmac'] as Buffer;
  };
  const renew = (renewPeriodMs: number) => (broker: BrokerClient) => ({ hmac: hmacOf(broker), renewPeriodMs });
  const expire = (expiryTimePeriodMs: number) => (broker: BrokerClient) => {
    return { hmac: hmacOf(broker), expiryTimePeriodMs };
  };
  for (const [name, pair] of Object.entries({ alice, bob, carol, dave })) {
    for (const periodMs of [-1, 3 * HOUR_MS, 1000 * HOUR_MS]) {
      await pair.compareAllVersions(`${name}, for ${periodMs}`, renewDelegationToken, renew(periodMs), whole);
    }
    await pair.compareAllVersions(`${name}, in an hour`, expireDelegationToken, expire(HOUR_MS), whole);
  }
  await carol.compare('not the owner', expireDelegationToken, 2, expire(-1), whole);
  await bob.compare('a renewer, at once', expireDelegationToken, 2, expire(-1), whole);
  const unknown = { hmac: Buffer.from('unknown'), renewPeriodMs: -1 };
  await alice.compare('an unknown token', renewDelegationToken, 2, unknown, whole);

  const differences = [admin, ...pairs].flatMap((pair) => pair.differences);
  assert.deepEqual(differences, []);
});
