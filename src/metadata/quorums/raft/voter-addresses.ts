/**
 * Chooses the address of each voter. With `kraft.version` 1 the log has the addresses, but only a leader can correct them. If
 * most controllers have moved, the configuration alone knows where they are. So a node that fails to reach a voter tries the
 * other addresses that may be right, in turns.
 */
import type { BrokerId } from '../../../base/units.ts';
import { ErrorCode } from '../../../protocol/error-codes.ts';
import type { Address, Peer } from './messages.ts';
import type { Outcome } from './raft-node.ts';
import type { VoterSet } from './voters.ts';

export interface VoterAddressesOptions {
  /** `controller.quorum.voters`. */
  readonly configuredVoters: VoterSet;
  /** `controller.quorum.bootstrap.servers`. */
  readonly bootstrapServers: readonly Address[];
  /** The voters that the log names now. */
  readonly voters: () => VoterSet;
}

export class VoterAddresses {
  readonly #options: VoterAddressesOptions;
  /** How many addresses of each voter have failed. */
  readonly #failures = new Map<BrokerId, number>();

  constructor(options: VoterAddressesOptions) {
    this.#options = options;
  }

  /** `peer` has the address from the log or from a response. */
  choose(peer: Peer): Peer {
    const { id } = peer;
    if (id === undefined) return peer;
    const { configuredVoters, bootstrapServers, voters } = this.#options;
    const configured = configuredVoters.find((voter) => voter.id === id)?.endpoints ?? [];
    const taken = voters().flatMap(({ endpoints }) => endpoints);
    const unassigned = bootstrapServers.filter((server) => !taken.some((other) => isSame(other, server)));
    const candidates = [...configured, peer, ...unassigned].filter(
      (address, index, all) => all.findIndex((other) => isSame(other, address)) === index,
    );
    const { host, port } = candidates[(this.#failures.get(id) ?? 0) % candidates.length]!;
    return { id, host, port };
  }

  /** `peer` is a result of `choose`. */
  recordOutcome({ id }: Peer, outcome: Outcome): void {
    if (id !== undefined && isWrongAddress(id, outcome)) this.#failures.set(id, (this.#failures.get(id) ?? 0) + 1);
  }
}

function isWrongAddress(id: BrokerId, outcome: Outcome): boolean {
  if (outcome.kind === 'failure') return true;
  const { response } = outcome;
  if (response.errorCode === ErrorCode.INVALID_VOTER_KEY) return true;
  // Another node has responded, and names the intended one as the leader.
  return response.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER && 'leader' in response && response.leader?.id === id;
}

function isSame(left: Address, right: Address): boolean {
  return left.host === right.host && left.port === right.port;
}
