/** Requests for SASL, ACLs, quotas, SCRAM users, delegation tokens and transactions to brokers that have none. */
import { createAcls } from '../../../src/common/protocol/apis/create-acls.ts';
import { createDelegationToken } from '../../../src/common/protocol/apis/create-delegation-token.ts';
import { deleteAcls } from '../../../src/common/protocol/apis/delete-acls.ts';
import { describeAcls } from '../../../src/common/protocol/apis/describe-acls.ts';
import { describeClientQuotas } from '../../../src/common/protocol/apis/describe-client-quotas.ts';
import { describeDelegationToken } from '../../../src/common/protocol/apis/describe-delegation-token.ts';
import { describeUserScramCredentials } from '../../../src/common/protocol/apis/describe-user-scram-credentials.ts';
import { expireDelegationToken } from '../../../src/common/protocol/apis/expire-delegation-token.ts';
import { listTransactions } from '../../../src/common/protocol/apis/list-transactions.ts';
import { renewDelegationToken } from '../../../src/common/protocol/apis/renew-delegation-token.ts';
import { saslAuthenticate } from '../../../src/common/protocol/apis/sasl-authenticate.ts';
import { saslHandshake } from '../../../src/common/protocol/apis/sasl-handshake.ts';
import type { BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

const [TOPIC, LITERAL, READ, ALLOW, ANY] = [2, 3, 3, 3, 1];

async function sasl(pair: BrokerPair): Promise<void> {
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-256', '']) {
    await pair.compareAllVersions(`mechanism ${mechanism}`, saslHandshake, { mechanism });
  }
  await pair.compareAllVersions('credentials', saslAuthenticate, { authBytes: Buffer.from('\0alice\0secret') });
}

async function acls(pair: BrokerPair): Promise<void> {
  const rule = { principal: 'User:alice', host: '*', operation: READ, permissionType: ALLOW };
  const creation = { resourceType: TOPIC, resourceName: 'orders', resourcePatternType: LITERAL, ...rule };
  const filter = {
    resourceTypeFilter: ANY,
    resourceNameFilter: null,
    patternTypeFilter: ANY,
    principalFilter: null,
    hostFilter: null,
    operation: ANY,
    permissionType: ANY,
  };
  await pair.compareAllVersions('all ACLs', describeAcls, filter);
  await pair.compareAllVersions('the same ACL twice', createAcls, { creations: [creation, creation] });
  await pair.compareAllVersions('no ACLs', createAcls, { creations: [] });
  await pair.compareAllVersions('the same filter twice', deleteAcls, { filters: [filter, filter] });
}

async function quotas(pair: BrokerPair): Promise<void> {
  await pair.compareAllVersions('all quotas', describeClientQuotas, { components: [], strict: false });
  const [exact, standard, any] = [0, 1, 2];
  for (const [matchType, match] of [
    [exact, 'alice'],
    [standard, null],
    [any, null],
  ]) {
    const components = [{ entityType: 'user', matchType, match }];
    await pair.compareAllVersions(`match ${matchType}`, describeClientQuotas, { components, strict: true });
  }
}

async function scramUsers(pair: BrokerPair): Promise<void> {
  const compare = (description: string, names: readonly string[] | null) =>
    pair.compareAllVersions(description, describeUserScramCredentials, {
      users: names?.map((name) => ({ name })) ?? null,
    });
  await compare('all users', null);
  await compare('an empty list', []);
  await compare('one user', ['alice']);
  await compare('the same user twice', ['alice', 'alice']);
}

async function delegationTokens(pair: BrokerPair): Promise<void> {
  const renewers = [{ principalType: 'User', principalName: 'bob' }];
  await pair.compareAllVersions('a new token', createDelegationToken, { renewers, maxLifetimeMs: -1 });
  const owner = { ownerPrincipalType: 'User', ownerPrincipalName: 'alice' };
  await pair.compareAllVersions('for another user', createDelegationToken, { ...owner, renewers }, { from: 3 });
  const hmac = Buffer.from('unknown');
  await pair.compareAllVersions('an unknown token', renewDelegationToken, { hmac, renewPeriodMs: -1 });
  await pair.compareAllVersions('an unknown token', expireDelegationToken, { hmac, expiryTimePeriodMs: -1 });
  for (const owners of [null, [], [{ principalType: 'User', principalName: 'alice' }]]) {
    await pair.compareAllVersions(`tokens of ${JSON.stringify(owners)}`, describeDelegationToken, { owners });
  }
}

async function transactions(pair: BrokerPair): Promise<void> {
  await pair.compareAllVersions('all transactions', listTransactions, {});
  const known = ['Empty', 'Ongoing', 'PrepareCommit', 'PrepareAbort', 'CompleteCommit', 'CompleteAbort', 'Dead'];
  const stateFilters = [...known, 'PrepareEpochFence', 'Unknown', 'ongoing', ''];
  // Kafka returns them in any order.
  const select = (body: Body): Body => ({
    ...body,
    unknownStateFilters: (body['unknownStateFilters'] as string[]).sort(),
  });
  await pair.compareAllVersions('by state', listTransactions, { stateFilters }, { select });
  await pair.compareAllVersions('by producer id', listTransactions, { producerIdFilters: [1, -1], durationFilter: 5 });
  await pair.compareAllVersions(
    'by transactional id',
    listTransactions,
    { transactionalIdPattern: 'orders-.*' },
    { from: 2 },
  );
}

export const securityScenarios: Scenarios = {
  'SASL on a listener without it': sasl,
  'ACLs without an authorizer': acls,
  'client quotas if there are none': quotas,
  'SCRAM users if there are none': scramUsers,
  'delegation tokens without authentication': delegationTokens,
  'transactions if there are none': transactions,
};
