/** Lines of `meta.properties` that keep earlier releases away: the first up to 78167f8, the second up to a6113bd7. */
export const TIER_KEY = 'sluice.tiered.storage';
const TIER_REFUSAL = 'do not change this file: its logs may be tiered, which needs a newer version of Sluice';
/**
 * A version without tiered storage takes the first local offset of a log for its start, and the older records then leave the
 * store. Such versions do not join continued lines, so they refuse these ids and print them. Kafka sees one unknown property.
 */
export const TIER_MARK = `${TIER_KEY}=\\\nnode.id=${TIER_REFUSAL} \\\nbroker.id=${TIER_REFUSAL}\n`;
export const MIRROR_KEY = 'sluice.mirrors';
const MIRROR_REFUSAL = 'do not change this file: the cluster has mirrors, which need a newer version of Sluice';
/**
 * A version without mirrors would let producers write to mirrored topics. It does not know that three backslashes continue a line,
 * so it refuses these ids too.
 */
export const MIRROR_MARK = `${MIRROR_KEY}=\\\\\\\nnode.id=${MIRROR_REFUSAL} \\\\\\\nbroker.id=${MIRROR_REFUSAL}\n`;
