import { expect, test, vi } from 'vitest';
import check from './fake-timers.js';

vi.useFakeTimers({ now: new Date('2020-01-01') });

test('the broker and the client work under fake timers', async () => check(await import('sluice'), expect));
