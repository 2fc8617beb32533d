/** What operators do with queues. */
import assert from 'node:assert/strict';
import { emails, invoices, queue } from '../state/queues.ts';
import type { Action } from './action.ts';

export const QUEUE_ACTIONS: readonly Action[] = [
  {
    name: 'a worker with the documented rights sets up a queue',
    run: (_, shop) => shop.stock([queue('parcels', ['finished', 'waiting', 'dead'], { isSetUpByWorker: true })]),
  },
  {
    name: 'dead letters are sent again, twice',
    async run(site, shop) {
      const notes = shop.notes(emails);
      assert.notEqual(notes.dead.length, 0);
      for (const _ of [1, 2]) await site.sluice('queues redrive emails');
      notes.unfinished.push(...notes.dead.splice(0).map((value) => ({ value, dueMs: 0 })));
    },
  },
  {
    name: 'a dead job is retried by its id, and a later redrive leaves it out',
    async run(site, shop) {
      const notes = shop.notes(emails);
      const { letters } = await site.admin.listDeadLetters('emails');
      assert.notEqual(letters.length, 0);
      await site.sluice(`queues retry emails ${letters.map(({ jobId }) => jobId).join(' ')}`);
      await site.sluice('queues redrive emails');
      notes.unfinished.push(...notes.dead.splice(0).map((value) => ({ value, dueMs: 0 })));
    },
  },
  {
    name: 'a queue is created, paused and limited, and resumed after a restart',
    async run(site, shop) {
      await site.sluice('queues create letters --attempts 25');
      await shop.stock([queue('letters', ['finished', 'waiting', 'dead'])]);
      await site.sluice('queues pause letters');
      await site.sluice('queues limit letters 50');
      await site.stop();
      await site.start();
      await site.settle();
      const { isPaused, rateLimit } = await site.admin.describeQueue('letters');
      assert.deepEqual([isPaused, rateLimit], [true, { max: 50, perMs: 1000 }]);
      await site.sluice('queues resume letters');
    },
  },
  {
    name: 'the group of a queue skips its waiting jobs',
    async run(site, shop) {
      await site.sluice('groups reset-offsets invoices --topic invoices --to-latest --execute');
      shop.notes(invoices).unfinished = [];
    },
  },
];
