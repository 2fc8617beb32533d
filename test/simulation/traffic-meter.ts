/** Counts the messages, bytes and connections of each host of a simulated network, by purpose. */
import { apiVersions } from '../../src/common/protocol/apis/api-versions.ts';
import { sluiceQuery } from '../../src/common/protocol/apis/sluice-query.ts';
import type { SimulatedNetwork } from './network.ts';
import type { SimulatedSocket } from './network-socket.ts';
import { BROKER_PORT, CONTROLLER_PORT } from './node-properties.ts';

export type Purpose = 'probes' | 'replication' | 'metadata';

export interface Traffic {
  /** Requests, responses and replication stream frames sent. */
  messages: number;
  /** Bytes sent, without TCP and IP headers. */
  bytes: number;
  /** Open connections, both inbound and outbound. */
  connections: number;
}

interface FramePosition {
  header: number[];
  remainingBytes: number;
}

const SIZE_BYTES = 4;
/** The size of a frame, followed by the API key if it is a request. */
const HEADER_BYTES = SIZE_BYTES + 2;

/** Create it before the first connection opens, because it has to follow the frame boundaries. */
export class TrafficMeter {
  readonly #network: SimulatedNetwork;
  readonly #positions = new WeakMap<SimulatedSocket, FramePosition>();
  /** Outbound sockets that have sent anything other than a link probe or a handshake. */
  readonly #workSockets = new WeakSet<SimulatedSocket>();
  readonly #sent = new Map<SimulatedSocket, { messages: number; bytes: number }>();

  constructor(network: SimulatedNetwork) {
    this.#network = network;
    network.onWrite = (socket, bytes) => this.#count(socket, bytes);
  }

  reset(): void {
    this.#sent.clear();
  }

  /** The total for these hosts since the last reset. */
  total(hosts: readonly { readonly name: string }[], purpose?: Purpose): Traffic {
    const names = new Set(hosts.map(({ name }) => name));
    const matches = (socket: SimulatedSocket): boolean =>
      names.has(socket.process.host) && (purpose === undefined || this.#purposeOf(socket) === purpose);
    const total = { messages: 0, bytes: 0, connections: [...this.#network.sockets].filter(matches).length };
    for (const [socket, { messages, bytes }] of this.#sent) {
      if (!matches(socket)) continue;
      total.messages += messages;
      total.bytes += bytes;
    }
    return total;
  }

  #purposeOf(socket: SimulatedSocket): Purpose {
    const outbound = isOutbound(socket) ? socket : socket.peer!;
    if (!this.#workSockets.has(outbound)) return 'probes';
    return outbound.remotePort === CONTROLLER_PORT ? 'metadata' : 'replication';
  }

  #count(socket: SimulatedSocket, bytes: Uint8Array): void {
    const sent = this.#sent.getOrInsertComputed(socket, () => ({ messages: 0, bytes: 0 }));
    const position = this.#positions.get(socket) ?? { header: [], remainingBytes: 0 };
    this.#positions.set(socket, position);
    sent.bytes += bytes.length;
    let at = position.remainingBytes;
    while (at < bytes.length) {
      if (position.header.push(bytes[at++]!) < HEADER_BYTES) continue;
      const header = Buffer.from(position.header);
      const apiKey = header.readInt16BE(SIZE_BYTES);
      if (isOutbound(socket) && apiKey !== apiVersions.key && apiKey !== sluiceQuery.key) this.#workSockets.add(socket);
      sent.messages++;
      position.header = [];
      at += SIZE_BYTES + header.readInt32BE(0) - HEADER_BYTES;
    }
    position.remainingBytes = at - bytes.length;
  }
}

function isOutbound({ remotePort }: SimulatedSocket): boolean {
  return remotePort === BROKER_PORT || remotePort === CONTROLLER_PORT;
}
