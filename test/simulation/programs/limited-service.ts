/** Hosted services that lack things. Unlike a fault, a limit lasts for the whole program and excuses nothing. */
import type { Clock } from '../../../src/common/base/clock.ts';
import { apiVersions } from '../../../src/common/protocol/apis/api-versions.ts';
import { encodeResponseFrame } from '../../../src/common/protocol/frames.ts';
import { MAX_SERVICE_REQUEST_BYTES, OLDER_VERSIONS } from '../../harness/protocol/service-limits.ts';
import type { SimulatedSocket } from '../network-socket.ts';
import { type Program, recordsOf, type ServiceLimit } from './program.ts';

/** Together they exceed the limit of a request, and half of them do not. */
const BURST = { records: 24, bytes: 50_000 };

/** Returns the program unchanged if it needs what the service lacks. */
export function withServiceLimit(program: Program, serviceLimit: ServiceLimit): Program {
  const { api, protocol, events, partitions, backlog, prefetchBytes } = program;
  if (api === 'worker') return program;
  if (serviceLimit === 'olderVersions') {
    // These need newer APIs, the fencing of members in transactions, ids of topics, and an error for a whole Fetch.
    const needsNewer =
      protocol === 'consumer' ||
      api === 'process' ||
      events.some(({ kind }) => kind === 'recreateTopic' || kind === 'failFetches');
    return needsNewer ? program : { ...program, serviceLimit };
  }
  const planned = recordsOf(program);
  if (partitions === 1 || prefetchBytes !== undefined || planned.some(({ oddity }) => oddity === 'large'))
    return program;
  const records = Array.from({ length: BURST.records }, (_, index) => {
    const id = planned.length + index;
    return { id, key: `burst${id}`, partition: index % partitions, bytes: BURST.bytes };
  });
  return { ...program, serviceLimit, backlog: [...backlog, { records, aborts: false }] };
}

export function limitSocket(socket: SimulatedSocket, limit: ServiceLimit, clock: Clock, onCut: () => void): void {
  const write = socket.write.bind(socket);
  const respond = (segment: Buffer | 'reset'): boolean => {
    clock.after(0, () => socket.onArrival(segment));
    return true;
  };
  /** A write can have several requests, or a part of one. */
  let nextRequestAt = 0;
  let isCut = false;
  socket.write = (chunk, flushed) => {
    if (isCut) return true;
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    if (limit === 'olderVersions' && nextRequestAt === 0 && bytes.readInt16BE(4) === apiVersions.key) {
      const parts = encodeResponseFrame(apiVersions, bytes.readInt16BE(6), bytes.readInt32BE(8), OLDER_VERSIONS);
      return respond(Buffer.concat(parts as Buffer[]));
    }
    while (nextRequestAt < bytes.length) {
      const size = 4 + bytes.readInt32BE(nextRequestAt);
      isCut = limit === 'smallRequests' && size > MAX_SERVICE_REQUEST_BYTES;
      if (isCut) {
        onCut();
        return respond('reset');
      }
      nextRequestAt += size;
    }
    nextRequestAt -= bytes.length;
    return write(chunk, flushed);
  };
}
