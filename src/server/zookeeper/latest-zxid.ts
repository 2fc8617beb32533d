/**
 * Asks a server for its latest transaction, in a new session. A server closes the connection of a client that has seen
 * newer data, and gives no reason. This request finds out whether that is the case.
 */
import type { Clock } from '../../common/base/clock.ts';
import type { Address } from '../../common/base/endpoint.ts';
import type { Transport } from '../../common/network/transport.ts';
import { Connection } from './connection.ts';
import { JuteWriter } from './jute.ts';
import { OP, PASSWORD_BYTES, writeHeader } from './messages.ts';

const SYNC_XID = 1;
const CLOSE_XID = 2;

/**
 * Resolves with the latest zxid of the server, or undefined if it does not serve requests. Closes the session again.
 */
export function fetchLatestZxid(
  server: Address,
  timeoutMs: number,
  dependencies: { readonly clock: Clock; readonly transport: Transport },
): Promise<number | undefined> {
  return new Promise((resolve) => {
    const finish = (zxid: number | undefined): void => {
      timer.cancel();
      connection.destroy();
      resolve(zxid);
    };
    const timer = dependencies.clock.after(timeoutMs, () => finish(undefined));
    let latest: number | undefined;
    const session = { lastZxid: 0, timeoutMs, sessionId: 0n, password: Buffer.alloc(PASSWORD_BYTES) };
    const connection = new Connection({ server, session }, dependencies, {
      onSessionReply: () => {
        // Only a reply to `sync` or a write has the latest zxid of the ensemble.
        connection.write(writeHeader(new JuteWriter(), SYNC_XID, OP.SYNC).string('/').frame());
        connection.write(writeHeader(new JuteWriter(), CLOSE_XID, OP.CLOSE_SESSION).frame());
      },
      onReply: ({ xid, zxid }) => {
        if (xid === SYNC_XID) latest = zxid;
        else finish(latest);
      },
      onClose: () => finish(latest),
    });
  });
}
