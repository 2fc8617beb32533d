import { SluiceError } from '../../../common/base/errors.ts';
import { limitLines, suppressRepeats } from '../../../common/base/logging/limited-logger.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Random } from '../../../common/base/random.ts';
import { Semaphore } from '../../../common/base/scheduling/semaphore.ts';
import { NEW_DEAD_LETTER_TOPIC_CONFIGS } from '../../../common/config-names/queues.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { plainGroupValue } from '../../config/group-config.ts';
import { type CreateTopics, newTopic } from '../../controller/internal-topics.ts';
import { configsOf, RESOURCE_TYPE } from '../../metadata/image.ts';
import { SHARE_VERSION_FEATURE } from '../../metadata/records.ts';
import { Leaders, type LeadersDependencies } from '../../replication/routing/leaders.ts';
import type { ServedPartition } from '../../replication/served-partition.ts';
import { findTarget } from './dead-letter-target.ts';
import { type DeadLetterSettings, RetryingWriter, type WriterDependencies } from './dead-letter-writer.ts';
import type { DeadLetters, DeadLetterWriter } from './dead-letters.ts';

export interface DeadLetterDependencies extends LeadersDependencies {
  readonly random: Random;
  readonly logger: Logger;
  readonly config: () => BrokerConfig;
  readonly createTopics: CreateTopics;
}

/** The `share.version` feature level that introduces dead letters. */
const DEAD_LETTER_LEVEL = 2;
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
      settingsOf: (groupId) => this.#settingsOf(groupId),
      findTarget: (topic, sourcePartition) => findTarget(image(), config(), { topic, sourcePartition }),
      createTopic: (topic) => this.#createTopic(topic),
      inTurn: (work) => this.#writes.run(work),
      produce: (target, batch) => leaders.append(target, batch),
    };
  }

  isEnabled(groupId: string): boolean {
    return this.#settingsOf(groupId) !== undefined;
  }

  open(groupId: string, source: ServedPartition): DeadLetterWriter {
    return new RetryingWriter(groupId, source, this.#forWriters);
  }

  close(): void {
    this.#stopped.abort();
  }

  #settingsOf(groupId: string): DeadLetterSettings | undefined {
    const image = this.#dependencies.image();
    if ((image.features.get(SHARE_VERSION_FEATURE) ?? 0) < DEAD_LETTER_LEVEL) return undefined;
    const own = configsOf(image, RESOURCE_TYPE.GROUP, groupId);
    const topic = plainGroupValue(own, 'errors.deadletterqueue.topic.name');
    if (!topic) return undefined;
    return { topic, copiesRecords: plainGroupValue(own, 'errors.deadletterqueue.copy.record.enable') };
  }

  async #createTopic(name: string): Promise<void> {
    const { config, createTopics } = this.#dependencies;
    const configs = [
      ...Object.entries(NEW_DEAD_LETTER_TOPIC_CONFIGS).map(([name, value]) => ({ name, value })),
      { name: 'message.timestamp.type', value: 'CreateTime' },
    ];
    if (config().get('log.cleanup.policy').includes('compact'))
      configs.push({ name: 'cleanup.policy', value: 'delete' });
    const [created] = (await createTopics([{ ...newTopic(name), configs }])).topics;
    const errorCode = created?.errorCode ?? ErrorCode.NONE;
    if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return;
    const code = errorName(errorCode);
    throw new SluiceError(code, `the topic cannot be created: ${created?.errorMessage ?? code}`);
  }
}
