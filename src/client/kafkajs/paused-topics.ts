/** The topics and partitions that a program has paused. They stay paused when partitions are assigned again. */

import type { TopicPartition } from '../../common/base/units.ts';
import type { PausedTopic } from './kafkajs-arguments.ts';
import { numberOr } from './loose-values.ts';

interface PausedState {
  readonly isWhole: boolean;
  /** The paused partitions, or those that have been resumed if the whole topic is paused. */
  readonly partitions: Set<number>;
}

export class PausedTopics {
  readonly #topics = new Map<string, PausedState>();

  pause({ topic, partitions }: PausedTopic): void {
    if (partitions === undefined) this.#topics.set(topic, { isWhole: true, partitions: new Set() });
    else this.#change(topic, partitions, true);
  }

  resume({ topic, partitions }: PausedTopic): void {
    if (partitions === undefined) this.#topics.delete(topic);
    else this.#change(topic, partitions, false);
  }

  #change(topic: string, partitions: readonly number[], mustPause: boolean): void {
    const state = this.#topics.get(topic) ?? { isWhole: false, partitions: new Set() };
    for (const partition of partitions.map((each) => numberOr(each, -1))) {
      if (mustPause === state.isWhole) state.partitions.delete(partition);
      else state.partitions.add(partition);
    }
    this.#topics.set(topic, state);
  }

  includes({ topic, partition }: TopicPartition): boolean {
    const state = this.#topics.get(topic);
    return state !== undefined && state.isWhole !== state.partitions.has(partition);
  }

  clear(): void {
    this.#topics.clear();
  }
}
