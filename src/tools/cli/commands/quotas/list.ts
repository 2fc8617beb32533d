/** `sluice quotas list` */
import { Admin } from '../../../../client/admin/admin.ts';
import type { QuotaEntity } from '../../../../client/admin/quotas.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { printRows, type Row } from '../../output/output.ts';
import { type EntityOptions, entityOf } from './entity.ts';

export async function listQuotas(options: EntityOptions): Promise<void> {
  const filter = entityOf(options);
  await using cluster = await openCluster(options, 'sluice-quotas');
  const found = await new Admin(cluster).describeQuotas(filter);
  const rows = found.flatMap(({ entity, quotas }) =>
    Object.entries(quotas).map(([quota, value]) => ({ ...entityColumns(entity), quota, value })),
  );
  printRows(rows.sort(byColumns), { json: options.json, columns: [...ENTITY_COLUMNS, 'quota', 'value'] });
}

export const ENTITY_COLUMNS = ['user', 'clientId', 'ip'] as const;
/** As in Kafka's tools. */
const DEFAULT = '<default>';

export function entityColumns({ user, clientId, ip }: QuotaEntity) {
  const shown = (name: string | null | undefined): string | null => (name === undefined ? null : (name ?? DEFAULT));
  return { user: shown(user), clientId: shown(clientId), ip: shown(ip) };
}

function byColumns(left: Row, right: Row): number {
  const key = (row: Row): string => JSON.stringify(Object.values(row));
  return key(left) < key(right) ? -1 : 1;
}
