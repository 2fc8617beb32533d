/** Opens HTTP requests, directly or through a proxy, and pools their connections. */

import { once } from 'node:events';
import type * as Http from 'node:http';
import type * as Https from 'node:https';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { urlToHttpOptions } from 'node:url';
import { loadPackage } from '../process/load-package.ts';
import { parseUrl } from '../text/url-credentials.ts';
import { portOf } from './proxy-for.ts';

const AGENT_OPTIONS = {
  keepAlive: true,
  maxSockets: 128,
  // S3 closes idle connections after 20 seconds, and firewalls drop them after a few minutes.
  timeout: 15_000,
  // By default Node tries each address for only 250 ms, which is too short for a host on another continent.
  autoSelectFamilyAttemptTimeout: 2000,
};

export interface OpenOptions extends Https.RequestOptions {
  readonly headers: Http.OutgoingHttpHeaders;
  /** Aborts a pending proxy tunnel, which destroying the request does not do. */
  readonly failed: AbortSignal;
}

export class Connections {
  readonly #agents = new Map<string, Http.Agent>();
  readonly #options: Https.AgentOptions;

  constructor(ca: Buffer | undefined) {
    this.#options = { ...AGENT_OPTIONS, ...(ca && { ca }) };
  }

  open(url: URL, options: OpenOptions, proxyText: string | undefined): Http.ClientRequest {
    const proxy = proxyText === undefined ? undefined : parseProxy(proxyText);
    if (proxy === undefined || url.protocol === 'https:')
      return moduleOf(url).request(url, { agent: this.#agentOf(url, proxy), ...options });
    const { auth, path, method, lookup } = { ...urlToHttpOptions(url), ...options };
    const headers = { host: url.host, ...options.headers };
    return askProxy(proxy, { agent: this.#agentOf(proxy), auth, method, lookup, path: url.origin + path, headers });
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }

  #agentOf(url: URL, proxy?: URL): Http.Agent {
    const key = proxy === undefined ? url.protocol : `${url.host} ${proxy}`;
    let agent = this.#agents.get(key);
    if (agent !== undefined) return agent;
    agent = new (moduleOf(url).Agent)(this.#options);
    this.#agents.set(key, agent);
    if (proxy === undefined) return agent;
    const startTls = agent.createConnection.bind(agent) as (options: object) => Duplex;
    const createConnection = (options: OpenOptions, done: (error: unknown, socket?: Duplex) => void): void =>
      void openTunnel(proxy, `${url.hostname}:${portOf(url)}`, options, (socket) =>
        startTls({ ...options, socket }),
      ).then((socket) => done(null, socket), done);
    return Object.assign(agent, { createConnection });
  }
}

/** Loaded lazily, because most brokers never send an HTTP request. */
function moduleOf(url: URL): typeof Https {
  return loadPackage(url.protocol === 'https:' ? 'node:https' : 'node:http') as typeof Https;
}

/** The error does not quote the URL, which may contain a password. */
function parseProxy(text: string): URL {
  const url = text.includes('://') ? text : `http://${text}`;
  const parsed = /^https?:/i.test(url) ? parseUrl(url) : undefined;
  if (parsed !== undefined) return parsed;
  throw new Error('a proxy must have the form http://HOST:PORT or https://HOST:PORT');
}

function askProxy(proxy: URL, options: Omit<OpenOptions, 'failed'>): Http.ClientRequest {
  const { auth, hostname } = urlToHttpOptions(proxy);
  const login = auth && { 'proxy-authorization': `Basic ${Buffer.from(auth).toString('base64')}` };
  // Otherwise Node would verify the proxy's certificate against the Host header.
  const servername = isIP(hostname!) ? '' : hostname!;
  return moduleOf(proxy).request(proxy.origin, { ...options, servername, headers: { ...options.headers, ...login } });
}

async function openTunnel(
  proxy: URL,
  host: string,
  { failed: signal, lookup }: OpenOptions,
  startTls: (socket: Duplex) => Duplex,
): Promise<Duplex> {
  const request = askProxy(proxy, {
    method: 'CONNECT',
    path: host,
    headers: { host, connection: 'keep-alive' },
    agent: false,
    signal,
    lookup,
  }).end();
  const [{ statusCode }, socket] = (await once(request, 'connect')) as [Http.IncomingMessage, Duplex];
  try {
    if (statusCode !== 200) throw new Error(`the proxy ${proxy.host} responded with ${statusCode}`);
    return startTls(socket);
  } catch (error) {
    socket.destroy();
    throw error;
  }
}
