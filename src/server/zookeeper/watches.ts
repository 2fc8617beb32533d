/**
 * The watchers of a session, by path. A server reports a change once, and the type of the event determines which
 * watchers are called.
 */
import { unreachable } from '../../common/base/assert.ts';
import type { WatchedPaths } from './messages.ts';
import type { WatchEvent, Watcher } from './zookeeper.ts';

/** `absent`: the znode did not exist when the watch was set. */
export type WatchKind = 'data' | 'absent' | 'children';

/** The maximum size of the paths in one message, because servers reject large messages. */
const MAX_BATCH_BYTES = 131_072;

export class Watches {
  readonly #watchers: Record<WatchKind, Map<string, Set<Watcher>>> = {
    data: new Map(),
    absent: new Map(),
    children: new Map(),
  };

  add(kind: WatchKind, path: string, watcher: Watcher): void {
    const byPath = this.#watchers[kind];
    byPath.getOrInsertComputed(path, () => new Set()).add(watcher);
  }

  /** Removes and returns the watchers of an event, each once. */
  take({ type, path }: WatchEvent): Set<Watcher> {
    const taken = new Set<Watcher>();
    for (const kind of watchKindsOf(type)) {
      for (const watcher of this.#watchers[kind].get(path) ?? []) taken.add(watcher);
      this.#watchers[kind].delete(path);
    }
    return taken;
  }

  /** Yields all watched paths in batches that each fit in one message. */
  *batches(): Generator<WatchedPaths> {
    let batch: Record<WatchKind, string[]> = { data: [], absent: [], children: [] };
    let bytes = 0;
    for (const kind of ['data', 'absent', 'children'] as const) {
      for (const path of this.#watchers[kind].keys()) {
        batch[kind].push(path);
        bytes += path.length;
        if (bytes < MAX_BATCH_BYTES) continue;
        yield batch;
        batch = { data: [], absent: [], children: [] };
        bytes = 0;
      }
    }
    if (bytes > 0) yield batch;
  }

  clear(): void {
    for (const byPath of Object.values(this.#watchers)) byPath.clear();
  }
}

function watchKindsOf(type: WatchEvent['type']): readonly WatchKind[] {
  switch (type) {
    case 'created':
    case 'dataChanged':
      return ['data', 'absent'];
    case 'deleted':
      return ['data', 'absent', 'children'];
    case 'childrenChanged':
      return ['children'];
    default:
      return unreachable(type, 'every event concerns some watchers');
  }
}
