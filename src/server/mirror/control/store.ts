/** Reads mirror state from the metadata image and updates it through the controller. */
import type { MirrorLogin } from '../../../client/admin/mirror-types.ts';
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import type {
  SluiceAlterMirrorRequest,
  SluiceMirrorPeerResponse,
} from '../../../common/protocol/apis/sluice-mirrors.ts';
import { ErrorCode, errorName, isRetriable } from '../../../common/protocol/error-codes.ts';
import {
  isIrrevocable,
  MIRROR_CONFIG,
  type MirrorDefinition,
  type MirroredTopic,
  type MirrorList,
  mirrorKey,
  ORIGIN_CONFIG,
  PRIVATE_LOG_KEY,
  parseStored,
  type TopicOrigin,
} from '../../config/mirrors.ts';
import { type MetadataImage, topicConfigsOf } from '../../metadata/image.ts';
import { storedDefaults } from '../../metadata/mirrors.ts';
import type { LocalTopic, MirrorStore, TopicChange } from '../parts.ts';

export type AskController = (request: SluiceAlterMirrorRequest) => Promise<SluiceMirrorPeerResponse>;

interface StoreDependencies {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly askController: AskController;
  readonly stopping: AbortSignal;
  /** Uniquely identifies this process. */
  readonly writer: string;
  /**
   * For each mirror ID, the revision of its last cutover before this process started, as recorded in the log
   * directories.
   */
  readonly cutoverRevisions?: ReadonlyMap<string, number>;
}

type Values = Partial<Record<Parameters<typeof mirrorKey>[1], string | null>>;

const POLL_MS = 5;
const MAX_IMAGE_WAIT_MS = 15_000;
const MAX_TOPICS_PER_REQUEST = 100;
const NO_CREDENTIALS: MirrorLogin = {};
const NO_HASHES: ReadonlySet<string> = new Set();

export function fenceOf({ name, id, revision }: MirrorDefinition) {
  return { mirror: name, mirrorId: id, revision };
}

export class Store implements MirrorStore {
  readonly #dependencies: StoreDependencies;
  readonly #values = new Map<string, { text: string; value: unknown }>();
  readonly #topics = new Map<string, { state: string | undefined; origin: string | undefined; topic: LocalTopic }>();
  #listed: { image: MetadataImage; topics: readonly LocalTopic[] } | undefined;

  constructor(dependencies: StoreDependencies) {
    this.#dependencies = dependencies;
  }

  definition(name: string): MirrorDefinition | undefined {
    return this.#read(mirrorKey(name, 'definition'), (text) => {
      const stored = parseStored<MirrorDefinition>(text);
      if (stored === undefined || stored.isFinished || stored.revision >= this.#cutoverRevision(stored)) return stored;
      // The metadata predates the last cutover, so pause the mirror. The coordinator persists this when it takes over.
      const kept = isIrrevocable(stored.switch) ? stored.switch : null;
      return { ...stored, isPaused: true, hasForgottenSwitch: true, switch: kept };
    });
  }

  #cutoverRevision({ id }: MirrorDefinition): number {
    return this.#dependencies.cutoverRevisions?.get(id) ?? 0;
  }

  login(name: string): MirrorLogin {
    return this.#read(mirrorKey(name, 'secret'), parseStored<MirrorLogin>) ?? NO_CREDENTIALS;
  }

  list({ name }: MirrorDefinition, list: MirrorList): ReadonlySet<string> {
    return this.#read(mirrorKey(name, list), (text) => new Set(text.split(','))) ?? NO_HASHES;
  }

  #read<Value>(key: string, parse: (text: string) => Value): Value | undefined {
    const text = storedDefaults(this.#dependencies.image()).get(key);
    if (text === undefined) this.#values.delete(key);
    else if (this.#values.get(key)?.text !== text) this.#values.set(key, { text, value: parse(text) });
    return this.#values.get(key)?.value as Value | undefined;
  }

  topic(name: string): LocalTopic | undefined {
    const image = this.#dependencies.image();
    const found = image.topics.byName.get(name);
    if (found === undefined) return undefined;
    const configs = topicConfigsOf(image, name);
    const [state, origin, partitions] = [
      configs.get(MIRROR_CONFIG),
      configs.get(ORIGIN_CONFIG),
      found.partitions.length,
    ];
    const known = this.#topics.get(name);
    const hasSameState = known?.topic.id === found.id && known.state === state;
    if (hasSameState && known.origin === origin && known.topic.partitions === partitions) return known.topic;
    const stated = parseStored<TopicOrigin>(origin);
    const topic = {
      name,
      id: found.id,
      partitions,
      state: hasSameState ? known.topic.state : parseStored<MirroredTopic>(state),
      origin: stated?.topicId === found.id ? stated : undefined,
    };
    if (state !== undefined || origin !== undefined) this.#topics.set(name, { state, origin, topic });
    return topic;
  }

  topicsOf({ id }: MirrorDefinition): readonly LocalTopic[] {
    return this.allTopics().filter(({ state }) => state?.mirrorId === id);
  }

  /** All topics that are or once were mirrored, sorted by name. */
  allTopics(): readonly LocalTopic[] {
    const image = this.#dependencies.image();
    if (this.#listed?.image.configs === image.configs && this.#listed.image.topics === image.topics)
      return this.#listed.topics;
    for (const name of this.#topics.keys()) if (!image.topics.byName.has(name)) this.#topics.delete(name);
    const names = [...image.topics.byName.keys()].filter((name) => {
      const configs = topicConfigsOf(image, name);
      return configs.has(MIRROR_CONFIG) || configs.has(ORIGIN_CONFIG);
    });
    this.#listed = { image, topics: names.sort().map((name) => this.topic(name)!) };
    return this.#listed.topics;
  }

  /** Whether this process wrote the revision, in which case no other process acts on it. */
  isOwn(mirror: MirrorDefinition): boolean {
    return mirror.writer === this.#dependencies.writer;
  }

  /** Stores the next revision. Saving a mirror with revision 0 creates it. */
  save(mirror: MirrorDefinition, change: Partial<MirrorDefinition>, login?: MirrorLogin): Promise<void> {
    const revision = Math.max(mirror.revision, this.#cutoverRevision(mirror)) + 1;
    const writerSince = (this.isOwn(mirror) && mirror.writerSince) || revision;
    const next = { ...mirror, ...change, revision, writer: this.#dependencies.writer, writerSince };
    const values: Values = login === undefined ? {} : { secret: JSON.stringify(login) };
    return this.#setValues(mirror, { ...values, definition: JSON.stringify(next) });
  }

  /** Must be called before saving credentials. Rejects if clients could read the metadata log. */
  keepLogPrivate(mirror: MirrorDefinition, { dryRun }: { readonly dryRun: boolean }): Promise<void> {
    const keys = [{ name: PRIVATE_LOG_KEY, value: dryRun ? null : 'true' }];
    return this.#write(mirror, { keys, topics: [] }, () => true);
  }

  remove(mirror: MirrorDefinition): Promise<void> {
    const lists = { 'local-groups': null, 'copied-acls': null, 'copied-subjects': null };
    return this.#setValues(mirror, { secret: null, ...lists, definition: null });
  }

  setList(mirror: MirrorDefinition, list: MirrorList, hashes: ReadonlySet<string>): Promise<void> {
    return this.#setValues(mirror, { [list]: [...hashes].join(',') || null });
  }

  #setValues(mirror: MirrorDefinition, values: Values): Promise<void> {
    const keys = Object.entries(values).map(([part, value]) => ({
      name: mirrorKey(mirror.name, part as keyof Values),
      value,
    }));
    return this.#write(mirror, { keys, topics: [] }, () => {
      const stored = storedDefaults(this.#dependencies.image());
      return keys.every(({ name, value }) => (stored.get(name) ?? null) === value);
    });
  }

  async changeTopics(mirror: MirrorDefinition, changes: readonly TopicChange[]): Promise<void> {
    // Bumping the leader epoch writes one record per partition, so send those topics one at a time.
    const size = changes.some(({ beginsEpoch }) => beginsEpoch) ? 1 : MAX_TOPICS_PER_REQUEST;
    for (let at = 0; at < changes.length; at += size) await this.#changeSome(mirror, changes.slice(at, at + size));
  }

  #changeSome(mirror: MirrorDefinition, changes: readonly TopicChange[]): Promise<void> {
    const before = this.#dependencies.image().topics.byId;
    const topics = changes.map(({ topic, state = topic.state, origin = topic.origin, beginsEpoch = false }) => ({
      topicId: topic.id,
      expected: textOf(topic.state),
      state: textOf(state),
      origin: textOf(origin),
      beginsEpoch,
    }));
    const isApplied = ({ topicId, expected, state, origin, beginsEpoch }: (typeof topics)[number]): boolean => {
      const found = this.#dependencies.image().topics.byId.get(topicId);
      if (found === undefined) return true;
      if (
        beginsEpoch &&
        before.get(topicId)?.partitions.some((old, at) => old.leaderEpoch === found.partitions[at]!.leaderEpoch)
      )
        return false;
      const now = this.topic(found.name)!;
      // A later change may already have replaced the state.
      return textOf(now.state) !== expected || (state === expected && textOf(now.origin) === origin);
    };
    return this.#write(mirror, { keys: [], topics }, () => topics.every(isApplied));
  }

  async #write(
    mirror: MirrorDefinition,
    change: Pick<SluiceAlterMirrorRequest, 'keys' | 'topics'>,
    isApplied: () => boolean,
  ): Promise<void> {
    const request = { ...fenceOf(mirror), ...change, frame: null };
    const { errorCode, errorMessage } = await this.#dependencies.askController(request).catch((error: unknown) => {
      if (!(error instanceof SluiceError) || error.code !== 'UNSUPPORTED_VERSION') throw notStored(messageOf(error));
      throw new SluiceError(
        'POLICY_VIOLATION',
        'the controller runs Apache Kafka or an older version of Sluice, and must be upgraded',
      );
    });
    const message = errorMessage ?? errorName(errorCode);
    if (errorCode !== ErrorCode.NONE)
      throw isRetriable(errorCode) ? notStored(message) : new SluiceError(errorName(errorCode), message);
    const hasArrived = (): boolean => isApplied() || (this.definition(mirror.name)?.revision ?? 0) !== mirror.revision;
    if (!(await this.waitFor(hasArrived, MAX_IMAGE_WAIT_MS)))
      throw notStored('this broker is not receiving metadata updates');
  }

  /** Resolves to false if the image does not meet the condition in time. */
  async waitFor(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    const { clock, stopping } = this.#dependencies;
    const endMs = clock.monotonicMs() + timeoutMs;
    while (!condition()) {
      if (stopping.aborted || clock.monotonicMs() >= endMs) return false;
      await sleep(clock, POLL_MS, { signals: [stopping] });
    }
    return true;
  }
}

function textOf(value: object | null | undefined): string | null {
  return value ? JSON.stringify(value) : null;
}

function notStored(reason: string): SluiceError {
  return new SluiceError('COORDINATOR_NOT_AVAILABLE', `the update to the mirror was not confirmed: ${reason}`, {
    retriable: true,
  });
}
