import { limitLines, suppressRepeats } from '../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Random } from '../../../common/base/random.ts';
import { Semaphore } from '../../../common/base/scheduling/semaphore.ts';
import {
  COPY_RECORD_CONFIG,
  DEAD_LETTER_TOPIC_CONFIG,
  defaultDeadLetterTopic,
  withGroupHash,
} from '../../../common/config-names/queues.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { plainGroupValue } from '../../config/group-config.ts';
import { resolveTopicConfig } from '../../config/topic-config.ts';
import { type CreateTopics, newTopic } from '../../controller/internal-topics.ts';
import { configsOf, RESOURCE_TYPE, topicConfigsOf } from '../../metadata/image.ts';
import { Leaders, type LeadersDependencies } from '../../replication/routing/leaders.ts';
import type { ServedPartition } from '../../replication/served-partition.ts';
import type { Problem } from '../../system/problem.ts';
import {
  type DeadLetterTopic,
  deadLetterTopicConfigs,
  findTarget,
  supportsDeadLetters,
  type WriteFailure,
} from './dead-letter-target.ts';
import { type DeadLetterSettings, RetryingWriter, type WriterDependencies } from './dead-letter-writer.ts';
import type { DeadLetters, DeadLetterWriter, DeadRange } from './dead-letters.ts';
import { DiscardedRecords } from './discarded-records.ts';

export interface DeadLetterDependencies extends LeadersDependencies {
  readonly random: Random;
  readonly logger: Logger;
  readonly config: () => BrokerConfig;
  readonly createTopics: CreateTopics;
}

/** Limits the number of dead-letter batches in memory at a time. */
const MAX_CONCURRENT_WRITES = 8;
/** A write that times out is retried, which may leave duplicates in the dead-letter topic. */
const COMMIT_TIMEOUT_MS = 20_000;

export class BrokerDeadLetters implements DeadLetters {
  readonly #dependencies: DeadLetterDependencies;
  readonly #forWriters: WriterDependencies;
  readonly #stopped = new AbortController();
  /** Each share partition has at most one write waiting for this semaphore. */
  readonly #writes = new Semaphore(MAX_CONCURRENT_WRITES);

  constructor(dependencies: DeadLetterDependencies) {
    const { clock, random, logger, config, image } = dependencies;
    this.#dependencies = dependencies;
    const leaders = new Leaders(dependencies, { connectionClass: 'deadLetters', timeoutMs: COMMIT_TIMEOUT_MS });
    this.#forWriters = {
      clock,
      random,
      logger: suppressRepeats(limitLines(logger, clock), clock),
      signal: this.#stopped.signal,
      discarded: new DiscardedRecords(clock),
      settingsOf: (groupId, sourceTopic) => this.#settingsOf(groupId, sourceTopic),
      findTarget: (topic, source) => findTarget(image(), config(), topic, source),
      createTopic: (topic, groupId) => this.#createTopic(topic, groupId),
      inTurn: (work) => this.#writes.run(work),
      produce: (target, batch) => leaders.append(target, batch),
    };
  }

  isEnabled(groupId: string, cause: DeadRange['cause']): boolean {
    const name = this.#storedName(groupId);
    return name === undefined ? cause === 'delivery-limit' : name !== '';
  }

  open(groupId: string, source: ServedPartition): DeadLetterWriter {
    return new RetryingWriter(groupId, source, this.#forWriters);
  }

  problems(): Iterable<Problem> {
    return this.#forWriters.discarded.problems();
  }

  close(): void {
    this.#stopped.abort();
  }

  /** Empty if the group has no dead letters, and undefined if it uses the default topic. */
  #storedName(groupId: string): string | undefined {
    const image = this.#dependencies.image();
    if (!supportsDeadLetters(image)) return '';
    const own = configsOf(image, RESOURCE_TYPE.GROUP, groupId);
    return own.has(DEAD_LETTER_TOPIC_CONFIG) ? (plainGroupValue(own, DEAD_LETTER_TOPIC_CONFIG) ?? '') : undefined;
  }

  #settingsOf(groupId: string, sourceTopic: string): DeadLetterSettings | undefined {
    const name = this.#storedName(groupId);
    if (name === '') return undefined;
    const [image, broker] = [this.#dependencies.image(), this.#dependencies.config()];
    const own = configsOf(image, RESOURCE_TYPE.GROUP, groupId);
    const wantsCopies = plainGroupValue(own, COPY_RECORD_CONFIG);
    if (name !== undefined)
      return { topic: name, isDefault: false, copiesRecords: wantsCopies ?? false, includesReasons: true };
    // A copy would outlive the erasure of its key.
    const isCompacted = resolveTopicConfig(broker, topicConfigsOf(image, sourceTopic))
      .get('cleanup.policy')
      .includes('compact');
    const copiesRecords = wantsCopies ?? !isCompacted;
    const plain = defaultDeadLetterTopic(groupId, broker.get('errors.deadletterqueue.topic.name.prefix') ?? '');
    return {
      topic: [plain, withGroupHash(plain, groupId)].find((each) => image.topics.byName.has(each)) ?? plain,
      isDefault: true,
      copiesRecords,
      // A reason can quote the record.
      includesReasons: copiesRecords || (!isCompacted && broker.get('authorizer.class.name') === ''),
    };
  }

  async #createTopic({ topic, isDefault }: DeadLetterTopic, groupId: string): Promise<WriteFailure | undefined> {
    const { config, createTopics } = this.#dependencies;
    const configs = deadLetterTopicConfigs(config());
    const create = async (name: string) => (await createTopics([{ ...newTopic(name), configs }])).topics[0];
    let created = await create(topic);
    if (isDefault && created?.errorCode === ErrorCode.INVALID_TOPIC_EXCEPTION)
      created = await create(withGroupHash(topic, groupId));
    const errorCode = created?.errorCode ?? ErrorCode.NONE;
    if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return undefined;
    const problem = `the topic cannot be created: ${created?.errorMessage ?? errorName(errorCode)}`;
    return { kind: 'retry', problem };
  }
}
