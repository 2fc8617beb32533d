/** Schemas of the records in `__share_group_state` (Kafka 4.4). */
import { STATE_BATCH } from '../apis/state-batch.ts';
import { array, int32, int64, storedRecord, string, uuid } from '../schema.ts';

const KEY = { groupId: string('0'), topicId: uuid('0'), partition: int32('0') };

export const shareSnapshotKey = storedRecord(0, 'ShareSnapshotKey', '0', 'none', KEY);

export const shareSnapshotValue = storedRecord(0, 'ShareSnapshotValue', '0', '0+', {
  snapshotEpoch: int32('0+'),
  stateEpoch: int32('0+'),
  leaderEpoch: int32('0+'),
  startOffset: int64('0+'),
  deliveryCompleteCount: int32('0+', { tag: 0, default: -1 }),
  createTimestamp: int64('0+'),
  writeTimestamp: int64('0+'),
  stateBatches: array('0+', STATE_BATCH),
});

export const shareUpdateKey = storedRecord(1, 'ShareUpdateKey', '0', 'none', KEY);

export const shareUpdateValue = storedRecord(1, 'ShareUpdateValue', '0', '0+', {
  snapshotEpoch: int32('0+'),
  leaderEpoch: int32('0+'),
  startOffset: int64('0+'),
  deliveryCompleteCount: int32('0+', { tag: 0, default: -1 }),
  stateBatches: array('0+', STATE_BATCH),
});
