/** The interfaces between a consumer and its group membership, for both group protocols, and the states of a member. */
import { assert } from '../../../common/base/assert.ts';
import type { SluiceError } from '../../../common/base/errors.ts';
import type { TopicPartition } from '../../../common/base/units.ts';
import type { MemberIdentity } from '../../cluster/committed-offsets.ts';

/** Topics by name, or all topics whose name matches. Brokers can match patterns but not functions. */
export type Subscription =
  | { readonly kind: 'topics'; readonly topics: readonly string[] }
  | { readonly kind: 'pattern'; readonly pattern: RegExp }
  | { readonly kind: 'function'; readonly matches: (name: string) => boolean };

export const NO_MEMBER: MemberIdentity = { memberId: '', epoch: -1, instanceId: null };

/** The consumer, as its membership sees it. These methods never reject, because the consumer handles its own errors. */
export interface MembershipHost {
  readonly subscription: Subscription;
  /** The partitions that are assigned at the moment. */
  readonly owned: readonly TopicPartition[];
  /** Resolves when the program has processed its records and the offsets are committed. */
  revoke(partitions: readonly TopicPartition[]): Promise<void>;
  /** Removes partitions that other members may have already. */
  lose(partitions: readonly TopicPartition[]): Promise<void>;
  /** The classic protocol waits for this before it joins, while the member can still commit. */
  beforeJoin(): Promise<void>;
  /** Adds partitions. */
  assign(partitions: readonly TopicPartition[]): Promise<void>;
  /** Reports a non-retriable error, which ends the membership. */
  fail(error: SluiceError): void;
}

export interface GroupMembership {
  readonly identity: MemberIdentity;
  /** Whether commits and offset fetches contain a member epoch (KIP-848). */
  readonly usesMemberEpoch: boolean;
  /** Whether the member keeps its partitions during a rebalance, except for those that move. */
  readonly isCooperative: boolean;
  readonly state: MemberState;
  start(): void;
  subscriptionChanged(): void;
  /** Called when the consumer notices that a topic was created again. */
  topicsChanged(): void;
  /** Sends a heartbeat now. Resolves with whether the coordinator has accepted it, and never rejects. */
  confirm(): Promise<boolean>;
  /**
   * Called with the error code of a failed commit by `identity`, because the error may mean that the member has been
   * removed.
   */
  commitRejected(code: number, identity: MemberIdentity): void;
  /** Leaves the group until `resume`, because the program has exceeded `maxPollIntervalMs`. */
  suspend(): Promise<void>;
  /** Joins the group again. */
  resume(): Promise<void>;
  /** Ends the membership. `leave` tells the coordinator, so that the group rebalances at once. */
  close(leave: boolean): Promise<void>;
}

/**
 *   inactive ─start─▶ preparing ─prepared─▶ joining ─joined─▶ syncing ─assigned─▶ reconciling ─reconciled─▶ stable
 *      ▲                  ▲                    │                 │                    │                        │
 *      │                  └───── rejoin ───────┴─────────────────┴────────────────────┴──────── rejoin ────────┘
 *      └── suspended, from every state; closed is the final state
 *
 * With the protocol of KIP-848 a member becomes stable with its first response, and reconciles whenever the
 * coordinator sends another assignment.
 */
export type MemberState = 'inactive' | 'preparing' | 'joining' | 'syncing' | 'reconciling' | 'stable' | 'closed';
export type MemberEvent =
  'start' | 'prepared' | 'joined' | 'assigned' | 'reconciled' | 'rejoin' | 'suspended' | 'closed';

/** Undefined if the event cannot happen in this state. */
const NEXT: Readonly<Record<MemberState, Readonly<Record<MemberEvent, MemberState | undefined>>>> = {
  inactive: row({ start: 'preparing', suspended: 'inactive' }),
  preparing: row({ prepared: 'joining', rejoin: 'preparing', suspended: 'inactive' }),
  joining: row({
    joined: 'syncing',
    assigned: 'reconciling',
    reconciled: 'stable',
    rejoin: 'preparing',
    suspended: 'inactive',
  }),
  syncing: row({ assigned: 'reconciling', rejoin: 'preparing', suspended: 'inactive' }),
  reconciling: row({ assigned: 'reconciling', reconciled: 'stable', rejoin: 'preparing', suspended: 'inactive' }),
  stable: row({ assigned: 'reconciling', reconciled: 'stable', rejoin: 'preparing', suspended: 'inactive' }),
  closed: row({ closed: 'closed' }),
};

function row(of: Partial<Record<MemberEvent, MemberState>>): Record<MemberEvent, MemberState | undefined> {
  const none = { start: undefined, prepared: undefined, joined: undefined, assigned: undefined };
  return { ...none, reconciled: undefined, rejoin: undefined, suspended: undefined, closed: 'closed', ...of };
}

export function nextState(state: MemberState, event: MemberEvent): MemberState {
  const next = NEXT[state][event];
  assert(next !== undefined, `unexpected event ${event} for a member in state ${state}`);
  return next;
}
