/**
 * Probes the links from this broker to all other nodes. Real traffic is not enough to diagnose them: a broken link carries none
 * once leadership has moved away from it.
 *
 * Every link is probed in every round. Padded probes also reveal an MTU mismatch, but cost 18 KB each, so healthy links take
 * turns sending them, and the other probes are ApiVersions requests.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import type { HostResolver } from '../../../common/network/host-resolver.ts';
import { apiVersions } from '../../../common/protocol/apis/api-versions.ts';
import { LINK_PROBE_BYTES, sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import type { FailureCause } from '../../connections/nodes/connection-setup.ts';
import type { NodeClient } from '../../connections/nodes/node-client.ts';
import { NODE_SOFTWARE, type NodeConnection } from '../../connections/nodes/node-connection.ts';
import type { Peer } from './peers.ts';

export interface LinkProblem {
  readonly cause: FailureCause | 'slow';
  readonly reason: string;
}

export interface LinkStatus {
  readonly peer: Peer;
  /** Undefined unless the last probe succeeded. */
  readonly roundTripMs: number | undefined;
  /** A working link can still have a problem, such as high latency or slow DNS. */
  readonly problem: LinkProblem | undefined;
}

export interface LinkMonitorDependencies {
  readonly clock: Clock;
  readonly client: Pick<NodeClient, 'connect' | 'problemWith'>;
  readonly resolver: HostResolver | undefined;
  readonly peers: () => readonly Peer[];
}

const PROBE_INTERVAL_MS = 5000;
const PROBE_OPTIONS = { timeoutMs: 4000 };
const SLOW_ROUND_TRIP_MS = 500;
/** A single failed probe may just be a restart or a process pause. */
const MIN_BAD_PROBES = 2;
/** How long a peer of unknown state may be stopped before that counts as a link problem. */
const RESTART_GRACE_MS = 60_000;
/** An MTU check takes two padded probes, because the second tells the peer that the echo of the first has arrived. */
const PROBES_PER_MTU_CHECK = 2;
/** With up to ten other brokers, the checks of a link follow each other without a gap. */
const MAX_MTU_CHECKS_PER_ROUND = 5;
const PADDING = Buffer.alloc(LINK_PROBE_BYTES);

export class LinkMonitor {
  readonly #brokerId: BrokerId;
  readonly #dependencies: LinkMonitorDependencies;
  /** By the peer's id and address. */
  readonly #links = new Map<string, Link>();
  #timer: Timer | undefined;
  #round = 0;

  constructor(brokerId: BrokerId, dependencies: LinkMonitorDependencies) {
    this.#brokerId = brokerId;
    this.#dependencies = dependencies;
  }

  start(): void {
    const probeAll = (): void => {
      this.updatePeers();
      this.#startMtuChecks();
      for (const link of this.#links.values()) void link.probe();
    };
    this.#timer = this.#dependencies.clock.every(PROBE_INTERVAL_MS, probeAll, { keepsProcessAlive: false });
  }

  /** Brokers start at different positions, so that they do not all check the same peers at once. */
  #startMtuChecks(): void {
    const links = [...this.#links.values()].filter(({ status }) => status.peer.role === 'broker');
    const first = (this.#brokerId + this.#round++) * MAX_MTU_CHECKS_PER_ROUND;
    for (let index = 0; index < Math.min(links.length, MAX_MTU_CHECKS_PER_ROUND); index++)
      links[(first + index) % links.length]!.startMtuCheck();
  }

  /** Skips nodes that are known to be down, because that is not a network problem. */
  updatePeers(): void {
    const live = this.#dependencies.peers().filter(({ id, state }) => id !== this.#brokerId && state !== 'down');
    const peers = new Map(live.map((peer) => [`${peer.id}@${formatEndpoint(peer.address)}`, peer]));
    for (const [key, link] of this.#links) {
      if (peers.has(key)) continue;
      link.close();
      this.#links.delete(key);
    }
    for (const [key, peer] of peers) {
      if (!this.#links.has(key)) this.#links.set(key, new Link(this.#brokerId, peer, this.#dependencies));
    }
  }

  statuses(): LinkStatus[] {
    return Array.from(this.#links.values(), (link) => link.status);
  }

  /** Probes the links that have a problem, so that `doctor` does not report one that has just been fixed. */
  async recheck(): Promise<void> {
    await Promise.all([...this.#links.values()].filter(({ status }) => status.problem).map((link) => link.probe()));
  }

  close(): void {
    this.#timer?.cancel();
    for (const link of this.#links.values()) link.close();
  }
}

class Link {
  readonly #brokerId: BrokerId;
  readonly #peer: Peer;
  readonly #dependencies: LinkMonitorDependencies;
  #connection: NodeConnection | undefined;
  #roundTripMs: number | undefined;
  #problem: LinkProblem | undefined;
  #badProbes = 0;
  #paddedProbesDue = 0;
  /** Whether the previous probe was padded and succeeded. An older echo does not show that the link still works. */
  #hasEcho = false;
  /** The time of the last response. Before the first one, the time when monitoring began. */
  #silentSinceMs: number;
  #isProbing = false;
  #isClosed = false;

  constructor(brokerId: BrokerId, peer: Peer, dependencies: LinkMonitorDependencies) {
    this.#brokerId = brokerId;
    this.#peer = peer;
    this.#dependencies = dependencies;
    this.#silentSinceMs = dependencies.clock.monotonicMs();
  }

  get status(): LinkStatus {
    const link = { peer: this.#peer, roundTripMs: this.#roundTripMs };
    const problem = this.#badProbes >= MIN_BAD_PROBES ? this.#problem : undefined;
    const dnsProblem = this.#dependencies.resolver?.problemWith(this.#peer.address.host);
    if (dnsProblem === undefined || problem?.cause === 'dns') return { ...link, problem };
    // The cached address may be the reason why the link fails.
    const reason = problem === undefined ? dnsProblem : `${problem.reason}; ${dnsProblem}`;
    return { ...link, problem: { cause: problem?.cause ?? 'dns', reason } };
  }

  startMtuCheck(): void {
    this.#paddedProbesDue = PROBES_PER_MTU_CHECK;
  }

  async probe(): Promise<void> {
    if (this.#isProbing || this.#isClosed) return;
    this.#isProbing = true;
    const isPadded = this.#paddedProbesDue > 0;
    if (isPadded) this.#paddedProbesDue--;
    try {
      this.#roundTripMs = await this.#measure(isPadded);
      this.#silentSinceMs = this.#dependencies.clock.monotonicMs();
      const reason = `a round trip takes ${Math.round(this.#roundTripMs)} ms`;
      this.#problem = this.#roundTripMs < SLOW_ROUND_TRIP_MS ? undefined : { cause: 'slow', reason };
    } catch (error) {
      const recorded = this.#dependencies.client.problemWith(this.#peer.address);
      const hasTimedOut = error instanceof SluiceError && error.code === 'REQUEST_TIMED_OUT';
      this.#roundTripMs = undefined;
      this.#problem = hasTimedOut
        ? {
            cause: 'timeout',
            reason: `the connection is open, but a probe timed out after ${PROBE_OPTIONS.timeoutMs} ms`,
          }
        : { cause: recorded?.cause ?? 'closed', reason: messageOf(error) };
    }
    this.#hasEcho = isPadded && this.#roundTripMs !== undefined;
    // A small probe must not clear a problem that only affects large packets.
    if (this.#problem !== undefined) this.startMtuCheck();
    this.#badProbes = this.#problem === undefined || this.#mayBeRestarting() ? 0 : this.#badProbes + 1;
    this.#isProbing = false;
    if (this.#isClosed) this.close();
  }

  #mayBeRestarting(): boolean {
    const cause = this.#problem?.cause;
    if (this.#peer.state !== 'unknown' || (cause !== 'refused' && cause !== 'closed')) return false;
    return this.#dependencies.clock.monotonicMs() - this.#silentSinceMs < RESTART_GRACE_MS;
  }

  async #measure(isPadded: boolean): Promise<number> {
    const { client, clock } = this.#dependencies;
    const { address, role } = this.#peer;
    // A stateful firewall or an expired certificate breaks only new connections.
    if (client.problemWith(address) !== undefined) void this.#connection?.close();
    const existing = this.#connection?.open === true ? this.#connection : undefined;
    const connection = existing ?? (await client.connect(address));
    this.#connection = connection;
    const startMs = clock.monotonicMs();
    if (isPadded && role === 'broker' && connection.versions(sluiceQuery) !== undefined) {
      const hasReceivedEcho = this.#hasEcho && existing !== undefined;
      const linkProbe = { brokerId: this.#brokerId, hasReceivedEcho, padding: PADDING };
      await connection.request(sluiceQuery, { linkProbe }, PROBE_OPTIONS);
    } else await connection.request(apiVersions, NODE_SOFTWARE, PROBE_OPTIONS);
    return clock.monotonicMs() - startMs;
  }

  close(): void {
    this.#isClosed = true;
    void this.#connection?.close();
  }
}
