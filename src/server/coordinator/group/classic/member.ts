import { unpooled } from '../../../../common/base/bytes/unpooled.ts';
import type { JoinGroupResponse } from '../../../../common/protocol/apis/join-group.ts';
import type { SyncGroupResponse } from '../../../../common/protocol/apis/sync-group.ts';
import type { PendingRequests } from './pending-requests.ts';

/** A protocol (an assignor of consumers) that a member supports, with the member's metadata for it. */
export interface SupportedProtocol {
  readonly name: string;
  readonly metadata: Buffer;
}

/** A member of a classic group. */
export interface ClassicMember {
  readonly memberId: string;
  /** Null unless the member is static, in which case it keeps its assignment across client restarts (KIP-345). */
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly protocolType: string;
  rebalanceTimeoutMs: number;
  sessionTimeoutMs: number;
  /** In the order of the member's preference. */
  protocols: readonly SupportedProtocol[];
  assignment: Buffer;
  /** JoinGroup requests that wait for the next generation. */
  readonly joinRequests: PendingRequests<JoinGroupResponse>;
  /** SyncGroup requests that wait for the leader's assignment. */
  readonly syncRequests: PendingRequests<SyncGroupResponse>;
  /** Whether the first JoinGroup is still pending: until then the client has no member id for heartbeats. */
  isNew: boolean;
}

export const NO_ASSIGNMENT = Buffer.alloc(0);

/** The member's metadata for a protocol; undefined if it does not support the protocol. */
export function metadataOf(member: ClassicMember, protocol: string | null): Buffer | undefined {
  return member.protocols.find(({ name }) => name === protocol)?.metadata;
}

/** Kafka Streams stays in its group when it closes, so that a restarted instance gets its tasks back with their local state. */
export function isKafkaStreams(protocols: readonly SupportedProtocol[]): boolean {
  return protocols.some(({ name }) => name === 'stream');
}

/** Copies the metadata, because a view would keep the whole request frame or read buffer in memory. */
export function copyOfProtocols(protocols: readonly SupportedProtocol[]): SupportedProtocol[] {
  return protocols.map(({ name, metadata }) => ({ name, metadata: unpooled(metadata) }));
}

/** Whether the protocols, their order and their metadata are equal. */
export function sameProtocols(left: readonly SupportedProtocol[], right: readonly SupportedProtocol[]): boolean {
  return (
    left.length === right.length &&
    left.every(({ name, metadata }, at) => name === right[at]!.name && metadata.equals(right[at]!.metadata))
  );
}

/** The candidate that the member prefers. */
export function preferredProtocol(member: ClassicMember, candidates: ReadonlySet<string>): string | undefined {
  return member.protocols.find(({ name }) => candidates.has(name))?.name;
}
