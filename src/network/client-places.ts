/**
 * Keeps clients from taking the file descriptors that logs and other nodes need. Only a request shows whether a connection
 * belongs to a node, so a full broker still accepts a few connections. It closes those that turn out to be clients.
 */

export interface PlaceHolder {
  destroy(): void;
}

export class ClientPlaces {
  readonly maxClients: number;
  readonly #sparePlaces: number;
  readonly #clients = new Set<PlaceHolder>();
  /** The oldest comes first. */
  readonly #unknown = new Set<PlaceHolder>();

  constructor(limits: { readonly maxClients: number; readonly sparePlaces: number }) {
    this.maxClients = limits.maxClients;
    this.#sparePlaces = limits.sparePlaces;
  }

  /** Counts a new connection. Without a free place, closes the one whose peer has been unknown for the longest time. */
  enter(holder: PlaceHolder): void {
    this.#unknown.add(holder);
    for (const oldest of this.#unknown) {
      if (this.#clients.size + this.#unknown.size <= this.maxClients + this.#sparePlaces) return;
      this.#unknown.delete(oldest);
      oldest.destroy();
    }
  }

  /** The peer is a client. Returns false if there are too many. */
  admitClient(holder: PlaceHolder): boolean {
    if (this.#clients.size >= this.maxClients) return false;
    if (this.#unknown.delete(holder)) this.#clients.add(holder);
    return true;
  }

  /** The connection is closed, or its peer is a node. */
  leave(holder: PlaceHolder): void {
    this.#unknown.delete(holder);
    this.#clients.delete(holder);
  }
}
