/** The members and the producer of a program for Sluice's own API. */

import type { Health } from '../../../src/client/base/health.ts';
import { type Content, json, string } from '../../../src/client/base/serializers.ts';
import type { ReceivedBatch } from '../../../src/client/consumer/delivery/received-batch.ts';
import type { ReceivedRecord } from '../../../src/client/consumer/delivery/received-record.ts';
import type { Client } from '../../../src/client/public/client.ts';
import type { Consumer } from '../../../src/client/typed/consumer.ts';
import type { Producer } from '../../../src/client/typed/producer.ts';
import type { Clock } from '../../../src/common/base/clock.ts';
import { messageOf } from '../../../src/common/base/errors.ts';
import type { TopicPartition } from '../../../src/common/base/units.ts';
import type { Member, Names, Sender } from './application.ts';
import { type Controls, call, DEPENDENCY_DOWN, handle, isPlanned, type MemberContext } from './handler.ts';
import { inTransaction, STRICT_TOPIC, type Transact } from './handler-transaction.ts';
import type { Delivery } from './history.ts';
import {
  encodeValue,
  hasResults,
  idOf,
  isFilteredOut,
  MAX_RECORD_BYTES,
  OLD_RECORD_AGE_MS,
  type Program,
  recordsOf,
} from './program.ts';
import { isRejection, untidyHandler } from './untidy-handlers.ts';

export const NAMES: Names = { topic: 'orders', groupId: 'orders', outputTopic: 'output' };
/** It is also the default of the queue. */
export const DEAD_LETTER_TOPIC = 'dlq.orders';
/** For workers whose handler hangs. The default of 30 minutes takes seconds to simulate. */
const JOB_TIMEOUT_MS = 150_000;
const RESTART_MS = 1000;
const REPLACE_MS = 3000;
const CALLS_PER_CHUNK = 7;
const STORE_CHUNK_MS = 200;
/** As long as `close` waits for a loop. */
const END_LOOP_MS = 5000;
const { topic, groupId, outputTopic } = NAMES;

type Received = ReceivedRecord<unknown, unknown>;
type Batch = Pick<ReceivedBatch<unknown, unknown>, 'records' | 'partition' | 'highWatermark'>;

export class NativeMember implements Member {
  readonly health: () => Health;
  readonly #client: Client;
  readonly #context: MemberContext;
  readonly #ended: Promise<void>;
  #producer: Producer<Content, Content> | undefined;
  #isClosing = false;
  readonly #endLoop = new AbortController();
  #commit: (() => Promise<void>) | undefined;
  #calls = 0;
  #hasFailed = false;
  /** Partitions whose running batch has called `seek`. */
  readonly #sought = new Set<number>();

  constructor(client: Client, context: MemberContext, name: string) {
    this.#client = client;
    this.#context = context;
    const { source, loop } = context.program.api === 'worker' ? this.#worker() : this.#consumer(name);
    this.health = () => source.health();
    this.#ended = this.#supervise(loop);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    const { program, sleep } = this.#context;
    if (program.manualCommits === 'beforeClose') {
      this.#endLoop.abort();
      if (await this.#hasEndedInTime()) await this.#commitLastChunk();
    }
    const closing = this.#client.close();
    if (program.manualCommits === 'afterClose' && (await this.#hasEndedInTime()))
      await sleep(STORE_CHUNK_MS).then(() => this.#commitLastChunk());
    await closing;
  }

  /** False too if the loop has ended with a failure, because `commit()` would include its record. */
  async #hasEndedInTime(): Promise<boolean> {
    const isLate = this.#context.sleep(END_LOOP_MS).then(() => true);
    return !(await Promise.race([this.#ended, isLate])) && !this.#hasFailed;
  }

  #commitLastChunk(): Promise<void> {
    this.#context.note({ type: 'committingLastChunk' });
    return this.#commit!();
  }

  async #commitAfter(work: Promise<void>): Promise<void> {
    this.#hasFailed = true;
    await work;
    this.#hasFailed = false;
    if (this.#context.program.manualCommits === 'eachCall' || ++this.#calls % CALLS_PER_CHUNK === 0)
      await this.#commit!();
  }

  /** Resolves when its loop has ended for good. */
  get ended(): Promise<void> {
    return this.#ended;
  }

  /** The program starts its loop again after an error of its own. After any other, the process is replaced, and a rejected handler is fixed. */
  async #supervise(loop: () => Promise<void>): Promise<void> {
    const { note, sleep, replace, program, release } = this.#context;
    while (!this.#isClosing) {
      const error = await loop().then(() => 'the loop has ended by itself', messageOf);
      if (this.#isClosing) return;
      note({ type: 'crashed', error });
      const isRejected = isRejection(program, error);
      release.isFixed ||= isRejected;
      if (isRejected || !isPlanned(error)) return void sleep(REPLACE_MS).then(replace);
      await sleep(RESTART_MS);
      note({ type: 'restarted' });
    }
  }

  #worker() {
    const { concurrency, actions } = this.#context.program;
    const source = this.#client.queue(topic, { value: string });
    const hangs = Object.values(actions).some(({ kind }) => kind === 'hang');
    const options = { concurrency, ...this.#onError(), ...(hangs ? { timeoutMs: JOB_TIMEOUT_MS } : {}) };
    const controls = { send: (id: number) => this.#send(id) };
    return { source, loop: () => source.process(({ record }) => this.#handle(record, controls), options) };
  }

  #consumer(name: string) {
    const { program, note } = this.#context;
    const { protocol, prefetchBytes } = program;
    const noting = (type: 'assigned' | 'revoked' | 'lost') => (partitions: readonly TopicPartition[]) =>
      note({ type, partitions: partitions.map(({ partition }) => partition) });
    const source = this.#client.consumer({
      groupId,
      topics: [topic],
      value: json(),
      offsetReset: 'earliest',
      onAssigned: noting('assigned'),
      onRevoked: noting('revoked'),
      onLost: noting('lost'),
      ...(protocol === 'consumer' ? { groupProtocol: protocol } : {}),
      ...(protocol === 'cooperative' ? { assignors: ['cooperative-sticky' as const] } : {}),
      ...(program.producer === 'transactions' ? { isolation: 'read_committed' as const } : {}),
      ...(hasResults(program) || program.manualCommits ? { autoCommit: false } : {}),
      ...(program.manualCommits === 'beforeClose' && { signal: this.#endLoop.signal }),
      ...(prefetchBytes === undefined ? {} : { prefetchBytes, maxBytes: prefetchBytes }),
    });
    this.#commit = () => call(this.#context, 'manual commit', () => source.commit());
    return { source, loop: this.#loopOf(source, name) };
  }

  #loopOf(consumer: Consumer<Buffer, unknown>, transactionalId: string): () => Promise<void> {
    const { api, concurrency, hasDeadLetters, retries, classifiesErrors, batching } = this.#context.program;
    const controls = this.#controls(consumer);
    const call = this.#caller(consumer, transactionalId, controls);
    const handleRecord = (record: Received) =>
      call(
        () => [record],
        (own) => this.#handle(record, own),
      );
    const handleBatch = (batch: Batch) =>
      call(
        () => batch.records,
        (own) => this.#handleBatch(batch, own),
      );
    if (api === 'records') {
      return async () => {
        for await (const record of consumer) await handleRecord(record);
      };
    }
    if (api === 'batches') {
      return async () => {
        for await (const batch of consumer.batches()) await handleBatch(batch);
      };
    }
    if (api === 'process') {
      const producer = this.#client.producer({ transactionalId });
      return () =>
        producer.process(consumer, async (batch, transaction) => {
          await this.#handleBatch(batch, controls);
          for (const { rawValue } of batch)
            transaction.write({ topic: outputTopic, key: 'result', value: `${idOf(rawValue)}` });
        });
    }
    const options = {
      ...(concurrency > 1 ? { concurrency } : {}),
      ...(api === 'runByKey' ? { order: 'key' } : {}),
      ...(hasDeadLetters ? { deadLetterTopic: DEAD_LETTER_TOPIC } : {}),
      ...(retries !== undefined && { retries }),
      ...(classifiesErrors && { classifyError }),
      ...this.#onError(),
    } as const;
    // These batches have no high watermark that could be stale.
    const work = (records: readonly Received[], own = controls): Promise<void> =>
      api === 'runBatches'
        ? this.#handleBatch({ records, partition: records[0]!.partition, highWatermark: 2n ** 62n }, own)
        : this.#handle(records[0]!, own);
    const workInTransaction = (records: readonly Received[]) =>
      call(
        () => records,
        (own) => work(records, own),
      );
    const style = this.#context.release.isFixed ? undefined : this.#context.program.transaction?.style;
    const isClosing = () => this.#isClosing;
    const steps = {
      deliveryOf,
      isClosing,
      work,
      workInTransaction,
      transact: (take, inside = async () => undefined) => call(take, inside),
      commit: () => consumer.commit(),
    };
    const handler = style === undefined ? workInTransaction : untidyHandler(style, this.#context, steps);
    if (api !== 'runBatches') return () => consumer.run((record) => handler([record]), options);
    return () => consumer.runBatches(handler, { ...options, ...batching });
  }

  /** Returns a function that runs the work of one call, in a transaction if the program has those. */
  #caller(consumer: Consumer<Buffer, unknown>, name: string, controls: Controls) {
    const { program } = this.#context;
    const producers: Record<string, Producer<Content, Content>> = {};
    return (take: () => readonly Received[], work: (controls: Controls) => Promise<void>): Promise<void> => {
      if (program.manualCommits !== undefined) return this.#commitAfter(work(controls));
      if (program.transaction === undefined) return work(controls);
      const transactionalId = program.transaction.sharesProducer ? name : `${name}-${take()[0]!.partition}`;
      producers[transactionalId] ??= this.#client.producer({ transactionalId });
      const transact: Transact = (steps) =>
        producers[transactionalId]!.transaction((open) => {
          const results = take()
            .map(({ rawValue }) => idOf(rawValue))
            .filter((id) => !isFilteredOut(program, id))
            .map((id) => ({ topic: outputTopic, key: 'result', value: `${id}` }));
          return steps({
            writeResults: () => open.sendAll(results),
            writeRejected: () => open.send({ topic: STRICT_TOPIC, value: '' }),
            commitOffsets: () => open.commitOffsets(consumer),
          });
        });
      return inTransaction(this.#context, transact, ({ writeRejected }) => work({ ...controls, writeRejected }));
    };
  }

  async #handleBatch(batch: Batch, controls: Controls): Promise<void> {
    const { records, partition } = batch;
    this.#sought.delete(partition);
    this.#context.note({ type: 'batch', partition, size: records.length, highWatermark: Number(batch.highWatermark) });
    for (const record of records) {
      // `commit()` includes the whole batch, so in its middle the program names the offset.
      const commit: Controls['commit'] = (next, names) => controls.commit!(next, names || record !== records.at(-1));
      await this.#handle(record, { ...controls, commit }, record === records[0]);
      if (this.#sought.has(partition)) return;
    }
  }

  #handle(record: Received, controls: Controls, startsBatch = false): Promise<void> {
    const { program, note } = this.#context;
    const delivery = deliveryOf(record);
    try {
      void record.value;
    } catch (error) {
      // A program without dead letters makes do with the bytes.
      if (program.hasDeadLetters) {
        note({ type: 'started', ...delivery });
        note({ type: 'failed', ...delivery });
        throw error;
      }
    }
    return handle(this.#context, controls, delivery, startsBatch);
  }

  #controls(consumer: Consumer<Buffer, unknown>): Controls {
    return {
      send: (id) => this.#send(id),
      commit: (next, namesOffset) => {
        if (!namesOffset) return consumer.commit();
        this.#context.note({ type: 'named', ...next });
        return consumer.commit([{ topic, partition: next.partition, offset: BigInt(next.offset) }]);
      },
      seek: ({ partition, offset }) => {
        consumer.seek({ topic, partition }, offset);
        this.#sought.add(partition);
      },
      endOffset: (partition) =>
        Number(consumer.position({ topic, partition }) ?? 0) + (consumer.lag({ topic, partition }) ?? 0),
      pause: (partition) => consumer.pause([{ topic, partition }]),
      resume: (partition) => consumer.resume([{ topic, partition }]),
    };
  }

  #send(id: number): Promise<unknown> {
    this.#producer ??= this.#client.producer();
    return this.#producer.send({ topic: outputTopic, value: `${id}` });
  }

  #onError(): { onError?: () => void } {
    const { program, note } = this.#context;
    const onError = (): void => {
      note({ type: 'reported' });
      if (program.onError === 'throws') throw new Error('onError throws');
    };
    return program.onError === 'absent' ? {} : { onError };
  }
}

function deliveryOf({ rawValue, partition, offset }: Received): Delivery {
  return { id: idOf(rawValue), partition, offset: Number(offset) };
}

function classifyError(error: unknown) {
  if (messageOf(error) === DEPENDENCY_DOWN) return 'transient';
  return (error as { isPermanent?: boolean }).isPermanent ? 'permanent' : undefined;
}

const PRODUCER_OPTIONS = {
  acks0: { acks: 0 },
  acks1: { acks: 1 },
  acksAll: {},
  transactions: { transactionalId: topic },
} as const;

export function nativeSender(client: Client, clock: Clock, program: Program): Sender {
  const close = (): Promise<void> => client.close();
  if (program.api === 'worker') {
    const queue = client.queue(topic, { value: string });
    return {
      close,
      send: ({ records }) => queue.addAll(records.map((each) => ({ key: each.key, value: encodeValue(each) }))),
    };
  }
  const producer = client.producer({
    ...PRODUCER_OPTIONS[program.producer],
    ...(recordsOf(program).some(({ oddity }) => oddity === 'large') ? { maxRequestBytes: MAX_RECORD_BYTES } : {}),
  });
  const send: Sender['send'] = async ({ records, aborts }) => {
    const outgoing = records.map((record) => ({
      topic,
      partition: record.partition,
      key: record.key,
      value: encodeValue(record),
      ...(record.oddity === 'old' ? { timestamp: clock.wallMs() - OLD_RECORD_AGE_MS } : {}),
    }));
    if (program.producer !== 'transactions')
      return outgoing.length === 1 ? producer.send(outgoing[0]!) : producer.sendAll(outgoing);
    const abort = new Error('the program aborts');
    const ended = producer.transaction(async (transaction) => {
      await transaction.sendAll(outgoing);
      if (aborts) throw abort;
    });
    return ended.catch((error: unknown) => (error === abort ? undefined : Promise.reject(error)));
  };
  return { close, send };
}
