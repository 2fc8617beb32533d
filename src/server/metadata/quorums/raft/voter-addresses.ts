/**
 * Chooses the address for each voter. With `kraft.version` 1 the addresses are in the log, but only a leader can update
 * them. If most controllers have moved, only the configuration knows where they are. A node that fails to reach a voter
 * therefore cycles through the other candidate addresses.
 */
import type { Address } from '../../../../common/base/endpoint.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Peer } from './messages.ts';
import type { Outcome } from './raft-node.ts';
import type { VoterSet } from './voters.ts';

export interface VoterAddressesOptions {
  /** `controller.quorum.voters`. */
  readonly configuredVoters: VoterSet;
  /** `controller.quorum.bootstrap.servers`. */
  readonly bootstrapServers: readonly Address[];
  /** The controller listeners of this node. */
  readonly localAddresses: readonly Address[];
  /** The voters that the log names now. */
  readonly voters: () => VoterSet;
}

/** The address at which a voter is tried. */
interface Attempt {
  readonly address: Address;
  /** Whether it is a bootstrap server, which may belong to any node. */
  readonly isGuess: boolean;
  /** The number of consecutive error responses. */
  errors: number;
  hasFailed: boolean;
}

/**
 * A leaderless node does not identify itself, so a guess may be a controller that is not a voter. The limit leaves
 * enough time for an election, whose requests identify their recipient.
 */
const MAX_ERRORS_OF_GUESS = 30;

export class VoterAddresses {
  readonly #options: VoterAddressesOptions;
  readonly #attempts = new Map<BrokerId, Attempt>();

  constructor(options: VoterAddressesOptions) {
    this.#options = options;
  }

  /** `peer` has the address from the log or from a response. */
  choose(peer: Peer): Peer {
    const { id } = peer;
    if (id === undefined) return peer;
    const { configuredVoters, bootstrapServers, localAddresses, voters } = this.#options;
    const known = [...(configuredVoters.find((voter) => voter.id === id)?.endpoints ?? []), peer];
    const taken = [...localAddresses, ...voters().flatMap(({ endpoints }) => endpoints)];
    const unassigned = bootstrapServers.filter((server) => !taken.some((other) => isSame(other, server)));
    const candidates = [...known, ...unassigned].filter(
      (address, index, all) => all.findIndex((other) => isSame(other, address)) === index,
    );
    const last = this.#attempts.get(id);
    const at = last === undefined ? -1 : candidates.findIndex((other) => isSame(other, last.address));
    const isKept = at >= 0 && !last!.hasFailed;
    const address = candidates[isKept ? at : (at + 1) % candidates.length]!;
    const isGuess = unassigned.includes(address);
    this.#attempts.set(id, { address, isGuess, errors: isKept ? last!.errors : 0, hasFailed: false });
    return { id, host: address.host, port: address.port };
  }

  /** `peer` is a result of `choose`. */
  recordOutcome(peer: Peer, outcome: Outcome): void {
    const attempt = peer.id === undefined ? undefined : this.#attempts.get(peer.id);
    if (attempt === undefined || !isSame(attempt.address, peer)) return;
    const isAccepted = outcome.kind === 'response' && outcome.response.errorCode === ErrorCode.NONE;
    attempt.errors = isAccepted ? 0 : attempt.errors + 1;
    attempt.hasFailed ||=
      isWrongAddress(peer.id!, outcome) || (attempt.isGuess && attempt.errors >= MAX_ERRORS_OF_GUESS);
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
