/** What tells a broker from a clone of it, for the claims in the store of tiered storage. */
import { createdAtMs, directoryIdentity } from '../base/files/directory-identity.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../config/remote-log-topic.ts';
import { isInternalTopic } from '../config/system-topics.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { offsetFileName } from '../storage/log/log-files.ts';
import type { BrokerIdentity } from '../tier/tier.ts';
import type { NodeContext } from './node-context.ts';

export class BrokerIdentitySource {
  readonly #node: NodeContext;
  readonly #image: () => MetadataImage;
  readonly #startedAtMs: number;
  #directory: string | undefined;
  /** Undefined if the cluster had not used tiered storage before this start. */
  #before: { readonly hosts: readonly string[]; readonly isCopy: boolean } | undefined;

  constructor(node: NodeContext, image: () => MetadataImage) {
    this.#node = node;
    this.#image = image;
    this.#startedAtMs = node.clock.wallMs();
  }

  /** Call it before the broker registers or appends. */
  onLogsLoaded(): void {
    if (!this.#image().topics.byName.has(REMOTE_LOG_METADATA_TOPIC)) return;
    this.#before = { hosts: this.#hosts(), isCopy: this.#node.hasRealDisk && this.#hasCopiedLogs() };
  }

  current(): BrokerIdentity {
    const { logs, directories, hasRealDisk } = this.#node;
    this.#directory ??= hasRealDisk ? directoryIdentity(directories.metadataPath) : '';
    const hosts = this.#hosts();
    const { hosts: earlier = [], isCopy = false } = this.#before ?? {};
    return {
      incarnationIds: logs.incarnationIds,
      directoryIds: logs.directories().flatMap(({ id }) => id ?? []),
      place: `${hosts[0]}:${directories.metadataPath}:${this.#directory}`,
      startedAtMs: this.#startedAtMs,
      hasMoved: isCopy || (earlier.length > 0 && !earlier.some((host) => hosts.includes(host))),
    };
  }

  #hosts(): string[] {
    const registered = this.#image().brokers.get(this.#node.nodeId);
    return registered?.endpoints.map(({ host }) => host) ?? [];
  }

  /** In a copy, every file is younger than its records. It looks at topics whose timestamps are from brokers. */
  #hasCopiedLogs(): boolean {
    let hasRecords = false;
    for (const log of this.#node.logs.all()) {
      if (log.topic !== REMOTE_LOG_METADATA_TOPIC && !isInternalTopic(log.topic)) continue;
      for (const { baseOffset, maxTimestamp } of log.segmentSummaries()) {
        if (maxTimestamp < 0) continue;
        if (createdAtMs(`${log.directory}/${offsetFileName(baseOffset, '.log')}`) <= maxTimestamp) return false;
        hasRecords = true;
      }
    }
    return hasRecords;
  }
}
