/** SluiceExportUsers (21327) and SluiceImportUsers (21328), version 0: SCRAM credentials for backups. */
import {
  type SluiceExportUsersResponse,
  sluiceExportUsers,
} from '../../../../common/protocol/apis/sluice-export-users.ts';
import { sluiceImportUsers } from '../../../../common/protocol/apis/sluice-import-users.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { formatPrincipal, parseSuperUsers } from '../../../../common/security/principal.ts';
import type { BrokerServices } from '../../services.ts';
import { principalOf } from '../connection-principal.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

/**
 * The keys allow offline password guessing and impersonating a broker, so only super users can export them. Neither an
 * ACL nor the absence of an authorizer grants access.
 */
export const handleSluiceExportUsers = (services: BrokerServices) =>
  handler(
    sluiceExportUsers,
    'checked by the handler',
    (_request, { connection }): SluiceExportUsersResponse => {
      const principal = principalOf(connection);
      const isSuperUser = parseSuperUsers(services.config().get('super.users')).includes(formatPrincipal(principal));
      if (!isSuperUser || principal.tokenAuthenticated) {
        return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, credentials: [] };
      }
      const credentials = [...services.quorum.image().security.scramCredentials.values()];
      return { errorCode: ErrorCode.NONE, credentials };
    },
    { onlyForSluice: true },
  );

export const handleSluiceImportUsers = ({ controller }: BrokerServices) =>
  handler(sluiceImportUsers, [onCluster(Operation.alter)], (request) => controller.importScramCredentials(request), {
    forController: true,
    onlyForSluice: true,
  });
