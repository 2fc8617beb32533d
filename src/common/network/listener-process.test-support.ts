/** A program that echoes frames on a free port, which it prints. It runs until its standard input ends. */

import { listen } from '../../server/connections/listener.ts';
import { systemClock } from '../base/clock.ts';
import { createLogger } from '../base/logging/logger.ts';
import { framed } from './loopback.test-support.ts';

const listener = await listen(
  { host: '127.0.0.1', port: 0, handler: (frame) => [framed(frame)] },
  { clock: systemClock, logger: createLogger('error') },
);
console.log(listener.port);
process.stdin.on('end', () => process.exit(0)).resume();
