/** Random choices that the steps of a simulated cluster share. */
import type { Random } from '../../src/common/base/random.ts';

export const MAX_DOWN_MS = 6000;
export const MAX_FAULT_MS = 7000;

/** How long a node stays down. */
export function randomDownMs(random: Random): number {
  return 50 + Math.floor(random.fraction() ** 2 * MAX_DOWN_MS);
}

/** How long a fault lasts. */
export function randomFaultMs(random: Random): number {
  return 50 + Math.floor(random.fraction() ** 2 * MAX_FAULT_MS);
}

/** Undefined if there are no items. */
export function oneOf<Item>(items: readonly Item[], random: Random): Item | undefined {
  return items[random.below(items.length)];
}

export function shuffled<Item>(items: readonly Item[], random: Random): Item[] {
  return items
    .map((item) => ({ item, order: random.fraction() }))
    .sort((left, right) => left.order - right.order)
    .map(({ item }) => item);
}
