/**
 * Applies backpressure to a restore while the brokers' uploads lag. A segment stays on local disk until it is uploaded.
 */

import { describeTieredStorage, type TieredPartitionDescription } from '../../../client/admin/tiered-storage.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { formatBytes } from '../../../common/base/text/quantities.ts';
import type { ClusterJob } from '../job.ts';

/** Several segments of the default size, so that a broker can upload them in parallel. */
const MAX_WAITING_BYTES = 4 * 2 ** 30;
/** Each check queries all brokers, so several small segments share one check. */
const CHECKS_PER_LIMIT = 64;
const FIRST_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 2000;

export class UploadWait {
  readonly #job: ClusterJob;
  readonly #topics: readonly string[];
  readonly #maxWaitingBytes: number;
  #uncheckedBytes = Infinity;
  #hasToldWait = false;
  #hasToldError = false;

  /** The topics count toward one backlog, because they share the disks. The limit applies per broker. */
  constructor(job: ClusterJob, topics: readonly string[], maxWaitingBytes = MAX_WAITING_BYTES) {
    this.#job = job;
    this.#topics = topics;
    this.#maxWaitingBytes = maxWaitingBytes;
  }

  /** Must be called before each segment. If the object store stays unavailable, waits until `signal` is aborted. */
  async before(segmentBytes: number, signal: AbortSignal): Promise<void> {
    const { cluster } = this.#job;
    this.#uncheckedBytes += segmentBytes;
    if (this.#uncheckedBytes < this.#maxWaitingBytes / CHECKS_PER_LIMIT) return;
    const describe = () => describeTieredStorage(cluster, { topics: this.#topics, signal });
    for (let backoffMs = FIRST_BACKOFF_MS; ; backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS)) {
      const backlog = largeBacklog((await cluster.retrying(signal, describe)).partitions, this.#maxWaitingBytes);
      if (backlog === undefined) break;
      this.#tell(backlog);
      await sleep(cluster.dependencies.clock, backoffMs, { signals: [signal] });
      signal.throwIfAborted();
    }
    this.#uncheckedBytes = 0;
  }

  #tell({ broker, bytes, failing }: Backlog): void {
    if (!this.#hasToldWait) {
      this.#job.note(
        `Broker ${broker} has ${formatBytes(bytes)} to upload. The restore waits whenever uploads lag, so that the disks do not fill up.`,
      );
    }
    this.#hasToldWait = true;
    if (failing === undefined || this.#hasToldError) return;
    this.#hasToldError = true;
    this.#job.note(
      `An upload for ${failing.topic} failed: ${failing.uploadError}. ${failing.uploadRemedy ?? ''}`.trim(),
    );
  }
}

interface Backlog {
  readonly broker: number;
  readonly bytes: number;
  readonly failing: Waiting | undefined;
}

type Waiting = Pick<
  TieredPartitionDescription,
  'topic' | 'leader' | 'waitingBytes' | 'freeBytes' | 'openTransactionOffset' | 'uploadError' | 'uploadRemedy'
>;

/** The first broker whose upload backlog exceeds `maxBytes` or its free disk space. */
export function largeBacklog(partitions: readonly Waiting[], maxBytes: number): Backlog | undefined {
  // Ignore partitions with an open transaction, whose marker arrives only if the restore continues.
  const waiting = partitions.filter((each) => each.waitingBytes > 0 && each.openTransactionOffset === null);
  for (const broker of new Set(waiting.map(({ leader }) => leader))) {
    const led = waiting.filter(({ leader }) => leader === broker);
    const bytes = led.reduce((sum, { waitingBytes }) => sum + waitingBytes, 0);
    if (led.some(({ freeBytes }) => bytes > Math.min(maxBytes, freeBytes ?? Infinity)))
      return { broker, bytes, failing: led.find(({ uploadError }) => uploadError !== null) };
  }
  return undefined;
}
