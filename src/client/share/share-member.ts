/**
 * A share group member. Its heartbeats carry the subscription, and the responses carry its assignment. Partitions are
 * shared and locks do not depend on membership, so assignments need no revocation or acknowledgement.
 */

import { SluiceError } from '../../common/base/errors.ts';
import { backoffMs, sleep, withTimeout } from '../../common/base/scheduling/waiting.ts';
import { shareGroupHeartbeat } from '../../common/protocol/apis/share-group-heartbeat.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { ResponseBody } from '../base/api-types.ts';
import type { Stall } from '../base/contact.ts';
import { debug } from '../base/debug.ts';
import { brokerError } from '../base/errors.ts';
import type { Finding } from '../base/health.ts';
import type { BrokerConnection } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { CoordinatorLink } from '../cluster/coordinator-link.ts';
import { isFinal } from '../cluster/retry-policy.ts';
import { consumerReaction } from '../consumer/group/reactions.ts';
import { requireShareGroups } from './broker-support.ts';
import { setDefaultStart } from './default-start.ts';

type Response = ResponseBody<typeof shareGroupHeartbeat>;
export type Assignment = NonNullable<Response['assignment']>['topicPartitions'];

export interface MemberSettings {
  readonly groupId: string;
  readonly memberId: string;
  readonly connectionName: string;
  readonly topics: readonly string[];
  readonly startsAtEarliest?: boolean;
  readonly setsDefaultStart?: boolean;
}

const JOIN = 0;
const LEAVE = -1;
/**
 * The coordinator assigns a partition only after initializing its state, so an unassigned member heartbeats again soon.
 */
const FIRST_UNASSIGNED_INTERVAL_MS = 4;
const UNASSIGNED_INTERVAL_GROWTH = 1.4;

export class ShareMember {
  readonly #cluster: Cluster;
  readonly #settings: MemberSettings;
  readonly #link: CoordinatorLink;
  readonly #stop = new AbortController();
  #epoch = JOIN;
  #hasJoined = false;
  #heartbeat: Promise<unknown> | undefined;

  constructor(cluster: Cluster, settings: MemberSettings) {
    this.#cluster = cluster;
    this.#settings = settings;
    // Share the acknowledgement connection, which carries no long polls. The fetcher closes it.
    this.#link = new CoordinatorLink(cluster, settings.groupId, `${settings.connectionName}-acknowledge`);
  }

  outage(nowMs: number): Finding | undefined {
    return this.#link.outage(nowMs);
  }

  stall(nowMs: number): Stall | undefined {
    return this.#link.stall(nowMs);
  }

  /** Whether the member has joined successfully at least once. */
  get hasJoined(): boolean {
    return this.#hasJoined;
  }

  /** Sends heartbeats until `leave` is called. Rejects on a non-retriable error. */
  async run(onAssignment: (assignment: Assignment) => void): Promise<void> {
    const { options, dependencies } = this.#cluster;
    const signals = [this.#stop.signal, this.#cluster.closing];
    if (this.#settings.setsDefaultStart) {
      await setDefaultStart(this.#cluster, this.#settings, this.#stop.signal).catch((error: unknown) => {
        if (!signals.some(({ aborted }) => aborted)) throw error;
      });
    }
    let failures = 0;
    let intervalLimitMs = FIRST_UNASSIGNED_INTERVAL_MS;
    while (!signals.some(({ aborted }) => aborted)) {
      // After a failure, what the coordinator received is unknown, so send a full heartbeat.
      const heartbeat = this.#sendHeartbeat(failures > 0);
      this.#heartbeat = heartbeat.catch(() => undefined);
      const response = await heartbeat;
      if (response === undefined) {
        await sleep(dependencies.clock, backoffMs(options.backoff, ++failures, dependencies.random), { signals });
        continue;
      }
      failures = 0;
      this.#hasJoined = true;
      if (this.#epoch !== response.memberEpoch)
        debug?.(`group ${this.#settings.groupId}: member ${this.#settings.memberId} has epoch ${response.memberEpoch}`);
      this.#epoch = response.memberEpoch;
      const assignment = response.assignment?.topicPartitions;
      if (assignment !== undefined) onAssignment(assignment);
      if (assignment?.some(({ partitions }) => partitions.length > 0)) intervalLimitMs = Infinity;
      await sleep(dependencies.clock, Math.min(response.heartbeatIntervalMs, intervalLimitMs), { signals });
      intervalLimitMs *= UNASSIGNED_INTERVAL_GROWTH;
    }
  }

  /** Resolves to undefined if the heartbeat must be retried. */
  async #sendHeartbeat(isFull: boolean): Promise<Response | undefined> {
    const { groupId, memberId, topics, startsAtEarliest } = this.#settings;
    const body = (connection: BrokerConnection) => {
      requireShareGroups(connection);
      const subscribedTopicNames = isFull || this.#epoch === JOIN ? topics : null;
      return { groupId, memberId, memberEpoch: this.#epoch, subscribedTopicNames, startsAtEarliest };
    };
    let response: Response;
    try {
      response = await this.#link.request('heartbeat', shareGroupHeartbeat, body);
    } catch (error) {
      if (!isFinal(error) || this.#stop.signal.aborted) return undefined;
      throw error;
    }
    const { errorCode, errorMessage } = response;
    const reaction = consumerReaction(errorCode, { isMember: this.#epoch !== JOIN });
    if (reaction === 'none') return response;
    if (reaction === 'fatal') throw rejection(errorCode, groupId, errorMessage);
    if (reaction === 'fenced') this.#epoch = JOIN;
    this.#link.forgetAfter(errorCode);
    return undefined;
  }

  /** If the request fails, the member is removed when its session times out. */
  async leave(timeoutMs: number): Promise<void> {
    this.#stop.abort();
    const { groupId, memberId } = this.#settings;
    // Wait for the in-flight heartbeat, which could otherwise add the member back.
    const left = this.#heartbeat?.then(async () => {
      if (this.#epoch === JOIN) return;
      await this.#link.request('heartbeat', shareGroupHeartbeat, { groupId, memberId, memberEpoch: LEAVE });
    });
    if (left !== undefined) await withTimeout(this.#cluster.dependencies.clock, timeoutMs, left).catch(() => undefined);
  }
}

const REMEDIES: ReadonlyMap<number, string> = new Map([
  [ErrorCode.GROUP_ID_NOT_FOUND, 'Choose a different group ID. This one is in use by a group of another type.'],
  [ErrorCode.UNSUPPORTED_VERSION, 'Enable the share.version feature on the cluster.'],
  [ErrorCode.GROUP_MAX_SIZE_REACHED, 'Run fewer workers with higher concurrency, or increase group.share.max.size.'],
]);

function rejection(code: number, groupId: string, brokerMessage: string | null): SluiceError {
  const error = brokerError(code, `group ${groupId}`, brokerMessage);
  return new SluiceError(error.code, error.message, { remedy: REMEDIES.get(code) ?? error.remedy });
}
