import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../../../common/base/uuid.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Outcome } from './raft-node.ts';
import { VoterAddresses } from './voter-addresses.ts';

const at = (host: string) => ({ host, port: 9093 });
const FAILURE: Outcome = { kind: 'failure', refused: true };
const answer = (errorCode: ErrorCode): Outcome => ({
  kind: 'response',
  response: { kind: 'beginEpoch', errorCode, epoch: 3, leader: undefined },
});

/** The node at `own` sends requests to voter 2. The bootstrap servers are c1, c2 and c3. */
function setUp(own: string) {
  const node = { voterIds: [1, 2, 3], send };
  const addresses = new VoterAddresses({
    configuredVoters: [],
    bootstrapServers: ['c1', 'c2', 'c3'].map(at),
    ownAddresses: [at(own)],
    voters: () =>
      node.voterIds.map((id) => ({
        id,
        directoryId: ZERO_UUID,
        endpoints: [{ name: 'CONTROLLER', ...at(`c${id}`) }],
        kraftVersions: { min: 0, max: 1 },
      })),
  });
  /** Returns the host that got the request. */
  function send(outcome: Outcome): string {
    const peer = addresses.choose({ id: 2, ...at('c2') });
    addresses.recordOutcome(peer, outcome);
    return peer.host;
  }
  return node;
}

test('a controller that was removed from the voters does not look for another voter at its own address', () => {
  const node = setUp('c1');
  node.voterIds = [2, 3];
  assert.deepEqual([node.send(FAILURE), node.send(FAILURE), node.send(FAILURE)], ['c2', 'c2', 'c2']);
});

test('an address that works stays in use when the voters change', () => {
  const node = setUp('c3');
  node.send(FAILURE);
  node.send(answer(ErrorCode.NONE));
  node.voterIds = [2, 3];
  assert.equal(node.send(answer(ErrorCode.NONE)), 'c2');
});

test('a bootstrap server that never knows a leader is not taken for a voter for ever', () => {
  const node = setUp('c3');
  node.voterIds = [2, 3];
  node.send(FAILURE);
  const hosts = Array.from({ length: 100 }, () => node.send(answer(ErrorCode.NOT_LEADER_OR_FOLLOWER)));
  assert.deepEqual([hosts[0], hosts.at(-1)], ['c1', 'c2']);
});
