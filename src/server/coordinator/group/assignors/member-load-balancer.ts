import { pushAll } from '../../../../common/base/collections/push-all.ts';

/**
 * Selects the least loaded subscriber of a topic to receive a partition, and the most loaded one to give a partition
 * up. Members are sorted by load. One range of equally loaded members grows from the left, another one from the right:
 *
 *             least                     most
 *             loaded                    loaded
 *             range                     range
 *             [....-> ]    ##       [  <-...]  ##     excluded: no partition of this topic left
 *             [#######] ## ##   ##  [#######]  ##
 *             +--------------------------------------> members
 *
 * Each selection takes constant time. The members are balanced when the loads of the two ranges differ by one or less.
 */
export class MemberLoadBalancer {
  /** Number of partitions by member index. The caller updates it when it moves a partition. */
  readonly #loads: Int32Array;
  readonly #sorted: number[] = [];
  /** The least loaded range is [0, #lowEnd). */
  #lowEnd = 0;
  #lowLevel = 0;
  #lowNext = 0;
  /** The most loaded range is [#highStart, #highEnd). */
  #highStart = 0;
  #highEnd = 0;
  #highLevel = 0;
  #highNext = 0;

  constructor(loads: Int32Array) {
    this.#loads = loads;
  }

  /** Starts with the given members, at least one. Returns the difference between the highest and the lowest load. */
  start(members: readonly number[]): number {
    const sorted = this.#sorted;
    const loads = this.#loads;
    sorted.length = 0;
    pushAll(sorted, members);
    sorted.sort((left, right) => loads[left]! - loads[right]! || left - right);
    const lowest = loads[sorted[0]!]!;
    const highest = loads[sorted.at(-1)!]!;
    this.#lowEnd = 0;
    this.#lowLevel = lowest - 1;
    this.#lowNext = 0;
    this.#highStart = sorted.length;
    this.#highEnd = sorted.length;
    this.#highLevel = highest + 1;
    this.#highNext = sorted.length - 1;
    return highest - lowest;
  }

  /** Returns the least loaded member. The caller must then assign a partition to it. */
  nextLeastLoaded(): number {
    if (this.#lowNext >= this.#lowEnd) {
      this.#lowLevel++;
      while (this.#lowEnd < this.#sorted.length && this.#loadAt(this.#lowEnd) === this.#lowLevel) this.#lowEnd++;
      this.#lowNext = 0;
    }
    return this.#sorted[this.#lowNext++]!;
  }

  /** Returns the most loaded member, or undefined if all members are excluded. */
  nextMostLoaded(): number | undefined {
    if (this.#highNext < this.#highStart) {
      if (this.#highEnd <= this.#highStart && this.#highStart > 0) {
        // Every member of the range is excluded. Continue with the next lower load that a member has.
        this.#highLevel = this.#loadAt(this.#highStart - 1);
      } else {
        this.#highLevel--;
      }
      while (this.#highStart > 0 && this.#loadAt(this.#highStart - 1) === this.#highLevel) this.#highStart--;
      this.#highNext = this.#highEnd - 1;
    }
    if (this.#highNext < 0) return undefined;
    return this.#sorted[this.#highNext--]!;
  }

  /** Excludes the member that `nextMostLoaded` returned last, because it has no partition of this topic left. */
  excludeMostLoaded(): void {
    const index = this.#highNext + 1;
    const last = this.#highEnd - 1;
    const excluded = this.#sorted[index]!;
    this.#sorted[index] = this.#sorted[last]!;
    this.#sorted[last] = excluded;
    this.#highEnd--;
  }

  isBalanced(): boolean {
    return this.#highLevel - this.#lowLevel <= 1;
  }

  #loadAt(index: number): number {
    return this.#loads[this.#sorted[index]!]!;
  }
}
