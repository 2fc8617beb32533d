/** SluiceReadSchemas (21331) and SluiceWriteSchemas (21332), version 0: sent by brokers to the leader of `_schemas`. */
import { sluiceReadSchemas } from '../../../../common/protocol/apis/sluice-read-schemas.ts';
import { sluiceWriteSchemas } from '../../../../common/protocol/apis/sluice-write-schemas.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

/** The broker that received the user's request has already authorized it. */
const PERMISSIONS = [onCluster(Operation.clusterAction)];

export const handleSluiceReadSchemas = ({ registry }: BrokerServices) =>
  handler(
    sluiceReadSchemas,
    PERMISSIONS,
    (request, { cancellation }) => registry.coordinator.readLog(request, cancellation),
    {
      onlyForSluice: true,
    },
  );

export const handleSluiceWriteSchemas = ({ registry }: BrokerServices) =>
  handler(sluiceWriteSchemas, PERMISSIONS, (request) => registry.coordinator.run(request), { onlyForSluice: true });
