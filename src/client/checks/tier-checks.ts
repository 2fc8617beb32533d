/** Checks that the brokers keep up with their uploads to object storage, and can read what is there. */
import { formatBytes, formatCounted } from '../../base/quantities.ts';
import type { BrokerId } from '../../base/units.ts';
import { visibleText } from '../../base/visible-text.ts';
import { SOLE_CLUSTER_MARKER } from '../../config/remote-log-topic.ts';
import { formatPartitions } from '../admin/availability.ts';
import {
  describeTieredStorage,
  type TieredBrokerDescription,
  type TieredPartitionDescription,
  type TieredStorageDescription,
} from '../admin/tiered-storage.ts';
import type { Cluster } from '../cluster.ts';
import type { Findings } from './findings.ts';

const MINUTE_MS = 60_000;
/** The limit of the alert SluiceUploadsBehind. */
const MAX_UPLOAD_WAIT_MS = 15 * MINUTE_MS;
const RECENT_ERROR_MS = 5 * MINUTE_MS;
/** A broker does not learn that an object was repaired, so the finding ends when no read has met one for this long. */
const RECENT_CORRUPTION_MS = 24 * 60 * MINUTE_MS;

const DISKS_FILL = 'No record is lost, but the disks fill up, because a segment stays until it is uploaded.';

/** `brokers` are those that respond. */
export async function checkTier(cluster: Cluster, brokers: readonly BrokerId[], findings: Findings): Promise<void> {
  judgeTier(await describeTieredStorage(cluster, { brokers }), findings);
}

export function judgeTier({ brokers, partitions }: TieredStorageDescription, findings: Findings): void {
  const before = findings.all.length;
  for (const broker of brokers) {
    const led = partitions.filter(({ leader }) => leader === broker.broker);
    checkUploads(broker, led, findings);
    checkObjects(broker, findings);
    checkKept(broker, findings);
  }
  if (brokers.length > 0 && findings.all.length === before) {
    findings.ok('tier-uploads', `uploads keep up in ${formatCounted(partitions.length, 'tiered partition')}`);
  }
}

function checkUploads(
  { broker, lastError, lastErrorAgeMs, blockedFollowers, followerError }: TieredBrokerDescription,
  partitions: readonly TieredPartitionDescription[],
  findings: Findings,
): void {
  const failing = partitions.filter(({ uploadError }) => uploadError !== null);
  const late = partitions.filter(
    ({ uploadError, waitingMs }) => uploadError === null && waitingMs > MAX_UPLOAD_WAIT_MS,
  );
  if (failing.length > 0) {
    const message = `broker ${broker} cannot upload ${backlogOf(failing)}: ${failing[0]!.uploadError}`;
    const remedy = `Repair the object store, or the broker's access to it. The broker tries again. ${DISKS_FILL}`;
    findings.warning('tier-uploads', visibleText(message), remedy, broker);
  } else if (blockedFollowers > 0) {
    const message = `broker ${broker} cannot free the disk of ${formatCounted(blockedFollowers, 'follower')}: ${followerError}`;
    const remedy =
      'Give all brokers access to the same store, and share a directory between them. Until then, this disk fills up.';
    findings.warning('tier-store', visibleText(message), remedy, broker);
  } else if (lastErrorAgeMs !== null && lastErrorAgeMs < RECENT_ERROR_MS) {
    const message = `a request of broker ${broker} to the object store failed ${Math.round(lastErrorAgeMs / 1000)} s ago: ${lastError}`;
    findings.note('tier-store', visibleText(message), 'If this continues, reads of old records wait.', broker);
  }
  if (late.length > 0) {
    const minutes = Math.floor(late.reduce((most, { waitingMs }) => Math.max(most, waitingMs), 0) / MINUTE_MS);
    const message = `broker ${broker} is ${minutes} minutes behind with the upload of ${backlogOf(late)}`;
    const remedy = `Check the network to the store, remote.log.manager.copy.max.bytes.per.second, and the leaders of __remote_log_metadata. ${DISKS_FILL}`;
    findings.warning('tier-uploads', message, remedy, broker);
  }
}

function backlogOf(partitions: readonly TieredPartitionDescription[]): string {
  const bytes = partitions.reduce((sum, { waitingBytes }) => sum + waitingBytes, 0);
  return `${formatBytes(bytes)} of ${formatPartitions(partitions)}`;
}

function checkObjects(
  { broker, corruptObject, corruptObjectAgeMs }: TieredBrokerDescription,
  findings: Findings,
): void {
  if (corruptObjectAgeMs === null || corruptObjectAgeMs >= RECENT_CORRUPTION_MS) return;
  findings.error(
    'tier-corrupt',
    visibleText(`broker ${broker} has found the object ${corruptObject} corrupt or missing, and does not serve it`),
    'Put back an intact copy, such as an earlier version in the bucket. Without one, move the consumers past its offsets.',
    broker,
  );
}

function checkKept({ broker, url, foreignObject, lostLogs }: TieredBrokerDescription, findings: Findings): void {
  if (foreignObject !== null) {
    const message = `broker ${broker} removes nothing from ${url}, because ${foreignObject} is not from this cluster: a clone of the disks writes there too, or __remote_log_metadata has lost records`;
    const remedy = `Stop the clone, or give it a copy of the objects at another URL. Restore what you need of the unknown segments with sluice tier restore (after a loss of the disks with --lost-records), because they will go. Then write an empty object ${SOLE_CLUSTER_MARKER} to each URL.`;
    findings.error('tier-shared', visibleText(message), remedy, broker);
  }
  if (lostLogs.length > 0) {
    const message = `${formatPartitions(lostLogs)} began again at offset 0 after a loss of all replicas, and only the store has the earlier records`;
    const remedy = `Copy them to another cluster with: sluice tier restore ${url} --topic ${lostLogs[0]!.topic} --lost-records. They stay until retention.ms has passed, or the topic is deleted.`;
    findings.warning('tier-lost', visibleText(message), visibleText(remedy), broker);
  }
}
