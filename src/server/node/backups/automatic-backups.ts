/** Builds the feature that backs up the whole cluster to the tiered storage object store. */
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { suppressRepeats } from '../../../common/base/logging/limited-logger.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import type { Feature } from '../../broker/features/feature.ts';
import { type FrameHandler, internalConnection } from '../../broker/requests/internal-requests.ts';
import { interBrokerListener } from '../../config/listeners.ts';
import { TIER_FEATURE } from '../../config/remote-log-topic.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { fileBeside } from '../../system/process/installation.ts';
import { startThread } from '../../system/workers/start-thread.ts';
import { WorkerPool } from '../../system/workers/worker-pool.ts';
import type { Tier } from '../../tier/tier.ts';
import type { NodeContext } from '../node-context.ts';
import { BackupSchedule } from './backup-schedule.ts';
import type { BackupOrder, BackupQuestion } from './backup-worker.ts';

/** With the default interval, the thread exits between backups and uses no memory. */
const IDLE_MS = 30_000;

export function createAutomaticBackups(
  node: NodeContext,
  { image, handleLocal }: { readonly image: () => MetadataImage; readonly handleLocal: FrameHandler },
  tier: Tier | undefined,
): Feature[] {
  // A thread cannot reach a simulated store.
  if (tier === undefined || node.openObjectStore !== undefined || !node.hasRealDisk) return [];
  const { clock, config, nodeId } = node;
  const logger = suppressRepeats(node.logger, clock);
  const pool = new WorkerPool<BackupOrder>({
    clock,
    maxWorkers: 1,
    idleMs: IDLE_MS,
    start: (events) => startThread({ file: fileBeside(import.meta.url, 'backup-worker'), cleansUp: true, ...events }),
    errorOf: ({ reason }) => new SluiceError('BACKUP_FAILED', `the backup thread failed: ${reason}`),
  });
  let series: string | undefined;
  const schedule = new BackupSchedule({
    clock,
    intervalMs: () => config().get('sluice.backup.interval.ms'),
    isResponsible: () => responsibleBroker(image()) === nodeId,
    async backUp(signal, onSaved) {
      const connection = { ...internalConnection(), listenerName: endpointOf(node, image()).name };
      const respond = (question: BackupQuestion) =>
        'frame' in question
          ? handleLocal(Buffer.from(question.frame), connection)
          : onSaved(question.cutAt, question.missing);
      try {
        const { backupId } = await import('../../backup/manifest.ts');
        // A clone cannot be told from its original, so both start a new series and leave the earlier backups untouched.
        series = (await tier.isShared()) ? (series ?? backupId(tier.movedAtMs() ?? clock.wallMs())) : undefined;
        const { incarnationIds } = tier.context.identity();
        await pool.run(
          { ...(await orderOf(node, image())), series, incarnationIds, hasObjects: tier.hasObjects() },
          { signal, respond },
        );
      } catch (error) {
        if (!signal.aborted) logger.info('Automatic backup failed; will retry', { reason: messageOf(error) });
        throw error;
      }
    },
  });
  const metrics = async () => (await import('../http/metrics/tier-metrics.ts')).backupFamilies(schedule.age);
  return [{ metrics, close: () => pool.close() }, schedule];
}

/**
 * The running broker with the lowest ID, preferring those with an object store. If two brokers disagree, the lock in
 * the store decides.
 */
function responsibleBroker({ brokers }: MetadataImage): BrokerId {
  const running = [...brokers.values()].filter(({ fenced }) => !fenced);
  const withStore = running.filter(({ features }) => features.some(({ name }) => name === TIER_FEATURE.name));
  return Math.min(...(withStore.length > 0 ? withStore : running).map(({ id }) => id));
}

function endpointOf({ nodeId, config }: NodeContext, { brokers }: MetadataImage) {
  const { endpoints } = brokers.get(nodeId)!;
  return endpoints.find(({ name }) => name === interBrokerListener(config())) ?? endpoints[0]!;
}

async function orderOf(node: NodeContext, image: MetadataImage): Promise<Omit<BackupOrder, 'series' | 'hasObjects'>> {
  const { savedCredentials } = await import('../../backup/save-settings.ts');
  const config = node.config();
  const { given, dynamic, jaasFile } = config;
  const users = [...image.security.scramCredentials.values()];
  const savesUsers = config.get('sluice.backup.credentials.enable') || users.length === 0;
  return {
    given,
    dynamic,
    jaasFile: jaasFile && {
      path: jaasFile.path,
      systemProperties: jaasFile.systemProperties,
      content: jaasFile.text(),
    },
    address: formatEndpoint(endpointOf(node, image)),
    isOnlyBroker: image.brokers.size === 1,
    maxBytesPerSecond: config.get('sluice.backup.max.bytes.per.second'),
    exclude: config.get('sluice.backup.exclude.topics'),
    retentionMs: config.get('sluice.backup.retention.ms'),
    credentials: savesUsers ? savedCredentials(users) : [],
    notes: savesUsers ? [] : ['Users are not saved, because sluice.backup.credentials.enable is false.'],
  };
}
