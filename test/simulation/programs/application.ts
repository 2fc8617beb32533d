/** Plays a program: starts and closes its members, sends its records, and keeps the history. It runs on any clock. */
import type { Clock } from '../../../src/common/base/clock.ts';
import { messageOf } from '../../../src/common/base/errors.ts';
import { call, type MemberContext } from './handler.ts';
import type { Entry } from './history.ts';
import type { Condition, Program, ProgramEvent, Send, Timed } from './program.ts';

export interface Member {
  close(): Promise<void>;
}

export interface Sender {
  /** Resolves when the records are acknowledged, or their transaction has ended as planned. */
  send(send: Send): Promise<unknown>;
  close(): Promise<void>;
}

export interface Names {
  readonly topic: string;
  readonly groupId: string;
  /** Handlers send to this topic. */
  readonly outputTopic: string;
}

export interface ApplicationOptions {
  readonly clock: Clock;
  /** Milliseconds of the clock for one of the program. The history has the time of the program. Default 1. */
  readonly timeScale?: number;
  readonly sender: Sender;
  startMember(context: MemberContext, member: number): Member;
  /** The clock of a member's process, which stands still while that is frozen. Default: `clock`. */
  clockOf?(member: number): Clock;
  /** Blocks a member's event loop. Members that share a process sleep instead. */
  block?(member: number, ms: number): Promise<void>;
  /** Needed if the program has conditions. */
  impose?(condition: Condition, member: number, forMs: number): Promise<void>;
  onEntry?(entry: Timed<Entry>): void;
}

export class Application {
  readonly history: Timed<Entry>[] = [];
  /** The members that have neither begun to close nor died. */
  readonly running = new Map<number, { readonly member: Member; readonly context: MemberContext }>();
  readonly #program: Program;
  readonly #options: ApplicationOptions;
  readonly #timeScale: number;
  readonly #originMs: number;
  readonly #attempts = new Map<number, number>();
  readonly #release = { isFixed: false };
  #members = 0;
  #lastSend: Promise<void> = Promise.resolve();

  constructor(program: Program, options: ApplicationOptions) {
    this.#program = program;
    this.#options = options;
    this.#timeScale = options.timeScale ?? 1;
    this.#originMs = options.clock.monotonicMs();
  }

  get nowMs(): number {
    return (this.#options.clock.monotonicMs() - this.#originMs) / this.#timeScale;
  }

  async sendBacklog(): Promise<void> {
    for (const send of this.#program.backlog) await this.send(send);
  }

  /** Resolves after the last send and event. The members go on until they are closed. */
  async play(): Promise<void> {
    const { members, sends, events } = this.#program;
    for (let count = 0; count < members; count++) this.join();
    await Promise.all([
      ...sends.map((send) => this.#sleep(send.atMs).then(() => this.send(send))),
      ...events.map((event) => this.#sleep(event.atMs).then(() => this.#onEvent(event))),
    ]);
  }

  /** As with KafkaJS, this may never resolve if a handler hangs. */
  async closeAll(): Promise<void> {
    await Promise.all([...[...this.running.keys()].map((member) => this.#close(member)), this.#options.sender.close()]);
  }

  note(entry: Entry): void {
    const timed = { atMs: this.nowMs, ...entry };
    this.history.push(timed);
    this.#options.onEntry?.(timed);
  }

  join(): void {
    const member = this.#members++;
    const clock = this.#options.clockOf?.(member);
    const context: MemberContext = {
      program: this.#program,
      nowMs: () => this.nowMs,
      attempts: this.#attempts,
      release: this.#release,
      note: (entry) => this.note({ member, ...entry }),
      sleep: (ms) => this.#sleep(ms, clock),
      block: (ms) => this.#options.block?.(member, ms) ?? this.#sleep(ms, clock),
      replace: () => {
        if (!this.running.has(member)) return;
        void this.#close(member);
        this.join();
      },
    };
    context.note({ type: 'joined' });
    this.running.set(member, { context, member: this.#options.startMember(context, member) });
  }

  onDied(member: number): void {
    this.running.delete(member);
    this.note({ member, type: 'died' });
  }

  send(send: Send): Promise<void> {
    // A producer has one transaction at a time.
    const waits = this.#program.producer === 'transactions';
    this.#lastSend = waits ? this.#lastSend.then(() => this.#sendNow(send)) : this.#sendNow(send);
    return this.#lastSend;
  }

  async #sendNow(send: Send): Promise<void> {
    const ids = send.records.map(({ id }) => id);
    this.note({ type: 'sending', ids });
    try {
      await this.#options.sender.send(send);
      this.note({ type: send.aborts ? 'aborted' : 'sent', ids });
    } catch (error) {
      this.note({ type: 'unsent', ids, error: messageOf(error) });
    }
  }

  async #onEvent(event: ProgramEvent): Promise<void> {
    if (event.kind === 'join') return this.join();
    const member = [...this.running.keys()][event.member % this.running.size]!;
    const ended =
      event.kind === 'close' ? void this.#close(member) : this.#options.impose!(event.kind, member, event.forMs);
    if (this.running.size === 0) this.join();
    await ended;
  }

  async #close(number: number): Promise<void> {
    const { member, context } = this.running.get(number)!;
    this.running.delete(number);
    context.note({ type: 'closing' });
    await call(context, 'close', () => member.close());
    context.note({ type: 'closed' });
  }

  #sleep(ms: number, clock = this.#options.clock): Promise<void> {
    return new Promise((resolve) => clock.after(ms * this.#timeScale, resolve));
  }
}
