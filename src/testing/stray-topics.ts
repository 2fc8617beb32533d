/**
 * Topics that come back after a reset, with default settings, because a client of an earlier test reconnects and asks for
 * their metadata. No test has asked for such a topic, so a test may still create it while it is empty.
 */

import { systemClock } from '../common/base/clock.ts';
import { sleep, withTimeout } from '../common/base/scheduling/waiting.ts';
import type { CreateTopicsRequest } from '../common/protocol/apis/create-topics.ts';
import type { MetadataRequest } from '../common/protocol/apis/metadata.ts';
import type { DecodedRequest } from '../server/broker/requests/dispatch.ts';
import { isInternalTopic } from '../server/config/system-topics.ts';
import type { Connection } from '../server/connections/connection.ts';
import type { InitialTopics } from './initial-topics.ts';
import { leaderOf, type WithMetadata } from './partition-bounds.ts';

interface Cluster extends WithMetadata {
  readonly initialTopics: InitialTopics;
}

interface Stray {
  /** The clients that have its metadata. librdkafka asks on a bootstrap connection, which it then closes. */
  readonly clientIds: Set<string | null>;
  askedMs: number;
}

/** librdkafka connects to a partition's leader within a second of learning about it. */
const CONNECT_MS = 1200;
const MAX_CLIENT_IDS = 1000;
const MAX_EARLIER_TOPICS = 10_000;
/** Some clients reconnect only when they next send. */
const MAX_REFRESH_MS = 3000;
/** Time for a client to process a Metadata response. */
const APPLY_MS = 100;

export class StrayTopics {
  readonly #cluster: Cluster;
  readonly #internalClientId: string;
  /** The names that resets have removed, oldest first. */
  readonly #earlier = new Set<string>();
  readonly #strays = new Map<string, Stray>();
  /** The open connections, with their client IDs. */
  readonly #connections = new Map<Connection, string | null>();
  /** By topic that is being replaced. The request waits for the returned promise. */
  readonly #onMetadata = new Map<string, (connection: Connection) => Promise<unknown>>();

  constructor(cluster: Cluster, internalClientId: string) {
    this.#cluster = cluster;
    this.#internalClientId = internalClientId;
  }

  beforeReset(): void {
    this.#strays.clear();
    for (const name of this.#cluster.image?.topics.byName.keys() ?? []) {
      this.#earlier.delete(name);
      if (!isInternalTopic(name)) this.#earlier.add(name);
      if (this.#earlier.size > MAX_EARLIER_TOPICS) this.#earlier.delete(this.#earlier.keys().next().value!);
    }
  }

  has(name: string): boolean {
    const partitions = this.#cluster.image?.topics.byName.get(name)?.partitions ?? [];
    // A new topic has no leaders yet. Behind a stopped broker, there may be records.
    const allRun = this.#cluster.brokers.every(({ services }) => services !== undefined);
    const isEmpty = partitions.every((_, index) => {
      const leader = leaderOf(this.#cluster, name, index);
      return leader === undefined ? allRun : leader.log.endOffset === 0;
    });
    return this.#strays.has(name) && !this.#cluster.initialTopics.has(name) && isEmpty;
  }

  /** Returns what the request must wait for, if anything. */
  onRequest(api: string, { body, header, connection }: DecodedRequest): Promise<unknown> | undefined {
    if (header.clientId === this.#internalClientId) return undefined;
    if (api === 'ApiVersions' && !this.#connections.has(connection)) {
      this.#connections.set(connection, header.clientId);
      connection.onClose(() => this.#connections.delete(connection));
    }
    if (api === 'CreateTopics' && connection.peerRole !== 'node' && connection.listenerName !== 'CONTROLLER') {
      for (const { name } of (body as CreateTopicsRequest).topics) this.#strays.delete(name);
    }
    if (api !== 'Metadata') return undefined;
    const { topics, allowAutoTopicCreation } = body as MetadataRequest;
    const replacements: Promise<unknown>[] = [];
    for (const { name } of topics ?? []) {
      if (name === null || !this.#earlier.has(name)) continue;
      const replacement = this.#onMetadata.get(name)?.(connection);
      if (replacement === undefined) this.#note(name, header.clientId, allowAutoTopicCreation);
      else replacements.push(replacement);
    }
    return replacements.length === 0 ? undefined : Promise.all(replacements);
  }

  /** Runs `create`, which may delete a stray topic first, while no client can auto-create the topic. */
  async replace(name: string, create: () => Promise<void>): Promise<void> {
    const outdated = this.has(name) ? await this.#connectionsOf(this.#strays.get(name)!) : [];
    const refreshed = new Set<Connection>();
    const created = create();
    const haveRefreshed = new Promise<void>((resolve) => {
      this.#onMetadata.set(name, (connection) => {
        const isLast = !outdated.includes(connection) && refreshed.add(connection).size === outdated.length;
        return created.then(
          () => isLast && systemClock.after(APPLY_MS, resolve),
          () => undefined,
        );
      });
    });
    try {
      await created;
      this.#strays.delete(name);
      // librdkafka caches the partition count for five minutes, unless it loses a connection.
      for (const connection of outdated) connection.close();
      if (outdated.length > 0) await withTimeout(systemClock, MAX_REFRESH_MS, haveRefreshed);
    } finally {
      this.#onMetadata.delete(name);
    }
  }

  async #connectionsOf({ clientIds, askedMs }: Stray): Promise<Connection[]> {
    await sleep(systemClock, Math.max(0, askedMs + CONNECT_MS - systemClock.monotonicMs()));
    return [...this.#connections].flatMap(([connection, id]) => (clientIds.has(id) ? connection : []));
  }

  #note(name: string, clientId: string | null, mayCreate: boolean): void {
    const isMissing = this.#cluster.image?.topics.byName.has(name) !== true;
    if (mayCreate && isMissing && !this.#strays.has(name)) this.#strays.set(name, { clientIds: new Set(), askedMs: 0 });
    const stray = this.#strays.get(name);
    if (stray === undefined) return;
    if (stray.clientIds.size < MAX_CLIENT_IDS) stray.clientIds.add(clientId);
    stray.askedMs = systemClock.monotonicMs();
  }
}
