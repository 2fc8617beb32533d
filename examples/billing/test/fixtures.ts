/** Gives each test three brokers, an empty ledger, and a function that starts the service. */
import { type ClusterFixtures, clusterFixtures } from 'sluice/testing/vitest';
import { test as base } from 'vitest';
import { Ledger, type Service } from '../src/service.ts';

/** With `SERVICE=corrected`, the tests run the service without its bugs. */
const folder = process.env['SERVICE'] ?? 'src';

export const CLIENTS = ['sluice', 'kafkajs'] as const;

interface ServiceFixtures {
  ledger: Ledger;
  start: (client: (typeof CLIENTS)[number]) => Promise<Service>;
}

export const test = base
  .extend<ClusterFixtures>(clusterFixtures({ brokers: 3, topics: ['orders', 'shipments'] }))
  .extend<ServiceFixtures>({
    ledger: ({ task: _ }, use) => use(new Ledger()),
    start: async ({ cluster, ledger }, use) => {
      const services: Service[] = [];
      await use(async (client) => {
        const { startService } = await import(`../${folder}/with-${client}.ts`);
        const service: Service = await startService(cluster.clientSettings()[client], ledger);
        services.push(service);
        return service;
      });
      await Promise.all(services.map((service) => service.stop()));
    },
  });
