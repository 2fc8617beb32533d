/** The public interface of `sluice`: the client, and a broker for tests. */

import type {
  EmbeddedBroker,
  EmbeddedBrokerConfig,
  EmbeddedBrokerOptions,
  RequestFault,
  WaitOptions,
} from './testing/index.ts';

export * from './client/index.ts';
export type { BrokerOptionName, OtherOptionName } from './server/config/broker-options.ts';

/** Starts a broker in this process. The broker's code is loaded by the first call, so that clients do not need it. */
export async function startBroker(options?: EmbeddedBrokerOptions): Promise<EmbeddedBroker> {
  const embedded = await import('./testing/embedded.ts');
  return embedded.startBroker(options);
}

export type { EmbeddedBroker, EmbeddedBrokerConfig, EmbeddedBrokerOptions, RequestFault, WaitOptions };
