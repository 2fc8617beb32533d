/** AlterClientQuotas (49), versions 0-1. The controller handles it. */
import { isIP } from 'node:net';
import {
  type AlterClientQuotasRequest,
  alterClientQuotas,
} from '../../../../common/protocol/apis/alter-client-quotas.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { EntityType } from '../../../../common/security/quotas/quota-names.ts';
import { type ResolveHost, resolveHost } from '../../local-address.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleAlterClientQuotas = ({ controller }: BrokerServices) =>
  handler(
    alterClientQuotas,
    [onCluster(Operation.alterConfigs)],
    async (request) =>
      controller.alterClientQuotas(request, { unknownHosts: await findUnknownHosts(request, resolveHost) }),
    { forController: true },
  );

/** Like Kafka, the broker accepts host names instead of addresses, if they resolve now. */
export async function findUnknownHosts(
  { entries }: Pick<AlterClientQuotasRequest, 'entries'>,
  resolve: ResolveHost,
): Promise<ReadonlySet<string>> {
  const hosts = new Set<string>();
  for (const { entityType, entityName } of entries.flatMap(({ entity }) => entity)) {
    if (entityType === EntityType.ip && entityName !== null && isIP(entityName) === 0) hosts.add(entityName);
  }
  const unknown = new Set<string>();
  await Promise.all([...hosts].map((host) => resolve(host).catch(() => unknown.add(host))));
  return unknown;
}
