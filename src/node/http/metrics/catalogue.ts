/**
 * All metrics of a broker. Metrics of the broker have the names of Strimzi's rules for Kafka's JMX beans, metrics of topics
 * and groups those of kafka_exporter, so that existing dashboards work.
 */
import type { Metric } from '../../../http/metrics/exposition.ts';

const metric = (type: Metric['type'], name: string, labels: readonly string[], help: string): Metric => ({
  name,
  type,
  labels,
  help,
});

const TOPIC = ['topic'];
const PARTITION = ['topic', 'partition'];
const GROUP_TOPIC = ['consumergroup', 'topic'];
const GROUP_PARTITION = ['consumergroup', 'topic', 'partition'];

export const METRICS = {
  recordsIn: metric('counter', 'kafka_server_brokertopicmetrics_messagesin_total', TOPIC, 'Records appended.'),
  bytesIn: metric(
    'counter',
    'kafka_server_brokertopicmetrics_bytesin_total',
    TOPIC,
    'Bytes of record batches appended.',
  ),
  bytesOut: metric('counter', 'kafka_server_brokertopicmetrics_bytesout_total', TOPIC, 'Bytes sent to consumers.'),
  produceRequests: metric(
    'counter',
    'kafka_server_brokertopicmetrics_totalproducerequests_total',
    TOPIC,
    'Appends; each partition of a request counts.',
  ),
  failedProduceRequests: metric(
    'counter',
    'kafka_server_brokertopicmetrics_failedproducerequests_total',
    TOPIC,
    'Appends that failed.',
  ),
  fetchRequests: metric(
    'counter',
    'kafka_server_brokertopicmetrics_totalfetchrequests_total',
    TOPIC,
    'Fetches; each partition of a request counts.',
  ),
  failedFetchRequests: metric(
    'counter',
    'kafka_server_brokertopicmetrics_failedfetchrequests_total',
    TOPIC,
    'Fetches that failed.',
  ),

  leaders: metric('gauge', 'kafka_server_replicamanager_leadercount', [], 'Partitions that this broker leads.'),
  partitions: metric(
    'gauge',
    'kafka_server_replicamanager_partitioncount',
    [],
    'Partitions with a replica on this broker.',
  ),
  underReplicated: metric(
    'gauge',
    'kafka_server_replicamanager_underreplicatedpartitions',
    [],
    'Partitions that this broker leads and that have replicas out of sync.',
  ),
  isrShrinks: metric(
    'counter',
    'kafka_server_replicamanager_isrshrinks_total',
    [],
    'Times that a replica left the in-sync replicas.',
  ),
  isrExpands: metric(
    'counter',
    'kafka_server_replicamanager_isrexpands_total',
    [],
    'Times that a replica joined the in-sync replicas.',
  ),

  underMinIsr: metric(
    'gauge',
    'kafka_cluster_partition_underminisr',
    PARTITION,
    '1 if fewer replicas are in sync than min.insync.replicas.',
  ),
  atMinIsr: metric(
    'gauge',
    'kafka_cluster_partition_atminisr',
    PARTITION,
    '1 if exactly min.insync.replicas replicas are in sync.',
  ),
  replicas: metric('gauge', 'kafka_cluster_partition_replicascount', PARTITION, 'Replicas of a partition.'),
  logSize: metric('gauge', 'kafka_log_log_size', PARTITION, "Bytes of this broker's replica."),

  activeController: metric(
    'gauge',
    'kafka_controller_kafkacontroller_activecontrollercount',
    [],
    '1 if this broker is the active controller.',
  ),
  offlinePartitions: metric(
    'gauge',
    'kafka_controller_kafkacontroller_offlinepartitionscount',
    [],
    'Partitions without a leader. 0 unless this broker is the active controller.',
  ),
  uncleanElections: metric(
    'counter',
    'kafka_controller_controllerstats_uncleanleaderelections_total',
    [],
    'Elections of a replica that was not in sync, while this broker was the active controller.',
  ),

  quorumAvailable: metric(
    'gauge',
    'sluice_quorum_available',
    [],
    '1 if this node knows an active controller with a majority, also with ZooKeeper. Alert on 0.',
  ),
  voterUp: metric(
    'gauge',
    'sluice_quorum_voter_up',
    ['voter'],
    '1 if the voter has fetched in the last 3 seconds. From the leader.',
  ),
  voterLag: metric(
    'gauge',
    'sluice_quorum_voter_lag',
    ['voter'],
    'Metadata records that the voter lacks. From the leader.',
  ),
  raftState: metric(
    'gauge',
    'kafka_server_raftmetrics_current_state',
    ['current_state'],
    '1 for the state of this node, such as leader, follower, observer or prospective.',
  ),
  raftLeader: metric('gauge', 'kafka_server_raftmetrics_current_leader', [], 'The id of the leader, or -1.'),
  raftVote: metric(
    'gauge',
    'kafka_server_raftmetrics_current_vote',
    [],
    'The id that this node voted for in the epoch, or -1.',
  ),
  raftEpoch: metric(
    'gauge',
    'kafka_server_raftmetrics_current_epoch',
    [],
    'The epoch of the quorum. Each election raises it.',
  ),
  raftHighWatermark: metric(
    'gauge',
    'kafka_server_raftmetrics_high_watermark',
    [],
    'The offset below which the metadata log is committed, or -1.',
  ),
  raftEndOffset: metric('gauge', 'kafka_server_raftmetrics_log_end_offset', [], "The end of this node's metadata log."),
  raftEndEpoch: metric(
    'gauge',
    'kafka_server_raftmetrics_log_end_epoch',
    [],
    'The epoch of the last record in that log.',
  ),
  raftVoters: metric('gauge', 'kafka_server_raftmetrics_number_of_voters', [], 'Voters of the quorum.'),
  raftObservers: metric(
    'gauge',
    'kafka_server_raftmetrics_number_of_observers',
    [],
    'Nodes that fetch the metadata log without a vote. From the leader.',
  ),

  requests: metric('counter', 'kafka_network_requestmetrics_requests_total', ['request'], 'Requests by API.'),
  requestTime: metric(
    'summary',
    'kafka_network_requestmetrics_totaltimems',
    ['request', 'quantile'],
    'Milliseconds from the arrival of a request until its response is ready, in the last minutes.',
  ),
  networkIdle: metric(
    'gauge',
    'kafka_network_socketserver_networkprocessoravgidle_percent',
    [],
    'Share of the time that the event loop is idle, from 0 to 1.',
  ),
  handlerIdle: metric(
    'gauge',
    'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
    [],
    'Share of the time that the event loop is idle. One thread reads and handles requests.',
  ),
  connections: metric(
    'gauge',
    'kafka_server_socket_server_metrics_connection_count',
    ['listener'],
    'Open connections.',
  ),

  brokerState: metric(
    'gauge',
    'kafka_server_kafkaserver_brokerstate',
    [],
    '1 while the broker starts, 2 during the recovery of logs, 3 when it serves clients, 7 while it stops.',
  ),
  diskRead: metric(
    'counter',
    'kafka_server_kafkaserver_linux_disk_read_bytes',
    [],
    'Bytes that the process read from disks.',
  ),
  diskWritten: metric(
    'counter',
    'kafka_server_kafkaserver_linux_disk_write_bytes',
    [],
    'Bytes that the process caused to be written to disks.',
  ),
  openFiles: metric('gauge', 'process_open_fds', [], 'Open file descriptors.'),
  cpuSeconds: metric('counter', 'process_cpu_seconds_total', [], 'User and system CPU time in seconds.'),
  residentMemory: metric('gauge', 'process_resident_memory_bytes', [], 'Resident memory in bytes.'),
  startTime: metric('gauge', 'process_start_time_seconds', [], 'Start time in seconds since the Unix epoch.'),

  brokers: metric('gauge', 'kafka_brokers', [], 'Brokers in the cluster. From the active controller.'),
  brokerInfo: metric('gauge', 'kafka_broker_info', ['id', 'address'], '1 for this broker.'),
  topicPartitions: metric(
    'gauge',
    'kafka_topic_partitions',
    TOPIC,
    'Partitions of a topic. From the leader of partition 0.',
  ),
  endOffset: metric('gauge', 'kafka_topic_partition_current_offset', PARTITION, 'The high watermark.'),
  startOffset: metric('gauge', 'kafka_topic_partition_oldest_offset', PARTITION, 'The offset of the first record.'),
  leader: metric('gauge', 'kafka_topic_partition_leader', PARTITION, 'The broker id of the leader.'),
  replicaCount: metric('gauge', 'kafka_topic_partition_replicas', PARTITION, 'Replicas of a partition.'),
  inSync: metric('gauge', 'kafka_topic_partition_in_sync_replica', PARTITION, 'In-sync replicas of a partition.'),
  leaderIsPreferred: metric(
    'gauge',
    'kafka_topic_partition_leader_is_preferred',
    PARTITION,
    '1 if the first replica leads.',
  ),
  partitionUnderReplicated: metric(
    'gauge',
    'kafka_topic_partition_under_replicated_partition',
    PARTITION,
    '1 if replicas are out of sync.',
  ),

  clientMetric: metric(
    'gauge',
    'kafka_client_metric',
    ['client_id', 'client_instance_id', 'metric'],
    'The last value of a metric that a client has sent (KIP-714).',
  ),

  members: metric('gauge', 'kafka_consumergroup_members', ['consumergroup'], 'Members of a consumer group.'),
  committed: metric('gauge', 'kafka_consumergroup_current_offset', GROUP_PARTITION, 'The committed offset.'),
  committedSum: metric(
    'gauge',
    'kafka_consumergroup_current_offset_sum',
    GROUP_TOPIC,
    'The sum of the committed offsets of a topic.',
  ),
  lag: metric(
    'gauge',
    'kafka_consumergroup_lag',
    GROUP_PARTITION,
    'Records between the committed offset and the high watermark.',
  ),
  lagSum: metric('gauge', 'kafka_consumergroup_lag_sum', GROUP_TOPIC, 'The lag of all partitions of a topic.'),
  lagSeconds: metric(
    'gauge',
    'kafka_consumergroup_lag_seconds',
    GROUP_PARTITION,
    'The age of the oldest record after the committed offset; 0 if there is none.',
  ),
} as const satisfies Readonly<Record<string, Metric>>;
