/**
 * The tag for Sluice-specific fields. Kafka numbers its tags from 0, and brokers and clients skip unknown tags
 * (KIP-482). Such a field therefore needs no API of its own and works in mixed clusters: a broker that does not know
 * the field sends an ordinary response without it. Use it only to extend an existing message. New queries belong in
 * SluiceQuery.
 *
 * Never reuse a retired tag, because a peer that still knows it would misread the new field. These are retired:
 *
 * - SLUICE_TAG in DescribeConfigsRequest, and in the requests and responses of DescribeLogDirs and ListConfigResources
 * - SLUICE_TAG + 1 in the partitions of OffsetFetchResponse
 */
export const SLUICE_TAG = 10_000;
