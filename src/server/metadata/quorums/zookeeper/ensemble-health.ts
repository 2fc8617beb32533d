/** Checks each ZooKeeper server with the four-letter command `srvr`. */
import type { Clock } from '../../../../common/base/clock.ts';
import type { Address } from '../../../../common/base/endpoint.ts';
import { messageOf } from '../../../../common/base/errors.ts';
import type { Transport } from '../../../../common/network/transport.ts';
import { parseConnectString } from '../../../zookeeper/connect-string.ts';

export interface ServerHealth {
  readonly host: string;
  readonly port: number;
  /**
   * - `serving`: the server is part of a quorum.
   * - `silent`: it accepts connections but does not answer, because it hangs or 4lw.commands.whitelist does not allow
   *   the command.
   * - `no-quorum`: it runs but serves no requests.
   * - `unreachable`: it accepts no connections.
   */
  readonly state: 'serving' | 'silent' | 'no-quorum' | 'unreachable';
  /** leader, follower, observer or standalone, if the server reports it. */
  readonly mode: string | undefined;
  readonly version: string | undefined;
  readonly connections: number | undefined;
  readonly outstandingRequests: number | undefined;
  /** The duration of the check. */
  readonly latencyMs: number;
  /** Why the server is unreachable. */
  readonly reason: string | undefined;
}

const TIMEOUT_MS = 2000;
const MAX_ANSWER_BYTES = 65_536;

/** Does not reject if a server is unreachable. Throws SluiceError INVALID_CONFIG for an invalid connect string. */
export function probeEnsemble(
  connect: string,
  dependencies: { readonly transport: Transport; readonly clock: Clock; readonly timeoutMs?: number },
): Promise<ServerHealth[]> {
  return Promise.all(parseConnectString(connect).servers.map((server) => probeServer(server, dependencies)));
}

function probeServer(
  server: Address,
  { transport, clock, timeoutMs = TIMEOUT_MS }: Parameters<typeof probeEnsemble>[1],
): Promise<ServerHealth> {
  const startedMs = clock.monotonicMs();
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    let connected = false;
    let ended = false;
    const finish = (reason?: string): void => {
      if (ended) return;
      ended = true;
      timer.cancel();
      socket.destroy();
      const latencyMs = clock.monotonicMs() - startedMs;
      resolve({ ...server, ...healthOf(Buffer.concat(chunks).toString(), connected), latencyMs, reason });
    };
    const timer = clock.after(timeoutMs, () => finish(`no response within ${timeoutMs} ms`));
    const socket = transport.connect(server, {
      onConnect: () => {
        connected = true;
        socket.write(Buffer.from('srvr'));
      },
      onData: (chunk) => {
        chunks.push(Buffer.from(chunk));
        bytes += chunk.length;
        if (bytes > MAX_ANSWER_BYTES) finish();
      },
      onEnd: () => finish(),
      onDrain: () => undefined,
      onClose: (error) => finish(error === undefined ? undefined : messageOf(error)),
    });
  });
}

type ReportedHealth = Pick<ServerHealth, 'state' | 'mode' | 'version' | 'connections' | 'outstandingRequests'>;

function healthOf(answer: string, connected: boolean): ReportedHealth {
  const field = (name: string): string | undefined => new RegExp(`^${name}: (.*)$`, 'm').exec(answer)?.[1]?.trim();
  const number = (name: string): number | undefined => {
    const text = field(name);
    return text === undefined ? undefined : Number(text);
  };
  const mode = field('Mode');
  let state: ServerHealth['state'] = connected ? 'silent' : 'unreachable';
  if (mode !== undefined) state = 'serving';
  else if (answer.includes('not currently serving requests')) state = 'no-quorum';
  return {
    state,
    mode,
    version: field('Zookeeper version')?.split(/[-,]/)[0],
    connections: number('Connections'),
    outstandingRequests: number('Outstanding'),
  };
}
