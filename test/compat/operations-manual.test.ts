/** The procedures of Apache Kafka's operations manual work, with its tools and the layouts of its stock files. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { findClient } from '../harness/clients/clients.ts';
import { followRunbook, type Step } from '../harness/kafka/runbook.ts';
import { NodeProcesses } from '../harness/sluice/node-processes.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

/** Node 1 is the first controller, and node 2 a broker that stays. */
interface Manual {
  readonly nodes: NodeProcesses;
  readonly server: string;
  readonly controller: string;
  follow(...steps: readonly Step[]): Promise<string[]>;
}

const UPDATED = /Completed updating/;
const COMPLETED = /is completed[\s\S]*Clearing/;
const COMMON = {
  'controller.listener.names': 'CONTROLLER',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

test("Kafka's documented operations work on a standalone controller and its brokers", async (context) => {
  const manual = await openManual(context);
  if (manual === undefined) return;
  const { nodes, follow } = manual;
  for (const id of [1, 5]) configure(nodes, id, 'controller');
  configure(nodes, 2, 'broker', { 'log.dirs': 'left/, ./right' });
  for (const id of [3, 4]) configure(nodes, id, 'broker');
  await follow(format(nodes, 1, '--standalone'), format(nodes, 3), format(nodes, 5, '--no-initial-controllers'));
  await nodes.start(1, 2, 3, 4);
  await context.test('topics, quotas, ACLs, log levels and eligible leaders', async () => {
    await follow(...topics(manual), ...tenants(manual), ...logLevels(manual), ...eligibleLeaders(manual));
  });
  await context.test('consumer groups and share groups', () => manageGroups(manual));
  await context.test('throttled reassignments', () => reassign(manual));
  await context.test('decommissioning a broker and a log directory', () => decommission(manual));
  await context.test('replacing the controller', () => replaceController(manual));
});

test('a feature upgrade moves static voters into the metadata log', async (context) => {
  const manual = await openManual(context);
  if (manual === undefined) return;
  const { nodes, follow, server, controller } = manual;
  const ids = [1, 2, 3];
  for (const id of ids) nodes.configureMember(id, ids, { ...COMMON, 'process.roles': 'broker,controller' });
  await follow(...ids.map((id) => format(nodes, id, '--release-version 3.9')));
  await nodes.start(...ids);
  const features = `kafka-features ${server}`;
  const level = (name: string, value: string): Step => [
    `kafka-features ${controller} describe`,
    new RegExp(`${name}.*FinalizedVersionLevel: ${value}`),
    'soon',
  ];
  await follow(
    [`${features} upgrade --release-version 4.1 --dry-run`, /kraft.version can be upgraded/, 'soon'],
    [`${features} upgrade --feature kraft.version=1 --feature group.version=9`, /supports levels/, 'fails'],
    [`${features} downgrade --feature kraft.version=1`, /not a downgrade/, 'fails'],
    level('kraft.version', '0'),
    [`${features} upgrade --release-version 4.1`, /kraft.version was upgraded to 1/],
    level('kraft.version', '1'),
    level('metadata.version', '4.1'),
    level('transaction.version', '2'),
    [`${features} upgrade --release-version 4.4`, /metadata.version was upgraded/],
    [`${features} downgrade --feature kraft.version=0`, /cannot be lowered/, 'fails'],
  );
  const servers = ids.map((id) => nodes.address(id, 'controller')).join();
  for (const id of ids) {
    await nodes.stop(id);
    configure(nodes, id, 'broker,controller', { 'controller.quorum.bootstrap.servers': servers });
    await nodes.start(id);
  }
  const transact: Step = [`${produce(server, 'foo')} --transactional-id writer`, /10 records sent/];
  await follow(
    [`kafka-topics ${server} --create --topic foo --replication-factor 3`, /Created/],
    ...['transaction.version=2', 'eligible.leader.replicas.version=1', 'group.version=1'].flatMap((feature): Step[] => [
      [`${features} downgrade --feature ${feature.replace(/\d$/, '0')}`, /was downgraded/],
      transact,
      [`${features} upgrade --feature ${feature}`, /was upgraded/],
    ]),
  );
});

test('a node without a controller listener restarts after a feature upgrade', async (context) => {
  const manual = await openManual(context);
  if (manual === undefined) return;
  const { nodes, follow, server } = manual;
  nodes.configure(2);
  nodes.configure(3, { 'process.roles': 'broker', 'controller.quorum.voters': `2@${nodes.address(2)}` });
  await nodes.start(2, 3);
  await follow([`kafka-features ${server} upgrade --release-version 4.4`, /metadata.version was upgraded/]);
  await nodes.command(3).output(['topics', 'create', 'before', '--replication-factor', '2']);
  await nodes.kill(2, 3);
  await nodes.start(2, 3);
  await nodes.command(3).output(['topics', 'create', 'after', '--replication-factor', '2']);
});

async function openManual(context: TestContext): Promise<Manual | undefined> {
  const java = requireToolchain(context, await findClient('java'));
  if (java === undefined) return undefined;
  const nodes = await NodeProcesses.create(context);
  return {
    nodes,
    server: `--bootstrap-server ${nodes.address(2)}`,
    controller: `--bootstrap-controller ${nodes.address(1, 'controller')}`,
    follow: (...steps) => followRunbook(java(nodes.address(2)), steps),
  };
}

/** As Kafka's controller.properties, broker.properties and server.properties. */
function configure(nodes: NodeProcesses, id: number, roles: string, more: Record<string, string> = {}): void {
  const listeners = roles
    .split(',')
    .map((role) =>
      role === 'broker' ? `PLAINTEXT://${nodes.address(id)}` : `CONTROLLER://${nodes.address(id, 'controller')}`,
    )
    .join();
  nodes.configure(id, {
    ...COMMON,
    'process.roles': roles,
    'controller.quorum.bootstrap.servers': nodes.address(1, 'controller'),
    listeners,
    'advertised.listeners': listeners,
    ...more,
  });
}

function format(nodes: NodeProcesses, id: number, flags = ''): Step {
  const config = nodes.path(id, 'server.properties');
  return [`kafka-storage format --cluster-id b3BlcmF0aW9ucy1tYW51YQ --config ${config} ${flags}`.trim(), /Formatting/];
}

function produce(server: string, topic: string): string {
  return `kafka-producer-perf-test ${server} --topic ${topic} --num-records 10 --record-size 10 --throughput -1`;
}

function save(nodes: NodeProcesses, name: string, content: string | object): string {
  writeFileSync(
    nodes.path(1, name),
    typeof content === 'string' ? content : JSON.stringify({ version: 1, ...content }),
  );
  return nodes.path(1, name);
}

function topics({ server }: Manual): Step[] {
  const configs = `kafka-configs ${server} --entity-type topics --entity-name brief`;
  return [
    [`kafka-topics ${server} --create --topic foo --replica-assignment 3`, /Created/],
    [produce(server, 'foo'), /10 records sent/],
    [
      `kafka-topics ${server} --create --topic brief --partitions 2 --replication-factor 3 --config segment.ms=9000`,
      /Created/,
    ],
    [`kafka-topics ${server} --describe --topic brief`, /PartitionCount: 2[\s\S]*Elr:/, 'soon'],
    [`kafka-topics ${server} --alter --topic brief --partitions 4`, /^$/],
    [`${configs} --alter --add-config cleanup.policy=[compact,delete]`, UPDATED],
    [`${configs} --alter --delete-config segment.ms`, UPDATED],
    [`${configs} --describe`, /are:\s+cleanup.policy=compact,delete .*\s*$/, 'soon'],
    [`kafka-leader-election ${server} --election-type preferred --all-topic-partitions`, /^(Valid|Success|$)/],
    [`kafka-topics ${server} --delete --topic brief`, /^$/],
  ];
}

function tenants({ server, controller }: Manual): Step[] {
  const [users, clients] = ['--entity-type users', '--entity-type clients'];
  const [user, client] = [`${users} --entity-name user1`, `${clients} --entity-name clientA`];
  const entities = [
    `${user} ${client}`,
    user,
    client,
    `${user} ${clients} --entity-default`,
    `${users} --entity-default`,
    `${clients} --entity-default`,
  ];
  const quotas =
    'producer_byte_rate=1024000,consumer_byte_rate=2048000,request_percentage=200,controller_mutation_rate=100';
  return [
    ...entities.map((entity): Step => [`kafka-configs ${server} --alter --add-config ${quotas} ${entity}`, UPDATED]),
    ...[...entities, users, `${users} ${clients}`].map(
      (entity): Step => [`kafka-configs ${server} --describe ${entity}`, /producer_byte_rate=1024000/, 'soon'],
    ),
    [
      `kafka-configs ${server} --alter --add-config connection_creation_rate=500 --entity-type ips --entity-default`,
      UPDATED,
    ],
    [
      `kafka-acls ${server} --add --allow-principal User:Alice --producer --resource-pattern-type prefixed --topic acme.infosec.`,
      /Adding/,
    ],
    [`kafka-acls ${controller} --list`, /acme.infosec.[\s\S]*User:Alice.*WRITE/, 'soon'],
  ];
}

function logLevels({ server, controller }: Manual): Step[] {
  return [`${server} --entity-name 3`, `${controller} --entity-name 1`].flatMap((node): Step[] => {
    const loggers = `kafka-configs --entity-type broker-loggers ${node}`;
    return [
      [`${loggers} --alter --add-config root=WARN,org.apache.kafka.controller=TRACE`, UPDATED],
      [`${loggers} --describe`, /kafka.controller=TRACE/],
      [`${loggers} --alter --delete-config org.apache.kafka.controller`, UPDATED],
      [`${loggers} --describe`, /kafka.controller=WARN/],
    ];
  });
}

function eligibleLeaders({ server }: Manual): Step[] {
  const brokers = `kafka-configs ${server} --entity-type brokers`;
  return [
    [`${brokers} --entity-default --alter --add-config min.insync.replicas=1`, UPDATED],
    [`${brokers} --entity-default --describe`, /min.insync.replicas=1/, 'soon'],
    [`${brokers} --entity-default --alter --delete-config min.insync.replicas`, /InvalidConfig/, 'fails'],
    [`${brokers} --entity-name 2 --alter --add-config min.insync.replicas=2`, /InvalidConfig/, 'fails'],
  ];
}

async function manageGroups({ nodes, server, follow }: Manual): Promise<void> {
  const group = `kafka-consumer-groups ${server} --group readers`;
  const outputs = await follow(
    [
      `kafka-console-consumer ${server} --topic foo --group readers --from-beginning --max-messages 4 --command-property group.protocol=consumer`,
      /(\w+\n){4}/,
    ],
    [`${group} --describe`, /foo +0 +4 +10 +6/],
    [`${group} --describe --state`, /Empty/],
    [`${group} --reset-offsets --topic foo --to-latest --dry-run`, /foo +0 +10/],
    [`${group} --reset-offsets --all-topics --to-current --dry-run --export`, /foo"?,0,4/],
  );
  const share = `kafka-share-groups ${server} --group workers`;
  const alter = `kafka-configs ${server} --alter --add-config errors.deadletterqueue`;
  await follow(
    [
      `${share} --reset-offsets --from-file ${save(nodes, 'offsets.csv', outputs.at(-1)!.trim())} --execute`,
      /foo +0 +4/,
    ],
    [`${share} --describe`, /foo +0 +4 +6/, 'soon'],
    [`${share} --describe --state`, /Empty/],
    [`${share} --reset-offsets --topic foo --to-latest --execute`, /foo +0 +10/],
    [`kafka-share-groups ${server} --list`, /^workers\n$/],
    [`kafka-consumer-groups ${server} --list`, /^readers\n$/],
    [`kafka-groups ${server} --list`, /workers +Share +share/],
    [`kafka-topics ${server} --create --topic dlq.jobs --replication-factor 1`, /Created/],
    [`${alter}.group.enable=true --entity-type topics --entity-name dlq.jobs`, UPDATED],
    [`${alter}.topic.name=dlq.jobs --entity-type groups --entity-name workers`, UPDATED],
    [`${alter}.copy.record.enable=true --entity-type groups --entity-name workers`, UPDATED],
    [`${alter}.auto.create.topics.enable=true --entity-type brokers --entity-default`, UPDATED],
    [`${alter}.topic.name.prefix=com.example.dlq. --entity-type brokers --entity-default`, UPDATED],
    [`${share} --delete-offsets --topic foo`, /foo +Successful/],
    [`${share} --delete`, /was successful/],
    [`${group} --delete`, /was successful/],
  );
}

async function reassign({ nodes, server, follow }: Manual): Promise<void> {
  const tool = `kafka-reassign-partitions ${server}`;
  const plan = `${tool} --reassignment-json-file ${save(nodes, 'plan.json', { partitions: [{ topic: 'foo', partition: 0, replicas: [3, 2] }] })}`;
  const toMove = save(nodes, 'topics.json', { topics: [{ topic: 'foo' }] });
  const brokers = `kafka-configs ${server} --entity-type brokers`;
  await follow(
    [`${tool} --topics-to-move-json-file ${toMove} --broker-list 4 --generate`, /Proposed.*\n.*"replicas":\[4\]/],
    [`${plan} --execute --throttle 50000000 --replica-alter-log-dirs-throttle 100000000`, /Successfully started/],
    [`kafka-configs ${server} --describe --entity-type topics`, /leader.replication.throttled.replicas=0:3/, 'soon'],
    [`${plan} --additional --execute --throttle 700000000`, /set to 700000000/],
    [`${brokers} --describe`, /leader.replication.throttled.rate=700000000/, 'soon'],
    [`${plan} --verify`, COMPLETED, 'soon'],
    [`${brokers} --entity-name 3 --describe --all`, /^All(?![\s\S]*(throttled.rate|dirs.io.max))/, 'soon'],
    [`kafka-topics ${server} --topic foo --describe`, /Replicas: 3,2\s+Isr: \d,\d/, 'soon'],
    [`${brokers} --entity-default --alter --add-config leader.replication.throttled.rate=9000000`, UPDATED],
    [`${brokers} --entity-name 3 --describe --all`, /throttled.rate=9000000/, 'soon'],
  );
}

async function decommission({ nodes, server, controller, follow }: Manual): Promise<void> {
  const [left, right] = ['left', 'right'].map((name) => realpathSync(nodes.path(2, name)));
  const cordon = (id: number, paths: string): string =>
    `kafka-configs ${server} --alter --add-config cordoned.log.dirs=${paths} --entity-type brokers --entity-name ${id}`;
  const partitions = readdirSync(left!).flatMap((name) => {
    const [, topic, partition] = /^((?!__cluster).+)-(\d+)$/.exec(name) ?? [];
    return topic === undefined ? [] : [{ topic, partition: Number(partition), replicas: [2], log_dirs: [right] }];
  });
  partitions.push({ topic: 'last', partition: 0, replicas: [2], log_dirs: [right] });
  const plan = `kafka-reassign-partitions ${server} --reassignment-json-file ${save(nodes, 'disk.json', { partitions })}`;
  await follow(
    [`kafka-topics ${server} --create --topic last --replica-assignment 2,3`, /Created/],
    [cordon(2, '/nowhere'), /not in log.dirs/, 'fails'],
    [cordon(2, left!), UPDATED],
    [cordon(3, '*'), UPDATED],
    [`kafka-topics ${server} --create --topic refused --replica-assignment 3`, /cordoned/, 'fails'],
    [`kafka-topics ${server} --create --topic refused --replication-factor 3`, /Unable to replicate/, 'fails'],
    [`${plan} --execute`, /Successfully started/],
    [`${plan} --verify`, COMPLETED, 'soon'],
  );
  await nodes.command(2).output(['cluster', 'drain', '3', '--execute', '--watch']);
  await nodes.stop(2, 3);
  await follow(
    [`kafka-cluster unregister --bootstrap-server ${nodes.address(4)} --id 3`, /no longer registered/],
    [
      `kafka-configs ${controller} --alter --delete-config cordoned.log.dirs --entity-type brokers --entity-name 2`,
      UPDATED,
    ],
  );
  configure(nodes, 2, 'broker', { 'log.dirs': 'right' });
  await nodes.start(2);
  const records = await nodes.command(2).output(['consume', 'foo', '--offset', 'start', '--exit']);
  assert.match(records, /^(\w+\n){10}$/);
}

async function replaceController({ nodes, server, controller, follow }: Manual): Promise<void> {
  await nodes.start(5);
  const quorum = `kafka-metadata-quorum ${controller}`;
  await follow(
    [`${quorum} describe --replication`, /\n5\s+\S+\s+\d+\s+0\s.*Observer/, 'soon'],
    [`${quorum} --command-config ${nodes.path(5, 'server.properties')} add-controller`, /Added controller 5/],
  );
  await nodes.stop(1, 5);
  await nodes.start(1, 5);
  const [, directoryId] = /directory\.id=(.+)/.exec(readFileSync(nodes.path(1, 'data', 'meta.properties'), 'utf8'))!;
  const status = `kafka-metadata-quorum ${server} describe --status`;
  await follow(
    [status, /CurrentVoters:(.*"id": [15]){2}/, 'soon'],
    [`${quorum} remove-controller --controller-id 1 --controller-directory-id=${directoryId}`, /Removed/],
    [status, /LeaderId: +5/, 'soon'],
  );
  await nodes.stop(1, 5);
  await nodes.start(5);
  const segment = nodes.path(5, 'data', '__cluster_metadata-0', `${'0'.repeat(20)}.log`);
  await follow(
    [`kafka-topics ${server} --create --topic later`, /Created/, 'soon'],
    [`kafka-cluster unregister-controller ${server} --id 1`, /no longer registered/],
    [`kafka-dump-log --cluster-metadata-decoder --files ${segment}`, /TOPIC_RECORD.*"later"/],
  );
}
