/** Options for the node itself: its ID and roles, authorization, the metadata log and limits. */

import { ignored, ignoredYet } from '../effect.ts';
import { absolutePath, bool, className, INT_MAX, int, list, long, password, string } from '../option.ts';
import { JAVA_METRICS, JAVA_POLICY, JAVA_THREADS } from './reasons.ts';

export const serverOptions = {
  'node.id': int({ default: 1, min: 0 }, 'ID of this node, which must be unique within the cluster.'),
  'broker.id': int({ default: 1, min: 0 }, 'Legacy alias for node.id. If both options are set, they must match.'),
  'sluice.cluster.id': string(
    {
      default: null,
      check: {
        accepts: (text) => /^[\w+/=.-]{1,255}$/.test(text),
        allowed: '1 to 255 letters, digits or any of -._+/=',
      },
    },
    'Cluster ID for a new KRaft cluster. The node fails to start if the cluster has a different ID. If unset, a random ID is generated for a new cluster.',
  ),
  'process.roles': list(
    { default: 'broker,controller', allowed: ['broker', 'controller'] },
    'Roles of this node: broker, controller or both. With ZooKeeper, every broker can become the controller.',
  ),
  'broker.rack': string(
    { default: null },
    'Rack, availability zone or host of this broker. Replicas of a partition are spread across racks.',
  ),
  'auto.create.topics.enable': bool(
    { default: true },
    'Whether a missing topic is created when a client requests its metadata or produces to it.',
  ),
  'delete.topic.enable': bool({ default: true }, 'Whether topics can be deleted.'),
  'num.partitions': int({ default: 1, min: 1 }, 'Default number of partitions for new topics.'),
  'default.replication.factor': int(
    { default: 1, min: 1, max: 32767 },
    "Replication factor of new topics that do not specify one. If this option is not set, a topic gets one replica per broker, up to three, and DescribeConfigs reports that number. Auto-created topics use the value in the requesting broker's configuration file, falling back to the controller's value. The _schemas topic always uses the broker's value, as do all internal topics when the controller runs Apache Kafka.",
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
    'Whether the broker transfers partition leadership to other brokers before shutting down.',
  ),
  'controlled.shutdown.max.retries': int(
    { default: 3 },
    'Maximum number of attempts to transfer leadership during a controlled shutdown.',
  ),
  'controlled.shutdown.retry.backoff.ms': long({ default: 5000 }, 'Backoff between controlled shutdown attempts.'),
  'telemetry.max.bytes': int({ default: 1048576, min: 1 }, 'Maximum size of a telemetry payload pushed by a client.'),
  'authorizer.class.name': string(
    {
      default: '',
      allowed: [
        '',
        'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'kafka.security.authorizer.AclAuthorizer',
      ],
    },
    "Enables ACL authorization. Either Kafka class name selects Sluice's built-in authorizer. An explicit empty value lets a secured node give every user full access, despite super.users and the cluster's ACLs.",
  ),
  'super.users': string(
    { default: '' },
    'Principals that bypass all ACL checks, separated by semicolons (User:alice;User:bob).',
  ),
  'allow.everyone.if.no.acl.found': bool(
    { default: false },
    'Whether all users can access a resource that has no ACLs.',
  ),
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
    'Config providers that resolve environment variable and file references in option values. References are resolved at startup only, not in dynamic updates.',
  ),
  'num.io.threads': int(
    { default: 8, min: 1, mode: 'cluster-wide', effect: JAVA_THREADS },
    'Number of request threads in a Java broker.',
  ),
  'background.threads': int(
    { default: 10, min: 1, mode: 'cluster-wide', effect: JAVA_THREADS },
    'Number of background threads in a Java broker.',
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
    'Level of detail of the metrics in a Java broker.',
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
    'Directory where the metadata log is stored. Defaults to the first directory in log.dirs.',
  ),
  'metadata.log.segment.bytes': int({ default: 1073741824, min: 8388608 }, 'Maximum size of a metadata log segment.'),
  'metadata.log.segment.ms': long({ default: 604800000 }, 'Maximum time before a new metadata log segment is rolled.'),
  'metadata.log.max.record.bytes.between.snapshots': long(
    { default: 20971520, min: 1 },
    'Number of bytes of new metadata records that triggers a snapshot.',
  ),
  'metadata.log.max.snapshot.interval.ms': long(
    { default: 3600000, min: 0 },
    'Maximum time between snapshots when there are new metadata records. Set to 0 to disable time-based snapshots.',
  ),
  'metadata.max.retention.bytes': long(
    {
      default: 104857600,
      effect: ignored('metadata older than the latest snapshots is always deleted, regardless of size and age'),
    },
    'Maximum size of the metadata log and its snapshots. -1 disables this limit.',
  ),
  'metadata.max.retention.ms': long(
    {
      default: 604800000,
      effect: ignored('metadata older than the latest snapshots is always deleted, regardless of size and age'),
    },
    'Time that the metadata log and its snapshots are kept.',
  ),
  'metadata.max.idle.interval.ms': int(
    {
      default: 500,
      min: 0,
      effect: ignoredYet('brokers learn the committed offset from fetch responses, so no empty records are needed'),
    },
    'How often an idle controller writes an empty record.',
  ),

  'zookeeper.connect': string(
    { default: null },
    'ZooKeeper servers, as host:port,host:port/path. If set, the cluster stores its metadata in ZooKeeper.',
  ),
  'zookeeper.session.timeout.ms': int(
    { default: 6000, min: 1 },
    "How long ZooKeeper waits for a heartbeat before expiring a broker's session. If the active controller hangs, another broker takes over after this timeout.",
  ),
  'zookeeper.connection.timeout.ms': int(
    { default: 18000, min: 1 },
    'How long a broker waits for a connection to ZooKeeper.',
  ),
  'zookeeper.max.in.flight.requests': int(
    { default: 10, min: 1 },
    'Maximum number of in-flight requests to ZooKeeper.',
  ),
  'zookeeper.set.acl': bool(
    { default: false },
    'Whether to set ZooKeeper ACLs so that only brokers can modify their znodes or read znodes containing secrets. Requires sluice.zookeeper.credentials or a JAAS file.',
  ),
  'sluice.zookeeper.credentials': password({}, 'Credentials for ZooKeeper digest authentication, as user:password.'),
  'sluice.zookeeper.take.over': string(
    { default: null },
    'ID of the ZooKeeper-based Apache Kafka cluster that Sluice is replacing. If Kafka brokers are still running, this broker waits at startup until they have stopped.',
  ),

  'sluice.audit.log': string(
    { default: 'stderr' },
    'Audit log destination: stderr, a file path or none. To rotate the file, rename it. While the file is not writable, audit entries go to stderr unless the log level is `silent`.',
  ),
  'sluice.dynamic.configs.ignore': list(
    { default: '', mayBeEmpty: true },
    'Options whose dynamic values this node ignores, for example to recover from a change that locked all users out.',
  ),
  'sluice.unmounted.dirs.accept': list(
    { default: '', mayBeEmpty: true, normalize: absolutePath },
    'Directories to use even though their disk appears to be unmounted. Set this option for a single startup after permanently removing a disk.',
  ),
  'sluice.older.metadata.accept': bool(
    { default: false },
    'Allows the broker to start with metadata that is older than its log directories, such as metadata restored from a backup. Partition logs that are missing from the metadata are set aside as stray logs.',
  ),

  'zookeeper.metadata.migration.enable': bool(
    { default: false },
    'Enables metadata migration from ZooKeeper to the KRaft controllers in controller.quorum.voters. The migration starts when sluice.zookeeper.migration.confirm is set.',
  ),
  'sluice.zookeeper.migration.confirm': bool(
    { default: false, mode: 'cluster-wide' },
    'Starts the metadata migration from ZooKeeper to the KRaft controllers. The migration cannot be rolled back.',
  ),

  'controller.listener.names': list(
    { default: '', mayBeEmpty: true, normalize: (name) => name.toUpperCase() },
    'Names of the listeners used by the controller. Controller listeners are used by brokers and are not advertised to clients.',
  ),
  'controller.quorum.voters': list(
    { default: '', mayBeEmpty: true },
    'Comma-separated list of controller quorum voters, as id@host:port. A node whose ID is not listed joins as a broker only.',
  ),
  'controller.quorum.bootstrap.servers': list(
    { default: '', mayBeEmpty: true },
    'Comma-separated list of controller addresses, as host:port. Use this option instead of controller.quorum.voters for a dynamic quorum. A single dedicated controller may list only itself, like a node formatted with `kafka-storage format --standalone`.',
  ),
  'controller.quorum.election.timeout.ms': int(
    { default: 1000, min: 0 },
    'How long a candidate waits for votes in a controller election.',
  ),
  'controller.quorum.fetch.timeout.ms': int(
    { default: 2000, min: 0 },
    'How long to wait for a response from the active controller before starting a new election.',
  ),
  'controller.quorum.election.backoff.max.ms': int(
    { default: 1000, min: 0 },
    'Maximum backoff between controller election attempts.',
  ),
  'controller.quorum.append.linger.ms': int(
    {
      default: 25,
      min: 0,
      effect: ignored('metadata records are written immediately, and concurrent writes share an fsync'),
    },
    'How long metadata records wait to be written together.',
  ),
  'controller.quorum.request.timeout.ms': int(
    { default: 2000, min: 0 },
    'How long a controller waits for a response from another controller.',
  ),
  'controller.quorum.retry.backoff.ms': int(
    { default: 20, min: 0 },
    'Backoff before retrying a failed request to a controller.',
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
    'Maximum size of the metadata snapshot chunk returned in one response.',
  ),
  'broker.heartbeat.interval.ms': int(
    { default: 2000 },
    'How often a broker sends heartbeats to the controller. During shutdown, the broker keeps redirecting clients for one heartbeat interval.',
  ),
  'broker.session.timeout.ms': int(
    { default: 9000 },
    'How long the controller waits for a heartbeat before fencing a broker.',
  ),
  'initial.broker.registration.timeout.ms': int(
    { default: 60000 },
    'How long a broker waits to register with the controller before startup fails. With ZooKeeper, see zookeeper.connection.timeout.ms.',
  ),
  'broker.id.generation.enable': bool(
    { default: true, effect: ignored('node IDs always come from node.id') },
    'Whether ZooKeeper may choose broker IDs.',
  ),
  'reserved.broker.max.id': int(
    { default: 1000, min: 0, effect: ignored('node IDs always come from node.id') },
    'Maximum broker ID that ZooKeeper does not choose.',
  ),

  'sluice.partitions.per.broker.max': int(
    { default: 20000, min: 1 },
    'Maximum number of partition replicas on a broker. Requests that would exceed the limit are rejected.',
  ),
  'sluice.partitions.per.request.max': int(
    { default: 10000, min: 1, max: INT_MAX },
    'Maximum number of partitions that one request can create.',
  ),
  'sluice.one.replica.per.host.enable': bool(
    { default: false },
    'Prevents two replicas of a partition from being placed on brokers with the same host name. The restriction applies to each broker that enables it, or to all brokers if the active controller enables it. `sluice start --brokers auto` enables this option.',
  ),
} as const;
