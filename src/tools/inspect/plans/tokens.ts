/** Plans for delegation token changes. `period` is the text that the user entered. */
import type { Plan } from './plan.ts';

export function planTokenCreation(owner: string | undefined): Plan {
  return {
    action: `create a delegation token for ${owner ?? 'you'}`,
    consequences: ['Whoever has the token can authenticate with the permissions of its owner.'],
  };
}

export function planTokenRenewal(id: string, period: string | undefined): Plan {
  return { action: `renew token ${id} for ${period ?? 'as long as the brokers allow'}` };
}

export function planTokenExpiry(id: string, period: string | undefined): Plan {
  return {
    action: period === undefined ? `delete token ${id}` : `expire token ${id} in ${period}`,
    consequences: [
      'After that, applications cannot authenticate with this token, and those that did are disconnected.',
    ],
  };
}
