import type { BrokerPair } from './broker-pair.ts';

/** Scenarios by title. They run in this order with the same pair of brokers, and each creates its own topics. */
export type Scenarios = Readonly<Record<string, (pair: BrokerPair) => Promise<void>>>;
