/** Runs the tools of other images in the forms that public compose files have. */
import assert from 'node:assert/strict';
import { blocksOf } from '../harness/manual/blocks.ts';
import { type Engine, flagsOf, itWithEngine, quoted, untilLogged, type Variables } from './engine.ts';

/** A string is the whole output, including standard error. */
type Step = readonly [command: string, output: RegExp | string, exitCode?: number];

interface Container {
  /** The last arguments of `docker run`. */
  readonly start?: string;
  readonly variables?: Variables;
  /** The steps wait for this line of the log. */
  readonly logged?: string;
}

async function follow({ run }: Engine, { start = 'sluice', variables, logged }: Container, steps: readonly Step[]) {
  const flags = flagsOf({
    B: '--bootstrap-server localhost:9092',
    KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
    ...variables,
  });
  await run(`docker run -d --name kafka --hostname kafka ${flags} ${start}`);
  if (logged !== undefined) await run(untilLogged('kafka', logged));
  const lines = steps.map(([command]) => `bash -ec ${quoted(`set -f; ${command}`)} 2>&1; echo "<$?>"`);
  const parts = (await run(`docker exec kafka bash -c ${quoted(lines.join('\n'))}`)).split(/<(\d+)>\n/);
  const failures = steps.flatMap(([command, expected, exitCode = 0], index) => {
    const [output, code] = [parts[2 * index]!, Number(parts[2 * index + 1])];
    const fits = typeof expected === 'string' ? output === expected : expected.test(output);
    return fits && code === exitCode ? [] : [`${command}\n${output}exit code ${code}`];
  });
  assert.ok(failures.length === 0, failures.join('\n\n'));
}

itWithEngine('kafka-topics waits for the broker, and prints the output that scripts expect', async (engine) => {
  const variables = {
    KAFKA_ADVERTISED_LISTENERS: 'A://localhost:9092,PLAINTEXT://kafka:19092',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'A:PLAINTEXT,PLAINTEXT:PLAINTEXT',
  };
  await follow(engine, { start: "sluice sh -c 'sleep 2; exec sluice start --container'", variables }, [
    ['kafka-topics $B --create --topic a --replication-factor -1 --config retention.ms=5', 'Created topic a.\n'],
    ['/opt/kafka/bin/kafka-topics.sh $B --create --if-not-exists --topic=a', ''],
    [
      'kafka-topics $B --create --topic a 2> /dev/null',
      "Error while executing topic command : Topic 'a' already exists.\n",
      1,
    ],
    ['kafka-topics $B --create --if-not-exists --topic b --replication-factor 3', /replication factor/i, 1],
    [blocksOf('guides/containers.md', 'Kafka command-line tools in the image')[0]!, /Created topic orders/],
    ['kafka-topics $B --alter --topic a --partitions 2', ''],
    [
      'kafka-topics $B --describe --topic a',
      /^Topic: a\tTopicId: \S{22}\tPartitionCount: 2\t.*retention.ms=5.*\n\tTopic: a\tPartition: 0\tLeader: \d/,
    ],
    ['/opt/bitnami/kafka/bin/kafka-topics.sh $B --list', 'a\norders\n'],
    ['kafka-topics $B --delete --topic ord', /does not exist/, 1],
    ['kafka-topics $B --delete --topic ord.* --if-exists; kafka-topics.sh $B --list', 'a\n'],
    ['kafka-topics $B --describe --topic-id x', /--topic-id is not supported/, 2],
    ['kafka-topics $B --alter --topic a --config a=b', /--config cannot be combined/, 2],
    ['kafka-topics --zookeeper localhost:2181 --list', /--zookeeper works only/, 2],
    ['cub kafka-ready 2 1 -b localhost:9092', /1 of 2 brokers/, 1],
    ['kafka-cluster cluster-id $B', /^Cluster ID: \S{22}\n$/],
  ]);
});

itWithEngine('kafka-configs and kafka-acls change and show configs, users, quotas and ACLs', async (engine) => {
  const variables = {
    KAFKA_AUTHORIZER_CLASS_NAME: 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    KAFKA_SUPER_USERS: 'User:ANONYMOUS',
    KAFKA_CREATE_TOPICS: 'a',
  };
  const operations = "| grep -oP 'operation=\\K\\w+' | sort | xargs";
  await follow(engine, { variables, logged: 'is ready after' }, [
    [
      'kafka-configs $B --alter --entity-type topics --entity-name a --add-config retention.ms=5,cleanup.policy=[compact,delete]',
      'Completed updating config for topic a.\n',
    ],
    ['kafka-configs $B --alter --topic a --delete-config retention.ms', /Completed/],
    [
      'kafka-configs $B --describe --entity-type topics',
      /^Dynamic configs for topic a are:\n {2}cleanup.policy=compact,delete sensitive=false .*\n$/,
    ],
    [
      'kafka-configs $B --alter --entity-type brokers --entity-default --add-config log.retention.ms=9',
      /default config for brokers/,
    ],
    ['kafka-configs $B --describe --entity-type brokers --entity-default', / log.retention.ms=9 /],
    [
      'kafka-configs $B --alter --user u --add-config SCRAM-SHA-256=[iterations=8192,password=a],SCRAM-SHA-512=[password=b]',
      /user u/,
    ],
    ['kafka-configs $B --alter --user u --add-config producer_byte_rate=1024', /user u/],
    [
      'kafka-configs $B --describe --entity-type users',
      /'u' are producer_byte_rate=1024.0\n.*256=iterations=8192, SCRAM-SHA-512/,
    ],
    ['kafka-acls $B --add --allow-principal User:u --producer --consumer --topic a --group g', /^Adding ACLs/],
    [
      'kafka-acls $B --add --deny-principal User:v --operation DESCRIBE_CONFIGS --topic a --resource-pattern-type PREFIXED',
      /PREFIXED.*\n.*DENY/,
    ],
    ['kafka-acls $B --remove --topic a', /needs --force/, 1],
    ['kafka-acls $B --remove --force --topic a --operation Write', /specify --allow-principal/, 2],
    ['kafka-acls $B --remove --force --topic a --operation Write --allow-principal User:u 2> /dev/null', ''],
    [`kafka-acls $B --list --topic a ${operations}`, 'CREATE DESCRIBE READ\n'],
    [
      `kafka-acls $B --remove --force --topic a 2> /dev/null; kafka-acls $B --list ${operations}`,
      'DESCRIBE_CONFIGS READ\n',
    ],
    ['kafka-acls --authorizer-properties a=b --list', /--authorizer-properties is not supported/, 2],
  ]);
});

itWithEngine('the console producer and consumer keep keys, empty lines and the offsets of a group', async (engine) => {
  const consume = 'kafka-console-consumer $B --topic a';
  await follow(engine, {}, [
    [
      "echo 'k v w' | kafka-console-producer.sh --broker-list localhost:9092 --topic a --property parse.key=true --property 'key.separator= '",
      /1 record/,
    ],
    ["printf '\\nlast' | kafka-console-producer $B --topic a --producer-property acks=-1", /2 records/],
    [
      `${consume} --from-beginning --max-messages 3 --property print.key=true`,
      'k\tv w\nnull\t\nnull\tlast\nProcessed a total of 3 messages\n',
    ],
    [
      `${consume} --partition 0 --offset 2 --max-messages 1 --property print.timestamp=true --property print.offset=true`,
      /^CreateTime:\d+\tOffset:2\tlast\n/,
    ],
    [`${consume} --group g --from-beginning --max-messages 2`, /^v w\n\nProc/],
    [`echo group.id=g > file; ${consume} --consumer.config file --from-beginning --max-messages 1`, /^last\n/],
    ['kafka-console-consumer $B --topic new --timeout-ms 300', 'Processed a total of 0 messages\n'],
    ['kafka-console-producer $B --topic a --property parse.headers=true', /parse.headers is not supported/, 2],
    [`${consume} --formatter a.B`, /--formatter is not supported/, 2],
  ]);
});

itWithEngine(
  'redpanda start uses the given addresses and volume, and rpk and the health check can connect',
  async (engine) => {
    const command = [
      'redpanda start',
      '--kafka-addr internal://0.0.0.0:29092,external://0.0.0.0:19092',
      '--advertise-kafka-addr internal://kafka:29092,external://localhost:19092',
      '--schema-registry-addr internal://0.0.0.0:8081,external://0.0.0.0:18081',
      '--pandaproxy-addr 0.0.0.0:8082 --rpc-addr kafka:33145 --mode dev-container --smp 1 --check=false --overprovisioned',
      '--set redpanda.default_topic_partitions=2',
    ];
    const start = `-v data:/var/lib/redpanda/data sluice ${command.map(quoted).join(' ')}`;
    const print = 'for (const url of process.argv.slice(1)) console.log(await (await fetch(url)).text())';
    await follow(engine, { start, logged: 'started Redpanda' }, [
      ['sluice wait --container', /Ready/],
      ['rpk cluster health', /^Healthy: +true$/m],
      ['rpk cluster health --watch --exit-when-healthy -X admin.hosts=localhost:9644', /^Healthy: +true$/m],
      ['rpk topic create a b -p4 -r 1 -c retention.ms=-1', /^TOPIC +STATUS\na +OK\nb +OK\n$/],
      ['rpk --brokers localhost:19092 topic create a c', /a +TOPIC_ALREADY_EXISTS.*\nc +OK/, 1],
      ['rpk topic create a --if-not-exists; rpk topic list', /^b +4 +1\nc +2 +1$/m],
      ['rpk cluster info', /^0 +kafka +29092$/m],
      [`node -e '${print}' http://kafka:8081/subjects http://localhost:18081/subjects`, /^\[\]\s*\[\]/],
      ['ls /var/lib/redpanda/data', /^a-3$/m],
      ['rpk topic create d -X user=a', /-X user is not supported/, 2],
      ['redpanda start --seeds kafka:33145', /--seeds is not supported/, 2],
      ['rpk redpanda start --set redpanda.enable_sasl=true', /enable_sasl is not supported/, 2],
      ['mkdir /var/lib/redpanda/data/redpanda; redpanda start', /cannot read Redpanda's files/, 1],
    ]);
  },
);

itWithEngine("a script that adds kafka-storage to Confluent's launcher sets the cluster ID", async (engine) => {
  const format = 'kafka-storage format --ignore-formatted -t NqnEdODVKkiLTfJvqd1uqQ== -c /etc/kafka/kafka.properties';
  const start = `sluice sh -c 'cd /etc/confluent/docker; echo ${format} >> ensure; ./run'`;
  await follow(engine, { start, logged: 'Kafka Server started' }, [
    ['kafka-cluster cluster-id $B', 'Cluster ID: NqnEdODVKkiLTfJvqd1uqQ\n'],
    ['echo clientPort=2181 > /tmp/file; zookeeper-server-start /tmp/file', /the image has no ZooKeeper/, 2],
    ['kafka-configs $B --describe --entity-type brokers', /^Dynamic configs for broker \d+ are:$/m],
  ]);
});
