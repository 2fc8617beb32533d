/** SluiceRecordSchemaIds (21338), version 0: the leader of `_schemas` tells the controller the highest ids. */
import { sluiceRecordSchemaIds } from '../../../../common/protocol/apis/sluice-record-schema-ids.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleSluiceRecordSchemaIds = (services: BrokerServices) =>
  handler(
    sluiceRecordSchemaIds,
    [onCluster(Operation.clusterAction)],
    (request) => services.controller.recordSchemaIds(request),
    { interBroker: true, onlyForSluice: true },
  );
