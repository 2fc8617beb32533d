/** The public API of `sluice`: the client, and a broker for tests. */

import './common/base/process/require-node.ts';
import type {
  EmbeddedBroker,
  EmbeddedBrokerConfig,
  EmbeddedBrokerOptions,
  RequestFault,
  WaitOptions,
} from './testing/index.ts';

export * from './client/index.ts';
export type { BrokerOptionName, OtherOptionName } from './server/config/broker-options.ts';

/**
 * Starts a broker in this process. The broker code is loaded on the first call, so client-only applications never load
 * it.
 */
export async function startBroker(options?: EmbeddedBrokerOptions): Promise<EmbeddedBroker> {
  const embedded = await import('./testing/embedded.ts');
  return embedded.startBroker(options);
}

export type { EmbeddedBroker, EmbeddedBrokerConfig, EmbeddedBrokerOptions, RequestFault, WaitOptions };
