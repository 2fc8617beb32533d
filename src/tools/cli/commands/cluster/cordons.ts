/** Explains why a broker gets no replicas. */
import type { Admin } from '../../../../client/public/admin/admin.ts';
import { type ClusterPartition, isCordoned } from '../../../../client/public/admin/cluster-state.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import type { BrokerId } from '../../../../common/base/units.ts';

export function cordonMessage(id: BrokerId, partitions: readonly ClusterPartition[]): string {
  const effect = partitions.some(({ replicas }) => replicas.includes(id)) ? 'gets no new replicas' : 'stays empty';
  return `broker ${id} ${effect} because its log directories are cordoned: remove cordoned.log.dirs from its configuration to use it`;
}

/** Omits brokers that do not respond or that the user lacks permission to query. */
export async function findCordoned(admin: Admin, brokers: readonly BrokerId[]): Promise<BrokerId[]> {
  const check = async (id: BrokerId): Promise<BrokerId[]> => {
    try {
      return isCordoned(await admin.describeLogDirectories({ brokers: [id], topics: [] })) ? [id] : [];
    } catch (error) {
      if (error instanceof SluiceError) return [];
      throw error;
    }
  };
  return (await Promise.all(brokers.map(check))).flat();
}
