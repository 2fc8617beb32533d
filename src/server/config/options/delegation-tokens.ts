/** Options of delegation tokens. */
import { long, password } from '../option.ts';

export const delegationTokenOptions = {
  'delegation.token.secret.key': password(
    {},
    'Key that signs delegation tokens, the same on all brokers. Without it, there are no tokens.',
  ),
  'delegation.token.max.lifetime.ms': long({ default: 604800000, min: 1 }, 'Maximum lifetime of a delegation token.'),
  'delegation.token.expiry.time.ms': long(
    { default: 86400000, min: 1 },
    'Time after which a delegation token must be renewed.',
  ),
  'delegation.token.expiry.check.interval.ms': long(
    { default: 3600000, min: 1 },
    'Interval at which expired delegation tokens are deleted.',
  ),
} as const;
