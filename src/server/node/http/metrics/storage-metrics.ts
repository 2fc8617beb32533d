/** The metrics of log directories and of compaction. */
import type { BrokerServices } from '../../../broker/services.ts';
import { type Family, family, type Metric, single } from '../../../http/metrics/exposition.ts';
import type { Log, LogDirectoryState } from '../../../storage/logs.ts';
import { METRICS } from './catalogue.ts';
import { Lookups } from './lookups.ts';

type Services = Pick<BrokerServices, 'logs' | 'clock' | 'config'>;

export class StorageMetrics {
  readonly #services: Services;
  readonly #lookups: Lookups<string>;
  /** The last known values, by path. */
  readonly #volumes = new Map<string, { readonly totalBytes: number; readonly usableBytes: number }>();
  readonly #strayBytes = new Map<string, number>();

  constructor(services: Services) {
    this.#services = services;
    this.#lookups = new Lookups(services.clock);
  }

  async read(): Promise<Family[]> {
    const { logs } = this.#services;
    await Promise.all([this.#readVolumes(), this.#readStrays()]);
    const directories = logs.directories();
    const ofDirectory = (metric: Metric, read: (directory: LogDirectoryState) => number | boolean): Family =>
      family(metric, directories, (directory) => [[directory.path], Number(read(directory))]);
    const volumes = [...this.#volumes];
    const fsyncWaits = logs.fsyncWaits();
    const { cleaner } = logs;
    const uncleanable = (directory: LogDirectoryState) => directory.logs.filter((log) => cleaner?.hasGivenUp(log));
    const longestHeldMs = (longest: number, log: Log): number => Math.max(longest, cleaner?.heldMs(log) ?? 0);
    return [
      single(METRICS.offlineDirectories, directories.filter(({ online }) => !online).length),
      ofDirectory(METRICS.directoryOffline, ({ online }) => !online),
      ofDirectory(METRICS.directoryFull, ({ isFull }) => isFull === true),
      ofDirectory(METRICS.directoryStalled, ({ isStalled }) => isStalled === true),
      family(METRICS.fsyncWaits, fsyncWaits, ([path, { count }]) => [[path], count]),
      family(METRICS.fsyncWaitTime, fsyncWaits, ([path, { totalMs }]) => [[path], totalMs / 1000]),
      family(METRICS.diskFree, volumes, ([path, { usableBytes }]) => [[path], usableBytes]),
      family(METRICS.diskSize, volumes, ([path, { totalBytes }]) => [[path], totalBytes]),
      family(METRICS.strayBytes, [...this.#strayBytes], ([path, bytes]) => [[path], bytes]),
      ofDirectory(METRICS.uncleanablePartitions, (directory) => uncleanable(directory).length),
      ofDirectory(METRICS.uncleanableBytes, (each) => uncleanable(each).reduce((sum, { size }) => sum + size, 0)),
      ofDirectory(METRICS.removalDelay, (each) => each.logs.reduce(longestHeldMs, 0) / 1000),
      single(METRICS.cleanerIdleMs, cleaner?.msSinceLastRun ?? 0),
      single(METRICS.compactions, cleaner?.compactions ?? 0),
      single(METRICS.failedCompactions, cleaner?.failures ?? 0),
    ];
  }

  async #readStrays(): Promise<void> {
    const { logs } = this.#services;
    const lookups = logs.directories().map(({ path, online, isStalled }) => {
      if (!online) this.#strayBytes.delete(path);
      if (!online || isStalled === true) return undefined;
      return this.#lookups.run(
        `strays in ${path}`,
        async () => void this.#strayBytes.set(path, await logs.strayBytes(path)),
      );
    });
    await Promise.all(lookups);
  }

  async #readVolumes(): Promise<void> {
    const { logs, config } = this.#services;
    const metadata = config().get('metadata.log.dir');
    const paths = new Set(metadata ? [metadata] : []);
    for (const { path, online, isStalled } of logs.directories()) {
      if (online && isStalled !== true) paths.add(path);
      else paths.delete(path);
      if (!online) this.#volumes.delete(path);
    }
    const readVolume = async (path: string): Promise<void> => void this.#volumes.set(path, await logs.volume(path));
    await Promise.all(Array.from(paths, (path) => this.#lookups.run(path, () => readVolume(path))));
  }
}
