/**
 * A connection delivers responses in order, and Kafka even handles its requests one at a time, so a request that blocks
 * on the peer delays all later ones. A connection class is a set of connections dedicated to one kind of request, which
 * avoids head-of-line blocking between classes.
 *
 * Add a connection class if a request can wait for another request, or must never wait.
 */
export const CONNECTION_CLASSES = {
  /** Vote, BeginQuorumEpoch and EndQuorumEpoch. The peer responds immediately. */
  election: { maxConnections: 1 },
  /** Fetches of the metadata log, which wait for records, and of its snapshots. */
  metadataLog: { maxConnections: 1 },
  /** Changes of the voters wait for the commit, which needs fetches and perhaps an election. */
  voterChange: { maxConnections: 1 },
  /** A broker is fenced if its heartbeats are late. */
  heartbeat: { maxConnections: 1 },
  /** Writes with acks=all wait until the ISR has shrunk. */
  isrChange: { maxConnections: 1 },
  /** All other requests of this node for the controller, such as the creation of internal topics. */
  controller: { maxConnections: 4 },
  /** Requests of clients for the controller. Some wait for many seconds, such as AddRaftVoter. */
  forwarding: { maxConnections: 8 },
  /** A broker checks a change of its options. It passes the request on to the controller. */
  configCheck: { maxConnections: 1 },
  /** Transaction marker writes block until they are replicated. */
  markers: { maxConnections: 8 },
  /** AddPartitionsToTxn waits for the markers of the producer's previous transaction. */
  verification: { maxConnections: 8 },
  /** Share coordinator requests block until their writes are replicated. */
  shareState: { maxConnections: 8 },
  /** The leader of a queue reads or changes the offsets of a group. It may wait for its followers and for share state. */
  queueOffsets: { maxConnections: 4 },
  /** Dead-letter writes block until they are replicated. */
  deadLetters: { maxConnections: 8 },
  /** Workers wait for the permits of a queue's rate limit. The peer answers at once. */
  permits: { maxConnections: 2 },
  /** Commands of the schema registry wait for their checks, for the followers of `_schemas`, and for its copies. */
  schemaWrites: { maxConnections: 8 },
  /** A client of the registry waits for the latest records of `_schemas`. The peer answers at once. */
  schemaReads: { maxConnections: 1 },
  /** Waits for new records of `_schemas`. The request for a former leader epoch may still be waiting. */
  schemaNews: { maxConnections: 2 },
  /** Remote segment metadata writes block until they are replicated. */
  tierWrites: { maxConnections: 8 },
  /** Reads of `__remote_log_metadata`. The peer answers at once. */
  tierReads: { maxConnections: 2 },
  /** A console user is waiting for these requests. The peer responds immediately. */
  addressTickets: { maxConnections: 1 },
  /** A client waits for the lag of a share group. The peer answers at once. */
  endOffsets: { maxConnections: 1 },
  /** The balancer asks for the load of a broker. The peer waits only for its disks. */
  load: { maxConnections: 1 },
  /** Reads for the lag of groups in seconds wait for tiered storage. */
  lagReads: { maxConnections: 1 },
  /** The coordinator of mirrors commits offsets and saves records, which wait for followers. */
  mirrorRequests: { maxConnections: 4 },
  /** Mirror promotion and failover wait for the leaders' reports. The peer waits only for its metadata. */
  mirrorReports: { maxConnections: 2 },
  /** Requests for metrics and status, which nothing else depends on. */
  monitoring: { maxConnections: 1 },
} as const;

export type ConnectionClass = keyof typeof CONNECTION_CLASSES;
