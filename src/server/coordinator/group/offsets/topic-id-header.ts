/**
 * The only version of an offset record with an expiry time has no topic id. A record header carries it instead: readers that
 * do not know the header ignore it, and still get the expiry time.
 */
import { uuidFromBytes, uuidToBytes, ZERO_UUID } from '../../../../common/base/uuid.ts';
import type { CoordinatorRecord } from '../../runtime/record-kind.ts';
import type { RecordFormat } from '../../runtime/shard-state.ts';
import { OFFSET_COMMIT } from './committed-offsets.ts';

const HEADER = 'sluice.topic.id';
const TOPIC_ID_VERSION = 4;
const UUID_BYTES = 16;

export function withTopicIdHeader(format: RecordFormat<CoordinatorRecord>): RecordFormat<CoordinatorRecord> {
  return {
    encode(record) {
      const encoded = format.encode(record);
      if (!OFFSET_COMMIT.has(record) || record.version >= TOPIC_ID_VERSION) return encoded;
      if (record.value === null || record.value.topicId === ZERO_UUID) return encoded;
      return { ...encoded, headers: [{ key: HEADER, value: uuidToBytes(record.value.topicId)! }] };
    },
    decode(key, value, headers) {
      const record = format.decode(key, value);
      if (record === undefined || !OFFSET_COMMIT.has(record) || record.value?.topicId !== ZERO_UUID) return record;
      const id = headers?.find((header) => header.key === HEADER)?.value;
      if (id?.length !== UUID_BYTES) return record;
      return { ...record, value: { ...record.value, topicId: uuidFromBytes(id, 0) } };
    },
  };
}
