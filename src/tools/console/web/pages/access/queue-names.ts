import { useMemo } from 'preact/hooks';
import type { QueueList } from '../../../api/api-types.ts';
import { useResource } from '../../browser/resource.ts';
import { hasFeature } from '../../components/feature.tsx';

/** For `permissionsOfAcls`. Empty until the queues are loaded. */
export function useQueueNames(): readonly string[] {
  const { data } = useResource<QueueList>(hasFeature('acls') ? '/api/queues' : undefined, Infinity);
  return useMemo(() => data?.queues.map(({ id }) => id) ?? [], [data]);
}
