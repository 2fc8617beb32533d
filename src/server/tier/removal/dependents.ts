/** Tracks what still needs objects that their topic no longer does: backups, attached topics and running restores. */
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { ATTACHMENT_CONFIG, parseAttachment } from '../../config/attachment.ts';
import { resourceOfConfigKey } from '../../metadata/image.ts';
import { listObjects, type ObjectStore } from '../../object-store/object-store.ts';
import {
  ATTACHMENTS_FOLDER,
  type BackupNeed,
  hasRunningRestore,
  type RemoteSegment,
  type TopicIdPartition,
  topicIdOfNote,
} from '../../storage/remote-objects.ts';
import type { TierContext } from '../tier-context.ts';

interface Dependent {
  readonly name: string;
  readonly hasSegments: boolean;
  /** Set only for backups. */
  readonly cutAt?: Timestamp;
  /**
   * Indexed by partition. A backup has no end offsets here, because the next backup may be referencing later segments
   * right now.
   */
  readonly startOffsets?: readonly Offset[];
  /** An attached topic's log start offset follows the original's. */
  readonly followsRetention?: boolean;
}

interface Search {
  readonly byTopicId: ReadonlyMap<Uuid, readonly Dependent[]>;
  readonly isRestoring: boolean;
  readonly atMs: number;
}

const RESTORE: Dependent = { name: 'a running restore', hasSegments: true };
const MAX_LOGGED_TOPICS = 10_000;

export class Dependents {
  readonly #context: TierContext;
  #last: Search | undefined;
  #search: Promise<Search> | undefined;
  readonly #logged = new BoundedMap<string, true>(MAX_LOGGED_TOPICS);

  constructor(context: TierContext) {
    this.#context = context;
  }

  /** For a topic that was deleted or has tiered storage disabled. */
  async need(topic: TopicIdPartition): Promise<boolean> {
    return this.#keeps(
      topic,
      (await this.#of(topic)).find(({ hasSegments }) => hasSegments),
    );
  }

  /**
   * For retention and DeleteRecords. Old backups are ignored, or a series that nobody prunes would block both forever.
   */
  async neededSegments(name: TopicIdPartition): Promise<(segment: RemoteSegment) => boolean> {
    const { clock, config } = this.#context;
    const maxAgeMs = Math.max(
      config().get('sluice.backup.retention.ms'),
      2 * config().get('sluice.backup.interval.ms'),
    );
    const all = (await this.#of(name)).filter(({ cutAt = Infinity }) => clock.wallMs() - cutAt <= maxAgeMs);
    return ({ partition, endOffset }) => {
      const overlaps = ({ startOffsets, followsRetention }: Dependent) =>
        !followsRetention && endOffset >= (startOffsets?.[partition] ?? 0);
      return this.#keeps(name, all.find(overlaps));
    };
  }

  #keeps({ topic, topicId }: TopicIdPartition, dependent: Dependent | undefined): boolean {
    if (dependent === undefined) return false;
    const key = `${topicId} ${dependent.name}`;
    if (!this.#logged.has(key))
      this.#context.logger.info(`Retaining the objects of ${topic} because ${dependent.name} needs them`, { topicId });
    this.#logged.set(key, true);
    return true;
  }

  async #of({ topicId }: TopicIdPartition): Promise<readonly Dependent[]> {
    const { byTopicId, isRestoring } = await this.#recent();
    return isRestoring ? [RESTORE] : (byTopicId.get(topicId) ?? []);
  }

  async #recent(): Promise<Search> {
    const { clock, config } = this.#context;
    const maxAgeMs = config().get('remote.log.manager.task.interval.ms');
    if (this.#last !== undefined && clock.monotonicMs() - this.#last.atMs < maxAgeMs) return this.#last;
    this.#search ??= this.#find().finally(() => {
      this.#search = undefined;
    });
    return this.#search;
  }

  async #find(): Promise<Search> {
    const { store, image, clock, needsOfBackups, signal } = this.#context;
    const atMs = clock.monotonicMs();
    const [backups, isRestoring] = await Promise.all([
      needsOfBackups(),
      hasRunningRestore(store, clock.wallMs(), signal),
    ]);
    const attachments = [...image().configs].flatMap(([key, configs]) => {
      const value = configs.get(ATTACHMENT_CONFIG);
      return value === undefined ? [] : [[resourceOfConfigKey(key).resourceName, value] as const];
    });
    this.#last = { byTopicId: await findDependents(store, { backups, attachments }, signal), isRestoring, atMs };
    return this.#last;
  }
}

export interface KnownUses {
  readonly backups: readonly BackupNeed[];
  /** The attached topics in the owner's cluster. */
  readonly attachments: readonly (readonly [name: string, config: string])[];
}

export async function findDependents(
  store: ObjectStore,
  known: KnownUses,
  signal: AbortSignal,
): Promise<Search['byTopicId']> {
  const found = new Map<Uuid, Dependent[]>();
  const add = (topicId: Uuid, dependent: Dependent) => found.getOrInsert(topicId, []).push(dependent);
  const attached = { hasSegments: true, followsRetention: true };
  for (const [name, config] of known.attachments) {
    const topicId = parseAttachment(config)?.topicId;
    if (topicId) add(topicId, { name: `the attached topic ${name}`, ...attached });
  }
  for await (const { key } of listObjects(store, ATTACHMENTS_FOLDER, signal))
    add(topicIdOfNote(key), { name: `an attached topic of another cluster (${key})`, ...attached });
  for (const need of known.backups) add(need.topicId, { ...need, name: 'an automatic backup' });
  return found;
}
