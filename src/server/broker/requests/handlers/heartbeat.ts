/** Heartbeat (12), versions 0-4: a member stays in its group, and learns about a rebalance. */

import { heartbeat } from '../../../../common/protocol/apis/heartbeat.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { memberConnectionOf } from '../group-client.ts';
import { handler } from '../handler.ts';
import { onGroup } from '../required-permissions.ts';

export const handleHeartbeat = (services: BrokerServices) =>
  handler(heartbeat, [onGroup(Operation.read)], (request, { connection }) =>
    services.groups.heartbeat(request, memberConnectionOf(connection)),
  );
