import assert from 'node:assert/strict';
import { it } from 'node:test';
import { declaredSchemas } from '../../../test/harness/protocol/declared-schemas.ts';
import { systemClock } from '../../base/clock.ts';
import { describeShareGroupOffsets } from '../../protocol/apis/describe-share-group-offsets.ts';
import { shareGroupDescribe } from '../../protocol/apis/share-group-describe.ts';
import type { BrokerServices } from '../services.ts';
import { createHandlers } from './handlers.ts';

/** The admin client sends these requests to Kafka brokers. */
const CLIENT_ONLY: ReadonlySet<number> = new Set([shareGroupDescribe.key, describeShareGroupOffsets.key]);

it('every declared API has exactly one handler, except those that only the client uses', async () => {
  // Handlers use the services only when they handle a request.
  const keys = createHandlers({ clock: systemClock } as BrokerServices).map(({ api }) => api.key);
  const declared = (await declaredSchemas()).apis.map(({ key }) => key).filter((key) => !CLIENT_ONLY.has(key));
  assert.deepEqual(
    keys.sort((left, right) => left - right),
    declared,
  );
});
