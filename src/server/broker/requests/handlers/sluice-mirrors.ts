/** SluiceMirrors (21360), SluiceAlterMirror (21361) and SluiceMirrorPeer (21362), version 0. */

import {
  onlyDescribes,
  type SluiceAlterMirrorRequest,
  sluiceAlterMirror,
  sluiceMirrorPeer,
  sluiceMirrors,
} from '../../../../common/protocol/apis/sluice-mirrors.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { PRIVATE_LOG_KEY } from '../../../config/mirrors.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { needsMark, servesMetadataToClients, whyMetadataStaysOpen } from '../private-metadata.ts';
import { onCluster } from '../required-permissions.ts';

export const handleSluiceMirrors = (services: BrokerServices) =>
  handler(
    sluiceMirrors,
    [
      onCluster(Operation.alter, { appliesTo: ({ action }) => !onlyDescribes(action) }),
      onCluster(Operation.describe, { appliesTo: ({ action }) => onlyDescribes(action) }),
    ],
    (request) => services.mirrors.respondToClient(request),
    { onlyForSluice: true },
  );

export const handleSluiceAlterMirror = (services: BrokerServices) =>
  handler(
    sluiceAlterMirror,
    [onCluster(Operation.clusterAction)],
    async (request) => {
      const { frame, revision } = request;
      const isPlan = frame !== null && revision === 0;
      const rejection = isPlan ? undefined : await alterMirror(services, request);
      if (rejection === undefined && frame !== null) return services.mirrors.respondAsController(frame, revision);
      return { errorCode: ErrorCode.NONE, ...rejection, body: Buffer.alloc(0) };
    },
    { interBroker: true, onlyForSluice: true },
  );

/**
 * Handled here because only this node knows its listeners. `PRIVATE_LOG_KEY` without a value only asks whether
 * credentials could be stored.
 */
async function alterMirror(services: BrokerServices, request: SluiceAlterMirrorRequest) {
  const [key] = request.keys;
  if (key?.name !== PRIVATE_LOG_KEY) {
    // The change may remove the credentials from the image, but not from the log.
    const mark = { ...request, keys: [{ name: PRIVATE_LOG_KEY, value: 'true' }], topics: [] };
    const rejection = needsMark(services) ? await services.controller.alterMirror(mark) : undefined;
    return rejection ?? services.controller.alterMirror(request);
  }
  if (!servesMetadataToClients(services)) return undefined;
  const errorMessage = whyMetadataStaysOpen(services);
  if (errorMessage !== undefined) return { errorCode: ErrorCode.POLICY_VIOLATION, errorMessage };
  return key.value === null ? undefined : services.controller.alterMirror(request);
}

export const handleSluiceMirrorPeer = (services: BrokerServices) =>
  handler(
    sluiceMirrorPeer,
    [onCluster(Operation.clusterAction)],
    (request) => services.mirrors.respondToPeer(request),
    { onlyForSluice: true },
  );
