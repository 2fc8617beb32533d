/**
 * Runs the decisions of the real controller when a test asks for them, and commits their records at once. There is no quorum
 * and no heartbeat, so a test chooses the moment of each election.
 */
import assert from 'node:assert/strict';
import { seededRandom } from '../../../common/base/random.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { newUuid, uuidToBytes } from '../../../common/base/uuid.ts';
import type { AlterPartitionRequest, AlterPartitionResponse } from '../../../common/protocol/apis/alter-partition.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { alterPartition } from '../../controller/alter-partition.ts';
import { isApiError } from '../../controller/api-error.ts';
import { creation } from '../../controller/controller.test-support.ts';
import { directoryOfBroker } from '../../controller/image.test-support.ts';
import { type PartitionTarget, partitionChangeRecord } from '../../controller/partition-change.ts';
import { type PartitionRules, partitionRules } from '../../controller/partition-rules.ts';
import type { Decision } from '../../controller/pending-image.ts';
import { fenceBroker, registerBroker, unfenceBroker } from '../../controller/registration.ts';
import { createTopics, deleteTopics } from '../../controller/topics.ts';
import type { MetadataDelta } from '../../metadata/delta.ts';
import { emptyImage, type MetadataImage } from '../../metadata/image.ts';
import { applyRecords } from '../../metadata/image-builder.ts';
import { runAtOnce } from '../../system/scheduling/steps.ts';

export class TestController {
  image: MetadataImage = emptyImage('test');
  readonly commits: { readonly delta: MetadataDelta; readonly image: MetadataImage }[] = [];
  onCommit: () => void = () => undefined;
  readonly #config = loadBrokerConfig({ overrides: {} });
  readonly #random = seededRandom(1);

  createTopic(name: string, topicId: string, replicas: readonly (readonly BrokerId[])[], configs = {}): void {
    const topic = {
      name,
      assignments: replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds: [...brokerIds] })),
      configs: Object.entries(configs).map(([option, value]) => ({ name: option, value: String(value) })),
    };
    // The controller draws the id of the topic, so `topicId` must have the form of a random one.
    const random = { ...this.#random, bytes: () => uuidToBytes(topicId)! };
    const { topics } = this.#commit(createTopics(this.image, creation([topic]), { config: this.#config, random }));
    assert.equal(topics[0]!.errorCode, ErrorCode.NONE, String(topics[0]!.errorMessage));
  }

  deleteTopic(topicId: string): void {
    const request = { topics: [{ name: null, topicId }], topicNames: [], timeoutMs: 0 };
    this.#commit(deleteTopics(this.image, request, { config: this.#config }));
  }

  /** Registers a new incarnation of a broker, which is fenced. Returns its epoch. */
  register(brokerId: BrokerId, rack: string | null = null): number {
    const registration = {
      brokerId,
      clusterId: this.image.clusterId,
      incarnationId: newUuid(this.#random),
      endpoints: [{ name: 'PLAINTEXT', host: 'sim', port: 9000 + brokerId, securityProtocol: 0 }],
      rack,
      logDirs: [directoryOfBroker(brokerId)],
      unfenced: false,
    };
    const outcome = this.#commit(registerBroker(this.image, registration, this.#config));
    assert.ok(!isApiError(outcome), JSON.stringify(outcome));
    return outcome.brokerEpoch;
  }

  unfence(brokerId: BrokerId): void {
    this.#commit(runAtOnce(unfenceBroker(this.image, this.#referenceTo(brokerId), this.#config)));
  }

  fence(brokerId: BrokerId): void {
    this.#commit(runAtOnce(fenceBroker(this.image, this.#referenceTo(brokerId), this.#config)));
  }

  alter(request: AlterPartitionRequest): AlterPartitionResponse {
    return this.#commit(alterPartition(this.image, request, this.#config));
  }

  /** An election in which only `leader` may lead. It must be in sync. */
  elect(topicId: string, partitionId: number, leader: BrokerId): void {
    this.change(topicId, partitionId, {}, { mayLead: (id) => id === leader });
    assert.equal(this.image.topics.byId.get(topicId)!.partitions[partitionId]!.leader, leader);
  }

  change(topicId: string, partitionId: number, target: PartitionTarget, rules: Partial<PartitionRules> = {}): void {
    const topic = this.image.topics.byId.get(topicId)!;
    const allRules = { ...partitionRules(this.image, topic, this.#config), ...rules };
    const record = partitionChangeRecord(topic, partitionId, target, allRules);
    this.#commit({ records: record === undefined ? [] : [record], result: undefined });
  }

  #referenceTo(brokerId: BrokerId) {
    return { brokerId, brokerEpoch: this.image.brokers.get(brokerId)!.epoch };
  }

  #commit<Result>({ records, result }: Decision<Result>): Result {
    if (records.length === 0) return result;
    const applied = applyRecords(this.image, records, this.image.offset + records.length, 1);
    this.image = applied.image;
    this.commits.push(applied);
    this.onCommit();
    return result;
  }
}
