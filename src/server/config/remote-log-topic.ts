/** The topic that lists the segments in the tier. It is not internal, because brokers of Apache Kafka write to it as clients. */
export const REMOTE_LOG_METADATA_TOPIC = '__remote_log_metadata';

/** The object with which a person declares that, from now on, only one cluster writes to a store. */
export const SOLE_CLUSTER_MARKER = 'sluice-sole-cluster';

/**
 * A broker with a store registers with this feature, so one without it may be Apache Kafka. Every controller stores features
 * that it does not know. Its level is never raised.
 */
export const TIER_FEATURE = { name: 'sluice.tiered.storage', minSupportedVersion: 0, maxSupportedVersion: 1 };
