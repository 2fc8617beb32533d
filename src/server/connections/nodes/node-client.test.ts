import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { SaslLogin } from '../../../common/network/sasl-login.ts';
import { addPartitionsToTxn } from '../../../common/protocol/apis/add-partitions-to-txn.ts';
import { brokerHeartbeat } from '../../../common/protocol/apis/broker-heartbeat.ts';
import { describeCluster } from '../../../common/protocol/apis/describe-cluster.ts';
import { saslHandshake } from '../../../common/protocol/apis/sasl-handshake.ts';
import { writeTxnMarkers } from '../../../common/protocol/apis/write-txn-markers.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { CONNECTION_CLASSES } from './connection-classes.ts';
import { NodeClient, type NodeRequestOptions } from './node-client.ts';
import { isRefused } from './node-connector.ts';
import { ScriptedNode } from './scripted-node.test-support.ts';

const ADDRESS = { host: 'peer', port: 9092, listener: 'PLAINTEXT' };
const ANSWERED = 'answered';

/** What has become of a request so far: undefined, ANSWERED, or its error. */
interface Outcome {
  value?: typeof ANSWERED | (Error & { readonly code?: string });
}

function outcomeOf(promise: Promise<unknown>): Outcome {
  const outcome: Outcome = {};
  void promise
    .then(
      () => ANSWERED,
      (error) => error,
    )
    .then((value) => Object.assign(outcome, { value }));
  return outcome;
}

const codeOf = ({ value }: Outcome): string | undefined => (typeof value === 'object' ? value.code : value);

function setUp(sasl?: SaslLogin) {
  const node = new ScriptedNode([brokerHeartbeat, writeTxnMarkers, addPartitionsToTxn, saslHandshake, describeCluster]);
  const client = new NodeClient(
    { clientId: 'test', requestTimeoutMs: 30_000 },
    { clock: node.clock, transport: node.transport, security: () => ({ sasl }), clusterId: () => 'own' },
  );
  const heartbeat = (options: Partial<NodeRequestOptions> = {}): Outcome =>
    outcomeOf(client.request(ADDRESS, brokerHeartbeat, { brokerId: 1 }, { connectionClass: 'heartbeat', ...options }));
  return { node, client, heartbeat };
}

describe('inter-node API versions', () => {
  it('are the highest that the peer supports, and are renegotiated on each connection', async () => {
    const { node, heartbeat } = setUp();
    node.listed.set(brokerHeartbeat, 0);
    heartbeat();
    await node.run();
    node.closeConnections();
    node.listed.set(brokerHeartbeat, 99);
    await node.run();
    heartbeat();
    await node.run();
    assert.deepEqual(
      node.requests.map(({ version }) => version),
      [0, brokerHeartbeat.request.versions.to],
    );
  });

  it('reject a request that the peer cannot understand, without sending it', async () => {
    const { node, client } = setUp();
    node.listed.delete(writeTxnMarkers);
    node.listed.set(addPartitionsToTxn, 3);
    const transactions = [{ transactionalId: 't', topics: [] }];
    const verify = { transactions, v3AndBelowTransactionalId: '', v3AndBelowTopics: [] };
    const outcomes = [
      outcomeOf(client.request(ADDRESS, writeTxnMarkers, { markers: [] }, { connectionClass: 'markers' })),
      outcomeOf(client.request(ADDRESS, addPartitionsToTxn, verify, { connectionClass: 'verification' })),
    ];
    await node.run();
    assert.deepEqual(outcomes.map(codeOf), ['UNSUPPORTED_VERSION', 'UNSUPPORTED_VERSION']);
    assert.deepEqual(node.requests, []);
  });
});

describe('connection classes', () => {
  it('let a heartbeat bypass a blocked request of another class, and reuse their connections', async () => {
    const { node, heartbeat } = setUp();
    const waiting = heartbeat({ connectionClass: 'forwarding' });
    for (let round = 1; round <= 3; round++) {
      const urgent = heartbeat();
      await node.run();
      node.requests[round]!.respond({});
      await node.run();
      assert.equal(codeOf(urgent), ANSWERED);
    }
    assert.equal(codeOf(waiting), undefined);
    assert.equal(node.openConnections, 2);
  });

  it('give each waiting request its own connection, up to their limit', async () => {
    const { node, heartbeat } = setUp();
    const { maxConnections } = CONNECTION_CLASSES.verification;
    for (let count = 0; count < 2 * maxConnections; count++) heartbeat({ connectionClass: 'verification' });
    await node.run();
    const counts = node.attemptsMs.map((_, at) => node.requests.filter(({ connection }) => connection === at).length);
    assert.deepEqual(counts, Array(maxConnections).fill(2));
  });

  it('keep the order of requests with the same key', async () => {
    const { node, client } = setUp();
    const options = { connectionClass: 'forwarding', orderKey: {} } as const;
    for (const brokerId of [1, 2, 3]) outcomeOf(client.request(ADDRESS, brokerHeartbeat, { brokerId }, options));
    await node.run();
    assert.deepEqual(
      node.requests.map(({ connection, body }) => `${connection}:${body['brokerId']}`),
      ['0:1', '0:2', '0:3'],
    );
  });

  it('can be disconnected individually, even during the handshake', async () => {
    const { node, client, heartbeat } = setUp();
    const [sent, other] = [heartbeat(), heartbeat({ connectionClass: 'markers' })];
    await node.run();
    node.state = 'hangs';
    const connecting = heartbeat({ connectionClass: 'forwarding' });
    await node.run();
    client.disconnect(['heartbeat', 'forwarding']);
    await node.run();
    assert.deepEqual([sent, connecting, other].map(codeOf), ['CHANNEL_CLOSED', 'CHANNEL_CLOSED', undefined]);
    assert.equal(node.openConnections, 1);
    client.close();
    const late = heartbeat();
    await node.run();
    assert.deepEqual([other, late].map(codeOf), ['CHANNEL_CLOSED', 'CHANNEL_CLOSED']);
    assert.equal(node.openConnections, 0);
  });
});

describe('the request timeout', () => {
  const neverEnds = (): Promise<never> => new Promise(() => undefined);
  const stalls: Readonly<Record<string, (node: ScriptedNode) => Promise<void>>> = {
    'a peer that hangs': async (node) => {
      node.state = 'hangs';
    },
    'an identity provider that hangs': async (node) => {
      await node.run();
      node.requests[0]!.respond({ errorCode: 0, mechanisms: [] });
    },
  };
  for (const [name, stall] of Object.entries(stalls)) {
    it(`aborts authentication that is stalled by ${name}`, async () => {
      const { node, client, heartbeat } = setUp({ mechanism: 'PLAIN', begin: neverEnds });
      const outcome = heartbeat({ timeoutMs: 1000 });
      await stall(node);
      await node.run(999);
      assert.equal(codeOf(outcome), undefined);
      await node.run(1);
      assert.equal(codeOf(outcome), 'BROKER_UNREACHABLE');
      assert.equal(node.openConnections, 1, 'the attempt continues, so that a retry can use it');
      await node.run(9000);
      assert.match(client.problemWith(ADDRESS)?.reason ?? '', /no answer within 10000 ms/);
      assert.equal(node.openConnections, 0);
    });
  }

  it('is shared by the handshake and the response', async () => {
    const authenticate = (): Promise<void> => new Promise((resolve) => void node.clock.after(600, resolve));
    const { node, client, heartbeat } = setUp({ mechanism: 'PLAIN', authenticate });
    const outcome = heartbeat({ timeoutMs: 1000 });
    await node.run();
    node.requests[0]!.respond({ errorCode: 0, mechanisms: [] });
    await node.run(1000);
    assert.equal(node.requests[1]?.name, 'BrokerHeartbeat');
    assert.equal(codeOf(outcome), 'REQUEST_TIMED_OUT');
    assert.match(client.problemWith(ADDRESS)?.reason ?? '', /did not answer BrokerHeartbeat/);
  });

  it('applies while another request opens the connection', async () => {
    const { node, heartbeat } = setUp();
    node.state = 'hangs';
    const outcomes = [heartbeat({ timeoutMs: 5000 }), heartbeat({ timeoutMs: 1000 })];
    await node.run(1000);
    assert.deepEqual(outcomes.map(codeOf), [undefined, 'BROKER_UNREACHABLE']);
  });
});

describe('after a failure', () => {
  it('a closed port is reported immediately, and the next attempt is not delayed', async () => {
    const { node, client, heartbeat } = setUp();
    node.state = 'refuses';
    for (let attempt = 0; attempt < 10; attempt++) {
      const outcome = heartbeat();
      await node.run();
      assert.ok(isRefused(outcome.value));
    }
    assert.match(client.problemWith(ADDRESS)?.reason ?? '', /peer:9092.*ECONNREFUSED/);
    node.state = 'serves';
    heartbeat();
    await node.run();
    assert.equal(node.requests.length, 1);
    assert.equal(client.problemWith(ADDRESS), undefined);
  });

  it('handshakes are retried with a growing backoff of up to one second', async () => {
    const { node, heartbeat } = setUp();
    node.state = 'drops';
    for (let attempt = 0; attempt < 10; attempt++) {
      const outcome = heartbeat();
      while (outcome.value === undefined) await node.run(attempt < 2 ? 0 : 10);
      assert.equal(codeOf(outcome), 'BROKER_UNREACHABLE');
    }
    const pausesMs = node.attemptsMs.slice(1).map((atMs, index) => atMs - node.attemptsMs[index]!);
    assert.deepEqual(pausesMs, [0, 20, 40, 80, 160, 320, 640, 1000, 1000]);
  });
});

describe('a node at a cached address', () => {
  for (const clusterId of ['own', 'other']) {
    const sent = clusterId === 'own' ? ['BrokerHeartbeat'] : [];
    const outcome = clusterId === 'own' ? 'gets requests' : 'gets no request';

    it(`${outcome} if its handshake names the ${clusterId} cluster`, async () => {
      const { node, heartbeat } = setUp();
      Object.assign(node, { clusterId, usesCachedAddress: true });
      heartbeat();
      await node.run();
      assert.deepEqual(
        node.requests.map(({ name }) => name),
        sent,
      );
    });

    it(`${outcome} if it is a Kafka controller of the ${clusterId} cluster`, async () => {
      const { node, heartbeat } = setUp();
      node.usesCachedAddress = true;
      heartbeat();
      for (const response of [{ errorCode: ErrorCode.MISMATCHED_ENDPOINT_TYPE, clusterId: '' }, { clusterId }]) {
        await node.run();
        const request = node.requests.shift()!;
        assert.equal(request.name, 'DescribeCluster');
        request.respond({ brokers: [], ...response });
      }
      await node.run();
      assert.deepEqual(
        node.requests.map(({ name }) => name),
        sent,
      );
    });
  }

  it('is sent no requests if its cluster ID cannot be verified', async () => {
    const { node, heartbeat } = setUp();
    node.usesCachedAddress = true;
    node.listed.delete(describeCluster);
    const outcome = heartbeat();
    await node.run();
    assert.deepEqual([codeOf(outcome), node.requests], ['BROKER_UNREACHABLE', []]);
  });
});
