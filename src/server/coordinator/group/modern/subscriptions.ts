/**
 * Counts the subscriptions of a group by topic and pattern. The group keeps one instance; a request that changes a
 * member works on a copy.
 */
import { type ModernMember, patternOf } from './member.ts';

/** The topics that match a pattern. */
export interface ResolvedPattern {
  readonly topics: ReadonlySet<string>;
  /** Offset of the metadata image in which the topics were matched. */
  readonly version: number;
  /** Wall-clock time of the match. */
  readonly timestamp: number;
}

interface TopicCount {
  /** Number of members that subscribe to the topic by name. */
  readonly names: number;
  /** Number of resolved patterns that match the topic. */
  readonly patterns: number;
}

const NO_COUNT: TopicCount = { names: 0, patterns: 0 };

export class Subscriptions {
  readonly #topics: Map<string, TopicCount>;
  /** Number of members by pattern. */
  readonly #patterns: Map<string, number>;

  constructor(from?: Subscriptions) {
    this.#topics = new Map(from === undefined ? [] : from.#topics);
    this.#patterns = new Map(from === undefined ? [] : from.#patterns);
  }

  has(topic: string): boolean {
    return this.#topics.has(topic);
  }

  topics(): Iterable<string> {
    return this.#topics.keys();
  }

  patterns(): ReadonlyMap<string, number> {
    return this.#patterns;
  }

  subscribers(pattern: string): number {
    return this.#patterns.get(pattern) ?? 0;
  }

  /** Updates the counts when a member joins (`before` is undefined), changes, or leaves (`after` is undefined). */
  replace(before: ModernMember | undefined, after: ModernMember | undefined): void {
    for (const topic of before?.subscribedTopicNames ?? []) this.#count(topic, -1, 0);
    for (const topic of after?.subscribedTopicNames ?? []) this.#count(topic, 1, 0);
    const old = patternOf(before);
    const now = patternOf(after);
    if (old !== undefined) this.#countPattern(old, -1);
    if (now !== undefined) this.#countPattern(now, 1);
  }

  /** Updates the counts when a pattern is resolved, changes its topics or is deleted. */
  resolve(before: ResolvedPattern | undefined, after: ResolvedPattern | undefined): void {
    for (const topic of before?.topics ?? []) this.#count(topic, 0, -1);
    for (const topic of after?.topics ?? []) this.#count(topic, 0, 1);
  }

  /** Whether all members subscribe to the same topics. May return false if members use both names and patterns. */
  isHomogeneous(members: number): boolean {
    if (this.#patterns.size === 0) {
      for (const { names } of this.#topics.values()) if (names !== members) return false;
      return true;
    }
    const [count] = this.#patterns.values();
    if (count !== members) return false;
    for (const { names, patterns } of this.#topics.values()) if (patterns !== 1 || names > 0) return false;
    return true;
  }

  #count(topic: string, names: number, patterns: number): void {
    const old = this.#topics.get(topic) ?? NO_COUNT;
    const now = { names: Math.max(0, old.names + names), patterns: Math.max(0, old.patterns + patterns) };
    if (now.names === 0 && now.patterns === 0) this.#topics.delete(topic);
    else this.#topics.set(topic, now);
  }

  #countPattern(pattern: string, change: number): void {
    const count = (this.#patterns.get(pattern) ?? 0) + change;
    if (count <= 0) this.#patterns.delete(pattern);
    else this.#patterns.set(pattern, count);
  }
}
