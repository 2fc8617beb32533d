/** The broker option that opts out of the fsync before each acknowledgment. Its value is Kafka's default, `Long.MAX_VALUE`. */
export const NO_FSYNC = { 'log.flush.interval.messages': '9223372036854775807' } as const;
