/** Whether a host name or address belongs to this machine. */

import { hostname, networkInterfaces } from 'node:os';
import { isLoopback } from '../../common/base/ip-address.ts';
import { systemResolver } from '../../common/network/host-resolver.ts';
import { isWildcard } from '../config/listeners.ts';

/** Resolves a host name to its addresses. Rejects if there are none. */
export type ResolveHost = (host: string) => Promise<readonly string[]>;

export const resolveHost: ResolveHost = (host) => systemResolver.addressesOf(host);

export async function isLocalHost(host: string, resolve: ResolveHost = resolveHost): Promise<boolean> {
  if (isWildcard(host) || isLoopback(host)) return true;
  // In Kubernetes, DNS does not resolve the name of a pod until the broker in it is ready.
  if (firstLabel(host) === firstLabel(hostname())) return true;
  const own = new Set(Object.values(networkInterfaces()).flatMap((each) => (each ?? []).map(({ address }) => address)));
  const addresses = await resolve(host).catch(() => []);
  return addresses.some((address) => own.has(address) || isLoopback(address));
}

function firstLabel(host: string): string {
  return /^[\d.]+$|:/.test(host) ? host : host.toLowerCase().split('.')[0]!;
}
