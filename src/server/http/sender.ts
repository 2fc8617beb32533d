/** Who has sent an HTTP request. Only proxies that the operator trusts can name another address than their own. */
import type { IncomingHttpHeaders } from 'node:http';
import { BlockList, isIP, SocketAddress } from 'node:net';

export interface Sender {
  /** The address of the browser. Undefined if a proxy hides it: one that is not trusted, or that names no address. */
  readonly address: string | undefined;
  /** The other end of the connection. */
  readonly peer: string;
  /** `untrusted` if another peer than a trusted proxy sends the headers of a proxy. */
  readonly proxy: 'none' | 'trusted' | 'untrusted';
  /** Whether the browser uses HTTPS. Anybody may claim that, because it only restricts the sender's own cookies. */
  readonly isSecure: boolean;
}

/** Where a request comes from. */
export type Origin = Pick<Sender, 'address' | 'peer'>;

const PROXY_HEADERS = ['x-forwarded-for', 'x-forwarded-proto', 'x-forwarded-host', 'x-real-ip', 'forwarded'];
const MAX_HOPS = 16;

export class TrustedProxies {
  readonly #list = new BlockList();

  /** Each entry is an address or a subnet. */
  constructor(entries: readonly string[]) {
    for (const entry of entries) {
      const [address = '', bits] = entry.split('/');
      if (bits === undefined) this.#list.addAddress(address, familyOf(address));
      else this.#list.addSubnet(address, Number(bits), familyOf(address));
    }
  }

  senderOf(
    connection: { readonly peer: string | undefined; readonly isTls: boolean },
    headers: IncomingHttpHeaders,
  ): Sender {
    const peer = plainAddress(connection.peer ?? '');
    const isSecure = connection.isTls || headers['x-forwarded-proto'] === 'https';
    if (peer === undefined) return { address: undefined, peer: '', proxy: 'none', isSecure };
    const isForwarded = PROXY_HEADERS.some((name) => headers[name] !== undefined);
    if (this.#has(peer)) {
      const address = this.#forwardedAddress(String(headers['x-forwarded-for'] ?? ''));
      // Prometheus may run on the machine of the proxy, so only the headers show that a request was forwarded.
      return { address, peer, proxy: isForwarded ? 'trusted' : 'none', isSecure };
    }
    return { address: isForwarded ? undefined : peer, peer, proxy: isForwarded ? 'untrusted' : 'none', isSecure };
  }

  /** Each proxy appends its peer. What stands before the last address that is no trusted proxy comes from the browser. */
  #forwardedAddress(header: string): string | undefined {
    const addresses = header.split(',').slice(-MAX_HOPS).map(hopAddress);
    const last = addresses.findLastIndex((address) => !this.#has(address));
    return addresses[Math.max(0, last)];
  }

  #has(address: string | undefined): boolean {
    return address !== undefined && this.#list.check(address, familyOf(address));
  }
}

/** Some proxies add the port. */
function hopAddress(hop: string): string | undefined {
  const text = hop.trim();
  const [, inBrackets, withPort] = /^(?:\[(.+)\](?::\d+)?|([\d.]+):\d+)$/.exec(text) ?? [];
  return plainAddress(inBrackets ?? withPort ?? text);
}

/** The form in which listeners report their peers, so that the same ACLs match. */
function plainAddress(text: string): string | undefined {
  if (isIP(text) === 0) return undefined;
  const { address } = new SocketAddress({ address: text.split('%')[0]!, family: familyOf(text) });
  return address.replace(/^::ffff:(?=\d+\.)/, '');
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 6 ? 'ipv6' : 'ipv4';
}
