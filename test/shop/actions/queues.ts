/** What operators do with queues. */
import assert from 'node:assert/strict';
import { emails, queue } from '../state/queues.ts';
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
];
