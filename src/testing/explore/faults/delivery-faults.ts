/**
 * Fault points at the delivery of a record to a consumer group. All of them withhold records, as a lagging replica
 * does.
 */

import { systemClock } from '../../../common/base/clock.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { type FetchRequest, fetch } from '../../../common/protocol/apis/fetch.ts';
import { encodeResponseFrame } from '../../../common/protocol/frames.ts';
import type { Decoded } from '../../../common/protocol/schema.ts';
import type { DecodedRequest, Route } from '../../../server/broker/requests/dispatch.ts';
import type { Connection } from '../../../server/connections/connection.ts';
import type { Reply } from '../../../server/connections/reply-queue.ts';
import { QUIET_MS } from '../../faults/disturber.ts';
import { readResponse } from '../../faults/fail-request.ts';
import { type Point, type PointType, rangeWith } from '../../faults/point.ts';
import { fetchedRanges, topicName } from '../../faults/record-ranges.ts';
import { MAX_RECOVERY_MS } from '../../faults/recoveries.ts';
import { loopbackDelivery } from '../turns.ts';
import type { LatestStarts } from './latest-starts.ts';
import type { Stage } from './stage.ts';
import { recordsBefore } from './truncate-records.ts';

type FetchResponse = Decoded<typeof fetch.response>;
/** The first offset that is withheld, or Infinity. */
type Limit = (partition: TopicPartition) => Offset;

export const DELIVERY_TYPES: readonly PointType[] = [
  'crash-before-delivery',
  'crash-on-delivery',
  'lag-partition',
  'lag-topic',
];
/** Keeps a client from spinning on responses whose records were all withheld. */
const EMPTY_RESPONSE_MS = 10;
/** How long a lag waits for the test to produce its other records and call a wait helper. */
const MAX_LAG_MS = 2000;

export class DeliveryFaults {
  readonly #stage: Stage;
  readonly #latestStarts: LatestStarts;
  /** By partition, the last offset that the connection has asked for. A fetch session names only those that have changed. */
  readonly #positions = new WeakMap<Connection, Map<string, Offset>>();
  /** The point whose records are being withheld. */
  #withheld: Point | undefined;
  /** While set, that point's record is let through. Called when the record is being sent. */
  #onPassed: (() => void) | undefined;

  constructor(stage: Stage, latestStarts: LatestStarts) {
    this.#stage = stage;
    this.#latestStarts = latestStarts;
  }

  async onFetch(request: DecodedRequest, route: Route): Promise<Reply> {
    const positions = this.#notePositions(request);
    const { reply, response } = await readResponse(request, await route(request));
    const limit = response && this.#limitFor(request, response as FetchResponse);
    if (limit === undefined) return reply;
    const cut = this.#withhold(response as FetchResponse, limit, positions);
    const isEmpty = cut.responses.every(({ partitions }) => partitions.every(({ records }) => !records?.length));
    if (isEmpty) await sleep(systemClock, EMPTY_RESPONSE_MS);
    else if (this.#withheld && rangeWith(this.#withheld, fetchedRanges(this.#stage.cluster, request, cut)))
      this.#onPassed?.();
    return encodeResponseFrame(fetch, request.header.apiVersion, request.header.correlationId, cut);
  }

  #notePositions({ connection, header, body }: DecodedRequest): Map<string, Offset> {
    const positions = this.#positions.get(connection) ?? new Map<string, Offset>();
    this.#positions.set(connection, positions);
    for (const { topic, topicId, partitions } of (body as FetchRequest).topics) {
      for (const { partition, fetchOffset } of partitions) {
        const name = partitionName(topicName(this.#stage.cluster, topicId, topic), partition);
        positions.set(name, fetchOffset);
        this.#latestStarts.onFetch(header.clientId ?? '', name, fetchOffset);
      }
    }
    return positions;
  }

  /** Undefined if the response passes unchanged. */
  #limitFor(request: DecodedRequest, response: FetchResponse): Limit | undefined {
    const { cluster, service, pendingTarget } = this.#stage;
    if (service.isDown) return () => 0;
    const point = this.#withheld ?? pendingTarget;
    if (point === undefined || !DELIVERY_TYPES.includes(point.type)) return undefined;
    const isOfTopic = point.type === 'lag-topic';
    const from = isOfTopic ? 0 : point.offset + (this.#onPassed === undefined ? 0 : 1);
    const limit: Limit = ({ topic, partition }) =>
      topic === point.topic && (isOfTopic || partition === point.partition) ? from : Infinity;
    const ranges = fetchedRanges(cluster, request, response).filter(({ group }) => group === point.group);
    if (!ranges.some((range) => range.to > limit(range) || (this.#onPassed && rangeWith(point, [range])))) {
      return undefined;
    }
    if (this.#withheld !== undefined) return limit;
    if (!(isOfTopic || rangeWith(point, ranges)) || !this.#stage.offer(point)) return undefined;
    this.#inject(point);
    return limit;
  }

  #withhold(response: FetchResponse, limit: Limit, positions: ReadonlyMap<string, Offset>): FetchResponse {
    const responses = response.responses.map((each) => {
      const topic = topicName(this.#stage.cluster, each.topicId, each.topic);
      const partitions = each.partitions.map((fetched) => {
        const { partitionIndex: partition, records } = fetched;
        const position = positions.get(partitionName(topic, partition)) ?? 0;
        const end = Math.max(position, limit({ topic, partition }));
        if (end === Infinity || !records?.length) return fetched;
        return {
          ...fetched,
          records: recordsBefore(records, end === position ? 0 : end),
          highWatermark: Math.min(fetched.highWatermark, end),
          lastStableOffset: Math.min(fetched.lastStableOffset, end),
        };
      });
      return { ...each, partitions };
    });
    return { ...response, responses };
  }

  #inject(point: Point): void {
    const { cluster, progress, recoveries, patienceMs } = this.#stage;
    const isLag = point.type.startsWith('lag-');
    this.#withheld = point;
    this.#stage.inject({
      prepare: async () => {
        if (isLag) await recoveries.within(MAX_LAG_MS, () => cluster.waits.list().length > 0);
        await progress.settle(Math.max(QUIET_MS, patienceMs));
        return point.type !== 'crash-on-delivery' || this.#deliverOne();
      },
      strike: () =>
        isLag ? progress.settle(QUIET_MS) : this.#stage.restart({ beforeRestart: () => this.#latestStarts.commit() }),
    });
    void this.#stage.holding.then(() => {
      this.#withheld = this.#onPassed = undefined;
    });
  }

  /** Resolves to true when the handler has begun with the record. */
  async #deliverOne(): Promise<boolean> {
    const passed = new Promise<boolean>((resolve) => {
      let hasPassed = false;
      this.#onPassed = () => {
        hasPassed = true;
        resolve(true);
      };
      void this.#stage.recoveries.within(MAX_RECOVERY_MS, () => hasPassed).then(resolve);
    });
    return passed.finally(loopbackDelivery);
  }
}
