/** WriteTxnMarkers (27), versions 1-2: the transaction coordinator ends transactions in the partitions that this broker leads. */

import { writeTxnMarkers } from '../../../../common/protocol/apis/write-txn-markers.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleWriteTxnMarkers = ({ markerWriter }: BrokerServices) =>
  handler(writeTxnMarkers, [onCluster(Operation.clusterAction, { orOnCluster: Operation.alter })], ({ markers }) =>
    markerWriter.write(markers),
  );
