/**
 * StreamsGroupTopologyDescriptionUpdate (93), version 0. Kafka passes the description to a Java plug-in. Without one,
 * no heartbeat response asks for a description, and the request is rejected.
 */
import { streamsGroupTopologyDescriptionUpdate } from '../../../../common/protocol/apis/streams-group-topology-description-update.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { handler } from '../handler.ts';
import { onGroup } from '../required-permissions.ts';

export const handleStreamsGroupTopologyDescriptionUpdate = () =>
  handler(streamsGroupTopologyDescriptionUpdate, [onGroup(Operation.read)], () => ({
    errorCode: ErrorCode.UNSUPPORTED_VERSION,
    errorMessage: 'This broker does not store descriptions of topologies.',
  }));
