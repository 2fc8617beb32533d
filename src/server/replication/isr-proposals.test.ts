import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { silentLogger } from '../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../common/base/simulated-clock.test-support.ts';
import type { AlterPartitionRequest, AlterPartitionResponse } from '../../common/protocol/apis/alter-partition.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { type IsrOutcome, type IsrProposal, IsrProposalQueue } from './isr-proposals.ts';

const TOPIC_ID = 'qqqqqqqqqqqqqqqqqqqqqg';

class Controller {
  readonly requests: AlterPartitionRequest[] = [];
  readonly responses: ((response: AlterPartitionResponse | Error) => void)[] = [];

  alter(request: AlterPartitionRequest): Promise<AlterPartitionResponse> {
    this.requests.push(request);
    return new Promise((resolve, reject) => {
      this.responses.push((response) => (response instanceof Error ? reject(response) : resolve(response)));
    });
  }
}

function setUp() {
  const clock = new SimulatedClock();
  const controller = new Controller();
  let brokerEpoch = 50;
  const queue = new IsrProposalQueue(
    { brokerId: 1, brokerEpoch: () => brokerEpoch },
    { alterPartition: (request) => controller.alter(request), clock, logger: silentLogger },
  );
  const outcomes: IsrOutcome[] = [];
  const submit = (partition: number, isWanted = () => true): void => {
    const settle = (outcome: IsrOutcome): void => void outcomes.push(outcome);
    const members = [{ brokerId: 1, brokerEpoch: 50 }];
    const proposal: IsrProposal = {
      topicId: TOPIC_ID,
      partition,
      leaderEpoch: 3,
      partitionEpoch: 4,
      members,
      isWanted,
      settle,
    };
    queue.submit(proposal);
  };
  const turn = async (): Promise<void> => {
    for (let count = 0; count < 3; count++) {
      clock.endTurn();
      await new Promise(setImmediate);
    }
  };
  const partitionsInRequest = (at: number): number[] =>
    controller.requests[at]!.topics.flatMap(({ partitions }) => partitions.map(({ partitionIndex }) => partitionIndex));
  return {
    clock,
    controller,
    queue,
    outcomes,
    submit,
    turn,
    partitionsInRequest,
    register: (epoch: number) => (brokerEpoch = epoch),
  };
}

function responseFor(partitionIndex: number, errorCode: number = ErrorCode.NONE): AlterPartitionResponse {
  const partition = { partitionIndex, errorCode, leaderId: 1, leaderEpoch: 3, isr: [1], partitionEpoch: 5 };
  return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, topics: [{ topicId: TOPIC_ID, partitions: [partition] }] };
}

describe('proposed in-sync replicas', () => {
  it('share a request if they were submitted in the same turn', async () => {
    const { controller, submit, turn, partitionsInRequest } = setUp();
    submit(0);
    submit(1);
    await turn();
    submit(2);
    await turn();
    assert.deepEqual(controller.requests.length, 1);
    assert.deepEqual(partitionsInRequest(0), [0, 1]);
    controller.responses[0]!({
      ...responseFor(0),
      topics: [{ topicId: TOPIC_ID, partitions: [0, 1].map((p) => responseFor(p).topics![0]!.partitions![0]!) }],
    });
    await turn();
    assert.deepEqual(partitionsInRequest(1), [2]);
  });

  it('are repeated if the outcome is unknown', async () => {
    const { clock, controller, outcomes, submit, turn } = setUp();
    submit(0);
    await turn();
    controller.responses[0]!(new Error('connection lost'));
    await turn();
    assert.equal(controller.requests.length, 1);
    clock.advance(50);
    await turn();
    controller.responses[1]!(responseFor(0));
    await turn();
    assert.equal(outcomes.length, 1);
    assert.equal(outcomes[0]!.errorCode, ErrorCode.NONE);
  });

  it('are repeated with the new broker epoch after STALE_BROKER_EPOCH', async () => {
    const { clock, controller, submit, turn, register } = setUp();
    submit(0);
    await turn();
    controller.responses[0]!({ throttleTimeMs: 0, errorCode: ErrorCode.STALE_BROKER_EPOCH, topics: [] });
    register(51);
    await turn();
    clock.advance(50);
    await turn();
    assert.equal(controller.requests[1]!.brokerEpoch, 51);
  });

  it('are dropped when they are no longer wanted', async () => {
    const { clock, controller, outcomes, submit, turn } = setUp();
    let wanted = true;
    submit(0, () => wanted);
    await turn();
    controller.responses[0]!(new Error('connection lost'));
    wanted = false;
    await turn();
    clock.advance(5000);
    await turn();
    assert.equal(controller.requests.length, 1);
    assert.equal(outcomes.length, 0);
  });

  it('are repeated after retriable errors, and fail after other errors', async () => {
    const { clock, controller, outcomes, submit, turn } = setUp();
    submit(0);
    await turn();
    controller.responses[0]!(responseFor(0, ErrorCode.UNKNOWN_SERVER_ERROR));
    await turn();
    clock.advance(50);
    await turn();
    controller.responses[1]!(responseFor(0, ErrorCode.FENCED_LEADER_EPOCH));
    await turn();
    assert.deepEqual(outcomes, [{ errorCode: ErrorCode.FENCED_LEADER_EPOCH }]);
    clock.advance(5000);
    await turn();
    assert.equal(controller.requests.length, 2);
  });
});
