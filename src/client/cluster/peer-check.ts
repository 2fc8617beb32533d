/**
 * Verifies that a new connection leads to the expected cluster, before it carries any other request. Addresses are reused, so
 * neither the metadata nor the DNS cache proves that.
 *
 * The check compares one Metadata response with another. The KIP-1242 handshake would save a round trip, but a gateway that
 * rewrites the IDs in metadata may forward the handshake unchanged, and every broker would then reject it.
 */
import type { Clock } from '../../common/base/clock.ts';
import { BoundedMap } from '../../common/base/collections/bounded-map.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { type Endpoint, formatEndpoint } from '../base/bootstrap.ts';
import type { MetadataResponse } from './metadata-cache.ts';
import { lookupError } from './retry-policy.ts';

export interface ExpectedPeer {
  /** Null until the client has metadata, and if the cluster has no ID. */
  readonly clusterId: string | null;
}

/** The address belongs to another cluster. It counts as unreachable, because it has received no request. */
export class WrongPeerError extends SluiceError {
  readonly reason: string;
  /** The cluster at the address, if the broker has named it and the address did not come from the DNS cache. */
  readonly resolvedCluster: { readonly id: string | null } | undefined;

  constructor(endpoint: Endpoint, reason: string, resolvedCluster?: WrongPeerError['resolvedCluster']) {
    super('BROKER_UNREACHABLE', `the broker at ${formatEndpoint(endpoint)} ${reason}`, { retriable: true });
    this.reason = reason;
    this.resolvedCluster = resolvedCluster;
  }
}

/** For a client that stays with its first cluster by default. The hint is part of the reason, which every report includes. */
export function withClusterIdHint(endpoint: Endpoint, error: WrongPeerError): WrongPeerError {
  if (error.resolvedCluster === undefined) return error;
  const reason = `${error.reason}; a running client changes clusters only with clusterId: 'any'`;
  return new WrongPeerError(endpoint, reason, error.resolvedCluster);
}

const MAX_ENDPOINTS = 4096;

/**
 * The cluster that was last seen at each endpoint. Clients share the DNS cache, so a new client can get a cached
 * address before it knows its cluster. The map is keyed by clock to keep simulated processes separate.
 */
const lastClusters = new WeakMap<Clock, BoundedMap<string, string | null>>();

export function rememberCluster(clock: Clock, endpoint: Endpoint, clusterId: string | null): void {
  const clusters = lastClusters.get(clock) ?? new BoundedMap<string, string | null>(MAX_ENDPOINTS);
  clusters.set(formatEndpoint(endpoint), clusterId);
  lastClusters.set(clock, clusters);
}

interface Peer {
  readonly endpoint: Endpoint;
  readonly usesCachedAddress: boolean;
  requestMetadata(): Promise<MetadataResponse>;
}

/** The cluster that a cached address must lead to. If it is undefined, the connection has to wait for DNS. */
export function clusterToExpect(endpoint: Endpoint, known: string | null, clock: Clock): string | null | undefined {
  return known ?? lastClusters.get(clock)?.get(formatEndpoint(endpoint));
}

/** Rejects with WrongPeerError. */
export async function checkClusterId(peer: Peer, known: string | null, clock: Clock): Promise<void> {
  const { endpoint, usesCachedAddress } = peer;
  if (known === null && !usesCachedAddress) return;
  const expected = clusterToExpect(endpoint, known, clock);
  if (expected === undefined) throw new WrongPeerError(endpoint, 'cannot be verified while DNS is slow or down');
  const { errorCode, clusterId } = await peer.requestMetadata();
  if (errorCode !== ErrorCode.NONE) throw lookupError(errorCode, 'cluster metadata');
  if (clusterId === expected) return;
  const reason = `belongs to cluster ${clusterId}, not to ${expected}`;
  throw new WrongPeerError(endpoint, reason, usesCachedAddress ? undefined : { id: clusterId });
}
