/** Two kinds of brokers, for tests that restart one: `end` shuts the first kind down and sends SIGKILL to the second. */

import type { TestConnection } from '../protocol/test-connection.ts';
import { startBrokerProcess } from './sluice-process.ts';
import { startTestBroker } from './test-broker.ts';

export interface StoppableBroker {
  connect(): TestConnection;
  end(): Promise<void>;
}

type Start = (dataDirectory: string) => Promise<StoppableBroker>;

export const startStoppable: Start = async (dataDirectory) => {
  const { connect, close } = await startTestBroker({ dataDirectory });
  return { connect, end: close };
};

/** In a process of its own, because SIGKILL would end the test as well. */
const startKillable: Start = async (dataDirectory) => {
  const { connect, kill } = await startBrokerProcess(dataDirectory);
  return { connect, end: kill };
};

export const SHUTDOWN_MODES: Readonly<Record<string, Start>> = { stop: startStoppable, 'kill -9': startKillable };
