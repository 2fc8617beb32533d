/** ShareAcknowledge (79), versions 1-2: acknowledges records without a fetch, renews locks from 2, and closes sessions. */
import { shareAcknowledge } from '../../../../common/protocol/apis/share-acknowledge.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { shareError } from '../../../queues/group-partition/acknowledgement-batches.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { checkMember, isError, messageFor, rejection, ShareRequest } from '../share-requests.ts';
import { CLOSING_EPOCH, OPENING_EPOCH } from '../share-sessions.ts';

export const handleShareAcknowledge = (services: BrokerServices) =>
  handler(shareAcknowledge, 'checked by the handler', (request, context) => {
    const member = checkMember(services, request, context);
    if (isError(member)) return rejection(member);
    const epoch = request.shareSessionEpoch;
    if (epoch === OPENING_EPOCH) {
      return rejection(shareError(ErrorCode.INVALID_SHARE_SESSION_EPOCH, 'Only ShareFetch can open a share session.'));
    }
    const session = services.queues.sessions.resume(member.groupId, member.memberId, epoch, context.connection);
    if (isError(session)) return rejection(session);
    const served = new ShareRequest(services, session, context);
    const writes = served.acknowledge(request);
    if (epoch === CLOSING_EPOCH) services.queues.sessions.close(session, 'closed');
    const respond = () =>
      served.response((result, currentLeader) => ({
        partitionIndex: result.partitionIndex,
        errorCode: result.acknowledgeError?.errorCode ?? ErrorCode.NONE,
        errorMessage: messageFor(result.acknowledgeError),
        currentLeader,
        queue: served.queueStatusOf(result),
      }));
    return writes.length === 0 ? respond() : Promise.all(writes).then(respond);
  });
