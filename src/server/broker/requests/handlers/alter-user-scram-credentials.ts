/** AlterUserScramCredentials (51), version 0. The controller handles it. */
import { alterUserScramCredentials } from '../../../../common/protocol/apis/alter-user-scram-credentials.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleAlterUserScramCredentials = ({ controller }: BrokerServices) =>
  handler(
    alterUserScramCredentials,
    [onCluster(Operation.alter)],
    (request) => controller.alterScramCredentials(request),
    { forController: true },
  );
