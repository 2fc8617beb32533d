/**
 * The data directory of an additional broker in `sluice start --brokers`, which is a sibling of the first broker's
 * directory, or in a container possibly a subdirectory of it.
 */
import { basename, join, resolve } from 'node:path';
import { SluiceError } from '../../../../common/base/errors.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import { isVolumeRoot } from '../../../../server/system/files/volume-root.ts';

export function brokerDirectory(first: string, brokerId: BrokerId): string {
  const named = ['.', '..'].includes(basename(first)) ? resolve(first) : first.replace(/(?<=.)[\\/]+$/, '');
  const beside = `${named}-${brokerId}`;
  // Containers use the first of these. Earlier releases used them when the first directory was `data/` or `.`.
  const inside = [`-${brokerId}`, `.-${brokerId}`].map((name) => join(first, name));
  const found = [beside, ...inside].filter((path) => disk.exists(join(path, 'meta.properties')));
  if (found.length < 2) return found[0] ?? beside;
  throw new SluiceError(
    'INVALID_CONFIG',
    `--brokers: ${found.join(' and ')} both contain data for broker ${brokerId}`,
    {
      remedy: 'Keep the one that the broker used last, and move the other one away.',
    },
  );
}

/**
 * Like `brokerDirectory`, but never chooses a new directory outside the first broker's volume. The image always declares a
 * volume at its data directory, so a container gets a subdirectory instead of an error.
 */
export function placeBrokerDirectory(
  first: string,
  brokerId: BrokerId,
  { container = false }: { readonly container?: boolean } = {},
): string {
  const directory = brokerDirectory(first, brokerId);
  if (!isVolumeRoot(first) || disk.exists(directory)) return directory;
  if (container) return join(first, `-${brokerId}`);
  throw new SluiceError('INVALID_CONFIG', `--brokers: a volume is mounted at ${first}`, {
    remedy: `Use a subdirectory, such as ${join(first, 'data')}, because the other brokers store their data next to that directory. Alternatively, create ${directory}.`,
  });
}
