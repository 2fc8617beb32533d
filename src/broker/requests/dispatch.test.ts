import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../base/logging/logger.ts';
import { SimulatedClock } from '../../base/simulated-clock.test-support.ts';
import { createTopics } from '../../protocol/apis/create-topics.ts';
import { joinParts } from '../../protocol/codec.ts';
import { encodeRequestFrame } from '../../protocol/frames.ts';
import { createDispatch } from './dispatch.ts';
import { handler } from './handler.ts';
import { HandlerFailures } from './handler-failures.ts';
import { internalConnection } from './internal-requests.ts';
import { ServingGate } from './serving-gate.ts';

test('a request that has waited for the broker to start is forwarded to the controller', async () => {
  const clock = new SimulatedClock();
  const servingGate = new ServingGate({ clock });
  const dispatch = createDispatch(
    [handler(createTopics, 'none', () => ({ topics: [] }), { forController: true })],
    { logger: silentLogger, failures: new HandlerFailures({ clock, logger: silentLogger }) },
    { servingGate, controllerGateway: { isActiveController: false, forward: async () => Buffer.from('forwarded') } },
  );
  const frame = joinParts(encodeRequestFrame(createTopics, 7, { correlationId: 1, clientId: 'c' }, { topics: [] }));
  const waiting = dispatch(frame.subarray(4), internalConnection());
  servingGate.open();
  const reply = await waiting;
  assert.ok(typeof reply !== 'string');
  assert.equal(joinParts(reply).subarray(4).toString(), 'forwarded');
});
