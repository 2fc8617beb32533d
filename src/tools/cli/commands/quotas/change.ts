/** `sluice quotas set` and `sluice quotas remove` */

import { allOrThrow } from '../../../../client/admin/outcome.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { QuotaName } from '../../../../common/security/quotas/quota-names.ts';
import { planQuotaRemoval, planQuotas, quotasOf } from '../../../inspect/plans/quotas.ts';
import { entityColumns } from '../../../inspect/views/quotas.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, confirm, type SafetyOptions } from '../../input/approve.ts';
import { byteCount, invalidArgument, keyAndValue } from '../../input/arguments.ts';
import { dryRunMessage, printMessage, printRows } from '../../output/output.ts';
import { type EntityOptions, requiredEntity } from './entity.ts';
import { ENTITY_COLUMNS } from './list.ts';

const BYTE_RATES: ReadonlySet<string> = new Set([QuotaName.produce, QuotaName.fetch]);

export async function setQuotas(assignments: readonly string[], options: EntityOptions & SafetyOptions): Promise<void> {
  const entity = requiredEntity(options);
  const quotas = new Map(assignments.map(parseQuota));
  await using cluster = await openCluster(options, 'sluice-quotas');
  const admin = new Admin(cluster);
  allOrThrow(await admin.alterQuotas([{ entity, set: Object.fromEntries(quotas) }], { validateOnly: options.dryRun }));
  await confirm(options, () => planQuotas(admin, entity, Object.fromEntries(quotas)), 'never', 'warn');
  const rows = [...quotas].map(([quota, value]) => ({ ...entityColumns(entity), quota, value }));
  printRows(rows, { json: options.json, columns: [...ENTITY_COLUMNS, 'quota', 'value'] });
  if (options.dryRun) printMessage(dryRunMessage());
}

function parseQuota(text: string): readonly [name: string, value: number] {
  const [name, value] = keyAndValue('QUOTA', text);
  if (BYTE_RATES.has(name)) return [name, byteCount(name, value)];
  const number = Number(value);
  if (value !== '' && Number.isFinite(number) && number > 0) return [name, number];
  throw invalidArgument(name, value, 'specify a number above 0');
}

export async function removeQuotas(names: readonly string[], options: EntityOptions & SafetyOptions): Promise<void> {
  const entity = requiredEntity(options);
  await using cluster = await openCluster(options, 'sluice-quotas');
  const admin = new Admin(cluster);
  const existing = Object.keys(await quotasOf(admin, entity));
  const removed = names.length === 0 ? existing : [...new Set(names)];
  const missing = removed.find((name) => !existing.includes(name));
  if (missing !== undefined || removed.length === 0) {
    throw new SluiceError(
      'RESOURCE_NOT_FOUND',
      `there is no such quota${missing === undefined ? '' : `: ${missing}`}`,
      {
        remedy: 'Run sluice quotas list to see the existing quotas.',
      },
    );
  }
  if (!(await approve(options, () => planQuotaRemoval(admin, entity, removed)))) return;
  allOrThrow(await admin.alterQuotas([{ entity, remove: removed }]));
  const rows = removed.map((quota) => ({ ...entityColumns(entity), quota, removed: true }));
  printRows(rows, { json: options.json, columns: [...ENTITY_COLUMNS, 'quota', 'removed'] });
}
