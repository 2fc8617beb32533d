/** Turns a connection into a replication stream. Kafka does not have it; docs/internals/replication.md describes it. */
import { api, int16, int32, int64, message } from '../schema.ts';

const request = message('SluiceReplicateRequest', '0', '0+', {
  replicaId: int32('0+'),
  /** The epoch of the follower's registration, or -1 (KIP-903). */
  replicaEpoch: int64('0+'),
  /** The longest time between two heartbeats. */
  maxWaitMs: int32('0+'),
  /** The leader waits for acknowledgements while so many bytes have none: in all, and of one partition. */
  maxBytes: int32('0+'),
  partitionMaxBytes: int32('0+'),
});

const response = message('SluiceReplicateResponse', '0', '0+', {
  errorCode: int16('0+'),
});

/** The key follows that of SluiceQuery. */
export const sluiceReplicate = api({ key: 0x534d, name: 'SluiceReplicate', request, response });
