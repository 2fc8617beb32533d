/**
 * Data for a topic's partition diagram. Each response covers one page of partitions and a few groups, so a large topic
 * costs little more than a small one.
 */

import type { PartitionInfo, TopicInfo } from '../../../../client/cluster/metadata-cache.ts';
import { lagInRecords } from '../../../../common/base/units.ts';
import type { PartitionOutline } from '../../../../common/protocol/apis/sluice-query.ts';
import { invalidRequest } from '../../../../server/http/request-error.ts';
import { readOutlines } from '../../../inspect/cluster/read-outlines.ts';
import { readAddingReplicas } from '../../../inspect/cluster/replica-status.ts';
import { redriveOwnerOf } from '../../../inspect/redrive-groups.ts';
import type { ApiRequest, Route } from '../route.ts';
import type { GroupState, TopicState } from '../snapshot/cluster-snapshot.ts';
import { readTopic, topicsOf } from '../views/topics.ts';
import type { GroupPlace, LogPicture, PictureOrder, ReplicaPicture, TopicPicture } from './picture-types.ts';
import { readPlaces } from './read-places.ts';

export const pictureRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/topics/:name/picture', handle: readPicture },
];

const PAGE_SIZE = 25;
const MAX_SHOWN_GROUPS = 6;
const ORDERS: readonly PictureOrder[] = ['partition', 'lag', 'size', 'problems'];

async function readPicture({ params, query, cluster, snapshots }: ApiRequest): Promise<TopicPicture> {
  const order = ORDERS.find((each) => each === (query.get('order') ?? 'partition'));
  if (order === undefined) throw invalidRequest(`order must be one of ${ORDERS.join(', ')}`);
  const wantedPage = Number(query.get('page') ?? 1);
  if (!Number.isInteger(wantedPage) || wantedPage < 1) throw invalidRequest('page must be a positive integer');

  const [topic, snapshot] = await Promise.all([readTopic({ params, cluster }), snapshots.read()]);
  const groups = [...(snapshot.groups?.values() ?? [])].filter(
    (group) => topicsOf(group).includes(topic.name) && redriveOwnerOf(group) === undefined,
  );
  const chosen = query.has('group') ? groups.filter(({ id }) => id === query.get('group')) : groups;
  const shown = chosen.slice(0, MAX_SHOWN_GROUPS);
  const page = Math.min(wantedPage, Math.ceil(topic.partitions.length / PAGE_SIZE));
  const weights = weightsOf(order, topic, snapshot.topics.get(topic.name), shown);
  const partitions = topic.partitions
    .toSorted(
      (left, right) =>
        (weights[right.partition] ?? 0) - (weights[left.partition] ?? 0) || left.partition - right.partition,
    )
    .slice((page - 1) * PAGE_SIZE, page * PAGE_SIZE);

  const numbers = partitions.map(({ partition }) => partition);
  const [places, withAdding] = await Promise.all([
    Promise.all(shown.map((group) => readPlaces(cluster, group, topic.name, numbers))),
    readAddingReplicas(cluster, partitions),
  ]);
  // Read last, so that no group seems to be beyond the high watermark.
  const outlines = await readOutlines(cluster, topic.name, partitions);
  const placesIn = (partition: number): GroupPlace[] =>
    shown.flatMap(({ id, type }, index) => {
      const { offset = -1, lag } = places[index]?.find((each) => each.partition === partition) ?? {};
      const end = outlines.get(partition)?.highWatermark;
      if (offset < 0) return [];
      return {
        group: id,
        isQueue: type === 'share',
        offset,
        lag: end === undefined ? null : (lag ?? lagInRecords(offset, end)),
      };
    });
  return {
    page,
    pageSize: PAGE_SIZE,
    partitionCount: topic.partitions.length,
    brokerCount: cluster.brokers.length,
    groups: groups.map(({ id }) => id),
    shownGroups: shown.map(({ id }) => id),
    unknownGroups: shown.filter((_, index) => places[index] === undefined).map(({ id }) => id),
    partitions: partitions.map((each) => {
      const outline = outlines.get(each.partition);
      return {
        partition: each.partition,
        leader: each.leader < 0 ? null : each.leader,
        log: outline === undefined ? null : logOf(outline),
        replicas: replicasOf(withAdding(topic.name, each), outline, snapshot.silent),
        places: placesIn(each.partition),
      };
    }),
  };
}

/**
 * Sort keys indexed by partition, highest first. Lags and sizes come from the snapshot, which covers all partitions.
 */
function weightsOf(
  order: PictureOrder,
  topic: TopicInfo,
  known: TopicState | undefined,
  groups: readonly GroupState[],
): readonly (number | undefined)[] {
  // If the user may not see log sizes, fall back to the number of offsets.
  if (order === 'size')
    return known?.ends.map((end = 0, index) => known.bytes[index] ?? end - (known.starts[index] ?? 0)) ?? [];
  const weights: number[] = [];
  if (order === 'problems') {
    for (const { partition, leader, replicas, inSync } of topic.partitions) {
      weights[partition] = leader < 0 ? Number.MAX_SAFE_INTEGER : replicas.length - inSync.length;
    }
  } else if (order === 'lag') {
    for (const { topic: name, partition, lag = 0 } of groups.flatMap(({ partitions }) => partitions)) {
      if (name === topic.name) weights[partition] = Math.max(weights[partition] ?? 0, lag);
    }
  }
  return weights;
}

function logOf(outline: PartitionOutline): LogPicture {
  const { startOffset: start, tieredEndOffset, segmentCount: count, segmentStarts: starts } = outline;
  // Attached records, and records that the leader has not found in its catalog yet, are below the local log start
  // offset.
  const bucketEnd = Math.max(tieredEndOffset, outline.localStartOffset);
  return {
    start,
    localStart: Math.max(start, outline.localStartOffset),
    bucketEnd: bucketEnd > start ? bucketEnd : null,
    highWatermark: outline.highWatermark,
    end: outline.endOffset,
    segments: count === 0 ? null : { count, starts },
  };
}

function replicasOf(
  { leader, replicas, inSync, adding }: PartitionInfo & { readonly adding?: readonly number[] | undefined },
  outline: PartitionOutline | undefined,
  silent: ReadonlySet<number>,
): ReplicaPicture[] {
  return replicas.map((broker) => {
    const { endOffset = -1 } =
      (broker === leader ? outline : outline?.followers.find((each) => each.broker === broker)) ?? {};
    // A broker that is down stays in the ISR until a controller removes it.
    const isInSync = inSync.includes(broker) && leader >= 0 && !silent.has(broker);
    const state = isInSync ? 'in-sync' : adding?.includes(broker) ? 'joining' : 'out-of-sync';
    return { broker, state, end: endOffset < 0 ? null : endOffset };
  });
}
