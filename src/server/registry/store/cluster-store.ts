/** A broker's `SchemaStore`: combines its cache with forwarding to the leader, and retries across leader changes. */
import { SluiceError } from '../../../common/base/errors.ts';
import { backoffMs, sleep, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import type { CreateTopicsResponse } from '../../../common/protocol/apis/create-topics.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { CoordinatorContext } from '../../coordinator/runtime/coordinator.ts';
import { type Failure, failureOf, type Problem, type ProblemKind } from '../../system/problem.ts';
import type { RegistryState } from './registry-state.ts';
import type { SchemaCoordinator } from './schema-coordinator.ts';
import type { SchemaStore, WriteOptions } from './schema-store.ts';
import { checkSchemasTopic, unavailable } from './schemas-topic.ts';

export interface ClusterStoreContext extends Pick<CoordinatorContext, 'clock' | 'image' | 'config'> {
  /** Rejects with a SluiceError if no controller responds. */
  readonly createTopic: () => Promise<CreateTopicsResponse>;
}

/** Both are long enough to cover a failover, and shorter than the timeouts of registry clients. */
const CATCH_UP_TIMEOUT_MS = 10_000;
const WRITE_TIMEOUT_MS = 20_000;
/** A shorter attempt could only time out, which would hide the reason for the previous failure. */
const MIN_ATTEMPT_MS = 500;
const BACKOFF = { firstMs: 10, maxMs: 250 };
/** Only a client can retry a write, so a write failure stops being reported after this time. */
const WRITE_FAILURE_MS = 5 * 60_000;
const MAX_WRITES = 1000;
const MAX_QUEUE_KEY_LENGTH = 1000;

const READS: ProblemKind = {
  check: 'schemas',
  severity: 'error',
  summary: 'Schemas cannot be read, which affects the registry and topics with schema validation',
  remedy: 'Check the replicas of the topic _schemas.',
};
const WRITES: ProblemKind = {
  check: 'schema-changes',
  severity: 'warning',
  summary: 'The last write to the schema registry failed',
  remedy: 'Check the replicas of the topic _schemas.',
};

export class ClusterStore implements SchemaStore {
  readonly #coordinator: SchemaCoordinator;
  readonly #context: ClusterStoreContext;
  #creation: Promise<void> | undefined;
  #writes = 0;
  /** The failures, if any, of the last read and the last write. */
  readonly #failures = new Map<ProblemKind, { readonly failure: Failure; readonly atMs: number }>();

  constructor(coordinator: SchemaCoordinator, context: ClusterStoreContext) {
    this.#coordinator = coordinator;
    this.#context = context;
    coordinator.cache.onFailure = (error) => this.#fail(READS, error);
  }

  get state(): RegistryState {
    return this.#coordinator.cache.state;
  }

  get loading(): Promise<void> | undefined {
    return this.#coordinator.cache.loading;
  }

  catchUp(): Promise<void> {
    return this.#run(READS, CATCH_UP_TIMEOUT_MS, (remainingMs) =>
      withTimeout(this.#context.clock, remainingMs, this.#coordinator.cache.catchUp(), () => {
        throw unavailable('this broker is still loading the topic _schemas');
      }),
    );
  }

  async write(command: string, { isRepeatable = false, queueKey }: WriteOptions = {}): Promise<string> {
    if (this.#writes >= MAX_WRITES) throw unavailable('too many changes are waiting for the leader of _schemas');
    const { leader } = this.#coordinator;
    const request = { command: Buffer.from(command), queueKey: queueKey?.slice(0, MAX_QUEUE_KEY_LENGTH) ?? null };
    let unknownOutcome: SluiceError | undefined;
    this.#writes++;
    try {
      return await this.#run(WRITES, WRITE_TIMEOUT_MS, async (timeoutMs) => {
        if (leader.term().topicId === ZERO_UUID) await this.#createTopic();
        return leader.write(leader.term(), { ...request, timeoutMs }).catch((error: unknown) => {
          if (!isRepeatable || !(error instanceof SluiceError) || error.code !== 'REQUEST_TIMED_OUT') throw error;
          unknownOutcome = error;
          throw unavailable(error.message);
        });
      });
    } catch (error) {
      throw unknownOutcome ?? error;
    } finally {
      this.#writes--;
    }
  }

  async inspect(): Promise<void> {
    const ageMs = this.#context.clock.monotonicMs() - (this.#failures.get(WRITES)?.atMs ?? 0);
    if (ageMs >= WRITE_FAILURE_MS) this.#failures.delete(WRITES);
    if (this.#failures.has(READS)) await Promise.allSettled([this.catchUp()]);
  }

  *problems(): Iterable<Problem> {
    for (const [kind, { failure }] of this.#failures) yield { kind, subject: '_schemas', failure };
  }

  async #run<T>(kind: ProblemKind, timeoutMs: number, attempt: (remainingMs: number) => Promise<T>): Promise<T> {
    try {
      const result = await this.#retry(timeoutMs, attempt);
      this.#failures.delete(kind);
      return result;
    } catch (error) {
      const code = error instanceof SluiceError ? error.code : undefined;
      // A misconfigured topic fails reads too, so report it as a read failure, which clears once the config is fixed.
      const failsReads = code === 'INVALID_CONFIG' && this.#coordinator.leader.term().topicId !== ZERO_UUID;
      if (code !== 'MESSAGE_TOO_LARGE' && code !== 'POLICY_VIOLATION') this.#fail(failsReads ? READS : kind, error);
      throw error;
    }
  }

  #fail(kind: ProblemKind, error: unknown): void {
    this.#failures.set(kind, { failure: failureOf(error), atMs: this.#context.clock.monotonicMs() });
  }

  async #retry<T>(timeoutMs: number, attempt: (remainingMs: number) => Promise<T>): Promise<T> {
    const { clock, image, config } = this.#context;
    const { leader } = this.#coordinator;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const remainingMs = (): number => Math.max(0, Math.ceil(deadlineMs - clock.monotonicMs()));
    for (let failures = 1; ; failures++) {
      const { ended } = leader.term();
      try {
        checkSchemasTopic(image(), config());
        return await attempt(remainingMs());
      } catch (error) {
        const isRetriable = error instanceof SluiceError && error.retriable;
        if (!isRetriable || leader.isClosed || remainingMs() < MIN_ATTEMPT_MS) throw error;
        await sleep(clock, backoffMs(BACKOFF, failures), { signals: [ended] });
      }
    }
  }

  /** Throws a retriable error even on success, because the new metadata must arrive and be checked first. */
  #createTopic(): Promise<void> {
    this.#creation ??= this.#requestCreation().finally(() => {
      this.#creation = undefined;
    });
    return this.#creation;
  }

  async #requestCreation(): Promise<never> {
    const { topics } = await this.#context.createTopic().catch((error: unknown) => {
      throw error instanceof SluiceError
        ? unavailable(`no controller is available to create _schemas (${error.message})`)
        : error;
    });
    const { errorCode = ErrorCode.NONE, errorMessage } = topics[0] ?? {};
    if (PASSING_RESULTS.includes(errorCode)) throw unavailable('the topic _schemas is being created');
    const message = `Cannot create the topic _schemas: ${errorMessage ?? errorName(errorCode)}`;
    throw new SluiceError('INVALID_CONFIG', message, {
      remedy: 'Create it with one partition and cleanup.policy=compact.',
    });
  }
}

const PASSING_RESULTS: readonly number[] = [
  ErrorCode.NONE,
  ErrorCode.TOPIC_ALREADY_EXISTS,
  ErrorCode.NOT_CONTROLLER,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.THROTTLING_QUOTA_EXCEEDED,
];
