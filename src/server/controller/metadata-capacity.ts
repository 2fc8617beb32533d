/** Rejects client requests that would make the metadata outgrow its share of the heap. */
import { SluiceError } from '../../common/base/errors.ts';
import { RESOURCE_TYPE } from '../metadata/image.ts';
import type { Priority, StateLimit } from '../system/state-limits.ts';
import type { ChangeCheck } from './pending-image.ts';

export function capacityCheck(memory: StateLimit, priority: Priority): ChangeCheck {
  return (before, after) => {
    const limitBytes = memory.limitFor(priority);
    if (after.heapBytes <= Math.max(before.heapBytes, limitBytes)) return;
    memory.reportShortage();
    throw new SluiceError(
      'POLICY_VIOLATION',
      `The cluster metadata would exceed its share of the controller's heap, ${Math.round(limitBytes / 2 ** 20)} MiB. ` +
        'Delete topics, configs, ACLs, quotas, users or tokens, or raise --max-old-space-size on all nodes.',
    );
  };
}

/**
 * Configs can be set for arbitrary group and metrics subscription names, so they get low priority to leave space for
 * topic and broker configs.
 */
export function configPriority(request: {
  readonly resources: readonly { readonly resourceType: number }[];
}): Priority {
  const { TOPIC, BROKER } = RESOURCE_TYPE;
  return request.resources.every(({ resourceType }) => resourceType === TOPIC || resourceType === BROKER)
    ? 'high'
    : 'low';
}
