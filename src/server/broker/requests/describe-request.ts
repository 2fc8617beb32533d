/** Names a request in the log of long turns. */
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import type { Connection } from '../../connections/connection.ts';

const MAX_CLIENT_ID_CHARACTERS = 100;
/** After the API key, its version and the correlation id, and the length of the client id. */
const CLIENT_ID_AT = 10;

export function describeRequest(api: string, clientId: string | null, connection: Connection): string {
  const peer = formatEndpoint({ host: connection.remoteAddress, port: connection.remotePort });
  return `${api} from ${clientId?.slice(0, MAX_CLIENT_ID_CHARACTERS) || 'a client'} at ${peer}`;
}

export function clientIdIn(frame: Buffer): string | null {
  if (frame.length < CLIENT_ID_AT) return null;
  return frame.toString('utf8', CLIENT_ID_AT, CLIENT_ID_AT + frame.readInt16BE(CLIENT_ID_AT - 2));
}
