/**
 * Tracks the connections that consumers use for group membership. They show which members survived a crash, and can be
 * stalled.
 */

import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { DecodedRequest, Route } from '../../../server/broker/requests/dispatch.ts';
import type { Connection } from '../../../server/connections/connection.ts';
import type { Reply } from '../../../server/connections/reply-queue.ts';
import { findPeer, isRunning, listProcesses, type ProcessId } from '../../../server/system/process/other-processes.ts';
import { removeMembers } from '../../faults/commits.ts';
import { reject } from '../../faults/fail-request.ts';
import { allGroups, findGroup } from '../../groups.ts';
import type { Stage } from './stage.ts';

export class Memberships {
  /**
   * The groups that the current instance of the service, or the test, has joined, with the processes of their members.
   * A process is undefined unless it is known to have started during this run.
   */
  readonly #joinedGroups = new Map<string, Set<ProcessId | undefined>>();
  /** These include the test's own process. */
  readonly #earlierProcesses = new Set(listProcesses());
  readonly #processes = new WeakMap<Connection, ProcessId | undefined>();
  readonly #stage: Stage;
  readonly #skippedGroups: readonly string[];
  /** The open connections, with their groups. */
  readonly #connections = new Map<Connection, Set<string>>();
  #stall: { readonly connections: Set<Connection>; readonly waiting: (() => void)[] } | undefined;

  constructor(stage: Stage, skippedGroups: readonly string[]) {
    this.#stage = stage;
    this.#skippedGroups = skippedGroups;
  }

  /** Whether no member is connected any longer, in all groups or in one that has unfinished records. */
  get hasDesertedGroup(): boolean {
    const isDeserted = (group: string) => !this.#isConnected(group);
    const { groups, busyGroups } = this.#stage.progress;
    return busyGroups.some(isDeserted) || (groups.length > 0 && groups.every(isDeserted));
  }

  /**
   * The joined groups that must have a consumer, because they have unfinished records or the test waits for them. While another group
   * is connected, unfinished records prove nothing: the test may have closed a consumer of its own.
   */
  get neededGroups(): string[] {
    const { progress, cluster } = this.#stage;
    const { busyGroups } = progress;
    const joined = [...this.#joinedGroups.keys()];
    const isLast = (id: string) => joined.every((other) => other === id || !this.#isConnected(other));
    return joined.filter((id) => (busyGroups.includes(id) && isLast(id)) || cluster.waits.needsMemberOf(id));
  }

  get hasLostNeededGroup(): boolean {
    return this.neededGroups.some((id) => !this.#isConnected(id));
  }

  /** A consumer that nothing polls stays connected, but does not rejoin its group. */
  hasMember(group: string): boolean {
    return this.#isConnected(group) && findGroup(this.#stage.cluster, group)?.group.isEmpty !== true;
  }

  /** Whether all consumers that have joined the group ran outside the test's process, and none of them has exited. */
  hasLiveProcesses(group: string): boolean {
    const processes = [...(this.#joinedGroups.get(group) ?? [undefined])];
    return processes.every((id) => id !== undefined && isRunning(id));
  }

  /** For joins and heartbeats. */
  onRequest(request: DecodedRequest, route: Route): Reply | Promise<Reply> {
    const { connection } = request;
    const group = groupOf(request);
    if (!this.#connections.has(connection)) {
      this.#connections.set(connection, new Set());
      connection.onPeerEnd(() => this.#connections.delete(connection));
      const candidates = listProcesses().filter((id) => !this.#earlierProcesses.has(id));
      this.#processes.set(connection, findPeer(connection, candidates));
    }
    this.#connections.get(connection)?.add(group);
    if (!this.#skippedGroups.includes(group))
      this.#joinedGroups.getOrInsertComputed(group, () => new Set()).add(this.#processes.get(connection));
    const stall = this.#stall;
    if (!stall?.connections.has(connection) || this.#skippedGroups.includes(group)) return route(request);
    return new Promise<void>((resolve) => stall.waiting.push(resolve)).then(() => route(request));
  }

  /** A skipped group may belong to the test or to the crashed service. Only the former outlives `stop`. */
  async onCommitDuringCrash(request: DecodedRequest, route: Route): Promise<Reply> {
    const { service } = this.#stage;
    await service.silence;
    const hasSurvived = service.hasStopped && this.#isConnected(groupOf(request));
    return hasSurvived ? route(request) : reject(request, ErrorCode.UNKNOWN_MEMBER_ID);
  }

  /** Ends the sessions of all members, except those of skipped groups that are still connected. */
  async evict(): Promise<void> {
    const { cluster } = this.#stage;
    this.#joinedGroups.clear();
    const isSpared = (group: string) => this.#skippedGroups.includes(group) && this.#isConnected(group);
    const groups = allGroups(cluster).filter(({ groupId }) => !isSpared(groupId));
    await Promise.all(groups.map(({ groupId }) => removeMembers(cluster, groupId)));
  }

  /** Simulates a long pause: the members lose their partitions, and do not find out until `resume`. */
  expire(): Promise<void> {
    this.#stall = { connections: new Set(this.#connections.keys()), waiting: [] };
    return this.evict();
  }

  resume(): void {
    for (const proceed of this.#stall?.waiting ?? []) proceed();
    this.#stall = undefined;
  }

  #isConnected(group: string): boolean {
    return this.#connections.values().some((groups) => groups.has(group));
  }
}

export function groupOf({ body }: DecodedRequest): string {
  return (body as { readonly groupId: string }).groupId;
}
