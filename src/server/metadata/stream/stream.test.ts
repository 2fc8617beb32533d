import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SluiceError } from '../../../common/base/errors.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import { fetchSnapshot } from '../../../common/protocol/apis/fetch-snapshot.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { NodeConnection } from '../../connections/nodes/node-connection.ts';
import type { MetadataDelta } from '../delta.ts';
import { emptyImage, type MetadataImage } from '../image.ts';
import { applyRecords } from '../image-builder.ts';
import { recordsOf } from '../image-records.ts';
import { packAtomic } from '../quorums/metadata-batches.ts';
import { type MetadataRecord, newRecord } from '../records.ts';
import { RecordStream } from './record-stream.ts';
import { StreamFollower } from './stream-follower.ts';

/** Small, so that a read returns only a part of the records. */
const READ_BYTES = 1000;

function feature(name: string, featureLevel = 1): MetadataRecord {
  return newRecord('featureLevel', { name, featureLevel });
}

/** A controller with its image, its stream and connections that respond like the handlers of a broker. */
class Controller {
  readonly clock = new SimulatedClock();
  readonly stream: RecordStream;
  image: MetadataImage;
  epoch = 1;
  /** If set, connections fail with this error. */
  unreachable: NodeJS.ErrnoException | undefined;
  snapshots = 0;

  constructor(options: { readonly maxBytes?: number } = {}) {
    this.stream = new RecordStream(options, this);
    this.image = applyRecords(emptyImage('cluster'), [feature('first')], 0, this.epoch).image;
    this.stream.open(this.image, this.epoch);
  }

  commit(records: readonly MetadataRecord[]): void {
    const baseOffset = this.image.offset + 1;
    const { bytes, records: count } = packAtomic(records, { baseOffset, epoch: this.epoch, timestamp: 1 }, READ_BYTES);
    this.image = applyRecords(this.image, records, baseOffset + count - 1, this.epoch).image;
    this.stream.publish(bytes, this.image);
  }

  /** Simulates the next controller, which starts with this image and adds a change. */
  replace(): void {
    this.epoch++;
    this.image = applyRecords(
      this.image,
      [feature('of the next controller')],
      this.image.offset + 10,
      this.epoch,
    ).image;
    this.stream.open(this.image, this.epoch);
  }

  connect(): Promise<NodeConnection> {
    if (this.unreachable !== undefined) {
      return Promise.reject(new SluiceError('BROKER_UNREACHABLE', 'unreachable', { cause: this.unreachable }));
    }
    let close = (): void => undefined;
    const closed = new Promise<never>((_, reject) => {
      close = () => reject(new SluiceError('CHANNEL_CLOSED', 'closed'));
    });
    closed.catch(() => undefined);
    const request = (api: { key: number }, body: never): Promise<unknown> =>
      Promise.race([this.#answer(api, body), closed]);
    return Promise.resolve({ request, close: async () => close() } as unknown as NodeConnection);
  }

  async #answer(api: { key: number }, body: never): Promise<unknown> {
    if (api.key === fetch.key) return this.#answerFetch(body);
    assert.equal(api.key, fetchSnapshot.key);
    return this.#answerSnapshot(body);
  }

  async #answerFetch({ topics }: { topics: { partitions: { fetchOffset: number; lastFetchedEpoch: number }[] }[] }) {
    const { fetchOffset, lastFetchedEpoch } = topics[0]!.partitions[0]!;
    for (;;) {
      const found = this.stream.read(fetchOffset, lastFetchedEpoch, READ_BYTES);
      const none = { endOffset: -1, epoch: -1 };
      const answer = (part: object) => ({
        errorCode: 0,
        responses: [{ partitions: [{ errorCode: 0, snapshotId: none, records: null, ...part }] }],
      });
      if (found.kind === 'closed') return answer({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
      if (found.kind === 'snapshot') {
        return answer({ snapshotId: { endOffset: found.id.offset, epoch: found.id.epoch } });
      }
      if (found.bytes.length > 0) return answer({ records: Buffer.concat(found.bytes) });
      await new Promise<void>((resolve) => {
        const stop = this.stream.onChange(() => {
          stop();
          resolve();
        });
      });
    }
  }

  async #answerSnapshot({ topics }: { topics: { partitions: { snapshotId: never; position: number }[] }[] }) {
    const { snapshotId, position } = topics[0]!.partitions[0]!;
    const { endOffset, epoch } = snapshotId as { endOffset: number; epoch: number };
    const encoding = this.stream.snapshot({ offset: endOffset, epoch });
    const snapshot = await this.#encode(encoding);
    if (position === 0) this.snapshots++;
    // Uses small parts, so that the follower needs several.
    const unalignedRecords = snapshot.subarray(position, position + 100);
    const partition = { errorCode: 0, size: snapshot.length, position, unalignedRecords };
    return { errorCode: 0, topics: [{ partitions: [partition] }] };
  }

  /** Waits for the encoding, which continues in each turn of the event loop. */
  async #encode(encoding: Promise<Buffer> | undefined): Promise<Buffer> {
    assert.ok(encoding !== undefined, 'the snapshot still exists');
    const turns = setInterval(() => this.clock.endTurn(), 1);
    return encoding.finally(() => clearInterval(turns));
  }

  stop(): void {
    this.stream.close();
  }
}

function startFollower(controller: Controller) {
  const changes: { readonly image: MetadataImage; readonly delta: MetadataDelta }[] = [];
  const rejections: boolean[] = [];
  const follower = new StreamFollower(
    { brokerId: 2, brokerEpoch: () => 7, image: emptyImage('cluster') },
    {
      clock: controller.clock,
      logger: silentLogger,
      connect: () => controller.connect(),
      onChange: (image, delta) => changes.push({ image, delta }),
      onUnreachable: (refused) => rejections.push(refused),
    },
  );
  follower.start();
  return { follower, changes, rejections };
}

async function turnUntil(condition: () => boolean, clock?: SimulatedClock): Promise<void> {
  for (let turn = 0; turn < 2000 && !condition(); turn++) {
    await new Promise(setImmediate);
    clock?.advance(1);
  }
  assert.ok(condition(), 'the condition holds after 2000 turns');
}

const same = (left: MetadataImage, right: MetadataImage): void => {
  assert.equal(left.offset, right.offset);
  assert.equal(left.epoch, right.epoch);
  assert.deepEqual([...recordsOf(left)], [...recordsOf(right)]);
};

describe('the metadata stream', () => {
  it('starts with a snapshot and continues with records, with one image per read', async () => {
    const controller = new Controller();
    const { follower, changes } = startFollower(controller);
    await turnUntil(() => changes.length === 1);
    same(follower.image, controller.image);
    assert.equal(changes[0]!.delta.featuresChanged, true);
    controller.commit([feature('second')]);
    await turnUntil(() => changes.length === 2);
    controller.commit([feature('third'), feature('fourth')]);
    await turnUntil(() => changes.length === 3);
    same(follower.image, controller.image);
    assert.equal(controller.snapshots, 1);
    controller.stop();
    await follower.stop();
  });

  it('applies a change that is larger than a read atomically', async () => {
    const controller = new Controller();
    const { follower, changes } = startFollower(controller);
    await turnUntil(() => changes.length === 1);
    controller.commit(Array.from({ length: 100 }, (_, index) => feature(`f${index}`)));
    await turnUntil(() => changes.length === 2);
    same(follower.image, controller.image);
    controller.stop();
    await follower.stop();
  });

  it('gives a follower that is too far behind a new snapshot', async () => {
    const controller = new Controller({ maxBytes: 500 });
    const { follower, changes } = startFollower(controller);
    await turnUntil(() => changes.length === 1);
    for (let index = 0; index < 50; index++) controller.commit([feature(`f${index}`)]);
    await turnUntil(() => follower.image.offset === controller.image.offset);
    same(follower.image, controller.image);
    assert.equal(controller.snapshots, 2);
    controller.stop();
    await follower.stop();
  });

  it('loads a snapshot from a new controller, and never follows one with an older epoch', async () => {
    const controller = new Controller();
    const { follower, changes } = startFollower(controller);
    await turnUntil(() => changes.length === 1);
    controller.replace();
    await turnUntil(() => follower.image.epoch === 2, controller.clock);
    same(follower.image, controller.image);
    assert.equal(changes.at(-1)!.delta.featuresChanged, true);

    const earlier = new Controller();
    const previous = startFollower(earlier);
    await turnUntil(() => previous.changes.length === 1);
    await previous.follower.stop();
    const stale = new StreamFollower(
      { brokerId: 2, brokerEpoch: () => 7, image: follower.image },
      {
        clock: earlier.clock,
        logger: silentLogger,
        connect: () => earlier.connect(),
        onChange: () => assert.fail('an older epoch was followed'),
      },
    );
    stale.start();
    for (let turn = 0; turn < 50; turn++) {
      await new Promise(setImmediate);
      earlier.clock.advance(20);
    }
    assert.equal(stale.image, follower.image);
    controller.stop();
    earlier.stop();
    await Promise.all([follower.stop(), stale.stop()]);
  });

  it('reports that the address of the controller refuses connections', async () => {
    const controller = new Controller();
    controller.unreachable = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
    const { follower, rejections, changes } = startFollower(controller);
    await turnUntil(() => rejections.length > 1, controller.clock);
    assert.ok(rejections.every(Boolean));
    controller.unreachable = Object.assign(new Error('no route'), { code: 'EHOSTUNREACH' });
    await turnUntil(() => rejections.at(-1) === false, controller.clock);
    controller.unreachable = undefined;
    await turnUntil(() => changes.length === 1, controller.clock);
    controller.stop();
    await follower.stop();
  });
});
