/** The five APIs of the share coordinator, with all versions and with invalid requests. */
import { seededRandom } from '../../../src/common/base/random.ts';
import { deleteShareGroupState } from '../../../src/common/protocol/apis/delete-share-group-state.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { initializeShareGroupState } from '../../../src/common/protocol/apis/initialize-share-group-state.ts';
import { readShareGroupState } from '../../../src/common/protocol/apis/read-share-group-state.ts';
import { readShareGroupStateSummary } from '../../../src/common/protocol/apis/read-share-group-state-summary.ts';
import { writeShareGroupState } from '../../../src/common/protocol/apis/write-share-group-state.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import type { Api } from '../../../src/common/protocol/schema.ts';
import type { BrokerClient, BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

const GROUP = 'stored:by:hand';
const UNKNOWN_ID = 'q1Sh-9_ISia_zwGINzRvyQ';
export const SHARE_STATE_APIS: readonly Api[] = [
  readShareGroupState,
  writeShareGroupState,
  readShareGroupStateSummary,
  deleteShareGroupState,
  initializeShareGroupState,
];
const FIELDS = { partition: 0, stateEpoch: 1, leaderEpoch: 0, startOffset: 0, stateBatches: [] };

/** A request of any of the APIs for one partition. Each takes the fields that it has. */
export function shareStateBody(api: Api, groupId: string, topicId: string, fields: Body): Body {
  const known = api.request.fields['topics']!.element!.fields!['partitions']!.element!.fields!;
  const partition = Object.fromEntries(Object.entries({ ...FIELDS, ...fields }).filter(([name]) => name in known));
  return { groupId, topics: [{ topicId, partitions: [partition] }] };
}

const find = (...coordinatorKeys: string[]): Body => ({ key: coordinatorKeys[0], keyType: 2, coordinatorKeys });

/** Which partition of the topic stores a key differs with the topic id, so this waits until all of them are loaded. */
export async function loadShareCoordinators(pair: BrokerPair): Promise<void> {
  const allHave = (code: number, items: unknown) => (items as Body[]).every(({ errorCode }) => errorCode === code);
  await pair.waitUntil(findCoordinator, 6, find(`g:${UNKNOWN_ID}:0`), (body) => allHave(0, body['coordinators']));
  const partitions = Array.from({ length: 1000 }, (_, partition) => ({ partition, leaderEpoch: 0 }));
  const everywhere = { groupId: GROUP, topics: [{ topicId: UNKNOWN_ID, partitions }] };
  await pair.waitUntil(readShareGroupStateSummary, 1, everywhere, (body) =>
    allHave(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, (body['results'] as Body[])[0]!['partitions']),
  );
}

async function invalidRequests(pair: BrokerPair): Promise<void> {
  const name = 'with-share-state';
  await pair.createTopics({ name });
  await loadShareCoordinators(pair);
  const keys = [`${GROUP}:${UNKNOWN_ID}:-1`, ` :${UNKNOWN_ID}:0`, 'g:topic:0', `g:${UNKNOWN_ID}:x`, 'g'];
  await pair.compareAllVersions('share partitions', findCoordinator, find(...keys), { from: 1 });
  for (const api of SHARE_STATE_APIS) {
    await pair.compareAllVersions('no topics', api, { groupId: GROUP, topics: [] });
    await pair.compareAllVersions('no group id', api, shareStateBody(api, '', UNKNOWN_ID, {}));
    await pair.compareAllVersions('unknown topic', api, shareStateBody(api, GROUP, UNKNOWN_ID, {}));
    for (const fields of [{ partition: -1 }, { partition: 1 }, { leaderEpoch: -1 }, { stateEpoch: -1 }, {}]) {
      const body = ({ topicIds }: BrokerClient): Body => shareStateBody(api, GROUP, topicIds.get(name)!, fields);
      await pair.compareAllVersions(JSON.stringify(fields), api, body);
    }
  }
}

/** Epochs and start offsets mostly rise, so that most calls succeed and some are late. */
async function randomCalls(pair: BrokerPair): Promise<void> {
  const name = 'with-random-share-state';
  await pair.createTopics({ name });
  await loadShareCoordinators(pair);
  const random = seededRandom(1);
  for (let step = 0; step < 400; step++) {
    const rising = (every: number): number => Math.max(0, Math.floor(step / every) - (random.below(6) === 0 ? 1 : 0));
    const stateBatches = Array.from({ length: random.below(4) }, () => {
      const firstOffset = rising(4) + random.below(30);
      const state = { deliveryState: 2 * random.below(3), deliveryCount: 1 + random.below(3) };
      return { firstOffset, lastOffset: firstOffset + random.below(8), ...state };
    });
    const fields = {
      stateEpoch: rising(90),
      leaderEpoch: rising(35),
      startOffset: random.below(10) === 0 ? -1 : rising(4),
      deliveryCompleteCount: random.below(9),
      stateBatches,
    };
    const rare = step % 100 === 70 ? deleteShareGroupState : initializeShareGroupState;
    const usual = [writeShareGroupState, writeShareGroupState, readShareGroupState, readShareGroupStateSummary];
    const api: Api = step % 25 === 0 || step % 100 === 70 ? rare : usual[random.below(usual.length)]!;
    const body = ({ topicIds }: BrokerClient): Body => shareStateBody(api, GROUP, topicIds.get(name)!, fields);
    await pair.compare(`step ${step}`, api, random.below(api.request.versions.to + 1), body);
  }
}

export const shareStateScenarios: Scenarios = {
  'the share coordinator refuses the same requests': invalidRequests,
  'random calls leave the same state of a share partition': randomCalls,
};
