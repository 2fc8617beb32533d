/**
 * Consumers for random tests on simulated time. They join, lead, commit and leave, and may hang, die, or come back as a
 * new or as the same static member. A `GroupInvariantChecker` checks all responses.
 */
import type { Random } from '../../../../common/base/random.ts';
import type { JoinGroupResponse } from '../../../../common/protocol/apis/join-group.ts';
import type { SyncGroupResponse } from '../../../../common/protocol/apis/sync-group.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import {
  CLIENT,
  commitRequest,
  joinRequest,
  type SimulatedGroupBroker,
  subscription,
  syncRequest,
  TEST_TOPIC,
} from '../simulated-group-broker.test-support.ts';
import type { GroupInvariantChecker } from './group-invariant-checker.test-support.ts';

export const PARTITIONS = 6;
const HEARTBEAT_MS = 3000;
export const SESSION_MS = 10_000;
export const REBALANCE_MS = 15_000;

/**
 * A `hanging` consumer is busy with its records while its heartbeats continue. It does not react to a rebalance and may
 * still commit offsets of the partitions that it owned.
 */
type Phase = 'outside' | 'joining' | 'member' | 'hanging';

export class RandomConsumer {
  readonly name: string;
  readonly instanceId: string | null;
  phase: Phase = 'outside';
  memberId = '';
  generation = -1;
  owned: readonly number[] = [];
  canHang = true;
  readonly #broker: SimulatedGroupBroker;
  readonly #checker: GroupInvariantChecker;
  readonly #random: Random;
  /** Responses to requests of an earlier incarnation are ignored. */
  #incarnation = 0;
  #lastBeatMs = 0;
  #metadata = 0;

  constructor(name: string, instanceId: string | null, broker: SimulatedGroupBroker, checker: GroupInvariantChecker) {
    this.name = name;
    this.instanceId = instanceId;
    this.#broker = broker;
    this.#checker = checker;
    this.#random = broker.random;
  }

  /** Takes one random action. */
  act(): void {
    const dice = this.#random.fraction();
    if (this.phase === 'outside') {
      if (dice < 0.7) this.join();
    } else if (dice < 0.04) {
      this.die();
    } else if (this.phase === 'hanging') {
      if (dice < 0.12) this.wake();
      else if (dice < 0.5) this.commit();
    } else if (this.phase === 'member') {
      if (dice < 0.08) this.leave();
      else if (dice < 0.11) this.hang();
      else if (dice < 0.16) this.join();
      else if (dice < 0.5) this.commit();
    }
  }

  hang(): void {
    this.#incarnation++;
    this.phase = 'hanging';
  }

  wake(): void {
    this.phase = 'outside';
    this.owned = [];
  }

  /** Joins or sends a heartbeat if it is time to. */
  tick(): void {
    if (this.phase === 'outside') this.join();
    else if (this.phase !== 'joining' && this.#broker.clock.monotonicMs() - this.#lastBeatMs >= HEARTBEAT_MS)
      this.beat();
  }

  join(): void {
    const incarnation = this.#begin();
    const { memberId, instanceId: groupInstanceId } = this;
    const times = { sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: REBALANCE_MS };
    if (this.#random.below(5) === 0) this.#metadata++;
    const metadata = Buffer.concat([subscription([TEST_TOPIC]), Buffer.from(String(this.#metadata))]);
    const request = joinRequest({ memberId, groupInstanceId, ...times, protocols: [{ name: 'range', metadata }] });
    this.#checker.requestSent();
    void this.#broker.coordinator.joinGroup(request, CLIENT).then((response) => {
      this.#checker.responseReceived();
      if (this.#incarnation === incarnation) this.#handleJoin(response);
    });
  }

  #handleJoin(response: JoinGroupResponse): void {
    switch (response.errorCode) {
      case ErrorCode.NONE: {
        const generation = response.generationId!;
        this.#checker.joined(this.name, response.memberId, generation);
        this.memberId = response.memberId;
        this.generation = generation;
        if (this.#random.below(15) === 0 && this.canHang) this.hang();
        else this.#sync(response);
        return;
      }
      case ErrorCode.MEMBER_ID_REQUIRED:
        this.memberId = response.memberId;
        this.join();
        return;
      default:
        this.#handleError(response.errorCode!);
    }
  }

  #sync({ leader, memberId, members }: JoinGroupResponse): void {
    const incarnation = this.#incarnation;
    const { generation } = this;
    const assignments = leader === memberId ? this.#assign(members.map((member) => member.memberId)) : [];
    if (assignments.length > 0) this.#checker.assignmentSent(generation, assignments);
    const request = syncRequest({ memberId, generationId: generation, groupInstanceId: this.instanceId, assignments });
    this.#checker.requestSent();
    void this.#broker.coordinator.syncGroup(request).then((response) => {
      this.#checker.responseReceived();
      if (this.#incarnation === incarnation) this.#handleSync(response);
    });
  }

  #assign(memberIds: readonly string[]): { memberId: string; assignment: Buffer }[] {
    const shift = this.#random.below(memberIds.length);
    return memberIds.map((memberId, at) => {
      const mine = [];
      for (let partition = 0; partition < PARTITIONS; partition++) {
        if ((partition + shift) % memberIds.length === at) mine.push(partition);
      }
      return { memberId, assignment: Buffer.from(mine.join(',')) };
    });
  }

  #handleSync(response: SyncGroupResponse): void {
    if (response.errorCode !== ErrorCode.NONE) {
      this.#handleError(response.errorCode!);
      return;
    }
    const text = String(Buffer.from(response.assignment));
    this.owned = text === '' ? [] : text.split(',').map(Number);
    this.phase = 'member';
    this.#lastBeatMs = this.#broker.clock.monotonicMs();
    this.#checker.assignmentReceived({
      name: this.name,
      memberId: this.memberId,
      generation: this.generation,
      assignment: text,
    });
  }

  beat(): void {
    const incarnation = this.#incarnation;
    const { memberId, generation: generationId, instanceId: groupInstanceId } = this;
    this.#lastBeatMs = this.#broker.clock.monotonicMs();
    this.#checker.requestSent();
    void this.#broker.coordinator
      .heartbeat({ groupId: 'g', memberId, generationId, groupInstanceId })
      .then((answer) => {
        this.#checker.responseReceived();
        if (this.#incarnation === incarnation && answer.errorCode !== ErrorCode.NONE)
          this.#handleError(answer.errorCode!);
      });
  }

  commit(): void {
    const incarnation = this.#incarnation;
    const { memberId, generation, instanceId: groupInstanceId } = this;
    const offset = this.#checker.nextOffset(generation);
    const committer = { memberId, groupInstanceId, generationIdOrMemberEpoch: generation };
    this.#checker.requestSent();
    void this.#broker.coordinator.commitOffsets(commitRequest(offset, committer), 9).then((answer) => {
      this.#checker.responseReceived();
      const { errorCode } = answer.topics[0]!.partitions[0]!;
      this.#checker.commitCompleted(offset, errorCode!);
      if (this.#incarnation === incarnation && errorCode !== ErrorCode.NONE) this.#handleError(errorCode!);
    });
  }

  leave(): void {
    const { memberId, instanceId: groupInstanceId } = this;
    this.#checker.requestSent();
    void this.#broker.coordinator
      .leaveGroup('g', [{ memberId, groupInstanceId }])
      .then(() => this.#checker.responseReceived());
    this.#reset();
  }

  /** The consumer dies without leaving the group. */
  die(): void {
    this.#reset();
  }

  #handleError(errorCode: number): void {
    this.#checker.errorReceived(this.name, errorCode);
    if (this.phase === 'hanging') return;
    this.owned = [];
    this.phase = 'outside';
    const isRemoved = errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.FENCED_INSTANCE_ID;
    if (isRemoved) this.memberId = '';
  }

  #begin(): number {
    this.phase = 'joining';
    this.owned = [];
    return ++this.#incarnation;
  }

  #reset(): void {
    this.#incarnation++;
    this.phase = 'outside';
    this.memberId = '';
    this.owned = [];
  }
}
