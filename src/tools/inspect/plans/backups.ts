/** Plans for restores and bucket changes. A restore reports its details as notes, even in a dry run. */
import { formatCounted } from '../../../common/base/text/quantities.ts';
import type { Plan } from './plan.ts';

/** Without an id, only the segments of tiered topics are restored. */
export function planRestore(
  id: string | undefined,
  scope: { readonly offsetsOnly?: boolean; readonly settings?: boolean },
): Plan {
  if (id === undefined) return { action: 'restore the tiered topics' };
  if (scope.offsetsOnly) return { action: `reset the offsets of groups and queues to backup ${id}` };
  return { action: scope.settings ? `revert users, quotas and configs to backup ${id}` : `restore backup ${id}` };
}

export function planBucketTopics(verb: 'restore' | 'attach', count: number): Plan {
  return { action: `${verb} ${formatCounted(count, 'topic')} from the bucket` };
}

export function planStrayRestore(count: number): Plan {
  return { action: `restore ${formatCounted(count, 'log')}` };
}

export function planPurge(target: Record<'topic' | 'id' | 'objects', string>): Plan {
  return {
    action: `remove the objects of the deleted topic ${target.topic} permanently`,
    targets: [target],
    identity: { [`topic ${target.topic}`]: target.id },
  };
}

export function planOwnership(url: string): Plan {
  return {
    action: `allow the only cluster that still uses ${url} to delete objects, including those that only a clone needs`,
  };
}
