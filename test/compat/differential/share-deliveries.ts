/** How records pass between the members of a share group, with its configs and its lag. Leaders do not check membership. */
import { alterShareGroupOffsets } from '../../../src/common/protocol/apis/alter-share-group-offsets.ts';
import { describeShareGroupOffsets } from '../../../src/common/protocol/apis/describe-share-group-offsets.ts';
import { shareAcknowledge } from '../../../src/common/protocol/apis/share-acknowledge.ts';
import { shareFetch } from '../../../src/common/protocol/apis/share-fetch.ts';
import type { BrokerClient, BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';
import { batchOf, compareProduce } from './requests.ts';
import { prepareGroup, startOffsets, waitForState } from './share-groups.ts';

const [GAP, ACCEPT, RELEASE, REJECT, RENEW] = [0, 1, 2, 3, 4] as const;
const CLOSING_EPOCH = -1;
const RECORD_LIMIT_MODE = 1;
/** For a request that gets records, which Kafka may have to load the state for. */
const LONG_WAIT_MS = 5000;
const SHORT_WAIT_MS = 100;
const RENEWING = { isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0, batchSize: 0 };

type Range = readonly [first: number, last: number, ...types: number[]];

/** A member of a group that reads the topic of the same name. It counts its session epochs. */
class Member {
  readonly #pair: BrokerPair;
  readonly #ids: { readonly groupId: string; readonly memberId: string };
  readonly #version: number;
  #epoch = 0;

  constructor(pair: BrokerPair, groupId: string, memberId: string, version = 2) {
    this.#pair = pair;
    this.#ids = { groupId, memberId };
    this.#version = version;
  }

  /** A request that names its own epoch is not counted. */
  async fetch(description: string, more: Body = {}, ...ranges: Range[]): Promise<void> {
    const limits = { maxWaitMs: LONG_WAIT_MS, minBytes: 1, maxRecords: 100, batchSize: 100, forgottenTopicsData: [] };
    await this.#pair.compare(description, shareFetch, this.#version, this.#body({ ...limits, ...more }, ranges));
  }

  async acknowledge(description: string, more: Body, ...ranges: Range[]): Promise<void> {
    await this.#pair.compare(description, shareAcknowledge, this.#version, this.#body(more, ranges));
  }

  close(): Promise<void> {
    return this.acknowledge('closing', { shareSessionEpoch: CLOSING_EPOCH, topics: [] });
  }

  #body({ partitionIndex = 0, ...more }: Body, ranges: readonly Range[]): (broker: BrokerClient) => Body {
    const shareSessionEpoch = more['shareSessionEpoch'] ?? this.#epoch++;
    const acknowledgementBatches = ranges.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
      firstOffset,
      lastOffset,
      acknowledgeTypes,
    }));
    return ({ topicIds }) => ({
      ...this.#ids,
      shareSessionEpoch,
      topics: [{ topicId: topicIds.get(this.#ids.groupId), partitions: [{ partitionIndex, acknowledgementBatches }] }],
      ...more,
    });
  }
}

/** A topic with batches of five records, and a group that starts at its beginning. */
async function createQueue(pair: BrokerPair, name: string, batches: number, configs = {}): Promise<void> {
  await pair.createTopics({ name });
  for (let count = 0; count < batches; count++)
    await compareProduce(pair, 'jobs', { topic: name, records: batchOf(5) });
  await prepareGroup(pair, name, configs);
  await pair.sendToBoth(alterShareGroupOffsets, 0, startOffsets(name, { [name]: { 0: 0 } }));
  await waitForState(pair, name, 1);
}

const NOTHING = { maxWaitMs: SHORT_WAIT_MS };

async function deliveries(pair: BrokerPair): Promise<void> {
  for (const version of [1, 2]) {
    const name = `share-deliveries-${version}`;
    await createQueue(pair, name, 3);
    const [first, second] = [new Member(pair, name, 'first', version), new Member(pair, name, 'second', version)];
    await first.fetch('whole batches', { maxRecords: 7 });
    await second.fetch('the rest');
    await second.fetch('all are locked', NOTHING);
    await first.acknowledge('a type for each offset', {}, [0, 4, ACCEPT, RELEASE, REJECT, GAP, RELEASE]);
    await second.fetch('released records');
    await second.fetch('acknowledging with a fetch', NOTHING, [1, 1, ACCEPT], [10, 14, ACCEPT]);
    // The stored start offsets trail by different amounts.
    const select = (body: Body): unknown => /"lag":(-?\d+)/.exec(JSON.stringify(body))?.[1];
    await pair.compare(
      'the lag',
      describeShareGroupOffsets,
      1,
      { groups: [{ groupId: name, topics: null }] },
      { select },
    );
    await first.close();
    await second.fetch('the records of a closed session');
    await second.fetch('closing with a fetch', { shareSessionEpoch: CLOSING_EPOCH, ...NOTHING }, [4, 9, ACCEPT]);
    const third = new Member(pair, name, 'third', version);
    await third.fetch('all are finished', NOTHING);
    await third.close();
  }
}

async function limits(pair: BrokerPair): Promise<void> {
  const name = 'share-limits';
  await createQueue(pair, name, 2, {
    'share.delivery.count.limit': '2',
    'share.record.lock.duration.ms': '20000',
    // Otherwise, only Sluice would create a dead-letter topic.
    'errors.deadletterqueue.topic.name': '',
  });
  const member = new Member(pair, name, 'member');
  const strict = { shareAcquireMode: RECORD_LIMIT_MODE, maxRecords: 2 };
  await member.fetch('a strict limit', strict);
  await member.fetch('from the middle of a batch', strict);
  await member.acknowledge('renewal', { isRenewAck: true }, [0, 1, RENEW]);
  await member.fetch('renewal with a fetch', RENEWING, [0, 1, RENEW], [2, 3, ACCEPT]);
  await member.acknowledge('renewal without its flag', {}, [0, 1, RENEW]);
  await member.fetch('renewal with limits', { isRenewAck: true, shareSessionEpoch: 5 }, [0, 1, RENEW]);
  // Kafka gives back the records of a closed session only after its response.
  await member.acknowledge('closing with a release', { shareSessionEpoch: CLOSING_EPOCH }, [0, 1, RELEASE]);
  const next = new Member(pair, name, 'next');
  await next.fetch('the last delivery', { ...strict, maxRecords: 1 });
  await next.acknowledge('the last delivery fails', {}, [0, 0, RELEASE]);
  await next.fetch('after the last delivery', { ...strict, maxRecords: 1 });
  await next.close();

  await createQueue(pair, 'share-no-renewal', 2, { 'share.renew.acknowledge.enable': 'false' });
  const refused = new Member(pair, 'share-no-renewal', 'member');
  await refused.fetch('small batches', { batchSize: 5 });
  await refused.acknowledge('renewal is disabled', { isRenewAck: true }, [0, 4, RENEW]);
  await refused.close();
}

async function sessions(pair: BrokerPair): Promise<void> {
  const name = 'share-reopened';
  await createQueue(pair, name, 2);
  const [member, other] = [new Member(pair, name, 'member'), new Member(pair, name, 'other')];
  await member.fetch('five records', { maxRecords: 5 });
  await other.fetch('the other five');
  await member.acknowledge('a partition without ranges', {});
  await member.fetch('a failed acknowledgement in a fetch', NOTHING, [5, 6, ACCEPT]);
  await member.fetch('no partitions', { ...NOTHING, topics: [] });
  const again = new Member(pair, name, 'member');
  await again.fetch('opening again', NOTHING);
  await again.acknowledge('the locks were kept', {}, [0, 4, ACCEPT]);
  await again.fetch('an unknown partition', { ...NOTHING, partitionIndex: 9 });
  await again.fetch('the unknown partition stays in the session', { ...NOTHING, topics: [] });
  for (const each of [again, other]) await each.close();
  const stranger = new Member(pair, name, 'stranger');
  await stranger.fetch('a group without state', { groupId: 'share-stateless' });
  await stranger.acknowledge('closing', { groupId: 'share-stateless', shareSessionEpoch: CLOSING_EPOCH, topics: [] });
}

export const shareDeliveryScenarios: Scenarios = {
  'ShareFetch delivers records again until they are acknowledged': deliveries,
  'ShareFetch with strict limits, renewal and the last delivery': limits,
  'ShareFetch in a session that is opened again, or has partitions without a state': sessions,
};
