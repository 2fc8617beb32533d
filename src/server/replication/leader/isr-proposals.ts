import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { type Backoff, backoffMs } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId, LeaderEpoch } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { AlterPartitionRequest, AlterPartitionResponse } from '../../../common/protocol/apis/alter-partition.ts';
import { type ErrorCode as Code, ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';

/**
 * Sends an AlterPartition request to the controller. If the promise rejects, the controller may still have executed it.
 */
export type AlterPartition = (request: AlterPartitionRequest) => Promise<AlterPartitionResponse>;

/** The new state of the partition, or the error of the controller. */
export type IsrOutcome =
  | {
      readonly errorCode: typeof ErrorCode.NONE;
      readonly leaderEpoch: LeaderEpoch;
      readonly partitionEpoch: number;
      readonly inSyncReplicas: readonly BrokerId[];
    }
  | { readonly errorCode: Exclude<Code, typeof ErrorCode.NONE> };

export interface IsrProposal {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly leaderEpoch: LeaderEpoch;
  readonly partitionEpoch: number;
  /** The proposed in-sync replicas. */
  readonly members: readonly { readonly brokerId: BrokerId; readonly brokerEpoch: number }[];
  /** The leader leaves the ISR, and needs the controller to verify that a successor is running. */
  readonly isHandover?: boolean;
  /** The proposal only adds a third or later replica, so it is not urgent. */
  readonly canWait?: boolean;
  /** Returns false if the outcome no longer matters. The proposal is then dropped. */
  isWanted(): boolean;
  /** Called once, unless the proposal is dropped. */
  settle(outcome: IsrOutcome): void;
}

/** Leaders submit their proposals here. */
export interface IsrProposals {
  submit(proposal: IsrProposal): void;
}

const BACKOFF: Backoff = { firstMs: 50, maxMs: 1000 };
/** Limit on non-urgent proposals, because every node applies a request in a single event loop turn. */
const MAX_ADDITIONS_PER_REQUEST = 32;
/** This many fit into one packet. If the link drops full-size packets, that is the only way to hand over leadership. */
const MAX_PROPOSALS_AFTER_FAILURE = 12;
/** The LeaderRecoveryState of every leader. */
const RECOVERED = 0;

/**
 * Sends proposed ISR changes to the controller, with one request in flight, like Kafka's AlterPartitionManager.
 * Proposals that arrive in the meantime go into the next request. If the outcome is unknown, the proposal is retried.
 * That is safe, because the controller applies a proposal only if its partition epoch is current.
 */
export class IsrProposalQueue implements IsrProposals {
  readonly #options: { readonly brokerId: BrokerId; readonly brokerEpoch: () => number };
  readonly #alterPartition: AlterPartition;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #waiting: IsrProposal[] = [];
  #isInFlight = false;
  #isScheduled = false;
  #failures = 0;
  #maxProposals = Number.POSITIVE_INFINITY;
  #retryTimer: Timer | undefined;
  #isStopped = false;

  constructor(
    options: { readonly brokerId: BrokerId; readonly brokerEpoch: () => number },
    dependencies: { readonly alterPartition: AlterPartition; readonly clock: Clock; readonly logger: Logger },
  ) {
    this.#options = options;
    this.#alterPartition = dependencies.alterPartition;
    this.#clock = dependencies.clock;
    this.#logger = dependencies.logger;
  }

  submit(proposal: IsrProposal): void {
    this.#waiting.push(proposal);
    if (this.#isScheduled || this.#isInFlight || this.#retryTimer !== undefined) return;
    this.#isScheduled = true;
    // One request contains all proposals of this turn of the event loop.
    this.#clock.afterTurn(() => {
      this.#isScheduled = false;
      void this.#send();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#waiting = [];
    this.#retryTimer?.cancel();
  }

  async #send(): Promise<void> {
    if (this.#isInFlight || this.#isStopped) return;
    const wanted = this.#waiting.filter((proposal) => proposal.isWanted());
    this.#waiting = wanted.filter(({ canWait }) => canWait);
    const proposals = [
      ...wanted.filter(({ canWait }) => !canWait),
      ...this.#waiting.splice(0, MAX_ADDITIONS_PER_REQUEST),
    ];
    this.#waiting = [...proposals.splice(this.#maxProposals), ...this.#waiting];
    if (this.#waiting.length === 0) this.#maxProposals = Number.POSITIVE_INFINITY;
    if (proposals.length === 0) return;
    this.#isInFlight = true;
    let unsettled: readonly IsrProposal[];
    try {
      const response = await this.#alterPartition(this.#requestOf(proposals));
      unsettled = this.#settle(proposals, response);
    } catch (error) {
      this.#logger.warn('Failed to send an ISR change to the controller; retrying', { reason: messageOf(error) });
      unsettled = proposals;
      this.#maxProposals = MAX_PROPOSALS_AFTER_FAILURE;
    }
    this.#isInFlight = false;
    if (this.#isStopped) return;
    this.#waiting = [...unsettled, ...this.#waiting];
    if (unsettled.length > 0) this.#scheduleRetry();
    else {
      this.#failures = 0;
      if (this.#waiting.length > 0) void this.#send();
    }
  }

  #scheduleRetry(): void {
    this.#retryTimer = this.#clock.after(backoffMs(BACKOFF, ++this.#failures), () => {
      this.#retryTimer = undefined;
      void this.#send();
    });
  }

  #requestOf(proposals: readonly IsrProposal[]): AlterPartitionRequest {
    const topics = new Map<Uuid, AlterPartitionRequest['topics'][number]['partitions'][number][]>();
    for (const { topicId, partition, leaderEpoch, partitionEpoch, members, isHandover } of proposals) {
      const partitions = topics.getOrInsert(topicId, []);
      partitions.push({
        partitionIndex: partition,
        leaderEpoch,
        newIsr: [],
        ...(isHandover ? { newIsrWithEpochs: [], successors: [...members] } : { newIsrWithEpochs: [...members] }),
        leaderRecoveryState: RECOVERED,
        partitionEpoch,
      });
    }
    return {
      brokerId: this.#options.brokerId,
      brokerEpoch: this.#options.brokerEpoch(),
      topics: [...topics].map(([topicId, partitions]) => ({ topicId, partitions })),
    };
  }

  /** Returns the proposals that must be retried. */
  #settle(proposals: readonly IsrProposal[], response: AlterPartitionResponse): IsrProposal[] {
    const { errorCode } = response;
    if (errorCode !== ErrorCode.NONE) {
      // Another node is the controller now, or it does not know this registration yet. The proposals may still be valid.
      this.#logger.info('The controller rejected an AlterPartition request; retrying', {
        error: errorName(errorCode as Code),
        topicId: proposals[0]?.topicId,
        partition: proposals[0]?.partition,
        proposals: proposals.length,
      });
      return [...proposals];
    }
    const outcomes = new Map<string, IsrOutcome>();
    for (const { topicId, partitions } of response.topics ?? []) {
      for (const partition of partitions ?? []) {
        outcomes.set(`${topicId}/${partition.partitionIndex}`, outcomeOf(partition));
      }
    }
    const unsettled: IsrProposal[] = [];
    for (const proposal of proposals) {
      const outcome = outcomes.get(`${proposal.topicId}/${proposal.partition}`);
      if (outcome === undefined || (outcome.errorCode !== ErrorCode.NONE && !FINAL_ERRORS.has(outcome.errorCode))) {
        unsettled.push(proposal);
      } else if (proposal.isWanted()) {
        proposal.settle(outcome);
      }
    }
    return unsettled;
  }
}

type PartitionResponse = NonNullable<NonNullable<AlterPartitionResponse['topics']>[number]['partitions']>[number];

function outcomeOf(response: PartitionResponse): IsrOutcome {
  const errorCode = (response.errorCode ?? ErrorCode.NONE) as Code;
  if (errorCode !== ErrorCode.NONE) return { errorCode };
  const { leaderEpoch = -1, partitionEpoch = -1, isr = [] } = response;
  return { errorCode, leaderEpoch, partitionEpoch, inSyncReplicas: isr };
}

/** After these errors, the same proposal would fail again. */
const FINAL_ERRORS: ReadonlySet<Code> = new Set([
  ErrorCode.OPERATION_NOT_ATTEMPTED,
  ErrorCode.INELIGIBLE_REPLICA,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.INVALID_UPDATE_VERSION,
  ErrorCode.INVALID_REQUEST,
  ErrorCode.NEW_LEADER_ELECTED,
]);

/** Returns true if the error shows that the change was not committed and never will be (KIP-841). */
export function isCertainlyNotApplied(errorCode: Code): boolean {
  return errorCode === ErrorCode.INELIGIBLE_REPLICA || errorCode === ErrorCode.OPERATION_NOT_ATTEMPTED;
}
