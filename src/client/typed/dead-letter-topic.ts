/**
 * Creates a consumer's dead-letter topic, and warns of mistakes in its setup at startup. Otherwise, they would show only at the
 * first poison record or outage. A topic that the producer created automatically would have the brokers' default retention.
 *
 * It also registers each partition that gets a dead letter in the group's redrive group, where tools and metrics find it.
 */

import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import { REDRIVE_MARK, REDRIVE_SUFFIX } from '../../common/config-names/queues.ts';
import { metadata } from '../../common/protocol/apis/metadata.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { Operation } from '../../common/security/operations.ts';
import { describeConfigs } from '../admin/configs.ts';
import { commitGroupOffsets, groupOffsets } from '../admin/groups.ts';
import { allOrThrow } from '../admin/outcome.ts';
import { createTopics } from '../admin/topics.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { listOffsetsAt } from '../cluster/list-offsets.ts';
import type { DeadLetterOutput } from '../consumer/handlers/dead-letter-writer.ts';
import type { ErrorHandlingOptions } from '../consumer/handlers/run-options.ts';
import { allowRecordsUpTo } from '../producer/options.ts';
import { ProducerCore } from '../producer/producer-core.ts';

/** The bit for WRITE in `topicAuthorizedOperations`, and the value of that field if the broker omits it. */
const WRITE = 1 << Operation.write;
const UNKNOWN_OPERATIONS = -(2 ** 31);
/** The configs with which a topic keeps every record. */
const KEEPING_CONFIGS = { 'retention.ms': '-1', 'retention.bytes': '-1', 'cleanup.policy': 'delete' };
/** The topic may be deleted while the consumer runs, so a dead letter relies only on a recent check. */
const MAX_CHECK_AGE_MS = 1000;
/** After this time, the producer takes over and reports why the cluster is unavailable. */
const MAX_WAIT_MS = 30_000;
/** After this time, the consumer moves on, and the registration continues in the background. */
const MAX_REGISTRATION_WAIT_MS = 5000;

/** By consumer, because an application may call `run` again after each error. */
const loggedWarnings = new WeakMap<object, Set<string>>();

interface Parts {
  readonly cluster: Cluster;
  readonly consumer: { readonly groupId?: string | undefined };
}

interface Registration {
  /** Resolves when the attempt has ended, or has taken too long. */
  readonly waited: Promise<unknown>;
  isLate: boolean;
  endedMs: number | undefined;
}

export function deadLetterOutputOf(parts: Parts, options: ErrorHandlingOptions<never>): DeadLetterOutput {
  return {
    createProducer: (compression, bufferBytes) =>
      new ProducerCore(parts.cluster, { ...allowRecordsUpTo(bufferBytes), bufferBytes, compression, lingerMs: 0 }),
    openTopic(name, signal) {
      const topic = new DeadLetterTopic(parts, name, signal);
      void topic.setUp(options);
      return topic;
    },
  };
}

export class DeadLetterTopic {
  readonly #cluster: Cluster;
  readonly #groupId: string | undefined;
  readonly #name: string;
  readonly #signal: AbortSignal;
  readonly #logged: Set<string>;
  /** By partition of the topic. */
  readonly #registrations = new Map<number, Registration>();
  #retentionCheck: Promise<unknown> | undefined;
  #creating: Promise<void> | undefined;
  #checkedMs = -Infinity;

  constructor(parts: Parts, name: string, signal: AbortSignal) {
    this.#cluster = parts.cluster;
    this.#groupId = parts.consumer.groupId;
    this.#name = name;
    this.#signal = signal;
    this.#logged = loggedWarnings.getOrInsertComputed(parts.consumer, () => new Set());
  }

  /** Never rejects. */
  async setUp({ classifyError, retries }: ErrorHandlingOptions<never>): Promise<void> {
    if (!classifyError && retries !== Infinity)
      this.#warnOnce(`without classifyError, an outage that exhausts the retries sends good records to ${this.#name}`);
    await this.#createIfMissing();
    await this.#warnOfRetention({ hasDeadLetter: false });
  }

  /** Must be awaited before each write. Never rejects. */
  async prepare(): Promise<void> {
    const { clock } = this.#cluster.dependencies;
    if (clock.monotonicMs() - this.#checkedMs < MAX_CHECK_AGE_MS) return;
    await withTimeout(clock, MAX_WAIT_MS, this.#createIfMissing());
  }

  /** Must be awaited before the failed record's offset is committed, so that a crash cannot hide its dead letter. Never rejects. */
  async onWritten(partition: number): Promise<void> {
    const { clock } = this.#cluster.dependencies;
    this.#retentionCheck ??= withTimeout(
      clock,
      MAX_REGISTRATION_WAIT_MS,
      this.#warnOfRetention({ hasDeadLetter: true }),
    );
    await Promise.all([this.#retentionCheck, this.#groupId && this.#register(this.#groupId, partition)]);
  }

  #register(group: string, partition: number): Promise<unknown> {
    const { clock } = this.#cluster.dependencies;
    const last = this.#registrations.get(partition);
    if (last && (last.endedMs === undefined || clock.monotonicMs() - last.endedMs < MAX_CHECK_AGE_MS))
      return last.waited;
    const hidden = `the dead letters of group ${group} in ${this.#name} may not appear in alerts, sluice doctor or the console`;
    const attempt = this.#cluster
      .retrying({ signal: this.#signal, timeoutMs: Infinity }, () => this.#commitMark(group, partition))
      .catch((error: unknown) => {
        const code = error instanceof SluiceError ? error.code : '';
        if (code === 'UNSUPPORTED_VERSION' || this.#signal.aborted) return;
        const cause = code.endsWith('_AUTHORIZATION_FAILED')
          ? `this client needs the Read permission on topic ${this.#name} and on group ${group}${REDRIVE_SUFFIX}`
          : messageOf(error);
        this.#warnOnce(`${hidden}: ${cause}`);
      })
      .finally(() => {
        registration.endedMs = clock.monotonicMs();
      });
    const onTimeout = (): void => {
      registration.isLate = true;
      this.#warnOnce(`${hidden} until an offset commit to group ${group}${REDRIVE_SUFFIX} succeeds`);
    };
    // All partitions share one coordinator, so its outage delays the consumer only once.
    const isDown = this.#registrations.values().some(({ isLate, endedMs }) => isLate && endedMs === undefined);
    const registration: Registration = {
      waited: withTimeout(clock, isDown ? 0 : MAX_REGISTRATION_WAIT_MS, attempt, onTimeout),
      isLate: false,
      endedMs: undefined,
    };
    this.#registrations.set(partition, registration);
    return registration.waited;
  }

  /** The coordinator checks that there is no offset yet, because a late commit would reset the progress of a redrive. */
  async #commitMark(group: string, partition: number): Promise<void> {
    const [cluster, signal, topic] = [this.#cluster, this.#signal, this.#name];
    if (!(await cluster.connection('any')).versions.commitsIfAbsent) return;
    const redriveGroup = `${group}${REDRIVE_SUFFIX}`;
    // Every commit would be audited. An offset loses its mark if it is reset.
    const offsets = await groupOffsets(cluster, redriveGroup, { signal });
    if (offsets.some((each) => each.topic === topic && each.partition === partition && each.metadata !== '')) return;
    const [start] = await listOffsetsAt(cluster, [{ topic, partition }], 'earliest', { signal });
    const mark = { topic, partition, offset: start!.offset, metadata: REDRIVE_MARK };
    allOrThrow(await commitGroupOffsets(cluster, redriveGroup, [mark], { signal, ifAbsent: true }));
  }

  #createIfMissing(): Promise<void> {
    this.#creating ??= this.#cluster
      .retrying({ signal: this.#signal, timeoutMs: Infinity }, () => this.#tryToCreate())
      .catch(() => undefined)
      .then(() => {
        this.#creating = undefined;
        this.#checkedMs = this.#cluster.dependencies.clock.monotonicMs();
      });
    return this.#creating;
  }

  async #tryToCreate(): Promise<void> {
    const name = this.#name;
    let state = await this.#describe();
    if (state === 'missing') {
      const [outcome] = await createTopics(this.#cluster, [{ name, configs: KEEPING_CONFIGS }], {
        signal: this.#signal,
      });
      if (outcome?.ok === false && outcome.error.code !== 'TOPIC_ALREADY_EXISTS') {
        if (outcome.error.code === 'REQUEST_TIMED_OUT') throw outcome.error;
        this.#warnOnce(
          `the dead-letter topic ${name} does not exist and cannot be created, so a poison record would stop the consumer or expire. Create it with retention.ms=-1. The cause: ${messageOf(outcome.error)}`,
        );
        return;
      }
      state = await this.#describe();
    }
    if (state !== 'denied') return;
    this.#warnOnce(
      `the dead-letter topic ${name} requires the Write permission, which this client lacks, so a poison record would stop the consumer`,
    );
  }

  async #describe(): Promise<'missing' | 'denied' | 'usable'> {
    const connection = await this.#cluster.connection('any');
    const { topics } = await connection.request(metadata, {
      topics: [{ name: this.#name }],
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: connection.versions.choose(metadata) >= metadata.since.authorizedOperations,
    });
    const { errorCode, topicAuthorizedOperations: operations = UNKNOWN_OPERATIONS } = topics[0] ?? {};
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return 'missing';
    const isReadOnly = errorCode === ErrorCode.NONE && operations !== UNKNOWN_OPERATIONS && (operations & WRITE) === 0;
    return isReadOnly || errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED ? 'denied' : 'usable';
  }

  /** Never rejects, because the consumer reports connection problems itself. */
  async #warnOfRetention({ hasDeadLetter }: { readonly hasDeadLetter: boolean }): Promise<void> {
    const request = { type: 'topic', name: this.#name, options: Object.keys(KEEPING_CONFIGS) } as const;
    const [described] = await describeConfigs(this.#cluster, [request], { signal: this.#signal }).catch(() => []);
    if (hasDeadLetter && described?.ok === false && described.error.code === 'TOPIC_AUTHORIZATION_FAILED') {
      this.#warnOnce(
        `the retention of the dead-letter topic ${this.#name} cannot be checked, so its dead letters may expire unnoticed: this client needs the DescribeConfigs permission on topic ${this.#name}`,
      );
    }
    if (!described?.ok) return;
    const settings = Object.entries(KEEPING_CONFIGS)
      .filter(([name, wanted]) => described.entries.some((each) => each.name === name && each.value !== wanted))
      .map(([name, wanted]) => `--set ${name}=${wanted}`);
    if (settings.length === 0) return;
    this.#warnOnce(
      `the dead-letter topic ${this.#name} expires records, even if nobody has handled them. To keep them, run: sluice config alter topic ${this.#name} ${settings.join(' ')}`,
    );
  }

  #warnOnce(message: string): void {
    if (!this.#logged.has(message)) this.#cluster.log.warn(message);
    this.#logged.add(message);
  }
}
