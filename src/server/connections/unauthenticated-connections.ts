/** Limits how many connections of one address are open without having authenticated. */

interface Peer {
  readonly remoteAddress: string;
  readonly authenticated: boolean;
}

export class UnauthenticatedConnections {
  readonly #maxPerAddress: number;
  /** May also contain connections that have authenticated since, which are removed when the limit is reached. */
  readonly #byAddress = new Map<string, Set<Peer>>();

  constructor(maxPerAddress: number) {
    this.#maxPerAddress = maxPerAddress;
  }

  /** Counts a new connection. Returns false if its address has too many. */
  admits(connection: Peer): boolean {
    if (connection.authenticated) return true;
    const { remoteAddress } = connection;
    const peers = this.#byAddress.getOrInsertComputed(remoteAddress, () => new Set());
    if (peers.size >= this.#maxPerAddress) {
      for (const peer of peers) if (peer.authenticated) peers.delete(peer);
      if (peers.size >= this.#maxPerAddress) return false;
    }
    peers.add(connection);
    return true;
  }

  /** The connection is closed. */
  forget(connection: Peer): void {
    const peers = this.#byAddress.get(connection.remoteAddress);
    if (peers?.delete(connection) === true && peers.size === 0) this.#byAddress.delete(connection.remoteAddress);
  }
}
