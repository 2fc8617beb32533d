/**
 * Generates valid histories from a seed. Producers (one of them transactional), a processor that writes an output for each
 * input, readers, a consumer group, leaders and replicas work on logs in memory. Some completions are late or missing,
 * and the lines of different processes are in any order.
 */
import { type Random, seededRandom } from '../../../src/common/base/random.ts';
import type { HistoryLine, OperationLine, Send } from './history.ts';

export interface HistoryShape {
  readonly seed: number;
  readonly steps: number;
  readonly partitions?: number;
}

interface Entry {
  readonly value: number;
  /** Undefined while its transaction is open, false if it was aborted. */
  visible: boolean | undefined;
  /** Whether the processor writes an output for it. */
  readonly isInput: boolean;
}

interface OpenSend {
  readonly partition: number;
  readonly value: number;
  written: boolean;
  outcome: { offset: number | null } | undefined;
}

class Producer {
  readonly process: string;
  readonly transactional: boolean;
  /** Sends without a completion, in the order in which they were sent. */
  open: OpenSend[] = [];
  entries: Entry[] = [];
  transaction = 0;

  constructor(process: string, transactional: boolean) {
    this.process = process;
    this.transactional = transactional;
  }

  get name(): { transaction?: string } {
    return this.transactional ? { transaction: `t${this.transaction}` } : {};
  }
}

interface Reader {
  readonly process: string;
  readonly partitions: number[];
  readonly positions: Map<number, number>;
}

/** Copies all values of the producers, in transactions that also contain the offsets of the values. */
class Processor extends Producer {
  readonly group = 'processors';
  /** The committed offset of each partition, and those that the open transaction commits. */
  committed: number[];
  next: number[];

  constructor(process: string, partitions: number) {
    super(process, true);
    this.committed = Array.from({ length: partitions }, () => 0);
    this.next = [...this.committed];
  }
}

const PRODUCERS = 4;
const READERS = 3;

class HistoryGenerator {
  readonly lines: HistoryLine[] = [];
  readonly logs: Entry[][];
  readonly #random: Random;
  #clock = 1_000_000;
  #nextValue = 1;
  #epochs: number[];
  #generation = 0;

  constructor({ seed, partitions = 3 }: HistoryShape) {
    this.#random = seededRandom(seed);
    this.logs = Array.from({ length: partitions }, () => []);
    this.#epochs = this.logs.map(() => 0);
  }

  below(limit: number): number {
    return this.#random.below(limit);
  }

  chance(percent: number): boolean {
    return this.below(100) < percent;
  }

  at(): number {
    this.#clock += 1 + this.below(50);
    return this.#clock;
  }

  add(line: HistoryLine): void {
    this.lines.push(line);
  }

  operation(type: OperationLine['type'], process: string, rest: Partial<OperationLine>): void {
    this.add({ type, at: this.at(), process, ...rest });
  }

  send(producer: Producer, output: { group?: string; inputs?: readonly number[] } = {}): void {
    const sends: Send[] = Array.from({ length: output.inputs?.length ?? 1 + this.below(4) }, () => [
      this.below(this.logs.length),
      null,
      this.#nextValue++,
    ]);
    this.operation('invoke', producer.process, { sends, ...producer.name, ...output });
    for (const [partition, , value] of sends) {
      producer.open.push({ partition: partition as number, value, written: false, outcome: undefined });
    }
  }

  /** Sends an output for the next inputs of each partition. */
  beginToProcess(processor: Processor): void {
    const inputs: number[] = [];
    for (const [partition, log] of this.logs.entries()) {
      const end = processor.committed[partition]! + 1 + this.below(8);
      let offset = processor.committed[partition]!;
      for (; offset < Math.min(end, log.length) && log[offset]!.visible !== undefined; offset++) {
        if (log[offset]!.visible && log[offset]!.isInput) inputs.push(log[offset]!.value);
      }
      processor.next[partition] = offset;
    }
    if (inputs.length === 0) processor.committed = [...processor.next];
    else this.send(processor, { group: processor.group, inputs });
  }

  endProcessing(processor: Processor): void {
    if (this.endTransaction(processor)) processor.committed = [...processor.next];
    else processor.next = [...processor.committed];
  }

  noteGroupOffsets({ group, committed }: Processor, sources: readonly string[]): void {
    this.add({ type: 'offsets', at: this.at(), group, sources, offsets: [...committed.entries()] });
  }

  /** Appends the oldest unwritten send of a random partition to its log. */
  write(producer: Producer): void {
    const partition = this.below(this.logs.length);
    const send = producer.open.find((each) => each.partition === partition && !each.written);
    if (send === undefined) return;
    const log = this.logs[partition]!;
    const entry: Entry = {
      value: send.value,
      visible: producer.transactional ? undefined : true,
      isInput: !(producer instanceof Processor),
    };
    send.written = true;
    send.outcome = { offset: log.push(entry) - 1 };
    producer.entries.push(entry);
  }

  complete(producer: Producer): void {
    const written = producer.open.filter((send) => send.written);
    if (written.length === 0) return;
    const taken = written.slice(0, 1 + this.below(written.length));
    producer.open = producer.open.filter((send) => !taken.includes(send));
    const lost = !producer.transactional && this.chance(5);
    const sends = taken.map(({ partition, value, outcome }): Send => {
      return [partition, lost || this.chance(3) ? null : outcome!.offset, value];
    });
    // Some sends get no completion at all.
    if (!(lost && this.chance(50))) this.operation(lost ? 'info' : 'ok', producer.process, { sends });
  }

  /** Fails all sends that were not written, so that the order of the others still holds. */
  fail(producer: Producer): void {
    if (producer.transactional) return;
    const unwritten = producer.open.filter((send) => !send.written);
    if (unwritten.length === 0) return;
    producer.open = producer.open.filter((send) => send.written);
    const sends = unwritten.map(({ partition, value }): Send => [partition, null, value]);
    this.operation(this.chance(50) ? 'fail' : 'info', producer.process, { sends });
  }

  /** Returns whether the transaction committed. */
  endTransaction(producer: Producer): boolean {
    while (producer.open.length > 0) {
      this.write(producer);
      this.complete(producer);
    }
    const end = this.chance(70) ? 'commit' : 'abort';
    this.operation('invoke', producer.process, { end, ...producer.name });
    const known = this.chance(80);
    const committed = end === 'commit' && (known || this.chance(50));
    for (const entry of producer.entries) entry.visible = committed;
    this.operation(known ? 'ok' : 'info', producer.process, { end, ...producer.name });
    // The transaction marker takes an offset.
    for (const log of this.logs) log.push({ value: -1, visible: false, isInput: false });
    producer.entries = [];
    producer.transaction++;
    return committed;
  }

  poll(reader: Reader, maxRecords = 6): boolean {
    const polls: [number, number, number][] = [];
    for (const partition of reader.partitions) {
      const log = this.logs[partition]!;
      let offset = reader.positions.get(partition) ?? 0;
      for (let count = 0; count < maxRecords && offset < log.length && log[offset]!.visible !== undefined; offset++) {
        if (!log[offset]!.visible) continue;
        polls.push([partition, offset, log[offset]!.value]);
        count++;
      }
      reader.positions.set(partition, offset);
    }
    if (polls.length > 0) this.operation('ok', reader.process, { polls });
    return polls.length > 0;
  }

  /** All readers get new positions, and the members of the group new partitions. */
  assign(readers: readonly Reader[]): void {
    const [single, ...members] = readers as [Reader, ...Reader[]];
    this.#generation++;
    this.#assignPartitions(
      single,
      this.logs.map((_, partition) => partition),
    );
    members.forEach((member, index) => {
      const assigned = this.logs.map((_, partition) => partition).filter((each) => each % members.length === index);
      this.#assignPartitions(member, assigned, { group: 'g', generation: this.#generation });
    });
  }

  #assignPartitions(
    reader: Reader,
    partitions: readonly number[],
    group: { group?: string; generation?: number } = {},
  ): void {
    reader.partitions.splice(0, Number.POSITIVE_INFINITY, ...partitions);
    for (const partition of partitions) reader.positions.set(partition, this.below(this.logs[partition]!.length + 1));
    this.add({ type: 'assign', at: this.at(), process: reader.process, partitions, ...group });
  }

  noteLeader(): void {
    const partition = this.below(this.logs.length);
    if (this.chance(50)) this.#epochs[partition]!++;
    const epoch = this.#epochs[partition]!;
    this.add({ type: 'leader', at: this.at(), partition, epoch, leader: (epoch * 7 + partition) % 3 });
  }

  noteReplicas(): void {
    for (const [partition, log] of this.logs.entries()) {
      const batches = log.map(({ value }, offset) => [offset, offset, `d${value}`] as const);
      for (const broker of [1, 2, 3]) {
        const startOffset = broker === 2 ? Math.floor(log.length / 3) : 0;
        // A replica may have batches above the high watermark.
        const uncommitted = broker === 3 ? [[log.length, log.length + 1, 'uncommitted'] as const] : [];
        this.add({
          type: 'replica',
          at: this.at(),
          partition,
          broker,
          startOffset,
          highWatermark: log.length,
          batches: [...batches.filter(([base]) => base >= startOffset), ...uncommitted],
        });
      }
    }
  }

  /** Mixes the lines of different processes and keeps the order within each process. */
  shuffled(): HistoryLine[] {
    const queues = new Map<string, HistoryLine[]>();
    for (const line of this.lines) {
      const process = 'process' in line ? (line.process as string) : line.type;
      const queue = queues.get(process);
      if (queue === undefined) queues.set(process, [line]);
      else queue.push(line);
    }
    const mixed: HistoryLine[] = [];
    const remaining = [...queues.values()].map((queue) => ({ queue, at: 0 }));
    while (remaining.length > 0) {
      const index = this.below(remaining.length);
      const source = remaining[index]!;
      for (let count = 1 + this.below(8); count > 0 && source.at < source.queue.length; count--) {
        mixed.push(source.queue[source.at++]!);
      }
      if (source.at === source.queue.length) remaining.splice(index, 1);
    }
    return mixed;
  }
}

export function randomHistory(shape: HistoryShape): HistoryLine[] {
  const generator = new HistoryGenerator(shape);
  const producers = Array.from({ length: PRODUCERS }, (_, index) => new Producer(`p${index}`, index === 0));
  const readers = Array.from({ length: READERS }, (_, index): Reader => {
    return { process: `c${index}`, partitions: [], positions: new Map() };
  });
  const processor = new Processor('x', generator.logs.length);
  generator.assign(readers);
  for (let step = 0; step < shape.steps; step++) {
    const producer = producers[generator.below(PRODUCERS)]!;
    const choice = generator.below(100);
    if (choice < 25) generator.send(producer);
    else if (choice < 60) generator.write(producer);
    else if (choice < 75) generator.complete(producer);
    else if (choice < 77) generator.fail(producer);
    else if (choice < 79) generator.endTransaction(producers[0]!);
    else if (choice < 80) generator.assign(readers);
    else if (choice < 82 && processor.open.length + processor.entries.length > 0) generator.endProcessing(processor);
    else if (choice < 82) generator.beginToProcess(processor);
    else if (choice < 83) generator.write(processor);
    else if (choice < 86) generator.noteLeader();
    else generator.poll(readers[generator.below(READERS)]!);
  }
  generator.endTransaction(producers[0]!);
  generator.endProcessing(processor);
  readEverything(generator);
  generator.noteGroupOffsets(
    processor,
    producers.map(({ process }) => process),
  );
  generator.noteReplicas();
  return generator.shuffled();
}

function readEverything(generator: HistoryGenerator): void {
  const partitions = generator.logs.map((_, partition) => partition);
  const fresh: Reader = { process: 'fresh', partitions, positions: new Map() };
  generator.add({ type: 'assign', at: generator.at(), process: fresh.process, partitions });
  while (generator.poll(fresh, 100));
  generator.add({ type: 'fresh', at: generator.at(), process: fresh.process, partitions });
}
