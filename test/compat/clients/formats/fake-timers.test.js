const check = require('./fake-timers.js');

jest.useFakeTimers({ now: new Date('2020-01-01') });

test('the broker and the client work under fake timers', () => check(require('sluice'), expect));
