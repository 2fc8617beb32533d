/** Supervises a broker process, restarting it with backoff whenever it exits. */
import { type Clock, systemClock, type Timer } from '../../../../common/base/clock.ts';
import type { Logger } from '../../../../common/base/logging/logger.ts';
import { type BrokerProcess, STOP_MESSAGE } from './broker-process.ts';

const MIN_DELAY_MS = 100;
const MAX_DELAY_MS = 30_000;
/** If a process ran for this long, its failure counts as a new problem, and the restart delay is reset. */
const STABLE_MS = 60_000;

export class SupervisedBroker {
  readonly #start: () => BrokerProcess;
  readonly #logger: Logger;
  readonly #clock: Clock;
  #running: BrokerProcess | undefined;
  #restart: Timer | undefined;
  #delayMs = MIN_DELAY_MS;
  /** If true, the process is not restarted when it exits. */
  isStopping = false;
  readonly #ready = Promise.withResolvers<string>();
  /** Resolves with the advertised listeners when the broker is ready for the first time, perhaps after several attempts. */
  readonly ready = this.#ready.promise;

  constructor(start: () => BrokerProcess, logger: Logger, clock: Clock = systemClock) {
    this.#start = start;
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Resolves when the broker is ready, and rejects if the first attempt fails. The broker is restarted either way. */
  start(): Promise<string> {
    const startedMs = this.#clock.monotonicMs();
    const running = this.#start();
    this.#running = running;
    running.ready.then(this.#ready.resolve, () => undefined);
    void running.ended.then((reason) => {
      this.#running = undefined;
      if (this.isStopping) return;
      if (this.#clock.monotonicMs() - startedMs >= STABLE_MS) this.#delayMs = MIN_DELAY_MS;
      const delayMs = this.#delayMs;
      this.#delayMs = Math.min(MAX_DELAY_MS, 2 * delayMs);
      const { brokerId, process } = running;
      this.#logger.error('Broker process exited; restarting it', { brokerId, pid: process.pid, reason, delayMs });
      this.#restart = this.#clock.after(delayMs, () => void this.start().catch(() => undefined));
    });
    return running.ready;
  }

  /** Resolves when the process has exited, which may take a while if the broker is flushing its logs. */
  async stop(): Promise<void> {
    this.isStopping = true;
    this.#restart?.cancel();
    const running = this.#running;
    if (running === undefined) return;
    // If sending fails, the process has ended.
    running.process.send(STOP_MESSAGE, () => undefined);
    await running.ended;
  }
}
