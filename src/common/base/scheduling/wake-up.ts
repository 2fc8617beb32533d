/**
 * The work that the requests of one wake-up of the event loop share. Each request is decided at once, and leaves tasks here:
 *
 *     read, decide ─▶ write once per partition ─▶ respond to waiting requests ─▶ send once per connection
 *
 * A step runs only when the earlier ones have no tasks, so a task may add others to any step. The tasks run when the socket's
 * bytes have been handled, or after the turn of the event loop if other sockets probably have bytes, too.
 */
import type { Clock } from '../clock.ts';
import { LongTurns } from './long-turns.ts';

/** Owners create their task once, and add it only if it is not waiting already. */
export type Task = () => void;

/** A wait for the end of the turn costs about as much as a small request, so a quiet broker only tries it now and then. */
const READS_BETWEEN_PROBES = 16;
/** Each probe that finds no other socket doubles the distance, up to this one. */
const MAX_READS_BETWEEN_PROBES = 128;
const NOT_READ = -1;
/** V8 keeps smaller integers without an object. */
const MAX_ROUND = 2 ** 30;

const wakeUps = new WeakMap<Clock, WakeUp>();

export class WakeUp {
  /** Rises if a read comes from another socket than the last one. */
  readerChanges = 0;
  /** Rises each time the tasks run, so requests that see the same value can share a write. */
  round = 0;
  #lastReader: unknown;
  readonly #clock: Clock;
  readonly #longTurns: LongTurns;
  readonly #writes = new TaskQueue();
  readonly #responses = new TaskQueue();
  readonly #sends = new TaskQueue();
  /** A socket's bytes are being handled, or the tasks run. */
  #isAwake = false;
  #isScheduled = false;
  #readsInTurn = 0;
  /** Reads whose tasks run at once, before the next one waits for the end of its turn. */
  #readsUntilProbe = READS_BETWEEN_PROBES;
  #probeDistance = READS_BETWEEN_PROBES;
  #isLastRequest = false;
  #monotonicMs = NOT_READ;
  #wallMs = NOT_READ;
  #beganMs = 0;

  /** All parts with the same clock run on the same event loop. */
  static of(clock: Clock): WakeUp {
    const wakeUp = wakeUps.get(clock) ?? new WakeUp(clock);
    wakeUps.set(clock, wakeUp);
    return wakeUp;
  }

  private constructor(clock: Clock) {
    this.#clock = clock;
    this.#longTurns = LongTurns.of(clock);
  }

  write(task: Task): void {
    this.#add(this.#writes, task);
  }

  respond(task: Task): void {
    this.#add(this.#responses, task);
  }

  send(task: Task): void {
    this.#add(this.#sends, task);
  }

  /** Like the clock's, but the requests of one read share one reading. */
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

  /** The reader has reached the last request of its bytes. */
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

  /** If a task has thrown, the others still run. */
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
      // A write can take long, and the latency of its requests includes that.
      if (write !== undefined) this.#monotonicMs = NOT_READ;
      const task = write ?? this.#responses.shift() ?? this.#sends.shift();
      if (task === undefined) return;
      task();
    }
  }
}

/** Keeps its memory, which an array gives up when it becomes empty. */
class TaskQueue {
  readonly #tasks: (Task | undefined)[] = [];
  #head = 0;
  #tail = 0;

  get isEmpty(): boolean {
    return this.#tail === 0;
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
