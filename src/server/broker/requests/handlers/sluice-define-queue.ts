/** SluiceDefineQueue (21344), version 0: creates or changes a queue. The controller handles all but `validateOnly`. */
import { isQueue } from '../../../../common/config-names/queues.ts';
import {
  type SluiceDefineQueueRequest,
  type SluiceDefineQueueResponse,
  sluiceDefineQueue,
} from '../../../../common/protocol/apis/sluice-define-queue.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Access } from '../../../../common/security/access.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { apiError } from '../../../controller/api-error.ts';
import { checkQueue, isLeaderAskingForCopies } from '../../../controller/queues.ts';
import { topicConfigsOf } from '../../../metadata/image.ts';
import { withMutationQuota } from '../../quotas/partition-changes.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';

const MAX_CONFIGS = 100;
const OLD_CONTROLLER = 'the controller is Apache Kafka or an older Sluice';

export const handleSluiceDefineQueue = (services: BrokerServices) => {
  const isLocal = ({ validateOnly }: SluiceDefineQueueRequest): boolean => validateOnly || hasOldController(services);
  return handler(
    sluiceDefineQueue,
    'checked by the handler',
    (request, context) => {
      const { access } = context;
      const rejection = isLeaderAskingForCopies(request, access) ? undefined : rejectionOf(request, access);
      if (rejection !== undefined) return rejection;
      if (isLocal(request)) return respondLocally(services, request, access);
      return withMutationQuota(context, 0, (quota) => services.controller.defineQueue(request, access, quota));
    },
    { forController: true, onlyForSluice: true, handlesLocally: isLocal, worksWithAnyController: true },
  );
};

function hasOldController({ controllerGateway }: BrokerServices): boolean {
  const versions = controllerGateway.controllerVersions();
  return versions !== undefined && versions(sluiceDefineQueue) === undefined;
}

function respondLocally(
  services: BrokerServices,
  request: SluiceDefineQueueRequest,
  access: Access,
): SluiceDefineQueueResponse {
  const image = services.quorum.image();
  const { clock } = services;
  const movableTimeMs = clock.unmoved === undefined ? -1 : clock.wallMs();
  const checked = { ...checkQueue(image, request, { config: services.config(), access }), movableTimeMs };
  if (checked.isCurrent || !hasOldController(services)) return checked;
  if (!isQueue(topicConfigsOf(image, request.topic))) return { ...checked, whyNot: OLD_CONTROLLER };
  return apiError(ErrorCode.UNSUPPORTED_VERSION, `A queue cannot change while ${OLD_CONTROLLER}.`);
}

function rejectionOf({ topic, groupId, topicConfigs, groupConfigs }: SluiceDefineQueueRequest, access: Access) {
  if (!access.allows(Operation.describe, ResourceType.topic, topic)) {
    return apiError(ErrorCode.TOPIC_AUTHORIZATION_FAILED, `The user lacks Describe permission on the topic ${topic}.`);
  }
  if (groupId !== null && !access.allows(Operation.describe, ResourceType.group, groupId)) {
    return apiError(
      ErrorCode.GROUP_AUTHORIZATION_FAILED,
      `The user lacks Describe permission on the group ${groupId}.`,
    );
  }
  if (groupId === '') return apiError(ErrorCode.INVALID_GROUP_ID, 'The group id must not be empty.');
  const isOfQueue = topicConfigs.every(({ name }) => name.startsWith('sluice.queue.'));
  if (isOfQueue && topicConfigs.length + groupConfigs.length <= MAX_CONFIGS) return undefined;
  return apiError(
    ErrorCode.INVALID_REQUEST,
    `At most ${MAX_CONFIGS} configs are allowed, and topic configs must match sluice.queue.*.`,
  );
}
