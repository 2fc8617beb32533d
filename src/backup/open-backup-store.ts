import { systemClock } from '../base/clock.ts';
import { SluiceError } from '../base/errors.ts';
import { DirectoryStore } from '../base/files/directory-store.ts';
import { systemRandom } from '../base/random.ts';
import { openObjectStore } from '../object-store/open-object-store.ts';
import { BucketStore } from './bucket-store.ts';
import type { BackupStore } from './store.ts';

/** A failed request ends the backup, so requests are retried for about 15 seconds. */
const MAX_ATTEMPTS = 9;

/** `place` is a directory or `s3://bucket/prefix`. Idle connections to a bucket do not keep the process alive. */
export function openBackupStore(place: string): BackupStore {
  if (!/^[a-z][a-z\d]+:\/\//i.test(place)) return new DirectoryStore(place);
  if (!place.startsWith('s3://')) {
    throw new SluiceError('INVALID_ARGUMENT', `backups cannot be kept at ${place.split('/')[0]}//`, {
      remedy: 'Name a directory, or s3://bucket/prefix. For other stores than that of AWS, also set AWS_ENDPOINT_URL.',
    });
  }
  const dependencies = { clock: systemClock, random: systemRandom };
  return new BucketStore(openObjectStore(place, { ...dependencies, maxAttempts: MAX_ATTEMPTS }), dependencies);
}
