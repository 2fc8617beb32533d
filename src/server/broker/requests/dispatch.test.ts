import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { createTopics } from '../../../common/protocol/apis/create-topics.ts';
import { joinParts } from '../../../common/protocol/codec.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { decodeResponseFrame, encodeRequestFrame, encodeResponseFrame } from '../../../common/protocol/frames.ts';
import { createDispatch, type DispatchOptions } from './dispatch.ts';
import { handler } from './handler.ts';
import { HandlerFailures } from './handler-failures.ts';
import { internalConnection } from './internal-requests.ts';
import { ServingGate } from './serving-gate.ts';

const clock = new SimulatedClock();
const responseWith = (errorCode: ErrorCode) => ({
  topics: [{ name: 'orders', errorCode, errorMessage: null, configs: [] }],
});
const forwarded = (errorCode: ErrorCode) =>
  joinParts(encodeResponseFrame(createTopics, 7, 1, responseWith(errorCode))).subarray(4);

/** Resolves with the error code for the client. The handler of this broker calls `onHandle`, and responds with NOT_CONTROLLER. */
async function createTopic(options: DispatchOptions, onHandle?: () => void): Promise<number> {
  const refuse = () => {
    onHandle?.();
    return responseWith(ErrorCode.NOT_CONTROLLER);
  };
  const dispatch = createDispatch(
    [handler(createTopics, 'none', refuse, { forController: true })],
    { logger: silentLogger, failures: new HandlerFailures({ clock, logger: silentLogger }) },
    options,
  );
  const frame = joinParts(encodeRequestFrame(createTopics, 7, { correlationId: 1, clientId: 'c' }, { topics: [] }));
  const reply = await dispatch(frame.subarray(4), internalConnection());
  assert.ok(typeof reply !== 'string');
  return decodeResponseFrame(createTopics, 7, joinParts(reply).subarray(4)).body.topics[0]!.errorCode;
}

test('a request that has waited for the broker to start is forwarded to the controller', async () => {
  const servingGate = new ServingGate({ clock });
  const controllerGateway = { isActiveController: false, forward: async () => forwarded(ErrorCode.NONE) };
  const waiting = createTopic({ servingGate, controllerGateway });
  servingGate.open();
  assert.equal(await waiting, ErrorCode.NONE);
});

test('a request is retried with the new controller if the current one resigns', async () => {
  const responses = [ErrorCode.NOT_CONTROLLER, ErrorCode.NONE];
  const controllerGateway = { isActiveController: true, forward: async () => forwarded(responses.shift()!) };
  const resign = () => {
    controllerGateway.isActiveController = false;
  };
  assert.equal(await createTopic({ controllerGateway }, resign), ErrorCode.NONE);
  assert.deepEqual(responses, []);
});

test('a request is retried at most twice, and not at all if no controller responded', async () => {
  for (const [response, expected] of [
    [forwarded(ErrorCode.NOT_CONTROLLER), 3],
    [undefined, 1],
  ] as const) {
    let attempts = 0;
    const forward = async () => {
      attempts++;
      return response;
    };
    const errorCode = await createTopic({ controllerGateway: { isActiveController: false, forward } });
    assert.deepEqual([errorCode, attempts], [ErrorCode.NOT_CONTROLLER, expected]);
  }
});

test('an unsupported request version is logged with the client ID and the remedy', (context) => {
  const logger = { ...silentLogger, warn: context.mock.fn() };
  const dispatch = createDispatch([handler(createTopics, 'none', assert.fail)], {
    logger,
    failures: new HandlerFailures({ clock, logger }),
  });
  const frame = joinParts(encodeRequestFrame(createTopics, 2, { correlationId: 1, clientId: 'old' }, { topics: [] }));
  frame.writeInt16BE(0, 6);
  assert.equal(dispatch(frame.subarray(4), internalConnection()), 'close');
  const { clientId, remedy } = logger.warn.mock.calls[0].arguments[1];
  assert.equal(clientId, 'old');
  assert.match(remedy, /^Upgrade the client.* CreateTopics versions 2 to 7/);
});
