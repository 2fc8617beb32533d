/** The topic that lists the segments in the tier. It is not internal, because brokers of Apache Kafka write to it as clients. */
export const REMOTE_LOG_METADATA_TOPIC = '__remote_log_metadata';

/** The object with which a person declares that, from now on, only one cluster writes to a store. */
export const SOLE_CLUSTER_MARKER = 'sluice-sole-cluster';
