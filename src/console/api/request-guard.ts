/**
 * Refuses requests that another web page sends from the user's browser. A browser adds the headers that show this, and a page cannot
 * change them.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isAllowedHost, isLoopback } from '../loopback-hosts.ts';
import { RequestError } from './request-error.ts';

export interface GuardedRequest {
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
  /** The address of this machine that the client is connected to. */
  readonly localAddress: string | undefined;
  /** The address of the browser, if a proxy has forwarded the request. Empty if it names none or is not trusted. */
  readonly forwardedFor?: string | undefined;
}

/** Throws a RequestError if a console without a login is used from another machine, or through DNS rebinding. */
export function checkLocal({ headers, localAddress, forwardedFor }: GuardedRequest): void {
  if (
    !isLoopback((localAddress ?? '').replace(/^::ffff:/, '')) ||
    (forwardedFor !== undefined && !isLoopback(forwardedFor))
  ) {
    throw new RequestError(
      403,
      'LOCAL_ONLY',
      'The cluster has no authentication, so the console is served only to this machine.',
      'Open it on the machine itself, through an SSH tunnel, or enable SASL on a listener (docs/security.md).',
    );
  }
  if (!isAllowedHost(headers.host)) {
    const remedy = 'Use localhost in the URL.';
    throw new RequestError(403, 'WRONG_HOST', 'This address serves only its own machine.', remedy);
  }
}

/** Throws a RequestError for a request to the API that comes from a page of another site. */
export function checkOrigin({ method, headers }: GuardedRequest): void {
  const site = headers['sec-fetch-site'];
  const isRead = method === 'GET' || method === 'HEAD';
  const isForeign = site !== undefined && site !== 'same-origin' && site !== 'none';
  if (isForeign || (!isRead && !isSameOrigin(headers))) {
    throw new RequestError(
      403,
      'FOREIGN_ORIGIN',
      'Only pages of this console can use its API.',
      'Behind a proxy, pass on the Host header of the browser. In a script, use the command line.',
    );
  }
}

function isSameOrigin({ origin, host }: IncomingHttpHeaders): boolean {
  if (origin === undefined || host === undefined || !URL.canParse(origin)) return false;
  const { protocol, host: originHost } = new URL(origin);
  // URL leaves out the default port.
  return URL.canParse(`${protocol}//${host}`) && new URL(`${protocol}//${host}`).host === originHost;
}
