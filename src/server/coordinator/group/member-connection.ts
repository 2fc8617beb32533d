/** A client's connection, as the group coordinator sees it. Several members, even of different groups, may share one. */
export class MemberConnection {
  /** When the first heartbeat, JoinGroup or SyncGroup arrived. The connection was opened no later than that. */
  firstUsedMs: number | undefined;
  /** Called if the client closes or resets the connection, but not if the broker closes it. */
  readonly closeListeners = new Set<() => void>();
  #isOpen = true;

  get isOpen(): boolean {
    return this.#isOpen;
  }

  end(closedBy: 'client' | 'broker'): void {
    this.#isOpen = false;
    if (closedBy === 'client') for (const listener of this.closeListeners) listener();
    this.closeListeners.clear();
  }
}
