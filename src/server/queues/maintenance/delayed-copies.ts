/**
 * Enables delayed delivery on a queue when it gets its first delayed job without queue-specific options. Workers need
 * no copies, but regular consumers that skip delayed records depend on them. Other queues leave it disabled, because
 * delayed delivery scans the entire log at startup.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import { DELAYED_DELIVERY_CONFIG } from '../../../common/config-names/queues.ts';
import type {
  SluiceDefineQueueRequest,
  SluiceDefineQueueResponse,
} from '../../../common/protocol/apis/sluice-define-queue.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import { type MetadataImage, topicConfigsOf } from '../../metadata/image.ts';
import type { Problem, ProblemKind } from '../../system/problem.ts';
import type { JobLedger } from '../jobs/job-ledger.ts';
import type { JobLedgers } from '../jobs/job-ledgers.ts';

interface Dependencies {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly ledgers: JobLedgers;
  readonly define: (
    request: Pick<SluiceDefineQueueRequest, 'topic' | 'topicConfigs' | 'groupConfigs'>,
  ) => Promise<SluiceDefineQueueResponse>;
}

const CHECK_MS = 1000;
const TURNED_ON = [{ name: DELAYED_DELIVERY_CONFIG, value: 'true', isDefault: true }];
const NO_COPIES: ProblemKind = {
  check: 'delayed-records',
  severity: 'warning',
  summary: 'Failed to enable delayed delivery on queues; regular consumers are not receiving copies of delayed jobs',
  remedy: `Check the controller, or set ${DELAYED_DELIVERY_CONFIG} to true or false on the topic. The leader retries automatically.`,
};

export class DelayedCopies {
  readonly #dependencies: Dependencies;
  #timer: Timer | undefined;
  #isAsking = false;
  #problems: Problem[] = [];

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  /** Must be called when a ledger has loaded. */
  watch(): void {
    this.#timer ??= this.#dependencies.clock.every(CHECK_MS, () => void this.#check(), { keepsProcessAlive: false });
  }

  async #check(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const lacking = [...this.#dependencies.ledgers.loaded()].filter((ledger) => this.#lacksCopies(ledger));
    const problems: Problem[] = [];
    for (const topic of new Set(lacking.map(({ source }) => source.topic))) {
      const message = await this.#turnOn(topic).catch(messageOf);
      if (message !== undefined) problems.push({ kind: NO_COPIES, subject: topic, failure: { message } });
    }
    this.#problems = problems;
    this.#isAsking = false;
  }

  #lacksCopies({ source, state }: JobLedger): boolean {
    if (source.log.config.tier !== undefined) return false;
    if (topicConfigsOf(this.#dependencies.image(), source.topic).has(DELAYED_DELIVERY_CONFIG)) return false;
    return state.all.values().some((table) => table.hasPlainDelay);
  }

  /** Resolves to the error message if the controller rejects the change. */
  async #turnOn(topic: string): Promise<string | undefined> {
    const { errorCode, errorMessage } = await this.#dependencies.define({
      topic,
      topicConfigs: TURNED_ON,
      groupConfigs: [],
    });
    return errorCode === ErrorCode.NONE ? undefined : (errorMessage ?? errorName(errorCode as ErrorCode));
  }

  problems(): Iterable<Problem> {
    return this.#problems;
  }

  close(): void {
    this.#timer?.cancel();
  }
}
