/** The fast path with TLS, SASL, ACLs, quotas and transactions. Each test expects the same of the ordinary path. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, beforeEach, describe, it } from 'node:test';
import { type Clock, systemClock } from '../../../src/common/base/clock.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { systemRandom } from '../../../src/common/base/random.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { type Channel, connect } from '../../../src/common/network/channel.ts';
import { endTxn } from '../../../src/common/protocol/apis/end-txn.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { initProducerId } from '../../../src/common/protocol/apis/init-producer-id.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { createClientExchange } from '../../../src/common/security/sasl/client-exchange.ts';
import { Client } from '../../../src/index.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { startNode } from '../../../src/server/node/node.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { batchOf, fetchBody, produceBody } from '../../harness/protocol/partition-io.ts';
import { hasOpenssl, TestAuthority } from '../../harness/security/certificates.ts';

const JAAS = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const SESSION_MS = 60_000;
const BATCH = batchOf(['x'.repeat(5000)]);

for (const isShort of [true, false]) {
  describe(`a secured client on the ${isShort ? 'short' : 'ordinary'} path`, {
    skip: !hasOpenssl && 'openssl is not installed',
  }, () => {
    let directory: string;
    let node: Awaited<ReturnType<typeof startNode>>;
    let client: Client;
    let channel: Channel;
    let tests = 0;
    /** Of the topic, the client and the transaction of a test. */
    let name: string;
    let decoded = 0;
    let nowMs = 0;
    const timersMs = new Set<number>();
    /** It almost stands still, so that throttle times are exact. */
    const clock: Clock = {
      ...systemClock,
      monotonicMs: () => (nowMs += 2 ** -20),
      after: (delayMs, ...rest) => {
        timersMs.add(delayMs);
        return systemClock.after(delayMs, ...rest);
      },
    };

    before(async () => {
      directory = makeTemporaryDirectory('sluice-secured');
      new TestAuthority(directory).certify('broker');
      const overrides = {
        'log.dirs': `${directory}/data`,
        listeners: 'PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0',
        'ssl.keystore.location': `${directory}/broker.p12`,
        'ssl.keystore.password': 'secret',
        'sasl.enabled.mechanisms': 'PLAIN',
        'listener.name.sasl_ssl.plain.sasl.jaas.config': `${JAAS} user_alice="secret";`,
        'connections.max.reauth.ms': String(SESSION_MS),
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:ANONYMOUS',
        'transaction.state.log.num.partitions': '1',
      };
      const intercept = (api: string) => {
        if (api === 'Produce' || api === 'Fetch') decoded++;
        return undefined;
      };
      const interceptor = { isActive: !isShort, intercept };
      node = await startNode({ config: loadBrokerConfig({ overrides }) }, { logger: silentLogger, clock, interceptor });
      client = new Client({ brokers: `127.0.0.1:${node.advertised[0]!.port}` });
      await client.admin().createAcls([acl('allow', 'topic', '*'), acl('allow', 'transactionalId', '*')]);
    });
    beforeEach(async () => {
      await channel?.close(0);
      name = `test-${tests++}`;
      await client.admin().createTopic({ name, partitions: 1 });
      await setQuota({ producer_byte_rate: 1e9, consumer_byte_rate: 1e9, request_percentage: 100 });
      const login = { mechanism: 'PLAIN', username: 'alice', password: 'secret' };
      const sasl = { mechanism: 'PLAIN', begin: () => createClientExchange(login, { random: systemRandom }) };
      const address = {
        host: '127.0.0.1',
        port: node.advertised[1]!.port,
        tls: { ca: readFileSync(`${directory}/ca.crt`) },
      };
      channel = await connect({ ...address, sasl, clientId: name, requestTimeoutMs: 30_000 }, { clock: systemClock });
      decoded = 0;
      assert.deepEqual(
        [await write(), await read()],
        [
          { errorCode: 0, throttleTimeMs: 0 },
          { errorCode: 0, throttleTimeMs: 0 },
        ],
      );
      assertPath(2);
    });
    after(async () => {
      await channel?.close(0);
      await client?.close();
      await node?.close();
      await disk.removeTree(directory);
    });

    const acl = (permission: 'allow' | 'deny', resourceType: 'topic' | 'transactionalId', resourceName: string) =>
      ({
        principal: 'User:alice',
        host: '*',
        operation: 'all',
        patternType: 'literal',
        permission,
        resourceType,
        resourceName,
      }) as const;
    const setQuota = (set: Record<string, number>) =>
      client.admin().alterQuotas([{ entity: { user: 'alice', clientId: name }, set }]);
    const write = async (records = BATCH, transactionalId: string | null = null) => {
      const body = { ...produceBody({ topic: name }, records), transactionalId };
      const { responses, throttleTimeMs } = await channel.request(produce, 12, body as never);
      return { errorCode: responses[0]!.partitionResponses[0]!.errorCode, throttleTimeMs };
    };
    const read = async () => {
      const { responses, throttleTimeMs } = await channel.request(fetch, 12, fetchBody({ topic: name }, 0) as never);
      return { errorCode: responses[0]?.partitions[0]?.errorCode, throttleTimeMs };
    };
    const assertPath = (requests: number): void => {
      assert.equal(decoded, isShort ? 0 : requests, 'requests on the ordinary path');
      decoded = 0;
    };

    it('loses revoked permissions on the next request', async () => {
      await client.admin().createAcls([acl('deny', 'topic', name)]);
      for (const send of [write, read]) assert.equal((await send()).errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
    });

    it('is throttled on the next Produce after its quota is lowered', async () => {
      await setQuota({ producer_byte_rate: 500 });
      assert.deepEqual(await write(), { errorCode: 0, throttleTimeMs: 10_448 });
      assert.ok(timersMs.has(10_448));
      assertPath(1);
    });

    it('gets no records from the next Fetch after its quota is lowered', async () => {
      await setQuota({ consumer_byte_rate: 600 });
      assert.deepEqual(await read(), { errorCode: undefined, throttleTimeMs: 7127 });
      assert.ok(timersMs.has(7127));
      assertPath(1);
    });

    it('is throttled by the request time quota', async () => {
      await setQuota({ request_percentage: 1e-12 });
      assert.deepEqual(await write(), { errorCode: 0, throttleTimeMs: 1000 });
      assertPath(1);
    });

    it('can produce in an open transaction, but not with a stale epoch or after its transactional ID is denied', async () => {
      const start = { transactionalId: name, transactionTimeoutMs: 60_000, producerId: -1, producerEpoch: -1 };
      let producer = { producerId: -1, producerEpoch: -1 };
      await channel.request(findCoordinator, 3, { key: name, keyType: 1, coordinatorKeys: [] });
      await until(async () => {
        producer = await channel.request(initProducerId, 4, start);
        return producer.producerId >= 0;
      }, 'the coordinator is ready');
      const add = async (baseSequence: number) =>
        (await write(batchOf(['x'], { ...producer, baseSequence, transactional: true }), name)).errorCode;
      assert.deepEqual([await add(0), decoded--], [0, 1]);
      assert.deepEqual([await add(1), await add(2)], [0, 0]);
      assertPath(2);
      const next = await channel.request(endTxn, 5, { transactionalId: name, ...producer, committed: true });
      const ended = producer;
      producer = next;
      assert.deepEqual([await add(0), decoded], [0, 1]);
      producer = ended;
      assert.equal(await add(3), ErrorCode.INVALID_PRODUCER_EPOCH);
      producer = next;
      await client.admin().createAcls([acl('deny', 'transactionalId', name)]);
      assert.equal(await add(1), ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    });

    for (const [api, send] of Object.entries({ Produce: write, Fetch: read })) {
      it(`is disconnected by the first ${api} after its session has expired`, async () => {
        nowMs += SESSION_MS;
        await assert.rejects(send(), { code: 'BROKER_DISCONNECTED' });
      });
    }
  });
}
