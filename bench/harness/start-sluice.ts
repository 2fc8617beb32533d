import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { type SluiceOptions, startSluice } from '../../test/harness/sluice/sluice-process.ts';

/** Starts Sluice with Kafka's flush policy. Waiting for each fsync would measure the disk instead of the broker or client. */
export function startWithoutFsync(options: SluiceOptions = {}): ReturnType<typeof startSluice> {
  return startSluice({ ...options, settings: { ...NO_FSYNC, ...options.settings } });
}
