/**
 * What an option does. An option that Sluice does not implement is `ignored` if that makes no difference to users, and
 * `refused` if its value would promise security, cluster membership or durability that the broker does not provide. A
 * refused value fails startup.
 */

export type Effect =
  /** The option has an effect. */
  | { readonly kind: 'honoured' }
  | {
      readonly kind: 'ignored';
      /** Whether a later version will support the option. */
      readonly planned: boolean;
      /** The reason, as a clause after "because". */
      readonly why: string;
    }
  | {
      readonly kind: 'refused';
      readonly planned: boolean;
      /** Values that match what the broker does. An unset option is always accepted. */
      readonly accepted: readonly string[];
      /** Why other values are rejected, as a clause that follows "because". */
      readonly why: string;
      /** What to do instead, as one sentence. */
      readonly remedy: string;
    };

export const HONOURED: Effect = { kind: 'honoured' };

/** An option for something that does not exist in Sluice. */
export function ignored(why: string): Effect {
  return { kind: 'ignored', planned: false, why };
}

/** An option of a feature that is not supported yet. */
export function ignoredYet(why: string): Effect {
  return { kind: 'ignored', planned: true, why };
}

export function refused(spec: {
  readonly accepted?: readonly string[];
  readonly planned?: boolean;
  readonly why: string;
  readonly remedy: string;
}): Effect {
  return { kind: 'refused', planned: false, accepted: [''], ...spec };
}

/** Returns why a value is rejected and what to do, or undefined. The text follows `name=value: ` in a message. */
export function rejectionOf(effect: Effect, text: string): string | undefined {
  if (effect.kind !== 'refused') return undefined;
  const value = text.trim().toLowerCase();
  if (effect.accepted.some((accepted) => accepted.toLowerCase() === value)) return undefined;
  return `refused because ${effect.why}. ${effect.remedy}`;
}
