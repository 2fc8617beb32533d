import { SluiceError } from '../../common/base/errors.ts';

/**
 * An error's remedy. Brokers deny a producer ID to a user who may write to no topic with an error that blames the
 * cluster, although Write on the topic is enough.
 */
export function narrowestRemedy(error: unknown): string | undefined {
  if (!(error instanceof SluiceError)) return undefined;
  return error.code === 'CLUSTER_AUTHORIZATION_FAILED' && error.message.includes('the producer ID request')
    ? 'Ask an administrator for Write permission on the topic.'
    : error.remedy;
}
