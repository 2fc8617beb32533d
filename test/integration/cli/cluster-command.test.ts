/** `sluice cluster` with three brokers, the first of which is the controller. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { alterPartitionReassignments } from '../../../src/common/protocol/apis/alter-partition-reassignments.ts';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import type { TestConnection } from '../../harness/protocol/test-connection.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';
import { type CommandResult, SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const TOPIC = 'orders';
/** The partitions of the topic. They all start with the replicas 1 and 2, and broker 1 as leader. */
const PARTITIONS = 6;

let nodes: InProcessNodes;
let connection: TestConnection;

let command: SluiceCommand;

const sluice = (...args: readonly string[]) => command.run(['cluster', ...args]);

interface DescribedBroker {
  readonly broker: number;
  readonly state: string;
  readonly rack: string | null;
  readonly replicas: number;
  readonly leaders: number;
  readonly preferred: number;
}

async function describeCluster(): Promise<{
  readonly controllerId: number;
  readonly quorum: { readonly kind: string };
  readonly partitions: { readonly total: number; readonly underReplicated: number; readonly leaderless: number };
  readonly brokers: readonly DescribedBroker[];
}> {
  return command.json('cluster describe', ['cluster', 'describe']);
}

/** The number of replicas, leaders and preferred leaders on each broker. */
async function countReplicas(): Promise<[replicas: number, leaders: number, preferred: number][]> {
  return (await describeCluster()).brokers.map(({ replicas, leaders, preferred }) => [replicas, leaders, preferred]);
}

before(async () => {
  nodes = await InProcessNodes.start({ count: 3, config: { 'broker.rack': 'a' } });
  connection = nodes.node(1).connect();
  // The commands connect to broker 2, which forwards requests for the controller.
  command = new SluiceCommand({ brokers: nodes.address(2) });
  const assignments = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({
    partitionIndex,
    brokerIds: [1, 2],
  }));
  const topic = { name: TOPIC, numPartitions: -1, replicationFactor: -1, assignments, configs: [] };
  const { topics } = await connection.request(createTopics, 7, { topics: [topic], timeoutMs: 30_000 });
  assert.equal((topics as { errorCode: number }[])[0]!.errorCode, 0);
  const records = buildBatch({ records: [{ key: null, value: Buffer.alloc(5000), timestamp: 1 }] });
  const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }];
  await connection.request(produce, 9, { acks: -1, timeoutMs: 30_000, topicData });
});

after(async () => {
  connection.close();
  await nodes?.close();
});

it('describes brokers, controller and quorum, and counts under-replicated partitions', async () => {
  const { controllerId, quorum, partitions, brokers: rows } = await describeCluster();
  assert.deepEqual([controllerId, quorum.kind], [1, 'local']);
  assert.deepEqual(partitions, { total: PARTITIONS, underReplicated: 0, underMinInSync: 0, leaderless: 0 });
  assert.deepEqual(
    rows.map(({ broker, state, rack }) => [broker, state, rack]),
    [1, 2, 3].map((id) => [id, 'up', 'a']),
  );
  assert.deepEqual(await countReplicas(), [
    [6, 6, 6],
    [6, 0, 0],
    [0, 0, 0],
  ]);
  const { stdout } = await sluice('describe');
  assert.match(stdout, /controller: broker 1/);
  assert.match(stdout, /6 partitions, 0 under-replicated, 0 under min.insync.replicas, 0 without a leader/);
});

it('only prints the plan of a rebalance without --execute', async () => {
  const { code, stdout, stderr } = await sluice('rebalance', '--json');
  assert.equal(code, 0, stderr);
  const { moves } = JSON.parse(stdout) as { moves: { replicas: number[]; target: number[] }[] };
  assert.equal(moves.filter(({ target }) => target.includes(3)).length, 4);
  assert.match(stderr, /Nothing was changed/);
  assert.deepEqual((await countReplicas())[2], [0, 0, 0]);
});

it('rebalance --execute spreads replicas and leaders over all brokers, and a second run is a no-op', async () => {
  const { code, stderr } = await sluice('rebalance', '--execute', '--watch', '--throttle', '50MiB');
  assert.equal(code, 0, stderr);
  assert.match(stderr, /all replicas are in place/);
  assert.deepEqual(await countReplicas(), [
    [4, 2, 2],
    [4, 2, 2],
    [4, 2, 2],
  ]);
  assert.match((await sluice('rebalance')).stderr, /nothing to move/);
});

it('drains a broker and confirms that it has no replicas left', async () => {
  const { code, stderr } = await sluice('drain', '2', '--execute', '--watch');
  assert.equal(code, 0, stderr);
  assert.match(stderr, /broker 2 has no replicas left/);
  assert.deepEqual((await countReplicas())[1], [0, 0, 0]);
  assert.equal((await sluice('drain', '2', '--execute')).code, 0);
});

it('creates topics with the given replica assignment', async () => {
  const create = (list: string, ...args: readonly string[]) =>
    command.run(['topics', 'create', 'placed', '--replica-assignment', list, ...args]);
  assert.equal((await create('3:1,1:2')).code, 0);
  assert.deepEqual(await replicasOf('placed'), [3, 1]);
  for (const [list, message] of [
    ['1:1', /1:1 lists a broker twice/],
    ['1:2,3', /every partition must have the same number of replicas/],
    ['1:x', /whole number/],
  ] as const) {
    const rejected = await create(list);
    assert.equal(rejected.code, 2);
    assert.match(rejected.stderr, message);
  }
  assert.equal((await create('1', '--partitions', '2')).code, 2);
  await command.output(['topics', 'delete', 'placed', '--yes']);
});

it('does not drain a broker that a partition needs, or an unknown one', async () => {
  const topic = { name: 'everywhere', numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] };
  await connection.request(createTopics, 7, { topics: [topic], timeoutMs: 30_000 });
  const needed = await sluice('drain', '3');
  assert.equal(needed.code, 1);
  assert.match(needed.stderr, /only 2 other brokers can take replicas, and everywhere-0 has a replication factor of 3/);
  assert.match((await sluice('drain', '9')).stderr, /there is no broker 9/);
});

it('reassigns partitions from a file, and lists reassignments in progress', async () => {
  const before = await replicasOf(TOPIC);
  const swapped = [...before].reverse();
  const file = JSON.stringify({ version: 1, partitions: [{ topic: TOPIC, partition: 0, replicas: swapped }] });
  const reassign = ['cluster', 'reassign', '--from-file', '-'];
  const { moves } = await command.json<{ moves: { target: number[] }[] }>('cluster reassign', reassign, {
    input: file,
  });
  assert.deepEqual(
    moves.map(({ target }) => target),
    [swapped],
  );
  assert.deepEqual(await replicasOf(TOPIC), before, 'a plan moves nothing');
  await command.output([...reassign, '--execute', '--watch'], { input: file });
  assert.deepEqual(await replicasOf(TOPIC), swapped);
  assert.deepEqual(await command.json('cluster reassignments', ['cluster', 'reassignments']), []);
  for (const [input, code, message] of [
    ['{"partitions":[{"topic":"orders","partition":0,"replicas":[1,1]}]}', 2, /entry 1 lists a broker twice/],
    ['{}', 2, /it has no "partitions"/],
    ['{"partitions":[{"topic":"none","partition":0,"replicas":[1]}]}', 1, /there is no partition none-0/],
    [
      '{"partitions":[{"topic":"orders","partition":0,"replicas":[9]}]}',
      1,
      /broker 9, a new replica of orders-0, is not available/,
    ],
  ] as const) {
    const result = await command.run(reassign, { input });
    assert.equal(result.code, code, input);
    assert.match(result.stderr, message);
  }
});

it('elects preferred leaders, and reports none if they are already the leaders', async () => {
  const { code, stderr } = await sluice('elect-leaders', '--topic', `${TOPIC}:0,1`);
  assert.equal(code, 0, stderr);
  const { stdout } = await sluice('elect-leaders', '--topic', TOPIC, '--json');
  assert.equal((JSON.parse(stdout) as { elected: boolean }[]).filter(({ elected }) => elected).length, 0);
  assert.match((await sluice('elect-leaders', '--topic', 'none')).stderr, /none/);
});

it('cancels a reassignment', async () => {
  assert.equal((await sluice('rebalance', '--throttle', 'fast')).code, 2);
  // A reassignment to a stopped broker cannot finish.
  await nodes.stop(3);
  const assignments = [{ partitionIndex: 0, brokerIds: [1, 2] }];
  const topic = { name: 'moving', numPartitions: -1, replicationFactor: -1, assignments, configs: [] };
  await connection.request(createTopics, 7, { topics: [topic], timeoutMs: 30_000 });
  const partitions = [{ partitionIndex: 0, replicas: [3, 1] }];
  await connection.request(alterPartitionReassignments, 1, {
    timeoutMs: 30_000,
    topics: [{ name: 'moving', partitions }],
  });
  const moving = await sluice('rebalance');
  assert.equal(moving.code, 1);
  assert.match(moving.stderr, /1 partition is already being reassigned/);
  const ongoing = await command.json<{ topic: string; adding: number[] }[]>('cluster reassignments', [
    'cluster',
    'reassignments',
  ]);
  assert.deepEqual(
    ongoing.map(({ topic, adding }) => [topic, adding]),
    [['moving', [3]]],
  );
  assert.deepEqual(await command.json('cluster rebalance --cancel', ['cluster', 'rebalance', '--cancel']), [
    { topic: 'moving', partition: 0, cancelled: true },
  ]);
  assert.deepEqual((await replicasOf('moving')).sort(), [1, 2]);
  assert.match((await sluice('rebalance', '--cancel')).stderr, /no reassignment is in progress/);
});

it('fails after --timeout if there are fewer in-sync replicas than min.insync.replicas', async () => {
  await command.output(['topics', 'alter', 'everywhere', '--config', 'min.insync.replicas=3']);
  const { code, stderr } = await command.run(['produce', 'everywhere', '--timeout', '2s'], { input: 'x\n' });
  assert.equal(code, 1);
  assert.match(stderr, /error: /);
});

it('reports a reassignment that is cancelled while --watch follows it', async () => {
  const partitions = [{ partitionIndex: 0, replicas: [3, 1] }];
  await connection.request(alterPartitionReassignments, 1, {
    timeoutMs: 30_000,
    topics: [{ name: 'moving', partitions }],
  });
  let watching: Promise<CommandResult> | undefined;
  await new Promise<void>((resolve) => {
    watching = command.run(['cluster', 'rebalance', '--execute', '--watch'], {
      onError: (text) => {
        if (text.includes('is already being reassigned')) resolve();
      },
    });
  });
  await command.output(['cluster', 'rebalance', '--cancel']);
  const { code, stderr } = await watching!;
  assert.equal(code, 1, stderr);
  assert.match(stderr, /the reassignment of 1 partition was cancelled, such as moving-0/);
  assert.doesNotMatch(stderr, /all replicas are in place/);
});

async function replicasOf(name: string): Promise<number[]> {
  const { topics } = await connection.request(metadata, 12, { topics: [{ name }] });
  return (topics as { partitions: { replicaNodes: number[] }[] }[])[0]!.partitions[0]!.replicaNodes;
}

it('unregisters only stopped brokers, and with --force even one that still has replicas', async () => {
  const up = await sluice('unregister', '2');
  assert.equal(up.code, 1);
  assert.match(up.stderr, /broker 2 is running/);
  assert.equal((await describeCluster()).brokers[2]!.state, 'fenced');
  const withReplicas = await sluice('unregister', '3');
  assert.equal(withReplicas.code, 1);
  assert.match(withReplicas.stderr, /still has \d+ replicas/);
  const forced = await sluice('unregister', '3', '--force');
  assert.equal(forced.code, 0, forced.stderr);
  const row = (await describeCluster()).brokers.find(({ broker }) => broker === 3);
  assert.ok(row === undefined || row.state === 'unknown', 'replicas still refer to it');
  assert.match((await sluice('unregister', '3', '--force')).stderr, /not currently registered/);
});
