/** Allocates blocks of producer ids to brokers. Each block is allocated once. */
import type { BrokerId, ProducerId } from '../../common/base/units.ts';
import type { AllocateProducerIdsResponse } from '../../common/protocol/apis/allocate-producer-ids.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { newRecord } from '../metadata/records.ts';
import type { Decision } from './pending-image.ts';
import { checkBrokerEpoch } from './registration.ts';

/** Kafka's ProducerIdsBlock. */
const BLOCK_SIZE = 1000;

export function allocateProducerIds(
  image: MetadataImage,
  { brokerId, brokerEpoch }: { readonly brokerId: BrokerId; readonly brokerEpoch: number },
  firstProducerId: ProducerId = 0,
): Decision<AllocateProducerIdsResponse> {
  const stale = checkBrokerEpoch(image, brokerId, brokerEpoch);
  if (stale !== undefined) return rejected(stale.errorCode);
  const first = Math.max(image.producerIds.next, firstProducerId);
  if (!Number.isSafeInteger(first + BLOCK_SIZE)) {
    return rejected(ErrorCode.UNKNOWN_SERVER_ERROR);
  }
  const record = newRecord('producerIds', { brokerId, brokerEpoch, nextProducerId: first + BLOCK_SIZE });
  const result = { errorCode: ErrorCode.NONE, producerIdStart: first, producerIdLen: BLOCK_SIZE };
  return { records: [record], result };
}

function rejected(errorCode: ErrorCode): Decision<AllocateProducerIdsResponse> {
  return { records: [], result: { errorCode, producerIdStart: 0, producerIdLen: 0 } };
}
