/**
 * The actions of `disturb` that wait for a request. Clients always get on: after a failure, the next attempt does not fail in the
 * same way.
 */

import { type BrokerId, partitionName, type TopicPartition } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { FRAME_PREFIX_BYTES } from '../../common/network/frame-reader.ts';
import type { OffsetCommitRequest } from '../../common/protocol/apis/offset-commit.ts';
import type { ProduceRequest } from '../../common/protocol/apis/produce.ts';
import type { ShareFetchRequest } from '../../common/protocol/apis/share-fetch.ts';
import { joinParts } from '../../common/protocol/codec.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { decodeResponseFrame } from '../../common/protocol/frames.ts';
import { formatPrincipal } from '../../common/security/principal.ts';
import { principalOf } from '../../server/broker/requests/connection-principal.ts';
import { type DecodedRequest, expectsNoResponse } from '../../server/broker/requests/dispatch.ts';
import { hasError } from '../../server/broker/requests/request-errors.ts';
import type { Reply } from '../../server/connections/reply-queue.ts';
import { type FoundGroup, findGroup, removeMember } from '../groups.ts';
import type { RunningCluster } from '../running-cluster.ts';
import { disconnect, errorsFor, replyWith } from './fail-request.ts';
import type { Recoveries } from './recoveries.ts';
import type { Arrival } from './request-faults.ts';
import { splitRequest, type Values } from './split-request.ts';

type Trap = 'lose-commit' | 'lose-response' | 'change-leader';
type Report = (effect: string) => void;

/** The requests that a client repeats without knowing whether the first attempt has worked. */
const WRITES = ['Produce', 'SluiceAddJobs', 'EndTxn'];
const ACCEPT = 1;

export class RequestTraps {
  /** The groups that have committed nothing since their last rebalance. */
  readonly awaitsCommit = new Set<string>();
  readonly #cluster: RunningCluster;
  readonly #traps = new Map<Trap, { readonly report: Report; readonly isFirst: boolean }>();
  readonly #recoveries: Recoveries;
  /** By name: the partitions whose consumers have not found the new leader yet. */
  readonly #moved = new Map<string, TopicPartition & { readonly leader: BrokerId }>();
  /** By client, API and topics: the traps that have hit since a request last reached its leader. */
  readonly #failures = new Map<string, Set<Trap>>();
  /** By group: the partitions of a lost commit that were not committed again yet. */
  readonly #lost = new Map<string, Set<string>>();
  /** A share group loses only one acknowledgement, because records have a limit of deliveries. */
  readonly #hitQueues = new Set<string>();

  constructor(cluster: RunningCluster, recoveries: Recoveries) {
    this.#recoveries = recoveries;
    this.#cluster = cluster;
  }

  /** A trap hits one request. It stays with the earlier action if it is set already. The first ones wait for no recovery. */
  set(trap: Trap, report: Report, isFirst: boolean): void {
    if (!this.#traps.has(trap)) this.#traps.set(trap, { report, isFirst });
  }

  /** The consumers of the partition recover until one of them fetches from this broker. */
  awaitFetch(moved: TopicPartition, leader: BrokerId): void {
    const name = partitionName(moved.topic, moved.partition);
    this.#moved.set(name, { ...moved, leader });
    this.#recoveries.begin(`fetch ${name}`);
  }

  intercept(arrival: Arrival): Promise<Reply> | undefined {
    const { name } = arrival.request.handler.api;
    if (name === 'Fetch') this.#onFetch(arrival);
    if (WRITES.includes(name)) return this.#onWrite(arrival);
    if (name === 'OffsetCommit' || name === 'TxnOffsetCommit') return this.#onCommit(arrival);
    return name === 'ShareAcknowledge' || name === 'ShareFetch' ? this.#onAcknowledgement(arrival) : undefined;
  }

  #onFetch({ request, broker }: Arrival): void {
    const topicName = (id: Uuid) => this.#cluster.image?.topics.byId.get(id)?.name;
    for (const [name, { leader, ...moved }] of this.#moved) {
      if (leader !== broker || splitRequest(request.body as Values, moved, topicName).selected === undefined) continue;
      this.#moved.delete(name);
      this.#recoveries.end(`fetch ${name}`);
    }
  }

  #isReady(trap: Trap): boolean {
    const set = this.#traps.get(trap);
    return set !== undefined && (set.isFirst || this.#recoveries.areOver);
  }

  #spring(trap: Trap, effect: string): void {
    this.#traps.get(trap)!.report(effect);
    this.#traps.delete(trap);
  }

  #onWrite({ request, broker, route }: Arrival): Promise<Reply> | undefined {
    // Such a producer accepts that records are lost, but its tests do not expect it.
    if (expectsNoResponse(request)) return undefined;
    const { name } = request.handler.api;
    const what = `${name} of client ${request.header.clientId} at broker ${broker}`;
    // The producers of a program often share their client id.
    const topics = name === 'Produce' ? (request.body as ProduceRequest).topicData : [];
    const key = `${name} ${request.header.clientId} ${topics.map((each) => each.name || each.topicId).sort()}`;
    const failures = this.#failures.get(key) ?? new Set();
    const possible: readonly Trap[] = name === 'EndTxn' ? ['lose-response'] : ['lose-response', 'change-leader'];
    const trap = [...this.#traps.keys()].find(
      (each) => possible.includes(each) && !failures.has(each) && this.#isReady(each),
    );
    if (trap === undefined) {
      if (failures.size === 0) return undefined;
      return Promise.resolve(route(request)).then((reply) => {
        if (!hasReachedLeader(request, reply)) return reply;
        this.#failures.delete(key);
        this.#recoveries.end(key);
        return reply;
      });
    }
    this.#failures.set(key, failures.add(trap));
    this.#recoveries.begin(key);
    if (trap === 'change-leader') {
      // The only broker has no successor. Its clients see what they would see during an election.
      this.#spring(trap, `refused ${what} with NOT_LEADER_OR_FOLLOWER`);
      return replyWith(request, errorsFor(request, request.body as Values, ErrorCode.NOT_LEADER_OR_FOLLOWER));
    }
    this.#spring(trap, `lost the response to ${what}`);
    return Promise.resolve(route(request)).then((reply) => disconnect(request, reply));
  }

  /** A broker never loses a commit that it has confirmed. The session of the member ends just before, as after a long pause. */
  #onCommit({ request, route }: Arrival): Promise<Reply> | undefined {
    const commit = request.body as OffsetCommitRequest;
    const { groupId, memberId } = commit;
    const found = findGroup(this.#cluster, groupId);
    if (found === undefined || !['classic', 'consumer'].includes(found.group.type)) return undefined;
    const advanced = found.group.members.has(memberId) ? this.#advancedBy(commit, found) : [];
    if (advanced.length === 0) return undefined;
    const lost = this.#lost.get(groupId) ?? new Set();
    if (lost.size > 0 || !this.#isReady('lose-commit')) {
      for (const partition of advanced) lost.delete(partition);
      if (lost.size === 0) this.#recoveries.end(`commit ${groupId}`);
      this.awaitsCommit.delete(groupId);
      return undefined;
    }
    this.#lost.set(groupId, new Set(advanced));
    this.#recoveries.begin(`commit ${groupId}`);
    this.#spring('lose-commit', `removed a member of group ${groupId} before its commit for ${advanced.join(', ')}`);
    const removal = removeMember(found, memberId);
    // The coordinator has removed it already. Waiting for the replicas would let later commits overtake this one.
    return Promise.all([route(request), removal]).then(([reply]) => reply);
  }

  /** The partitions in which the commit covers new records. */
  #advancedBy({ groupId, topics }: OffsetCommitRequest, { shard }: FoundGroup): string[] {
    return topics.flatMap(({ name, topicId, partitions }) => {
      const topic = name || (this.#cluster.image?.topics.byId.get(topicId)?.name ?? '');
      const before = (partition: number) => shard.context.offsets.get(groupId, topic, partition)?.offset ?? 0;
      return partitions
        .filter(({ partitionIndex, committedOffset }) => committedOffset > before(partitionIndex))
        .map(({ partitionIndex }) => `${topic}-${partitionIndex}`);
    });
  }

  /** The locks of the worker end just before, as after a long pause. Unlike that, it costs the jobs of a queue no attempt. */
  #onAcknowledgement({ request, broker }: Arrival): undefined {
    const { groupId, memberId, topics } = request.body as ShareFetchRequest;
    const queues = this.#cluster.broker(broker).services?.queues;
    if (groupId === null || memberId === null || queues === undefined) return;
    if (!this.#isReady('lose-commit') || this.#hitQueues.has(groupId)) return;
    for (const { topicId, partitions } of topics) {
      const accepted = partitions.find(({ acknowledgementBatches }) =>
        acknowledgementBatches.some(({ acknowledgeTypes }) => acknowledgeTypes.includes(ACCEPT)),
      );
      const shared = accepted && queues.partitions.open(groupId, topicId, accepted.partitionIndex);
      if (shared === undefined || 'errorCode' in shared) continue;
      const principal = formatPrincipal(principalOf(request.connection));
      shared.releaseAll({ memberId, principal, keepsLocks: true }, 'closed');
      this.#hitQueues.add(groupId);
      this.#spring('lose-commit', `ended the locks of a worker of group ${groupId} before its acknowledgement`);
      return;
    }
  }
}

function hasReachedLeader({ handler: { api }, header: { apiVersion } }: DecodedRequest, reply: Reply): boolean {
  if (typeof reply === 'string') return false;
  const { body } = decodeResponseFrame(api, apiVersion, joinParts(reply).subarray(FRAME_PREFIX_BYTES));
  return !hasError(api, apiVersion, body, ErrorCode.NOT_LEADER_OR_FOLLOWER);
}
