/**
 * All metrics of a broker. Metrics of the broker have the names of Strimzi's rules for Kafka's JMX beans, metrics of topics
 * and groups those of kafka_exporter, so that existing dashboards work.
 */
import type { Metric } from '../../../http/metrics/exposition.ts';

function ofType(type: Metric['type']) {
  return (name: string, help: string, labels: readonly string[] = []): Metric => ({ name, type, labels, help });
}

const counter = ofType('counter');
const gauge = ofType('gauge');
const summary = ofType('summary');

const TOPIC = ['topic'];
const PARTITION = ['topic', 'partition'];
const GROUP_TOPIC = ['consumergroup', 'topic'];
const GROUP_PARTITION = ['consumergroup', 'topic', 'partition'];

export const METRICS = {
  recordsIn: counter('kafka_server_brokertopicmetrics_messagesin_total', 'Records appended.', TOPIC),
  bytesIn: counter('kafka_server_brokertopicmetrics_bytesin_total', 'Bytes of record batches appended.', TOPIC),
  bytesOut: counter('kafka_server_brokertopicmetrics_bytesout_total', 'Bytes sent to consumers.', TOPIC),
  produceRequests: counter(
    'kafka_server_brokertopicmetrics_totalproducerequests_total',
    'Appends; each partition of a request counts.',
    TOPIC,
  ),
  failedProduceRequests: counter(
    'kafka_server_brokertopicmetrics_failedproducerequests_total',
    'Appends that failed.',
    TOPIC,
  ),
  fetchRequests: counter(
    'kafka_server_brokertopicmetrics_totalfetchrequests_total',
    'Fetches; each partition that a request reads counts. One without news is read about once a second.',
    TOPIC,
  ),
  failedFetchRequests: counter(
    'kafka_server_brokertopicmetrics_failedfetchrequests_total',
    'Fetches that failed.',
    TOPIC,
  ),

  leaders: gauge('kafka_server_replicamanager_leadercount', 'Partitions that this broker leads.'),
  partitions: gauge('kafka_server_replicamanager_partitioncount', 'Partitions with a replica on this broker.'),
  underReplicated: gauge(
    'kafka_server_replicamanager_underreplicatedpartitions',
    'Partitions that this broker leads and that have replicas out of sync.',
  ),
  streamedReplicas: gauge(
    'sluice_replication_streamed_replicas',
    'Replicas on other brokers to which this broker pushes records. The others fetch.',
  ),
  isrShrinks: counter(
    'kafka_server_replicamanager_isrshrinks_total',
    'Times that a replica left the in-sync replicas.',
  ),
  isrExpands: counter(
    'kafka_server_replicamanager_isrexpands_total',
    'Times that a replica joined the in-sync replicas.',
  ),

  underMinIsr: gauge(
    'kafka_cluster_partition_underminisr',
    '1 if fewer replicas are in sync than min.insync.replicas.',
    PARTITION,
  ),
  atMinIsr: gauge(
    'kafka_cluster_partition_atminisr',
    '1 if exactly min.insync.replicas replicas are in sync.',
    PARTITION,
  ),
  replicas: gauge('kafka_cluster_partition_replicascount', 'Replicas of a partition.', PARTITION),
  logSize: gauge('kafka_log_log_size', "Bytes of this broker's replica.", PARTITION),

  activeController: gauge(
    'kafka_controller_kafkacontroller_activecontrollercount',
    '1 if this broker is the active controller.',
  ),
  offlinePartitions: gauge(
    'kafka_controller_kafkacontroller_offlinepartitionscount',
    'Partitions without a leader. 0 unless this broker is the active controller.',
  ),
  uncleanElections: counter(
    'kafka_controller_controllerstats_uncleanleaderelections_total',
    'Elections of a replica that was not in sync, while this broker was the active controller.',
  ),

  quorumAvailable: gauge(
    'sluice_quorum_available',
    '1 if this node knows an active controller with a majority, also with ZooKeeper. Alert on 0.',
  ),
  voterUp: gauge('sluice_quorum_voter_up', '1 if the voter has fetched in the last 3 seconds. From the leader.', [
    'voter',
  ]),
  voterLag: gauge('sluice_quorum_voter_lag', 'Metadata records that the voter lacks. From the leader.', ['voter']),
  raftState: gauge(
    'kafka_server_raftmetrics_current_state',
    '1 for the state of this node, such as leader, follower, observer or prospective.',
    ['current_state'],
  ),
  raftLeader: gauge('kafka_server_raftmetrics_current_leader', 'The id of the leader, or -1.'),
  raftVote: gauge('kafka_server_raftmetrics_current_vote', 'The id that this node voted for in the epoch, or -1.'),
  raftEpoch: gauge('kafka_server_raftmetrics_current_epoch', 'The epoch of the quorum. Each election raises it.'),
  raftHighWatermark: gauge(
    'kafka_server_raftmetrics_high_watermark',
    'The offset below which the metadata log is committed, or -1.',
  ),
  raftEndOffset: gauge('kafka_server_raftmetrics_log_end_offset', "The end of this node's metadata log."),
  raftEndEpoch: gauge('kafka_server_raftmetrics_log_end_epoch', 'The epoch of the last record in that log.'),
  raftVoters: gauge('kafka_server_raftmetrics_number_of_voters', 'Voters of the quorum.'),
  raftObservers: gauge(
    'kafka_server_raftmetrics_number_of_observers',
    'Nodes that fetch the metadata log without a vote. From the leader.',
  ),

  requests: counter('kafka_network_requestmetrics_requests_total', 'Requests by API.', ['request']),
  requestTime: summary(
    'kafka_network_requestmetrics_totaltimems',
    'Milliseconds from the arrival of a request until its response is ready, in the last minutes.',
    ['request', 'quantile'],
  ),
  networkIdle: gauge(
    'kafka_network_socketserver_networkprocessoravgidle_percent',
    'Share of the time that the event loop is idle, from 0 to 1.',
  ),
  handlerIdle: gauge(
    'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
    'Share of the time that the event loop is idle. One thread reads and handles requests.',
  ),
  connections: gauge('kafka_server_socket_server_metrics_connection_count', 'Open connections.', ['listener']),

  brokerState: gauge(
    'kafka_server_kafkaserver_brokerstate',
    '1 while the broker starts, 2 during the recovery of logs, 3 when it serves clients, 7 while it stops.',
  ),
  diskRead: counter('kafka_server_kafkaserver_linux_disk_read_bytes', 'Bytes that the process read from disks.'),
  diskWritten: counter(
    'kafka_server_kafkaserver_linux_disk_write_bytes',
    'Bytes that the process caused to be written to disks.',
  ),
  openFiles: gauge('process_open_fds', 'Open file descriptors.'),
  cpuSeconds: counter('process_cpu_seconds_total', 'User and system CPU time in seconds.'),
  residentMemory: gauge('process_resident_memory_bytes', 'Resident memory in bytes.'),
  startTime: gauge('process_start_time_seconds', 'Start time in seconds since the Unix epoch.'),

  brokers: gauge('kafka_brokers', 'Brokers in the cluster. From the active controller.'),
  brokerInfo: gauge('kafka_broker_info', '1 for this broker.', ['id', 'address']),
  topicPartitions: gauge('kafka_topic_partitions', 'Partitions of a topic. From the leader of partition 0.', TOPIC),
  endOffset: gauge('kafka_topic_partition_current_offset', 'The high watermark.', PARTITION),
  startOffset: gauge('kafka_topic_partition_oldest_offset', 'The offset of the first record.', PARTITION),
  leader: gauge('kafka_topic_partition_leader', 'The broker id of the leader.', PARTITION),
  replicaCount: gauge('kafka_topic_partition_replicas', 'Replicas of a partition.', PARTITION),
  inSync: gauge('kafka_topic_partition_in_sync_replica', 'In-sync replicas of a partition.', PARTITION),
  leaderIsPreferred: gauge('kafka_topic_partition_leader_is_preferred', '1 if the first replica leads.', PARTITION),
  partitionUnderReplicated: gauge(
    'kafka_topic_partition_under_replicated_partition',
    '1 if replicas are out of sync.',
    PARTITION,
  ),

  clientMetric: gauge('kafka_client_metric', 'The last value of a metric that a client has sent (KIP-714).', [
    'client_id',
    'client_instance_id',
    'metric',
  ]),

  members: gauge('kafka_consumergroup_members', 'Members of a consumer group.', ['consumergroup']),
  committed: gauge('kafka_consumergroup_current_offset', 'The committed offset.', GROUP_PARTITION),
  committedSum: gauge(
    'kafka_consumergroup_current_offset_sum',
    'The sum of the committed offsets of a topic.',
    GROUP_TOPIC,
  ),
  lag: gauge(
    'kafka_consumergroup_lag',
    'Records between the committed offset and the high watermark.',
    GROUP_PARTITION,
  ),
  lagSum: gauge('kafka_consumergroup_lag_sum', 'The lag of all partitions of a topic.', GROUP_TOPIC),
  lagSeconds: gauge(
    'kafka_consumergroup_lag_seconds',
    'The age of the oldest record after the committed offset; 0 if there is none.',
    GROUP_PARTITION,
  ),
} as const satisfies Readonly<Record<string, Metric>>;
