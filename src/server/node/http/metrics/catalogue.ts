/**
 * All broker metrics. Broker-level metrics are named after Strimzi's rules for Kafka's JMX beans, and topic and group
 * metrics after kafka_exporter, so that existing dashboards work.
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
  recordsIn: counter('kafka_server_brokertopicmetrics_messagesin_total', 'Records appended to the topic.', TOPIC),
  bytesIn: counter('kafka_server_brokertopicmetrics_bytesin_total', 'Bytes of record batches appended.', TOPIC),
  bytesOut: counter('kafka_server_brokertopicmetrics_bytesout_total', 'Bytes sent to consumers.', TOPIC),
  produceRequests: counter(
    'kafka_server_brokertopicmetrics_totalproducerequests_total',
    'Produce requests, counted once for each partition in the request.',
    TOPIC,
  ),
  failedProduceRequests: counter(
    'kafka_server_brokertopicmetrics_failedproducerequests_total',
    'Failed produce requests, counted per partition.',
    TOPIC,
  ),
  fetchRequests: counter(
    'kafka_server_brokertopicmetrics_totalfetchrequests_total',
    'Fetch requests, counted once for each partition read. An idle partition is read about once per second.',
    TOPIC,
  ),
  failedFetchRequests: counter(
    'kafka_server_brokertopicmetrics_failedfetchrequests_total',
    'Failed fetch requests, counted per partition.',
    TOPIC,
  ),

  leaders: gauge('kafka_server_replicamanager_leadercount', 'Partitions that this broker leads.'),
  partitions: gauge('kafka_server_replicamanager_partitioncount', 'Partitions with a replica on this broker.'),
  underReplicated: gauge(
    'kafka_server_replicamanager_underreplicatedpartitions',
    'Under-replicated partitions led by this broker. Replicas being added by a reassignment are ignored.',
  ),
  underMinIsrCount: gauge(
    'kafka_server_replicamanager_underminisrpartitioncount',
    'Partitions led by this broker that have fewer in-sync replicas than min.insync.replicas. These partitions reject writes with acks=all.',
  ),
  atMinIsrCount: gauge(
    'kafka_server_replicamanager_atminisrpartitioncount',
    'Partitions led by this broker whose in-sync replica count equals min.insync.replicas.',
  ),
  streamedReplicas: gauge(
    'sluice_replication_streamed_replicas',
    'Follower replicas that receive records from this broker over a replication stream instead of with Fetch requests.',
  ),
  isrShrinks: counter(
    'kafka_server_replicamanager_isrshrinks_total',
    'Number of times a replica left the in-sync replica set (ISR).',
  ),
  isrExpands: counter(
    'kafka_server_replicamanager_isrexpands_total',
    'Number of times a replica joined the in-sync replica set (ISR).',
  ),

  underMinIsr: gauge(
    'kafka_cluster_partition_underminisr',
    '1 if the number of in-sync replicas is below min.insync.replicas.',
    PARTITION,
  ),
  atMinIsr: gauge(
    'kafka_cluster_partition_atminisr',
    '1 if exactly min.insync.replicas replicas are in sync.',
    PARTITION,
  ),
  replicas: gauge('kafka_cluster_partition_replicascount', 'Number of replicas assigned to the partition.', PARTITION),
  logSize: gauge('kafka_log_log_size', 'Size of the partition log on this broker, in bytes.', PARTITION),

  offlineDirectories: gauge('kafka_log_logmanager_offlinelogdirectorycount', 'Number of offline log directories.'),
  directoryOffline: gauge('kafka_log_logmanager_logdirectoryoffline', '1 if the directory is offline.', DIRECTORY),
  directoryFull: gauge(
    'sluice_log_directory_full',
    '1 if the log directory is rejecting writes because its disk is full.',
    DIRECTORY,
  ),
  directoryStalled: gauge(
    'sluice_log_directory_stalled',
    '1 if a write has made no progress for 3 seconds.',
    DIRECTORY,
  ),
  fsyncWaits: counter(
    'sluice_log_directory_fsync_waits_total',
    'Commits that have waited for an fsync, counted once for each partition.',
    DIRECTORY,
  ),
  fsyncWaitTime: counter(
    'sluice_log_directory_fsync_wait_seconds_total',
    'Total time that those commits have waited. Divide its rate by that of their number to get the average.',
    DIRECTORY,
  ),
  diskFree: gauge(
    'sluice_log_directory_free_bytes',
    'Usable disk space in bytes. Reported for each log directory and for metadata.log.dir.',
    DIRECTORY,
  ),
  diskSize: gauge('sluice_log_directory_capacity_bytes', 'Total disk capacity in bytes.', DIRECTORY),
  strayBytes: gauge(
    'sluice_log_directory_stray_bytes',
    'Size of the stray logs in bytes, including the former logs of rebuilt replicas.',
    DIRECTORY,
  ),
  uncleanablePartitions: gauge(
    'kafka_log_logcleanermanager_uncleanable_partitions_count',
    'Partitions that the log cleaner skips after a compaction error, until the broker restarts.',
    DIRECTORY,
  ),
  uncleanableBytes: gauge(
    'kafka_log_logcleanermanager_uncleanable_bytes',
    'Total size of the uncleanable partitions, in bytes.',
    DIRECTORY,
  ),
  cleanerIdleMs: gauge(
    'kafka_log_logcleanermanager_time_since_last_run_ms',
    'Milliseconds since the cleaner last looked for a log to compact.',
  ),
  removalDelay: gauge(
    'sluice_log_cleaner_removal_delay_seconds',
    "Longest time beyond `delete.retention.ms` that tombstones or transaction markers were retained while waiting for other replicas, as of each log's last compaction.",
    DIRECTORY,
  ),
  compactions: counter('sluice_log_cleaner_compactions_total', 'Completed log compactions.'),
  failedCompactions: counter('sluice_log_cleaner_failures_total', 'Failed log compactions.'),

  activeController: gauge(
    'kafka_controller_kafkacontroller_activecontrollercount',
    '1 if this broker is the active controller.',
  ),
  offlinePartitions: gauge(
    'kafka_controller_kafkacontroller_offlinepartitionscount',
    'Partitions without a leader. Nodes other than the active controller report 0.',
  ),
  activeBrokers: gauge(
    'kafka_controller_kafkacontroller_activebrokercount',
    'Number of active (unfenced) brokers. Nodes other than the active controller report 0.',
  ),
  fencedBrokers: gauge(
    'kafka_controller_kafkacontroller_fencedbrokercount',
    'Number of registered brokers that are fenced. Nodes other than the active controller report 0.',
  ),
  uncleanElections: counter(
    'kafka_controller_controllerstats_uncleanleaderelections_total',
    'Unclean leader elections performed while this node was the active controller.',
  ),

  quorumAvailable: gauge(
    'sluice_quorum_available',
    '1 if this node knows of an active controller that has a quorum, in either KRaft or ZooKeeper mode. Alert when the value is 0.',
  ),
  voterUp: gauge(
    'sluice_quorum_voter_up',
    '1 if the voter has fetched metadata in the last 3 seconds. Reported by the quorum leader.',
    ['voter'],
  ),
  voterLag: gauge(
    'sluice_quorum_voter_lag',
    'Number of metadata records that the voter has not yet replicated. Reported by the quorum leader.',
    ['voter'],
  ),
  raftState: gauge(
    'kafka_server_raftmetrics_current_state',
    "Always 1. The label holds the node's Raft state, such as leader, follower, observer or prospective.",
    ['current_state'],
  ),
  raftLeader: gauge('kafka_server_raftmetrics_current_leader', 'Node ID of the quorum leader, or -1 if unknown.'),
  raftVote: gauge(
    'kafka_server_raftmetrics_current_vote',
    'ID of the candidate that this node voted for in the current epoch, or -1 if it has not voted.',
  ),
  raftEpoch: gauge(
    'kafka_server_raftmetrics_current_epoch',
    'Current quorum epoch, which increases with each election.',
  ),
  raftHighWatermark: gauge(
    'kafka_server_raftmetrics_high_watermark',
    'High watermark of the metadata log, or -1 if unknown.',
  ),
  raftEndOffset: gauge('kafka_server_raftmetrics_log_end_offset', "End offset of this node's metadata log."),
  raftEndEpoch: gauge(
    'kafka_server_raftmetrics_log_end_epoch',
    "Epoch of the last record in this node's metadata log.",
  ),
  raftVoters: gauge('kafka_server_raftmetrics_number_of_voters', 'Number of voters in the controller quorum.'),
  raftObservers: gauge(
    'kafka_server_raftmetrics_number_of_observers',
    'Number of observers, which replicate the metadata log but do not vote. Reported by the quorum leader.',
  ),

  requests: counter('kafka_network_requestmetrics_requests_total', 'Requests by API.', ['request']),
  requestErrors: counter(
    'kafka_network_requestmetrics_errors_total',
    'Error codes other than NONE in responses, counted per partition. Errors in forwarded requests are counted on the controller.',
    ['request', 'error'],
  ),
  requestTime: summary(
    'kafka_network_requestmetrics_totaltimems',
    'Request latency in milliseconds, from arrival until the response is ready. Quantiles cover the last few minutes; _sum and _count are cumulative since startup.',
    ['request', 'quantile'],
  ),
  networkIdle: gauge(
    'kafka_network_socketserver_networkprocessoravgidle_percent',
    'Fraction of time that the event loop is idle, from 0 to 1.',
  ),
  handlerIdle: gauge(
    'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
    'Fraction of time that the event loop is idle. In Sluice, a single thread both reads and handles requests.',
  ),
  longTurns: counter(
    'sluice_event_loop_long_turns_total',
    'Event loop iterations that took longer than 100 ms. The cause label is `work`, `gc` (garbage collection) or `waiting` (for the operating system).',
    ['cause'],
  ),
  connections: gauge('kafka_server_socket_server_metrics_connection_count', 'Open connections.', ['listener']),
  stateBytes: gauge(
    'sluice_client_state_bytes',
    'Estimated heap memory used by client state, such as sessions, groups and producers.',
    ['kind'],
  ),
  stateLimit: gauge(
    'sluice_client_state_limit_bytes',
    'Heap limit for this kind of client state. New entries are rejected once usage reaches 75% of the limit.',
    ['kind'],
  ),
  stateShortages: counter(
    'sluice_client_state_shortages_total',
    'Number of times the heap limit for client state forced the broker to reject a request, evict an entry or pause.',
    ['kind'],
  ),
  linkRoundTrip: gauge(
    'sluice_link_round_trip_seconds',
    'Round-trip time of the last probe from this broker to another node. Absent if the probe failed.',
    ['peer', 'role'],
  ),
  linkProblem: gauge(
    'sluice_link_problem',
    '1 while the link to another node has a problem. The cause is dns, refused, timeout, tls, authentication, closed or slow.',
    ['peer', 'role', 'cause'],
  ),
  featureProblems: gauge(
    'sluice_feature_problems',
    'Number of partitions, queues and other resources for which a broker feature is failing. Run `sluice doctor` to list them.',
    ['level'],
  ),
  authenticationFailures: counter(
    'kafka_server_socket_server_metrics_failed_authentication_total',
    'Failed SASL authentications and TLS handshakes. Failed web console logins are reported with the label `listener=console`.',
    ['listener'],
  ),
  certificateExpiry: gauge(
    'sluice_certificate_expiry_timestamp_seconds',
    "Earliest expiration time in the listener's certificate chain, in seconds since the Unix epoch. The HTTP listener is reported with the label `listener=http`.",
    ['listener'],
  ),

  ready: gauge('sluice_node_ready', '1 while /health/ready responds with 200.'),
  brokerState: gauge(
    'kafka_server_kafkaserver_brokerstate',
    'Broker state: 1 = starting, 2 = recovering logs, 3 = running, 7 = shutting down.',
  ),
  diskRead: counter('kafka_server_kafkaserver_linux_disk_read_bytes', 'Bytes read from disk by the broker process.'),
  diskWritten: counter(
    'kafka_server_kafkaserver_linux_disk_write_bytes',
    'Bytes written to disk by the broker process.',
  ),
  openFiles: gauge('process_open_fds', 'Open file descriptors.'),
  cpuSeconds: counter('process_cpu_seconds_total', 'User and system CPU time in seconds.'),
  residentMemory: gauge('process_resident_memory_bytes', 'Resident memory in bytes.'),
  startTime: gauge('process_start_time_seconds', 'Start time in seconds since the Unix epoch.'),

  brokers: gauge('kafka_brokers', 'Number of live brokers. Reported by the active controller.'),
  brokerUp: gauge(
    'sluice_broker_up',
    '0 if the broker is fenced, or is assigned replicas but is not registered. Reported by the active controller.',
    ['broker'],
  ),
  brokerInfo: gauge('kafka_broker_info', "Always 1. The labels hold the broker's ID and address.", ['id', 'address']),
  topicPartitions: gauge(
    'kafka_topic_partitions',
    'Number of partitions in the topic. Reported by the leader of partition 0.',
    TOPIC,
  ),
  endOffset: gauge('kafka_topic_partition_current_offset', 'High watermark of the partition.', PARTITION),
  startOffset: gauge('kafka_topic_partition_oldest_offset', 'Offset of the oldest record in the partition.', PARTITION),
  leader: gauge('kafka_topic_partition_leader', 'Broker ID of the partition leader.', PARTITION),
  replicaCount: gauge('kafka_topic_partition_replicas', 'Number of replicas assigned to the partition.', PARTITION),
  inSync: gauge(
    'kafka_topic_partition_in_sync_replica',
    'Number of in-sync replicas (ISR) for the partition.',
    PARTITION,
  ),
  leaderIsPreferred: gauge(
    'kafka_topic_partition_leader_is_preferred',
    '1 if the preferred replica is the leader.',
    PARTITION,
  ),
  partitionUnderReplicated: gauge(
    'kafka_topic_partition_under_replicated_partition',
    '1 if the partition is under-replicated.',
    PARTITION,
  ),

  clientMetric: gauge('kafka_client_metric', 'Latest value of a metric pushed by a client (KIP-714).', [
    'client_id',
    'client_instance_id',
    'metric',
  ]),

  members: gauge('kafka_consumergroup_members', 'Number of members in the consumer group.', ['consumergroup']),
  committed: gauge(
    'kafka_consumergroup_current_offset',
    "The group's committed offset for the partition.",
    GROUP_PARTITION,
  ),
  committedSum: gauge(
    'kafka_consumergroup_current_offset_sum',
    "Sum of the group's committed offsets across the topic's partitions.",
    GROUP_TOPIC,
  ),
  lag: gauge(
    'kafka_consumergroup_lag',
    'Consumer lag: the number of records between the committed offset and the high watermark.',
    GROUP_PARTITION,
  ),
  lagSum: gauge('kafka_consumergroup_lag_sum', "Total consumer lag across the topic's partitions.", GROUP_TOPIC),
  lagSeconds: gauge(
    'kafka_consumergroup_lag_seconds',
    'Consumer lag in seconds: the age of the oldest record after the committed offset, or 0 if there is none. Aborted records are ignored. Omitted if the record cannot be read. Each scrape reads at most 2,000 partitions and 64 MiB per broker, starting with previously skipped partitions and then those with the highest lag.',
    GROUP_PARTITION,
  ),
  pendingDeadLetters: gauge(
    'sluice_consumergroup_pending_dead_letters',
    'Dead letters of the group that have not been redriven or skipped, by partition of its dead-letter topic. An upper bound if other groups write to the same topic. A queue or share group is included after its first redrive.',
    GROUP_PARTITION,
  ),

  registryResponses: counter('sluice_schema_registry_responses_total', 'Schema registry responses, by HTTP status.', [
    'status',
  ]),
  registrySubjects: gauge(
    'sluice_schema_registry_subjects',
    "Subjects in this broker's copy of the schema registry, including soft-deleted ones.",
  ),
  registryVersions: gauge(
    'sluice_schema_registry_versions',
    "Schema versions in this broker's copy of the schema registry.",
  ),
  schemaRefusedBatches: counter(
    'sluice_schema_refused_batches_total',
    'Record batches rejected by schema validation.',
    TOPIC,
  ),

  queueWorkers: gauge('sluice_queue_workers', 'Number of workers (members) in the share group.', QUEUE),
  queueUnmeasured: gauge(
    'sluice_queue_unmeasured_partitions',
    'Partitions missing from the queue metrics because their leader or state is unavailable, their leader runs Apache Kafka, or the per-broker reporting limit was reached.',
    QUEUE,
  ),
  queueWaiting: gauge(
    'sluice_queue_waiting_jobs',
    'Jobs waiting for a worker or for an earlier job with the same key.',
    QUEUE_PARTITION,
  ),
  queueInProgress: gauge(
    'sluice_queue_in_progress_jobs',
    'Jobs currently being processed by a worker.',
    QUEUE_PARTITION,
  ),
  queueRetrying: gauge(
    'sluice_queue_retrying_jobs',
    'Failed jobs waiting for their retry backoff to expire.',
    QUEUE_PARTITION,
  ),
  queueDelayed: gauge('sluice_queue_delayed_jobs', 'Delayed jobs that are not yet due.', QUEUE_PARTITION),
  queueOldest: gauge(
    'sluice_queue_oldest_job_age_seconds',
    'Age of the oldest unfinished job, or 0 if there is none.',
    QUEUE_PARTITION,
  ),
  queueOldestWaiting: gauge(
    'sluice_queue_oldest_waiting_job_age_seconds',
    'Age of the oldest job waiting for a worker, or 0 if there is none.',
    QUEUE_PARTITION,
  ),
  queueFailedAttempts: counter(
    'sluice_queue_failed_attempts_total',
    'Delivery attempts in which the job was released, was rejected or lost its lock. Resets to 0 when the partition leader changes.',
    QUEUE_PARTITION,
  ),
  queueGivenUp: counter(
    'sluice_queue_dead_jobs_total',
    'Jobs that failed permanently, whether or not they were sent to a dead-letter queue. Resets to 0 when the partition leader changes.',
    QUEUE_PARTITION,
  ),
  queueUnwritable: gauge(
    'sluice_queue_unwritable_dead_letters',
    'Jobs still waiting to be written to the dead-letter queue because the last write failed.',
    QUEUE_PARTITION,
  ),
  remoteBytes: gauge(
    'kafka_server_brokertopicmetrics_remotelogsizebytes',
    'Total size of the segments in object storage, in bytes.',
    TOPIC,
  ),
  remoteSegments: gauge('kafka_server_brokertopicmetrics_remotelogmetadatacount', 'Segments in object storage.', TOPIC),
  remoteCopyLagBytes: gauge(
    'kafka_server_brokertopicmetrics_remotecopylagbytes',
    'Total size of the closed segments awaiting upload, in bytes.',
    TOPIC,
  ),
  remoteCopyLagSegments: gauge(
    'kafka_server_brokertopicmetrics_remotecopylagsegments',
    'Number of closed segments awaiting upload.',
    TOPIC,
  ),
  tierUploadWait: gauge(
    'sluice_tier_upload_wait_seconds',
    'How long the oldest closed segment has been awaiting upload, or 0 if there is none.',
    TOPIC,
  ),
  tierFailingPartitions: gauge('sluice_tier_failing_partitions', 'Partitions whose most recent upload failed.', TOPIC),
  tierBlockedFollowers: gauge(
    'sluice_tier_blocked_followers',
    'Follower replicas that cannot delete local segments because they cannot find the uploaded copies in object storage.',
  ),
  remoteCopyBytes: counter(
    'kafka_server_brokertopicmetrics_remotecopybytes_total',
    'Segment bytes uploaded to object storage.',
  ),
  remoteCopyRequests: counter('kafka_server_brokertopicmetrics_remotecopyrequests_total', 'Segment upload attempts.'),
  remoteCopyErrors: counter('kafka_server_brokertopicmetrics_remotecopyerrors_total', 'Failed segment uploads.'),
  remoteFetchBytes: counter(
    'kafka_server_brokertopicmetrics_remotefetchbytes_total',
    'Bytes downloaded from object storage, excluding cache hits.',
  ),
  remoteFetchRequests: counter(
    'kafka_server_brokertopicmetrics_remotefetchrequests_total',
    'Attempts to download part of a remote segment.',
  ),
  remoteFetchErrors: counter(
    'kafka_server_brokertopicmetrics_remotefetcherrors_total',
    'Failed downloads from object storage.',
  ),
  remoteDeleteRequests: counter(
    'kafka_server_brokertopicmetrics_remotedeleterequests_total',
    'Attempts to delete a remote segment.',
  ),
  remoteDeleteErrors: counter(
    'kafka_server_brokertopicmetrics_remotedeleteerrors_total',
    'Failed attempts to delete a remote segment.',
  ),
  tierCorruptReads: counter(
    'sluice_tier_corrupt_reads_total',
    'Remote reads that encountered a corrupt or missing object.',
  ),
  tierShared: gauge(
    'sluice_tier_shared',
    '1 if object deletion is suspended because another cluster with the same IDs writes to the same object store.',
  ),
  tierLostLogs: gauge(
    'sluice_tier_lost_logs',
    'Partitions that lost every local replica but still have older records in object storage.',
  ),
  backupAge: gauge(
    'sluice_backup_age_seconds',
    'Age of the latest automatic backup. Reported only by the broker that takes the backups.',
  ),
  backupMaxAge: gauge(
    'sluice_backup_max_age_seconds',
    'Age at which the latest automatic backup is considered overdue.',
  ),
  tierCacheBytes: gauge('sluice_tier_cache_bytes', 'Current size of the tiered storage read cache, in bytes.'),
  tierMaxCacheBytes: gauge('sluice_tier_cache_max_bytes', 'Maximum size of the tiered storage read cache, in bytes.'),
  tierCacheDiskFull: gauge(
    'sluice_tier_cache_disk_full',
    '1 if remote records cannot be read because the cache disk is full.',
  ),

  mirrorLagRecords: gauge(
    'sluice_mirror_lag_records',
    'Number of offsets not yet copied from the source cluster, across the partitions that this broker leads. Omitted if unknown.',
    MIRROR_TOPIC,
  ),
  mirrorLagSeconds: gauge(
    'sluice_mirror_lag_seconds',
    'Highest mirror lag, in seconds, among the partitions that this broker leads. Omitted if unknown.',
    MIRROR_TOPIC,
  ),
  mirrorCopiedBytes: counter('sluice_mirror_copied_bytes_total', 'Bytes copied from the source cluster.', MIRROR_TOPIC),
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
