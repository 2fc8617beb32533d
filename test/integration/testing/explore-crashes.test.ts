/**
 * The crashes, lags and failed sends of `explore`, and its proxy. ../../compat/explored-services.test.ts uses
 * PostgreSQL.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Kafka, logLevel } from '../../../src/client/kafkajs/index.ts';
import type { RecordHandler } from '../../../src/client/typed/handler-runner.ts';
import { loopbackDelivery } from '../../../src/testing/explore/turns.ts';
import { POINT_TYPES } from '../../../src/testing/faults/point.ts';
import {
  type ExploredTest,
  type ExploreOptions,
  explore,
  type ProxyAddress,
  type TestCluster,
} from '../../../src/testing/index.ts';
import { codePath } from '../../harness/system/paths.ts';
import { runProgram } from '../../harness/system/program.ts';

const TOPICS = { topics: ['orders', 'bills'] };
const GROUP = { groupId: 'billing', topics: ['orders'] };
const EVENTS = ['created', 'paid', 'shipped'].map((value) => ({ value }));

function consume(cluster: TestCluster, handler: RecordHandler<unknown, unknown>, options: object = {}) {
  const client = cluster.client();
  const handled = client.consumer({ ...GROUP, ...options }).run(handler, { retries: 0, onError: () => undefined });
  handled.catch(() => undefined);
  return { stop: () => client.close() };
}

/** Remembers the paths of its requests. */
async function startServer() {
  const paths: string[] = [];
  const server = createServer(({ url }, response) => response.end(String(paths.push(url!))));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  return { paths, address, [Symbol.dispose]: () => void server.close() };
}

async function post({ host, port }: ProxyAddress, path: string): Promise<void> {
  await (await fetch(`http://${host}:${port}${path}`, { method: 'POST' })).text();
}

async function passes(options: ExploreOptions, body: ExploredTest): Promise<string[]> {
  const { tried, unreached } = await explore({ ...TOPICS, ...options }, body);
  assert.deepEqual(unreached, []);
  return tried.map(({ replay }) => replay);
}

describe('explore', { concurrency: 4 }, () => {
  for (const compression of ['none', 'gzip'] as const) {
    test(`a crash between two records of a batch loses in-memory state (compression ${compression})`, async () => {
      const instances: string[][] = [];
      await passes({ replay: 'crash-before-delivery orders-0@1 billing' }, async (cluster, run) => {
        instances.length = 0;
        const producer = cluster.client().producer({ compression });
        await producer.sendAll(EVENTS.map((event) => ({ ...event, topic: 'orders' })));
        await run.start(() => {
          const seen: string[] = [];
          instances.push(seen);
          return consume(cluster, ({ value }) => seen.push(String(value)));
        });
        await cluster.waitForGroup('billing');
      });
      assert.deepEqual(instances, [['created'], ['paid', 'shipped']]);
    });
  }

  test('a crash on delivery stops the service within the handler of that record', async () => {
    const steps: string[] = [];
    await passes({ replay: 'crash-on-delivery orders-0@1 billing' }, async (cluster, run) => {
      await run.start(() => {
        const stopped = Promise.resolve(new AbortController());
        const { stop } = consume(cluster, async ({ value }) => {
          const isFirst = steps.push(String(value)) === 2;
          if (isFirst) await once((await stopped).signal, 'abort');
        });
        return { stop: () => stopped.then((each) => steps.push('stop') && each.abort()).then(stop) };
      });
      await cluster.produce('orders', EVENTS);
      await cluster.waitForGroup('billing');
    });
    assert.deepEqual(steps, ['created', 'paid', 'stop', 'paid', 'shipped', 'stop']);
  });

  test('a crashed service is stopped before its write fails, and not for lack of permissions', async () => {
    const steps: string[] = [];
    await passes({ replay: 'crash-before-write bills-0@0' }, async (cluster, run) => {
      await run.start(() => {
        const sent = cluster.client().producer().send({ topic: 'bills', value: 'lamp' });
        const ended = sent.catch((error) => steps.push(error.code));
        return { stop: () => steps.push('stop') && ended };
      });
      await cluster.waitForRecords('bills');
    });
    assert.deepEqual(steps, ['stop', 'UNKNOWN_SERVER_ERROR', 'stop']);
  });

  test('a failed send is detected if the handler ignores it, and a service that exits on it is restarted', async () => {
    const bills =
      (ignores: boolean): ExploredTest =>
      async (cluster, run) => {
        await run.start(() => {
          const producer = cluster.client().producer();
          const send = () => producer.send({ topic: 'bills', value: 'lamp' });
          return consume(cluster, () => (ignores ? send().catch(() => undefined) : send()));
        });
        await cluster.produce('orders', [{ value: 'lamp' }]);
        await cluster.waitForGroup('billing');
        assert.notEqual((await cluster.records('bills')).length, 0);
      };
    const replay = 'fail-send bills-0@0';
    await assert.rejects(explore({ ...TOPICS, replay }, bills(true)), {
      replay,
      message: /send of bills-0 offset 0 failed/,
    });
    await passes({ replay }, bills(false));
  });

  test('a partition or a whole topic lags behind the others', async () => {
    const seen: string[] = [];
    const reads: ExploredTest = async (cluster) => {
      seen.length = 0;
      consume(cluster, ({ topic, partition }) => seen.push(`${topic}-${partition}`), TOPICS);
      await cluster.waitForGroup('billing', { members: 1 });
      for (const partition of [0, 1]) await cluster.produce('orders', [{ partition, value: 'lamp' }]);
      await cluster.produce('bills', [{ value: 'lamp' }]);
      await cluster.waitForGroup('billing');
    };
    const topics = { orders: 2, bills: 1 };
    assert.deepEqual(await passes({ topics, skip: { types: ['lose-commit', 'rebalance'] } }, reads), [
      'lag-partition bills-0@0 billing',
      'lag-partition orders-0@0 billing',
      'lag-partition orders-1@0 billing',
      'lag-topic orders-0@0 billing',
    ]);
    assert.equal(seen[0], 'bills-0');
    await passes({ topics, replay: 'lag-partition orders-0@0 billing' }, reads);
    assert.equal(seen[2], 'orders-0');
  });

  test('record loss in a group that starts at the latest offset is explained, and only a crash before a write exposes it', async () => {
    const bills: ExploredTest = async (cluster, run) => {
      await run.start(async () => {
        const kafka = new Kafka({ ...cluster.clientSettings().kafkajs, logLevel: logLevel.NOTHING });
        const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: 'billing' })];
        await Promise.all([producer.connect(), consumer.connect()]);
        await consumer.subscribe({ topic: 'orders' });
        const send = () => producer.send({ topic: 'bills', messages: [{ value: 'lamp' }] });
        await consumer.run({ eachMessage: async () => void (await send()) });
        return { stop: () => consumer.disconnect().finally(() => producer.disconnect()) };
      });
      await cluster.waitForGroup('billing', { members: 1 });
      await cluster.produce('orders', [{ value: 'lamp' }]);
      await cluster.waitForRecords('bills');
    };
    await assert.rejects(
      explore({ ...TOPICS, replay: 'crash-before-write bills-0@0' }, bills),
      /billing had no committed offset for orders-0, so it started at the latest offset \(1\).*fromBeginning/,
    );
    await passes({ replay: 'crash-before-delivery orders-0@0 billing' }, bills);
  });

  test('a skipped group has no fault points, and keeps its members during a crash', async () => {
    const names = await passes({ skip: { groups: ['audit'], types: ['rebalance'] } }, async (cluster, run) => {
      let audited = 0;
      consume(cluster, () => audited++, { groupId: 'audit', autoCommitIntervalMs: 200 });
      await run.start(() => consume(cluster, () => undefined));
      await cluster.produce('orders', [{ value: 'lamp' }]);
      await cluster.waitForGroup('billing');
      await cluster.waitForGroup('audit');
      assert.equal(audited, 1);
    });
    assert.deepEqual(
      names.filter((name) => /audit|rebalance/.test(name)),
      [],
    );
  });

  test('the proxy blocks all traffic from a crashed instance, even if it never stops retrying', async () => {
    let isOver = false;
    const replay = 'crash-before-request proxy-1#1 POST /orders/*';
    const search = explore({ ...TOPICS, replay }, async (cluster, run) => {
      using server = await startServer();
      const proxy = await run.proxy(server.address);
      let instances = 0;
      await run.start(() => {
        const path = `/orders/${++instances}`;
        return consume(cluster, async () => {
          while (!isOver && (await post(proxy, path).catch(() => 'failed'))) await sleep(20);
        });
      });
      await cluster.produce('orders', [{ value: 'lamp' }]);
      await cluster.waitForGroup('billing');
      assert.deepEqual(server.paths, ['/orders/1']);
    });
    await assert.rejects(search, { replay, actual: ['/orders/2'] }).finally(() => {
      isOver = true;
    });
  });

  test('a service that cannot run twice leaves its zombie points unreached', async () => {
    const { unreached } = await explore(TOPICS, async (cluster, run) => {
      using server = await startServer();
      const proxy = await run.proxy(server.address);
      let running = 0;
      await run.start(() => {
        assert.equal(running, 0);
        running++;
        const { stop } = consume(cluster, () => post(proxy, '/charges'));
        return { stop: () => stop().finally(() => running--) };
      });
      await cluster.produce('orders', [{ value: 'lamp' }]);
      await cluster.waitForGroup('billing');
    });
    assert.match(
      unreached.map(({ replay, reason }) => `${replay}: ${reason}`).join(),
      /^zombie .*: a second instance of the service could not start[^,]*$/,
    );
  });

  const charges =
    (charge: (proxy: ProxyAddress, cluster: TestCluster) => Promise<unknown>): ExploredTest =>
    async (cluster, run) => {
      using server = await startServer();
      const proxy = await run.proxy(server.address);
      await run.start(() => consume(cluster, () => charge(proxy, cluster)));
      await cluster.produce('orders', [{ value: 'lamp' }]);
      await cluster.waitForGroup('billing');
      assert.equal(server.paths.length, 1);
    };
  const charge = (proxy: ProxyAddress) => post(proxy, '/charges');

  for (const [bug, type, actual, handler] of [
    ['swallows an error', 'fail-request', 0, (proxy) => charge(proxy).catch(() => undefined)],
    [
      'retries without an idempotency key',
      'lose-request-response',
      2,
      (proxy) => charge(proxy).catch(() => charge(proxy)),
    ],
    ['swallows an error after a backoff', 'fail-request', 0, (proxy) => charge(proxy).catch(() => sleep(3000))],
    ['ignores the status', 'http-error', 0, charge],
  ] as const) {
    test(`${type} exposes a handler that ${bug}`, async () => {
      const replay = `${type} proxy-1#1 POST /charges`;
      await assert.rejects(explore({ ...TOPICS, replay }, charges(handler)), { replay, actual });
    });
  }

  test('a service that stops, or has an uncaught error, after a failed request is restarted', async () => {
    const options = { replay: 'fail-request proxy-1#1 POST /charges' };
    await passes(options, charges(charge));
    const leaks = (proxy: ProxyAddress) =>
      charge(proxy).catch(async (error) => {
        void Promise.reject(error);
        await sleep(20);
      });
    await passes(options, charges(leaks));
  });

  test('a service that hangs after a failed request gets a warning', async () => {
    const hangs = charges((proxy) => charge(proxy).catch(() => new Promise(() => undefined)));
    const { warnings } = await explore({ ...TOPICS, replay: 'fail-request proxy-1#1 POST /charges' }, hangs);
    assert.match(warnings.join(), /made no progress until explore restarted it/);
  });

  test('a swallowed error is found by default, and a best-effort call passes with skip', async () => {
    const swallows = charges((proxy) => charge(proxy).catch(() => undefined));
    const others = POINT_TYPES.filter((type) => !type.includes('-request'));
    await assert.rejects(explore({ ...TOPICS, skip: { types: others } }, swallows), { replay: /^fail-request / });
    const types = [...others, 'fail-request', 'disconnect-request', 'lose-request-response'];
    assert.deepEqual(await passes({ skip: { types } }, swallows), ['crash-before-request proxy-1#1 POST /charges']);
  });

  test('a dead-lettered record gets a warning if its fault is a default, and fails the test if it is included', async () => {
    const diverts = charges((proxy, cluster) =>
      charge(proxy).catch(() => cluster.client().producer().send({ topic: 'bills', value: 'failed' })),
    );
    const options = { ...TOPICS, skip: { types: POINT_TYPES.filter((type) => !/^(fail|lose)-request/.test(type)) } };
    const { warnings } = await explore(options, diverts);
    assert.match(warnings.join(), /wrote to bills, which may be a dead-letter topic/);
    await assert.rejects(explore({ ...options, include: ['fail-request'] }, diverts), { actual: 0 });
  });

  test('the group in which a consumer registers its dead letters is not taken for an untested one', async () => {
    const types = POINT_TYPES.filter((type) => type !== 'crash-before-write');
    const { warnings } = await explore({ ...TOPICS, skip: { types } }, async (cluster, run) => {
      await run.start(() => {
        const consumer = cluster.client({ logger: { warn: () => undefined } }).consumer(GROUP);
        void consumer
          .run(() => assert.fail('no card'), { retries: 0, deadLetterTopic: 'bills' })
          .catch(() => undefined);
        return { stop: () => consumer.close() };
      });
      await cluster.produce('orders', [{ value: 'lamp' }]);
      await cluster.waitForGroup('billing');
      assert.equal((await cluster.client().admin().groupOffsets('billing.redrive')).length, 1);
    });
    assert.deepEqual(warnings, []);
  });

  test('a poll after the last wait is skipped, without advice to wait', async () => {
    const types = POINT_TYPES.filter((type) => type !== 'crash-before-request');
    const { skipped, warnings } = await explore({ ...TOPICS, skip: { types } }, async (cluster, run) => {
      using server = await startServer();
      const { port } = await run.proxy(server.address);
      const poll = () => fetch(`http://127.0.0.1:${port}/outbox`).then((response) => response.text());
      await run.start(() => consume(cluster, poll));
      await cluster.produce('orders', [{ value: 'lamp' }]);
      await cluster.waitForGroup('billing');
      const socket = connect(port, '127.0.0.1').on('error', () => undefined);
      await new Promise((resolve) => socket.write('GET /outbox HTTP/1.0\r\n\r\n', resolve));
      await loopbackDelivery();
    });
    assert.deepEqual(warnings, []);
    assert.match(skipped.find(({ type }) => type === 'crash-before-request')!.reason, /made this poll only after/);
  });

  test('a proxy forwards a half-closed connection, and requires a service', async () => {
    const body: ExploredTest = async (_, run) => {
      using server = await startServer();
      const socket = connect(await run.proxy(server.address)).end('GET / HTTP/1.0\r\n\r\n');
      assert.match((await socket.toArray()).join(''), /^HTTP\/1.1 200/);
    };
    await assert.rejects(explore({}, body), /calls run.proxy but not run.start/);
  });

  test('a signal stops the service and the test before explore rejects', async () => {
    const controller = new AbortController();
    const steps: string[] = [];
    const search = explore({ ...TOPICS, signal: controller.signal }, async (cluster, run) => {
      await run.start(() => ({ stop: () => steps.push('stop') }));
      const wait = cluster.waitForRecords('bills', { timeoutMs: 60_000 });
      controller.abort(new Error('too late'));
      await wait.finally(() => steps.push('cleanup'));
    });
    await assert.rejects(search, { message: 'too late' });
    assert.deepEqual(steps, ['stop', 'cleanup']);
    await assert.rejects(
      explore({ signal: controller.signal }, () => assert.fail()),
      { message: 'too late' },
    );
  });

  test('the uncaught errors of a crashed instance are ignored, and those of a running one are not', async () => {
    const program = (thrower: number) => `
      const { explore } = await import(${JSON.stringify(pathToFileURL(codePath('src/testing/index.ts')).href)});
      let instances = 0;
      await explore({ topics: ['orders'], replay: 'crash-on-delivery orders-0@0 billing' }, async (cluster, run) => {
        await run.start(() => {
          const [client, throws] = [cluster.client(), ++instances === ${thrower}];
          client.consumer({ groupId: 'billing', topics: ['orders'] }).run(() => {}).catch(() => {});
          const fail = () => { throw new Error('instance ${thrower}'); };
          return { stop: () => { if (throws) setTimeout(fail), Promise.resolve().then(fail); return client.close(); } };
        });
        await cluster.produce('orders', [{ value: 'lamp' }]);
        await cluster.waitForGroup('billing');
      });`;
    const run = (thrower: number) => runProgram(process.execPath, ['--input-type=module', '-e', program(thrower)]);
    const [crashed, running] = await Promise.all([run(1), run(2)]);
    assert.equal(crashed.exitCode, 0, crashed.stderr);
    assert.equal(running.exitCode, 1);
    assert.match(running.stderr, /Error: instance 2/);
  });
});
