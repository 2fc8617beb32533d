/**
 * Batches I/O across the requests of one socket read or event loop iteration. Each request is processed immediately and queues its tasks
 * here:
 *
 *     read, decide ─▶ write once per partition ─▶ respond to waiting requests ─▶ send once per connection
 *
 * A stage runs only when the earlier stages are empty, so a task may add tasks to any stage. The tasks run as soon as
 * the socket's data has been handled, or at the end of the event loop iteration if other sockets probably have data
 * too.
 */
import type { Clock } from '../clock.ts';
import { LongTurns } from './long-turns.ts';

/** Owners create their task once, and add it only if it is not already queued. */
export type Task = () => void;

/**
 * Deferring to the end of the iteration costs about as much as a small request, so a quiet broker only probes it now
 * and then.
 */
const READS_BETWEEN_PROBES = 16;
/** Each probe that finds no other socket doubles the interval, up to this limit. */
const MAX_READS_BETWEEN_PROBES = 128;
const NOT_READ = -1;
/** V8 stores smaller integers unboxed. */
const MAX_ROUND = 2 ** 30;

const instances = new WeakMap<Clock, IoBatch>();

export class IoBatch {
  /** Incremented when a read comes from a different socket than the previous one. */
  readerChanges = 0;
  /** Incremented each time the tasks run, so requests that see the same value can share a write. */
  round = 0;
  #lastReader: unknown;
  readonly #clock: Clock;
  readonly #longTurns: LongTurns;
  readonly #writes = new TaskQueue();
  readonly #responses = new TaskQueue();
  readonly #sends = new TaskQueue();
  /** True while a socket's data is being handled or the tasks are running. */
  #isAwake = false;
  #isScheduled = false;
  #readsInTurn = 0;
  /** How many more reads run their tasks immediately, before one defers them to the end of the iteration. */
  #readsUntilProbe = READS_BETWEEN_PROBES;
  #probeDistance = READS_BETWEEN_PROBES;
  #isLastRequest = false;
  #monotonicMs = NOT_READ;
  #wallMs = NOT_READ;
  #beganMs = 0;

  /** Components that share a clock share an event loop, and therefore an instance. */
  static of(clock: Clock): IoBatch {
    const ioBatch = instances.get(clock) ?? new IoBatch(clock);
    instances.set(clock, ioBatch);
    return ioBatch;
  }

  private constructor(clock: Clock) {
    this.#clock = clock;
    this.#longTurns = LongTurns.of(clock);
  }

  write(task: Task): void {
    this.#add(this.#writes, task);
  }

  get queuedWrites(): number {
    return this.#writes.length;
  }

  respond(task: Task): void {
    this.#add(this.#responses, task);
  }

  send(task: Task): void {
    this.#add(this.#sends, task);
  }

  /** Like `Clock.monotonicMs`, but cached across the requests of one read. */
  monotonicMs(): number {
    if (!this.#isAwake || this.#monotonicMs === NOT_READ) this.#monotonicMs = this.#clock.monotonicMs();
    return this.#monotonicMs;
  }

  wallMs(): number {
    if (!this.#isAwake || this.#wallMs === NOT_READ) this.#wallMs = this.#clock.wallMs();
    return this.#wallMs;
  }

  /** Call it after a write outside of a task, so that the latency of its request includes it. */
  refreshTime(): void {
    this.#monotonicMs = NOT_READ;
  }

  /** Signals that the reader has reached the last request in its buffer. */
  noteLastRequest(): void {
    this.#isLastRequest = this.#isAwake && this.#readsUntilProbe > 0;
  }

  /** If false, the tasks run right after the current request, so no later one can share its write. */
  get expectsRequests(): boolean {
    return !this.#isLastRequest;
  }

  /** Lets `reader` handle the bytes that a socket has received, and then runs the tasks. */
  read(reader: (bytes: Buffer) => void, bytes: Buffer): void {
    if (this.#isAwake) {
      reader(bytes);
      return;
    }
    if (reader !== this.#lastReader) this.readerChanges++;
    this.#lastReader = reader;
    this.#begin();
    try {
      reader(bytes);
      this.#isLastRequest = false;
      this.#readsInTurn++;
      if (this.#readsUntilProbe === 0) this.#schedule();
      else {
        this.#readsUntilProbe--;
        this.#readsInTurn = 0;
        this.#runTasks();
      }
    } finally {
      this.#end();
    }
  }

  #add(queue: TaskQueue, task: Task): void {
    queue.push(task);
    if (!this.#isAwake) this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.afterTurn(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    this.#isScheduled = false;
    if (this.#readsInTurn > 1) this.#probeDistance = READS_BETWEEN_PROBES;
    else if (this.#readsInTurn === 1) {
      this.#readsUntilProbe = this.#probeDistance;
      this.#probeDistance = Math.min(2 * this.#probeDistance, MAX_READS_BETWEEN_PROBES);
    }
    this.#readsInTurn = 0;
    this.#begin();
    try {
      this.#runTasks();
    } finally {
      this.#end();
    }
  };

  #begin(): void {
    this.#isAwake = true;
    this.#monotonicMs = this.#wallMs = NOT_READ;
    if (!this.#longTurns.isWatched) return;
    this.#longTurns.expectWork();
    this.#longTurns.request = undefined;
    this.#beganMs = this.monotonicMs();
  }

  /** If a task threw, the remaining tasks are rescheduled. */
  #end(): void {
    this.#isAwake = this.#isLastRequest = false;
    const turns = this.#longTurns;
    if (turns.isWatched)
      turns.report(turns.request ?? 'writes and responses', this.#beganMs, this.#clock.monotonicMs());
    if (!(this.#writes.isEmpty && this.#responses.isEmpty && this.#sends.isEmpty)) this.#schedule();
  }

  #runTasks(): void {
    this.round = (this.round + 1) % MAX_ROUND;
    for (;;) {
      const write = this.#writes.shift();
      // A write can be slow, and its requests' latency must include it.
      if (write !== undefined) this.#monotonicMs = NOT_READ;
      const task = write ?? this.#responses.shift() ?? this.#sends.shift();
      if (task === undefined) return;
      task();
    }
  }
}

/** Retains its capacity, unlike an array, which releases its storage when it becomes empty. */
class TaskQueue {
  readonly #tasks: (Task | undefined)[] = [];
  #head = 0;
  #tail = 0;

  get isEmpty(): boolean {
    return this.#tail === 0;
  }

  get length(): number {
    return this.#tail - this.#head;
  }

  push(task: Task): void {
    this.#tasks[this.#tail++] = task;
  }

  shift(): Task | undefined {
    if (this.#tail === 0) return undefined;
    const task = this.#tasks[this.#head];
    this.#tasks[this.#head++] = undefined;
    if (this.#head === this.#tail) this.#head = this.#tail = 0;
    return task;
  }
}
