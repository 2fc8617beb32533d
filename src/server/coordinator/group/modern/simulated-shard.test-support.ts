/** A group shard for tests, with simulated time, a log in memory and metadata that tests can change. */

import { silentLogger } from '../../../../common/base/logging/logger.ts';
import { type Random, seededRandom } from '../../../../common/base/random.ts';
import { SimulatedClock } from '../../../../common/base/simulated-clock.test-support.ts';
import { newUuid } from '../../../../common/base/uuid.ts';
import type { ConsumerGroupHeartbeatRequest } from '../../../../common/protocol/apis/consumer-group-heartbeat.ts';
import { loadBrokerConfig } from '../../../config/load-broker-config.ts';
import { emptyImage, type MetadataImage } from '../../../metadata/image.ts';
import { applyRecords } from '../../../metadata/image-builder.ts';
import { type MetadataRecord, newRecord } from '../../../metadata/records.ts';
import { KeyedTimers } from '../../runtime/keyed-timers.ts';
import type { CoordinatorRecord } from '../../runtime/record-kind.ts';
import { GroupShard, groupFormat } from '../group-shard.ts';
import type { GroupClient, GroupResult } from '../group-type.ts';
import type { ConsumerGroup } from './consumer/consumer-group.ts';
import { ConsumerGroups } from './consumer/consumer-groups.ts';
import { describeConsumerGroup } from './consumer/describe.ts';
import { consumerHeartbeat } from './consumer/heartbeat.ts';

export const CLIENT: GroupClient = { clientId: 'client', clientHost: '/127.0.0.1', apiVersion: 1 };

export type Beat = Partial<ConsumerGroupHeartbeatRequest> & { readonly memberId: string };

const BROKER = { brokerId: 1, brokerEpoch: 0, incarnationId: 'AAAAAAAAAAAAAAAAAAAAEA', endPoints: [], features: [] };

const DEFAULTS = { 'group.initial.rebalance.delay.ms': '0', 'offsets.retention.check.interval.ms': '2000000000' };

export class SimulatedShard {
  readonly clock = new SimulatedClock();
  readonly random: Random;
  readonly log: { readonly key: Buffer; readonly value: Buffer | null }[] = [];
  image: MetadataImage = emptyImage('cluster');
  shard: GroupShard;
  readonly #config: Readonly<Record<string, string>>;

  constructor(options: { readonly seed?: number; readonly config?: Readonly<Record<string, string>> } = {}) {
    this.random = seededRandom(options.seed ?? 1);
    this.#config = options.config ?? {};
    this.change([
      newRecord('registerBroker', { ...BROKER, rack: null, fenced: false, inControlledShutdown: false, logDirs: [] }),
    ]);
    this.shard = this.#open();
  }

  #open(): GroupShard {
    const config = loadBrokerConfig({ overrides: { ...DEFAULTS, ...this.#config } });
    const timers = new KeyedTimers<CoordinatorRecord>(this.clock, (operation) => void this.run(operation()));
    const { clock, random } = this;
    return new GroupShard(
      { config: () => config, clock, random, logger: silentLogger, image: () => this.image },
      timers,
    );
  }

  /** Writes and commits the records of a request immediately and returns its reply. */
  run<Reply>(result: GroupResult<Reply>): Reply {
    for (const record of result.records) {
      const bytes = groupFormat().encode(record);
      this.log.push(bytes);
      const read = groupFormat().decode(bytes.key, bytes.value)!;
      if (result.onWriteCompleted === undefined)
        this.shard.replay(read, { offset: this.log.length - 1, producerId: -1 });
    }
    result.onWriteCompleted?.(0);
    return result.reply;
  }

  /** Loads a new shard from the log. Timers and unwritten state are lost. */
  restart(): void {
    this.clock.clear();
    this.shard = this.#open();
    this.log.forEach(({ key, value }, offset) => {
      this.shard.replay(groupFormat().decode(key, value)!, { offset, producerId: -1 });
    });
    this.shard.onLoaded();
  }

  change(records: readonly MetadataRecord[]): void {
    const { image, delta } = applyRecords(this.image, records, this.image.offset + 1, 1);
    this.image = image;
    this.shard?.onMetadataUpdate(delta, image);
  }

  createTopic(name: string, partitions: number): string {
    const topicId = newUuid(this.random);
    const numbers = Array.from({ length: partitions }, (_, partition) => partition);
    this.change([
      newRecord('topic', { name, topicId }),
      ...numbers.map((partition) => newPartition(topicId, partition)),
    ]);
    return topicId;
  }

  growTopic(name: string): void {
    const { id, partitions } = this.image.topics.byName.get(name)!;
    this.change([newPartition(id, partitions.length)]);
  }

  deleteTopic(name: string): void {
    this.change([newRecord('removeTopic', { topicId: this.image.topics.byName.get(name)!.id })]);
  }

  /** Sends a heartbeat of group `g`. Omitted fields get the value that means "unchanged". */
  beat(beat: Beat, client: GroupClient = CLIENT) {
    return this.run(
      consumerHeartbeat(
        this.consumers,
        {
          groupId: 'g',
          memberEpoch: 0,
          instanceId: null,
          rackId: null,
          rebalanceTimeoutMs: -1,
          subscribedTopicNames: null,
          subscribedTopicRegex: null,
          serverAssignor: null,
          topicPartitions: null,
          ...beat,
        },
        client,
      ),
    );
  }

  /** Sends the first heartbeat of a member, with all required fields. */
  join(memberId: string, topics: readonly string[], more: Partial<Beat> = {}) {
    const required = { subscribedTopicNames: [...topics], rebalanceTimeoutMs: 30_000, topicPartitions: [] };
    return this.beat({ memberId, ...required, ...more });
  }

  /** The group as clients see it, without the last rebalance, which a restart forgets. */
  describe() {
    const { lastRebalance: _, ...group } = describeConsumerGroup(this.consumers, 'g');
    return [group];
  }

  get consumers(): ConsumerGroups {
    return this.shard.of(ConsumerGroups);
  }

  get group(): ConsumerGroup | undefined {
    return this.consumers.find('g');
  }
}

function newPartition(topicId: string, partitionId: number): MetadataRecord {
  return newRecord('partition', {
    partitionId,
    topicId,
    replicas: [1],
    isr: [1],
    addingReplicas: [],
    removingReplicas: [],
    leader: 1,
    directories: ['AAAAAAAAAAAAAAAAAAAAAQ'],
  });
}
