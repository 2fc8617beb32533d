import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SluiceError } from '../../../common/base/errors.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { FRAME_PREFIX_BYTES } from '../../../common/network/frame-reader.ts';
import { allocateProducerIds } from '../../../common/protocol/apis/allocate-producer-ids.ts';
import { alterPartition } from '../../../common/protocol/apis/alter-partition.ts';
import { brokerHeartbeat } from '../../../common/protocol/apis/broker-heartbeat.ts';
import { envelope } from '../../../common/protocol/apis/envelope.ts';
import { saslHandshake } from '../../../common/protocol/apis/sasl-handshake.ts';
import { joinParts } from '../../../common/protocol/codec.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { decodeRequestHeader, encodeResponseFrame } from '../../../common/protocol/frames.ts';
import type { Nodes } from '../../connections/nodes/node-client.ts';
import { NodeClient } from '../../connections/nodes/node-client.ts';
import type { Address } from '../../connections/nodes/node-connector.ts';
import { ScriptedNode } from '../../connections/nodes/scripted-node.test-support.ts';
import { internalConnection } from '../requests/internal-requests.ts';
import { ControllerGateway } from './controller-gateway.ts';

const RESPONSE = Buffer.from('the response');
const ALLOCATED = { errorCode: 0, producerIdStart: 7000, producerIdLen: 1000 };
const disconnected = (): SluiceError => new SluiceError('BROKER_DISCONNECTED', 'closed', { retriable: true });

/** Creates a gateway whose connections lead to the functions in `nodes`, by port. Simulated time passes automatically. */
async function withGateway(
  work: (fixture: {
    gateway: ControllerGateway;
    quorum: { isActive: boolean; address: { host: string; port: number } | undefined };
    nodes: Map<number, (body: object, api: { key: number }) => object>;
    opened: number[];
    lanes: string[];
  }) => Promise<void>,
): Promise<void> {
  const clock = new SimulatedClock();
  const quorum = { isActive: false, address: undefined as { host: string; port: number } | undefined };
  const nodes = new Map<number, (body: object, api: { key: number }) => object>();
  const opened: number[] = [];
  let isConnected = false;
  const lanes: string[] = [];
  const controllers = {
    request: async (
      { port }: Address,
      api: { key: number },
      body: object,
      { connectionClass }: { connectionClass: string },
    ) => {
      lanes.push(connectionClass);
      const node = nodes.get(port);
      if (node === undefined) throw new SluiceError('BROKER_UNREACHABLE', 'no such node', { retriable: true });
      if (!isConnected) opened.push(port);
      isConnected = true;
      return node(body, api);
    },
    disconnect: () => {
      isConnected = false;
    },
  } as unknown as Nodes<Address>;
  const handle = async (frame: Buffer): Promise<Buffer | undefined> => {
    const { apiKey, correlationId } = decodeRequestHeader(frame, () => true);
    assert.equal(apiKey, allocateProducerIds.key);
    return joinParts(encodeResponseFrame(allocateProducerIds, 0, correlationId, ALLOCATED)).subarray(
      FRAME_PREFIX_BYTES,
    );
  };
  const gateway = new ControllerGateway(
    { requestTimeoutMs: 1000, maxControllerWaitMs: 1000 },
    {
      clock,
      logger: silentLogger,
      quorum: { isActiveController: () => quorum.isActive, controllerAddress: () => quorum.address },
      controllers: () => controllers,
      handle,
    },
  );
  const time = setInterval(() => clock.advance(10), 1);
  try {
    await work({ gateway, quorum, nodes, opened, lanes });
  } finally {
    clearInterval(time);
  }
}

const envelopeResponse = (errorCode: number) => () => ({ errorCode, responseData: errorCode === 0 ? RESPONSE : null });

describe('the controller gateway', () => {
  it('forwards requests over one connection', async () => {
    await withGateway(async ({ gateway, quorum, nodes, opened }) => {
      quorum.address = { host: 'h', port: 1 };
      const seen: object[] = [];
      nodes.set(1, (body, api) => {
        assert.equal(api.key, envelope.key);
        seen.push(body);
        return envelopeResponse(0)();
      });
      const frame = Buffer.from('a frame');
      assert.equal(await gateway.forward(frame, internalConnection()), RESPONSE);
      assert.equal(await gateway.forward(frame, internalConnection()), RESPONSE);
      assert.deepEqual(opened, [1]);
      assert.equal((seen[0] as { requestData: Buffer }).requestData, frame);
    });
  });

  it('waits for a controller, and retries after NOT_CONTROLLER', async () => {
    await withGateway(async ({ gateway, quorum, nodes, opened }) => {
      setTimeout(() => {
        quorum.address = { host: 'h', port: 1 };
      }, 5);
      nodes.set(1, () => {
        quorum.address = { host: 'h', port: 2 };
        return envelopeResponse(ErrorCode.NOT_CONTROLLER)();
      });
      nodes.set(2, envelopeResponse(0));
      assert.equal(await gateway.forward(Buffer.from('a frame'), internalConnection()), RESPONSE);
      assert.deepEqual(opened, [1, 2]);
    });
  });

  it('does not forward a request if there is no controller in time, or if this node becomes the controller', async () => {
    await withGateway(async ({ gateway, quorum }) => {
      assert.equal(await gateway.forward(Buffer.from('a frame'), internalConnection()), undefined);
      setTimeout(() => {
        quorum.isActive = true;
      }, 5);
      assert.equal(await gateway.forward(Buffer.from('a frame'), internalConnection()), undefined);
    });
  });

  it('sends requests of this broker to the controller, on this node or another one', async () => {
    await withGateway(async ({ gateway, quorum, nodes }) => {
      quorum.address = { host: 'h', port: 1 };
      nodes.set(1, () => ({ ...ALLOCATED, producerIdStart: 1 }));
      const body = { brokerId: 1, brokerEpoch: 2 };
      assert.equal((await gateway.request(allocateProducerIds, body)).producerIdStart, 1);
      quorum.isActive = true;
      assert.equal((await gateway.request(allocateProducerIds, body)).producerIdStart, 7000);
    });
  });

  it('sends heartbeats and ISR changes separately from requests that may block', async () => {
    await withGateway(async ({ gateway, quorum, nodes, lanes }) => {
      quorum.address = { host: 'h', port: 1 };
      nodes.set(1, envelopeResponse(0));
      await gateway.forward(Buffer.from('a frame'), internalConnection());
      await gateway.request(allocateProducerIds, {});
      await gateway.request(brokerHeartbeat, {});
      await gateway.request(alterPartition, { topics: [] });
      assert.deepEqual(lanes, ['forwarding', 'controller', 'heartbeat', 'isrChange']);
    });
  });

  it('closes the connection of a client whose request is too new for the controller', async () => {
    await withGateway(async ({ gateway, quorum, nodes }) => {
      quorum.address = { host: 'h', port: 1 };
      nodes.set(1, envelopeResponse(ErrorCode.UNSUPPORTED_VERSION));
      assert.equal(await gateway.forward(Buffer.from('a frame'), internalConnection()), 'close');
    });
  });

  it('retries a request only if it was never sent', async () => {
    await withGateway(async ({ gateway, quorum, nodes }) => {
      quorum.address = { host: 'h', port: 1 };
      let requests = 0;
      setTimeout(() => {
        nodes.set(1, () => {
          requests++;
          throw disconnected();
        });
      }, 5);
      const body = { brokerId: 1, brokerEpoch: 2 };
      await assert.rejects(gateway.request(allocateProducerIds, body), { code: 'BROKER_DISCONNECTED' });
      assert.equal(requests, 1);
    });
  });
});

describe('a hung controller with SASL', () => {
  function setUp() {
    const node = new ScriptedNode([saslHandshake, brokerHeartbeat, envelope]);
    node.state = 'hangs';
    const sasl = { mechanism: 'PLAIN', authenticate: async () => undefined };
    const { clock, logger, transport } = node;
    const client = new NodeClient(
      { clientId: 'test', requestTimeoutMs: 30_000 },
      { clock, transport, security: () => ({ sasl }) },
    );
    const address = { host: 'h', port: 1 };
    const quorum = { isActiveController: () => false, controllerAddress: () => ({ ...address }) };
    const controllers = client.atListener('CONTROLLER');
    const gateway = new ControllerGateway(
      { requestTimeoutMs: 30_000, maxControllerWaitMs: 8000 },
      { clock, logger, quorum, controllers: () => controllers, handle: async () => undefined },
    );
    return { node, gateway, address };
  }

  it('delays a heartbeat by at most its timeout, and its pending requests go to the new controller', async () => {
    const { node, gateway, address } = setUp();
    void gateway.forward(Buffer.from('a frame'), internalConnection());
    let failure: unknown;
    gateway.request(brokerHeartbeat, {}, { timeoutMs: 2000 }).catch((error: unknown) => {
      failure = error;
    });
    await node.run(2000);
    assert.match(String(failure), /no answer within 2000 ms/);

    address.port = 2;
    node.state = 'serves';
    void gateway.request(brokerHeartbeat, {}, { timeoutMs: 2000 });
    await node.run(100);
    for (const login of node.requests.splice(0)) login.respond({ errorCode: 0, mechanisms: [] });
    await node.run();
    assert.deepEqual(node.requests.map(({ name }) => name).sort(), ['BrokerHeartbeat', 'Envelope']);
  });
});
