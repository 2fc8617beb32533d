const { Kafka } = require('sluice/kafkajs');
const { startCluster } = require('sluice/testing');
const useClients = require('./fake-timers-clients.js');

const timers = { fake: (now) => jest.useFakeTimers({ now }), restore: () => jest.useRealTimers() };

test('all clients work if the timers become fake later', () => useClients({ startCluster, Kafka, ...timers }));
