/**
 * `meta.properties` lines that lock out older releases: the first those up to 78167f8, the second those up to a6113bd7.
 */
export const TIER_KEY = 'sluice.tiered.storage';
const TIER_REJECTION = 'do not change this file: its logs may be tiered, which needs a newer version of Sluice';
/**
 * A release without tiered storage mistakes a log's first local offset for its start offset, which gets the older
 * records deleted from the object store. Such releases do not join continuation lines, so they reject these IDs and
 * print them. Kafka sees a single unknown property.
 */
export const TIER_MARK = `${TIER_KEY}=\\\nnode.id=${TIER_REJECTION} \\\nbroker.id=${TIER_REJECTION}\n`;
export const MIRROR_KEY = 'sluice.mirrors';
const MIRROR_REJECTION = 'do not change this file: the cluster has mirrors, which need a newer version of Sluice';
/**
 * A release without mirroring would let producers write to mirrored topics. It does not treat three backslashes as a
 * line continuation, so it rejects these IDs too.
 */
export const MIRROR_MARK = `${MIRROR_KEY}=\\\\\\\nnode.id=${MIRROR_REJECTION} \\\\\\\nbroker.id=${MIRROR_REJECTION}\n`;
