/**
 * Applies the reassignments and leader changes that the balancer requests. The balancer runs on a broker and plans from
 * an image that may be stale, so a move applies only if the sender is still the balancer and the partition has not
 * changed in the meantime, for example through a manual reassignment.
 */
import type { BrokerId } from '../../common/base/units.ts';
import {
  MOVE_ACTION,
  type SluiceMoveRequest,
  type SluiceMoveResponse,
} from '../../common/protocol/apis/sluice-move.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import {
  type BalancerReassignment,
  balancerId,
  formatReassignment,
  REASSIGNMENTS_OPTION,
  recordedReassignments,
  runningCopies,
} from '../metadata/balancer-reassignments.ts';
import {
  isActiveBroker,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
  RESOURCE_TYPE,
} from '../metadata/image.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { type ApiError, apiError } from './api-error.ts';
import { checkReplicaLimit } from './new-partitions.ts';
import { type PartitionTarget, partitionChangeRecord } from './partition-change.ts';
import { partitionRules } from './partition-rules.ts';
import type { Decision } from './pending-image.ts';
import { isReassigning } from './reassignments.ts';
import { checkBrokerEpoch } from './registration.ts';
import { sharedHostIn } from './replica-hosts.ts';

type Move = SluiceMoveRequest['moves'][number];

const MAX_MOVES_PER_REQUEST = 1000;
/** The upper bound of `sluice.balancer.copies.max`. This many entries fit in one config value. */
const MAX_COPIES = 100;

export function applyBalancerMoves(
  image: MetadataImage,
  request: SluiceMoveRequest,
  config: BrokerConfig,
  unreachable: readonly BrokerId[] = [],
): Decision<SluiceMoveResponse> {
  const error = checkRequest(image, request);
  if (error !== undefined) return { records: [], result: balancerMovesErrorResponse(error) };
  const changes = new Changes(image, config);
  const results = request.moves.map((move) => {
    const isBlocked = move.action !== MOVE_ACTION.CANCEL && unreachable.includes(move.to);
    return { refusal: isBlocked ? `other brokers cannot reach broker ${move.to}` : (changes.add(move) ?? null) };
  });
  return { records: changes.records(), result: { errorCode: ErrorCode.NONE, results } };
}

export function balancerMovesErrorResponse(error: ApiError): SluiceMoveResponse {
  return { ...error, results: [] };
}

function checkRequest(image: MetadataImage, { brokerId, brokerEpoch, moves }: SluiceMoveRequest): ApiError | undefined {
  const invalid = (message: string): ApiError => apiError(ErrorCode.INVALID_REQUEST, message);
  if (moves.length > MAX_MOVES_PER_REQUEST)
    return invalid(`A request can contain at most ${MAX_MOVES_PER_REQUEST} moves.`);
  if (balancerId(image) !== brokerId) return invalid(`Broker ${brokerId} does not run the balancer.`);
  return checkBrokerEpoch(image, brokerId, brokerEpoch);
}

class Changes {
  readonly #image: MetadataImage;
  readonly #config: BrokerConfig;
  readonly #copies: Set<BalancerReassignment>;
  readonly #records = new Map<PartitionImage, MetadataRecord>();
  readonly #granted = new Map<BrokerId, number>();

  constructor(image: MetadataImage, config: BrokerConfig) {
    this.#image = image;
    this.#config = config;
    this.#copies = new Set(runningCopies(image));
  }

  /** The list of running copies comes first, so that a broker knows a replica's throttle before it starts fetching. */
  records(): MetadataRecord[] {
    const value = [...this.#copies].map(formatReassignment).join(',');
    const option = {
      resourceType: RESOURCE_TYPE.BROKER,
      resourceName: '',
      name: REASSIGNMENTS_OPTION,
      value: value || null,
    };
    const list = value === recordedReassignments(this.#image) ? [] : [newRecord('config', option)];
    return [...list, ...this.#records.values()];
  }

  /** Returns the reason if the move is rejected. */
  add(move: Move): string | undefined {
    const topic = this.#image.topics.byId.get(move.topicId);
    const state = topic?.partitions[move.partition];
    if (topic === undefined || state === undefined) return 'the partition does not exist';
    if (state.partitionEpoch !== move.partitionEpoch || this.#records.has(state)) return 'the partition has changed';
    const target = this.#targetOf(topic.name, state, move);
    if (typeof target === 'string') return target;
    const rules = partitionRules(this.#image, topic, this.#config);
    const record = partitionChangeRecord(topic, move.partition, target, rules);
    if (record !== undefined) this.#records.set(state, record);
    return undefined;
  }

  #targetOf(topic: string, state: PartitionImage, move: Move): PartitionTarget | string {
    if (move.action === MOVE_ACTION.CANCEL) return this.#cancel(topic, state, move);
    if (isReassigning(state)) return 'the partition is being reassigned';
    if (state.leader === NO_LEADER) return 'the partition has no leader';
    if (!isActiveBroker(this.#image, move.to)) return `broker ${move.to} is unavailable`;
    if (move.action === MOVE_ACTION.COPY) return this.#copy(topic, state, move);
    if (move.action !== MOVE_ACTION.LEAD) return `unknown action ${move.action}`;
    if (!state.isr.includes(move.to)) return `broker ${move.to} is not in sync`;
    // Make the new leader the preferred replica. Otherwise the controller would move leadership back.
    return { replicas: withFirst(move.to, state.replicas), election: 'preferred' };
  }

  #copy(topic: string, state: PartitionImage, move: Move): PartitionTarget | string {
    const { partition, from, to } = move;
    if (!state.replicas.includes(from) || state.replicas.includes(to)) return 'the replica assignment has changed';
    if (this.#copies.size >= MAX_COPIES) return 'too many reassignments are in progress';
    const replicas = withFirst(state.leader, state.replicas).map((id) => (id === from ? to : id));
    const shared = sharedHostIn(this.#image, replicas, this.#config, [to]);
    if (shared !== undefined) return `it would have replicas on ${shared}`;
    const limit = this.#config.get('sluice.partitions.per.broker.max');
    const excess = checkReplicaLimit(this.#image, [[to]], this.#granted, limit);
    if (excess !== undefined) return excess.errorMessage;
    this.#copies.add({ topic, partition, from, to, bytesInPerSecond: Math.max(0, move.bytesInPerSecond) });
    // Cancelling removes only the new replica, which leaves the current leader as the preferred replica.
    const all = from === state.leader ? replicas.toSpliced(1, 0, from) : [...replicas, from];
    return { replicas: all, addingReplicas: [to], removingReplicas: [from] };
  }

  #cancel(topic: string, state: PartitionImage, { partition }: Move): PartitionTarget | string {
    const copy = [...this.#copies].find((each) => each.topic === topic && each.partition === partition);
    if (copy === undefined) return 'the balancer has not started this reassignment';
    if (state.isr.includes(copy.to)) return 'the new replica is in sync';
    this.#copies.delete(copy);
    return { replicas: state.replicas.filter((id) => id !== copy.to), addingReplicas: [], removingReplicas: [] };
  }
}

function withFirst(first: BrokerId, replicas: readonly BrokerId[]): BrokerId[] {
  return [first, ...replicas.filter((id) => id !== first)];
}
