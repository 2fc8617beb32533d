/** What tiered storage can fail to do. */
import type { ProblemKind } from '../system/problem.ts';

const remedy =
  'Repair the object store or the access to it, and check the leaders of __remote_log_metadata. The broker tries again.';
const ofStore = (check: string, summary: string): ProblemKind => ({ check, severity: 'warning', summary, remedy });
/** These remedies depend on the figures of the broker. */
const seeStatus = (check: string, severity: ProblemKind['severity'], summary: string): ProblemKind => ({
  check,
  severity,
  summary,
  remedy: 'Run "sluice tier status".',
});

export const UPLOADS = ofStore('tier-uploads', 'Copying a segment to tiered storage failed');
export const LOCAL_RETENTION = ofStore('tier-store', 'Deleting local copies of tiered segments failed');
export const EPOCHS = ofStore('tier-epochs', 'Restoring leader epochs failed');
export const REMOVAL = ofStore('tier-removal', 'Cannot clean up the tier');
export const ATTACHED = ofStore('tier-attached', 'The objects of an attached topic cannot be listed');
export const CATALOG = ofStore('tier-catalog', 'Cannot read the list of remote segments');
export const SHARED = seeStatus('tier-shared', 'error', 'Another cluster writes to the store');
export const MOVED = ofStore('tier-moved', 'The cluster has moved or is a clone');
export const LOST = seeStatus('tier-lost', 'warning', 'A partition has begun again at offset 0');
export const UNKNOWN_TOPIC = ofStore('tier-unknown-topic', 'The store has a topic that the metadata lacks');
export const ASSUMED = ofStore('tier-config', 'A topic has tiered records, but lacks remote.storage.enable');
