import { expect, test, vi } from 'vitest';
import check from './fake-timers.js';
import useClients from './fake-timers-clients.js';

vi.useFakeTimers({ now: new Date('2020-01-01') });

test('the broker and the client work under fake timers', async () => check(await import('sluice'), expect));

test('all clients work under fake timers', async () => {
  const [{ startCluster }, { Kafka }] = await Promise.all([import('sluice/testing'), import('sluice/kafkajs')]);
  await useClients({
    startCluster,
    Kafka,
    fake: (now) => vi.useFakeTimers({ now }),
    restore: () => vi.useRealTimers(),
  });
});
