import { mock } from 'node:test';
import useClients from './fake-timers-clients.js';

const restore = () => mock.timers.reset();
const fake = (now) => mock.timers.enable({ now });

if (process.argv[2] === 'before') fake(0);
const [{ startCluster }, { Kafka }] = await Promise.all([import('sluice/testing'), import('sluice/kafkajs')]);
await useClients({ startCluster, Kafka, fake, restore });
console.log('done');
