/**
 * Permissions and quotas of the users who declared schedules. They are enforced without a connection, because none is
 * open when a job is due.
 */
import type { ScheduleOwner } from '../../common/protocol/state/job-state-record.ts';
import type { AclAuthorizer } from '../../common/security/acl-authorizer.ts';
import { ResourceType } from '../../common/security/acl-types.ts';
import { Operation } from '../../common/security/operations.ts';
import { formatPrincipal, parsePrincipal, userPrincipal } from '../../common/security/principal.ts';
import type { ScheduleUser } from '../queues/jobs/schedules.ts';
import { keptClientId } from './quotas/client-quotas.ts';
import { clientAddressOf, principalOf } from './requests/connection-principal.ts';
import type { RequestContext } from './requests/handler.ts';
import type { BrokerServices } from './services.ts';

export function scheduleOwnerOf({ connection, header }: RequestContext): ScheduleOwner {
  return {
    principal: formatPrincipal(principalOf(connection)),
    host: clientAddressOf(connection),
    clientId: keptClientId(header.clientId),
  };
}

/** ACLs are evaluated as if the owner were declaring the schedule again from the same address. */
export function scheduleUserOf(
  { accessControl, clientQuotas }: Pick<BrokerServices, 'accessControl' | 'clientQuotas'>,
  { principal: text, host, clientId }: ScheduleOwner,
  topic: string,
): ScheduleUser {
  const principal = parsePrincipal(text) ?? userPrincipal('');
  let decidedBy: AclAuthorizer | undefined;
  let isAllowed = true;
  return {
    quota: clientQuotas.writeQuotaOf({ user: principal.name, clientId }),
    mayWrite() {
      const { authorizer } = accessControl;
      if (authorizer !== undefined && authorizer !== decidedBy) {
        decidedBy = authorizer;
        ({ isAllowed } = authorizer.decide({ principal, host }, Operation.write, ResourceType.topic, topic));
      }
      return isAllowed;
    },
  };
}
