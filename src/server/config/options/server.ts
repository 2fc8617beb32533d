/** Options of the node itself: its id and roles, authorization, the metadata log and limits. */

import { ignored, ignoredYet } from '../effect.ts';
import { absolutePath, bool, className, INT_MAX, int, list, long, password, string } from '../option.ts';
import { JAVA_METRICS, JAVA_POLICY, JAVA_THREADS } from './reasons.ts';

export const serverOptions = {
  'node.id': int({ default: 1, min: 0 }, 'Id of this node, unique in the cluster.'),
  'broker.id': int({ default: 1, min: 0 }, 'Older name of node.id. If both are set, they must be equal.'),
  'sluice.cluster.id': string(
    {
      default: null,
      check: {
        accepts: (text) => /^[\w+/=.-]{1,255}$/.test(text),
        allowed: '1 to 255 letters, digits or characters of -._+/=',
      },
    },
    'Id of a new KRaft cluster. The node refuses to start in a cluster with another id. If unset, a new cluster gets a random one.',
  ),
  'process.roles': list(
    { default: 'broker,controller', allowed: ['broker', 'controller'] },
    'Roles of this node: broker, controller or both. With ZooKeeper, every broker can become the controller.',
  ),
  'broker.rack': string(
    { default: null },
    'Rack, availability zone or host of this broker. Replicas of a partition are spread over racks.',
  ),
  'auto.create.topics.enable': bool(
    { default: true },
    'Whether a missing topic is created when a client requests its metadata or produces to it.',
  ),
  'delete.topic.enable': bool({ default: true }, 'Whether topics can be deleted.'),
  'num.partitions': int(
    { default: 1, min: 1 },
    'Number of partitions of a new topic, if the request does not specify it.',
  ),
  'default.replication.factor': int(
    { default: 1, min: 1, max: 32767 },
    'Replication factor of a new topic, if the request does not specify it. For a topic that is created on first use, the file of the broker that asks for it counts, or else that of the controller. _schemas always gets the value of the broker, as do all internal topics under a controller of Kafka.',
  ),
  'max.request.partition.size.limit': int(
    { default: 2000, min: 1 },
    'Maximum number of partitions in a DescribeTopicPartitions response.',
  ),
  'max.incremental.fetch.session.cache.slots': int({ default: 1000, min: 0 }, 'Maximum number of fetch sessions.'),
  'fetch.max.bytes': int({ default: 57671680, min: 1024 }, 'Maximum size of a fetch response.'),
  'request.timeout.ms': int({ default: 30000 }, 'How long this broker waits for a response from another broker.'),
  'controlled.shutdown.enable': bool(
    { default: true },
    'Whether a broker that stops first hands its partitions over to other leaders.',
  ),
  'controlled.shutdown.max.retries': int(
    { default: 3 },
    'How many times a broker that stops tries to hand its partitions over.',
  ),
  'controlled.shutdown.retry.backoff.ms': long({ default: 5000 }, 'Time between attempts to hand partitions over.'),
  'telemetry.max.bytes': int({ default: 1048576, min: 1 }, 'Maximum size of the metrics that a client sends.'),
  'authorizer.class.name': string(
    {
      default: '',
      allowed: [
        '',
        'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'kafka.security.authorizer.AclAuthorizer',
      ],
    },
    'Enables access control by ACLs. Both classes of Kafka select the built-in authorizer.',
  ),
  'super.users': string(
    { default: '' },
    'Principals that may do everything, separated by semicolons (User:alice;User:bob).',
  ),
  'allow.everyone.if.no.acl.found': bool({ default: false }, 'Whether all users may use a resource that has no ACL.'),
  'create.topic.policy.class.name': className(
    { default: null, effect: JAVA_POLICY },
    'Java class that checks the creation of topics.',
  ),
  'alter.config.policy.class.name': className(
    { default: null, effect: JAVA_POLICY },
    'Java class that checks changes of configs.',
  ),
  'early.start.listeners': list(
    { default: null, mayBeEmpty: true, effect: ignored('no client is served before the ACLs are loaded') },
    'Listeners that open before the authorizer is ready.',
  ),
  'config.providers': list(
    { default: '', mayBeEmpty: true, mode: 'cluster-wide' },
    'Names of the providers that replace references to variables and files in values. They apply at the start, and not to live changes.',
  ),
  'num.io.threads': int(
    { default: 8, min: 1, mode: 'cluster-wide', effect: JAVA_THREADS },
    'Number of request threads of a Java broker.',
  ),
  'background.threads': int(
    { default: 10, min: 1, mode: 'cluster-wide', effect: JAVA_THREADS },
    'Number of background threads of a Java broker.',
  ),
  'metric.reporters': list(
    {
      default: 'org.apache.kafka.common.metrics.JmxReporter',
      mayBeEmpty: true,
      mode: 'cluster-wide',
      effect: JAVA_METRICS,
    },
    'Java classes that publish metrics.',
  ),
  'metrics.num.samples': int(
    { default: 2, min: 1, effect: JAVA_METRICS },
    'Number of samples that a Java broker keeps of each metric.',
  ),
  'metrics.sample.window.ms': long({ default: 30000, min: 1, effect: JAVA_METRICS }, 'Length of a metric sample.'),
  'metrics.recording.level': string(
    { default: 'INFO', effect: JAVA_METRICS },
    'Level of detail of the metrics of a Java broker.',
  ),
  'kafka.metrics.reporters': list(
    { default: '', mayBeEmpty: true, effect: JAVA_METRICS },
    'Java classes that publish metrics.',
  ),
  'kafka.metrics.polling.interval.secs': int(
    { default: 10, min: 1, effect: JAVA_METRICS },
    'Polling interval of kafka.metrics.reporters.',
  ),

  'metadata.log.dir': string(
    { default: null, normalize: absolutePath },
    'Directory of the metadata log. If unset, the first of log.dirs.',
  ),
  'metadata.log.segment.bytes': int(
    { default: 1073741824, min: 8388608 },
    'Maximum size of a segment of the metadata log.',
  ),
  'metadata.log.segment.ms': long({ default: 604800000 }, 'Time after which the metadata log starts a new segment.'),
  'metadata.log.max.record.bytes.between.snapshots': long(
    { default: 20971520, min: 1 },
    'Size of new metadata records after which a snapshot is written.',
  ),
  'metadata.log.max.snapshot.interval.ms': long(
    { default: 3600000, min: 0 },
    'Time after which a snapshot is written if there are new metadata records. 0 disables this limit.',
  ),
  'metadata.max.retention.bytes': long(
    {
      default: 104857600,
      effect: ignored('everything before the latest snapshots is deleted, regardless of size and age'),
    },
    'Maximum size of the metadata log and its snapshots. -1 disables this limit.',
  ),
  'metadata.max.retention.ms': long(
    {
      default: 604800000,
      effect: ignored('everything before the latest snapshots is deleted, regardless of size and age'),
    },
    'Time that the metadata log and its snapshots are kept.',
  ),
  'metadata.max.idle.interval.ms': int(
    {
      default: 500,
      min: 0,
      effect: ignoredYet('brokers learn the committed offset from fetch responses, so no empty records are needed'),
    },
    'Interval at which an idle controller writes an empty record.',
  ),

  'zookeeper.connect': string(
    { default: null },
    'ZooKeeper servers, as host:port,host:port/path. If set, the cluster stores its metadata in ZooKeeper.',
  ),
  'zookeeper.session.timeout.ms': int(
    { default: 6000, min: 1 },
    'Time without a heartbeat after which ZooKeeper ends the session of a broker. If the active controller hangs, another broker takes over after this time.',
  ),
  'zookeeper.connection.timeout.ms': int(
    { default: 18000, min: 1 },
    'How long a broker waits for a connection to ZooKeeper.',
  ),
  'zookeeper.max.in.flight.requests': int(
    { default: 10, min: 1 },
    'Maximum number of requests to ZooKeeper without a response.',
  ),
  'zookeeper.set.acl': bool(
    { default: false },
    'Whether only brokers can change their znodes, and read those with secrets. Needs sluice.zookeeper.credentials or a JAAS file.',
  ),
  'sluice.zookeeper.credentials': password(
    {},
    'User and password of the brokers in ZooKeeper, as user:password of the digest scheme.',
  ),
  'sluice.zookeeper.take.over': string(
    { default: null },
    'Cluster id of an Apache Kafka cluster in ZooKeeper. If its brokers still run, this broker starts and waits until they have stopped.',
  ),

  'sluice.audit.log': string(
    { default: 'stderr' },
    'Where the audit log goes: stderr, the path of a file, or none. Rotate the file by renaming it. While it cannot be written, the lines go to stderr, where only the log level silent hides them.',
  ),
  'sluice.dynamic.configs.ignore': list(
    { default: '', mayBeEmpty: true },
    'Options whose stored dynamic values this node ignores, for example because one of them locks everybody out.',
  ),
  'sluice.unmounted.dirs.accept': list(
    { default: '', mayBeEmpty: true, normalize: absolutePath },
    'Directories that the node uses although their disk seems not to be mounted. Set it for one start, after a disk was removed for good.',
  ),
  'sluice.older.metadata.accept': bool(
    { default: false },
    'Whether a broker starts with metadata that is older than its log directories, such as a backup. It then renames the logs that this metadata does not know.',
  ),

  'zookeeper.metadata.migration.enable': bool(
    { default: false },
    'Whether the metadata can move from ZooKeeper to the nodes in controller.quorum.voters. It moves when sluice.zookeeper.migration.confirm is set.',
  ),
  'sluice.zookeeper.migration.confirm': bool(
    { default: false, mode: 'cluster-wide' },
    'Moves the metadata from ZooKeeper to the controllers. This cannot be reverted.',
  ),

  'controller.listener.names': list(
    { default: '', mayBeEmpty: true, normalize: (name) => name.toUpperCase() },
    'Listeners of the controller. Brokers connect to them; clients do not see them.',
  ),
  'controller.quorum.voters': list(
    { default: '', mayBeEmpty: true },
    'The controllers, as id@host:port, separated by commas. A node whose id is not listed joins as a broker only.',
  ),
  'controller.quorum.bootstrap.servers': list(
    { default: '', mayBeEmpty: true },
    'Controllers, as host:port, separated by commas. An alternative to controller.quorum.voters for clusters whose voters can change. A single dedicated controller may name only itself, as after kafka-storage format --standalone.',
  ),
  'controller.quorum.election.timeout.ms': int({ default: 1000, min: 0 }, 'How long a candidate waits for votes.'),
  'controller.quorum.fetch.timeout.ms': int(
    { default: 2000, min: 0 },
    'Time without a response from the active controller after which another one is elected.',
  ),
  'controller.quorum.election.backoff.max.ms': int({ default: 1000, min: 0 }, 'Maximum time between elections.'),
  'controller.quorum.append.linger.ms': int(
    { default: 25, min: 0, effect: ignored('records are written at once, and share a sync of the disk') },
    'How long metadata records wait to be written together.',
  ),
  'controller.quorum.request.timeout.ms': int(
    { default: 2000, min: 0 },
    'How long a controller waits for a response from another one.',
  ),
  'controller.quorum.retry.backoff.ms': int(
    { default: 20, min: 0 },
    'Time before a request to a controller is repeated.',
  ),
  'controller.quorum.auto.join.enable': bool(
    { default: false },
    'Whether a new controller joins the quorum automatically.',
  ),
  'controller.quorum.fetch.max.bytes': int(
    { default: 1048576, min: 1 },
    'Maximum size of metadata records in a fetch response.',
  ),
  'controller.quorum.fetch.snapshot.max.bytes': int(
    { default: 1048576, min: 1 },
    'Maximum size of a part of a snapshot in a response.',
  ),
  'broker.heartbeat.interval.ms': int(
    { default: 2000 },
    'Interval at which a broker sends heartbeats to the controller. A broker that stops redirects its clients for this time.',
  ),
  'broker.session.timeout.ms': int(
    { default: 9000 },
    'Time without a heartbeat after which the controller fences a broker.',
  ),
  'initial.broker.registration.timeout.ms': int(
    { default: 60000 },
    'How long a starting broker waits for the controller before it gives up. With ZooKeeper, see zookeeper.connection.timeout.ms.',
  ),
  'broker.id.generation.enable': bool(
    { default: true, effect: ignored('every node has its id from node.id') },
    'Whether ZooKeeper may choose broker ids.',
  ),
  'reserved.broker.max.id': int(
    { default: 1000, min: 0, effect: ignored('every node has its id from node.id') },
    'Maximum broker id that ZooKeeper does not choose.',
  ),

  'sluice.partitions.per.broker.max': int(
    { default: 20000, min: 1 },
    'Maximum number of partition replicas on a broker. Requests that would create more are refused.',
  ),
  'sluice.partitions.per.request.max': int(
    { default: 10000, min: 1, max: INT_MAX },
    'Maximum number of partitions that one request can create.',
  ),
  'sluice.one.replica.per.host.enable': bool(
    { default: false },
    'Whether two replicas of a partition must not be on brokers with the same host name. It applies to the brokers that have it, and to all if the active controller has it. `sluice start --brokers auto` sets it.',
  ),
} as const;
