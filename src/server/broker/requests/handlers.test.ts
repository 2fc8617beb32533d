import assert from 'node:assert/strict';
import { it } from 'node:test';
import { declaredSchemas } from '../../../../test/harness/protocol/declared-schemas.ts';
import { systemClock } from '../../../common/base/clock.ts';
import type { BrokerServices } from '../services.ts';
import { createHandlers } from './handlers.ts';

it('every declared API has exactly one handler', async () => {
  // Handlers use the services only when they handle a request.
  const keys = createHandlers({ clock: systemClock } as BrokerServices).map(({ api }) => api.key);
  const declared = (await declaredSchemas()).apis.map(({ key }) => key);
  assert.deepEqual(
    keys.sort((left, right) => left - right),
    declared,
  );
});
