/** Faults that clients cause: invalid requests, and many slow connections. */
import { connect, type Socket } from 'node:net';
import type { Random } from '../../../src/common/base/random.ts';
import { apiVersions } from '../../../src/common/protocol/apis/api-versions.ts';
import { describeConfigs } from '../../../src/common/protocol/apis/describe-configs.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { joinGroup } from '../../../src/common/protocol/apis/join-group.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import { offsetCommit } from '../../../src/common/protocol/apis/offset-commit.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { encodeRequestFrame } from '../../../src/common/protocol/frames.ts';
import type { Api } from '../../../src/common/protocol/schema.ts';
import type { Broker } from '../../harness/cluster/broker.ts';
import { randomValue } from '../../harness/protocol/schema-values.ts';
import { always, brokerFault, type FaultKind } from './fault.ts';

/**
 * Requests that do not change the cluster. A random valid CreateTopics or DeleteTopics would, and nothing protects a
 * cluster from those.
 */
const APIS: readonly Api[] = [
  apiVersions,
  describeConfigs,
  fetch,
  findCoordinator,
  joinGroup,
  listOffsets,
  metadata,
  offsetCommit,
  produce,
];
const GARBAGE_CONNECTIONS = 40;
const MAX_GARBAGE_BYTES = 3000;
const MAX_PAUSE_MS = 100;
const SLOW_CONNECTIONS = 300;
const BYTE_INTERVAL_MS = 500;
const PREFIX_BYTES = 4;

/** Returns random bytes, a frame with a wrong length, or a request with a few wrong bytes. */
function garbage(random: Random): Buffer {
  const bytes = Buffer.from(random.bytes(1 + random.below(MAX_GARBAGE_BYTES)));
  const kind = random.below(4);
  if (kind === 0 || bytes.length < PREFIX_BYTES) return bytes;
  if (kind === 1) {
    bytes.writeInt32BE([-1, 0, 2 ** 31 - 1, 50 * 2 ** 20, bytes.length * 2][random.below(5)]!);
    return bytes;
  }
  return mutatedRequest(random);
}

/** Returns a random request in a random version, with some bytes changed. */
function mutatedRequest(random: Random): Buffer {
  const api = APIS[random.below(APIS.length)]!;
  const { from, to } = api.request.versions;
  const version = from + random.below(to - from + 1);
  const header = { correlationId: random.below(2 ** 31), clientId: 'misbehaving' };
  const frame = Buffer.concat(encodeRequestFrame(api, version, header, randomValue(api.request, version, random)));
  for (let change = random.below(4); change > 0 && frame.length > PREFIX_BYTES; change--) {
    frame[PREFIX_BYTES + random.below(frame.length - PREFIX_BYTES)] = random.below(256);
  }
  return frame;
}

/**
 * Connections to one broker that call `behave` when they open. If the broker closes one, another is opened, until
 * `close` is called.
 */
class MisbehavingClients {
  readonly #broker: Broker;
  readonly #sockets = new Set<Socket>();
  #closed = false;

  constructor(broker: Broker, count: number, behave: (socket: Socket, again: () => void) => void) {
    this.#broker = broker;
    for (let number = 0; number < count; number++) this.#connect(behave);
  }

  #connect(behave: (socket: Socket, again: () => void) => void): void {
    if (this.#closed) return;
    const { host, port } = this.#broker.environment;
    const socket = connect({ host: host.address, port });
    this.#sockets.add(socket);
    const reconnect = (): void => {
      if (!this.#sockets.delete(socket)) return;
      socket.destroy();
      setTimeout(() => this.#connect(behave), MAX_PAUSE_MS);
    };
    socket.on('error', () => undefined);
    socket.on('close', reconnect);
    socket.on('data', () => undefined);
    socket.once('connect', () => behave(socket, reconnect));
  }

  close(): void {
    this.#closed = true;
    for (const socket of this.#sockets) socket.destroy();
  }
}

const invalidRequests = brokerFault({
  name: 'invalid requests',
  weight: 2,
  roles: ['leader', 'controller', 'coordinator'],
  isSupported: always,
  inject: (victim, { random }) => {
    const clients = new MisbehavingClients(victim, GARBAGE_CONNECTIONS, (socket, again) => {
      socket.write(garbage(random));
      setTimeout(again, random.below(MAX_PAUSE_MS));
    });
    return { heal: () => clients.close() };
  },
});

/** Opens many connections that each send a part of a request, one byte at a time. */
const slowConnections = brokerFault({
  name: 'many slow connections',
  weight: 1,
  roles: ['leader', 'controller'],
  isSupported: always,
  inject: (victim) => {
    const clients = new MisbehavingClients(victim, SLOW_CONNECTIONS, (socket) => {
      const bytes = Buffer.from('000000640003000c0000000100', 'hex');
      let sent = 0;
      const timer = setInterval(() => {
        if (socket.destroyed || sent === bytes.length) clearInterval(timer);
        else socket.write(bytes.subarray(sent, ++sent));
      }, BYTE_INTERVAL_MS);
    });
    return { heal: () => clients.close() };
  },
});

export const CLIENT_FAULTS: readonly FaultKind[] = [invalidRequests, slowConnections];
