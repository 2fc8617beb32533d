/** A native client logs the failures that last, names them in `health()`, and stays quiet about the others. */
import assert from 'node:assert/strict';
import { BrokerConnection } from '../../../src/client/cluster/broker-connection.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { replace } from '../planted-bug.ts';
import { NAMES } from './native-program.ts';
import { SECURED, scenario, stopCluster } from './scenario.ts';

const { topic, groupId } = NAMES;
const THREE_PARTITIONS = { partitions: 3 };

/** Each starts its part of a service, and returns what has `health()`, if anything does. */
const ROLES = {
  consumer: (service, options = {}) => service.consume({ offsetReset: 'earliest', ...options }),
  'KIP-848 consumer': (service) => ROLES.consumer(service, { groupProtocol: 'consumer' }),
  'new consumer': (service) => service.consume({}),
  worker: (service) => service.work(),
  producer: (service) => {
    const producer = service.client.producer();
    service.repeat(() => producer.send({ topic, value: '1' }));
  },
  'transactional producer': (service) => {
    const producer = service.client.producer({ transactionalId: 'billing' });
    service.repeat(() => producer.transaction((open) => open.send({ topic, value: '1' })));
  },
  'exactly-once processor': (service) => {
    const consumer = service.client.consumer({ groupId, topics: [topic], offsetReset: 'earliest', autoCommit: false });
    const producer = service.client.producer({ transactionalId: 'billing' });
    service.feedRecords();
    producer.process(consumer, () => undefined).catch(() => undefined);
  },
  'job producer': (service) => {
    let jobs = 0;
    const queue = service.client.queue('emails');
    service.repeat(() => queue.add({}, { id: `${jobs++}` }));
  },
};

/** `state` is that of `health()`, or `ok`. With `atStart`, the request fails before the role has started. */
const FAULTS = [
  {
    role: 'consumer',
    api: 'Metadata',
    code: 'UNKNOWN_SERVER_ERROR',
    atStart: true,
    says: /load the metadata/,
    state: 'starting',
  },
  { role: 'consumer', api: 'FindCoordinator', code: 'COORDINATOR_NOT_AVAILABLE', atStart: true, says: /group orders/ },
  { role: 'consumer', api: 'JoinGroup', code: 'COORDINATOR_LOAD_IN_PROGRESS', atStart: true, says: /group orders/ },
  { role: 'consumer', api: 'SyncGroup', code: 'UNKNOWN_SERVER_ERROR', atStart: true, says: /group orders/ },
  { role: 'consumer', api: 'Heartbeat', code: 'COORDINATOR_LOAD_IN_PROGRESS', says: /group orders/ },
  { role: 'KIP-848 consumer', api: 'ConsumerGroupHeartbeat', code: 'NOT_COORDINATOR', says: /group orders/ },
  { role: 'consumer', api: 'OffsetFetch', code: 'UNSTABLE_OFFSET_COMMIT', atStart: true, says: /start offsets/ },
  { role: 'new consumer', api: 'ListOffsets', code: 'OFFSET_NOT_AVAILABLE', atStart: true, says: /start offsets/ },
  { role: 'consumer', api: 'Fetch', code: 'KAFKA_STORAGE_ERROR', says: /fetch from topic orders/ },
  { role: 'consumer', api: 'OffsetForLeaderEpoch', code: 'UNKNOWN_LEADER_EPOCH', restarts: true, says: /fetch from/ },
  { role: 'consumer', api: 'OffsetCommit', code: 'COORDINATOR_NOT_AVAILABLE', says: /commit offsets/, state: 'ok' },
  {
    role: 'KIP-848 consumer',
    api: 'OffsetCommit',
    code: 'GROUP_AUTHORIZATION_FAILED',
    says: /commit offsets/,
    state: 'ok',
  },
  { role: 'worker', api: 'ShareGroupHeartbeat', code: 'COORDINATOR_LOAD_IN_PROGRESS', says: /group emails/ },
  { role: 'worker', api: 'ShareFetch', code: 'KAFKA_STORAGE_ERROR', says: /fetch the records/ },
  { role: 'worker', api: 'ShareFetch', code: 'UNKNOWN_SERVER_ERROR', says: /fetch the records/ },
  { role: 'worker', api: 'ShareFetch', code: 'SHARE_SESSION_LIMIT_REACHED', isWhole: true, says: /fetch the records/ },
  { role: 'worker', api: 'ShareAcknowledge', code: 'COORDINATOR_NOT_AVAILABLE', says: /acknowledge/, state: 'ok' },
  { role: 'worker', api: 'ShareAcknowledge', code: 'UNKNOWN_SERVER_ERROR', says: /acknowledge/, state: 'ok' },
  { role: 'producer', api: 'Metadata', code: 'LEADER_NOT_AVAILABLE', atStart: true, says: /send to topic orders/ },
  { role: 'producer', api: 'InitProducerId', code: 'COORDINATOR_LOAD_IN_PROGRESS', atStart: true, says: /send to/ },
  { role: 'producer', api: 'Produce', code: 'NOT_ENOUGH_REPLICAS', says: /send to topic orders/ },
  { role: 'transactional producer', api: 'InitProducerId', code: 'NOT_COORDINATOR', atStart: true, says: /billing/ },
  { role: 'transactional producer', api: 'EndTxn', code: 'CONCURRENT_TRANSACTIONS', says: /transactions of billing/ },
  { role: 'exactly-once processor', api: 'TxnOffsetCommit', code: 'COORDINATOR_LOAD_IN_PROGRESS', says: /billing/ },
  { role: 'job producer', api: 'SluiceAddJobs', code: 'NOT_ENOUGH_REPLICAS', says: /add jobs to queue emails/ },
];

for (const fault of FAULTS) {
  const { role, api, code, says, state = 'disconnected' } = fault;
  scenario(
    `the ${role} reports ${code} from ${api} while it lasts, and the recovery`,
    async (run) => {
      const service = new Service(run);
      await service.client.connect();
      let source = fault.atStart ? undefined : ROLES[role](service);
      await run.sleep(fault.atStart ? 0 : 20_000);
      const end = failRequests(fault);
      try {
        if (fault.atStart) source = ROLES[role](service);
        if (fault.restarts) await stopCluster(run, 0);
        await run.sleep(4900);
        assert.deepEqual(service.warnings, []);
        await run.sleep(13_000);
        assert.equal(service.warnings.length, 1, service.warnings.join('\n'));
        assert.match(service.warnings[0], says);
        assert.ok(service.warnings[0].includes(code), service.warnings[0]);
        if (source !== undefined) {
          const health = source.health();
          assert.equal(health.ok ? 'ok' : health.state, state, health.reason);
          const cause = service.warnings[0].match(/ s: (?:[^:]*: )?(.*) \([A-Z_]+\)/)[1];
          assert.ok(health.reason.includes(cause), health.reason);
        }
        await run.sleep(20_000);
        assert.equal(service.warnings.length, 2, service.warnings.join('\n'));
        assert.deepEqual(service.recoveries, []);
      } finally {
        end();
      }
      await run.sleep(15_000);
      assert.equal(service.recoveries.length, 1, service.recoveries.join('\n'));
      assert.match(service.recoveries[0], says);
      assert.doesNotMatch(source?.health().reason ?? '', /unable|unavailable/);
      await service.close();
    },
    THREE_PARTITIONS,
  );
}

scenario(
  'one outage gives few lines at growing intervals, whatever the number of consumers, workers and producers',
  async (run) => {
    const service = new Service(run);
    for (let group = 0; group < 4; group++) ROLES.consumer(service, { groupId: `group-${group}` });
    for (const role of ['worker', 'producer', 'transactional producer', 'job producer']) ROLES[role](service);
    await run.sleep(20_000);
    const stopped = stopCluster(run, 400_000);
    await run.sleep(60_000);
    assert.ok(service.warnings.length >= 2 && service.warnings.length <= 3, service.warnings.join('\n'));
    await stopped;
    assert.ok(service.warnings.length <= 5, service.warnings.join('\n'));
    assert.match(service.warnings.at(-1), /for 2\d\d(\.\d)? s: .*connection refused/);
    await run.sleep(70_000);
    assert.equal(service.recoveries.length, 1, service.recoveries.join('\n'));
    await service.close();
  },
  THREE_PARTITIONS,
);

const HARMLESS = {
  'an idle cluster': (run) => run.sleep(120_000),
  'a restart of under five seconds': async (run) => {
    for (let restarts = 0; restarts < 5; restarts++) await stopCluster(run, 3500).then(() => run.sleep(21_700));
  },
  'a frozen process': async (run) => {
    for (const ms of [6000, 20_000, 100_000])
      await run
        .processOf(0)
        .block(ms)
        .then(() => run.sleep(15_000));
  },
  'a long rebalance': async (run) => {
    const other = run
      .processOf(1)
      .client()
      .consumer({ groupId, topics: [topic] });
    other.run(() => undefined).catch(() => undefined);
    await run.sleep(10_000);
    run.processOf(1).kill();
    void run
      .processOf(2)
      .client()
      .consumer({ groupId, topics: [topic] })
      .run(() => undefined);
    await run.sleep(60_000);
  },
};

for (const [name, happen] of Object.entries(HARMLESS)) {
  scenario(
    `${name} is not reported as an outage`,
    async (run) => {
      const service = new Service(run);
      service.isIdle = name === 'an idle cluster';
      for (const role of ['consumer', 'worker', 'producer', 'transactional producer']) ROLES[role](service);
      ROLES.consumer(service, { groupId: 'other', groupProtocol: 'consumer' });
      await run.sleep(20_000);
      await happen(run);
      const lines = [...service.warnings, ...service.recoveries].map((line) => line.split(' for ')[0]);
      const slowJoin = `a consumer has been waiting to join group ${groupId}`;
      assert.deepEqual(lines, name === 'a long rebalance' ? [slowJoin] : []);
    },
    THREE_PARTITIONS,
  );
}

scenario('a send that times out is not reported as a recovery, but the next successful one is', async (run) => {
  const service = new Service(run);
  const producer = service.client.producer({ deliveryTimeoutMs: 15_000 });
  await producer.send({ topic, value: '0' });
  const stopped = stopCluster(run, 30_000);
  await assert.rejects(producer.send({ topic, value: '1' }), { code: 'DELIVERY_TIMED_OUT' });
  await stopped;
  assert.deepEqual([service.warnings.length, service.recoveries.length], [1, 0]);
  await producer.send({ topic, value: '2' });
  await service.close();
  assert.equal(service.recoveries.length, 1);
});

for (const [kind, thrown] of Object.entries({
  'an error': Object.assign(new TypeError('secret=hunter2', { cause: new Error('hunter2') }), { code: 'E_VAULT' }),
  'a string': 'hunter2',
})) {
  scenario(
    `the log omits the text of ${kind} from the token function`,
    async (run) => {
      let isBroken = false;
      const process = run.processOf(0);
      const token = () => (isBroken ? Promise.reject(thrown) : process.service.tokenOf('operator'));
      const service = new Service(run, { sasl: { mechanism: 'OAUTHBEARER', token } });
      ROLES.producer(service);
      await run.sleep(2000);
      isBroken = true;
      process.service.faults.add('failLogins');
      while (run.world.network.resetConnection(process.host));
      await run.sleep(10_000);
      assert.match(service.warnings[0], kind === 'a string' ? /token function threw/ : /threw TypeError E_VAULT/);
      assert.doesNotMatch(service.warnings.join(), /hunter2/);
    },
    { events: [{ ...SECURED.events[0], kind: 'failTokens' }] },
  );
}

for (const [code, cause] of [
  ['GROUP_AUTHORIZATION_FAILED', /will be redelivered: .*GROUP_AUTHORIZATION_FAILED/],
  ['COORDINATOR_NOT_AVAILABLE', /will be redelivered: .*COORDINATOR_NOT_AVAILABLE/],
]) {
  for (const ending of ['close', 'close with a timeout', 'a rebalance']) {
    scenario(
      `${ending} names the partitions whose last commit fails with ${code}`,
      async (run) => {
        const service = new Service(run);
        service.isIdle = true;
        ROLES.consumer(service);
        await run.sleep(20_000);
        const end = failRequests({ api: 'OffsetCommit', code });
        try {
          await service.client.producer().send({ topic, partition: 1, value: '1' });
          await run.sleep(500);
          if (ending === 'a rebalance') {
            void run
              .processOf(1)
              .client()
              .consumer({ groupId, topics: [topic] })
              .run(() => undefined);
            await run.sleep(10_000);
          } else await service.client.close(ending === 'close' ? {} : { timeoutMs: 1000 });
        } finally {
          end();
        }
        const last = service.warnings.filter((each) => each.includes('last commit'));
        assert.equal(last.length, 1, service.warnings.join('\n'));
        assert.match(last[0], /records of orders-1 that/);
        assert.match(last[0], cause);
      },
      THREE_PARTITIONS,
    );
  }
}

scenario('a busy worker reports a partition whose fetches fail, and stays healthy', async (run) => {
  const service = new Service(run);
  const queue = service.client.queue('emails', { partitions: 2 });
  await queue.addAll(new Array(60).fill({ value: 1 }));
  void queue.process(() => run.sleep(5000));
  await run.sleep(10_000);
  const end = failRequests({ api: 'ShareFetch', code: 'KAFKA_STORAGE_ERROR', partition: 1 });
  await run.sleep(25_000).finally(end);
  assert.match(service.warnings[0], /fetch the records of group emails .*emails-1.*KAFKA_STORAGE_ERROR/);
  assert.match(queue.health().reason, /^it is running jobs; unable to fetch/);
  assert.ok(queue.health().ok);
  await run.sleep(20_000);
  assert.deepEqual([service.recoveries.length, queue.health().ok], [1, true]);
});

scenario('a broker that is always slow causes few lines', async (run) => {
  const service = new Service(run);
  ROLES.producer(service);
  await run.sleep(2000);
  run.world.network.slow(run.world.hosts[0].name, run.processOf(0).host, 8000);
  await run.sleep(180_000);
  assert.ok(service.warnings.length >= 2 && service.warnings.length <= 5, service.warnings.join('\n'));
  assert.ok(service.recoveries.length <= service.warnings.length);
});

scenario('manual commits are an outage only if they fail repeatedly', async (run) => {
  const service = new Service(run);
  service.isIdle = true;
  const consumer = ROLES.consumer(service, { autoCommit: false });
  await run.sleep(10_000);
  const failOnce = async () => {
    const end = failRequests({ api: 'OffsetCommit', code: 'GROUP_AUTHORIZATION_FAILED' });
    await assert.rejects(consumer.commit([{ topic, partition: 0, offset: 0n }]).finally(end));
    await run.sleep(20_000);
  };
  await failOnce();
  assert.deepEqual([service.warnings, consumer.health().reason], [[], 'waiting for records']);
  await failOnce();
  assert.match(service.warnings.join(), /^the client has been unable to commit offsets/);
  await run.sleep(60_000);
  assert.deepEqual([service.warnings.length, consumer.health().reason], [1, 'waiting for records']);
});

scenario('a rejected commit of a partition that is fully committed is no outage', async (run) => {
  const service = new Service(run);
  service.isIdle = true;
  const consumer = ROLES.consumer(service);
  await service.client.producer().send({ topic, value: '1' });
  await run.sleep(15_000);
  await assert.rejects(consumer.commit([{ topic, partition: 0, offset: 1n, metadata: 'x'.repeat(5000) }]), {
    code: 'OFFSET_METADATA_TOO_LARGE',
  });
  await run.sleep(60_000);
  assert.deepEqual([service.warnings, consumer.health().reason], [[], 'waiting for records']);
});

scenario('close names the redelivery if a pending send uses up its timeout', async (run) => {
  const service = new Service(run);
  service.isIdle = true;
  ROLES.consumer(service, { autoCommitIntervalMs: 60_000 });
  const producer = service.client.producer();
  await producer.send({ topic, value: '1' });
  await run.sleep(10_000);
  run.world.hosts[0].kill();
  const sending = assert.rejects(producer.send({ topic, value: '2' }));
  await Promise.all([service.client.close({ timeoutMs: 3000 }), sending]);
  assert.equal(service.warnings.length, 1);
  assert.match(service.warnings[0], /records of orders-0 .* will be redelivered: close\(\) reached its timeout/);
});

scenario('a running worker counts the dead jobs that it has not logged when the period ends', async (run) => {
  const service = new Service(run);
  const queue = service.client.queue('emails', { attempts: 1 });
  await queue.addAll(new Array(50).fill({ value: 1 }));
  void queue.process((job) => job.reject());
  await run.sleep(20_000);
  assert.deepEqual(service.warnings.slice(10), ['40 more jobs of queue emails died since the last warning']);
});

/** An application with default options, and live traffic from another process. */
class Service {
  warnings = [];
  recoveries = [];
  isIdle = false;
  #run;
  #feeder;
  #isClosed = false;

  constructor(run, options = {}) {
    const logger = {
      warn: (line) => this.warnings.push(line),
      info: (line) => line.startsWith('the client can') && this.recoveries.push(line),
    };
    this.#run = run;
    this.#feeder = run.producerProcess.client({ logger: { warn: () => undefined } });
    this.client = run.processOf(0).client({ logger, ...options });
  }

  consume(options) {
    const consumer = this.client.consumer({ groupId, topics: [topic], ...options });
    consumer.run(() => undefined).catch(() => undefined);
    this.feedRecords();
    return consumer;
  }

  /** A job outlasts a long poll, so that its acknowledgment needs a request of its own. */
  work() {
    const queue = this.client.queue('emails');
    queue.process(() => this.#run.sleep(700), { concurrency: 4 }).catch(() => undefined);
    const emails = this.#feeder.queue('emails');
    this.repeat(() => emails.add({}), this.#run.producerProcess);
    return queue;
  }

  feedRecords() {
    const producer = this.#feeder.producer();
    this.repeat(() => producer.send({ topic, value: '1' }), this.#run.producerProcess);
  }

  async repeat(call, process = this.#run.processOf(0)) {
    while (!this.#isClosed && !this.isIdle) {
      await call().catch(() => undefined);
      await new Promise((resolve) => process.clock.after(1000, resolve));
    }
  }

  close() {
    this.#isClosed = true;
    return this.client.close();
  }
}

/** Sets the innermost error codes of each response, or with `isWhole` the outermost. Returns a function that ends the fault. */
function failRequests({ api, code, partition, isWhole = api === 'Metadata' && code === 'UNKNOWN_SERVER_ERROR' }) {
  const { request } = BrokerConnection.prototype;
  const fail = (part) => {
    const lists = isWhole ? [] : Object.values(part).filter(Array.isArray).flat();
    const inner = lists.filter((each) => typeof each === 'object' && fail(each));
    if (inner.length > 0 && api !== 'Metadata') return true;
    if (!('errorCode' in part) || (api === 'Metadata' && 'brokers' in part && !isWhole)) return false;
    if (partition === undefined || part.partitionIndex === partition) part.errorCode = ErrorCode[code];
    return true;
  };
  async function value(...call) {
    const response = await request.apply(this, call);
    if (call[0].name !== api) return response;
    // A response omits a partition that has no records.
    if (partition !== undefined) {
      const [{ topicId } = {}] = call[1].topics;
      if (topicId !== undefined && response.responses.length === 0)
        response.responses.push({ topicId, partitions: [] });
      for (const { partitions } of response.responses)
        if (!partitions.some(({ partitionIndex }) => partitionIndex === partition))
          partitions.push({
            partitionIndex: partition,
            errorCode: 0,
            errorMessage: null,
            acknowledgeErrorCode: 0,
            queue: null,
            currentLeader: { leaderId: -1, leaderEpoch: -1 },
            acquiredRecords: [],
          });
    }
    fail(response);
    return response;
  }
  return replace(BrokerConnection.prototype, 'request', { value });
}
