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
const DIRECTORY = ['logdirectory'];
const GROUP_TOPIC = ['consumergroup', 'topic'];
const GROUP_PARTITION = ['consumergroup', 'topic', 'partition'];
const MIRROR_TOPIC = ['mirror', 'topic'];
const QUEUE = ['sharegroup'];
const QUEUE_PARTITION = ['sharegroup', 'topic', 'partition'];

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
    'Partitions that this broker leads and that have replicas out of sync, not counting those that a reassignment adds.',
  ),
  underMinIsrCount: gauge(
    'kafka_server_replicamanager_underminisrpartitioncount',
    'Partitions that this broker leads with fewer in-sync replicas than min.insync.replicas. They refuse acks=all.',
  ),
  atMinIsrCount: gauge(
    'kafka_server_replicamanager_atminisrpartitioncount',
    'Partitions that this broker leads with exactly min.insync.replicas in-sync replicas.',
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

  offlineDirectories: gauge('kafka_log_logmanager_offlinelogdirectorycount', 'Log directories that are offline.'),
  directoryOffline: gauge('kafka_log_logmanager_logdirectoryoffline', '1 if the directory is offline.', DIRECTORY),
  directoryFull: gauge(
    'sluice_log_directory_full',
    '1 if the directory refuses records because its disk is full.',
    DIRECTORY,
  ),
  directoryStalled: gauge(
    'sluice_log_directory_stalled',
    '1 if a write has made no progress for 3 seconds.',
    DIRECTORY,
  ),
  diskFree: gauge('sluice_log_directory_free_bytes', 'Usable bytes of the disk, also for metadata.log.dir.', DIRECTORY),
  diskSize: gauge('sluice_log_directory_capacity_bytes', 'The size of the disk.', DIRECTORY),
  uncleanablePartitions: gauge(
    'kafka_log_logcleanermanager_uncleanable_partitions_count',
    'Logs that compaction skips after an error, until the next start.',
    DIRECTORY,
  ),
  uncleanableBytes: gauge('kafka_log_logcleanermanager_uncleanable_bytes', 'The whole size of those logs.', DIRECTORY),
  cleanerIdleMs: gauge(
    'kafka_log_logcleanermanager_time_since_last_run_ms',
    'Milliseconds since the cleaner last looked for a log to compact.',
  ),
  removalDelay: gauge(
    'sluice_log_cleaner_removal_delay_seconds',
    'The longest time past `delete.retention.ms` for which the last compaction of a log kept tombstones or markers for other replicas.',
    DIRECTORY,
  ),
  compactions: counter('sluice_log_cleaner_compactions_total', 'Compactions that were completed.'),
  failedCompactions: counter('sluice_log_cleaner_failures_total', 'Compactions that failed.'),

  activeController: gauge(
    'kafka_controller_kafkacontroller_activecontrollercount',
    '1 if this broker is the active controller.',
  ),
  offlinePartitions: gauge(
    'kafka_controller_kafkacontroller_offlinepartitionscount',
    'Partitions without a leader. 0 unless this broker is the active controller.',
  ),
  activeBrokers: gauge(
    'kafka_controller_kafkacontroller_activebrokercount',
    'Brokers that are not fenced. 0 unless this broker is the active controller.',
  ),
  fencedBrokers: gauge(
    'kafka_controller_kafkacontroller_fencedbrokercount',
    'Registered brokers that are fenced. 0 unless this broker is the active controller.',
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
  requestErrors: counter(
    'kafka_network_requestmetrics_errors_total',
    'Error codes in responses, without NONE; each partition counts. A forwarded request counts at the controller.',
    ['request', 'error'],
  ),
  requestTime: summary(
    'kafka_network_requestmetrics_totaltimems',
    'Milliseconds from the arrival of a request until its response is ready. Quantiles cover the last minutes, _sum and _count the time since the start.',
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
  longTurns: counter(
    'sluice_event_loop_long_turns_total',
    'Turns of the event loop over 100 ms. The cause is work, gc, or waiting for the system.',
    ['cause'],
  ),
  connections: gauge('kafka_server_socket_server_metrics_connection_count', 'Open connections.', ['listener']),
  stateBytes: gauge('sluice_client_state_bytes', 'Estimated heap of sessions, groups, producers and so on.', ['kind']),
  stateLimit: gauge(
    'sluice_client_state_limit_bytes',
    'Its share of the heap. New entries are refused from three quarters.',
    ['kind'],
  ),
  stateShortages: counter(
    'sluice_client_state_shortages_total',
    'Times that the share made the broker refuse, evict or pause.',
    ['kind'],
  ),
  featureProblems: gauge(
    'sluice_feature_problems',
    'Partitions, queues and the like for which a feature cannot do its work. `sluice doctor` names them.',
    ['level'],
  ),
  failedLogins: counter(
    'kafka_server_socket_server_metrics_failed_authentication_total',
    'Failed SASL logins and TLS handshakes. Logins to the web console have the listener console.',
    ['listener'],
  ),
  certificateExpiry: gauge(
    'sluice_certificate_expiry_timestamp_seconds',
    "When the first certificate in a listener's chain expires, in seconds since the Unix epoch. The HTTP listener has the name http.",
    ['listener'],
  ),

  ready: gauge('sluice_node_ready', '1 while /health/ready responds with 200.'),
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

  brokers: gauge('kafka_brokers', 'Brokers that are up. From the active controller.'),
  brokerUp: gauge(
    'sluice_broker_up',
    '0 if a broker is fenced, or has replicas and is not registered. From the active controller.',
    ['broker'],
  ),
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
    'The age of the oldest record after the committed offset; 0 if there is none. Aborted records do not count. Absent if it cannot be read. One scrape reads at most 2,000 partitions and 64 MiB from each broker: first those left out before, then the largest lags.',
    GROUP_PARTITION,
  ),

  registryResponses: counter(
    'sluice_schema_registry_responses_total',
    'Responses of the schema registry, by HTTP status.',
    ['status'],
  ),
  registrySubjects: gauge(
    'sluice_schema_registry_subjects',
    "Subjects in this broker's copy of the schema registry, including soft-deleted ones.",
  ),
  registryVersions: gauge('sluice_schema_registry_versions', 'Versions of these subjects.'),
  schemaRefusedBatches: counter(
    'sluice_schema_refused_batches_total',
    'Batches that a topic has refused because it demands a schema.',
    TOPIC,
  ),

  queueWorkers: gauge('sluice_queue_workers', 'Members of a share group.', QUEUE),
  queueUnmeasured: gauge(
    'sluice_queue_unmeasured_partitions',
    'Partitions that the metrics below lack: their leader or state is unavailable, the leader is Apache Kafka, or they are over the limit.',
    QUEUE,
  ),
  queueWaiting: gauge(
    'sluice_queue_waiting_jobs',
    'Jobs that wait for a worker, or behind their key.',
    QUEUE_PARTITION,
  ),
  queueInProgress: gauge('sluice_queue_in_progress_jobs', 'Jobs that a worker holds.', QUEUE_PARTITION),
  queueRetrying: gauge(
    'sluice_queue_retrying_jobs',
    'Jobs that have failed, and pause before their next attempt.',
    QUEUE_PARTITION,
  ),
  queueDelayed: gauge('sluice_queue_delayed_jobs', 'Jobs whose delivery time has not come.', QUEUE_PARTITION),
  queueOldest: gauge(
    'sluice_queue_oldest_job_age_seconds',
    'The age of the oldest unfinished job; 0 if there is none.',
    QUEUE_PARTITION,
  ),
  queueOldestWaiting: gauge(
    'sluice_queue_oldest_waiting_job_age_seconds',
    'The age of the oldest job that waits for a worker; 0 if there is none.',
    QUEUE_PARTITION,
  ),
  queueFailedAttempts: counter(
    'sluice_queue_failed_attempts_total',
    'Releases, rejections and lost locks. A new leader starts at 0.',
    QUEUE_PARTITION,
  ),
  queueGivenUp: counter(
    'sluice_queue_dead_jobs_total',
    'Jobs that have failed for good, with or without a dead letter. A new leader starts at 0.',
    QUEUE_PARTITION,
  ),
  queueUnwritable: gauge(
    'sluice_queue_unwritable_dead_letters',
    'Dead letters that wait, because the last attempt to write them has failed.',
    QUEUE_PARTITION,
  ),
  remoteBytes: gauge(
    'kafka_server_brokertopicmetrics_remotelogsizebytes',
    'Bytes of segments in object storage.',
    TOPIC,
  ),
  remoteSegments: gauge('kafka_server_brokertopicmetrics_remotelogmetadatacount', 'Segments in object storage.', TOPIC),
  remoteCopyLagBytes: gauge(
    'kafka_server_brokertopicmetrics_remotecopylagbytes',
    'Bytes of closed segments that wait for upload.',
    TOPIC,
  ),
  remoteCopyLagSegments: gauge(
    'kafka_server_brokertopicmetrics_remotecopylagsegments',
    'Closed segments that wait for upload.',
    TOPIC,
  ),
  tierUploadWait: gauge(
    'sluice_tier_upload_wait_seconds',
    'How long the oldest of them has waited; 0 if there is none.',
    TOPIC,
  ),
  tierFailingPartitions: gauge('sluice_tier_failing_partitions', 'Partitions whose last upload has failed.', TOPIC),
  tierBlockedFollowers: gauge(
    'sluice_tier_blocked_followers',
    'Followers that keep segments, because they do not find the copies in the store.',
  ),
  remoteCopyBytes: counter('kafka_server_brokertopicmetrics_remotecopybytes_total', 'Bytes of segments uploaded.'),
  remoteCopyRequests: counter(
    'kafka_server_brokertopicmetrics_remotecopyrequests_total',
    'Attempts to upload a segment.',
  ),
  remoteCopyErrors: counter('kafka_server_brokertopicmetrics_remotecopyerrors_total', 'Uploads that failed.'),
  remoteFetchBytes: counter(
    'kafka_server_brokertopicmetrics_remotefetchbytes_total',
    'Bytes downloaded. Reads from the cache do not count.',
  ),
  remoteFetchRequests: counter(
    'kafka_server_brokertopicmetrics_remotefetchrequests_total',
    'Attempts to download a part of a segment.',
  ),
  remoteFetchErrors: counter('kafka_server_brokertopicmetrics_remotefetcherrors_total', 'Downloads that failed.'),
  remoteDeleteRequests: counter(
    'kafka_server_brokertopicmetrics_remotedeleterequests_total',
    'Attempts to delete a remote segment.',
  ),
  remoteDeleteErrors: counter('kafka_server_brokertopicmetrics_remotedeleteerrors_total', 'Deletions that failed.'),
  tierCorruptReads: counter('sluice_tier_corrupt_reads_total', 'Reads that found an object corrupt or missing.'),
  tierShared: gauge(
    'sluice_tier_shared',
    '1 if a cluster with the same ids writes to the store, so that nothing is removed.',
  ),
  tierLostLogs: gauge(
    'sluice_tier_lost_logs',
    'Partitions that have lost all disks, and whose earlier records are in the store.',
  ),
  backupAge: gauge(
    'sluice_backup_age_seconds',
    'Age of the newest automatic backup. Only the broker that makes them reports it.',
  ),
  backupMaxAge: gauge('sluice_backup_max_age_seconds', 'The age from which that backup is late.'),
  tierCacheBytes: gauge('sluice_tier_cache_bytes', 'Bytes in the cache of downloads.'),
  tierMaxCacheBytes: gauge('sluice_tier_cache_max_bytes', 'The limit of that cache.'),
  tierCacheDiskFull: gauge(
    'sluice_tier_cache_disk_full',
    '1 if its disk has no room, so that old records cannot be read.',
  ),

  mirrorLagRecords: gauge(
    'sluice_mirror_lag_records',
    'Offsets that only the source has, in the partitions that this broker leads. Absent if unknown.',
    MIRROR_TOPIC,
  ),
  mirrorLagSeconds: gauge(
    'sluice_mirror_lag_seconds',
    'How far the slowest of these partitions is behind. Absent if unknown.',
    MIRROR_TOPIC,
  ),
  mirrorCopiedBytes: counter('sluice_mirror_copied_bytes_total', 'Bytes copied from the source.', MIRROR_TOPIC),
  mirrorPartitions: gauge('sluice_mirror_partitions', 'Mirrored partitions that this broker leads.', [
    ...MIRROR_TOPIC,
    'state',
  ]),
} as const satisfies Readonly<Record<string, Metric>>;

/** Only a broker that leads mirrored partitions has these. */
export function isAboutMirrors({ name }: Metric): boolean {
  return name.startsWith('sluice_mirror_');
}

/** Only a broker with tiered storage has these. */
export function isAboutTier({ name }: Metric): boolean {
  return /^(sluice_tier_|sluice_backup_|kafka_server_brokertopicmetrics_remote)/.test(name);
}
