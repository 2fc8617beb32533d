import type { ProducerId, Timestamp } from '../base/units.ts';
import { buildBatch } from './builder.ts';
import { ControlType, controlKey, endTransactionValue } from './control.ts';

/** Ends a producer's transaction in one partition. */
export interface TransactionMarker {
  readonly producerId: ProducerId;
  readonly producerEpoch: number;
  readonly committed: boolean;
  readonly coordinatorEpoch: number;
}

/** Builds the control batch of a marker. */
export function buildMarker(marker: TransactionMarker, timestamp: Timestamp): Buffer {
  const { producerId, producerEpoch, committed, coordinatorEpoch } = marker;
  const key = controlKey(committed ? ControlType.COMMIT : ControlType.ABORT);
  const records = [{ key, value: endTransactionValue(coordinatorEpoch), timestamp }];
  return buildBatch({ producerId, producerEpoch, transactional: true, control: true, records });
}
