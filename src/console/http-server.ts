/** Opens HTTP servers with limits, for the HTTP listener of a broker and for `sluice console`. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { formatEndpoint } from '../base/endpoint.ts';
import { messageOf, SluiceError, systemErrorCode } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';

export interface Address {
  readonly host: string;
  /** 0 chooses a free port. */
  readonly port: number;
}

export interface HttpServer {
  readonly url: string;
  close(): Promise<void>;
}

const MAX_CONNECTIONS = 100;
/** Only headers have a timeout here, because a file import can take long. The API limits JSON bodies itself. */
const HEADERS_TIMEOUT_MS = 10_000;

/** Rejects with SluiceError LISTENER_PORT_IN_USE or LISTENER_FAILED, with this remedy. */
export async function openHttpServer(
  address: Address,
  handle: (request: IncomingMessage, response: ServerResponse) => Promise<void>,
  { logger, remedy }: { readonly logger: Logger; readonly remedy: string },
): Promise<HttpServer> {
  const server = createServer({ headersTimeout: HEADERS_TIMEOUT_MS, requestTimeout: 0 }, (request, response) => {
    handle(request, response).catch((error: unknown) => {
      logger.warn('An HTTP request failed', { url: request.url, reason: messageOf(error) });
      if (response.headersSent) response.destroy();
      else sendPlainText(response, 500, 'The request failed. The log has the reason.');
    });
  });
  server.maxConnections = MAX_CONNECTIONS;
  const port = await listen(server, address, remedy);
  return {
    url: `http://${formatEndpoint({ host: address.host, port })}`,
    close: async () => {
      const closed = new Promise<void>((resolve) => {
        server.close(() => resolve());
      });
      server.closeAllConnections();
      await closed;
    },
  };
}

function listen(server: Server, { host, port }: Address, remedy: string): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', (error) => {
      const isInUse = systemErrorCode(error) === 'EADDRINUSE';
      const where = formatEndpoint({ host, port });
      reject(
        new SluiceError(
          isInUse ? 'LISTENER_PORT_IN_USE' : 'LISTENER_FAILED',
          isInUse
            ? `the HTTP address ${where} is in use by another program`
            : `cannot listen on ${where}: ${error.message}`,
          { remedy, cause: error },
        ),
      );
    });
    server.listen({ host: host === 'localhost' ? '127.0.0.1' : host, port }, () => {
      const address = server.address();
      resolve(typeof address === 'object' && address !== null ? address.port : port);
    });
  });
}

export function sendPlainText(
  response: ServerResponse,
  status: number,
  text: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store', ...headers });
  response.end(`${text}\n`);
}
