/** UpdateFeatures (57), versions 0-2: changes the finalized feature levels of the cluster. The controller handles it. */

import { updateFeatures } from '../../../../common/protocol/apis/update-features.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleUpdateFeatures = (services: BrokerServices) =>
  handler(
    updateFeatures,
    [onCluster(Operation.alter)],
    (request, { header }) => services.controller.updateFeatures(request, header.apiVersion),
    {
      forController: true,
    },
  );
