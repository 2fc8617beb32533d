/** Connects mirrors with the registry of this broker. Only a mirror that imports schemas loads its code. */

import { SluiceError } from '../../common/base/errors.ts';
import { SCHEMAS_TOPIC } from '../../common/config-names/system-topics.ts';
import type { BrokerServices } from '../broker/services.ts';
import { Following } from '../mirror/follow/following.ts';
import type { NodeContext } from './node-context.ts';

export function createFollowing(node: NodeContext, core: { readonly services: () => BrokerServices }): Following {
  return new Following({
    minReplicas: () => node.config().get('default.replication.factor'),
    openRegistry: async (beforeWrite) => {
      // Without the option, the first write would create an ordinary topic.
      const hasTopic = core.services().quorum.image().topics.byName.has(SCHEMAS_TOPIC);
      if (!hasTopic && !node.config().get('sluice.schema.registry.enable')) {
        throw new SluiceError('NO_REGISTRY', `broker ${node.nodeId} has no schema registry`, {
          remedy: 'Start the brokers with sluice.schema.registry.enable=true, or mirror with --no-schemas.',
        });
      }
      const { localRegistry } = await import('../registry/local-registry.ts');
      return localRegistry(core.services().registry.store, node.clock, beforeWrite);
    },
  });
}
