/** Which quotas exist, and their text in the console. */
import type { Quota, QuotaEntity } from '../../api/api-types.ts';
import { formatByteRate } from './format.ts';

/** The default entity, which applies to everyone without a specific quota. */
export const DEFAULT = '<default>';

export const QUOTAS: Readonly<Record<string, string>> = {
  producer_byte_rate: 'Bytes written per second',
  consumer_byte_rate: 'Bytes read per second',
  request_percentage: 'Request thread time, in percent',
  controller_mutation_rate: 'Partitions created and deleted per second',
  connection_creation_rate: 'New connections per second',
};
/** The only quota that applies to IP addresses. */
export const IP_QUOTA = 'connection_creation_rate';

/** A limit is a setting, so it is not rounded like a measurement. */
const EXACT = new Intl.NumberFormat('en', { maximumSignificantDigits: 15 });
const LABELS = { user: 'user', clientId: 'client id', ip: 'IP address' } as const;

/** Describes a quota's entity, such as `user alice, all other client ids`. */
export function entityText(entity: QuotaEntity): string {
  return (['user', 'clientId', 'ip'] as const)
    .filter((part) => entity[part] !== null)
    .map((part) => {
      const name = entity[part]!;
      if (name !== DEFAULT) return `${LABELS[part]} ${name}`;
      return `all other ${LABELS[part]}${part === 'ip' ? 'es' : 's'}`;
    })
    .join(', ');
}

export function quotaValueText({ quota, value }: Pick<Quota, 'quota' | 'value'>): string {
  if (quota.endsWith('_byte_rate')) return formatByteRate(value);
  return `${EXACT.format(value)}${quota === 'request_percentage' ? ' %' : '/s'}`;
}
