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
    localAddresses: [at(own)],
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

test('a bootstrap server that never reports a leader is eventually no longer treated as a voter', () => {
  const node = setUp('c3');
  node.voterIds = [2, 3];
  node.send(FAILURE);
  const hosts = Array.from({ length: 100 }, () => node.send(answer(ErrorCode.NOT_LEADER_OR_FOLLOWER)));
  assert.deepEqual([hosts[0], hosts.at(-1)], ['c1', 'c2']);
});

/** Voter 2 is at `logged` according to the log, and at `configured` according to controller.quorum.voters. */
function moved() {
  const voterAt = (id: number, host: string) => ({ id, endpoints: [{ name: 'CONTROLLER', ...at(host) }] });
  const addresses = new VoterAddresses({
    configuredVoters: [voterAt(1, 'own'), voterAt(2, 'configured')],
    bootstrapServers: [at('own'), at('configured'), at('c3'), { host: 'c3', port: 9094 }],
    localAddresses: [at('own')],
    voters: () => [voterAt(2, 'logged'), voterAt(3, 'c3')],
  });
  const choose = () => addresses.choose({ id: 2, ...at('logged') });
  /** Returns the host of the next request. */
  const after = (outcome: Outcome, times = 1): string => {
    for (let count = 0; count < times; count++) addresses.recordOutcome(choose(), outcome);
    return choose().host;
  };
  return { addresses, choose, after };
}

test('a voter is tried at its configured address, then at its address in the log, then at unassigned bootstrap servers', () => {
  const { choose, after } = moved();
  assert.deepEqual([choose().host, after(FAILURE), after(FAILURE)], ['configured', 'logged', 'c3']);
  assert.deepEqual([choose().port, after(FAILURE)], [9094, 'configured']);
});

test('an address is abandoned if a different node responds there', () => {
  const naming = (errorCode: ErrorCode, id: number) => ({ kind: 'response', response: { errorCode, leader: { id } } });
  for (const [outcome, host] of [
    [answer(ErrorCode.INVALID_VOTER_KEY), 'logged'],
    [naming(ErrorCode.NOT_LEADER_OR_FOLLOWER, 2), 'logged'],
    [naming(ErrorCode.NOT_LEADER_OR_FOLLOWER, 3), 'configured'],
    [naming(ErrorCode.NONE, 2), 'configured'],
  ]) {
    assert.equal(moved().after(outcome), host);
  }
});

test('a voter address guessed from the bootstrap servers is dropped after 30 consecutive errors, but one from the log is not', () => {
  const { after } = moved();
  const error = answer(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  after(FAILURE);
  const hosts = [after(error, 30), after(FAILURE), after(error, 29), after(answer(ErrorCode.NONE)), after(error, 29)];
  assert.deepEqual([...hosts, after(error)], ['logged', 'c3', 'c3', 'c3', 'c3', 'configured']);
});

test('a late failure at a former address, or from a bootstrap server, does not change the chosen address', () => {
  const { addresses, choose, after } = moved();
  const [former, server] = [choose(), { id: undefined, ...at('c3') }];
  after(FAILURE);
  for (const peer of [former, server]) addresses.recordOutcome(peer, FAILURE);
  assert.deepEqual([choose().host, addresses.choose(server)], ['logged', server]);
});
