import { int8, int16, int64 } from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

/** A range of offsets in the state of a share partition, in requests and in stored records. */
export const STATE_BATCH = {
  firstOffset: int64('0+'),
  lastOffset: int64('0+'),
  deliveryState: int8('0+'),
  deliveryCount: int16('0+'),
  /** The wall-clock time before which the records are not delivered. */
  notBeforeMs: int64('0+', { tag: SLUICE_TAG, default: -1, ignorable: true }),
};
