const check = require('./fake-timers.js');

jest.useFakeTimers({ now: new Date('2020-01-01') });

test('the broker and the client work under fake timers', () => check(require('sluice'), expect));

test('all clients work under fake timers', () =>
  require('./fake-timers-clients.js')({
    startCluster: require('sluice/testing').startCluster,
    Kafka: require('sluice/kafkajs').Kafka,
    fake: (now) => jest.useFakeTimers({ now }),
    restore: () => jest.useRealTimers(),
  }));
