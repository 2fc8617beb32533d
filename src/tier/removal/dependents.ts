/** Who still needs the objects of a topic that was deleted or has turned tiering off. */
import { BoundedMap } from '../../base/collections/bounded-map.ts';
import type { Uuid } from '../../base/uuid.ts';
import { ATTACHMENT_CONFIG, parseAttachment } from '../../config/attachment.ts';
import { resourceOfConfigKey } from '../../metadata/image.ts';
import { listObjects, type ObjectStore } from '../../object-store/object-store.ts';
import { parseObjectName } from '../../storage/remote/object-names.ts';
import type { TopicIdPartition } from '../../storage/remote/remote-segment.ts';
import { ATTACHMENTS_FOLDER, topicIdOfNote } from '../../storage/remote/store-notes.ts';
import type { TierContext } from '../tier-context.ts';

/** One dependent of each topic that has some, in words. */
type ByTopicId = Map<Uuid, string>;

/** A search reads all manifests, so a topic that is needed counts as needed for this long: by default, ten minutes. */
const INTERVALS_PER_SEARCH = 20;
const MAX_LOGGED_TOPICS = 10_000;

export class Dependents {
  readonly #context: TierContext;
  #last: { readonly found: ByTopicId; readonly atMs: number } | undefined;
  #search: Promise<ByTopicId> | undefined;
  readonly #logged = new BoundedMap<Uuid, string>(MAX_LOGGED_TOPICS);

  constructor(context: TierContext) {
    this.#context = context;
  }

  async need({ topic, topicId }: TopicIdPartition): Promise<boolean> {
    const neededBy = (await this.#recent(topicId)).get(topicId);
    if (neededBy === undefined) return false;
    if (this.#logged.get(topicId) !== neededBy)
      this.#context.logger.info(`The objects of ${topic} stay because ${neededBy} needs them`, { topicId });
    this.#logged.set(topicId, neededBy);
    return true;
  }

  async #recent(topicId: Uuid): Promise<ByTopicId> {
    const { clock, config } = this.#context;
    const intervals = this.#last?.found.has(topicId) ? INTERVALS_PER_SEARCH : 1;
    const maxAgeMs = intervals * config().get('remote.log.manager.task.interval.ms');
    if (this.#last !== undefined && clock.monotonicMs() - this.#last.atMs < maxAgeMs) return this.#last.found;
    this.#search ??= this.#find().finally(() => {
      this.#search = undefined;
    });
    return this.#search;
  }

  async #find(): Promise<ByTopicId> {
    const { store, image, clock, segmentsOfBackups, signal } = this.#context;
    const atMs = clock.monotonicMs();
    const segments = await segmentsOfBackups();
    const attachments = [...image().configs].flatMap(([key, configs]) => {
      const value = configs.get(ATTACHMENT_CONFIG);
      return value === undefined ? [] : [[resourceOfConfigKey(key).resourceName, value] as const];
    });
    this.#last = { found: await findDependents(store, { segments, attachments }, signal), atMs };
    return this.#last.found;
  }
}

export interface KnownUses {
  /** The keys of the segments that backups refer to. */
  readonly segments: Iterable<string>;
  /** The attached topics of the owner's cluster. */
  readonly attachments: readonly (readonly [name: string, config: string])[];
}

export async function findDependents(store: ObjectStore, known: KnownUses, signal: AbortSignal): Promise<ByTopicId> {
  const found: ByTopicId = new Map();
  const add = (topicId: Uuid | undefined, dependent: string) => topicId !== undefined && found.set(topicId, dependent);
  for (const key of known.segments) add(parseObjectName(key)?.topicId, 'an automatic backup');
  for await (const { key } of listObjects(store, ATTACHMENTS_FOLDER, signal))
    add(topicIdOfNote(key), `an attached topic of another cluster (${key})`);
  for (const [name, config] of known.attachments) add(parseAttachment(config)?.topicId, `the attached topic ${name}`);
  return found;
}
