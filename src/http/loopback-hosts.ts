/**
 * Protects a listener on the loopback interface from web pages. With DNS rebinding, a page gives its own host name the address
 * 127.0.0.1, and the browser then lets it read the responses. The Host header still has the name of the page.
 */
const LOOPBACK = /^(localhost|127(\.\d{1,3}){3}|\[?::1\]?)$/i;

export function isLoopback(host: string): boolean {
  return LOOPBACK.test(host);
}

/** `header` is a Host header, with or without a port. */
export function isAllowedHost(header: string | undefined): boolean {
  return header !== undefined && isLoopback(header.replace(/:\d+$/, ''));
}
