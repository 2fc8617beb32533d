/** Records the responses that consumers receive and checks the invariants of groups and committed offsets. */
import assert from 'node:assert/strict';
import { ErrorCode, errorName } from '../../../../common/protocol/error-codes.ts';

/** Errors that a consumer can expect and handle. */
const EXPECTED: ReadonlySet<number> = new Set([
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.FENCED_INSTANCE_ID,
  ErrorCode.GROUP_ID_NOT_FOUND,
]);

export class GroupInvariantChecker {
  /** Number of requests without a response. */
  pending = 0;
  rebalances = 0;
  ownerships = 0;
  /** Assignments that leaders sent, by generation. */
  readonly #assignments = new Map<number, ReadonlyMap<string, string>[]>();
  readonly #owners = new Map<number, Map<string, string>>();
  #newestOwned = -1;
  #lastAcknowledged = -1;
  #nextOffset = 0;
  readonly #issuedIn = new Map<number, { readonly generation: number; readonly newestOwned: number }>();

  requestSent(): void {
    this.pending++;
  }

  responseReceived(): void {
    this.pending--;
  }

  joined(name: string, memberId: string, generation: number): void {
    this.rebalances++;
    assert.ok(memberId !== '', `${name} has a member id`);
    assert.ok(generation >= this.#newestOwned, `${name} joined generation ${generation} after ${this.#newestOwned}`);
  }

  assignmentSent(generation: number, assignments: readonly { memberId: string; assignment: Buffer }[]): void {
    const all = this.#assignments.get(generation) ?? [];
    this.#assignments.set(generation, all);
    all.push(new Map(assignments.map(({ memberId, assignment }) => [memberId, String(assignment)])));
  }

  /** Checks that the assignments of a generation's members come from one leader. */
  assignmentReceived(received: {
    readonly name: string;
    readonly memberId: string;
    readonly generation: number;
    readonly assignment: string;
  }): void {
    const { memberId, generation, assignment } = received;
    this.ownerships++;
    const owners = this.#owners.get(generation) ?? new Map<string, string>();
    this.#owners.set(generation, owners);
    owners.set(memberId, assignment);
    const isFromOneLeader = (this.#assignments.get(generation) ?? []).some((all) =>
      [...owners].every(([each, mine]) => (all.get(each) ?? this.#assignmentOfReplaced(all, mine)) === mine),
    );
    assert.ok(
      isFromOneLeader,
      `generation ${generation}: ${JSON.stringify([...owners])} does not match the assignment of one leader`,
    );
    assert.ok(generation >= this.#newestOwned, `an assignment of generation ${generation} after ${this.#newestOwned}`);
    this.#newestOwned = generation;
  }

  /** A static member with a new member id has the assignment that the leader sent for the old one. */
  #assignmentOfReplaced(all: ReadonlyMap<string, string>, assignment: string): string | undefined {
    return all.values().find((each) => each === assignment);
  }

  /** Checks that no two members of the same generation own a partition. */
  checkUniqueOwners(
    members: readonly { readonly name: string; readonly generation: number; readonly owned: readonly number[] }[],
  ): void {
    const byGeneration = new Map<string, string>();
    for (const { name, generation, owned } of members) {
      for (const partition of owned) {
        const other = byGeneration.get(`${generation}/${partition}`);
        assert.equal(other, undefined, `${name} and ${other} own partition ${partition} in generation ${generation}`);
        byGeneration.set(`${generation}/${partition}`, name);
      }
    }
  }

  /** Returns the offset for the next commit. Offsets only increase. */
  nextOffset(generation: number): number {
    const offset = this.#nextOffset++;
    this.#issuedIn.set(offset, { generation, newestOwned: this.#newestOwned });
    return offset;
  }

  commitCompleted(offset: number, errorCode: number): void {
    if (errorCode !== ErrorCode.NONE) return;
    const { generation, newestOwned } = this.#issuedIn.get(offset)!;
    assert.ok(
      generation >= newestOwned,
      `a commit of generation ${generation} was accepted in generation ${newestOwned}`,
    );
    this.#lastAcknowledged = Math.max(this.#lastAcknowledged, offset);
  }

  /** Checks that the committed offset is the last acknowledged one, or one whose commit was sent later. */
  checkCommittedOffset(offset: number): void {
    assert.ok(offset >= this.#lastAcknowledged, `read ${offset} after ${this.#lastAcknowledged} was acknowledged`);
    assert.ok(offset < this.#nextOffset, `read ${offset}, which no consumer committed`);
  }

  errorReceived(name: string, errorCode: number): void {
    assert.ok(EXPECTED.has(errorCode), `${name} received ${errorName(errorCode as ErrorCode)}`);
  }
}
