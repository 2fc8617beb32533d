/** Plans for setting and removing quotas. */
import { allOrThrow } from '../../../client/admin/outcome.ts';
import type { QuotaEntity } from '../../../client/admin/quotas.ts';
import type { Admin } from '../../../client/public/admin/admin.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { entityColumns } from '../views/quotas.ts';
import type { Identity, Plan } from './plan.ts';
import { validated } from './rejections.ts';
import { spaceWarnings } from './users.ts';

type Values = Readonly<Record<string, number>>;

const DEFAULT_SCOPES = [
  ['user', 'all users'],
  ['clientId', 'all client IDs'],
  ['ip', 'all IP addresses'],
] as const;

export async function planQuotas(admin: Admin, entity: QuotaEntity, quotas: Values): Promise<Plan> {
  const current = await quotasOf(admin, entity).catch(recoverWith<Values>({}));
  const changes = Object.entries(quotas).flatMap(([quota, value]) => {
    const old = current[quota];
    if (old === undefined) return [];
    return `The quota ${quota} already exists, and ${old === value ? 'stays at' : `changes from ${old} to`} ${value}.`;
  });
  const targets = Object.entries(quotas).map(([quota, value]) => ({ ...entityColumns(entity), quota, value }));
  return {
    action: `set ${formatCounted(targets.length, 'quota')}`,
    targets,
    consequences: [
      ...defaultScope(entity),
      ...changes,
      'Clients that exceed a quota are throttled immediately, even if they are already connected.',
    ],
    warnings: [...spaceWarnings(entity.user ?? ''), ...prefixWarnings(entity.user ?? '')],
    identity: identityOf(Object.keys(quotas), current),
  };
}

function defaultScope(entity: QuotaEntity): string[] {
  const all = DEFAULT_SCOPES.filter(([part]) => entity[part] === null).map(([, scope]) => scope);
  if (all.length === 0) return [];
  return [`This is a default quota. It applies to ${all.join(' and ')}, each separately, unless they have their own.`];
}

function prefixWarnings(user: string): string[] {
  const name = user.replace(/^User:/, '');
  return name === user ? [] : [`A quota takes a name without "User:", so this one does not apply to the user ${name}.`];
}

export async function planQuotaRemoval(admin: Admin, entity: QuotaEntity, quotas: readonly string[]): Promise<Plan> {
  const plan = {
    action: `remove ${formatCounted(quotas.length, 'quota')}`,
    targets: quotas.map((quota) => ({ ...entityColumns(entity), quota })),
    consequences: ['A more general quota then applies, if there is one.'],
    identity: identityOf(quotas, await quotasOf(admin, entity).catch(recoverWith<Values>({}))),
  };
  return validated(plan, () =>
    admin.alterQuotas([{ entity, remove: quotas }], { validateOnly: true }).then(allOrThrow),
  );
}

/** Matches the entity exactly, because a filter for a user also finds the quotas of (user, client id) pairs. */
export async function quotasOf(admin: Admin, entity: QuotaEntity): Promise<Values> {
  const size = Object.keys(entity).length;
  return (await admin.describeQuotas(entity)).find((each) => Object.keys(each.entity).length === size)?.quotas ?? {};
}

function identityOf(names: readonly string[], current: Values): Identity {
  return Object.fromEntries(names.map((name) => [`the quota ${name}`, current[name]]));
}
