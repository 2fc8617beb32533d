/**
 * Protects against cross-site requests (CSRF) and DNS rebinding, using headers that browsers set and web pages cannot
 * forge.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isLoopback } from '../../common/base/ip-address.ts';
import type { Exchange } from './listener.ts';
import { RequestError } from './request-error.ts';

/** Throws a RequestError if a listener on the loopback interface is used through DNS rebinding. */
export function checkHost({ request, isLocalListener }: Exchange): void {
  if (!isLocalListener || isAllowedHost(request.headers.host)) return;
  throw new RequestError(
    403,
    'WRONG_HOST',
    'This address only accepts requests for localhost. Use localhost in the URL.',
  );
}

/**
 * Throws a RequestError if an unauthenticated console is accessed from another machine or through DNS rebinding.
 * `allowsRemote` is meant for forwarded ports, so the URL must still use a loopback host name.
 */
export function checkLocal(
  { request: { headers, socket }, sender }: Exchange,
  { allowsRemote = false }: { readonly allowsRemote?: boolean },
): void {
  const isForwardedFromOutside = sender.proxy !== 'none' && !isLoopback(sender.address ?? '');
  if (!(allowsRemote || isLoopback(socket.localAddress ?? '')) || isForwardedFromOutside) {
    throw new RequestError(
      403,
      'LOCAL_ONLY',
      'The cluster has no authentication, so the console is only available on this machine.',
      'Open it locally or through an SSH tunnel, or enable SASL on a listener (docs/guides/security.md). In a container, see docs/guides/containers.md.',
    );
  }
  if (!isAllowedHost(headers.host)) {
    const remedy = 'Use localhost in the URL.';
    throw new RequestError(403, 'WRONG_HOST', 'This address only accepts requests for localhost.', remedy);
  }
}

/**
 * In a DNS rebinding attack, a page resolves its own host name to 127.0.0.1 so that the browser lets it read the
 * responses. The Host header still contains the page's host name.
 */
function isAllowedHost(header: string | undefined): boolean {
  return header !== undefined && isLoopback(header.replace(/:\d+$/, ''));
}

/** Throws a RequestError for a cross-site API request. */
export function checkOrigin({ request: { method, headers } }: Exchange): void {
  const site = headers['sec-fetch-site'];
  const isRead = method === 'GET' || method === 'HEAD';
  const isForeign = site !== undefined && site !== 'same-origin' && site !== 'none';
  if (isForeign || (!isRead && !isSameOrigin(headers))) {
    throw new RequestError(
      403,
      'FOREIGN_ORIGIN',
      'Cross-origin requests to the console API are not allowed.',
      'If you use a reverse proxy, forward the original Host header. For scripts, use the command line.',
    );
  }
}

/**
 * Throws a RequestError if the browser uses plain HTTP across the network. The page's origin decides, because a proxy that
 * terminates TLS and a forwarded port also connect over plain HTTP. Call `checkOrigin` first.
 */
export function checkSecureOrigin({ request, sender }: Exchange): void {
  const { protocol, hostname } = new URL(request.headers.origin!);
  if (sender.isSecure || protocol === 'https:' || isLoopback(hostname) || hostname.endsWith('.localhost')) return;
  throw new RequestError(
    403,
    'HTTPS_REQUIRED',
    'The console accepts passwords only over HTTPS or on localhost.',
    'Set sluice.http.ssl.keystore.location, or use an HTTPS proxy or an SSH tunnel (docs/guides/console.md#tls).',
  );
}

function isSameOrigin({ origin, host }: IncomingHttpHeaders): boolean {
  if (origin === undefined || host === undefined || !URL.canParse(origin)) return false;
  const { protocol, host: originHost } = new URL(origin);
  // Parse the host as a URL too, because URL omits default ports.
  return URL.canParse(`${protocol}//${host}`) && new URL(`${protocol}//${host}`).host === originHost;
}
