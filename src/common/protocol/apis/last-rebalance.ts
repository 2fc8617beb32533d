import { int64, string, struct } from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

/** When and why a group last rebalanced. Only Sluice brokers send it. */
export const lastRebalance = <const V extends string>(versions: V) =>
  struct(
    versions,
    { at: int64(versions), reason: string(versions) },
    { nullable: versions, tag: SLUICE_TAG, default: null },
  );
