/** Tracks the topics for which `cluster.client()` producers still have buffered records, which no broker can see. */

import type { Producer } from '../client/typed/producer.ts';
import { systemClock } from '../common/base/clock.ts';

type AnyProducer = Producer<unknown, unknown>;

export class UnsentRecords {
  /** The topics that each producer has used since it was last seen idle. */
  readonly #topics = new Map<AnyProducer, Set<string>>();

  watch(producer: AnyProducer): AnyProducer {
    const { write, send, sendAll, close } = producer;
    // The producer itself rejects anything that is not a record.
    const note = <R extends { readonly topic: string }>(record: R): R => {
      this.#topics.set(producer, (this.#topics.get(producer) ?? new Set<string>()).add(record?.topic));
      return record;
    };
    producer.write = (record, callback) => write.call(producer, note(record), callback);
    producer.send = (record, settings) => send.call(producer, note(record), settings);
    producer.sendAll = (records, settings) => {
      const isList = typeof records === 'object' && records !== null && Symbol.iterator in records;
      return sendAll.call(producer, isList ? mapped(records, note) : records, settings);
    };
    producer.close = (options) => close.call(producer, options).finally(() => this.#topics.delete(producer));
    return producer;
  }

  async topics(): Promise<Set<string>> {
    const unsent = new Set<string>();
    for (const [producer, topics] of [...this.#topics]) {
      const mayBeIdle = await hasCapacity(producer);
      const { bufferedBytes, waitingForRoom } = producer.metrics;
      if (mayBeIdle && bufferedBytes + waitingForRoom === 0) this.#topics.delete(producer);
      else for (const topic of topics) unsent.add(topic);
    }
    return unsent;
  }

  clear(): void {
    this.#topics.clear();
  }
}

/** Also false while records are waiting for a schema ID, which happens outside the buffer. */
function hasCapacity(producer: AnyProducer): Promise<boolean> {
  return new Promise((resolve) => {
    const onSettled = () => resolve(true);
    producer.drained().then(onSettled, onSettled);
    systemClock.afterTurn(() => resolve(false));
  });
}

function* mapped<T>(items: Iterable<T>, map: (item: T) => T): Generator<T> {
  for (const item of items) yield map(item);
}
