/**
 * Handles the requests of group members in slices. When a large group starts, stops or rebalances, all its members send at
 * once. Each has its own connection, so the share of a connection does not limit them, and one turn would serve them all.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { consumerGroupHeartbeat } from '../../../common/protocol/apis/consumer-group-heartbeat.ts';
import { joinGroup } from '../../../common/protocol/apis/join-group.ts';
import { leaveGroup } from '../../../common/protocol/apis/leave-group.ts';
import { shareGroupHeartbeat } from '../../../common/protocol/apis/share-group-heartbeat.ts';
import { streamsGroupHeartbeat } from '../../../common/protocol/apis/streams-group-heartbeat.ts';
import { syncGroup } from '../../../common/protocol/apis/sync-group.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { Handler, RequestContext } from './handler.ts';

const MEMBER_APIS: ReadonlySet<number> = new Set(
  [joinGroup, syncGroup, leaveGroup, consumerGroupHeartbeat, shareGroupHeartbeat, streamsGroupHeartbeat].map(
    ({ key }) => key,
  ),
);

export class MemberQueue {
  readonly #clock: Clock;
  readonly #budget: TurnBudget;
  /** Holds at most one request of each client connection, because these APIs are not pipelined. */
  readonly #waiting: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#budget = TurnBudget.of(clock);
  }

  /** Returns the handlers of other APIs unchanged. */
  wrap(handler: Handler): Handler {
    if (!MEMBER_APIS.has(handler.api.key)) return handler;
    return {
      ...handler,
      handle: (request, context) =>
        this.#waiting.length === 0 && !this.#budget.isSpent()
          ? handler.handle(request, context)
          : this.#enqueue(() => this.#handleLater(handler, request, context)),
    };
  }

  #enqueue(handle: () => Promise<unknown>): Promise<unknown> {
    return new Promise((resolve) => {
      if (this.#waiting.push(() => resolve(handle())) === 1) void this.#drain();
    });
  }

  /** The budget resumes one caller in each turn, so the requests do not wait for it one by one. */
  async #drain(): Promise<void> {
    while (this.#waiting.length > 0) {
      await this.#budget.next('requests of group members', 'urgent');
      do this.#waiting.shift()?.();
      while (this.#waiting.length > 0 && !this.#budget.isSpent());
    }
  }

  async #handleLater(handler: Handler, request: unknown, context: RequestContext): Promise<unknown> {
    const startMs = this.#clock.monotonicMs();
    const outcome = handler.handle(request, context);
    context.usage?.countLaterWork(this.#clock.monotonicMs() - startMs);
    return outcome;
  }
}
