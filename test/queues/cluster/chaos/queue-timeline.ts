/** Sorts the lines of a queue's history by record, and says what their times prove. */
import type {
  AcknowledgeLine,
  AddLine,
  ClocksLine,
  DeadLetterLine,
  DeliveryLine,
  EndLine,
  EpochLine,
  Link,
  Place,
  QueueLine,
  RecordLine,
  SessionEndLine,
} from './queue-history.ts';

/** `confirmedMs` is Infinity without a confirmation. */
export type Acknowledgement = AcknowledgeLine & { confirmedMs: number; isRefused: boolean };

/** Everything that happened to one offset. */
export interface Fate extends Place {
  record: RecordLine | undefined;
  end?: EndLine['state'];
  readonly deliveries: DeliveryLine[];
  /** Without those that the broker has refused. */
  acknowledgements: Acknowledgement[];
  readonly deadLetters: DeadLetterLine[];
}

export class QueueTimeline {
  readonly adds = new Map<number, AddLine>();
  readonly confirmedJobs: number[] = [];
  /** The jobs that a client has tried to cancel, and when that was confirmed, or Infinity. */
  readonly cancels = new Map<number, number>();
  /** By partition and offset. */
  readonly fates: Fate[];
  readonly #fates = new Map<string, Fate>();
  readonly #sessionEnds = new Map<string, SessionEndLine[]>();
  readonly #epochs = new Map<string, EpochLine[]>();
  readonly #clocks: ClocksLine[] = [];

  constructor(lines: Iterable<QueueLine>) {
    const sent = new Map<number, Acknowledgement>();
    for (const line of lines) {
      if (line.type === 'add') this.adds.set(line.job, line);
      else if (line.type === 'added') this.confirmedJobs.push(line.job);
      else if (line.type === 'cancel') this.cancels.set(line.job, Infinity);
      else if (line.type === 'cancelled') this.cancels.set(line.job, line.atMs);
      else if (line.type === 'end') this.#fateOf(line).end = line.state;
      else if (line.type === 'delivery') this.#fateOf(line).deliveries.push(line);
      else if (line.type === 'record') this.#fateOf(line).record = line;
      else if (line.type === 'dead letter') this.#fateOf(line).deadLetters.push(line);
      else if (line.type === 'session end') append(this.#sessionEnds, `${line.worker} ${line.broker}`, line);
      else if (line.type === 'epoch') append(this.#epochs, `${line.broker} ${line.partition}`, line);
      else if (line.type === 'clocks') this.#clocks.push(line);
      else if (line.type === 'acknowledge') {
        const acknowledgement = { ...line, confirmedMs: Infinity, isRefused: false };
        sent.set(line.id, acknowledgement);
        this.#fateOf(line).acknowledgements.push(acknowledgement);
      } else if (line.isConfirmed) sent.get(line.id)!.confirmedMs = line.atMs;
      else sent.get(line.id)!.isRefused = true;
    }
    this.fates = [...this.#fates.values()].sort((a, b) => a.partition - b.partition || a.offset - b.offset);
    for (const fate of this.fates) fate.acknowledgements = fate.acknowledgements.filter((each) => !each.isRefused);
  }

  #fateOf({ partition, offset }: Place): Fate {
    const name = `${partition} ${offset}`;
    let fate = this.#fates.get(name);
    if (fate === undefined) {
      fate = { partition, offset, record: undefined, deliveries: [], acknowledgements: [], deadLetters: [] };
      this.#fates.set(name, fate);
    }
    return fate;
  }

  /** Until when the broker surely kept the session in which it made this delivery. */
  sessionLastsUntilMs({ worker, broker, atMs }: DeliveryLine): number {
    return this.#sessionEnds.get(`${worker} ${broker}`)?.find((end) => end.atMs >= atMs)?.aliveMs ?? Infinity;
  }

  /** The lowest and the highest leader epoch that a broker can have had between two times. */
  epochsOf({ broker, partition }: Link & Place, fromMs: number, toMs: number): { lowest: number; highest: number } {
    let lowest = -1;
    let highest = -1;
    for (const { sinceMs, atMs, epoch } of this.#epochs.get(`${broker} ${partition}`) ?? []) {
      if (atMs <= fromMs) lowest = epoch;
      if (sinceMs <= toMs) highest = Math.max(highest, epoch);
    }
    return { lowest, highest };
  }

  /** Whether the broker of a delivery surely led the partition without a break from then until `toMs`. */
  leadsUntil(delivery: DeliveryLine, toMs: number): boolean {
    const { lowest, highest } = this.epochsOf(delivery, delivery.sentMs, toMs);
    return lowest === highest;
  }

  /** Whether a delivery can have come from a former leader, after another broker had taken over for a request. */
  isFromFormerLeader(delivery: DeliveryLine, request: Link & Place, fromMs: number, toMs: number): boolean {
    const { lowest } = this.epochsOf(delivery, delivery.sentMs, delivery.atMs);
    return delivery.broker !== request.broker && lowest < this.epochsOf(request, fromMs, toMs).highest;
  }

  /** Whether no other broker knew of a later leader than that of this delivery. */
  isFromLatestLeader(delivery: DeliveryLine): boolean {
    const { lowest } = this.epochsOf(delivery, delivery.sentMs, delivery.atMs);
    const isLater = ({ broker, partition, sinceMs, epoch }: EpochLine): boolean =>
      broker !== delivery.broker && partition === delivery.partition && sinceMs <= delivery.atMs && epoch > lowest;
    return ![...this.#epochs.values()].flat().some(isLater);
  }

  wereClocksRight(fromMs: number, toMs: number): boolean {
    return !this.#clocks.some(
      ({ atMs, areWrong }, index) => areWrong && atMs <= toMs && (this.#clocks[index + 1]?.atMs ?? Infinity) >= fromMs,
    );
  }
}

function append<Item>(lists: Map<string, Item[]>, name: string, item: Item): void {
  const list = lists.get(name);
  if (list === undefined) lists.set(name, [item]);
  else list.push(item);
}
