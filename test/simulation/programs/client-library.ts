/** The client code that a program runs on: that of this checkout, or that of a release. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { BrokerConnection } from '../../../src/client/cluster/broker-connection.ts';
import { connectorOf, simulatedDependencies } from '../../../src/client/cluster/dependencies.ts';
import { Kafka } from '../../../src/client/kafkajs/kafka.ts';
import { Client } from '../../../src/client/public/client.ts';
// A client imports this at its first queue, and simulated time would pass while the files are read.
import '../../../src/client/queue/job-queue.ts';
import { findReleasedCheckout } from '../../harness/sluice/released-sluice.ts';

export const CURRENT_CLIENT = { BrokerConnection, Client, Kafka, connectorOf, simulatedDependencies };
export type ClientLibrary = typeof CURRENT_CLIENT;

const MODULES = [
  'cluster/broker-connection',
  'cluster/dependencies',
  'kafkajs/kafka',
  'public/client',
  'queue/job-queue',
];

/** For 0.7.0 or later. Imports the sources, because the package bundles these modules. */
export async function loadReleasedClient(commit: string): Promise<ClientLibrary> {
  const root = await findReleasedCheckout(commit);
  const files = MODULES.map((name) => join(root, 'src/client', `${name}.ts`));
  return Object.assign({}, ...(await Promise.all(files.map((file) => import(pathToFileURL(file).href)))));
}
