import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { Clock } from '../../../common/base/clock.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { type FetchRequest, fetch } from '../../../common/protocol/apis/fetch.ts';
import type { ListOffsetsRequest } from '../../../common/protocol/apis/list-offsets.ts';
import type { OffsetForLeaderEpochRequest } from '../../../common/protocol/apis/offset-for-leader-epoch.ts';
import { encodeToBuffer } from '../../../common/protocol/codec.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { buildRecords } from '../../storage/log/log.test-support.ts';

/** A fake cluster with a single partition, t-0, whose log a test can modify freely. */
export class FakeSource {
  clusterId = 'source';
  topicId = 'AAAAAAAAAAAAAAAAAAAABw';
  batches: Buffer[] = [];
  start = 0;
  end = 0;
  stable: number | undefined;
  /** Indexed by leader epoch. */
  readonly #epochStarts = [0];

  write(values: readonly string[], spec: Omit<Parameters<typeof buildRecords>[0], 'values'> = {}): void {
    const bytes = buildRecords({ producerId: 7, producerEpoch: 0, baseSequence: this.end, ...spec, values });
    batch.setOffsetAndEpoch(bytes, 0, this.end, this.#epochStarts.length - 1);
    if (spec.transactional === true) this.stable ??= this.end;
    this.batches.push(bytes);
    this.end += values.length;
  }

  elect(end = this.end): void {
    this.batches = this.batches.filter((each) => batch.lastOffset(each, 0) < end);
    this.end = end;
    this.#epochStarts.push(end);
  }

  open(clock: Clock): Cluster {
    const stop = new AbortController();
    const request = async ({ name }: { name: string }, body: unknown): Promise<unknown> => {
      if (name === 'Metadata') return this.#metadata();
      if (name !== 'Fetch') return { topics: [{ partitions: [{ errorCode: 0, ...this.#lookUp(name, body) }] }] };
      await sleep(clock, Math.min(100, (body as FetchRequest).maxWaitMs), { signals: [stop.signal] });
      return this.#fetch(body as FetchRequest);
    };
    const connection = { usable: true, versions: { serves: () => true }, request };
    const cluster = {
      connection: async () => connection,
      fetchMetadata: async () => this.#metadata(),
      close: async () => stop.abort(),
    };
    return cluster as unknown as Cluster;
  }

  #metadata() {
    const partitions = [{ partitionIndex: 0, leaderId: 1, leaderEpoch: this.#epochStarts.length - 1 }];
    return { clusterId: this.clusterId, topics: [{ errorCode: 0, name: 't', topicId: this.topicId, partitions }] };
  }

  #lookUp(name: string, body: unknown) {
    if (name === 'ListOffsets')
      return {
        offset: (body as ListOffsetsRequest).topics[0]!.partitions[0]!.timestamp === -1 ? this.end : this.start,
      };
    const { leaderEpoch } = (body as OffsetForLeaderEpochRequest).topics[0]!.partitions[0]!;
    return { leaderEpoch, endOffset: Math.max(this.start, this.#epochStarts[leaderEpoch + 1] ?? this.end) };
  }

  #fetch(body: FetchRequest) {
    for (const version of [11, 17]) encodeToBuffer(fetch.request, version, body);
    const { fetchOffset, currentLeaderEpoch, partitionMaxBytes } = body.topics[0]!.partitions[0]!;
    const rangeError = fetchOffset < this.start || fetchOffset > this.end ? ErrorCode.OFFSET_OUT_OF_RANGE : 0;
    const found = this.batches.filter((each) => batch.lastOffset(each, 0) >= fetchOffset);
    const maxBytes = Math.max(Math.min(partitionMaxBytes, body.maxBytes), found[0]?.length ?? 0);
    const partition = {
      partitionIndex: 0,
      errorCode: currentLeaderEpoch < this.#epochStarts.length - 1 ? ErrorCode.FENCED_LEADER_EPOCH : rangeError,
      highWatermark: this.end,
      lastStableOffset: Math.max(this.start, this.stable ?? this.end),
      logStartOffset: this.start,
      records: Buffer.concat(found).subarray(0, maxBytes),
    };
    return {
      errorCode: 0,
      sessionId: 0,
      throttleTimeMs: 0,
      responses: [{ topicId: this.topicId, partitions: [partition] }],
    };
  }
}
