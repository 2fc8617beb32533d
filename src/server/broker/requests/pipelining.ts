/**
 * Kafka handles the requests of a connection one at a time, so each sees what the earlier ones have done. These are the
 * exceptions that Sluice makes for speed.
 */
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import { offsetCommit } from '../../../common/protocol/apis/offset-commit.ts';
import { produce } from '../../../common/protocol/apis/produce.ts';
import { sluiceAddJobs } from '../../../common/protocol/apis/sluice-add-jobs.ts';
import { sluiceRestoreRecords } from '../../../common/protocol/apis/sluice-restore-records.ts';
import type { PeerRole } from '../../connections/connection.ts';
import type { BlockedRequests } from '../../connections/request-order.ts';

export function blocks(apiKey: number, peer: PeerRole): BlockedRequests {
  // They append in the order of their arrival, and only their responses wait.
  if (apiKey === produce.key || apiKey === offsetCommit.key || apiKey === sluiceRestoreRecords.key) return 'other APIs';
  // A client has only one SluiceAddJobs request in flight for each partition.
  if (apiKey === sluiceAddJobs.key) return 'other APIs';
  // Later requests cannot depend on a waiting Fetch. A node's requests are sent on behalf of unrelated callers.
  return apiKey === fetch.key || peer === 'node' ? 'none' : 'all';
}
