/** CreatePartitions (37), versions 0-3: adds partitions to topics. The controller handles it. */

import { createPartitions } from '../../../../common/protocol/apis/create-partitions.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { withMutationQuota } from '../../quotas/partition-changes.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onTopics } from '../required-permissions.ts';

export const handleCreatePartitions = (services: BrokerServices) =>
  handler(
    createPartitions,
    [onTopics(Operation.alter, 'topics')],
    (request, context) =>
      withMutationQuota(context, createPartitions.since.quotaError, (quota) =>
        services.controller.createPartitions(request, quota),
      ),
    { forController: true },
  );
