/** ElectLeaders (43), versions 0-2: preferred and unclean elections. The controller handles it. */

import { electLeaders } from '../../../../common/protocol/apis/elect-leaders.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleElectLeaders = (services: BrokerServices) =>
  handler(electLeaders, [onCluster(Operation.alter)], (request) => services.controller.electLeaders(request), {
    forController: true,
  });
