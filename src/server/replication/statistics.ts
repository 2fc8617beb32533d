/** Counters for this broker's partitions since startup, as plain numbers. A metrics scrape reads them. */

export class TopicStatistics {
  recordsIn = 0;
  bytesIn = 0;
  /** Bytes sent to consumers, without followers. */
  bytesOut = 0;
  /** Each partition in a request counts. */
  produceRequests = 0;
  failedProduceRequests = 0;
  fetchRequests = 0;
  failedFetchRequests = 0;
}

/** Client traffic of one replica since it was opened. */
export class ClientTraffic {
  bytesIn = 0;
  bytesOut = 0;
  /** Appends, and fetches that returned records. */
  requests = 0;
}

export class ReplicaStatistics {
  readonly topics = new Map<string, TopicStatistics>();
  isrShrinks = 0;
  isrExpands = 0;

  topic(name: string): TopicStatistics {
    return this.topics.getOrInsertComputed(name, () => new TopicStatistics());
  }
}
