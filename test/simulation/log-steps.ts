/**
 * The steps of a log simulation. Each step has its own seed and is valid in every state, so a failing history can be
 * replayed and shortened without changes to the other steps.
 */

import assert from 'node:assert/strict';
import { type Random, seededRandom } from '../../src/common/base/random.ts';
import { ErrorCode } from '../../src/common/protocol/error-codes.ts';
import { setOffsetAndEpoch } from '../../src/common/records/batch.ts';
import { buildBatch } from '../../src/common/records/builder.ts';
import { buildMarker } from '../../src/common/records/transaction-marker.ts';
import { Log } from '../../src/server/storage/log/log.ts';
import type { AppendOutcome } from '../../src/server/storage/record-work/prepare-append.ts';
import { DIRECTORIES, type LogWorld, modelBatchOf, UNLIMITED_BYTES, type WorldPartition } from './log-world.ts';
import type { ExpectedOutcome } from './partition-model.ts';

export interface Step {
  readonly kind: StepKind;
  readonly seed: number;
}

interface StepContext {
  readonly world: LogWorld;
  readonly partition: WorldPartition;
  readonly random: Random;
}

type Action = (context: StepContext) => Promise<void> | void;

const CODECS = [0, 0, 0, 1, 2, 3, 4];
const PRODUCERS = 3;

const ACTIONS = {
  append: (context) => append(context, { idempotent: false }),
  produce: (context) => append(context, { idempotent: true }),
  acknowledge: async (context) => {
    append(context, { idempotent: true });
    await context.world.settle();
  },
  follow: (context) => follow(context, { maxGap: 0 }),
  followCompacted: (context) => follow(context, { maxGap: 3 }),
  transact,
  changePolicy,
  roll: ({ world, partition }) => world.logOf(partition).maintenance.roll(),
  flush,
  beginFlush: ({ world, partition }) => {
    const completeFlush = partition.model.beginFlush();
    const log = world.logOf(partition);
    const first = Log.partsOf(log).segments.firstOffset;
    log.flush().then(
      () => completeFlush(first),
      () => undefined,
    );
  },
  flushInBackground,
  retain,
  deleteRecords,
  truncate,
  truncateFully,
  move: ({ world, partition, random }) => {
    world.manager.move(partition, DIRECTORIES[random.below(DIRECTORIES.length)]!);
  },
  changeEpoch: ({ world, partition }) => world.startLeaderEpoch(partition),
  time: ({ world, random }) => world.clock.advance([10, 1000, 5000, 60_000][random.below(4)]!),
  background: async ({ world, random }) => {
    world.clock.endTurn();
    world.disk.completePending(1 + random.below(4));
    await Promise.resolve();
  },
  fillDisk: ({ world, random }) => {
    world.disk.capacityBytes = world.disk.usedBytes + random.below(300);
  },
  freeDisk: ({ world }) => {
    world.disk.capacityBytes = UNLIMITED_BYTES;
  },
  failDirectory: ({ world, random }) => {
    // Only one disk fails at a time, so that the other still has logs to check.
    if (world.failingDirectories.size > 0) return;
    const directory = DIRECTORIES[random.below(DIRECTORIES.length)]!;
    world.failingDirectories.add(directory);
    world.disk.failBelow(directory, random.below(2) === 0 ? 'EIO' : 'EROFS');
  },
  crashSoon: ({ world, random }) => {
    world.disk.crashAt = world.disk.operations + 1 + random.below(12);
  },
  failSync: ({ world, partition, random }) => world.failSyncAndRestart(partition, ['.log', 'index'][random.below(2)]!),
  kill: ({ world }) => world.killAndRestart(),
  losePower: ({ world }) => world.losePowerAndRestart(),
  restart: ({ world }) => world.stopAndRestart(),
} as const satisfies Record<string, Action>;

export type StepKind = keyof typeof ACTIONS;

/** How often each kind is chosen, relative to the others. The order matters for the seeds. */
const WEIGHTS: Readonly<Record<StepKind, number>> = {
  append: 30,
  produce: 30,
  follow: 8,
  roll: 4,
  flush: 5,
  beginFlush: 4,
  retain: 3,
  deleteRecords: 3,
  truncate: 4,
  truncateFully: 1,
  move: 2,
  changeEpoch: 2,
  time: 6,
  background: 12,
  fillDisk: 1,
  freeDisk: 2,
  failDirectory: 0.2,
  crashSoon: 1.5,
  kill: 1,
  losePower: 2,
  restart: 0.7,
  followCompacted: 4,
  changePolicy: 1,
  flushInBackground: 3,
  transact: 20,
  failSync: 1,
  acknowledge: 15,
};

const TOTAL_WEIGHT = Object.values(WEIGHTS).reduce((sum, weight) => sum + weight, 0);

export function randomStep(random: Random): Step {
  const seed = random.below(2 ** 31);
  let left = random.fraction() * TOTAL_WEIGHT;
  for (const [kind, weight] of Object.entries(WEIGHTS)) {
    left -= weight;
    if (left < 0) return { kind: kind as StepKind, seed };
  }
  return { kind: 'append', seed };
}

/** Runs a step and compares the log with its model. Throws if they differ. */
export async function runStep(world: LogWorld, step: Step): Promise<void> {
  const random = seededRandom(step.seed);
  world.disk.random = random;
  const partition = world.partitions[random.below(world.partitions.length)]!;
  try {
    // These steps write synchronously, whereas a broker's append would wait here. The journal's model covers that wait.
    if (!world.isOffline(partition) && Log.partsOf(world.logOf(partition)).barrier.needsFlush) await world.settle();
    await ACTIONS[step.kind]({ world, partition, random });
  } catch (error) {
    const isExpected = !world.disk.isUp || world.isFull || world.isOffline(partition);
    if (!isExpected || error instanceof assert.AssertionError) throw error;
  }
  if (!world.disk.isUp) await world.losePowerAndRestart();
  for (const each of world.partitions) {
    if (each === partition && !world.isOffline(each)) world.check(each, [1, 300, 2 ** 20][random.below(3)]!);
  }
}

function append({ world, partition, random }: StepContext, { idempotent }: { idempotent: boolean }): void {
  const { model } = partition;
  const count = 1 + random.below(3);
  const producer = idempotent ? nextSequence(partition, count, random) : undefined;
  const records = Array.from({ length: producer?.count ?? count }, (_, index) => ({
    key: Buffer.alloc(0),
    value: Buffer.alloc(random.below(200), `${model.end + index} `),
    timestamp: world.clock.wallMs(),
  }));
  const sent = buildBatch({ records, codec: CODECS[random.below(CODECS.length)]!, ...producer });
  const expected: ExpectedOutcome =
    producer === undefined
      ? { kind: 'appended' }
      : model.expect(
          producer.producerId,
          producer.producerEpoch,
          producer.baseSequence,
          producer.baseSequence + producer.count - 1,
        );
  const outcome = appendAndWrite(world.logOf(partition), sent, model.epoch);
  if (!world.disk.isUp) {
    // It is unknown whether the batch was written. After a power loss, none or a part of it may exist.
    const written = modelBatchOf(Buffer.from(sent));
    if (/appended/.test(expected.kind)) model.rejected([written]);
    return;
  }
  checkAppend({ world, partition, random }, { outcome, expected, sent, producerId: producer?.producerId ?? -1 });
}

/** Takes the path of a client's records, through the staging memory and perhaps a writer thread. */
function appendAndWrite(log: Log, sent: Buffer, leaderEpoch: number): AppendOutcome {
  const outcome = log.appender.appendAsLeader(sent, { leaderEpoch, origin: 'client' }, 'batched');
  log.writes.writeNow();
  if (!outcome.ok || outcome.lastOffset < log.endOffset) return outcome;
  return { ok: false, errorCode: ErrorCode.KAFKA_STORAGE_ERROR, message: 'the write failed' };
}

function checkAppend(
  { world, partition }: StepContext,
  {
    outcome,
    expected,
    sent,
    producerId,
  }: { outcome: AppendOutcome; expected: ExpectedOutcome; sent: Buffer; producerId: number },
): void {
  const { model } = partition;
  if (!outcome.ok && outcome.errorCode === ErrorCode.KAFKA_STORAGE_ERROR) {
    const isExpected = world.isOffline(partition) || world.isFull;
    assert.ok(isExpected, `an append failed although the disk works: ${outcome.message}`);
    model.rejected([modelBatchOf(sent)]);
    return;
  }
  if (!outcome.ok) {
    assert.ok(/rejected/.test(expected.kind), `${outcome.message}: ${expected.kind}`);
    if (/or rejected/.test(expected.kind)) model.settleProducer(producerId, true);
    return;
  }
  if (outcome.duplicate) {
    if (/^anything/.test(expected.kind)) return;
    assert.ok('batch' in expected, `expected ${expected.kind}, but the batch was a duplicate`);
    assert.equal(
      outcome.firstOffset,
      expected.batch.base,
      'the response to a duplicate has the offset of the original batch',
    );
    assert.equal(outcome.lastOffset, expected.batch.last);
    return;
  }
  assert.ok(/appended/.test(expected.kind), `expected ${expected.kind}, but the batch was appended`);
  if (expected.kind !== 'appended') model.settleProducer(producerId, false);
  assert.equal(outcome.firstOffset, model.end, 'offsets have no gaps');
  model.appended(modelBatchOf(Buffer.from(sent)));
  if (outcome.durable === undefined) return;
  const completeFlush = model.beginFlush();
  outcome.durable.then(
    () => completeFlush(0),
    () => undefined,
  );
}

/** Returns the sequence numbers of a producer's next batch. Some are duplicates or invalid. */
function nextSequence(
  { model }: WorldPartition,
  count: number,
  random: Random,
): { producerId: number; producerEpoch: number; baseSequence: number; count: number } {
  const producerId = 100 + random.below(PRODUCERS);
  const known = model.producers.get(producerId);
  const newest = known?.batches.at(-1)?.batch;
  if (known === undefined || newest === undefined) return { producerId, producerEpoch: 0, baseSequence: 0, count };
  const producerEpoch = known.epoch;
  const next = newest.lastSequence + 1;
  switch (random.below(8)) {
    case 0: {
      const duplicate = known.batches[random.below(known.batches.length)]!.batch;
      const duplicateCount = duplicate.lastSequence - duplicate.firstSequence + 1;
      return { producerId, producerEpoch, baseSequence: duplicate.firstSequence, count: duplicateCount };
    }
    case 1:
      return { producerId, producerEpoch, baseSequence: next + 1 + random.below(5), count };
    case 2:
      return { producerId, producerEpoch: producerEpoch + 1, baseSequence: random.below(3) === 0 ? 1 : 0, count };
    case 3:
      if (producerEpoch > 0) return { producerId, producerEpoch: producerEpoch - 1, baseSequence: next, count };
  }
  return { producerId, producerEpoch, baseSequence: next, count };
}

/** Appends batches as a follower gets them from its leader. Their leader epochs can be old. */
function follow({ world, partition, random }: StepContext, { maxGap }: { maxGap: number }): void {
  const { model } = partition;
  const parts: Buffer[] = [];
  let base = model.end;
  // Epochs never fall in the log of a leader, so the new batches start with the last epoch of the follower or a later
  // one.
  const oldest = model.batches.at(-1)?.epoch ?? 0;
  let epoch = oldest + random.below(model.epoch - oldest + 1);
  for (let count = 1 + random.below(3); count > 0; count--) {
    if (maxGap > 0) base += random.below(maxGap + 1);
    if (random.below(3) === 0) epoch = Math.min(model.epoch, epoch + 1);
    const records = Array.from({ length: 1 + random.below(3) }, (_, index) => ({
      key: null,
      value: Buffer.alloc(random.below(150), `${base + index} `),
      timestamp: world.clock.wallMs(),
    }));
    parts.push(buildBatch({ records, baseOffset: base, leaderEpoch: epoch }));
    base += records.length;
  }
  appendAsFollower(world, partition, parts);
}

/** Appends a record of a transaction, and often its marker. Two in three transactions are aborted. */
function transact({ world, partition, random }: StepContext): void {
  const { end, epoch } = partition.model;
  const producer = { producerId: 200 + random.below(PRODUCERS), producerEpoch: 0 };
  const timestamp = world.clock.wallMs();
  const records = [{ key: null, value: Buffer.from(`${end}`), timestamp }];
  const parts = [buildBatch({ records, ...producer, baseSequence: 0, transactional: true })];
  if (random.below(4) > 0)
    parts.push(buildMarker({ ...producer, committed: random.below(3) === 0, coordinatorEpoch: 0 }, timestamp));
  for (const [index, part] of parts.entries()) setOffsetAndEpoch(part, 0, end + index, epoch);
  appendAsFollower(world, partition, parts);
}

function appendAsFollower(world: LogWorld, partition: WorldPartition, parts: readonly Buffer[]): void {
  const { model } = partition;
  const log = world.logOf(partition);
  if (log.offline) return;
  // A follower first truncates its log to where the leader's log differs. That also removes epochs without batches.
  log.truncateTo(model.end);
  const outcome = log.appender.appendAsFollower(Buffer.concat(parts));
  if (!world.disk.isUp || outcome.ok) for (const part of parts) model.appended(modelBatchOf(part));
  else {
    assert.equal(outcome.errorCode, ErrorCode.KAFKA_STORAGE_ERROR, outcome.message);
    model.rejected(parts.map(modelBatchOf));
  }
}

async function changePolicy(context: StepContext): Promise<void> {
  const { world, partition } = context;
  const { gaps, offsets, segments } = Log.partsOf(world.logOf(partition));
  // Until its first roll under compaction, a log cannot be told from one of Kafka, whose gaps are accepted.
  if (!gaps.isRecorded && offsets.recoveryPoint < segments.active.baseOffset) return flush(context);
  partition.config = { ...partition.config, compactPolicy: !partition.config.compactPolicy };
  world.logOf(partition).setConfig(partition.config);
}

async function flush({ world, partition }: StepContext): Promise<void> {
  const log = world.logOf(partition);
  const first = Log.partsOf(log).segments.firstOffset;
  const completeFlush = partition.model.beginFlush();
  try {
    await world.run(log.flush());
  } catch (error) {
    assert.ok(
      !world.disk.isUp || world.isOffline(partition) || world.isFull,
      `a flush failed although the disk works: ${error}`,
    );
    return;
  }
  completeFlush(first);
}

/** Lets the background flush store its snapshots and checkpoint them. What it reports as durable must survive. */
async function flushInBackground({ world, partition }: StepContext): Promise<void> {
  const log = world.logOf(partition);
  const completeFlush = partition.model.beginFlush();
  const { recoveryPoint } = log;
  for (let round = 0; round < 3 && world.disk.isUp; round++) {
    world.clock.advance(2000);
    await world.settle();
  }
  if (recoveryPoint < log.endOffset && log.recoveryPoint === log.endOffset) completeFlush(0);
}

function retain({ world, partition }: StepContext): void {
  const log = world.logOf(partition);
  const { model } = partition;
  const before = model.start;
  if (log.offline) return;
  log.maintenance.applyRetention(world.clock.wallMs());
  if (!world.disk.isUp) {
    model.startMayMoveTo(model.end);
    return;
  }
  const after = log.startOffset;
  assert.ok(after >= before && after <= model.end, 'retention moves the start offset forward, within the log');
  if (after > before) {
    const boundary = model.batches[model.indexOf(after)];
    assert.ok(boundary === undefined || boundary.base >= after, 'retention deletes whole batches');
  }
  model.startMovedTo(after);
}

async function deleteRecords({ world, partition, random }: StepContext): Promise<void> {
  const log = world.logOf(partition);
  const { model } = partition;
  const target = model.start + random.below(model.end - model.start + 1);
  const errorCode = log.maintenance.advanceStartOffset(target);
  if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR) return;
  assert.equal(errorCode, ErrorCode.NONE);
  model.startMovedTo(target);
  if (random.below(2) === 0) return;
  const durable = await world.run(log.maintenance.persistStartOffset());
  if (durable) model.durableStart = Math.max(model.durableStart, target);
  else
    assert.ok(
      !world.disk.isUp || world.isOffline(partition) || world.isFull,
      'the start offset is durable after persistStart',
    );
}

function truncate(context: StepContext): void {
  const { world, partition, random } = context;
  const log = world.logOf(partition);
  const { model } = partition;
  const recent = Math.min(12, model.end - model.start + 1);
  let offset = random.below(20) === 0 ? random.below(model.end + 1) : model.end - random.below(recent);
  // No file shows an end inside a gap, so the model avoids one.
  const index = model.indexOf(offset);
  const previousEnd = index > 0 ? model.batches[index - 1]!.last + 1 : Log.partsOf(log).segments.firstOffset;
  if ((model.batches[index]?.base ?? 0) > previousEnd) offset = Math.min(offset, previousEnd);
  const isFullTruncation = offset < Log.partsOf(log).segments.firstOffset;
  truncateLogAndModel(
    context,
    () => log.truncateTo(offset),
    () => (isFullTruncation ? model.truncatedFullyTo(offset) : model.truncatedTo(offset)),
  );
}

function truncateFully(context: StepContext): void {
  const { world, partition, random } = context;
  const { model } = partition;
  const offset = random.below(3) === 0 ? random.below(model.end + 1) : model.end + random.below(20);
  const log = world.logOf(partition);
  truncateLogAndModel(
    context,
    () => log.truncateFullyAndStartAt(offset),
    () => model.truncatedFullyTo(offset),
  );
}

/**
 * Truncates the log and the model. The model does not change if a full disk prevents the truncation before it starts.
 */
function truncateLogAndModel({ world, partition }: StepContext, run: () => void, updateModel: () => void): void {
  if (world.isOffline(partition)) return;
  try {
    run();
  } catch (error) {
    if (world.disk.isUp && !world.isOffline(partition)) throw error;
    updateModel();
    throw error;
  } finally {
    // A replica that truncates follows a leader with a newer epoch.
    partition.model.epoch++;
  }
  updateModel();
}
