/** SluiceReadSchemas (21331) and SluiceWriteSchemas (21332), version 0: brokers ask the leader of `_schemas`. */
import { sluiceReadSchemas } from '../../../../common/protocol/apis/sluice-read-schemas.ts';
import { sluiceWriteSchemas } from '../../../../common/protocol/apis/sluice-write-schemas.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../rights.ts';

/** The broker that a user asks has checked that user's rights. */
const RIGHTS = [onCluster(Operation.clusterAction)];

export const handleSluiceReadSchemas = ({ registry }: BrokerServices) =>
  handler(
    sluiceReadSchemas,
    RIGHTS,
    (request, { cancellation }) => registry.coordinator.readLog(request, cancellation),
    {
      onlyForSluice: true,
    },
  );

export const handleSluiceWriteSchemas = ({ registry }: BrokerServices) =>
  handler(sluiceWriteSchemas, RIGHTS, (request) => registry.coordinator.run(request), { onlyForSluice: true });
