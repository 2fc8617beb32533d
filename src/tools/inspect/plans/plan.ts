/**
 * Describes what a change would do. Each kind of change has a function in this directory that builds its plan without
 * side effects. The CLI prints the plan, and the console shows it in a dialog. This file contains only types because
 * browser code imports it.
 */
export interface Plan {
  /**
   * A verb phrase that follows "Would" and is also used in the confirmation prompt: `delete 2 topics and all their
   * records`.
   */
  readonly action: string;
  /** What the action affects. All rows have the same fields. Empty if there is nothing to change. */
  readonly targets?: readonly Target[];
  /**
   * The effects of the action, as complete sentences. They mention no flags or buttons, because both the CLI and the
   * console show them.
   */
  readonly consequences?: readonly string[];
  /**
   * Harmful consequences: who loses data, and who loses read or write access. These are printed in non-interactive runs
   * too.
   */
  readonly warnings?: readonly string[];
  /**
   * Why the change needs a confirmation even in a script, if that depends on the cluster's state: `topic prices is
   * compacted, ...`. The warnings cover it too.
   */
  readonly hazard?: string | undefined;
  /** Why the brokers would reject the change: `you lack the Delete permission on orders`. */
  readonly refusal?: string | undefined;
  /** True if the brokers would reject only some of the targets. The warnings say which. */
  readonly failsInPart?: boolean;
  /** What the action applies to. A confirmation is refused if this changes, so ordinary traffic must not change it. */
  readonly identity?: Identity;
  /** Entries that ordinary traffic may add to the identity, so that a confirmation accepts them. */
  readonly expected?: Identity;
  /** By partition name, the offsets that the confirmed action uses, even if records have arrived since. */
  readonly offsets?: Readonly<Record<string, number>> | undefined;
}

/** Maps a noun phrase, such as `topic orders`, to a JSON value that distinguishes it from a replacement. */
export type Identity = Readonly<Record<string, unknown>>;

/** What a confirmation retains of the plan that the user saw. See preview.ts. */
export interface Preview extends Pick<Plan, 'offsets'> {
  /** A digest of each value in the plan's identity. */
  readonly digests: Readonly<Record<string, string>>;
  /** True if the user saw that the change would be rejected, and none of its consequences. */
  readonly isRejected?: boolean;
}

/** A plan as the console sends it to the page. */
export interface ShownPlan extends Omit<Plan, 'hazard' | 'identity' | 'expected' | 'offsets'> {
  readonly preview: Preview;
}

/** A table row, keyed by column name. Null means unknown. The console serializes a bigint as a string. */
export type Target = Readonly<Record<string, string | number | bigint | boolean | null>>;
