/** SluiceRestoreRecords (21326), version 0: appends the batches of a backup at their offsets. */
import {
  type SluiceRestoreRecordsRequest,
  type SluiceRestoreRecordsResponse,
  sluiceRestoreRecords,
} from '../../../../common/protocol/apis/sluice-restore-records.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { Acknowledgements, ALL_REPLICAS } from '../../../replication/leader/acknowledgements.ts';
import { abortMarkers } from '../../../replication/restored-batches.ts';
import { Deadlines } from '../../../system/scheduling/deadlines.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster, type RequiredPermission } from '../required-permissions.ts';

/** Write alone is not enough, because the batches skip the checks of the topic and contain transaction markers. */
const PERMISSIONS: readonly RequiredPermission[] = [
  onCluster(Operation.alter),
  { operation: Operation.write, resourceType: ResourceType.topic },
];
const MAX_TIMEOUT_MS = 300_000;
const NO_BATCHES = Buffer.alloc(0);

export const handleSluiceRestoreRecords = (services: BrokerServices) => {
  const deadlines = new Deadlines(services.clock);
  return handler(
    sluiceRestoreRecords,
    PERMISSIONS,
    async (request): Promise<SluiceRestoreRecordsResponse> => {
      const { restoreId, startOffset } = request;
      const timeoutMs = Math.min(Math.max(request.timeoutMs, 0), MAX_TIMEOUT_MS);
      const found = services.replicas.findById(request.topicId, request.partition);
      if (typeof found === 'number') return { errorCode: found };
      if (found.policy.isInternal) return { errorCode: ErrorCode.INVALID_TOPIC_EXCEPTION };

      const append = async (batches: Buffer, previousEndOffset: number) => {
        const outcome = found.imported.restore(batches, { restoreId, previousEndOffset });
        if (!outcome.ok) {
          // Clients would retry on CORRUPT_MESSAGE.
          const isDamaged = outcome.errorCode === ErrorCode.CORRUPT_MESSAGE;
          const errorCode = isDamaged ? ErrorCode.INVALID_RECORD : outcome.errorCode;
          return { errorCode, errorMessage: outcome.message, endOffset: -1 };
        }
        const result = { errorCode: ErrorCode.NONE as number, endOffset: outcome.lastOffset + 1 };
        const pending = new Acknowledgements(ALL_REPLICAS);
        pending.add(found, outcome, result);
        await pending.settled(deadlines, timeoutMs);
        return result;
      };

      const appended = await append(request.records ?? NO_BATCHES, request.previousEndOffset);
      if (appended.errorCode !== ErrorCode.NONE || !request.isLast) return appended;
      const markers = abortMarkers(found.log.producers.active(), appended.endOffset);
      const ended = await append(markers, appended.endOffset);
      if (ended.errorCode !== ErrorCode.NONE || startOffset <= 0) return ended;
      const { errorCode } = await found.commits.deleteRecords(startOffset, timeoutMs);
      return { errorCode, endOffset: ended.endOffset };
    },
    { onlyForSluice: true, releaseRequest },
  );
};

function releaseRequest(request: SluiceRestoreRecordsRequest): void {
  request.records = null;
}
